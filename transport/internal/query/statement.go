package query

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// PeriodInput selects an account, a period, and a page in it.
type PeriodInput struct {
	ListInput
	Account string `path:"account" maxLength:"64" doc:"name of the provider or payer"`
	From    string `query:"from" maxLength:"10" doc:"first day, such as 2026-11-01; default: the first of this month"`
	Until   string `query:"until" maxLength:"10" doc:"the day after the last one; default: tomorrow"`
}

// statementInput can select the movements for one reason.
type statementInput struct {
	PeriodInput
	Reason string `query:"reason" enum:"deposit,settlement,refund,bond,fine,withdrawal,disbursement,debit" doc:"only movements for this reason; the sums are those of all"`
	List   string `query:"list" enum:"movements,notices" doc:"the rows of the pages; default: movements"`
}

// period is a valid PeriodInput.
type period struct {
	owner
	first, last statements.Day
	after       statements.Place
}

// owner is a provider or payer whose statement the reader may read.
type owner struct{ name, role string }

// account returns the name of its account in the index.
func (o owner) account() string { return o.role + "/" + o.name }

func ownerOf(s State, r rights.Reader, name string) (owner, error) {
	p, known := s.Principal(name)
	if !known || !r.Is(name) || p.Role != genesis.RoleProvider && p.Role != genesis.RolePayer {
		return owner{}, Missing(api.KindAccount, name)
	}
	return owner{name, p.Role}, nil
}

func (in *PeriodInput) read(s State, r rights.Reader) (p period, err error) {
	if p.owner, err = ownerOf(s, r, in.Account); err != nil {
		return p, err
	}
	today := time.UnixMilli(s.Now()).UTC()
	first, end := today.AddDate(0, 0, 1-today.Day()), today.AddDate(0, 0, 1)
	for _, f := range []struct {
		name, value string
		day         *time.Time
	}{{"from", in.From, &first}, {"until", in.Until, &end}} {
		if f.value == "" {
			continue
		}
		if *f.day, err = parseDay(f.name, f.value); err != nil {
			return p, err
		}
	}
	p.first, p.last = statements.DayOf(first.UnixMilli()), statements.DayOf(end.UnixMilli())-1
	if !first.Before(end) {
		return p, Malformed("until", fmt.Errorf("want a day after %s", first.Format(time.DateOnly)))
	}
	if in.After != "" {
		if _, err := fmt.Sscanf(in.After, "%d.%d.%d", &p.after.Day, &p.after.Leaf, &p.after.Reason); err != nil {
			return p, Malformed("after", errNoPosition)
		}
	}
	return p, nil
}

// placeText is a value of after.
func placeText(p statements.Place) string { return fmt.Sprintf("%d.%d.%d", p.Day, p.Leaf, p.Reason) }

func Statement(ctx context.Context, s State, r rights.Reader, in *statementInput) (api.Statement, error) {
	p, err := in.read(s, r)
	if err != nil {
		return api.Statement{}, err
	}
	out := api.Statement{
		Account: p.name, DisplayName: s.DisplayName(p.name), Role: p.role, Asset: treasury.Asset,
		From: p.first.Time().Format(time.DateOnly), Until: (p.last + 1).Time().Format(time.DateOnly), Now: s.Now(),
	}
	var found []statements.Movement
	var notices []statements.Place
	skipped := 0
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		movementPage, noticePage := listOf(s, &out.Page, &found, in.Limit), listOf(s, &out.Page, &notices, in.Limit)
		opening, err := index.Opening(p.account(), p.first)
		if err != nil {
			return err
		}
		sums := periodSums{closing: balanceOf(opening)}
		if err := index.Days(p.account(), p.first, p.last, sums.add); err != nil {
			return err
		}
		out.Opening, out.Closing, out.Sums = balanceOf(opening), sums.closing, sumsOf(sums.all)
		if in.After == "" {
			out.Months, out.Days = sums.months, sums.days
		}
		if in.List == "notices" {
			return index.Notices(p.account(), p.first, p.last, p.after, func(at statements.Place) bool {
				return noticePage.add(placeText(at), at)
			})
		}
		return index.Movements(p.account(), p.first, p.last, p.after, func(m statements.Movement) bool {
			if in.Reason != "" && m.Reason.String() != in.Reason {
				skipped++
				return true
			}
			return movementPage.add(placeText(m.Place), m)
		})
	})
	if err != nil {
		return out, err
	}
	s.OweRows(len(out.Days) + skipped + RowsPerText*(len(found)+len(notices)))
	if out.Notices, err = noticesOf(s, r, notices); err == nil {
		out.Movements, err = movementsOf(s, p.role, found)
	}
	return out, err
}

// noticesOf describes the notices of an account from their receipts.
func noticesOf(s State, r rights.Reader, found []statements.Place) (list []api.StatementNotice, err error) {
	for _, at := range found {
		f, err := receiptAt(s, at.Leaf)
		if err != nil {
			return nil, err
		}
		if b, is := f.Body.(*fsm.NoticeReceipt); is {
			list = append(list, api.StatementNotice{
				Leaf: f.Shown.Leaf, At: b.At, Event: b.Event, Text: s.Happened(r, b).Sentence, Meter: b.Fact("meter"), Settlement: b.Fact("settlement"), Reference: b.Fact("reference"),
			})
		}
	}
	return list, nil
}

// periodSums adds up the days of a period.
type periodSums struct {
	closing      api.StatementBalance
	all, month   statements.Sums
	days, months []api.StatementPart
	current      statements.Month
}

func (p *periodSums) add(day statements.DaySum) {
	p.closing = balanceOf(day.Closing)
	if len(day.Sums) == 0 {
		return // only the held part changed
	}
	if month := day.Day.Month(); month != p.current {
		p.current, p.month = month, nil
		p.months = append(p.months, api.StatementPart{Period: day.Day.Time().Format(monthFormat)})
	}
	p.all.Add(day.Sums)
	p.month.Add(day.Sums)
	p.days = append(p.days, api.StatementPart{Period: day.Day.Time().Format(time.DateOnly), Closing: p.closing, Sums: sumsOf(day.Sums)})
	month := &p.months[len(p.months)-1]
	month.Closing, month.Sums = p.closing, sumsOf(p.month)
}

const monthFormat = "2006-01"

func balanceOf(b statements.Balance) api.StatementBalance {
	return api.StatementBalance{Total: b.Total.String(), Held: b.Held.String()}
}

func sumsOf(sums statements.Sums) []api.StatementSum {
	out := []api.StatementSum{}
	for _, s := range sums {
		out = append(out, api.StatementSum{Reason: s.Reason.String(), Movements: api.Uint64(s.Movements), In: s.In.String(), Out: s.Out.String()})
	}
	return out
}

type monthInput struct {
	ListInput
	Account string `path:"account" maxLength:"64" doc:"name of the provider or payer"`
	Month   string `query:"month" maxLength:"7" doc:"such as 2026-11; default: this month"`
}

func StatementMeters(ctx context.Context, s State, r rights.Reader, in *monthInput) (api.StatementMeters, error) {
	own, err := ownerOf(s, r, in.Account)
	if err != nil {
		return api.StatementMeters{}, err
	}
	at := time.UnixMilli(s.Now()).UTC()
	if in.Month != "" {
		if at, err = time.Parse(monthFormat, in.Month); err != nil || at.Year() < 1970 {
			return api.StatementMeters{}, Malformed("month", errors.New("want a month such as 2026-11"))
		}
	}
	out := api.StatementMeters{Account: in.Account, Month: at.Format(monthFormat)}
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		p := listOf(s, &out.Page, &out.Meters, in.Limit)
		return index.Meters(own.account(), statements.DayOf(at.UnixMilli()).Month(), in.After, func(m statements.MeterSum) bool {
			return p.add(m.Meter, meterSumOf(s, m))
		})
	})
	s.OweRows(len(out.Meters))
	return out, err
}

func meterSumOf(s State, m statements.MeterSum) api.StatementMeter {
	meter, _ := s.Oracle().Meter(m.Meter)
	market, _ := s.Oracle().Market(meter.Market)
	cut := func(units *big.Int) string {
		if units.Sign() == 0 {
			return ""
		}
		return decimalUnits(units, meter.Decimals)
	}
	return api.StatementMeter{
		Meter: m.Meter, Market: meter.Market, Settlements: api.Uint64(m.Settlements), Units: decimalUnits(m.Units, meter.Decimals), Unit: market.Unit,
		Amount: m.Amount.String(), Refunds: m.Refunds.String(), Outside: cut(m.Outside), Waiting: cut(m.Waiting), Lost: cut(m.Lost),
	}
}

// decimalUnits writes units of a register in the unit of the market, without trailing zeros.
func decimalUnits(units *big.Int, decimals uint8) string {
	text := new(big.Rat).SetFrac(units, tenTo(decimals)).FloatString(oracle.MaxDecimals)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// movementsOf describes movements of a provider or payer from their receipts.
func movementsOf(s State, role string, found []statements.Movement) ([]api.Movement, error) {
	list := []api.Movement{}
	for _, m := range found {
		f, err := receiptAt(s, m.Leaf)
		if err != nil {
			return nil, err
		}
		out := api.Movement{
			Leaf: f.Shown.Leaf, Final: f.Shown.Final, At: ReceiptTime(f.Body),
			Reason: m.Reason.String(), Amount: m.Amount.String(), Balance: m.Balance.String(),
		}
		describeMovement(s, role, m, f.Body, &out)
		list = append(list, out)
	}
	return list, nil
}

// describeMovement adds the cause of a movement.
func describeMovement(s State, role string, m statements.Movement, body any, out *api.Movement) {
	in := m.Amount.Sign() > 0
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		out.Other, out.Meter, out.Settlement = otherOf(role, b.Provider, b.Payer), b.Meter, fsm.NumberKey(b.Market, b.Settlement)
		out.Text = fmt.Sprintf("%s %s of %s, measured %s", decimalUnits(new(big.Int).SetUint64(b.Delta), b.Decimals), UnitOf(s, b.Market), b.Meter, between(b.FromMeasuredAt, b.ToMeasuredAt))
		if mean := s.onAverage(b); mean != "" { // the time of day sets the price
			out.Text = fmt.Sprintf("%s of %s, measured from %s to %s%s", unit.Quantity(b.Delta, b.Decimals, UnitOf(s, b.Market)), b.Meter, waiting.Date(b.FromMeasuredAt), waiting.Date(b.ToMeasuredAt), mean)
		}
		if role == genesis.RoleProvider && !b.Fee.IsZero() {
			out.Text += fmt.Sprintf("; %s less a fee of %s", s.Amount(b.Gross.String()), s.Sum(b.Fee.String()))
		}
	case *fsm.DisputeReceipt:
		out.Other, out.Meter, out.Settlement = otherOf(role, b.Provider, b.Payer), b.Meter, fsm.NumberKey(b.Market, b.Settlement)
		out.Text = disputeMovement(b, m.Reason, in)
	case *fsm.FineReceipt:
		out.Text = "paid for fines after disputes"
	case *fsm.ThresholdReceipt:
		out.Reference = b.Fact("reference")
		out.Text = "bank transfer " + out.Reference
	case *fsm.DisbursementReceipt:
		out.Text = "payment from the treasury"
		if !in {
			out.Text += ", taken back"
		}
	case *fsm.WithdrawalReceipt:
		if in {
			out.Text = "recalled before the bank transfer to " + b.Payee
		} else if w, known := s.Book().Withdrawal(treasury.ID(b.Withdrawal)); known {
			out.Reference = w.Reference
			out.Text = withdrawalMovement(w)
		}
	}
}

func withdrawalMovement(w *treasury.Withdrawal) string {
	switch {
	case isDebit(w):
		return "debited by the admins: " + w.Payee
	case waiting.IsNotSent(w):
		return "to " + w.Payee + "; not sent, because it was open at a recovery"
	case w.ID == treasury.ID(fsm.PayoutID(w.Reference)):
		return "without a request, to the registered account " + w.Payee + transferText[w.State]
	}
	return "to " + w.Payee + transferText[w.State]
}

// transferText says whether money that was withdrawn has arrived at the bank.
var transferText = map[treasury.WithdrawalState]string{
	treasury.Requested: "; the bank transfer is still to be made", treasury.Sent: "; the bank transfer is on its way",
	treasury.Unknown: "; nobody knows whether the bank transfer arrived", treasury.Failed: "; the bank transfer failed and must be made again", treasury.Paid: ", paid",
}

// otherOf returns the other side of a deal.
func otherOf(role, provider, payer string) string {
	if role == genesis.RoleProvider {
		return payer
	}
	return provider
}

func disputeMovement(b *fsm.DisputeReceipt, reason statements.Reason, in bool) string {
	if b.IsCorrection() {
		return fmt.Sprintf("correction %s: the admins took back paid units of %s", fsm.NumberKey(b.Market, b.Dispute), b.Meter)
	}
	text := fmt.Sprintf("dispute %s about %s", fsm.NumberKey(b.Market, b.Dispute), b.Meter)
	switch {
	case reason != statements.Bond:
	case !in:
		return "deposited for " + text
	case b.BondLost:
		return "lost by the other party in " + text
	default:
		return "returned after " + text
	}
	return text + " was " + b.Status
}

// between writes a period by its days.
func between(from, until int64) string {
	first, last := time.UnixMilli(from).UTC().Format(time.DateOnly), time.UnixMilli(until).UTC().Format(time.DateOnly)
	if first == last {
		return "on " + first
	}
	return first + " to " + last
}
