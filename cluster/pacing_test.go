package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// commandCost is the time that a slowHost needs for a command.
const commandCost = 50 * time.Millisecond

type slowHost struct{ replicaHost }

func (h slowHost) entryApplied(e *appliedEntry) {
	sleepInBubble(time.Duration(len(e.result.Outcomes)) * commandCost)
	h.replicaHost.entryApplied(e)
}

// saturate sends commands from several clients until stop is called. None may wait much longer than one rest.
func (c *committee) saturate(leader *member) (stop func()) {
	const clients = 6
	ctx, cancel := context.WithCancel(c.t.Context())
	var sending sync.WaitGroup
	var signing sync.Mutex
	for client := range clients {
		sending.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				signing.Lock()
				cmd := c.deposit(fmt.Sprint("load ", client, i))
				signing.Unlock()
				began := time.Now()
				answers, err := leader.Submit(c.t.Context(), []*fsm.Command{cmd})
				if took := time.Since(began); err != nil || answers[0].Err != nil || took > maxRest+2*clients*commandCost {
					c.t.Errorf("a write took %v: %v, %v", took, answers, err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		sending.Wait()
	}
}

// All nodes are equally fast, and the load takes all their time.
func TestAFollowerCatchesUpUnderSaturatingLoad(t *testing.T) {
	snapshots := func(c *Config) { c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 4, 2, 3*time.Second }
	for _, nodes := range []int{3, 5} {
		for by, change := range map[string]func(*Config){"log": func(*Config) {}, "snapshot": snapshots} {
			t.Run(fmt.Sprint(nodes, " nodes by ", by), func(t *testing.T) {
				if nodes > 3 {
					testrun.FullOnly(t)
				}
				synctest.Test(t, func(t *testing.T) {
					restartUnderLoad(newCommitteeOfSlowBlocks(t, nodes, func(c *Config) {
						defaultRaft(c)
						change(c)
					}))
				})
			})
		}
	}
}

func restartUnderLoad(c *committee) {
	const outage = 8 * time.Second
	c.prepare = func(_ int, n *Node) { n.replica.host = slowHost{n.replica.host} }
	leads := c.startAll().leader()
	leader, away := c.members[leads], c.other(leads)
	c.stop(away)
	defer c.awaitAgreement() // a leader that stops with unapplied entries leaves a goroutine in the bubble
	defer c.saturate(leader)()
	sleepInBubble(outage)

	began, before := time.Now(), leader.View().Commands()
	follower := c.start(away)
	for follower.Ready() != nil || follower.View().Now()+cosigningLag.Milliseconds() < leader.View().Now() {
		if time.Since(began) > 4*outage {
			c.t.Fatalf("the follower is at entry %d of %d", follower.View().Number(), leader.View().Number())
		}
		sleepInBubble(time.Second)
	}
	worked := time.Duration(leader.View().Commands()-before) * commandCost
	if worked < time.Since(began)*2/5 {
		c.t.Errorf("the leader has worked for %v of %v", worked, time.Since(began))
	}
	c.eventuallyIn(outage, "the follower cosigns", func() error {
		if signers := leader.finality.newest().Cosigners; len(signers) < len(c.members) {
			return fmt.Errorf("the newest checkpoint is signed by %v", signers)
		}
		return nil
	})
}

func TestOnlyASaturatedLeaderRests(t *testing.T) {
	const step, steps = 10 * time.Millisecond, 1_000
	for name, c := range map[string]struct {
		load    time.Duration // in each step
		granted bool
		percent int
	}{
		"saturated":        {step, true, 50},
		"half loaded":      {step / 2, true, 0},
		"nobody is behind": {step, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pacer
			var busy time.Duration
			rested := 0
			for range steps {
				if p.delay(1, 1, busy, func() bool { return c.granted }) > 0 {
					rested++
				} else {
					busy += c.load
				}
				sleepInBubble(step)
			}
			if got := 100 * rested / steps; got != c.percent {
				t.Errorf("%s: the leader rests for %d %% of the time", name, got)
			}
		})
	}
}

// The leader is ready to rest in each second of an hour.
func TestRestsForAPeerAreBounded(t *testing.T) {
	const hour, replicatedMs = 3_600, 1_000_000
	const once = maxRests + int(maxCatchUp/restRegained) - 1
	lagging, current := Status{ReceiptsReady: true}, Status{ReceiptsReady: true, Now: replicatedMs}
	for name, c := range map[string]struct {
		status       Status
		from, until  int // the seconds in which it reports
		restartEvery int
		want         int
	}{
		"slow, and never away":  {lagging, 0, hour, hour, 0},
		"back and up to date":   {current, 5, hour, hour, 0},
		"back and slow":         {lagging, 5, hour, hour, once},
		"back without journal":  {Status{Now: replicatedMs}, 5, hour, hour, once},
		"back and dead again":   {lagging, 5, 6, hour, int(FreshStatus / time.Second)},
		"restarted quickly":     {lagging, 0, hour, hour / 2, once},
		"restarts all the time": {lagging, 0, hour, 2, maxRests + int(time.Hour/restRegained) - 1},
	} {
		m := newPeerMonitor(defaultRaftTimeout, func() int { return 1 }, func(string) bool { return true })
		rests := 0
		for second := c.from; second < hour; second++ {
			now := m.started.Add(time.Duration(second) * time.Second)
			if second < c.until {
				c.status.Entry = uint64(second % c.restartEvery)
				m.record("a", c.status, now)
			}
			if m.grantRest(replicatedMs, now) {
				rests++
			}
		}
		if rests != c.want {
			t.Errorf("%s: %d rests, want %d", name, rests, c.want)
		}
	}
}
