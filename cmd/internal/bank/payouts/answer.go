package payouts

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Report compares the answers of a bank with the payouts.
type Report struct {
	Results  []fsm.PayoutResult // to record
	Recorded []string           // one line for each of them
	Known    []string           // transfers that need no record, and why
	Problems []string           // transfers that somebody must look at
	Others   []string           // payments that no payout knows
	Credits  []sepa.Booking     // other money that came in
}

// Lookup returns the payouts whose references begin with a text.
type Lookup func(beginning string) ([]api.Payout, error)

// comparison is the state of a comparison.
type comparison struct {
	Report
	money  phrase.Money
	lookup Lookup
	found  map[string][]api.Payout // by the beginning of their references
	seen   map[string]*seen        // by reference
	order  []string
	lost   bool // whether the bank paid a transfer of this program that the cluster does not know
}

// seen is what the bank says of one transfer.
type seen struct {
	payout   api.Payout
	sent     *sepa.Booking // the last debit
	returned *sepa.Booking
}

// Compare finds the payouts in the answers of a bank by their references.
func Compare(bookings []sepa.Booking, money phrase.Money, lookup Lookup) (Report, error) {
	c := &comparison{money: money, lookup: lookup, found: map[string][]api.Payout{}, seen: map[string]*seen{}}
	for _, b := range bookings {
		list, err := c.payouts(b)
		if err != nil {
			return c.Report, err
		}
		switch {
		case len(list) == 0 && b.Credit && b.Returned != "":
			c.Problems = append(c.Problems, fmt.Sprintf("%s: a transfer came back (%s), and the bank does not say which one. Find it by its amount, and record it as failed: tallyvault treasury record-payout ID --reference TEXT --result failed", c.describe(b), b.Returned))
		case len(list) == 0 && b.Credit && !b.Pending:
			c.Credits = append(c.Credits, b)
		case len(list) == 0 && !b.Credit && isOwn(b):
			c.lost = true
			c.Problems = append(c.Problems, fmt.Sprintf("%s: this program made the reference, but the cluster has no record of it. "+
				"If it was lost in a recovery, record it before the pause ends: runbooks/recover-committee.md#compare-the-bank-statement", c.describe(b)))
		case len(list) == 0:
			c.Others = append(c.Others, fmt.Sprintf("%s: no payout has this reference", c.describe(b)))
		case b.Pending:
			c.Known = append(c.Known, fmt.Sprintf("%s: the bank has not booked it yet", c.describe(b)))
		case b.Credit && b.Returned == "":
			c.Problems = append(c.Problems, fmt.Sprintf("%s: not recorded, because the bank does not say that this is a return", c.describe(b)))
		default:
			c.add(b, list)
		}
	}
	for _, reference := range c.order {
		c.conclude(c.seen[reference])
	}
	return c.Report, nil
}

// isOwn reports whether a booking names a file of transfers that this program wrote.
func isOwn(b sepa.Booking) bool {
	_, err := TimeOf(b.File)
	return err == nil || FileOf(b.Reference) != ""
}

// payouts returns the payouts of a booking: one, or all of a file.
func (c *comparison) payouts(b sepa.Booking) ([]api.Payout, error) {
	beginning, want := b.File+"-", ""
	if !b.Sum {
		normal, valid := treasury.NormalizeReference(b.Reference)
		if !valid {
			return nil, nil
		}
		beginning, want = normal, normal
		if file := FileOf(b.Reference); file != "" {
			beginning = file + "-"
		}
	}
	list, known := c.found[beginning]
	if !known {
		var err error
		if list, err = c.lookup(beginning); err != nil {
			return nil, err
		}
		c.found[beginning] = list
	}
	if b.Sum {
		return list, nil
	}
	for _, p := range list {
		if p.Reference == want {
			return []api.Payout{p}, nil
		}
	}
	return nil, nil
}

// add notes what a booking says of payouts, if it is about the same amount.
func (c *comparison) add(b sepa.Booking, list []api.Payout) {
	sum := new(big.Int)
	for _, p := range list {
		amount, _ := new(big.Int).SetString(p.Withdrawal.Amount, 10)
		sum.Add(sum, amount)
	}
	if minor, err := c.money.Parse(b.Amount); err != nil || minor != sum.String() || b.Currency != c.money.Symbol {
		c.Problems = append(c.Problems, fmt.Sprintf("%s: not recorded, because the cluster has %s", c.describe(b), c.money.Amount(sum.String())))
		return
	}
	for _, p := range list {
		s := c.seen[p.Reference]
		if s == nil {
			s = &seen{payout: p}
			c.seen[p.Reference] = s
			c.order = append(c.order, p.Reference)
		}
		switch {
		case b.Credit:
			s.returned = &b
		case s.sent == nil || sameBooking(s.sent.BankID, b.BankID):
			s.sent = &b
		default:
			c.Problems = append(c.Problems, fmt.Sprintf("%s: the account was debited AGAIN with this reference. Ask the bank", c.describe(b)))
		}
	}
}

// sameBooking reports whether two references of the bank belong to one movement. A notification can have
// the parts of a sum that the statement has as a whole.
func sameBooking(a, b string) bool {
	return a != "" && b != "" && (a == b || strings.HasPrefix(a, b+"/") || strings.HasPrefix(b, a+"/"))
}

// paidBefore reports whether a debit came at least a day after the transfer was recorded as paid. So it is
// another one.
func (s *seen) paidBefore() bool {
	if s.sent == nil || s.payout.Withdrawal.State != treasury.Paid.String() {
		return false
	}
	day, err := time.Parse(time.DateOnly, s.sent.Date)
	return err == nil && day.UnixMilli() > s.payout.Withdrawal.Changed.At+24*time.Hour.Milliseconds()
}

// conclude decides what to record of a transfer.
func (c *comparison) conclude(s *seen) {
	w, result, reason := s.payout.Withdrawal, treasury.Paid.String(), ""
	if s.returned != nil {
		result, reason = treasury.Failed.String(), ": it came back ("+s.returned.Returned+")"
	}
	line := fmt.Sprintf("%s, %s to %q", strings.ToUpper(s.payout.Reference), c.money.Amount(w.Amount), w.Payee)
	current, _ := treasury.NormalizeReference(w.Reference)
	switch {
	case current != s.payout.Reference:
		c.Known = append(c.Known, fmt.Sprintf("%s: paid again later, with the reference %s", line, w.Reference))
	case s.paidBefore():
		c.Problems = append(c.Problems, fmt.Sprintf("%s: debited on %s, but recorded as paid before that day. Ask the bank whether it paid twice", line, s.sent.Date))
	case w.State == api.StateOwed && s.returned == nil:
		c.Known = append(c.Known, fmt.Sprintf("%s: recorded as lost, and %s owes it", line, w.Account))
	case w.State == result:
		c.Known = append(c.Known, fmt.Sprintf("%s: recorded as %s before", line, w.State))
	case c.lost && s.returned != nil && w.State == treasury.Unknown.String():
		c.Problems = append(c.Problems, fmt.Sprintf("%s%s. Not recorded as failed, because one of the transfers without a record may have repeated it", line, reason))
	case w.State == treasury.Sent.String() || w.State == treasury.Unknown.String():
		id, err := envelope.ParseIdentity(w.ID)
		terms, err2 := Terms(w)
		if err := errors.Join(err, err2); err != nil {
			c.Problems = append(c.Problems, fmt.Sprintf("%s: the node describes it wrongly: %v", line, err))
			return
		}
		c.Results = append(c.Results, fsm.PayoutResult{Withdrawal: id, Reference: w.Reference, Result: result, PaymentTerms: terms})
		c.Recorded = append(c.Recorded, fmt.Sprintf("%s: %s%s", line, result, reason))
	case w.State == api.StateOwed:
		c.Problems = append(c.Problems, fmt.Sprintf("%s%s, but %s owes it. Delete that record: runbooks/recover-committee.md#a-lost-payout-is-owed", line, reason, w.Account))
	case s.returned != nil:
		c.Problems = append(c.Problems, fmt.Sprintf("%s%s after it was recorded as paid. The money is on the bank account again: tallyvault deposit --account %s --amount %s --reference %s",
			line, reason, phrase.Quote(backTo(w.Account)), phrase.Quote(c.money.Plain(w.Amount)), phrase.Quote(orText(s.returned.BankID, "TEXT"))))
	default:
		c.Problems = append(c.Problems, fmt.Sprintf("%s: the bank paid it, but it is recorded as %s", line, w.State))
	}
}

// backTo returns the account to which a returned payment belongs.
func backTo(account string) string {
	if treasury.AccountID(account).IsPayee() {
		return string(treasury.Treasury)
	}
	return account
}

func (c *comparison) describe(b sepa.Booking) string {
	text := fmt.Sprintf("%s %s %s", b.Date, b.Amount, b.Currency)
	for _, part := range []string{b.Party, b.Reference, b.File, b.Text} {
		if part != "" {
			text += ", " + part
		}
	}
	return text
}
