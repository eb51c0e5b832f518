package cluster

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// A command in a quiet committee is final at once, with one cut in an entry without clock statements.
func TestQuietCommitteeNeedsOneBareCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		i := c.leader()
		node := c.members[i].Node
		sleepInBubble(7 * time.Second)
		for tick := node.View().Tick(); node.View().Tick() == tick; {
			sleepInBubble(time.Millisecond)
		}
		sleepInBubble(time.Second)
		before := node.View()
		leaf := c.must(i, c.deposit("alone"))[0].Outcome.Leaf
		sleepInBubble(cutEvery / 5)
		if node.FinalSize() <= leaf {
			t.Errorf("leaf %d is not final", leaf)
		}
		sleepInBubble(time.Second)
		if v := node.View(); v.Cut().Number != before.Cut().Number+1 || v.Tick() != before.Tick() || v.Number() != before.Number()+2 {
			t.Errorf("it took %d entries, %d cuts and %d ticks", v.Number()-before.Number(), v.Cut().Number-before.Cut().Number, v.Tick()-before.Tick())
		}
	})
}

// A cut comes sooner under load and at a distance, unless it would pile up behind cosignatures, a digest or other cuts.
func TestIntervalOfCuts(t *testing.T) {
	const never = time.Hour
	h := newHistory(t, newCommittee(t))
	h.cut()
	h.cut()
	h.commands(h.c.deposits("bank", 3)...)
	large, last := h.c.deposits("many", muchWork), &fsm.Cosigned{Cut: h.view().Cut().Number}
	for name, c := range map[string]struct {
		commands   []*fsm.Command
		cosigned   *fsm.Cosigned
		digesting  bool
		lastDigest time.Duration
		roundTrip  time.Duration
		open       int // cuts that are not applied
		want       time.Duration
	}{
		"under load":             {commands: large, cosigned: last, want: cutUnderLoad},
		"with a small entry":     {commands: large[:1], cosigned: last, want: cutEvery},
		"before any is final":    {commands: large, want: cutEvery},
		"another cut was final":  {commands: large, cosigned: &fsm.Cosigned{Cut: last.Cut + 1}, want: cutEvery},
		"one is not final yet":   {commands: large, cosigned: &fsm.Cosigned{Cut: last.Cut - 1}, want: cutUnderLoad},
		"two are not final yet":  {commands: large, cosigned: &fsm.Cosigned{Cut: last.Cut - 2}, want: cutEvery},
		"behind an open cut":     {commands: large, cosigned: last, open: 1, want: cutUnderLoad},
		"during a digest":        {commands: large, cosigned: last, digesting: true, want: 800 * time.Millisecond},
		"during a slow digest":   {commands: large, cosigned: last, digesting: true, lastDigest: 6 * time.Second, want: 1500 * time.Millisecond},
		"in one country":         {roundTrip: 20 * time.Millisecond, want: cutEvery},
		"on three continents":    {roundTrip: 300 * time.Millisecond, open: 1, want: 300 * time.Millisecond},
		"by satellite":           {roundTrip: 800 * time.Millisecond, open: 2, want: cutEvery},
		"while nothing is final": {roundTrip: 300 * time.Millisecond, open: maxOpenCuts, want: never},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &leadership{replica: h.r, collector: new(cosignatureCollector), roundTrip: func() time.Duration { return c.roundTrip }}
			if c.cosigned != nil {
				l.collector.keep(c.cosigned)
			}
			h.r.digests.last.Store(int64(c.lastDigest))
			if c.digesting {
				h.r.digests.running.Add(1)
				defer h.r.digests.running.Add(-1)
			}
			l.cuts.ticked = true
			for i := range c.open + 1 { // the first of them is applied
				l.cuts.record(&fsm.Entry{Number: h.view().Number() + uint64(i), Cut: true, Commands: large[:1]})
			}
			l.cuts.record(&fsm.Entry{Commands: c.commands})
			sleepInBubble(c.want - 1)
			early := l.isCut(h.view())
			sleepInBubble(1)
			if due := l.isCut(h.view()); early || due != (c.want != never) {
				t.Errorf("%s: the entry is a cut before %s: %t, and then: %t", name, c.want, early, due)
			}
		})
	}
}

func TestCutGoesAheadOfMuchWork(t *testing.T) {
	many := newCommittee(t).deposits("many", muchWork)
	few, bare := many[1:], &fsm.Entry{Cut: true}
	for _, c := range []struct {
		commands     []*fsm.Command
		cut          bool
		ahead, entry *fsm.Entry
	}{
		{nil, false, nil, nil},
		{nil, true, bare, nil},
		{few, true, nil, &fsm.Entry{Commands: few, Cut: true}},
		{many, true, bare, &fsm.Entry{Commands: many}},
		{many, false, nil, &fsm.Entry{Commands: many}},
	} {
		if ahead, entry := entriesFor(c.commands, c.cut); !reflect.DeepEqual(ahead, c.ahead) || !reflect.DeepEqual(entry, c.entry) {
			t.Errorf("%d commands, cut %t: %+v and %+v", len(c.commands), c.cut, ahead, entry)
		}
	}
}

// The cut that states a digest would stop Apply until the digest is ready, so the leader holds it back.
func TestCutWaitsForItsDigest(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	for h.cut().Frozen == nil {
	}
	h.r.digests.wait()
	l := &leadership{replica: h.r, collector: new(cosignatureCollector), roundTrip: func() time.Duration { return 0 }}
	l.cuts.ticked, l.cuts.uncovered = true, 1
	isHeld := func(open int, busy int32) bool {
		l.cuts.open = slices.Repeat([]uint64{h.view().Number() + 1}, open)
		h.r.digests.running.Store(busy)
		_, needed := l.untilCut(h.view())
		return !needed
	}
	for left := int(h.view().DigestLag()); left > 0; left-- {
		if left > 1 && isHeld(left-2, 1) {
			t.Errorf("%d cuts before the digest, an earlier cut is held", left)
		}
		if !isHeld(left-1, 1) {
			t.Errorf("%d cuts before the digest, the one that states it is not held", left)
		}
		if isHeld(left-1, 0) {
			t.Errorf("%d cuts before the digest, a cut is held although the digest is ready", left)
		}
		h.cut()
	}
	h.r.digests.wait()
	if _, owed := h.view().DigestDue(); owed || isHeld(0, 1) {
		t.Errorf("after its cut the digest is owed (%t), or a cut is held", owed)
	}
}

// The end of a digest wakes the leader, and the time for which Apply waited is counted.
func TestDigesterCountsTheWait(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	synctest.Test(t, func(t *testing.T) {
		r := new(replica)
		r.host = h.r.host
		if r.digests.await() != nil {
			t.Error("there is a digest without a frozen state")
		}
		woken := r.viewChanged.next()
		r.startDigest(h.view())
		<-woken
		if got := r.digests.await(); *got != h.view().Digest() || r.digests.isBusy() {
			t.Errorf("the digest is %x, and the digester busy: %t", *got, r.digests.isBusy())
		}
		r.digests.wait()
		time.AfterFunc(time.Second, func() { r.digests.pending <- [32]byte{} })
		if r.digests.await(); r.digests.waiting.total() != time.Second {
			t.Errorf("Apply waited for %v, want 1s", r.digests.waiting.total())
		}
	})
}
