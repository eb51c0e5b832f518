package claim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

const sola = "provider/sola"

// The claims of sola, the oldest first. It has two payers.
var (
	october  = Name{"grant", "sola", 2026*12 + 9}
	ofBank   = Name{"bank", "sola", october.Month + 1}
	november = Name{"grant", "sola", october.Month + 1}
	three    = []Name{october, ofBank, november}
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// A foldRig writes the receipts of one provider, and checks after each that the figures add up.
type foldRig struct {
	t         fataler
	books     Memory
	account   Account
	money     map[Name]*Money
	transfers map[string]*Transfer
	leaf      uint64
	balance   int64
	net       map[Name]int64      // released, less corrected
	deposits  map[uint64][]uint64 // leaves of the returns that counted, by size of the journal
}

func (r *foldRig) Account(string) *Account          { return &r.account }
func (r *foldRig) Money(n Name) *Money              { return entry(&r.money, n) }
func (r *foldRig) Transfer(_, key string) *Transfer { return entry(&r.transfers, key) }

func minorUnits(n int64) fsm.Amount { return fsm.Amount{Lo: uint64(n)} }

func leg(from, to string, n int64) []fsm.ReceiptLeg {
	return []fsm.ReceiptLeg{{From: from, To: to, Amount: minorUnits(n)}}
}

func newFoldRig(t fataler) *foldRig {
	r := &foldRig{t: t, net: map[Name]int64{}, deposits: map[uint64][]uint64{}}
	for i, n := range three {
		*r.books.Terms("mwh", uint64(i)) = Terms{Name: n, Meter: "m"}
		facts := []fsm.Field{{Name: "payer", Value: n.Payer}, {Name: "provider", Value: "sola"}}
		r.add(&fsm.ThresholdReceipt{Command: "set_agreement", Facts: facts}, nil)
	}
	return r
}

func (r *foldRig) add(body any, legs []fsm.ReceiptLeg) {
	r.t.Helper()
	r.leaf++
	if err := Fold(&r.books, r, r.leaf, body, legs); err != nil {
		r.t.Fatalf("%v", err)
	}
	for _, l := range legs {
		if l.From == sola {
			r.balance -= int64(l.Amount.Lo)
		}
		if l.To == sola {
			r.balance += int64(l.Amount.Lo)
		}
	}
	r.check()
	r.checkPastDeposits()
}

// checkPastDeposits checks that later receipts do not change the returns that a seal of an earlier size has.
func (r *foldRig) checkPastDeposits() {
	var payments Payments
	for _, n := range three {
		payments = append(payments, r.Money(n).Payments...)
	}
	var now []uint64
	for _, p := range payments {
		for _, d := range p.Deposits {
			now = append(now, d.Leaf)
		}
	}
	r.deposits[r.leaf+1] = slices.Sorted(slices.Values(now))
	for size, want := range r.deposits {
		var got []uint64
		for _, p := range payments {
			got = append(got, p.DepositsAt(size)...)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			r.t.Fatalf("at size %d the returns were %v, and are now given as %v", size, want, got)
		}
	}
}

func (r *foldRig) check() {
	r.t.Helper()
	sum := r.account.Other
	var listed []Name
	for _, n := range three {
		m := r.Money(n)
		sent, paid := m.Payments.Sums()
		terms := m.Payable.Add(sent).Add(paid).Add(m.SetOff())
		if int64(terms.Lo)-int64(m.Overpaid().Lo) != r.net[n] {
			r.t.Fatalf("%s is owed %d: %s", n, r.net[n], r.figures(n))
		}
		if !m.Payable.IsZero() && len(m.Borrowed) > 0 {
			r.t.Fatalf("%s would be paid again: %s", n, r.figures(n))
		}
		if !m.Payable.IsZero() {
			listed = append(listed, n)
		}
		sum = sum.Add(m.Payable)
	}
	if sum != minorUnits(r.balance) || !slices.Equal(listed, r.account.Payable) {
		r.t.Fatalf("the balance is %d, and its parts are %s: %+v", r.balance, sum, r.account)
	}
}

func (r *foldRig) figures(n Name) string {
	m := r.Money(n)
	var parts []string
	add := func(title string, a fsm.Amount) {
		if !a.IsZero() {
			parts = append(parts, title+" "+a.String())
		}
	}
	sent, paid := m.Payments.Sums()
	add("payable", m.Payable)
	add("sent", sent)
	add("paid", paid)
	for _, s := range m.SetOffs {
		add(s.Kind, s.Amount)
	}
	add("overpaid", m.Overpaid())
	return strings.Join(parts, ", ")
}

// want compares the figures of the three claims and the other money, separated by bars.
func (r *foldRig) want(figures string) {
	r.t.Helper()
	got := fmt.Sprintf("%s | %s | %s | %s", r.figures(october), r.figures(ofBank), r.figures(november), r.account.Other)
	if strings.Join(strings.Fields(got), " ") != figures {
		r.t.Fatalf("got %q, want %q", got, figures)
	}
}

func settlementOf(n Name) uint64 { return uint64(slices.Index(three, n)) }

func (r *foldRig) release(n Name, amount int64) {
	r.net[n] += amount
	body := &fsm.ReleaseReceipt{Market: "mwh", Settlement: settlementOf(n), Provider: "sola", Net: minorUnits(amount)}
	r.add(body, leg(sola+"/held", sola, amount))
}

func (r *foldRig) deposit(reference string, amount int64) {
	facts := []fsm.Field{{Name: "account", Value: sola}, {Name: "amount", Value: fmt.Sprint(amount)}, {Name: "reference", Value: reference}}
	r.add(&fsm.ThresholdReceipt{Command: "deposit", Facts: facts}, leg("external/X", sola, amount))
}

func (r *foldRig) reverse(deposit string, amount int64) {
	r.paid(r.send(fsm.DebitID(ReturnOf+deposit), ReturnOf+deposit, amount))
}

func (r *foldRig) fine(amount int64) {
	r.add(&fsm.FineReceipt{Provider: "sola", Paid: minorUnits(amount)}, leg(sola, "treasury", amount))
}

func (r *foldRig) bond(dispute uint64, from, to string, amount int64) {
	legs := leg(from, to, amount)
	r.add(&fsm.DisputeReceipt{Market: "mwh", Dispute: dispute, Provider: "sola", Legs: legs}, legs)
}

func (r *foldRig) correction(n Name, status string, amount int64) {
	body := &fsm.DisputeReceipt{
		Market: "mwh", Settlement: settlementOf(n), Provider: "sola", Opener: fsm.CorrectionOpener, Status: status, Gross: minorUnits(amount),
	}
	switch status {
	case fsm.DisputeOpen:
		r.net[n] -= amount
	case fsm.DisputeDismissed:
		r.net[n] += amount
	default:
		body.Legs = leg(sola, "payer/"+n.Payer, amount)
	}
	r.add(body, body.Legs)
}

// send requests a withdrawal, and records its reference.
func (r *foldRig) send(id fsm.Identity, reference string, amount int64) *fsm.WithdrawalReceipt {
	w := &fsm.WithdrawalReceipt{Withdrawal: id, Account: sola, Amount: minorUnits(amount), Action: "withdraw", State: "requested"}
	r.add(w, leg(sola, "leaving", amount))
	w.Reference = reference
	r.step(w, "payout", "sent")
	return w
}

func (r *foldRig) pay(n Name, part int, amount int64) *fsm.WithdrawalReceipt {
	return r.send(fsm.PayoutID(n.Reference(part)), n.Reference(part), amount)
}

func (r *foldRig) step(w *fsm.WithdrawalReceipt, action, state string) {
	w.Action, w.State = action, state
	if state == "recalled" {
		r.add(w, leg("leaving", sola, int64(w.Amount.Lo)))
	} else {
		r.add(w, nil)
	}
}

func (r *foldRig) paid(w *fsm.WithdrawalReceipt) { r.step(w, "paid", "paid") }

func (r *foldRig) recall(w *fsm.WithdrawalReceipt) {
	r.step(w, "failed", "failed")
	r.step(w, "recall", "recalled")
}

func TestFold(t *testing.T) {
	for title, story := range map[string]func(*foldRig){
		"a payment takes only its claim's money": func(r *foldRig) {
			w := r.pay(november, 1, 270)
			r.want("payable 100 | payable 200 | payable 30, sent 270 | 10")
			r.paid(w)
			r.want("payable 100 | payable 200 | payable 30, paid 270 | 10")
		},
		"a retry stays the claim's, and comes back under its own reference": func(r *foldRig) {
			w := r.pay(october, 1, 100)
			r.step(w, "failed", "failed")
			w.Reference = "TV2612233F9A-0001"
			r.step(w, "payout", "sent")
			r.paid(w)
			r.deposit("return of "+october.Reference(1), 5)
			r.want("paid 100 | payable 200 | payable 300 | 15")
			r.deposit("Return  of tv2612233f9a-0001", 100)
			r.want("payable 100 | payable 200 | payable 300 | 15")
			if failed := r.Money(october).Payments[0].Failed; !slices.Equal(failed, []string{october.Reference(1)}) {
				r.t.Fatalf("failed: %q", failed)
			}
		},
		"a shortfall is set off, and an excess is other money": func(r *foldRig) {
			r.paid(r.pay(october, 1, 100))
			r.paid(r.pay(november, 1, 300))
			r.deposit("return of "+october.Reference(1), 93)
			r.deposit("return of "+november.Reference(1), 304)
			r.want("payable 93, shortfall 7 | payable 200 | payable 300 | 14")
		},
		"the return of another account is corrected": func(r *foldRig) {
			r.paid(r.pay(october, 1, 100))
			r.deposit("correction of return of "+october.Reference(1), 100)
			r.want("payable 100 | payable 200 | payable 300 | 10")
		},
		"a return with a wrong amount is reversed and corrected": func(r *foldRig) {
			r.paid(r.pay(november, 1, 300))
			reference := "return of " + november.Reference(1)
			for _, wrong := range []int64{30, 3000} {
				r.deposit(reference, wrong)
				r.reverse(reference, wrong)
				r.want("payable 100 | payable 200 | paid 300 | 10")
				reference = "correction of " + reference
			}
			r.deposit(reference, 300)
			r.want("payable 100 | payable 200 | payable 300 | 10")
		},
		"the right return comes before the reversal": func(r *foldRig) {
			r.paid(r.pay(november, 1, 300))
			reference := "return of " + november.Reference(1)
			r.deposit(reference, 30)
			r.paid(r.pay(november, 2, 30))
			r.deposit("correction of "+reference, 290)
			r.reverse(reference, 30)
			r.want("payable 100 | payable 200 | payable 260, paid 30, shortfall 10 | 10")
		},
		"the return of a withdrawal is corrected": func(r *foldRig) {
			r.paid(r.send(fsm.Identity{2}, "TV2", 150))
			r.deposit("return of TV2", 15)
			r.reverse("return of TV2", 15)
			r.deposit("correction of return of TV2", 150)
			r.want("payable 100 | payable 200 | payable 300 | 10")
		},
		"a transfer without a result cannot come back by a deposit": func(r *foldRig) {
			r.pay(october, 1, 100)
			r.deposit("return of "+october.Reference(1), 100)
			r.want("sent 100 | payable 200 | payable 300 | 110")
		},
		"a lost payout pays its claim": func(r *foldRig) {
			r.paid(r.send(fsm.LostPayoutID(ofBank.Reference(1)), strings.ToLower(ofBank.Reference(1)), 200))
			r.want("payable 100 | paid 200 | payable 300 | 10")
		},
		"a second payment is overpaid until its recall": func(r *foldRig) {
			r.pay(november, 1, 300)
			second := r.pay(november, 2, 300)
			r.want("overpayment 100 | payable 10, overpayment 190 | sent 600, overpaid 300 | 0")
			r.recall(second)
			r.want("payable 100 | payable 200 | sent 300 | 10")
		},
		"a later release of an overpaid claim is not paid again": func(r *foldRig) {
			r.pay(november, 1, 350)
			r.release(november, 60)
			r.want("payable 100 | payable 200 | payable 10, sent 350 | 10")
		},
		"other outflows take other money, and then the oldest claims": func(r *foldRig) {
			r.fine(30)
			r.paid(r.send(fsm.DebitID("wire 7"), "wire 7", 50))
			r.send(fsm.PayoutID("extra"), "extra", 20)
			r.send(fsm.Identity{1}, "TV1", 40)
			r.want("fine 20, debit 50, payout 20, withdrawal 10 | payable 170, withdrawal 30 | payable 300 | 0")
		},
		"a withdrawal goes back where it came from": func(r *foldRig) {
			r.recall(r.send(fsm.Identity{1}, "TV1", 150))
			r.want("payable 100 | payable 200 | payable 300 | 10")
			r.paid(r.send(fsm.Identity{2}, "TV2", 150))
			r.deposit("return of TV2", 145)
			r.want("payable 100 | payable 200 | payable 300 | 5")
		},
		"a bond comes back, and that of the payer is other money": func(r *foldRig) {
			r.bond(1, sola, "bonds/held", 25)
			r.want("payable 85, bond 15 | payable 200 | payable 300 | 0")
			r.bond(2, "bonds/held", sola, 7)
			r.bond(1, "bonds/held", sola, 25)
			r.want("payable 100 | payable 200 | payable 300 | 17")
		},
		"a correction takes its own claim's money first": func(r *foldRig) {
			r.paid(r.pay(november, 1, 270))
			r.correction(november, fsm.DisputeOpen, 80)
			r.want("payable 100 | payable 200 | payable 30, paid 270, overpaid 80 | 10")
			r.correction(november, fsm.DisputeUpheld, 80)
			r.want("payable 60, correction 40 | payable 200 | paid 270, overpaid 50 | 0")
			r.deposit("return of "+november.Reference(1), 270)
			r.want("payable 100 | payable 200 | payable 220 | 10")
		},
		"a dropped correction leaves nothing": func(r *foldRig) {
			r.correction(october, fsm.DisputeOpen, 80)
			r.correction(october, fsm.DisputeDismissed, 80)
			r.want("payable 100 | payable 200 | payable 300 | 10")
		},
		"a correction that contradicts its settlement is another outflow": func(r *foldRig) {
			r.books.Mistake("mwh", 0).Leaf = 1
			legs := leg(sola, "payer/grant", 40)
			r.add(&fsm.DisputeReceipt{
				Market: "mwh", Settlement: settlementOf(november), Provider: "sola", Opener: fsm.CorrectionOpener, Status: fsm.DisputeUpheld, Legs: legs,
			}, legs)
			r.want("payable 70, correction 30 | payable 200 | payable 300 | 0")
		},
	} {
		t.Run(title, func(t *testing.T) {
			r := newFoldRig(t)
			r.release(november, 300)
			r.release(october, 100)
			r.release(ofBank, 200)
			r.deposit("bonus", 10)
			story(r)
		})
	}
}

func TestFoldRefusesAnOverdraft(t *testing.T) {
	r := newFoldRig(t)
	if err := Fold(&r.books, r, 9, &fsm.FineReceipt{Provider: "sola", Paid: minorUnits(1)}, nil); err == nil {
		t.Error("a fine of an empty account is assigned")
	}
}

// The rig checks the sums after each receipt.
func TestFoldAddsUpInAnyHistory(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		r := newFoldRig(t)
		parts := map[Name]int{}
		var open []*fsm.WithdrawalReceipt
		var paid []string
		for i := range rapid.IntRange(1, 60).Draw(t, "steps") {
			n, amount := rapid.SampledFrom(three).Draw(t, "claim"), rapid.Int64Range(1, 100).Draw(t, "amount")
			covered := amount <= r.balance
			switch kind := rapid.IntRange(0, 8).Draw(t, "kind"); {
			case kind == 0:
				r.deposit(fmt.Sprint("deposit ", i), amount)
			case kind == 1 && covered && parts[n] < MaxParts:
				parts[n]++
				open = append(open, r.pay(n, parts[n], amount))
			case kind == 2 && covered:
				open = append(open, r.send(fsm.Identity{byte(i), 1}, fmt.Sprint("TV", i), amount))
			case kind == 3 && covered:
				r.correction(n, fsm.DisputeOpen, amount)
				r.correction(n, fsm.DisputeUpheld, amount)
			case kind == 4 && len(open) > 0:
				r.recall(open[0])
				open = open[1:]
			case kind == 5 && len(open) > 0:
				r.paid(open[0])
				paid = append(paid, open[0].Reference)
				open = open[1:]
			case kind == 6 && len(paid) > 0:
				r.deposit(ReturnOf+paid[0], amount)
				paid = paid[1:]
			default:
				r.release(n, amount)
			}
		}
	})
}

func TestPaidBy(t *testing.T) {
	if n, part := PaidBy("grant", "sola", " "+strings.ToLower(november.Reference(12))); n != november || part != 12 {
		t.Errorf("got part %d of %s", part, n)
	}
	first := november.Reference(1)
	for _, other := range []string{"", ofBank.Reference(1), november.Reference(0), november.Reference(MaxParts + 1), first + "1", "TVC2613" + first[7:]} {
		if n, part := PaidBy("grant", "sola", other); part != 0 {
			t.Errorf("%q pays part %d of %s", other, part, n)
		}
	}
}
