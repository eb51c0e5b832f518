package cluster

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// nodeClocks are the clocks of a committee's nodes. A clock that is not set is right.
type nodeClocks struct {
	mu     sync.Mutex
	clocks map[string]func() time.Time // by data directory
}

func (n *nodeClocks) use(config *Config) {
	dir := config.Dir
	config.Clock = func() time.Time {
		n.mu.Lock()
		says := n.clocks[dir]
		n.mu.Unlock()
		if says == nil {
			return time.Now()
		}
		return says()
	}
}

func (n *nodeClocks) set(dir string, says func() time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clocks[dir] = says
}

// registerMeter registers a meter and returns a function that signs its next reading,
// with a clock that is ahead of the test's.
func (c *committee) registerMeter() (reading func(ahead time.Duration) *fsm.Command) {
	c.t.Helper()
	c.must(0, c.deposit("credit"), c.command(fsm.RegisterMeters{
		ThresholdHeader: c.threshold(), Market: "energy",
		Meters: []fsm.MeterRow{{Meter: "m-1", Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1}},
	}, "register_meters", "alice", "bob"))
	register, measured := uint64(10_000), time.Now().Add(-100*time.Hour)
	return func(ahead time.Duration) *fsm.Command {
		c.t.Helper()
		register, measured = register+1_000, measured.Add(time.Hour)
		header := c.single("sunny", "m/m-1")
		header.IssuedAt, header.ExpiresAt = header.IssuedAt+ahead.Milliseconds(), header.ExpiresAt+ahead.Milliseconds()
		return c.command(fsm.SubmitReading{
			Header: header, Market: "energy", Meter: "m-1", Register: register, MeasuredAt: measured.UnixMilli(),
			Quality: fsm.Quality{ClockSync: "ok", MeterStatus: "ok"},
		}, "submit_reading", "sunny")
	}
}

// awaitTicks waits until a node has applied some more ticks.
func (c *committee) awaitTicks(i int, more uint64) {
	c.t.Helper()
	from := c.members[i].View().Tick()
	c.eventually("ticks go on", func() error {
		if now := c.members[i].View().Tick(); now < from+more {
			return fmt.Errorf("%d after %d", now, from)
		}
		return nil
	})
}

// A timeCheck compares replicated time with real time from some moment on.
type timeCheck struct {
	height uint64
	began  time.Time
}

func (c *committee) startTimeCheck(i int) timeCheck {
	return timeCheck{c.members[i].View().Height(), time.Now()}
}

// check requires that replicated time is right, given that clients' clocks are ahead of
// the test's, and that heights have not run faster than real time.
func (p timeCheck) check(t *testing.T, view *fsm.View, ahead time.Duration) {
	t.Helper()
	g := view.Genesis()
	allowance := time.Duration(g.AllowanceMs) * time.Millisecond
	if apart := time.UnixMilli(view.Now()).Sub(time.Now().Add(ahead)); apart > allowance+time.Second || apart < -10*time.Second {
		t.Errorf("replicated time is %s ahead", apart)
	}
	most := uint64((time.Since(p.began)+allowance+fsmMostCounted)/time.Millisecond) / uint64(g.BlockMs)
	if went := view.Height() - p.height; went > most {
		t.Errorf("%d heights have gone by in %s, want %d at most", went, time.Since(p.began), most)
	}
}

// fsmMostCounted is the most time for which one entry counts heights.
const fsmMostCounted = 15 * time.Second

// All nodes are down for ten minutes. Commands with the current time are accepted
// afterwards, and the windows have hardly moved.
func TestAllDownForTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const down = 10 * time.Minute
		clocks := &nodeClocks{clocks: map[string]func() time.Time{}}
		c := newCommitteeInMemory(t, 3, clocks.use).startAll()
		reading := c.registerMeter()
		c.must(0, reading(0))
		c.awaitAgreement()
		start := c.startTimeCheck(0)
		for i := range c.members {
			c.stop(i)
		}
		for i := range c.members {
			clocks.set(c.nodeDir(i), func() time.Time { return time.Now().Add(down) })
		}
		c.startAll()
		c.awaitTicks(0, 2)
		c.must(1, reading(down))
		start.check(t, c.members[0].View(), down)
		c.awaitAgreement()
	})
}

// Five nodes that trust each other go on with two of them down and the clock of another one a day ahead.
func TestTwoOfFiveDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks := &nodeClocks{clocks: map[string]func() time.Time{}}
		c := newTrustingCommittee(t, 5, clocks.use).startAll()
		reading := c.registerMeter()
		c.must(0, reading(0))
		c.awaitAgreement()
		c.stop(3)
		c.stop(4)
		c.leader()
		start := c.startTimeCheck(0)
		clocks.set(c.nodeDir(1), func() time.Time { return time.Now().Add(24 * time.Hour) })
		c.awaitTicks(2, 2)
		for i := range 3 {
			c.must(i, reading(0))
			start.check(t, c.members[i].View(), 0)
		}
		c.start(3)
		c.start(4)
		c.awaitReady(3)
		c.awaitReady(4)
		c.awaitAgreement()
	})
}

// The clock of a node is an hour ahead. A hostile member names that time as a newer term while the node leads, and then falls
// silent. The node and the others still elect a leader, and blame no honest member.
func TestTermOfWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks := &nodeClocks{clocks: map[string]func() time.Time{}}
		c := newCommitteeInMemory(t, 5, clocks.use).startAll()
		c.must(0, c.deposits("before", 5)...)
		c.awaitAgreement()
		ahead := func() time.Time { return time.Now().Add(time.Hour) }
		clocks.set(c.nodeDir(0), ahead)
		c.leadElsewhere()
		a, victim := c.attacker(), c.members[0]
		a.answerTerm(func(uint64) uint64 { return uint64(ahead().UnixMilli()) - 500 })
		term := victim.raft.Load().CurrentTerm()
		for i := 0; i < 30 && victim.raft.Load().CurrentTerm() < term+maxHonestTerms; i++ {
			if l := c.leader(); l != 0 {
				_ = c.members[l].raft.Load().LeadershipTransferToServer(raft.ServerID(victim.Name()), raft.ServerAddress(victim.Name())).Error()
			}
			sleepInBubble(time.Second)
		}
		t.Logf("the term of the node rose from %d to %d", term, victim.raft.Load().CurrentTerm())
		a.answerTerm(func(uint64) uint64 { return 0 })
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}

func electWithTermAhead(t *testing.T, ahead uint64) {
	c := newCommitteeInMemory(t, 5).startAll()
	c.must(0, c.deposits("before", 5)...)
	c.awaitAgreement()
	leader := c.leader()
	behind, hostile := (leader+1)%5, (leader+2)%5
	c.net.isolate(func(a, _ int) bool { return a == behind })
	c.must(leader, c.deposit("the newest"))
	m := c.members[behind]
	if err := m.raftStore.SetUint64(raftTerm, m.raft.Load().CurrentTerm()+ahead); err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{behind, hostile, leader} {
		c.kill(i)
	}
	c.net.heal()
	c.start(leader)
	c.start(behind)
	c.awaitPatiently()
	c.must(c.leader(), c.deposit("after"))
	c.awaitAgreement()
}

// maxHonestTerms is more than the elections in a test.
const maxHonestTerms = 500
