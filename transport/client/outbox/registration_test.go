package outbox

import (
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// measurementOf returns a measurement of a meter with any name.
func measurementOf(meter string, minute int) Measurement {
	m := measurement(0, minute)
	m.Meter = meter
	return m
}

// runFor runs the outbox and the cluster for some seconds.
func (p *process) runFor(seconds int, eachSecond func(second int)) {
	for second := range seconds {
		eachSecond(second)
		<-time.After(time.Second)
		p.c.tick()
		p.c.attest()
		synctest.Wait()
	}
}

func (p *process) status(m Measurement) Status {
	p.t.Helper()
	status, ok, err := p.box.Status(m.Meter, m.MeasuredAt)
	if !ok || err != nil {
		p.t.Fatalf("%s is missing: %v", m.Meter, err)
	}
	return status
}

func startProcess(t *testing.T, c *committee) *process {
	p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
	p.start(configFor(t, c))
	return p
}

// A gateway measures before its meters are registered. Other meters do not wait for that, wherever
// their names stand, and no measurement is lost.
func TestUnregisteredMetersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startProcess(t, newCommittee(t, 2))
		unregistered := []Measurement{measurementOf("a-first", 0), measurementOf("z-last", 0)}
		registered := []Measurement{measurement(0, 0), measurement(1, 0)}
		if err := p.box.Store(append(unregistered, registered...)...); err != nil {
			t.Fatal(err)
		}
		p.runFor(5, func(int) {})
		for _, m := range registered {
			if status := p.status(m); status.Stage.rank() == 0 || status.Signed != 1 {
				t.Errorf("a registered meter: %+v", status)
			}
		}
		for _, m := range unregistered {
			if status := p.status(m); status.Stage.rank() != 0 || status.Code != "MeterMismatch" {
				t.Errorf("an unregistered meter: %+v", status)
			}
		}
		p.runFor(600, func(int) {})
		p.c.register("a-first", "z-last")
		p.runFor(300, func(int) {})
		for _, m := range unregistered {
			if status := p.status(m); status.Stage != Baseline {
				t.Errorf("a meter that was registered later: %+v", status)
			}
		}
		p.end()
	})
}

// Some meters are never registered, and each measures at another time. Their commands wait for an
// outcome, but there are few of them, and they do not delay the other meters.
func TestRefusedCommandsAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const unregistered = 3 * maxCommands
		p := startProcess(t, newCommittee(t, 2))
		if err := p.box.Store(measurement(0, 0)); err != nil {
			t.Fatal(err)
		}
		p.runFor(5, func(int) {})
		var waiting []Measurement
		added := measurement(1, 0)
		p.runFor(900, func(second int) {
			if second < unregistered {
				if err := p.box.Store(measurementOf(meterOf(100+second), 0)); err != nil {
					t.Fatal(err)
				}
			}
			if second == 100 {
				if err := p.box.Store(added); err != nil {
					t.Fatal(err)
				}
			}
			if second == 100+int((defaultTTL+longestPause)/time.Second)+10 && p.status(added).Stage.rank() == 0 {
				t.Errorf("a new meter among them waits: %+v", p.status(added))
			}
			if second%30 == 10 {
				m := measurement(0, 0)
				m.MeasuredAt, m.Register = m.MeasuredAt.Add(time.Duration(second)*time.Second), 1000+uint64(second)
				waiting = append(waiting, m)
				if err := p.box.Store(m); err != nil {
					t.Fatal(err)
				}
			}
			if n := len(waiting); n > 0 && second%30 == 15 && p.status(waiting[n-1]).Stage.rank() == 0 {
				t.Errorf("second %d: a registered meter waits: %+v", second, p.status(waiting[n-1]))
			}
			err := p.box.db.View(func(tx *bbolt.Tx) error {
				if n := tx.Bucket(bucketCommands).Stats().KeyN; n > maxCommands {
					t.Errorf("second %d: %d commands wait for their outcome", second, n)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		})
		p.end()
	})
}

// One node claims that a reading was refused. The outbox neither drops it nor signs it again.
func TestOneNodeCannotRefuse(t *testing.T) {
	box := mustOpen(t, configFor(t, newCommittee(t, 1)))
	m := measurement(0, 0)
	if err := box.Store(m); err != nil {
		t.Fatal(err)
	}
	s, err := box.pick("")
	if err != nil {
		t.Fatal(err)
	}
	c, err := box.sign(s.fresh, s.lane, 1)
	if err != nil {
		t.Fatal(err)
	}
	id := c.id.String()
	for _, o := range []api.Outcome{
		{ID: id, Code: "TimestampSkew"},
		{ID: id, Accepted: true, Refused: []api.RefusedReadings{{Code: "SettlementConflict", Reason: "duplicate", Positions: []int{0}}}},
	} {
		if err := box.applyEvents(nil, []api.Event{{Kind: api.EventOutcome, Leaf: 1, Outcome: &o}}); err != nil {
			t.Fatal(err)
		}
	}
	lie := client.Result{Outcome: api.Outcome{ID: id, Code: "TimestampSkew"}, Err: &client.Refused{Code: "TimestampSkew", Logged: true, Unconfirmed: true}}
	if _, err := box.recordResults(t.Context(), nil, []*sentCommand{c}, []client.Result{lie}); err != nil {
		t.Fatal(err)
	}
	if status, _, err := box.Status(m.Meter, m.MeasuredAt); err != nil || status.Stage != Sent || status.ID != id {
		t.Errorf("%+v, %v", status, err)
	}
}
