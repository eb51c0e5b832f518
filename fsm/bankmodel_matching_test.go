package fsm

import (
	"slices"

	"github.com/tallyvault/tallyvault/treasury"
)

// statementOf is the model's client. It returns the command for those of some entries that are not decided, and for
// all undecided lines. It decides them by the state as it is now, although the command may be sent much later.
func (m *bankModel) statementOf(entries []*bankEntry) *Command {
	var lines []StatementLine
	for _, e := range m.bank.entries {
		l := e.line()
		stored := m.storedLine(l)
		if stored.State == treasury.LineDecided || (stored.Revision == 0 && !slices.Contains(entries, e)) {
			continue
		}
		l.Seen, l.Bookings = stored.Revision, m.bookingsOf(e)
		if e.invoice != nil && !e.nameless {
			l.Accounts = []string{"payee/" + e.invoice.payee}
		}
		if len(l.Bookings) > 0 || m.without != guardOfUndecidedLines {
			lines = append(lines, l)
		}
	}
	return m.statement(lines...)
}

// decisionOf returns the first booking of an entry's line. It is the zero value unless there is a decided line.
func (m *bankModel) decisionOf(e *bankEntry) treasury.Booking {
	if e != nil {
		if n := m.storedLine(e.line()); n.State == treasury.LineDecided {
			return n.Bookings[0]
		}
	}
	return treasury.Booking{}
}

// bookingsOf returns nil for an entry that stays undecided.
func (m *bankModel) bookingsOf(e *bankEntry) []Booking {
	switch {
	case e.invoice == nil && e.credit:
		return e.whole("deposit", e.id)
	case e.invoice == nil:
		return e.whole("debit", e.id)
	case e.credit:
		return m.bookingsOfReturn(e)
	}
	return m.bookingsOfPayment(e)
}

// whole returns one booking for the whole entry.
func (e *bankEntry) whole(kind, reference string) []Booking {
	return []Booking{booking(kind, e.amount, reference)}
}

func (m *bankModel) bookingsOfReturn(e *bankEntry) []Booking {
	debit := m.decisionOf(e.reversal)
	w, found := m.transferOf(e)
	switch {
	case debit.Kind == treasury.BookPaid:
		return e.whole("deposit", "return of "+debit.Reference)
	case found && w.State == treasury.Paid:
		return e.whole("deposit", "return of "+w.Reference)
	case found:
		return []Booking{m.resultOf("failed", w.ID, w.Reference)}
	case debit.Kind.IsNoted(): // the books have neither the debit nor its return
		return e.whole("noted_in", "")
	}
	return nil
}

func (m *bankModel) bookingsOfPayment(e *bankEntry) []Booking {
	back := m.decisionOf(e.reversal)
	w, found := m.transferOf(e)
	switch {
	case back.Kind == treasury.BookFailed: // a recovery makes a failed withdrawal unknown again, with its old reference
		return e.whole("noted_out", "")
	case found:
		return m.paidBy(e, w, w.Reference)
	case e.reversal != nil && m.storedLine(e.reversal.line()).Revision > 0 && back.Kind != treasury.BookDeposit:
		return e.whole("noted_out", "") // the books have neither the debit nor its return
	}
	for _, w := range m.withdrawals(treasury.Requested, treasury.Failed, treasury.Sent, treasury.Unknown) {
		if m.invoiceOf[w.ID] != e.invoice || m.IntN(3) == 0 { // only a person can tell, and may not have looked yet
			continue
		}
		if w.Reference == "" || w.State == treasury.Failed {
			return m.paidBy(e, w, "transfer "+e.id)
		}
		return m.paidBy(e, w, w.Reference)
	}
	return nil
}

// transferOf returns the withdrawal with the reference of an entry, unless a line has paid it.
func (m *bankModel) transferOf(e *bankEntry) (treasury.Withdrawal, bool) {
	if _, hasLine := m.m.state.book.LineOf(treasury.BookPaid, e.reference); e.reference != "" && !hasLine {
		for _, w := range m.withdrawals(treasury.Sent, treasury.Unknown, treasury.Paid) {
			if w.Reference == e.reference {
				return w, true
			}
		}
	}
	return treasury.Withdrawal{}, false
}

// paidBy returns the bookings of a debit that pays a withdrawal. The two may differ by the fee of a reminder.
func (m *bankModel) paidBy(e *bankEntry, w treasury.Withdrawal, reference string) []Booking {
	list := []Booking{m.resultOf("paid", w.ID, reference)}
	if voted := w.Amount.Lo; voted > e.amount {
		list = append(list, booking("deposit", voted-e.amount, "rest of "+e.id))
	} else if voted < e.amount {
		list = append(list, booking("debit", e.amount-voted, "rest of "+e.id))
	}
	return list
}
