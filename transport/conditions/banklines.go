package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// undecidedLines finds the lines of the bank that wait for the admins. It is one finding, since one command decides
// them all. Only those who may read the lines get it.
func (s *Sight) undecidedLines() []Finding {
	var oldest treasury.Line
	count := uint64(0)
	for n := range s.Book().UndecidedLines {
		if count++; count == 1 {
			oldest = n
		}
	}
	if count == 0 {
		return nil
	}
	direction := "debit"
	if oldest.Credit {
		direction = "credit"
	}
	sentence := fmt.Sprintf("%s of the bank %s undecided, beginning with a %s of %s on %s in the account %+q. %s",
		phrase.Count(count, "line"), phrase.Verb(count, "is", "are"), direction, s.money(oldest.Amount.Big()), oldest.Day, oldest.BankAccount, s.heldBack())
	return []Finding{{Object: treasuryObject, Account: treasury.Treasury, Sentence: sentence}}
}

// heldBack describes the open withdrawals that undecided lines hold back.
func (s *Sight) heldBack() string {
	var first *treasury.Withdrawal
	var sum treasury.Amount
	count := uint64(0)
	s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if !w.State.Open() {
			return true
		}
		if _, held := s.Book().HeldBackBy(w.Account, w.Amount); held {
			if count++; count == 1 {
				first = w
			}
			sum = sum.Add(w.Amount)
		}
		return true
	})
	switch count {
	case 0:
		return "No transfer is held back now."
	case 1:
		return fmt.Sprintf("The transfer of %s to %s is held back.", s.money(sum.Big()), first.Account)
	}
	return fmt.Sprintf("%s of %s in all are held back, such as one to %s.", phrase.Count(count, "transfer"), s.money(sum.Big()), first.Account)
}
