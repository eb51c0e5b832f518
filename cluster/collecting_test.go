package cluster

import (
	"bytes"
	"errors"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"

	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// The readings of several clients share entries. Other commands do not wait, and neither does a single client.
func TestLeaderCollectsSteadyReadings(t *testing.T) {
	const limit, gap = 125 * time.Millisecond, 18 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, func(c *Config) { c.RaftTimeout, c.CollectFor = time.Second, limit })
		c.net.spread(3, slowlink.Shape{RoundTrip: gap / 3})
		c.startAll().registerMeter()
		i := c.leader()
		node, measured := c.members[i].Node, time.Now().Add(-time.Hour)
		reading := func() *fsm.Command {
			measured = measured.Add(time.Second)
			return c.command(fsm.SubmitReading{Header: c.single("sunny", "m/m-1"), Market: "energy", Meter: "m-1", MeasuredAt: measured.UnixMilli()}, "submit_reading", "sunny")
		}
		within := func(bound time.Duration, command *fsm.Command) {
			began := time.Now()
			answers, err := node.Submit(t.Context(), []*fsm.Command{command})
			if took := time.Since(began); err != nil || answers[0].Outcome == nil || answers[0].Outcome.Refusal != nil || took > bound {
				t.Errorf("%s took %s: %+v, %v", command.Name(), took, answers, err)
			}
		}
		for range 40 {
			within(gap, reading())
			sleepInBubble(gap)
		}

		before := node.View().Number()
		var clients sync.WaitGroup
		overtaken := reading()
		clients.Go(func() { within(gap, overtaken) })
		sleepInBubble(time.Millisecond)
		for n := range 100 {
			command := reading()
			clients.Go(func() { within(limit+gap, command) })
			sleepInBubble(gap)
			if n == 50 {
				within(gap, c.deposit("in between"))
			}
		}
		clients.Wait()
		if entries := node.View().Number() - before; entries > 25 {
			t.Errorf("100 readings took %d entries", entries)
		}
		sleepInBubble(limit)
		within(gap, reading())
	})
}

// The checks before signing and publishing would hang here if they took the lock of Apply.
func TestFinalityNeedsNoLockOfApply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.awaitFinal(0, c.must(0, c.deposit("final"))[0].Outcome.Leaf+1)
		f := c.members[0].finality
		f.replica.mu.Lock()
		defer f.replica.mu.Unlock()
		f.findContradictions(f.newest().Note)
		if err := errors.Join(f.sign(), f.publish(f.newest()), f.publishEarly()); err != nil {
			t.Error(err)
		}
	})
}

// A final checkpoint is on disk at once, and its further cosignatures when the committee rests.
func TestAllCosignaturesReachTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.awaitFinal(0, c.must(0, c.deposit("last"))[0].Outcome.Leaf+1)
		sleepInBubble(2 * flushAfter)
		for _, m := range c.members {
			stored, err := os.ReadFile(m.dir.checkpoint())
			if err != nil || len(m.Cosigners()) != 3 || !bytes.Equal(stored, m.Checkpoint()) {
				t.Errorf("%s has stored\n%s\nof\n%s\n%v", m.Name(), stored, m.Checkpoint(), err)
			}
		}
	})
}
