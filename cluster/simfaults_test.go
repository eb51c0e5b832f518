package cluster

import (
	"slices"
	"time"
)

// A simFault starts a fault in a healthy committee and returns a function that ends it.
type simFault struct {
	name  string
	begin func(w *simWorld) (end func())
}

// simFaults are the faults of nodes and networks.
var simFaults = slices.Concat(simDialFaults, []simFault{
	{"a node crashes", func(w *simWorld) func() { return w.crashNodes(false, w.randomNode()) }},
	{"a node loses power", func(w *simWorld) func() { return w.crashNodes(true, w.randomNode()) }},
	{"the leader crashes", func(w *simWorld) func() { return w.crashNodes(false, w.leader()) }},
	{"the leader loses power", func(w *simWorld) func() { return w.crashNodes(true, w.leader()) }},
	{"a minority crashes", func(w *simWorld) func() { return w.crashNodes(false, w.minority()...) }},
	{"a majority loses power", func(w *simWorld) func() { return w.crashNodes(true, w.rand.Perm(len(w.nodes))[:len(w.nodes)/2+1]...) }},
	{"all nodes crash", func(w *simWorld) func() { return w.crashNodes(false, w.rand.Perm(len(w.nodes))...) }},
	{"a node is stopped", func(w *simWorld) func() {
		i := w.randomNode()
		w.stop(i)
		return func() { w.start(i) }
	}},
	{"a node crashes again and again", func(w *simWorld) func() {
		i := w.randomNode()
		for range 4 {
			w.crash(i, w.rand.IntN(2) == 0)
			w.start(i)
			w.sleep(w.around(2 * w.pace.raft))
		}
		return func() {}
	}},
	{"the leader is isolated", func(w *simWorld) func() { return w.isolate(w.leader()) }},
	{"a minority is isolated", func(w *simWorld) func() { return w.isolate(w.minority()...) }},
	{"all nodes are isolated", func(w *simWorld) func() {
		w.net.isolate(func(int, int) bool { return true })
		return w.net.heal
	}},
	{"the leader cannot send", func(w *simWorld) func() {
		i := w.leader()
		for j := range w.nodes {
			w.net.cut(i, j)
		}
		return w.net.heal
	}},
	{"the leader cannot receive", func(w *simWorld) func() {
		i := w.leader()
		for j := range w.nodes {
			w.net.cut(j, i)
		}
		return w.net.heal
	}},
	{"one direction is cut", func(w *simWorld) func() {
		pair := w.rand.Perm(len(w.nodes))
		w.net.cut(pair[0], pair[1])
		return w.net.heal
	}},
	{"one node connects two halves", func(w *simWorld) func() {
		order := w.rand.Perm(len(w.nodes))
		half := len(order) / 2
		w.net.isolate(func(a, b int) bool {
			return slices.Contains(order[:half], a) && slices.Contains(order[half+1:], b)
		})
		return w.net.heal
	}},
	{"connections break", func(w *simWorld) func() {
		for range 10 {
			for _, c := range w.net.connections(func(*simConn) bool { return w.rand.IntN(3) == 0 }) {
				c.reset()
			}
			w.sleep(w.around(w.pace.raft))
		}
		return func() {}
	}},
	{"all links are slow", func(w *simWorld) func() { return w.slowLinks() }},
})

// simClocks are wrong clocks. The committee's promise holds while fewer than a majority
// are wrong, and a node that is down does not count as right.
var simClocks = []struct {
	name   string
	offset time.Duration
	ppm    int64
}{
	{"a day ahead", 24 * time.Hour, 0},
	{"a day behind", -24 * time.Hour, 0},
	{"an hour ahead", time.Hour, 0},
	{"ten minutes behind", -10 * time.Minute, 0},
	{"in 1970", -30 * 365 * 24 * time.Hour, 0},
	{"twice as fast", 0, 1_000_000},
	{"half as fast", 0, -500_000},
}

// startFaults starts one or two faults.
func (w *simWorld) startFaults() (ends []func()) {
	pick := func(f simFault) { ends = append(ends, w.startFault(f)) }
	if w.genesis.Faulty > 0 && w.rand.IntN(3) == 0 {
		pick(simFault{"a member is hostile", (*simWorld).hostileMember})
		return ends
	}
	if w.rand.IntN(5) == 0 {
		pick(w.wrongClocks())
		if w.rand.IntN(2) == 0 {
			pick(simFaults[len(simFaults)-1])
		}
		return ends
	}
	pick(simFaults[w.rand.IntN(len(simFaults))])
	if w.rand.IntN(4) == 0 {
		pick(simFaults[w.rand.IntN(len(simFaults))])
	}
	return ends
}

// startFault starts a fault and records its beginning and end.
func (w *simWorld) startFault(f simFault) (end func()) {
	w.story.add(w.now(), f.name)
	undo := f.begin(w)
	return func() {
		undo()
		w.story.add(w.now(), f.name+": over")
	}
}

func (w *simWorld) wrongClocks() simFault {
	wrong := simClocks[w.rand.IntN(len(simClocks))]
	return simFault{"clocks are " + wrong.name, func(w *simWorld) func() {
		for _, i := range w.minority() {
			w.nodes[i].clock.set(wrong.offset, wrong.ppm)
		}
		return w.resetClocks
	}}
}

// resetClocks sets all clocks nearly right and lets them drift like good ones.
func (w *simWorld) resetClocks() {
	for _, n := range w.nodes {
		n.clock.set(time.Duration(w.rand.IntN(400)-200)*time.Millisecond, int64(w.rand.IntN(100)-50))
	}
}

// around returns a random duration near d.
func (w *simWorld) around(d time.Duration) time.Duration {
	return d/4 + time.Duration(w.rand.Int64N(int64(3*d/2)))
}

func (w *simWorld) randomNode() int { return w.rand.IntN(len(w.nodes)) }

// minority returns as many nodes as may fail.
func (w *simWorld) minority() []int { return w.rand.Perm(len(w.nodes))[:(len(w.nodes)-1)/2] }

// leader returns the leader as far as any node knows it, or some node.
func (w *simWorld) leader() int {
	for i := range w.nodes {
		if m := w.member(i); m != nil && m.activeLeadership() != nil {
			return i
		}
	}
	return w.randomNode()
}

// crashNodes crashes nodes. The returned function starts them again, some time apart.
func (w *simWorld) crashNodes(power bool, nodes ...int) (end func()) {
	for _, i := range nodes {
		w.crash(i, power)
	}
	return func() {
		for _, i := range nodes {
			w.start(i)
			w.sleep(w.around(w.pace.raft))
		}
	}
}

// isolate cuts nodes off from all others, as a pause does: everything that was sent
// arrives afterwards.
func (w *simWorld) isolate(nodes ...int) (end func()) {
	w.net.isolate(func(a, b int) bool { return slices.Contains(nodes, a) && !slices.Contains(nodes, b) })
	return w.net.heal
}

// maxSimDelay is the longest delay of a link. RaftTimeout allows for such round trips.
const maxSimDelay = 250 * time.Millisecond

func (w *simWorld) slowLinks() (end func()) {
	w.net.change(func() {
		for _, row := range w.net.links {
			for to := range row {
				row[to].delay = time.Duration(w.rand.Int64N(int64(min(w.pace.raft/40, maxSimDelay))))
			}
		}
	})
	return w.net.heal
}

// majority returns the largest set of running nodes that are all connected, if they can elect a
// leader.
func (w *simWorld) majority() []int {
	var most []int
	for set := range 1 << len(w.nodes) {
		var nodes []int
		for i := range w.nodes {
			if set>>i&1 == 1 {
				nodes = append(nodes, i)
			}
		}
		if len(nodes) >= max(len(most)+1, int(w.genesis.Cosigners)) && w.connected(nodes) {
			most = nodes
		}
	}
	return most
}

func (w *simWorld) connected(nodes []int) bool {
	for _, i := range nodes {
		for _, j := range nodes {
			if w.member(i) == nil || !w.net.connected(i, j) {
				return false
			}
		}
	}
	return true
}
