package outbox

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func nodeOf(name string, place int) genesis.Node {
	return genesis.Node{
		Name: name, NodeKey: publicOf(keyOf(name)), CosignerKey: publicOf(keyOf(name + " cosigner")),
		SealingKey: publicOf(keyOf(name + " sealing")), RecoveryKey: publicOf(keyOf(name + " recovery")),
		PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7000+place), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+place),
	}
}

// logKeyFirst is a random source from which a founding draws the log key of these tests.
func logKeyFirst() io.Reader {
	return io.MultiReader(bytes.NewReader(keyOf("log").Seed()), rand.Reader)
}

// recover lets three new nodes continue in a new era.
func (c *committee) recover() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.m.View()
	cp := proof.Checkpoint{Origin: c.g.Origin(), Size: v.Cut().Size, Root: v.Cut().Root}
	line, err := proof.SignLog(cp.Origin, keyOf("log"), cp)
	if err != nil {
		c.t.Fatal(err)
	}
	var signed []proof.Cosignature
	for _, n := range c.g.Nodes[:2] {
		signed = append(signed, proof.Cosign(c.g.CosignerName(n), keyOf(n.Name+" cosigner"), uint64(time.Now().Unix()), cp))
	}
	plan, err := v.PlanEra(proof.Assemble(cp, line, signed), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	plan.CreatedAt, plan.Reason = time.Now().UnixMilli(), "two disks are lost"
	for i := range 3 {
		plan.Nodes = append(plan.Nodes, nodeOf(fmt.Sprintf("new-%c", 'a'+i), i))
	}
	for _, n := range c.g.Nodes[:2] {
		plan.RecoverySigners = append(plan.RecoverySigners, n.RecoverySigner())
	}
	e, err := genesis.AssembleEra(rand.Reader, plan)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, who := range []string{"new-a", "new-b", "new-c", "node-a recovery", "node-b recovery"} {
		if err := e.Sign(keyOf(who)); err != nil {
			c.t.Fatal(err)
		}
	}
	if _, err := c.m.BeginEra(e); err != nil {
		c.t.Fatal(err)
	}
	c.g, c.cut = c.m.View().Genesis(), nil
}

// After a recovery the cluster refuses the commands that a gateway signed before. The gateway
// then signs its measurements again, and none is lost or counted twice.
func TestNewEra(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 2)
		p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
		config := configFor(t, c)
		reachable := false
		config.Cluster = &link{committee: c, onStep: func(where string) error {
			if where == "request" && !reachable {
				return fmt.Errorf("no network")
			}
			return nil
		}}
		p.start(config)
		for minute := range 6 {
			if err := p.box.Store(measurement(minute%2, minute)); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
			c.tick()
		}
		synctest.Wait()
		c.recover()
		reachable = true
		for range 200 {
			<-time.After(time.Second)
			c.tick()
			c.attest()
			synctest.Wait()
		}
		for status, err := range p.box.Statuses("", time.Time{}) {
			if err != nil || status.Stage != Paid && status.Stage != Baseline {
				t.Errorf("%+v, %v", status, err)
			}
		}
		for reading, times := range c.accepted {
			if times != 1 {
				t.Errorf("%s was accepted %d times", reading, times)
			}
		}
		p.end()
	})
}

// keepOnly loses all entries but the first ones, as if only a backup were left.
func (c *committee) keepOnly(entries int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var err error
	if c.m, err = fsm.New(c.g); err != nil {
		c.t.Fatal(err)
	}
	clear(c.outcomes)
	clear(c.accepted)
	clear(c.credited)
	c.log, c.events, c.final = c.log[:entries], nil, 0
	for _, raw := range c.log {
		c.applyLogged(raw)
	}
}

// The recovery loses measurements that were paid and final, and the later stages of others. The gateway
// sends the first kind again, and in the end each one is credited once.
func TestLostMeasurementsAreSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 2)
		p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
		config := configFor(t, c)
		var down atomic.Bool
		config.Cluster = &link{committee: c, onStep: func(where string) error {
			if where == "request" && down.Load() {
				return errors.New("no network")
			}
			return nil
		}}
		p.start(config)
		store := func(from, to int) {
			for minute := from; minute < to; minute++ {
				if err := p.box.Store(measurement(minute%2, minute)); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		settle := func(when string) {
			for range 100 {
				<-time.After(time.Second)
				c.tick()
				c.attest()
				synctest.Wait()
			}
			for status, err := range p.box.Statuses("", time.Time{}) {
				key := fmt.Sprintf("%s %d", status.Meter, status.MeasuredAt.UnixMilli())
				if err != nil || !status.Done() || status.Stage != Paid && status.Stage != Baseline || c.accepted[key] != 1 {
					t.Errorf("%s: %+v was accepted %d times, %v", when, status, c.accepted[key], err)
				}
			}
		}
		store(0, 4)
		<-time.After(time.Second)
		c.tick()
		c.attest()
		kept, attested := len(c.log), c.attested
		settle("before the backup")
		store(4, 8)
		settle("before the accident")
		down.Store(true)
		c.keepOnly(kept)
		c.recover()
		c.attested = attested
		for c.m.View().Now() < time.Now().Add(-time.Second).UnixMilli() {
			c.tick() // readings expire quickly while the heights catch up
		}
		down.Store(false)
		c.threshold(&fsm.Unpause{Scope: "all"})
		settle("after the recovery")
		p.end()
	})
}

// A measurement that a recovery has opened again is not dropped to make room.
func TestReopenedMeasurementStays(t *testing.T) {
	box, err := Open(configFor(t, newCommittee(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	defer box.Close()
	err = box.update(func(tb table, changed change) error {
		paid := &record{Status: Status{Measurement: measurement(0, 0), Stage: Paid, Final: true, Leaf: 20}, Decided: 10}
		if err := errors.Join(tb.setPosition(20), tb.put(nil, paid), tb.rewind(10, changed)); err != nil {
			return err
		}
		evicted, err := tb.evict()
		if evicted {
			t.Error("it was dropped")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
