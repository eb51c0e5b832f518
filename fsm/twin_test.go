package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// adminTwin is the slow twin of the threshold, the delay and the five commands that wait for it. It sees only commands
// and time, and predicts outcomes and notices. Package treasury has the twin of the money.
type adminTwin struct {
	seen      map[string]int // situations that were reached
	revoked   map[string]bool
	threshold int
	delay     uint64 // in heights
	loweredAt int64
	heldUntil uint64
	waiting   []twinCommand // oldest first
	expected  []string      // the notices of the present entry
	addresses map[string]string
	budgets   map[string]uint64
	taken     map[string]bool // references that are used or owed
}

type twinCommand struct {
	*Command
	object  string
	signers []string
	due     uint64
}

var twinAdmins = []string{"alice", "bob", "carol"}

func (w *adminTwin) able(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return w.revoked[name] })
}

// admit returns the refusal of a threshold command that consumes nothing, or "".
func (w *adminTwin) admit(c *Command, signers []string) string {
	switch {
	case len(w.able(signers)) < len(signers):
		return "KeyRevoked"
	case c.ThresholdHeader().IssuedAt < w.loweredAt:
		return "Expired threshold_changed"
	case len(signers) < w.threshold:
		return "Unauthorized"
	}
	return ""
}

// rule returns the object of a command that can wait, whether its rule accepts it now, and its effect.
func (w *adminTwin) rule(c *Command, height uint64, now int64) (object string, accepts bool, effect func()) {
	switch b := c.Body().(type) {
	case *SetTreasury:
		return "treasury", true, func() {}
	case *SetAdminRules:
		return "admins", int(b.Threshold) <= len(w.able(twinAdmins)), func() {
			if int(b.Threshold) < w.threshold {
				w.loweredAt = now
			}
			w.threshold, w.delay = int(b.Threshold), b.DelayEpochs*historyEpoch
		}
	case *SetAccount:
		return "account " + b.Principal, b.Address != "" || w.addresses[b.Principal] != "", func() { w.addresses[b.Principal] = b.Address }
	case *SetBudget:
		return "budget " + b.Destination, b.Epochs > 0 || w.budgets[b.Destination] > 0, func() { w.budgets[b.Destination] = b.Epochs }
	case *Debit:
		reference := strings.ToLower(b.Reference)
		return "debit " + reference, !w.taken[reference] && height >= w.heldUntil, func() { w.taken[reference] = true }
	}
	return "", false, nil
}

// decide applies an admitted command. It reports whether it is accepted, if the twin knows its rule.
func (w *adminTwin) decide(c *Command, signers []string, height uint64, now int64) (accepted, known bool) {
	if b, revokes := c.Body().(*RevokePrincipal); revokes {
		last := slices.Contains(twinAdmins, b.Principal) && len(w.able(twinAdmins)) == w.threshold
		accepted = !w.revoked[b.Principal] && !last
		w.revoked[b.Principal] = w.revoked[b.Principal] || accepted
		return accepted, true
	}
	object, accepts, effect := w.rule(c, height, now)
	if !accepts {
		return false, object != ""
	}
	w.end(NoticeReplaced, func(old twinCommand) bool { return old.object == object })
	if w.delay == 0 {
		effect()
	} else {
		w.waiting = append(w.waiting, twinCommand{c, object, signers, height + w.delay})
		w.expected = append(w.expected, NoticeWaiting+" "+c.Identity().String())
	}
	return true, true
}

// end ends the waiting commands that match, and returns their number.
func (w *adminTwin) end(event string, matches func(twinCommand) bool) (n int) {
	w.waiting = slices.DeleteFunc(w.waiting, func(c twinCommand) bool {
		if matches(c) {
			w.expected, n = append(w.expected, event+" "+c.Identity().String()), n+1
		}
		return matches(c)
	})
	return n
}

// reach executes the commands that are due at a height.
func (w *adminTwin) reach(height uint64, now int64) {
	for _, c := range slices.Clone(w.waiting) {
		if c.due > height {
			continue
		}
		event := NoticeLapsed
		switch _, accepts, effect := w.rule(c.Command, height, now); {
		case len(w.able(c.signers)) < w.threshold:
			w.seen["a command lapses for its signers"]++
		case !accepts:
			w.seen["a command lapses by its rule"]++
		default:
			w.seen[c.Name()+" is executed after the delay"]++
			event = NoticeExecuted
			effect()
		}
		w.end(event, func(other twinCommand) bool { return other.Command == c.Command })
	}
}

func (w *adminTwin) compare(t *testing.T, v *View, notices []string) {
	t.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(notices)), slices.Sorted(slices.Values(w.expected))) {
		t.Fatalf("notices %q, want %q", notices, w.expected)
	}
	w.expected = nil
	if r := v.AdminRules(); int(r.Threshold) != w.threshold || r.DelayEpochs*historyEpoch != w.delay || !slices.Equal(v.Admins(), w.able(twinAdmins)) {
		t.Fatalf("%+v of %v, want %+v", r, v.Admins(), w)
	}
	if len(v.Admins()) < w.threshold || len(v.Delayed()) != len(w.waiting) {
		t.Fatalf("%d admins for a threshold of %d, and %d waiting commands of %d", len(v.Admins()), w.threshold, len(v.Delayed()), len(w.waiting))
	}
	for name, want := range w.addresses {
		if got := v.Book().PayoutAddress(v.state.accountOf(name)); got != want {
			t.Fatalf("%s has the address %q, want %q", name, got, want)
		}
	}
	budgets := maps.Clone(w.budgets)
	for g := range v.Book().Budgets {
		budgets[string(g.Destination)] -= g.Epochs
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(budgets)), func(difference uint64) bool { return difference != 0 }) {
		t.Fatalf("the budgets differ from %v", w.budgets)
	}
}

// receiptTwin computes figures of the state from the receipts alone, as an auditor would.
type receiptTwin struct {
	seen                 map[string]int
	agreements           map[string]uint64 // by payer: the highest ceiling that it ever had
	used                 map[string]uint64 // by payer, without open spans
	agreedReadings       map[uint64]bool
	settlements          map[uint64]*SettlementReceipt
	counts               map[uint64]bool   // by settlement: it is part of used
	owed                 map[string]string // by reference: account and amount
	debited, compensated uint64
	heldUntil            uint64 // no dispute window ends before this height
}

func (w *receiptTwin) follow(t *testing.T, result *Result) {
	t.Helper()
	for _, r := range result.Credited {
		payer := map[string]string{"m-1": "city", "m-2": "village", "m-3": "city"}[r.Meter]
		w.agreedReadings[r.Number] = w.agreements[payer] > 0 // all lines begin before the first reading
	}
	for _, receipt := range result.Receipts {
		switch b := receipt.Body.(type) {
		case *SettlementReceipt:
			w.settled(t, b)
		case *DisputeReceipt:
			if w.counts[b.Settlement] && !b.Refund.IsZero() {
				w.seen["a refund of a settlement that is "+w.settlements[b.Settlement].Status]++
				w.used[b.Payer] -= b.Refund.Lo
			}
			if b.By == "silence" && b.Height < w.heldUntil {
				t.Fatalf("dispute %d ends at %d, after a recovery", b.Dispute, b.Height)
			}
		case *ReleaseReceipt:
			w.released(t, b)
		case *DisbursementReceipt:
			if b.Action == "rollback" {
				w.compensated += b.Amount.Lo
			}
		case *WithdrawalReceipt:
			w.withdrawn(b)
		case *NoticeReceipt:
			w.seen["notice "+b.Event]++
			if reference := strings.ToLower(b.Fact("reference")); b.Event == NoticeOwed {
				w.owed[reference] = b.Fact("account") + " " + b.Fact("amount")
			} else if b.Event == NoticeDropped {
				delete(w.owed, reference)
			}
		}
	}
}

func (w *receiptTwin) settled(t *testing.T, b *SettlementReceipt) {
	if err := b.CheckSums(); err != nil {
		t.Fatalf("settlement %d: %v", b.Settlement, err)
	}
	if w.settlements[b.Settlement] == nil {
		counts := w.agreedReadings[b.Readings.To] && b.Status != StatusRehearsal
		if b.Restores != 0 {
			counts = w.counts[b.Restores]
		}
		if w.counts[b.Settlement] = counts; counts {
			w.seen["an agreed settlement is "+b.Status]++
			w.used[b.Payer] += b.Gross.Lo
		}
	}
	w.settlements[b.Settlement] = b
}

func (w *receiptTwin) released(t *testing.T, b *ReleaseReceipt) {
	set := w.settlements[b.Settlement]
	if set.Restores == 0 && b.Height < w.heldUntil || b.Height < set.ReleaseHeight {
		t.Fatalf("settlement %d is released at %d, and held until %d and %d", b.Settlement, b.Height, set.ReleaseHeight, w.heldUntil)
	}
	if set.Restores == 0 && b.Height != max(set.ReleaseHeight, w.heldUntil) {
		t.Fatalf("settlement %d is released only at %d, and held until %d and %d", b.Settlement, b.Height, set.ReleaseHeight, w.heldUntil)
	}
	if b.Height > set.ReleaseHeight {
		w.seen["a release waits for a recovery"]++
	}
}

func (w *receiptTwin) withdrawn(b *WithdrawalReceipt) {
	if _, owed := w.owed[strings.ToLower(b.Reference)]; owed {
		w.seen["an owed payout is paid"]++
		delete(w.owed, strings.ToLower(b.Reference))
	}
	switch b.Account + " " + b.Action {
	case "treasury withdraw":
		w.debited += b.Amount.Lo
	case "treasury recall":
		w.seen["a payee's withdrawal is recalled"]++
		w.compensated += b.Amount.Lo
	}
}

func (w *receiptTwin) compare(t *testing.T, v *View) {
	t.Helper()
	used := maps.Clone(w.used)
	v.Oracle().Meters("", func(m oracle.Meter) bool {
		if m.Span.Agreed && !m.Span.Rehearsal {
			used[m.Payer] += m.Span.Gross.Lo
		}
		return true
	})
	v.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		if a.Used != amount(used[a.Payer]) || used[a.Payer] > w.agreements[a.Payer] {
			t.Fatalf("%s has used %v, its receipts give %d, and its highest ceiling was %d", a.Payer, a.Used, used[a.Payer], w.agreements[a.Payer])
		}
		return true
	})
	owed := map[string]string{}
	for p := range v.Book().OwedPayouts {
		owed[strings.ToLower(p.Reference)] = string(p.Account) + " " + p.Amount.String()
		if _, covered := v.Book().Collectable(v.Ledger(), p.Account); covered {
			t.Fatalf("%s has the money for what it owes", p.Account)
		}
	}
	b := v.Book().Balance()
	if !maps.Equal(owed, w.owed) || b.Debited != amount(w.debited) || b.Compensated != amount(w.compensated) {
		t.Fatalf("owed %v and %+v; the receipts give %v, %d debited and %d compensated", owed, b, w.owed, w.debited, w.compensated)
	}
	free, _ := v.Ledger().Account(treasury.Treasury)
	if balance, _ := free.Balance(); b.Accrued.Lo-b.Executed.Lo+w.compensated-w.debited != balance.Lo+b.Reserved.Lo {
		t.Fatalf("the treasury has %v, and the figures %+v", balance, b)
	}
}
