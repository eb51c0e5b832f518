package conditions

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func (s *shop) record(lines ...fsm.StatementLine) {
	s.do("ann", fsm.TypeRecordStatement, fsm.RecordStatement{ThresholdHeader: headerFor(s.View()), BankAccount: "Giro 7", Lines: lines})
	s.tick(1)
}

// expectUndecided checks that there is one finding with some words, or none.
func (s *shop) expectUndecided(words ...string) {
	s.t.Helper()
	found := s.sight().undecidedLines()
	if len(found) != min(1, len(words)) {
		s.t.Fatalf("want %q, found %+v", words, found)
	}
	for _, f := range found {
		s.contains(f.Sentence, words)
	}
}

func TestUndecidedLinesUntilTheyAreDecided(t *testing.T) {
	s := newShop(t, bakersAccount)
	for rules := uint32(3); rules <= 4; rules++ {
		s.do("ann", fsm.TypeRaiseRules, fsm.RaiseRules{ThresholdHeader: headerFor(s.View()), Rules: rules, Release: "v2"})
		s.tick(3)
	}
	s.approve(treasury.Finalized)
	s.expectUndecided()

	credit := fsm.StatementLine{Day: "2026-05-30", Credit: true, Amount: fsm.Amount{Lo: 40}}
	s.record(credit)
	s.expectUndecided("1 line of the bank is undecided", "a credit of 40", `on 2026-05-30 in the account "Giro 7"`, "No transfer is held back")
	debit := fsm.StatementLine{Day: "2026-05-29", Amount: fsm.Amount{Lo: 40}}
	s.record(debit)
	s.expectUndecided("2 lines of the bank are undecided", "a debit of 40", "2026-05-29", "to payee/bakery is held back")
	s.approve(treasury.Finalized)
	s.expectUndecided("2 transfers of 80")

	credit.Seen, credit.Void = 1, true
	debit.Seen, debit.Bookings = 1, []fsm.Booking{{Kind: "noted_out", Amount: debit.Amount}}
	s.record(credit, debit)
	s.expectUndecided()
}
