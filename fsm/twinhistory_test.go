package fsm

import (
	flags "flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

const fullHistories = 12

var histories = flags.Int("histories", testrun.Size(2, fullHistories), "number of seeded histories beside the slow twins")

// The lengths of an epoch and of a dispute window in the histories, in heights.
const historyEpoch, historyWindow = 3, 8

// Seeded histories with an activation and recoveries agree with the slow twins after every entry. After each command of
// rules 2 they go on from a snapshot, and a replay without any snapshot must end in the same state.
func TestRules2AgreeWithTwins(t *testing.T) {
	seen, ran := map[string]int{}, 0
	for _, seed := range testrun.Histories(t, *histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ran++
			h := newHistory(t, seed, seen)
			for step, activation := 0, h.IntN(50); step < 300; step++ {
				if step == activation {
					h.raise()
				}
				h.step()
			}
			h.checkReplay()
		})
	}
	situations := []string{
		"notice cut", "notice vetoed", "notice replaced", "notice owed", "notice dropped", "a command lapses for its signers", "a command lapses by its rule",
		"a new era drops a command", "Expired threshold_changed", "KeyRevoked", "Unauthorized", "InvalidTransition last_admins", "InvalidTarget other_address",
		"a payout without a request", "a payee's withdrawal is recalled", "an owed payout is paid", "a release waits for a recovery",
		"an agreed settlement is held", "an agreed settlement is receivable", "a refund of a settlement that is held", "a refund of a settlement that is receivable",
		"rebase_meter",
	}
	for _, tag := range rulesTable[1].commands {
		situations = append(situations, tag.String())
	}
	for _, name := range []string{"set_treasury", "set_admin_rules", "set_account", "debit", "set_budget"} {
		situations = append(situations, name+" is executed after the delay")
	}
	for _, situation := range situations {
		if seen[situation] == 0 && ran >= fullHistories {
			t.Errorf("no history reached this: %s", situation)
		}
	}
	t.Log(seen)
}

// history draws entries, and gives each to the machine and to the twins.
type history struct {
	*rig
	*rand.Rand
	t         *testing.T
	admins    *adminTwin
	receipts  *receiptTwin
	bank      *bankTwin
	drafts    []twinCommand
	registers map[string]uint64
	drawn     int
}

func newHistory(t *testing.T, seed uint64, seen map[string]int) *history {
	h := &history{Rand: rand.New(rand.NewPCG(seed, 2)), t: t, registers: map[string]uint64{}}
	h.rig = world(t, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		g.EpochBlocks, m.DisputeWindowBlocks, m.DisputeBond = historyEpoch, historyWindow, 0
		if seed%3 == 0 {
			m.Mode, m.BatchIntervalBlocks = "batch", 4
		}
	})
	h.must(h.threshold(&SetPayee{Payee: "acme", Address: "AT 1"}), h.threshold(&RegisterMeters{Market: "energy", Meters: []MeterRow{
		{Meter: "m-3", Provider: "sunny", Payer: "city", Capacity: 10_000, IntervalMs: 1_000, Decimals: 2, CountsFrom: 1},
	}}))
	h.admins = &adminTwin{seen: seen, threshold: 2, revoked: map[string]bool{}, addresses: map[string]string{}, budgets: map[string]uint64{}, taken: map[string]bool{}}
	h.receipts = &receiptTwin{
		seen: seen, agreements: map[string]uint64{}, used: map[string]uint64{}, agreedReadings: map[uint64]bool{},
		settlements: map[uint64]*SettlementReceipt{}, counts: map[uint64]bool{}, owed: map[string]string{},
	}
	h.bank = newBankTwin(t, h.admins)
	return h
}

// checkReplay ends a history: a replay without any snapshot must give its state.
func (h *history) checkReplay() {
	v := restore(h.t, h.rig, h.m.View()).View()
	h.genesis = h.genesis.Founding()
	if again := h.replay().View(); again.Digest() != v.Digest() || again.Root() != v.Root() {
		h.t.Fatal("a replay gives another state")
	}
}

func pick[T any](h *history, list ...T) (one T) {
	if len(list) > 0 {
		one = list[h.IntN(len(list))]
	}
	return one
}

// reference returns a reference that is mostly new.
func (h *history) reference() string {
	h.drawn++
	return fmt.Sprint("Bank ", pick(h, h.drawn, h.drawn, h.drawn-1, h.drawn-2))
}

func (h *history) step() {
	acts := []func(){h.wait, h.wait, h.wait, h.read, h.read, h.read, h.dispute, h.deposit, h.disburse, h.withdraw, h.pay, h.recover, h.draft}
	if h.m.View().Rules() >= rules2 {
		acts = append(acts, h.agree, h.changeMeter, h.delayed, h.delayed, h.delayed, h.delayed, h.veto, h.revoke, h.recall, h.payAtOnce)
	}
	if h.m.View().Rules() >= rules4 {
		acts = append(acts, h.bankActs()...)
	}
	pick(h, acts...)()
}

// check compares the last entry and the state after it with the twins.
func (h *history) check() {
	h.t.Helper()
	var notices []string
	for _, r := range h.last.Receipts {
		if n, is := r.Body.(*NoticeReceipt); is && n.Fact("identity") != "" {
			notices = append(notices, n.Event+" "+n.Fact("identity"))
		}
		if r.Kind == KindNotice && h.m.View().Rules() < rules2 {
			h.t.Fatalf("a notice under rules 1: %+v", r.Body)
		}
	}
	v := h.m.View()
	h.admins.compare(h.t, v, notices)
	h.receipts.follow(h.t, h.last)
	h.receipts.compare(h.t, v)
	h.bank.follow(h.last)
	h.bank.compare(v, h.last)
	if len(v.Alarms()) > 0 {
		h.t.Fatal(v.Alarms())
	}
}

// single sends a command with one signature.
func (h *history) single(who string, body any) Outcome {
	h.t.Helper()
	o := h.send(h.sign(who, body))[0]
	if h.admins.revoked[who] != (o.Refusal != nil && o.Refusal.Code == KeyRevoked) {
		h.t.Fatalf("%s by %s: %v", o.Type, who, o.Refusal)
	}
	h.admins.seen[summary(o.Refusal)]++
	h.check()
	return o
}

// signed signs a threshold command: mostly by just enough admins, and sometimes by any.
func (h *history) signed(body any) twinCommand {
	names, n := h.admins.able(twinAdmins), h.admins.threshold
	if h.IntN(12) == 0 {
		names, n = slices.Clone(twinAdmins), 1+h.IntN(3)
	}
	h.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return twinCommand{Command: h.thresholdBy(body, names[:n]...), signers: names[:n]}
}

// submit sends a threshold command. It calls accepted, if the command is, before the twins are compared.
func (h *history) submit(c twinCommand, accepted func(Outcome)) {
	h.t.Helper()
	for h.m.View().DueNow() { // so that the entry has only the effects of the command
		h.next(0)
	}
	before, refusal := rowsOfState(h.m.state), h.admins.admit(c.Command, c.signers)
	o := h.send(c.Command)[0]
	if o.Unconsumed != (refusal != "") || o.Unconsumed && summary(o.Refusal) != refusal {
		h.t.Fatalf("%s by %v: %v, want %q", o.Type, c.signers, o.Refusal, refusal)
	}
	if refusal == "" {
		h.bank.decide(c, o)
		if want, known := h.admins.decide(c.Command, c.signers, o.Height, o.At); known && want != (o.Refusal == nil) {
			h.t.Fatalf("%s: %v; the twin accepts it: %v", o.Type, o.Refusal, want)
		}
	}
	if o.Refusal != nil && (len(h.last.Receipts) > 0 || !slices.Equal(before, rowsOfState(h.m.state))) {
		h.t.Fatalf("%s is refused and has an effect: %v", o.Type, o.Refusal)
	}
	if h.admins.seen[summary(o.Refusal)]++; o.Refusal == nil {
		if h.admins.seen[c.Name()]++; accepted != nil {
			accepted(o)
		}
	}
	h.check()
	if o.Refusal == nil && rulesOf(c.Type).Number >= rules2 {
		h.m = restore(h.t, h.rig, h.m.View())
	}
}

func (h *history) decide(body any) { h.submit(h.signed(body), nil) }

// next applies a tick after some heights.
func (h *history) next(blocks int64) {
	h.t.Helper()
	h.now += blocks * int64(h.genesis.BlockMs)
	result := h.tick()
	h.admins.reach(result.Height, result.Now)
	h.check()
}

func (h *history) wait() {
	for range 1 + h.IntN(3) {
		h.next(1)
	}
}

func (h *history) raise() {
	h.must(h.threshold(&RaiseRules{Rules: rules2, Release: "v1.1.0"}))
	h.next(0)
	if h.m.View().RecoveryPaused() {
		h.receipts.heldUntil = NoEnd
	}
}

// draft keeps a command for later, or sends one that was kept.
func (h *history) draft() {
	if len(h.drafts) < 3 {
		h.drafts = append(h.drafts, h.signed(&Deposit{Account: "treasury", Asset: "BLOCK", Amount: amount(5), Reference: h.reference()}))
		return
	}
	h.submit(h.drafts[0], nil)
	h.drafts = h.drafts[1:]
	h.draft()
}

// read submits a reading that two oracles accept, sometimes with an exclusion.
func (h *history) read() {
	h.next(1)
	meter := pick(h, "m-1", "m-2", "m-2", "m-3")
	m, _ := h.m.View().Oracle().Meter(meter)
	h.registers[meter] += h.Uint64N(4_000)
	if h.single(m.Provider, h.reading(meter, h.registers[meter], h.now)).Refusal != nil {
		return
	}
	n, excluded := h.m.View().Oracle().LastNumber("energy"), pick(h, 0, 0, m.Excluded+h.Uint64N(500))
	for _, who := range []string{"oracle-a", "oracle-b"} {
		b := h.attestation(n, n)
		if excluded > 0 {
			b.Exclusions = []Exclusion{{n, excluded, "step"}}
		}
		h.single(who, b)
	}
}

// dispute disputes a settlement. The admins mostly uphold that at once.
func (h *history) dispute() {
	var all []oracle.Settlement
	h.m.state.eachSettlement(func(set oracle.Settlement) { all = append(all, set) })
	set := pick(h, all...)
	b := &Dispute{Market: "energy", Reason: pick(h, "false_reading", "not_owed"), Disputes: []DisputedSettlement{{set.Number, set.Delta / 2}}}
	if set.ExcludedAfter > set.ExcludedBefore {
		b.Reason, b.Disputes[0].Owed = "excluded", set.Delta+set.ExcludedAfter-set.ExcludedBefore
	}
	if h.single("oracle-c", b).Refusal == nil && h.IntN(4) > 0 {
		opened := h.last.Receipts[0].Body.(*DisputeReceipt)
		h.decide(&Resolve{Market: "energy", Resolutions: []Resolution{{Dispute: opened.Dispute, Upheld: opened.Units}}})
	}
}

func (h *history) deposit() {
	h.decide(&Deposit{Account: pick(h, "treasury", "treasury", "payer/village", "provider/sunny"), Asset: "BLOCK", Amount: amount(h.Uint64N(200)), Reference: h.reference()})
}

func (h *history) disburse() {
	if h.m.View().RecoveryPaused() {
		return
	}
	body, who := payment(pick[uint64](h, 11, 31)), h.admins.able(twinAdmins)
	if h.IntN(3) > 0 {
		body.Destination, body.Payee = "payee/acme", "AT 1"
	}
	id := h.single(who[0], &Propose{DisbursementBody: body}).ID
	h.single(who[0], &Open{Disbursement: id})
	d, _ := h.m.View().Book().Get(treasury.ID(id))
	for _, name := range who {
		h.single(name, &Vote{Disbursement: id, Content: d.Content, Verdict: VerdictApprove})
	}
}

// checkAddress checks that money left for an owner only to her registered address.
func (h *history) checkAddress(account, payee string) {
	_, owner, _ := strings.Cut(account, "/")
	if registered := h.admins.addresses[owner]; registered != "" && registered != strings.ToUpper(payee) {
		h.t.Fatalf("%s is paid to %s, and has registered %s", account, payee, registered)
	}
}

func (h *history) withdraw() {
	who, b := pick(h, "sunny", "city"), &Withdraw{Amount: amount(pick[uint64](h, 11, 31)), Payee: pick(h, "AT 1", "at 1", "AT 2")}
	if h.single(who, b).Refusal == nil {
		h.checkAddress("/"+who, b.Payee)
	}
}

// openWithdrawal returns an open withdrawal, or the zero value.
func (h *history) openWithdrawal() treasury.Withdrawal {
	var open []treasury.Withdrawal
	h.m.View().Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if w.State.Open() {
			open = append(open, *w)
		}
		return true
	})
	return pick(h, open...)
}

// pay takes the next step of a withdrawal.
func (h *history) pay() {
	w, reference := h.openWithdrawal(), h.reference()
	if w.State == treasury.Sent || w.State == treasury.Unknown {
		h.decide(&RecordPayout{Withdrawal: w.ID, Reference: w.Reference, Result: pick(h, "paid", "failed")})
		return
	}
	h.submit(h.signed(&Payout{Withdrawal: w.ID, Reference: reference}), func(Outcome) {
		h.checkAddress(string(w.Account), w.Payee)
		h.admins.taken[strings.ToLower(reference)] = true
	})
}

func (h *history) payAtOnce() {
	b := &Payout{Reference: h.reference(), PaymentTerms: PaymentTerms{pick(h, "provider/sunny", "payer/city"), amount(7), pick(h, "AT 1", "AT 2")}}
	h.submit(h.signed(b), func(Outcome) {
		if _, owner, _ := strings.Cut(b.Account, "/"); h.admins.addresses[owner] != b.Payee {
			h.t.Fatalf("%s is paid to %s without a request", b.Account, b.Payee)
		}
		h.admins.seen["a payout without a request"]++
		h.admins.taken[strings.ToLower(b.Reference)] = true
	})
}

func (h *history) recall() { h.decide(&Recall{Withdrawals: [][32]byte{h.openWithdrawal().ID}}) }

// recover sometimes begins an era. During its pause it records a lost payout, and may end the pause.
func (h *history) recover() {
	switch {
	case h.m.View().RecoveryPaused():
		h.lose()
		h.submit(h.signed(&Unpause{Scope: "all"}), func(o Outcome) {
			if h.receipts.heldUntil == NoEnd {
				h.receipts.heldUntil = max(o.Height, 1) + historyWindow
			}
		})
	case h.IntN(4) == 0:
		h.beginEra()
	case len(h.receipts.owed) > 0:
		reference := pick(h, slices.Sorted(maps.Keys(h.receipts.owed))...)
		p, _ := h.m.View().Book().OwedPayout(reference)
		h.submit(h.signed(&RecordPayout{Reference: reference, Result: "failed", PaymentTerms: PaymentTerms{string(p.Account), p.Amount, ""}}), func(Outcome) {
			if delete(h.admins.taken, reference); h.m.View().Rules() < rules2 {
				delete(h.receipts.owed, reference)
			}
		})
	}
}

func (h *history) beginEra() {
	h.next(0)
	h.begin(h.nextEra(func(e *genesis.Era) {
		if name := h.admins.able(twinAdmins)[0]; h.IntN(3) == 0 {
			key := name + h.reference() + e.Previous
			e.AdminKeys, h.people[name] = []genesis.AdminKey{h.adminKey(name, key)}, testKey(key)
			h.admins.heldUntil = h.m.View().Height() + h.genesis.RecoveryPause()
		}
	}))
	h.admins.seen["a new era drops a command"] += h.admins.end(NoticeLapsed, func(twinCommand) bool { return true })
	if h.drafts = nil; h.m.View().Rules() >= rules2 {
		h.receipts.heldUntil = NoEnd
	}
	h.check()
	h.next(0)
}

// lose records a lost payout. Its amount is odd and that of a debit even, so no debit replaces it.
func (h *history) lose() {
	b := &RecordPayout{Reference: h.reference(), Result: "paid", PaymentTerms: PaymentTerms{pick(h, "payee/acme", "payer/village", "provider/sunny"), amount(31), "AT 1"}}
	h.submit(h.signed(b), func(o Outcome) {
		h.admins.taken[strings.ToLower(b.Reference)] = true
		if fieldNamed(o.Result, "state") == "owed" && h.m.View().Rules() < rules2 { // rules 1 have no notice
			h.receipts.owed[strings.ToLower(b.Reference)] = b.Account + " 31"
		}
	})
}

func (h *history) agree() {
	payer := pick(h, "city", "village")
	b := &SetAgreement{Payer: payer, Provider: map[string]string{"city": "sunny", "village": "windy"}[payer]}
	old, _ := h.m.View().Oracle().Agreement(b.Payer, b.Provider)
	b.Version, b.Ceiling = old.Version+1, new(amount(1+old.Used.Lo*3/4+h.Uint64N(400)))
	b.Lines = []AgreementLine{{Market: "energy", From: 1, Until: pick(h, 0, 0, h.now+2_500), UnitPrice: new(20 + old.Version)}}
	h.submit(h.signed(b), func(Outcome) { h.receipts.agreements[payer] = max(h.receipts.agreements[payer], b.Ceiling.Lo) })
}

// changeMeter retires a meter or takes that back, rebases it, or changes the stage of its market.
func (h *history) changeMeter() {
	meter, market := pick(h, "m-1", "m-2", "m-3"), h.genesis.Markets[0]
	market.Stage = pick(h, market.Stage, market.Stage, "rehearsal")
	h.decide(pick[any](h,
		&SetMeters{Meters: []MeterChange{{Meter: meter, Until: new(pick(h, 0, 0, 0, h.now)), Capacity: new(uint64(1 << 40))}}},
		&RebaseMeter{Meter: meter, Register: h.registers[meter], MeasuredAt: h.now, Reason: "swap"},
		&SetMarket{Market: market, ActivationEpoch: h.m.View().Epoch() + 1},
	))
}

// delayed sends one of the commands that wait for the delay.
func (h *history) delayed() {
	h.decide(pick[any](h,
		&SetTreasury{Treasury: h.genesis.TreasuryRules()},
		&SetAdminRules{Threshold: pick[uint32](h, 1, 2, 2, 3), DelayEpochs: h.Uint64N(4)},
		&SetAccount{Principal: pick(h, "sunny", "city"), Address: pick(h, "", "AT 1", "AT 2")},
		&SetBudget{Destination: pick(h, "", "payee/acme"), Amount: amount(60), Epochs: h.Uint64N(3)},
		&Debit{Account: pick(h, "treasury", "payer/village", "provider/sunny"), Amount: amount(2 + 2*h.Uint64N(80)), Reference: h.reference(), Note: "a fee"},
	))
}

func (h *history) veto() {
	if len(h.admins.waiting) > 0 {
		c := pick(h, h.admins.waiting...)
		h.admins.end(NoticeVetoed, func(other twinCommand) bool { return other.Command == c.Command })
		h.single(pick(h, h.admins.able(twinAdmins)...), &Veto{Disbursement: c.Identity(), Reason: "no"})
	}
}

// revoke revokes a person, or readmits one with a new key.
func (h *history) revoke() {
	names := append([]string{"sunny"}, twinAdmins...)
	gone := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !h.admins.revoked[name] })
	if len(gone) == 0 || h.IntN(4) == 0 {
		h.decide(&RevokePrincipal{Principal: pick(h, names...)})
		return
	}
	key := testKey(gone[0] + h.reference())
	h.submit(h.signed(h.keyRegistration(gone[0], key)), func(Outcome) {
		h.people[gone[0]], h.admins.revoked[gone[0]] = key, false
		h.drafts = slices.DeleteFunc(h.drafts, func(c twinCommand) bool { return slices.Contains(c.signers, gone[0]) }) // the old key signed them
	})
}
