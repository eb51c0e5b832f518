package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// simReached counts the events of rules 2 to 4 in receipts, by name.
type simReached map[string]int

// simGoals are the events that every simulation must reach.
var simGoals = []string{
	"set_agreement", "set_meters", "set_admin_rules", "revoke_principal", "set_account", "debit", "recall", "set_budget",
	"payout without a request", "cut outside", "cut waiting",
	"notice waiting", "notice executed", "notice vetoed", "notice owed", "notice dropped",
}

func (s simReached) count(body any) {
	s.countBank(body)
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		s[r.Command]++
		if r.Fact("agreement") != "" {
			s["receipt of the agreement"]++
		}
	case *fsm.NoticeReceipt:
		s["notice "+r.Event]++
		if r.Fact("agreement") != "" {
			s["receipt of the agreement"]++
		}
		if _, ofRow := r.Correction(); ofRow {
			s["notice of a corrected row"]++
		}
		if r.Event == fsm.NoticeCut && r.Fact("corrected") != "" {
			s["cut after a correction"]++
		}
		for _, units := range []string{"outside", "waiting", "lost"} {
			if r.Event == fsm.NoticeCut && strings.Trim(r.Fact(units), "0") != "" {
				s["cut "+units]++
			}
		}
	case *fsm.WithdrawalReceipt:
		if r.Action == "payout" && r.Withdrawal == fsm.PayoutID(r.Reference) {
			s["payout without a request"]++
		}
		if r.Action == "payout" && r.Withdrawal == fsm.DebitID(r.Reference) && r.Account == "payer/city" {
			s["debit of payer"]++
		}
		s[r.Action+" of "+strings.Split(r.Account, "/")[0]]++
	case *fsm.DisbursementReceipt:
		s[r.Action]++
		if slices.Contains(r.Facts, fsm.Field{Name: "detail", Value: "budget"}) {
			s["beyond a budget"]++
		}
	case *fsm.SettlementReceipt:
		if s["settlement "+r.Status]++; r.Restores != 0 {
			s["restored"]++
		}
	case *fsm.DisputeReceipt:
		if r.IsCorrection() {
			s["correction "+r.Status]++
		} else {
			s["dispute "+r.Status]++
		}
	}
}

// missing returns the goals that have not happened.
func (s simReached) missing(goals []string) []string {
	return slices.DeleteFunc(slices.Clone(goals), func(goal string) bool { return s[goal] > 0 })
}

// A simJournal checks all entries of a cluster in order: with the second ledger, and for the admins' delay.
type simJournal struct {
	books   *audit.Books
	delay   uint64            // in epochs
	waiting map[string]uint64 // due heights, by identity
	debits  map[string]string // the identity under which a debit last waited, by reference
}

func newSimJournal(g *genesis.Signed) *simJournal {
	return &simJournal{books: audit.NewJournalBooks(g), waiting: map[string]uint64{}, debits: map[string]string{}}
}

func (j *simJournal) check(m *fsm.Machine, result *fsm.Result) error {
	view := m.View()
	for _, receipt := range result.Receipts {
		err := j.books.Record(receipt.Body)
		if err == nil {
			err = j.checkDelay(receipt.Body, view.Genesis().EpochBlocks)
		}
		if err != nil {
			return fmt.Errorf("leaf %d: %w", receipt.Leaf, err)
		}
	}
	for _, d := range view.Delayed() {
		if due := j.waiting[d.Command.Identity().String()]; due != d.Due {
			return fmt.Errorf("%s waits until %d, and by its notices until %d", d.Command.Identity(), d.Due, due)
		}
	}
	if n := len(view.Delayed()); n != len(j.waiting) || n > 0 && result.Leaves[0][0] == fsm.LeafEra {
		return fmt.Errorf("after entry %d, %d commands wait, and by the notices %d", result.Number, n, len(j.waiting))
	}
	return j.books.CheckState(view)
}

// checkDelay requires that a command waits for the whole delay, and that each wait ends once.
func (j *simJournal) checkDelay(body any, epochBlocks uint64) error {
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		delayed := slices.Contains([]string{"set_treasury", "set_admin_rules", "set_account", "debit", "set_budget", "correct"}, r.Command)
		due, waited := j.waiting[r.Identity.String()]
		if !waited && r.Command == "debit" && j.delay > 0 { // the receipt has the identity of a statement
			due, waited = j.waiting[j.debits[r.Fact("reference")]]
		}
		if r.Height < due || (!waited && delayed && j.delay > 0) {
			return fmt.Errorf("%s takes effect at height %d, and is due at %d with a delay of %d epochs", r.Command, r.Height, due, j.delay)
		}
		if r.Command == "set_admin_rules" {
			j.delay, _ = strconv.ParseUint(r.Fact("delay_epochs"), 10, 64)
		}
	case *fsm.NoticeReceipt:
		id := r.Fact("identity")
		if _, waits := j.waiting[id]; id != "" && waits == (r.Event == fsm.NoticeWaiting) {
			return fmt.Errorf("%s has the notice %s out of turn", id, r.Event)
		}
		if r.Event == fsm.NoticeExecuted && r.Height < j.waiting[id] {
			return fmt.Errorf("%s is executed at height %d, and is due at %d", id, r.Height, j.waiting[id])
		}
		if delete(j.waiting, id); r.Event == fsm.NoticeWaiting {
			j.waiting[id], j.debits[r.Fact("reference")] = r.Height+j.delay*epochBlocks, id
		}
	}
	return nil
}
