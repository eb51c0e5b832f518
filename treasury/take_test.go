package treasury

import "testing"

var annsFile, bensFile = Take{"ann", "file 1"}, Take{"ben", "file 2"}

// request lets the provider withdraw an amount.
func (m *committee) request(name string, amount uint64) ID {
	m.t.Helper()
	m.earn(amount)
	m.must(m.b.Withdraw(m.l, m.c, "sun", idOf(name), Provider("sun"), units(amount), "IBAN"))
	return idOf(name)
}

// send makes a sent withdrawal, whose name is its reference.
func (m *committee) send(reference string, amount uint64) ID {
	m.t.Helper()
	m.must(m.b.Payout(m.c, "ann,ben", m.request(reference, amount), reference))
	return idOf(reference)
}

// takes makes a take that must be accepted, and must change so many withdrawals.
func (m *committee) takes(want int, take, replaces Take, references ...string) {
	m.t.Helper()
	if changed, refused := m.b.Take(take, replaces, references); refused != nil || len(changed) != want {
		m.t.Fatalf("%v changes %d withdrawals, want %d: %v", take, len(changed), want, refused)
	}
}

func (m *committee) isTaken(name string, want Take) {
	m.t.Helper()
	if w, _ := m.b.Withdrawal(idOf(name)); w.Taken != want {
		m.t.Errorf("%s is in the take %v, want %v", name, w.Taken, want)
	}
}

func TestTakeAndTakeOver(t *testing.T) {
	m := found(t, 0)
	m.send("wire 1", 10)
	m.send("wire 2", 20)
	before := m.b.Copy()
	m.takes(1, annsFile, Take{}, "WIRE  1", "wire 1")
	m.takes(0, annsFile, Take{}, "wire 1")
	m.isTaken("wire 1", annsFile)
	m.isTaken("wire 2", Take{})
	if w, _ := before.Withdrawal(idOf("wire 1")); w.Taken != (Take{}) {
		t.Error("the take has changed a copy of the book")
	}

	m.takes(2, bensFile, annsFile, "wire 1", "wire 2")
	m.checkInvariants()
	m.b = restored(t, m.b)
	m.isTaken("wire 1", bensFile)
	m.isTaken("wire 2", bensFile)
}

// A refusal leaves out the free transfer before the wrong one too.
func TestRefusalsOfTake(t *testing.T) {
	taken := func(m *committee) { m.takes(1, annsFile, Take{}, "wire 2") }
	debited := func(m *committee) { m.store(debitLine(20, booking(BookNotedOut, 20, "wire 2"))) }
	result := func(state WithdrawalState) func(*committee) {
		return func(m *committee) { m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf("wire 2"), "wire 2", state)) }
	}
	for name, test := range map[string]struct {
		prepare        func(*committee)
		take, replaces Take
		want           string
	}{
		"another admin":          {taken, Take{"ben", annsFile.Document}, Take{}, "InvalidTransition taken"},
		"the bank's debit":       {debited, bensFile, Take{}, "InvalidTransition has_line"},
		"her second file":        {taken, Take{"ann", "file 3"}, Take{}, "InvalidTransition taken"},
		"replaces another file":  {taken, bensFile, Take{"ann", "file 3"}, "InvalidTransition taken"},
		"replaces another admin": {taken, bensFile, Take{"cat", annsFile.Document}, "InvalidTransition taken"},
		"paid":                   {result(Paid), bensFile, Take{}, "InvalidTransition paid"},
		"failed":                 {result(Failed), bensFile, Take{}, "InvalidTransition failed"},
		"unknown":                {result(Unknown), bensFile, Take{}, "InvalidTransition unknown"},
		"an earlier payout": {func(m *committee) {
			result(Failed)(m)
			m.must(m.b.Payout(m.c, "ann,ben", idOf("wire 2"), "wire 3"))
		}, bensFile, Take{}, "InvalidTransition other_reference"},
		"held back": {func(m *committee) { m.store(debitLine(20)) }, bensFile, Take{}, "InvalidTransition held_back"},
		"owing": {func(m *committee) {
			m.b.putOwed(LostPayout{Account: Provider("sun"), Amount: units(1), Reference: "lost"})
		}, bensFile, Take{}, "InsufficientFunds lost_payout"},
		"paused": {func(m *committee) { m.refused(m.b.Pause(ScopeAll), "accepted") }, bensFile, Take{}, "Paused"},
	} {
		t.Run(name, func(t *testing.T) {
			m := found(t, 0)
			m.send("wire 1", 10)
			m.send("wire 2", 20)
			test.prepare(m)
			before := bookRows(m.b)
			_, refused := m.b.Take(test.take, test.replaces, []string{"wire 1", "wire 2"})
			if m.refused(refused, test.want); bookRows(m.b) != before {
				t.Error("the refusal has changed the book")
			}
		})
	}
	m := found(t, 0)
	_, refused := m.b.Take(annsFile, Take{}, []string{"wire 1"})
	m.refused(refused, "NotFound payout")
}

// Without a take, a withdrawal has the bytes of rules 3 again.
func TestNewPayoutClearsTheTake(t *testing.T) {
	for name, payAgain := range map[string]func(*committee, ID){
		"a payout": func(m *committee, id ID) { m.must(m.b.Payout(m.c, "ann,ben", id, "wire 2")) },
		"a line":   func(m *committee, id ID) { m.must(m.b.PayByLine(m.l, m.c, "ann,ben", id, "wire 2")) },
	} {
		taken, never := found(t, 0), found(t, 0)
		for _, m := range []*committee{taken, never} {
			id := m.send("wire 1", 10)
			if m == taken {
				m.takes(1, annsFile, Take{}, "wire 1")
			}
			m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", id, "wire 1", Failed))
			payAgain(m, id)
		}
		if bookRows(taken.b) != bookRows(never.b) {
			t.Errorf("the take outlives %s", name)
		}
	}
}
