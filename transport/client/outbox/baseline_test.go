package outbox

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const shortExpiry = 10 // blocks

// newMeter is a gateway whose meter has sent three readings, of which no oracle has seen any.
// The meter counts one unit in a minute.
type newMeter struct {
	*process
	config  Config
	first   Measurement
	offline atomic.Bool
}

func startNewMeter(t *testing.T, maxAge time.Duration) *newMeter {
	c := newCommittee(t, 1, func(m *genesis.Market) {
		m.ExpiryBlocks, m.MaxReadingAgeMs = shortExpiry, maxAge.Milliseconds()
	})
	n := &newMeter{config: configFor(t, c), first: measurement(0, 0)}
	n.process = &process{life: &life{t: t, c: c}, ended: make(chan error, 1)}
	n.config.Cluster = &link{committee: c, onStep: n.step}
	n.start(n.config)
	n.store(0, 10, 20)
	return n
}

// step makes events slower than requests, as they are while a stream connects.
func (n *newMeter) step(where string) error {
	if where == "event" {
		<-time.After(100 * time.Millisecond)
	} else if n.offline.Load() {
		return client.ErrUnavailable
	}
	return nil
}

func (n *newMeter) store(minutes ...int) {
	for _, minute := range minutes {
		if err := n.box.Store(measurement(0, minute)); err != nil {
			n.t.Fatal(err)
		}
	}
	synctest.Wait()
}

// expire runs the cluster without its oracle until the open readings have expired.
func (n *newMeter) expire() {
	n.c.attested = n.c.m.View().Oracle().LastNumber(energy)
	for range shortExpiry + 3 {
		<-time.After(time.Second)
		n.c.tick()
		synctest.Wait()
	}
}

// wantCredited sends the reading of minute 50, starts the oracle, and checks the settled units.
func (n *newMeter) wantCredited(want uint64) {
	n.t.Helper()
	n.store(50)
	n.c.attest()
	n.runFor(30, func(int) {})
	n.end()
	var got uint64
	for _, e := range n.c.events {
		if e.Kind != fsm.KindSettlement {
			continue
		}
		content, err := receipt.Parse(e.Receipt)
		if err != nil {
			n.t.Fatal(err)
		}
		got += content.Body.(*fsm.SettlementReceipt).Delta
	}
	if got != want {
		n.t.Errorf("%d units were credited, want %d", got, want)
	}
}

func TestFirstReadingIsResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, 24*time.Hour)
		n.expire()
		n.store(30)
		if later := n.status(measurement(0, 30)); later.Stage != Accepted {
			t.Errorf("a later reading is held back: %+v", later)
		}
		n.expire()
		if second := n.status(measurement(0, 10)); second.Signed != 1 {
			t.Errorf("the second reading was sent again: %+v", second)
		}
		n.wantCredited(50)
	})
}

func TestFirstReadingIsTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, time.Hour+5*time.Second)
		n.expire()
		if first := n.status(n.first); first.Stage != Refused || first.Reason != "too_old" {
			t.Errorf("%+v", first)
		}
		n.wantCredited(40)
	})
}

func TestFirstReadingExpiresWhileStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, 24*time.Hour)
		n.end()
		n.expire()
		n.start(n.config)
		n.wantCredited(50)
	})
}

func TestFirstReadingIsResentAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, 24*time.Hour)
		n.offline.Store(true)
		n.expire()
		n.end()
		n.offline.Store(false)
		n.start(n.config)
		n.wantCredited(50)
	})
}

// Earlier releases left an expired first reading in its last stage.
func TestFirstReadingOfAnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, 24*time.Hour)
		err := n.box.db.Update(func(tx *bbolt.Tx) error {
			file := table{tx}
			r, err := file.get(recordKey(n.first.Meter, n.first.MeasuredAt))
			if err != nil {
				return err
			}
			return change(file.put).apply(func(r *record) { r.Stage, r.Final = QuorumFailed, true }, r)
		})
		if err != nil {
			t.Fatal(err)
		}
		n.end()
		n.expire()
		n.start(n.config)
		n.wantCredited(50)
	})
}

func TestNothingIsResentAfterTheFirstReadingCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNewMeter(t, 24*time.Hour)
		n.c.attest()
		n.store(30)
		n.expire()
		if expired := n.status(measurement(0, 30)); expired.Stage != QuorumFailed {
			t.Errorf("%+v", expired)
		}
		n.wantCredited(50)
	})
}
