package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// simMostEras limits the recoveries of one cluster, because the names of nodes are letters.
const simMostEras = 3

// simPreludes are the last events before a disaster. They determine the content of the surviving disks.
// The leader is the first survivor if leads is set.
var simPreludes = []struct {
	name  string
	leads bool
	run   func(w *simWorld, l *simLoad, survivors []int)
}{
	{"commands are under way", false, func(w *simWorld, l *simLoad, _ []int) { l.burst(w.leader()) }},
	{"commands are under way on slow links", false, func(w *simWorld, l *simLoad, _ []int) {
		w.slowLinks()
		l.burst(w.leader())
	}},
	{"the survivors are isolated", false, func(w *simWorld, _ *simLoad, survivors []int) {
		w.isolate(survivors...)
		w.sleep(w.around(w.pace.fault))
	}},
	{"a survivor loses power", false, func(w *simWorld, l *simLoad, survivors []int) {
		w.crash(survivors[0], true)
		w.sleep(w.around(w.pace.fault))
		l.burst(w.leader())
	}},
	{"a survivor catches up", false, func(w *simWorld, _ *simLoad, survivors []int) {
		i := survivors[0]
		behind := w.member(i).raft.Load().LastIndex()
		w.crash(i, false)
		w.sleep(w.around(w.pace.fault))
		w.start(i)
		began := time.Now()
		for w.member(i).replica.index.Load() <= behind && time.Since(began) < simResume*w.pace.raft {
			w.sleep(w.pace.raft / 1_000)
		}
	}},
	{"a surviving leader receives no answers", true, func(w *simWorld, l *simLoad, survivors []int) {
		for j := range w.nodes {
			w.net.cut(j, survivors[0])
		}
		l.burst(survivors[0])
	}},
	{"a surviving leader is isolated, and the others go on", true, func(w *simWorld, l *simLoad, survivors []int) {
		w.isolate(survivors[0])
		l.burst(survivors[0])
		w.sleep(w.around(w.pace.fault))
	}},
}

// burst sends some deposits to a node, and returns at a random step of their way to finality.
func (l *simLoad) burst(i int) {
	m := l.w.member(i)
	for range 1 + l.w.rand.IntN(4) {
		if cmd := l.deposit(1); m != nil {
			l.wait.Go(func() { l.submitTo(m, cmd, time.Minute) })
		}
		l.w.sleep(simDelay << l.w.rand.IntN(9) / 2)
	}
}

// simRuins are the remains of a committee after a disaster.
type simRuins struct {
	order   []int       // of all nodes, beginning with the survivors
	left    int         // number of survivors
	applied []*fsm.View // the newest state of each node
}

// disaster ends all nodes and clients in the same moment. Fewer than k disks survive.
func (w *simWorld) disaster(l *simLoad) simRuins {
	w.checkDigests()
	w.within("the era has a final checkpoint on all nodes", w.hasCheckpoints)
	r := simRuins{order: w.rand.Perm(len(w.nodes)), left: 1 + w.rand.IntN(int(w.genesis.Cosigners)-1)}
	prelude := simPreludes[w.rand.IntN(len(simPreludes))]
	if prelude.leads {
		at := slices.Index(r.order, w.leader())
		r.order[0], r.order[at] = r.order[at], r.order[0]
	}
	for i := range w.nodes {
		r.applied = append(r.applied, w.member(i).View())
	}
	w.story.add(w.now(), prelude.name)
	prelude.run(w, l, r.order[:r.left])
	w.story.add(w.now(), fmt.Sprintf("all disks are lost but those of nodes %v", r.order[:r.left]))
	w.net.change(func() {
		for i := range w.nodes {
			w.net.off[i] = true
		}
	})
	for i := range w.nodes {
		if m := w.member(i); m != nil && m.View().TreeSize() >= r.applied[i].TreeSize() { // not while it replays its log
			r.applied[i] = m.View()
			w.keepReceipt(m)
		}
	}
	l.abort()
	for i := range w.nodes {
		w.crash(i, true)
	}
	return r
}

func (w *simWorld) hasCheckpoints() error {
	for i := range w.nodes {
		if w.member(i).FinalSize() == 0 {
			return fmt.Errorf("node %d has none", i)
		}
	}
	return nil
}

// keepReceipt keeps the receipt of the newest final leaf of a node, as a client would.
func (w *simWorld) keepReceipt(m *member) {
	if !m.replica.journalComplete() || m.View().TreeSize() < m.FinalSize() {
		return
	}
	r, err := m.Receipt(m.FinalSize() - 1)
	if err != nil {
		w.errorf("%s: the newest receipt: %v", m.Name(), err)
		return
	}
	w.receipts = append(w.receipts, r.File)
}

// recoverFromDisaster loses most disks of a healthy committee, and continues with three or five new nodes. A fault
// disturbs their first start.
func (w *simWorld) recoverFromDisaster(l *simLoad) {
	ruins := w.disaster(l)
	w.checkOrder(l)
	w.sleep(w.around(w.pace.fault))
	start := w.collectStart(&ruins)
	kept := w.checkStart(start, ruins)
	w.beginEra(start, 3+2*w.rand.IntN(2))
	w.story.add(w.now(), fmt.Sprintf("%d new nodes begin", len(w.nodes)))
	for i := range w.nodes {
		w.start(i)
	}
	old, lost := l.resume(kept, start.view)
	w.sleep(w.around(w.pace.raft))
	end := w.startFault(simFaults[w.rand.IntN(len(simFaults))])
	w.sleep(w.around(4 * w.pace.raft))
	end()
	w.within("the new nodes are ready", w.ready)
	l.sendAgain(old, lost)
}

// resume starts the clients in a new era, with the nonces and votes of its start. kept has the outcomes in the start.
// It returns the readings in the start, and the others.
func (l *simLoad) resume(kept map[fsm.Identity]fsm.Outcome, view *fsm.View) (old, lost []*simReading) {
	s := l.w.invariants
	l.looks = nil
	for _, act := range l.acts {
		o, ok := kept[act.id]
		if !ok {
			lost = append(lost, act)
			continue
		}
		act.outcome, act.pending = &o, false
		old = append(old, act)
	}
	for _, m := range l.meters {
		m.nonce = view.Lane(l.w.provider, "m/"+m.name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range l.agents {
		key := l.w.keyID(a.name)
		a.nonce, a.voted = view.Lane(key, "0"), map[uint64]bool{}
		for reading, votes := range s.votes { // the numbers of lost readings are given out again
			a.voted[reading] = votes&s.oracles[key] != 0
		}
	}
	l.acts = slices.Clone(old)
	l.open()
	l.startClients()
	return old, lost
}

// sendAgain repeats commands of the old era. One in the start has its outcome, and signed again with the same nonce it
// is refused. A lost one is refused: its sender signs a new one.
func (l *simLoad) sendAgain(old, lost []*simReading) {
	random := rand.New(rand.NewPCG(l.w.rand.Uint64(), 0))
	ctx, cancel := context.WithTimeout(l.ctx, l.w.timeouts(simPatience))
	defer cancel()
	impatient := &simLoad{w: l.w, ctx: ctx}
	refused := func(what string, cmd *fsm.Command, want fsm.Code) {
		o, refusal := impatient.send(random, cmd)
		if o != nil {
			refusal = o.Refusal
		}
		if refusal == nil || refusal.Code != want {
			l.w.errorf("%s: %+v, %v, want %v", what, o, refusal, want)
		}
	}
	for _, act := range lost[max(len(lost)-simMeters, 0):] {
		refused("a lost command of the old era", act.cmd, fsm.WrongEra)
	}
	for _, act := range old[max(len(old)-simMeters, 0):] {
		if o, refusal := impatient.send(random, act.cmd); o == nil || o.Leaf != act.outcome.Leaf {
			l.w.errorf("reading %d on %s is in leaf %d of the start, and sent again: %+v, %v", act.nonce, act.lane, act.outcome.Leaf, o, refusal)
		}
		meter := &simMeter{name: strings.TrimPrefix(act.lane, "m/"), nonce: act.nonce}
		refused("a reading with a nonce of the old era", l.reading(random, meter, time.Now()), fsm.NonceReplay)
	}
}
