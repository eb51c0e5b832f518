package cluster

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

var (
	simDays      = flag.Float64("days", 0.25, "simulate so many days of a committee")
	simSeed      = flag.Uint64("seed", 0, "draw the faults of the first cluster from this, 0 for any")
	simHistories = flag.Int("histories", 1, "simulate so many short histories with recoveries")
)

// Limits in units of Raft's timeout: for writes to resume while a majority is connected,
// and for all checks to pass once all faults have ended.
const (
	simResume   = 12
	simReplace  = 15 // instead of simResume, if the leader may have to be found unreachable first
	simPatience = 20
)

// simUsurpations is how many elections of a hostile member may each add the time for which a leader may be idle.
const simUsurpations = 2

// simSettled is how many timeouts a working leader ignores a single node whose term is ahead: settledAfter in raftguard.
const simSettled = 20

// simException is how many timeouts pass at least before a leader believes the same node again: exceptionEvery in raftguard.
const simException = 60

// simPaces are the configurations of simulated clusters. Days are affordable only with
// the timeouts for the slowest supported networks; hours use the normal ones.
var (
	simSlow = simPace{
		name: "slow", raft: time.Minute, idle: 2 * time.Minute, each: 30 * time.Minute, fault: 40 * time.Minute,
		whole: 12 * time.Hour, rare: 16, threshold: 40, trailing: 20, interval: 20 * time.Minute,
	}
	simUsual = simPace{
		name: "usual", raft: time.Second, idle: 5 * time.Second, each: 30 * time.Second, fault: 40 * time.Second,
		whole: 8 * time.Minute, rare: 16, threshold: 40, trailing: 20, interval: 20 * time.Second,
	}
)

// simTurns are the clusters that are simulated in turn until enough days have passed.
var simTurns = []struct {
	pace  simPace
	nodes int
}{
	{simSlow, 3},
	{simSlow, 5},
	{simUsual, 3},
	{simSlow, 3},
	{simSlow, 3},
	{simSlow, 3},
	{simSlow, 3},
	{simSlow, 3},
	{simUsual, 5},
	{simSlow, 3},
	{simSlow, 3},
	{simSlow, 3},
}

// TestSimulation runs committees of three and five nodes with all supported faults: nodes
// crash, networks are cut, clocks are wrong, and clients go on. Most nodes begin with a release
// without rules 2, which become active at a random moment. Each committee has
// simulated time of its own, real log stores and journals, and a network in memory. The
// seed determines the faults, but not the order of goroutines or the random choices of
// the nodes.
func TestSimulation(t *testing.T) {
	testrun.FullOnly(t)
	seed := firstSeed(t)
	committees := map[int]*simCommittee{}
	total := time.Duration(*simDays * float64(24*time.Hour))
	if testing.Short() {
		total /= 2
	}
	for k := uint64(0); total > 0; k++ {
		seed := seed + k
		turn := simTurns[seed%uint64(len(simTurns))]
		c := committees[turn.nodes]
		if c == nil {
			c = newSimCommittee(t, turn.nodes)
			committees[turn.nodes] = c
		}
		lasts := min(total, turn.pace.whole)
		total -= lasts
		simulate(t, c, turn.pace, seed, lasts)
	}
}

// TestSimulationOfEras runs short histories in which the rare events are frequent: most disks are
// lost, and newer rules become active. The tag nextrules adds one more activation.
func TestSimulationOfEras(t *testing.T) {
	testrun.FullOnly(t)
	skipIfShort(t)
	committees := []*simCommittee{newSimCommittee(t, 3, shortEpochs), newSimCommittee(t, 5, shortEpochs), newSimCommittee(t, 3), newSimCommittee(t, 5)}
	first := firstSeed(t)
	for k := range uint64(*simHistories) {
		seed, pace := first+k, simUsual
		if seed/2%2 == 1 {
			pace = simSlow // a lagging node can then miss an epoch
		}
		simulate(t, committees[seed%4], eventful(pace), seed, 0)
	}
}

// shortEpochs makes the admins' delay fit a short history at the usual pace.
func shortEpochs(g *genesis.Genesis) { g.EpochBlocks = 60 }

// eventful returns the pace of a short history: two rounds of faults, with a recovery between them.
func eventful(pace simPace) simPace {
	pace.rare, pace.rounds, pace.fault, pace.each = 1, 2, 8*pace.raft, 6*pace.raft
	pace.threshold, pace.trailing, pace.interval = 16, 8, pace.fault
	return pace
}

// A hostile candidate can raise the term of one honest node. The others go on, and that node returns
// once their leader is settled enough to believe it. A second time, it waits for the end of the leader's penalty too.
func TestSimulationOfNodeAhead(t *testing.T) {
	skipIfShort(t)
	c, dir := newSimCommittee(t, 5), testrun.FastDir(t)
	synctest.Test(t, func(t *testing.T) {
		w := newSimWorld(t, c, dir, simUsual, 1)
		defer w.end()
		for i := range w.nodes {
			w.start(i)
		}
		w.within("all nodes are ready", w.ready)
		leader := w.leader()
		ahead := (leader + 1) % len(w.nodes)
		w.putAhead(leader, ahead)
		w.excepted = time.Now()
		for i := 0; w.leader() != leader; i++ { // only that leader remembers its exception
			if i == 30 {
				t.Fatalf("node %d does not lead again", leader)
			}
			w.transferTo(leader)
		}
		w.putAhead(leader, ahead)
		if waited := time.Since(w.excepted); waited < (simException-simPatience)*w.pace.raft {
			t.Errorf("the leader believed the same node again after %s", waited)
		}
	})
}

// transferTo asks the leader to hand its leadership to a node.
func (w *simWorld) transferTo(i int) {
	for _, s := range w.member(i).raft.Load().GetConfiguration().Configuration().Servers {
		if string(s.ID) == w.genesis.Nodes[i].Name {
			_ = w.member(w.leader()).raft.Load().LeadershipTransferToServer(s.ID, s.Address).Error() // the caller checks who leads
		}
	}
	w.within("all nodes are ready", w.ready)
}

// putAhead raises the term of one node, and waits until the leader has believed it.
func (w *simWorld) putAhead(leader, ahead int) {
	term := w.member(ahead).raft.Load().CurrentTerm() + 256
	if err := w.member(ahead).raftStore.SetUint64(raftTerm, term); err != nil {
		w.t.Fatal(err)
	}
	w.stop(ahead)
	w.start(ahead)
	w.within("all nodes are ready", func() error {
		if now := w.member(leader).raft.Load().CurrentTerm(); now < term {
			return fmt.Errorf("the first leader is in term %d, and node %d in %d", now, ahead, term)
		}
		return w.ready()
	})
}

// The admins raise the rules while too few nodes know them. They become active in the middle of the upgrade, and the
// remaining nodes catch up across the activation.
func TestSimulationOfUpgrade(t *testing.T) {
	testrun.FullOnly(t)
	skipIfShort(t)
	t.Parallel()
	seed := firstSeed(t)
	c, dir := newSimCommittee(t, 3+2*int(seed%2), shortEpochs), testrun.FastDir(t)
	pace := simUsual
	pace.fault, pace.each, pace.threshold, pace.trailing, pace.interval = 8*pace.raft, 6*pace.raft, 16, 8, 8*pace.raft
	synctest.Test(t, func(t *testing.T) {
		t.Logf("seed %d", seed)
		w := newSimWorld(t, c, dir, pace, seed)
		defer w.end()
		w.installOldRelease()
		for i := range w.nodes {
			w.start(i)
		}
		l := newSimLoad(w)
		defer l.abort()
		l.begin()
		l.mustAccept("the rules are raised", l.raise(0))
		if w.sleep(pace.fault); w.invariants.activeRules() != 1 {
			t.Errorf("rules 2 are active, and the nodes %v do not know them", w.oldNodes())
		}
		w.conclude(l)
		if !strings.Contains(w.story.String(), "rules 2 are active, without the nodes") {
			t.Error("no node has missed the activation")
		}
		w.checkJournal(w.randomNode())
	})
}

// fullIfAsked makes this the full run if the command line gives a simulation its size or seed, as "make sim" does.
func fullIfAsked() {
	flag.Parse()
	flag.Visit(func(f *flag.Flag) {
		if f.Name != "days" && f.Name != "histories" && f.Name != "seed" {
			return
		}
		if err := os.Setenv("TALLYVAULT_TEST_FULL", "1"); err != nil {
			panic(err)
		}
	})
}

// timeouts returns a bound of so many of Raft's timeouts. No seed determines how many elections end in a tie, so only
// the full run checks the bound. Other runs wait ten times as long, which checks eventual progress.
func (w *simWorld) timeouts(n time.Duration) time.Duration {
	return testrun.Size(10*n, n) * w.pace.raft
}

func firstSeed(t *testing.T) uint64 {
	if *simSeed != 0 {
		return *simSeed
	}
	return testrun.Seed(t)
}

// simulate runs one cluster in a parallel test.
func simulate(t *testing.T, c *simCommittee, pace simPace, seed uint64, lasts time.Duration) {
	t.Run(fmt.Sprintf("%s/%d nodes/seed %d", pace.name, len(c.keys), seed), func(t *testing.T) {
		t.Parallel()
		dir := testrun.FastDir(t)
		began := time.Now()
		var w *simWorld
		synctest.Test(t, func(t *testing.T) {
			w = newSimWorld(t, c, dir, pace, seed)
			w.run(lasts)
		})
		t.Logf("in %s: %s", time.Since(began).Round(time.Millisecond), w.summary)
	})
}

// run simulates a committee for that long, with one or two faults at a time, and then
// checks everything.
func (w *simWorld) run(lasts time.Duration) {
	defer w.end()
	w.installOldRelease()
	for i := range w.nodes {
		w.start(i)
	}
	l := newSimLoad(w)
	defer l.abort()
	l.begin()
	began, faults := time.Now(), 0
	for (time.Since(began) < lasts || faults < w.pace.rounds) && !w.t.Failed() {
		if faults > 0 && w.rand.IntN(w.pace.rare) == 0 && len(w.genesis.Eras()) < simMostEras {
			w.recoverFromDisaster(l)
		}
		faults++
		w.round(l)
	}
	w.conclude(l)
	w.summary = fmt.Sprintf("%s, %s, %d faults, %d recoveries, rules %d, %d readings, %d reads, writes back after %d timeouts at most",
		time.Since(began).Round(time.Second), w.invariants.summary(), faults, len(w.genesis.Eras()), w.member(0).View().Rules(), len(l.acts), len(l.looks),
		w.longestOutage)
	if !w.t.Failed() {
		w.checkJournal(w.randomNode())
	}
}

// conclude runs a healthy committee until it has used the newest rules, ends the load, and checks the promises.
func (w *simWorld) conclude(l *simLoad) {
	w.finishRules(l)
	l.finish(w.timeouts(simPatience))
	if !w.t.Failed() {
		w.checkAll(l)
	}
}

// round runs a healthy committee for a while, and then with faults.
func (w *simWorld) round(l *simLoad) {
	w.sleep(w.around(w.pace.fault))
	w.resetClocks()
	w.maybeJumpClocks()
	write := w.nextWrite(l)
	ends := w.startFaults()
	began := time.Now()
	if len(w.majority()) > 0 {
		l.mustAccept("writes go on", write())
	}
	w.sleep(w.around(w.pace.fault))
	if time.Since(began) >= simHealthSettles*w.pace.raft {
		w.checkReserve()
	}
	for _, end := range ends {
		end()
	}
	w.within("all nodes are ready", w.ready)
}

// end stops all nodes, and prints the story after a failure.
func (w *simWorld) end() {
	for i := range w.nodes {
		w.stop(i)
	}
	// A bubble's time ends with its first goroutine, while others may still wait for it.
	w.sleep(time.Minute)
	if w.t.Failed() {
		w.t.Log("what happened:\n" + w.story.String())
	}
}

func (w *simWorld) ready() error {
	for i := range w.nodes {
		if err := w.member(i).Ready(); err != nil {
			return fmt.Errorf("node %d: %w", i, err)
		}
	}
	return nil
}
