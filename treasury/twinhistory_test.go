package treasury

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

const fullHistories = 16

var histories = flag.Int("histories", testrun.Size(4, fullHistories), "number of seeded histories beside the slow twin")

// Seeded histories with an activation of rules 2 in their middle agree with the slow twin after every operation.
// Refusals change nothing, and the history goes on with a reloaded book.
func TestRules2AgreeWithTwin(t *testing.T) {
	seen, ran := map[string]int{}, 0
	for _, seed := range testrun.Histories(t, *histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ran++
			h := newHistory(t, seed, seen)
			for step, activation := 0, h.IntN(80); step < 250; step++ {
				h.w.rules2 = step >= activation
				h.step()
			}
		})
	}
	for _, situation := range []string{
		"another address is refused", "a payout without a request", "a payee's withdrawal is recalled", "a debit replaces an owed payout",
		"a lost payout pays a failed withdrawal", "a lost payout has another address", "owed money is collected from treasury",
		"owed money is collected from provider/sun", "an owed payout is dropped", "a disbursement repeats an owed payout",
		"a payment waits for money that is set aside", "a payment fits a budget later", "a payment expires because of a budget",
	} {
		if seen[situation] == 0 && ran >= fullHistories {
			t.Errorf("no history reached this: %s", situation)
		}
	}
	t.Log(seen)
}

// history draws operations, and gives each to the book and to its twin.
type history struct {
	*committee
	*rand.Rand
	w     *twin
	drawn int
}

func newHistory(t *testing.T, seed uint64, seen map[string]int) *history {
	h := &history{committee: found(t, 0), Rand: rand.New(rand.NewPCG(seed, 2)), w: &twin{
		t: t, seen: seen, money: map[AccountID]int64{}, withdrawals: map[ID]*twinPayment{}, owed: map[string]twinPayment{}, used: map[string]bool{},
		addresses: map[AccountID]string{}, budgets: map[AccountID]twinBudget{}, disbursements: map[ID]*twinDisbursement{},
		lines: map[twinLineID]twinLine{},
	}}
	h.refused(h.b.SetPayee(h.c, "acme", "AT 1"), "accepted")
	return h
}

func oneOf[T any](h *history, list ...T) (one T) {
	if len(list) > 0 {
		one = list[h.IntN(len(list))]
	}
	return one
}

// payment draws a payment of one of the accounts, and a reference that is mostly new.
func (h *history) payment(accounts ...AccountID) (twinPayment, string) {
	h.drawn++
	reference := fmt.Sprint("Bank ", oneOf(h, h.drawn, h.drawn, h.IntN(h.drawn)))
	return twinPayment{
		id: idOf(fmt.Sprint(h.drawn)), account: oneOf(h, accounts...), amount: oneOf[int64](h, 10, 20, 30, 70), payee: oneOf(h, slices.Sorted(maps.Keys(recipients))...),
	}, reference
}

func (p twinPayment) units() Amount { return units(uint64(p.amount)) }

func (p twinPayment) lost(reference string) LostPayout {
	return LostPayout{ID: p.id, Account: p.account, Amount: p.units(), Payee: p.payee, Reference: reference, By: "ann,ben"}
}

// openWithdrawal draws a withdrawal that is open.
func (h *history) openWithdrawal() ID {
	return oneOf(h, slices.DeleteFunc(h.w.ids(), func(id ID) bool { return !h.w.withdrawals[id].state.Open() })...)
}

func (h *history) step() {
	h.b.UseRules(map[bool]uint32{false: 1, true: 2}[h.w.rules2])
	acts := []func() (bool, *Refusal){h.deposit, h.deposit, h.disburse, h.disburse, h.wait, h.wait, h.withdraw, h.payout, h.payout, h.result, h.result, h.lose, h.rare}
	if h.w.rules2 {
		acts = append(acts, h.setAddress, h.payOutAtOnce, h.recall, h.debit, h.setBudget)
	}
	if h.w.rules4 {
		acts = append(acts, h.withdraw, h.payout, h.take, h.take, h.take, h.take, h.putLine, h.putLine, h.putLine, h.dropDebit, h.payByLine)
	}
	before := bookRows(h.b) + rows(h.l)
	want, refused := oneOf(h, acts...)()
	if want != (refused == nil) || refused != nil && before != bookRows(h.b)+rows(h.l) {
		h.t.Fatalf("the twin accepts: %v; the book: %v", want, refused)
	}
	h.settle()
	h.checkInvariants()
	h.b = restored(h.t, h.b)
}

// settle does all due work, as package fsm does, and compares the result with the twin.
func (h *history) settle() {
	for again := true; again; again = h.b.DueNow() {
		h.tick()
		for _, s := range h.steps {
			h.w.follow(s)
		}
		h.steps = nil
		for _, id := range []AccountID{Treasury, Provider("sun"), Payer("grid")} {
			for effects := h.b.Collect(h.l, h.c, id); len(effects) > 0; effects = h.b.Collect(h.l, h.c, id) {
				h.must(effects, nil)
			}
		}
		h.w.collect()
	}
	h.w.compare(h.b, h.l)
	h.w.checkProgress()
}

func refusalOf(_ []Effect, r *Refusal) *Refusal { return r }

func (h *history) deposit() (bool, *Refusal) {
	p, _ := h.payment(Treasury, Treasury, Provider("sun"), Payer("grid"))
	p.amount *= 2
	h.l.Post([]Leg{{External(Asset), p.account, p.units()}})
	if h.w.move(External(Asset), p.account, p.amount); p.account == Treasury {
		h.b.Accrue(h.c, p.units())
		h.w.accrued += p.amount
	}
	return true, nil
}

func (h *history) disburse() (bool, *Refusal) {
	p, _ := h.payment()
	if !h.w.paused {
		h.decide(fmt.Sprint(h.drawn), oneOf(h, pay(uint64(p.amount)), outside(uint64(p.amount), "acme", "AT 1")))
	}
	return true, nil
}

func (h *history) wait() (bool, *Refusal) {
	for range 1 + h.IntN(12) {
		h.c.Height, h.c.Now, h.w.height = h.c.Height+1, h.c.Now+1_000, h.w.height+1
		if h.b.Advance(1); !h.w.paused {
			h.w.blocks++
		}
		h.settle()
	}
	return true, nil
}

func (h *history) withdraw() (bool, *Refusal) {
	p, _ := h.payment(Provider("sun"), Payer("grid"))
	return h.w.withdraw(p), refusalOf(h.b.Withdraw(h.l, h.c, "owner", p.id, p.account, p.units(), p.payee))
}

func (h *history) payout() (bool, *Refusal) {
	_, reference := h.payment()
	id := h.openWithdrawal()
	return h.w.payout(id, reference), refusalOf(h.b.Payout(h.c, "ann,ben", id, reference))
}

// result records the result of a payment. One that was never sent has failed.
func (h *history) result() (bool, *Refusal) {
	p := h.w.withdrawals[h.openWithdrawal()]
	if p == nil || h.w.waits(p.id) {
		return true, nil
	}
	known, _ := h.b.Withdrawal(p.id)
	if p.state = Failed; p.sent && h.IntN(3) == 0 {
		h.w.paid(p, known.Reference)
	}
	return true, refusalOf(h.b.RecordPayout(h.l, h.c, "ann,ben", p.id, known.Reference, p.state))
}

// lose records a lost payout, or drops an owed one.
func (h *history) lose() (bool, *Refusal) {
	if reference := oneOf(h, slices.Sorted(maps.Keys(h.w.owed))...); reference != "" && h.IntN(3) == 0 {
		p := h.w.owed[reference]
		delete(h.w.owed, reference)
		h.w.seen["an owed payout is dropped"]++
		return true, h.b.DropOwedPayout(p.account, p.units(), strings.ToUpper(reference))
	}
	p, reference := h.payment(Provider("sun"), Payer("grid"), PayeeAccount("acme"), Treasury)
	return h.w.lostPayout(p, reference), refusalOf(h.b.RecordLostPayout(h.l, h.c, p.lost(reference)))
}

// rare ends a pause, rolls a payment back, or begins the pause of a recovery.
func (h *history) rare() (bool, *Refusal) {
	if h.w.paused {
		h.w.paused = false
		return true, h.b.Unpause(ScopeAll)
	}
	if executed, _ := h.b.List(Filter{Statuses: []Status{Executed}}, 1); len(executed) > 0 {
		h.must(h.b.Rollback(h.l, h.c, "ann,ben", executed[0].ID, "a mistake"))
	} else if h.IntN(4) == 0 {
		h.b.DoubtWithdrawals(h.c, "recovery")
		for _, p := range h.w.withdrawals {
			if p.state.Open() {
				p.state = Unknown
			}
		}
		h.w.paused = true
		return true, h.b.Pause(ScopeAll)
	}
	return true, nil
}

func (h *history) setAddress() (bool, *Refusal) {
	account, address := oneOf(h, Provider("sun"), Payer("grid")), oneOf(h, "", "AT 1", "AT 2")
	_, known := h.w.addresses[account]
	if h.w.addresses[account] = address; address == "" {
		delete(h.w.addresses, account)
	}
	return known || address != "", h.b.SetPayoutAddress(account, address)
}

func (h *history) payOutAtOnce() (bool, *Refusal) {
	p, reference := h.payment(Provider("sun"), Payer("grid"), PayeeAccount("acme"))
	accepts := h.w.payOutAtOnce(p, reference)
	if accepts {
		h.w.seen["a payout without a request"]++
	}
	return accepts, refusalOf(h.b.PayOutAtOnce(h.l, h.c, "ann,ben", p.id, p.account, p.units(), p.payee, reference))
}

func (h *history) recall() (bool, *Refusal) {
	ids := []ID{h.openWithdrawal(), h.openWithdrawal()}[:1+h.IntN(2)]
	return h.w.recall(ids...), refusalOf(h.b.RecallAll(h.l, h.c, "ann,ben", ids))
}

func (h *history) debit() (bool, *Refusal) {
	p, reference := h.payment(Treasury, Treasury, Provider("sun"), Payer("grid"), PayeeAccount("acme"))
	if owed := oneOf(h, slices.Sorted(maps.Keys(h.w.owed))...); owed != "" && h.IntN(2) == 0 {
		reference, p.amount = owed, oneOf(h, p.amount, h.w.owed[owed].amount)
	}
	_, _, refused := h.b.Debit(h.l, h.c, p.lost(reference))
	return h.w.debit(p, reference), refused
}

func (h *history) setBudget() (bool, *Refusal) {
	to, amount, epochs := oneOf(h, "", Provider("sun"), PayeeAccount("acme")), oneOf[int64](h, 0, 30, 70, 100), oneOf[uint64](h, 0, 0, 1, 2, 3, 9)
	return h.w.setBudget(to, amount, epochs), h.b.SetBudget(Budget{Destination: to, Amount: units(uint64(amount)), Epochs: epochs})
}
