package fsm

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/treasury"
)

func takeOf(c *call) *TakeTransfers {
	b := &TakeTransfers{Document: c.text("document", ""), References: c.list("refs", "")}
	b.Replaces = stated(c, "replaces", func(text string) Take {
		by, document, _ := strings.Cut(text, ":")
		return Take{by, document}
	})
	return b
}

// rules4Threshold returns a statement with one line, whose amount is the argument in or out. A booking is
// kind:amount:reference, and then its account or withdrawal unless it is the treasury's.
func (s *script) rules4Threshold(c *call) any {
	if c.verb != "record-line" {
		return nil
	}
	l := StatementLine{Day: bankDay, Credit: c.has("in"), Void: c.text("void", "no") == "", Accounts: strings.Fields(c.text("account", "")), Text: c.text("text", "")}
	l.Amount = amount(c.number("in", 0) + c.number("out", 0))
	l.Number, l.Seen = uint32(c.number("number", 0)), uint32(c.number("seen", 0))
	for _, row := range c.list("bookings", "") {
		parts := strings.Split(row, ":")
		k := booking(parts[0], s.parse(parts[1]), parts[2])
		switch {
		case treasury.BookingKind(k.Kind).IsResult():
			k.Withdrawal = s.id(parts[3])
			k.Account = s.r.resultOf(k.Kind, k.Withdrawal, k.Reference).Account
		case len(parts) > 3:
			k.Account = parts[3]
		}
		s.ids["debit-"+k.Reference] = DebitID(k.Reference)
		l.Bookings = append(l.Bookings, k)
	}
	return &RecordStatement{BankAccount: "giro", Lines: []StatementLine{l}}
}

// nameWaitingDebit names the identity under which the debit of a statement waits, so that a veto can use it.
func (s *script) nameWaitingDebit(n *NoticeReceipt) {
	if n.Event != NoticeWaiting {
		return
	}
	for _, d := range s.r.m.View().Delayed() {
		if d.Command.id.String() == n.Fact("identity") && d.Command.origin != (Identity{}) {
			s.ids[fmt.Sprintf("waiting-%s-%d", n.Fact("reference"), n.Entry)] = d.Command.id
		}
	}
}

func (s *script) bankLine(n treasury.Line) bool {
	text := fmt.Sprintf("%s: %s in revision %d", n.Key(), n.State, n.Revision)
	for _, k := range n.Bookings {
		text += strings.TrimSpace(fmt.Sprintf("; %s %v %s", k.Kind, k.Amount, k.Reference))
	}
	s.printf("%s", text)
	return true
}
