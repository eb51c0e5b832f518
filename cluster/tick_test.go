package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

func TestCutLimiter(t *testing.T) {
	var p cutLimiter
	if p.delay() != 0 || !p.allow(false) {
		t.Error("the first cut has to wait")
	}
	if left := p.delay(); p.allow(false) || left <= 0 || left > cutEvery {
		t.Errorf("the second cut waits %s", left)
	}
	if p.last = time.Now().Add(-cutUnderLoad); !p.allow(true) {
		t.Error("an early cut waits as long as another")
	}
	p.last = p.last.Add(-cutEvery)
	if p.delay() != 0 || !p.allow(false) {
		t.Error("a cut has to wait although its time has come")
	}
}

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

// Under load a cut comes sooner, unless it would pile up behind cosignatures or a digest.
func TestEarlyCutWaitsForFinalityAndDigests(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("bank", 3)...)
	large, last := h.c.deposits("many", 256), &fsm.Cosigned{Cut: h.view().Cut().Number}
	for name, c := range map[string]struct {
		commands  []*fsm.Command
		cosigned  *fsm.Cosigned
		digesting bool
		want      bool
	}{
		"under load":            {large, last, false, true},
		"with a small entry":    {large[:1], last, false, false},
		"before any is final":   {large, nil, false, false},
		"another cut was final": {large, &fsm.Cosigned{Cut: last.Cut + 1}, false, false},
		"during a digest":       {large, last, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &leadership{replica: h.r, collector: new(cosignatureCollector)}
			l.collector.collected.Store(c.cosigned)
			if l.cutLimiter.last = time.Now().Add(-cutUnderLoad); c.digesting {
				h.r.digesting.Add(1)
				defer h.r.digesting.Add(-1)
			}
			e := &fsm.Entry{Commands: c.commands}
			if l.markCut(e); e.Cut != c.want {
				t.Errorf("%s: the entry is a cut: %t", name, e.Cut)
			}
		})
	}
}
