package treasury

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// gives compares the result of an operation with a refusal. After a refusal, book and ledger must be the same.
func (m *committee) gives(want string, operation func() *Refusal) {
	m.t.Helper()
	before := bookRows(m.b) + rows(m.l)
	r := operation()
	m.refused(r, want)
	if r != nil && bookRows(m.b)+rows(m.l) != before {
		m.t.Errorf("%s has changed the state", want)
	}
}

// saturate lets so much money pass through an account that its sums can grow no more. Its balance stays.
// Posting it would take 2^48 transfers.
func (m *committee) saturate(id AccountID) {
	a, _ := m.l.Account(id)
	passed := maxSum.Sub(slices.MaxFunc([]Amount{a.Credits, a.Debits}, Amount.Cmp))
	a.Credits, a.Debits = a.Credits.Add(passed), a.Debits.Add(passed)
	m.l.accounts.Set(id, a)
}

func (m *committee) fails(name string, status Status, code Code, detail string) {
	m.t.Helper()
	if d := m.get(name); d.Status != status || d.Failure.Code != code || d.Failure.Detail != detail {
		m.t.Errorf("%s is %s with %+v, want %s with %s %s", name, d.Status, d.Failure, status, code, detail)
	}
}

func TestLimitsOfParams(t *testing.T) {
	brackets := func(n uint64) func(*Params) {
		return func(p *Params) {
			for from := uint64(1); from < n; from++ {
				p.Brackets = append(p.Brackets, Bracket{units(from), p.Brackets[0].Terms})
			}
		}
	}
	var houses []House
	var quorums []Quorum
	for i := range MaxQuorums {
		houses, quorums = append(houses, House{fmt.Sprint("h", i), operators.Members}), append(quorums, Quorum{fmt.Sprint("h", i), million})
	}
	const outOfRange = "MalformedPayload out_of_range"
	for i, tt := range []struct {
		change func(p *Params)
		want   string
	}{
		{func(p *Params) { p.GraceEpochs = 0 }, outOfRange},
		{func(p *Params) { p.GraceEpochs = MaxWindowEpochs }, "accepted"},
		{func(p *Params) { p.GraceEpochs = MaxWindowEpochs + 1 }, outOfRange},
		{func(p *Params) { p.EpochCap, p.DestinationCap, p.FourEyesAbove = maxMoney, maxMoney, maxMoney }, "accepted"},
		{func(p *Params) { p.EpochCap = maxMoney.Add64(1) }, outOfRange},
		{func(p *Params) { p.DestinationCap = maxMoney.Add64(1) }, outOfRange},
		{func(p *Params) { p.FourEyesAbove = maxMoney.Add64(1) }, outOfRange},
		{brackets(MaxBrackets), "accepted"},
		{brackets(MaxBrackets + 1), outOfRange},
		{func(p *Params) { p.Brackets = slices.Repeat(p.Brackets, 2) }, "MalformedPayload not_ascending"},
		{func(p *Params) { p.Brackets[0].VoteEpochs = 0 }, outOfRange},
		{func(p *Params) { p.Brackets[0].RollbackEpochs = 0 }, outOfRange},
		{func(p *Params) { p.Brackets[0].Quorums = nil }, outOfRange},
		{func(p *Params) { p.Brackets[0].Quorums = quorums }, "accepted"},
		{func(p *Params) { p.Brackets[0].Quorums = append(quorums, Quorum{"z", million}) }, outOfRange},
		{func(p *Params) { p.Brackets[0].Quorums = []Quorum{{"H0", million}} }, "MalformedPayload malformed_id"},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			p := Params{EpochBlocks: 10, GraceEpochs: 1, Brackets: []Bracket{{Terms: Terms{Quorums: quorums[:1], VoteEpochs: 1, RollbackEpochs: 1}}}}
			tt.change(&p)
			_, r := NewBook(p, houses)
			(&committee{t: t}).refused(r, tt.want)
		})
	}
}

func TestLimitsOfHouses(t *testing.T) {
	m := found(t, 0)
	set := func(want, name string, members ...Member) {
		t.Helper()
		m.gives(want, func() *Refusal { return m.b.SetHouse(House{name, members}) })
	}
	var crowd []Member
	for i := range MaxMembers + 1 {
		crowd = append(crowd, Member{fmt.Sprintf("m%03d", i), MaxWeight})
	}
	set("accepted", "operators", crowd[:MaxMembers]...)
	set("LimitExceeded house_members", "operators", crowd...)
	set("MalformedPayload out_of_range", "operators", Member{"ann", MaxWeight + 1})
	set("MalformedPayload malformed_id", "operators", Member{"Ann", 1})
	for i := range MaxHouses - 1 {
		set("accepted", fmt.Sprint("h", i), crowd[0])
	}
	set("LimitExceeded houses", "another", crowd[0])
	set("accepted", "h0", crowd[1])
	set("accepted", "h0")
	set("accepted", "another", crowd[0])

	_, r := NewBook(demo, append(slices.Clone(m.b.Houses()), House{"last", crowd[:1]}))
	m.refused(r, "LimitExceeded houses")
}

func TestRefusalsOfDisbursements(t *testing.T) {
	m := found(t, 100)
	id := m.propose("a", outside(10, "acme", "IBAN 1"))
	amend := func(title string) func() *Refusal {
		body := m.get("a").Body
		body.Title = title
		return func() *Refusal { return refusalOf(m.b.Amend(m.c, "ann", id, body, 0)) }
	}
	m.gives("accepted", amend(strings.Repeat("a", MaxTitle)))
	m.gives("MalformedPayload out_of_range", amend(strings.Repeat("a", MaxTitle+1)))
	m.gives("NotFound disbursement", func() *Refusal { return refusalOf(m.b.Open(m.c, "ann", idOf("b"))) })
	m.refused(m.b.SetPayee(m.c, "acme", "IBAN 2"), "accepted")
	m.gives("InvalidTarget other_address", func() *Refusal { return refusalOf(m.b.Open(m.c, "ann", id)) })

	m.propose("b", pay(10))
	m.open("b")
	m.pass(9)
	m.gives("InvalidTransition voting vote_open", func() *Refusal { return refusalOf(m.b.Queue(m.l, m.c, idOf("b"))) })
}

// Queue can count a vote before the executor has cancelled the dependents of a vetoed disbursement.
func TestCountFindsAnEndedDependency(t *testing.T) {
	m := found(t, 100)
	m.propose("a", pay(10))
	id := m.propose("b", pay(10, "a"))
	m.open("b")
	m.vote("b", "ann", true)
	m.must(m.b.Vote(m.c, "ben", id, m.get("b").Content, true))
	m.must(m.b.Veto(m.l, m.c, "cat", idOf("a"), "no"))
	m.must(m.b.Queue(m.l, m.c, id))
	m.fails("b", Cancelled, StaleDependency, DetailEnded)
}

// The disbursement itself counts for MaxGraph, and each dependency that a body names for MaxGraphEdges.
func TestGraphAtItsLimits(t *testing.T) {
	for over, want := range []Status{Queued, Cancelled} {
		m := found(t, 100)
		var level []string
		for i := range MaxGraph - 1 + over { // each hundredth one depends on those before it
			m.proposer = []string{"ann", "ben"}[i%2]
			if name := fmt.Sprint(i); i%100 == 99 {
				m.propose(name, pay(1, level...))
				level = []string{name}
			} else {
				m.propose(name, pay(1))
				level = append(level, name)
			}
		}
		m.decide("many", pay(1, level...))
		m.is("many", want)

		m = found(t, 100)
		deps := dense(m, MaxGraphEdges/(MaxDeps+1))
		for i := range MaxGraphEdges%(MaxDeps+1) + over {
			deps = append(deps, fmt.Sprint("unknown ", i))
		}
		m.decide("dense", pay(1, deps...))
		m.is("dense", want)
	}
}

func TestDestinationWithAnotherAsset(t *testing.T) {
	m := found(t, 100)
	m.l.Open(Payer("town"), "GOLD")
	body := pay(10)
	body.Destination = Payer("town")
	m.decide("a", body)
	m.pass(10)
	m.fails("a", Timelocked, InvalidTarget, DetailOtherAsset)
}

func TestRefusalsOfBudgets(t *testing.T) {
	m := found(t, 100)
	set := func(want string, g Budget) {
		t.Helper()
		m.gives(want, func() *Refusal { return m.b.SetBudget(g) })
	}
	set("NotFound budget", Budget{})
	set("InvalidTarget malformed_account", Budget{Destination: Treasury, Epochs: 1})
	set("MalformedPayload out_of_range", Budget{Amount: maxMoney.Add64(1), Epochs: 1})
	set("accepted", Budget{Amount: maxMoney, Epochs: 1})
	set("accepted", Budget{Amount: units(15), Epochs: 3})
	m.decide("a", pay(10))
	m.decide("b", pay(10))
	m.pass(10)
	m.fails("b", Timelocked, ExecutionFailed, DetailBudget)
	if next := m.get("b").Failure.Next; next != 40 {
		t.Errorf("the next attempt is at %d, want 40", next)
	}
}

// Each step that moves money asks the ledger first, so an account at its limit stops no node.
func TestAccountsAtTheLimitOfTheirSums(t *testing.T) {
	const full = "LimitExceeded account_sum"
	m := found(t, 100)
	m.earn(100)
	m.must(m.b.Withdraw(m.l, m.c, "sun", idOf("asked"), Provider("sun"), units(5), "IBAN"))
	m.decide("executed", pay(10))
	m.pass(10)
	m.decide("timelocked", pay(10))
	for _, id := range []AccountID{Treasury, Provider("sun"), ProviderHeld("sun")} {
		m.saturate(id)
	}
	m.gives(full, func() *Refusal { return refusalOf(m.b.Rollback(m.l, m.c, "ann,ben", idOf("executed"), "fraud")) })
	m.gives(full, func() *Refusal { return refusalOf(m.b.Recall(m.l, m.c, "sun", idOf("asked"), Provider("sun"))) })
	m.gives(full, func() *Refusal { return refusalOf(m.b.RecallAll(m.l, m.c, "ann,ben", []ID{idOf("asked")})) })

	m.b.Advance(10)
	m.b.Tick(m.l, m.c, 10)
	m.fails("timelocked", Timelocked, ExecutionFailed, DetailLedger)
	m.fails("executed", Executed, ExecutionFailed, DetailLedger)
	if d := m.get("executed"); d.Due != 22 {
		t.Errorf("the next attempt is at %d, want 22", d.Due)
	}
}

func TestRefusalsOfPayouts(t *testing.T) {
	m := found(t, 0)
	m.earn(100)
	sun, longest := Provider("sun"), strings.Repeat("r", MaxReference)
	register := func(want string, account AccountID, address string) {
		t.Helper()
		m.gives(want, func() *Refusal { return m.b.SetPayoutAddress(account, address) })
	}
	payOut := func(want, name string, amount uint64, reference string) {
		t.Helper()
		m.gives(want, func() *Refusal {
			return refusalOf(m.b.PayOutAtOnce(m.l, m.c, "ann,ben", idOf(name), sun, units(amount), "IBAN", reference))
		})
	}
	record := func(want, name, reference string, result WithdrawalState) {
		t.Helper()
		m.gives(want, func() *Refusal {
			return refusalOf(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf(name), reference, result))
		})
	}
	register("InvalidTarget malformed_account", Treasury, "IBAN")
	register("InvalidTarget malformed_account", PayeeAccount("acme"), "IBAN")
	register("MalformedPayload characters", sun, "Łódź")
	register("NotFound payout_address", sun, "")
	payOut("InvalidTarget no_address", "a", 5, "wire")
	register("accepted", sun, "IBAN")
	payOut("MalformedPayload out_of_range", "a", 5, longest+"r")
	payOut("InsufficientFunds", "a", 101, longest)
	payOut("accepted", "a", 5, longest)
	payOut("InvalidTransition requested", "a", 5, "wire")
	record("MalformedPayload unsupported", "a", longest, Recalled)

	// After a recovery a withdrawal can be paid without a recorded payout, but not under a used reference.
	m.must(m.b.Withdraw(m.l, m.c, "sun", idOf("b"), sun, units(5), "IBAN"))
	m.must(m.b.DoubtWithdrawals(m.c, "recovery"), nil)
	record("InvalidTransition used", "b", longest, Paid)
	record("accepted", "b", "wire", Paid)
	m.checkInvariants()
}

func TestRefusalsOfRecalls(t *testing.T) {
	m := found(t, 0)
	m.earn(100)
	var ids []ID
	for i := range MaxRecalls {
		ids = append(ids, idOf(fmt.Sprint(i)))
		m.must(m.b.Withdraw(m.l, m.c, "sun", ids[i], Provider("sun"), units(1), "IBAN"))
	}
	recall := func(want string, ids ...ID) {
		t.Helper()
		m.gives(want, func() *Refusal { return refusalOf(m.b.RecallAll(m.l, m.c, "ann,ben", ids)) })
	}
	recall("LimitExceeded recalls")
	recall("LimitExceeded recalls", append(ids, idOf("other"))...)
	recall("MalformedPayload twice", ids[0], ids[0])
	recall("NotFound withdrawal", ids[0], idOf("other"))
	recall("accepted", ids...)
	m.holds(map[AccountID]uint64{Provider("sun"): 100, Leaving: 0})
}

func TestRefusalsOfDebits(t *testing.T) {
	m := found(t, 0)
	m.earn(100)
	m.must(m.b.Withdraw(m.l, m.c, "sun", idOf("asked"), Provider("sun"), units(5), "IBAN"))
	for _, tt := range []struct {
		change func(p *LostPayout)
		want   string
	}{
		{func(p *LostPayout) { p.ID = idOf("asked") }, "InvalidTransition requested"},
		{func(p *LostPayout) { p.Account = PayeeAccount("acme") }, "MalformedPayload unsupported"},
		{func(p *LostPayout) { p.Payee = "" }, "MalformedPayload out_of_range"},
		{func(p *LostPayout) { p.Payee += "a" }, "MalformedPayload out_of_range"},
		{func(p *LostPayout) { p.Amount = Amount{} }, "InvalidTarget amount_out_of_range"},
		{func(p *LostPayout) { p.Amount = maxMoney.Add64(1) }, "InvalidTarget amount_out_of_range"},
		{func(p *LostPayout) { p.Amount = maxMoney }, "accepted"},
	} {
		p := lostPayout(Provider("sun"), 5, "wire")
		p.Payee = strings.Repeat("a", MaxPayee)
		tt.change(&p)
		m.gives(tt.want, func() *Refusal { _, _, r := m.b.Debit(m.l, m.c, p); return r })
	}
}

func TestRefusalsOfCorrections(t *testing.T) {
	m := found(t, 0)
	var all []LostPayout
	for n := range uint64(MaxOwedWithCorrections + 1) {
		c := Correction{Payer: "grid", Market: "energy", Meter: "roof", Settlement: 1, Dispute: n + 1, Units: 1}
		p := lostPayout(Provider("sun"), 5, c.Reference())
		p.Correction = c
		all = append(all, p)
	}
	owe := func(want string, rows ...LostPayout) {
		t.Helper()
		m.gives(want, func() *Refusal { return m.b.OweCorrections(m.c, rows) })
	}
	held, noUnits, noMeter, misnamed := all[1], all[1], all[1], all[1]
	held.Account, noUnits.Correction.Units, noMeter.Correction.Meter, misnamed.Reference = ProviderHeld("sun"), 0, "", "wire"
	owe("MalformedPayload unsupported", all[0], held)
	for _, p := range []LostPayout{noUnits, noMeter, misnamed} {
		owe("MalformedPayload out_of_range", all[0], p)
	}
	owe("accepted", all[0])
	owe("InvalidTransition owed", all[1], all[0])
	owe("LimitExceeded owed_payouts", all[1:]...)
	owe("accepted", all[1:MaxOwedWithCorrections]...)
}

func TestWithdrawalsOfAllAccountsAreLimited(t *testing.T) {
	m := found(t, 0)
	m.earn(100)
	paid := &Withdrawal{State: Paid} // one row under all keys, since a million payouts would take too long
	for i := range uint64(MaxWithdrawals - 1) {
		m.b.withdrawals.Set(tail("", i), paid)
	}
	withdraw := func(name string) *Refusal {
		return refusalOf(m.b.Withdraw(m.l, m.c, "sun", idOf(name), Provider("sun"), units(5), "IBAN"))
	}
	m.refused(withdraw("last"), "accepted")
	m.refused(withdraw("another"), "LimitExceeded withdrawals")
	lost := lostPayout(Provider("sun"), 7, "wire")
	m.refused(refusalOf(m.b.RecordLostPayout(m.l, m.c, lost)), "LimitExceeded withdrawals")
	m.holds(map[AccountID]uint64{Provider("sun"): 95, Leaving: 5})
	m.refused(refusalOf(m.b.Recall(m.l, m.c, "sun", idOf("last"), Provider("sun"))), "accepted")
	m.refused(refusalOf(m.b.RecordLostPayout(m.l, m.c, lost)), "accepted")
}

// Load refuses a row that no command could have made.
func TestLoadAppliesTheRules(t *testing.T) {
	m := found(t, 0)
	m.propose("a", pay(10))
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(Payer("grid"), 5, "wire")))
	for _, tt := range []struct{ old, new, want string }{
		{"\x03ben", "\x03Ben", "MalformedPayload field=members"},
		{"a payment", "a paymen\xff", "MalformedPayload field=title"},
		{"payer/grid", "payer/Grid", "MalformedPayload field=account"},
	} {
		var err error
		b := EmptyBook()
		m.b.Image(func(row []byte) {
			if err == nil {
				err = b.Load(bytes.Replace(row, []byte(tt.old), []byte(tt.new), 1))
			}
		})
		says(t, err, tt.want)
	}
}
