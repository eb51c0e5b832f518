package treasury

import (
	"fmt"
	"testing"
)

// A request one height before the end of the timelock is refused.
func TestExecuteAtTheTimelock(t *testing.T) {
	m := found(t, 1_000, func(p *Params) { p.FourEyesAbove = units(50) })
	m.decide("a", pay(10))
	m.decide("large", pay(51))
	m.must(m.b.Execute(m.l, m.c, "ben", idOf("large")))
	m.pass(9)
	_, r := m.b.Execute(m.l, m.c, "ann", idOf("a"))
	m.refused(r, "InvalidTransition timelocked timelock")
	m.must(m.b.Execute(m.l, m.c, "cat", idOf("large"))) // only confirms
	m.is("large", Timelocked)
	m.c.Height++
	m.b.Advance(1)
	m.must(m.b.Execute(m.l, m.c, "ann", idOf("a")))
	m.is("a", Executed)
	m.tick()
	m.is("large", Executed)
	m.checkInvariants()
}

// Only the content that was voted on is paid. A row with another body is never
// executed.
func TestExecutionLooksAtTheContent(t *testing.T) {
	m := found(t, 1_000)
	m.decide("a", pay(10))
	d := *m.get("a")
	d.Body.Destination = Payer("grid")
	m.b.store(&d)
	m.pass(10)
	_, r := m.b.Execute(m.l, m.c, "ben", d.ID)
	m.refused(r, "ExecutionFailed content")
	if f := m.get("a").Failure; f.Detail != DetailContent || f.Remedy().Retries {
		t.Errorf("%+v", f)
	}
	m.pass(50)
	m.is("a", Expired)
	m.holds(map[AccountID]uint64{Treasury: 1_000, TreasuryReserved: 0, Payer("grid"): 0, "payer/grid/held": 0})
}

// Money from a rollback is offered to waiting disbursements.
func TestRollbackFundsOthers(t *testing.T) {
	m := found(t, 100)
	m.decide("a", pay(100))
	m.decide("b", pay(60))
	m.pass(10)
	m.is("a", Executed)
	m.is("b", Queued)
	m.must(m.b.Rollback(m.l, m.c, "ann,ben", idOf("a"), "mistake"))
	m.tick()
	m.is("b", Timelocked)
	m.checkInvariants()
}

// Money that arrives during a sweep is also offered to disbursements that the sweep
// has passed.
func TestSweepBeginsAgain(t *testing.T) {
	m := found(t, 1)
	for i, amount := range []uint64{500, 400, 300} {
		m.decide(fmt.Sprint(i), pay(amount))
		m.pass(1)
	}
	m.fund(300)
	for range 2 { // processes the first two of three
		fx, _ := m.b.Tick(m.l, m.c, 1)
		m.must(fx, nil)
	}
	m.is("2", Queued)
	m.fund(700)
	m.tick()
	for _, name := range []string{"0", "2"} {
		m.is(name, Timelocked)
	}
	m.is("1", Queued) // 201 are left
	m.checkInvariants()
}

// During a pause nobody can reserve, count or start a timelock by hand.
func TestQueueWhilePaused(t *testing.T) {
	m := found(t, 0)
	m.decide("a", pay(10))
	m.propose("voting", pay(1))
	m.open("voting")
	m.refused(m.b.Pause(ScopeTreasury), "accepted")
	m.fund(100)
	for _, name := range []string{"a", "voting"} {
		_, r := m.b.Queue(m.l, m.c, idOf(name))
		m.refused(r, "Paused")
	}
	m.is("a", Queued)
	m.holds(map[AccountID]uint64{TreasuryReserved: 0})
}

// A draft expires at the height at which its grace ends, even before the executor
// processes it.
func TestDraftAtTheEndOfGrace(t *testing.T) {
	m := found(t, 1_000)
	m.propose("a", pay(10))
	m.c.Height += 50
	m.b.Advance(49)
	m.must(m.b.Amend(m.c, "ann", idOf("a"), pay(11), 0))
	m.b.Advance(1)
	_, r := m.b.Amend(m.c, "ann", idOf("a"), pay(12), 0)
	m.refused(r, "InvalidTransition draft grace_over")
	_, r = m.b.Open(m.c, "ann", idOf("a"))
	m.refused(r, "InvalidTransition draft grace_over")
	m.tick()
	m.is("a", Expired)
}

// A copy of the book never changes with the original.
func TestCopyOfBookStays(t *testing.T) {
	m := found(t, 1_000)
	m.decide("a", pay(10))
	m.decide("b", pay(20))
	m.pass(9)
	m.c.Height++
	m.b.Advance(1)
	fx, _ := m.b.Tick(m.l, m.c, 1)
	m.must(fx, nil) // one is executed, the other one in the same epoch
	view := m.b.Copy()
	image := bookRows(view)
	m.tick()
	m.propose("c", pay(30))
	if bookRows(view) != image {
		t.Error("the copy changed")
	}
	m.pass(20)
	m.propose("d", pay(1))
	m.propose("e", pay(1))
	m.refused(m.b.SetPayee(m.c, "acme", "AT61 1904"), "accepted")
	if bookRows(view) != image || view.finished[finalized].Len() != 0 || view.addresses.Len() != 0 {
		t.Error("the copy changed")
	}
	if n, _ := view.unfinished.Get("ann"); n != 2 {
		t.Errorf("the copy counts %d unfinished disbursements", n)
	}
}

// A page of the history begins below the given epoch.
func TestHistoryPages(t *testing.T) {
	m := found(t, 0)
	for range 3 {
		m.c.Height += 10
		m.fund(5)
	}
	var epochs []uint64
	for _, before := range []uint64{0, 3, 1} {
		m.b.History(before, func(f Flow) bool {
			epochs = append(epochs, f.Epoch)
			return true
		})
	}
	if got := fmt.Sprint(epochs); got != "[3 2 1 2 1]" {
		t.Errorf("epochs %s", got)
	}
}

// The history forgets the oldest epochs, and says since when it is complete.
func TestHistorySince(t *testing.T) {
	m := found(t, 0)
	for range keptFlows + 1 {
		if since := m.b.HistorySince(); since != 0 && m.b.history.Len() < keptFlows {
			t.Fatalf("a short history is complete only since %d", since)
		}
		m.c.Height, m.c.Now = m.c.Height+10, m.c.Now+10_000
		m.fund(5)
	}
	oldest := int64(0)
	m.b.History(0, func(f Flow) bool {
		oldest = f.At
		return true
	})
	if since := m.b.HistorySince(); since != oldest || m.b.Size() != keptFlows {
		t.Errorf("complete since %d, want %d; size %d", since, oldest, m.b.Size())
	}
}

// At the end of its grace a disbursement continues to wait for dependencies that
// are under way, including executed ones. It does not wait for an unopened draft.
func TestGraceOfDependents(t *testing.T) {
	m := found(t, 1_000, func(p *Params) { p.GraceEpochs = 2 })
	m.decide("on a draft", pay(10, "draft"))
	m.decide("on an executed", pay(10, "executed"))
	m.pass(5)
	m.propose("draft", pay(10)) // its own grace ends five heights later
	m.decide("executed", pay(10))
	m.pass(15)
	m.is("executed", Executed)
	m.is("on a draft", Expired)
	m.is("on an executed", Queued)
	if story := m.stepsOf("on an executed"); story[len(story)-1] != "extend queued" {
		t.Errorf("%v", story)
	}
	m.is("draft", Draft)
	m.pass(10)
	m.is("on an executed", Timelocked)
	m.checkInvariants()
}

// A proposal may state exactly the terms of its bracket, and nothing weaker.
func TestTermsAtTheBracket(t *testing.T) {
	m := found(t, 100, func(p *Params) {
		p.Brackets = []Bracket{{Terms: Terms{Quorums: []Quorum{{"operators", 600_000}}, VoteEpochs: 2, TimelockEpochs: 2, RollbackEpochs: 2}}}
	})
	for want, terms := range map[string]Terms{
		"accepted":                             {Quorums: []Quorum{{"operators", 600_000}}, VoteEpochs: 2, TimelockEpochs: 2, RollbackEpochs: 2},
		"LimitExceeded quorum_ppm":             {Quorums: []Quorum{{"operators", 599_999}}},
		"LimitExceeded vote_window_epochs":     {VoteEpochs: 1},
		"LimitExceeded timelock_epochs":        {TimelockEpochs: 1},
		"LimitExceeded rollback_window_epochs": {RollbackEpochs: 1},
	} {
		body := pay(10)
		body.Terms = terms
		m.gives(want, func() *Refusal { return refusalOf(m.b.Propose(m.c, "ann", idOf(want), body, 0)) })
	}
}

func TestListsEndWhenTheReaderHasEnough(t *testing.T) {
	m := busy(t)
	m.decide("also queued", pay(41, "timelocked"))
	for name, list := range map[string]func(more func() bool){
		"dependents":    func(more func() bool) { m.b.Dependents(idOf("timelocked"), func(*Disbursement) bool { return more() }) },
		"unfinished":    func(more func() bool) { m.b.Unfinished(func(*Disbursement) bool { return more() }) },
		"disbursements": func(more func() bool) { m.b.Disbursements(func(*Disbursement) bool { return more() }) },
		"withdrawals":   func(more func() bool) { m.b.Withdrawals(ID{}, func(*Withdrawal) bool { return more() }) },
	} {
		for enough := 1; enough <= 2; enough++ {
			seen := 0
			list(func() bool { seen++; return seen < enough })
			if seen != enough {
				t.Errorf("%s: %d were yielded, want %d", name, seen, enough)
			}
		}
	}
}
