// Package payouts plans the bank transfers of a committee and compares them with the answers of its bank.
//
// The transfers of one file are recorded by one command. Each has a reference that begins with the ID of
// the file: TV-20261223-221530-3F9A-0001. The cluster accepts a reference once, and no second one while the
// first has no result. So nothing is paid twice, even if a step is repeated or interrupted. The ID has the
// time at which the references were made, and everything else in the file is in the cluster, so the same file
// can be written again. Four random digits keep two admins apart who pay in the same second.
package payouts

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

const idTime = "20060102-150405"

var validID = regexp.MustCompile(`^TV-([0-9]{8}-[0-9]{6})-[0-9A-F]{4}$`)

// NewID returns the ID of a file of transfers.
func NewID(now time.Time, random uint16) string {
	return fmt.Sprintf("TV-%s-%04X", now.UTC().Format(idTime), random)
}

// TimeOf returns the time of an ID.
func TimeOf(id string) (at time.Time, err error) {
	parts := validID.FindStringSubmatch(strings.ToUpper(id))
	if parts != nil {
		at, err = time.Parse(idTime, parts[1])
	}
	if parts == nil || err != nil {
		return at, fmt.Errorf("%q is no file of transfers: want an ID such as TV-20261223-221530-3F9A", id)
	}
	return at, nil
}

// Reference returns the reference of a transfer, counted from 0.
func Reference(id string, i int) string { return fmt.Sprintf("%s-%04d", id, i+1) }

// FileOf returns the ID of the file to which a reference belongs, or "".
func FileOf(reference string) string {
	i := strings.LastIndexByte(reference, '-')
	if i < 0 {
		return ""
	}
	if _, err := TimeOf(reference[:i]); err != nil {
		return ""
	}
	return strings.ToUpper(reference[:i])
}

// Transfer is a withdrawal that the committee pays by bank transfer.
type Transfer struct {
	Withdrawal api.Withdrawal
	To         sepa.Recipient
	Cents      uint64
	Text       string // for the recipient
	Problem    string // why no file for the bank can contain it
}

// Bank is what a plan needs to know besides the withdrawals.
type Bank struct {
	Money phrase.Money
	Own   string // IBAN of the committee, or ""
	Retry bool   // also repeat transfers that failed
}

// Plan returns the withdrawals that wait for a transfer, the oldest first, and apart from them those
// that need somebody. A bank accepts all that are ready, so one recipient never blocks the others.
func Plan(list []api.Withdrawal, bank Bank) (ready, apart []Transfer) {
	for _, w := range list {
		t := bank.NewTransfer(w)
		if w.AccountOwes != "" {
			t.Problem = fmt.Sprintf("its account owes %s for a payout that a recovery has lost", bank.Money.Amount(w.AccountOwes))
		}
		if t.Problem == "" && w.State == treasury.Failed.String() && w.Reference != "" && !bank.Retry {
			t.Problem = fmt.Sprintf("the transfer %s failed: ask for another account, or repeat it with --retry", w.Reference)
		}
		if t.Problem == "" {
			ready = append(ready, t)
		} else {
			apart = append(apart, t)
		}
	}
	for _, l := range [][]Transfer{ready, apart} {
		slices.SortFunc(l, func(a, b Transfer) int {
			return cmp.Or(cmp.Compare(a.Withdrawal.Requested.At, b.Withdrawal.Requested.At), cmp.Compare(a.Withdrawal.ID, b.Withdrawal.ID))
		})
	}
	return ready, apart
}

// NewTransfer reads the recipient of a withdrawal.
func (b Bank) NewTransfer(w api.Withdrawal) Transfer {
	t := Transfer{Withdrawal: w}
	to, err := sepa.FindRecipient(w.Payee)
	if err != nil {
		t.Problem = err.Error()
		return t
	}
	if to.Name == "" { // a bank wants one, and compares it with the account
		to.Name = cmp.Or(w.DisplayName, w.Account[strings.IndexByte(w.Account, '/')+1:])
	}
	t.To = to
	if t.Cents, err = strconv.ParseUint(w.Amount, 10, 64); err != nil {
		t.Cents = sepa.MaxCents + 1
	}
	switch err := t.Order(Reference("", 0)).Check(); {
	case !Euros(b.Money):
		t.Problem = "SEPA transfers euros only"
	case err != nil:
		t.Problem = err.Error()
	case to.IBAN == b.Own:
		t.Problem = "it is the bank account of the committee itself"
	}
	return t
}

// Order returns the transfer as it is in a file for the bank.
func (t Transfer) Order(reference string) sepa.Transfer {
	return sepa.Transfer{Reference: reference, To: t.To, Cents: t.Cents, Text: t.Text}
}

// Euros reports whether amounts are cents.
func Euros(money phrase.Money) bool { return money.Symbol == "EUR" && money.Decimals == 2 }
