//go:build system

package outbox

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Every stored measurement is accepted or refused exactly once, and the outbox learns the result,
// although the program crashes, the disk is lost, the clock is wrong and messages are lost.
func TestSystemCrashAtEveryStep(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { crash(t, uint64(seed)) }) })
	}
}

var seeds = flag.Int("seeds", testrun.Size(2, 10), "lives of a gateway that TestSystemCrashAtEveryStep goes through")

func crash(t *testing.T, seed uint64) {
	l := &life{
		t: t, c: newCommittee(t, 3), random: rand.New(rand.NewPCG(seed, 1)), path: filepath.Join(t.TempDir(), "outbox"),
		stored: map[string]Measurement{},
	}
	base := time.Now().Add(-time.Hour)
	lost := false
	for range 6 {
		ahead := []time.Duration{0, 0, 20 * time.Minute, -20 * time.Minute}[l.random.IntN(4)]
		p := l.begin(1+l.random.IntN(25), ahead)
		for range 1 + l.random.IntN(4) {
			p.measure(base)
			l.simulate(1 + l.random.IntN(90))
		}
		p.end()
		if l.random.IntN(6) == 0 {
			l.path, lost = l.next(), true // the disk is lost
			again := l.begin(0, 0)
			for _, m := range l.stored {
				if err := again.box.Store(m); err != nil {
					t.Fatal(err)
				}
			}
			again.end()
		}
	}
	p := l.begin(0, 0)
	l.simulate(900)
	l.verify(p, lost)
	p.end()
}

// begin starts the program on the current disk. It crashes after the given number of steps.
func (l *life) begin(crashAfter int, ahead time.Duration) *process {
	l.t.Helper()
	p := &process{life: l, left: crashAfter, ended: make(chan error, 1)}
	p.start(Config{
		Path: l.path, Cluster: &link{committee: l.c, clockAhead: ahead, onStep: p.step}, Signer: l.c.signer("sunny"), Provider: "sunny",
		OnChange: func(Status) { _ = p.step("changed") },
	})
	return p
}

// step counts the program's interactions with its surroundings. At the last one it copies the disk
// and so discards all later work of the program.
func (p *process) step(where string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return errCrashed
	}
	if p.left > 0 {
		if p.left--; p.left == 0 {
			p.dead = true
			p.image = p.next()
			if err := p.box.db.View(func(tx *bbolt.Tx) error { return tx.CopyFile(p.image, 0o600) }); err != nil {
				p.t.Fatal(err)
			}
			p.cancel()
			return fmt.Errorf("%w at %s", errCrashed, where)
		}
	}
	return nil
}

var errCrashed = errors.New("crashed")

// measure stores some measurements, of which some were stored before.
func (p *process) measure(base time.Time) {
	p.t.Helper()
	p.mu.Lock()
	dead := p.dead
	p.mu.Unlock()
	if dead {
		return
	}
	var ms []Measurement
	for range 1 + p.random.IntN(3) {
		meter, n := p.random.IntN(3), p.random.IntN(12)
		ms = append(ms, Measurement{
			Market: energy, Meter: meterOf(meter), Register: 1000 + uint64(n)*10,
			MeasuredAt: base.Add(time.Duration(n) * time.Minute), ClockSync: "ntp", MeterStatus: "ok",
		})
	}
	if err := p.box.Store(ms...); err != nil {
		p.t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return // the disk may have been copied before Store
	}
	for _, m := range ms {
		p.stored[fmt.Sprintf("%s %d", m.Meter, m.MeasuredAt.UnixMilli())] = m
	}
}

// simulate runs the cluster for some seconds, with an attestation now and then.
func (l *life) simulate(seconds int) {
	for range seconds {
		<-time.After(time.Second)
		l.c.tick()
		if l.random.IntN(3) == 0 {
			l.c.attest()
		}
		synctest.Wait()
	}
}

func (l *life) verify(p *process, lost bool) {
	l.c.mu.Lock()
	accepted, credited := l.c.accepted, l.c.credited
	l.c.mu.Unlock()
	for moment, times := range accepted {
		// A gateway that has lost its disk cannot know that a reading was rejected before.
		if times != 1 && !lost || credited[moment] > 1 {
			l.t.Errorf("%s was accepted %d times and credited %d times", moment, times, credited[moment])
		}
	}
	seen := 0
	for status, err := range p.box.Statuses("", time.Time{}) {
		if err != nil {
			l.t.Fatal(err)
		}
		seen++
		moment := fmt.Sprintf("%s %d", status.Meter, status.MeasuredAt.UnixMilli())
		switch {
		case !status.Stage.last() || !status.Final:
			l.t.Errorf("%s is not final: %+v", moment, status)
		case status.Stage == Refused && status.Code != "SettlementConflict":
			l.t.Errorf("%s: %+v", moment, status)
		case status.Stage != Refused && accepted[moment] == 0:
			l.t.Errorf("%s is %s and was never accepted", moment, status.Stage)
		case (status.Stage == Paid || status.Stage == Baseline) && credited[moment] != 1:
			l.t.Errorf("%s is %s and was credited %d times", moment, status.Stage, credited[moment])
		case status.Stage == Refused && accepted[moment] > 0 && !lost:
			l.t.Errorf("%s was accepted, but its status is %+v", moment, status)
		}
		if (status.Stage == Paid) != (status.Settlement > 0 && status.Stage != Settled) {
			l.t.Errorf("%s: %+v", moment, status)
		}
	}
	for moment := range l.stored {
		meter, at := "", int64(0)
		if _, err := fmt.Sscan(moment, &meter, &at); err != nil {
			l.t.Fatal(err)
		}
		if _, ok, err := p.box.Status(meter, time.UnixMilli(at)); err != nil || !ok {
			l.t.Errorf("%s was stored and is missing: %v", moment, err)
		}
	}
	if seen == 0 {
		l.t.Error("nothing was stored")
	}
}
