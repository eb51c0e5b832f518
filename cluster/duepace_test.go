package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// overdue returns a history in which more readings have expired at once than an entry closes.
func overdue(t *testing.T) *history {
	t.Helper()
	h := newHistory(t, newCommittee(t))
	const meters, together = fsm.MaxDueItems + 100, 200
	for sent := 0; sent < meters; {
		body := fsm.RegisterMeters{ThresholdHeader: h.c.threshold(), Market: "energy"}
		for i := sent; i < sent+together; i++ {
			body.Meters = append(body.Meters, fsm.MeterRow{
				Meter: fmt.Sprintf("m-%d", i), Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1,
			})
		}
		h.commands(h.c.command(body, "register_meters", "alice", "bob"))
		h.commands(h.readings(&sent, together)...)
	}
	for !h.view().DueNow() {
		if _, waits := h.view().NextDue(); !waits {
			t.Fatal("no items became overdue")
		}
		h.cut()
	}
	return h
}

// While items are overdue, commands share entries, and a tick comes only if no command does.
func TestEntriesAreSpacedWhileItemsAreOverdue(t *testing.T) {
	const ms = time.Millisecond
	h := overdue(t)
	late, command := h.view(), h.c.deposits("bank", 1)
	h.cut()
	for name, c := range map[string]struct {
		view           *fsm.View
		took, since    time.Duration // to apply the last entry, and since the last command
		queued         int
		commands, tick time.Duration
	}{
		"after a command":  {view: late, took: 20 * ms, commands: 80 * ms, tick: 100 * ms},
		"a while later":    {view: late, took: 20 * ms, since: 30 * ms, commands: 50 * ms, tick: 70 * ms},
		"on a slow node":   {view: late, took: 300 * ms, commands: 500 * ms, tick: 800 * ms},
		"with many queued": {view: late, took: 20 * ms, queued: muchWork, tick: 100 * ms},
		"without commands": {view: late, took: 300 * ms, since: recentCommands},
		"with nothing due": {view: h.view(), took: 20 * ms, tick: defaultIdleTick},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &leadership{replica: h.r, queue: &queue{readings: c.queued}, idleTick: defaultIdleTick, clock: time.Now}
			h.r.applied.Store(int64(c.took))
			l.duePace.record(&fsm.Entry{Commands: command})
			sleepInBubble(c.since)
			commands, tick := l.untilPaced(c.view), l.untilTick(c.view, time.Now(), c.view.Commands())
			if commands != c.commands || tick != c.tick {
				t.Errorf("%s: commands wait %v and a tick %v, want %v and %v", name, commands, tick, c.commands, c.tick)
			}
		})
	}
}

// Commands that keep coming do not stop the committee's time.
func TestTicksGoOnBesideOverdueItems(t *testing.T) {
	h := overdue(t)
	h.r.applied.Store(int64(time.Second))
	l := &leadership{replica: h.r, idleTick: defaultIdleTick}
	l.duePace.record(&fsm.Entry{Commands: h.c.deposits("bank", 1)})
	if wait := l.untilTick(h.view(), time.Now().Add(-defaultIdleTick), 0); wait > 0 {
		t.Errorf("the regular tick waits %v", wait)
	}
}

func TestIndexWaitsForOverdueItems(t *testing.T) {
	h := overdue(t)
	k := newStatementKeeper(t, h.r)
	ended, end := context.WithCancel(t.Context())
	end()
	if k.awaitDueItems(ended) {
		t.Error("the index goes on while items are overdue")
	}
	k.urgent = func() bool { return true }
	if !k.awaitDueItems(ended) {
		t.Error("the index waits although somebody wants a statement")
	}
	k.urgent = nil
	if h.cut(); !k.awaitDueItems(ended) {
		t.Error("the index waits although nothing is overdue")
	}
}
