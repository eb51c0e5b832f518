package fsm

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/treasury"
)

// daysAhead is by how much the day of a bank may be ahead of the cluster's time, in ms. Its zone may be another.
const daysAhead = 2 * dayMs

// apply records each line by itself: one that another admin has changed must not stop the others.
func (b *RecordStatement) apply(a *apply, signers []string) ([]Field, *Refusal) {
	_, flaw := b.checkForm()
	if refusal := cmp.Or(flaw, b.checkDays(a.s), a.s.checkHold()); refusal != nil {
		return nil, refusal
	}

	var refused listResult
	recorded := uint64(0)
	for i, l := range b.Lines {
		if refusal := a.recordLine(b, signers, l); refusal != nil {
			refused.add(i, refusal)
			a.refusedRows = append(a.refusedRows, RefusedRow{i, refusal})
		} else {
			recorded++
		}
	}
	facts := []Field{{"bank_account", b.BankAccount}}
	if b.Opening != nil {
		facts = append(facts, Field{"opening_day", b.Opening.Day}, Field{"opening", b.Opening.Amount})
	}
	if b.Closing != nil {
		facts = append(facts, Field{"closing_day", b.Closing.Day}, Field{"closing", b.Closing.Amount})
	}
	return slices.Concat(facts, []Field{number(fieldRecorded, recorded)}, refused.fields()), nil
}

// checkDays refuses a day that no bank has reached.
func (b *RecordStatement) checkDays(s *state) *Refusal {
	latest := ""
	for _, l := range b.Lines {
		latest = max(latest, l.Day)
	}
	for _, end := range []*BankBalance{b.Opening, b.Closing} {
		if end != nil {
			latest = max(latest, end.Day)
		}
	}
	if at, _ := parseDay(latest); at > s.clock.now+daysAhead {
		return outOfRange("day")
	}
	return nil
}

// recordLine stores the next revision of a line, and makes its bookings. If that is refused, a known line stays as it
// is. A new one is stored as undecided, so that a debit still holds back what it may have paid.
func (a *apply) recordLine(b *RecordStatement, signers []string, l StatementLine) *Refusal {
	n := l.Line(b.BankAccount)
	refusal := fromTreasury(a.s.book.CheckLine(n))
	if refusal == nil {
		refusal = a.bookWhole(b.ThresholdHeader, signers, l)
	}
	if refusal != nil {
		if l.Seen > 0 || l.Void {
			return refusal
		}
		n = n.Undecided()
		if refused := a.s.book.CheckLine(n); refused != nil {
			return fromTreasury(refused)
		}
	}

	a.s.book.PutLine(n)
	a.lineNotice(n)
	return refusal
}

// dropDebit makes the line of a debit undecided again, if it has one, because the books will never have that debit.
func (a *apply) dropDebit(reference string) {
	if n, hasLine := a.s.book.DropDebit(reference); hasLine {
		a.lineNotice(n)
	}
}

func (a *apply) lineNotice(n treasury.Line) {
	facts := []Field{
		{"bank_account", n.BankAccount},
		{"day", n.Day},
		{"credit", strconv.FormatBool(n.Credit)},
		{"amount", n.Amount.String()},
		number("number", uint64(n.Number)),
		number("revision", uint64(n.Revision)),
		{"state", string(n.State)},
	}
	if len(n.Accounts) > 0 { // a fact with the name "account" would show the line to the owner of that account
		facts = append(facts, Field{"may_pay", joinNames(mapped(n.Accounts, func(id treasury.AccountID) string { return string(id) }))})
	}
	for _, f := range []Field{{"id", n.Evidence.ID}, {"text", n.Evidence.Text}} {
		if f.Value != "" {
			facts = append(facts, f)
		}
	}
	for _, k := range n.Bookings {
		facts = append(facts, Field{string(k.Kind), k.Reference})
	}
	a.notice(NoticeLine, facts...)
}

// bookWhole makes all bookings of a line, or none. Several are tried on a copy of the state first.
func (a *apply) bookWhole(h ThresholdHeader, signers []string, l StatementLine) *Refusal {
	each := func(a *apply) *Refusal {
		for _, k := range l.Bookings {
			note := k.Reference
			if len(l.Bookings) == 1 { // the owner of a debit reads its note, and the text of a sum may name others
				note = cmp.Or(l.Text, note)
			}
			if refusal := a.book(h, signers, k, note); refusal != nil {
				return refusal
			}
		}
		return nil
	}
	if len(l.Bookings) > 1 {
		if refusal := each(a.onCopy()); refusal != nil {
			return refusal
		}
	}
	return each(a)
}

// book makes one booking by the rule, and with the receipts, of the older command. So a debit waits for the admins'
// delay. note is that of a debit.
func (a *apply) book(h ThresholdHeader, signers []string, k Booking, note string) *Refusal {
	kind := treasury.BookingKind(k.Kind)
	switch {
	case kind == treasury.BookDeposit:
		return a.bookAs(TypeDeposit, strict.Encode(&Deposit{h, k.Account, treasury.Asset, k.Amount, k.Reference}), signers)
	case kind == treasury.BookDebit:
		return a.bookAs(TypeDebit, strict.Encode(&Debit{h, k.Account, k.Amount, k.Reference, note}), signers)
	case kind.IsNoted():
		return nil
	}
	if w, known := a.s.book.Withdrawal(k.Withdrawal); known && (string(w.Account) != k.Account || w.Amount != k.Amount) {
		return refuse(InvalidTarget, Field{"reason", reasonOtherTerms}, Field{"withdrawal", w.ID.String()})
	}
	var effects []treasury.Effect
	var refused *treasury.Refusal
	if kind == treasury.BookPaid {
		effects, refused = a.s.book.PayByLine(a.s.ledger, treasuryClock(a.s), joinNames(signers), k.Withdrawal, k.Reference)
	} else {
		effects, refused = a.s.book.RecordPayout(a.s.ledger, treasuryClock(a.s), joinNames(signers), k.Withdrawal, k.Reference, treasury.Failed)
	}
	a.recordTreasury(effects)
	return fromTreasury(refused)
}

// bookAs applies a command that nobody has signed by itself. Its receipt has the identity of the statement.
func (a *apply) bookAs(t Type, payload []byte, signers []string) *Refusal {
	c := unsigned(t, payload)
	if c.refused != nil {
		return c.refused
	}
	c.origin = a.signed
	_, refusal := a.executeOrDelay(c, signers)
	return refusal
}

// DebitReferences returns the references of the debits that a command may make.
func (c *Command) DebitReferences() (list []string) {
	switch b := c.body.(type) {
	case *Debit:
		list = append(list, b.Reference)
	case *RecordStatement:
		for _, l := range b.Lines {
			for _, k := range l.Bookings {
				if treasury.BookingKind(k.Kind) == treasury.BookDebit {
					list = append(list, k.Reference)
				}
			}
		}
	}
	return list
}

// RefusedLines returns the lines of a statement that were refused although the command was accepted.
func (o *Outcome) RefusedLines() []RefusedElements {
	if o.Type != TypeRecordStatement || o.Refusal != nil {
		return nil
	}
	at := slices.IndexFunc(o.Result, func(f Field) bool { return f.Name == fieldRecorded })
	return parseRefused(o.Result[at+1:])
}

// consistentLines checks that only rules 4 have lines.
func (s *state) consistentLines() (err error) {
	if s.rules.number < rules4 {
		s.book.Lines("", func(treasury.Line) bool {
			err = errors.New("the book has lines of the bank, which its rules do not know")
			return false
		})
	}
	return err
}
