package outbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func measurement(meter, minute int) Measurement {
	return Measurement{
		Market: energy, Meter: meterOf(meter), Register: 1000 + uint64(minute),
		MeasuredAt: time.Now().Add(-time.Hour).Truncate(time.Hour).Add(time.Duration(minute) * time.Minute),
	}
}

func configFor(t testing.TB, c *committee) Config {
	return Config{
		Path: filepath.Join(t.TempDir(), "outbox"), Cluster: &link{committee: c, onStep: func(string) error { return nil }},
		Signer: c.signer("sunny"), Provider: "sunny",
	}
}

func mustOpen(t testing.TB, c Config) *Outbox {
	t.Helper()
	box, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { box.Close() })
	return box
}

func TestStoreRefuses(t *testing.T) {
	box := mustOpen(t, configFor(t, newCommittee(t, 1)))
	good := measurement(0, 1)
	if err := box.Store(good, good); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*Measurement){
		"no meter":         func(m *Measurement) { m.Meter = "" },
		"a meter of bytes": func(m *Measurement) { m.Meter = "a\x00b" },
		"a long market":    func(m *Measurement) { m.Market = strings.Repeat("m", 65) },
		"no moment":        func(m *Measurement) { m.MeasuredAt = time.Time{} },
	} {
		bad, other := good, measurement(0, 2)
		change(&bad)
		if err := box.Store(other, bad); err == nil {
			t.Errorf("%s: stored", name)
		}
		if _, ok, err := box.Status(other.Meter, other.MeasuredAt); ok || err != nil {
			t.Errorf("%s: another measurement of the same call was stored: %v", name, err)
		}
	}
	other := good
	other.Register++
	var conflict *ConflictError
	if err := box.Store(other); !errors.As(err, &conflict) || conflict.Have.Register != good.Register {
		t.Errorf("another register: %v", err)
	}
}

func TestOpenRefuses(t *testing.T) {
	c := newCommittee(t, 1)
	config := configFor(t, c)
	box := mustOpen(t, config)
	if _, err := Open(config); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Errorf("opened twice: %v", err)
	}
	if err := box.Close(); err != nil {
		t.Fatal(err)
	}
	other := config
	other.Signer, other.Provider = c.signer("city"), "city"
	if _, err := Open(other); err == nil || !strings.Contains(err.Error(), "the outbox belongs to") {
		t.Errorf("opened for another provider: %v", err)
	}
	for name, change := range map[string]func(*Config){
		"no cluster":   func(c *Config) { c.Cluster = nil },
		"no provider":  func(c *Config) { c.Provider = "" },
		"no key":       func(c *Config) { c.Signer = command.Signer{} },
		"no time":      func(c *Config) { c.TTL = time.Millisecond },
		"no directory": func(c *Config) { c.Path = filepath.Join(c.Path, "x", "y") },
	} {
		bad := config
		change(&bad)
		if _, err := Open(bad); err == nil {
			t.Errorf("%s: opened", name)
		}
	}
	if err := os.WriteFile(config.Path, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(config); err == nil {
		t.Error("opened nonsense")
	}
}

// A full outbox drops measurements that are final, the oldest first, and no others.
func TestCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 2)
		config := configFor(t, c)
		config.Capacity = 4
		p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
		p.start(config)
		for minute := range 4 {
			if err := p.box.Store(measurement(0, minute)); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.box.Store(measurement(0, 4)); !errors.Is(err, ErrFull) {
			t.Errorf("a fifth measurement: %v", err)
		}
		for range 60 {
			<-time.After(time.Second)
			c.tick()
			c.attest()
			synctest.Wait()
		}
		if err := p.box.Store(measurement(1, 0), measurement(1, 1)); err != nil {
			t.Errorf("two more after all was paid: %v", err)
		}
		var left []string
		for status, err := range p.box.Statuses("", time.Time{}) {
			if err != nil {
				t.Fatal(err)
			}
			left = append(left, status.Meter)
		}
		if strings.Join(left, " ") != "meter-0 meter-0 meter-1 meter-1" {
			t.Errorf("meters left: %v", left)
		}
		p.end()
	})
}

// After days offline a gateway has more measurements than the market takes of one meter at once.
// They arrive in order, and are not sent in vain all the time.
func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const backlog = 300
		c := newCommittee(t, 2)
		p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
		p.start(configFor(t, c))
		ms := []Measurement{measurement(1, 0)}
		for n := range backlog {
			m := measurement(0, 0)
			m.MeasuredAt, m.Register = m.MeasuredAt.Add(time.Duration(n)*time.Second), 1000+uint64(n)
			ms = append(ms, m)
		}
		if err := p.box.Store(ms...); err != nil {
			t.Fatal(err)
		}
		for range 400 {
			<-time.After(time.Second)
			c.tick()
			c.attest()
			synctest.Wait()
		}
		if len(c.accepted) != backlog+1 || c.refused > 3*backlog {
			t.Errorf("%d of %d measurements were accepted, and readings were refused %d times", len(c.accepted), backlog+1, c.refused)
		}
		for status, err := range p.box.Statuses("", time.Time{}) {
			if err != nil || status.Stage != Paid && status.Stage != Baseline {
				t.Fatalf("%+v, %v", status, err)
			}
		}
		p.end()
	})
}

// The answer to a command can arrive after its accepted readings are paid. They are known as paid
// all the same, also if the command has refused readings.
func TestAnswerAfterPayment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 1)
		run := func(late time.Duration, minutes ...int) map[Stage]int {
			config := configFor(t, c)
			config.Cluster = &link{committee: c, onStep: func(where string) error {
				if where == "answer" {
					<-time.After(late)
				}
				return nil
			}}
			p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
			p.start(config)
			for _, minute := range minutes {
				if err := p.box.Store(measurement(0, minute)); err != nil {
					t.Fatal(err)
				}
			}
			for range 60 {
				<-time.After(time.Second)
				c.tick()
				c.attest()
				synctest.Wait()
			}
			stages := map[Stage]int{}
			for status, err := range p.box.Statuses("", time.Time{}) {
				if err != nil {
					t.Fatal(err)
				}
				stages[status.Stage]++
			}
			p.end()
			return stages
		}
		if stages := run(0, 0, 1, 2); stages[Baseline] != 1 || stages[Paid] != 2 {
			t.Fatalf("with quick answers: %v", stages)
		}
		// Another disk, so the first two are refused as duplicates.
		if stages := run(10*time.Second, 1, 2, 3, 4); stages[Refused] != 2 || stages[Paid] != 2 {
			t.Errorf("with late answers: %v", stages)
		}
	})
}

// A dispute of a settled measurement is seen, also after the rest was paid, until its end is final.
func TestDisputes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 1)
		p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
		config, seen := configFor(t, c), []int(nil)
		config.OnChange = func(s Status) {
			if s.Settlement > 0 && (len(seen) == 0 || seen[len(seen)-1] != s.Disputes) {
				seen = append(seen, s.Disputes)
			}
		}
		p.start(config)
		first, second := measurement(0, 0), measurement(0, 1)
		second.Register = first.Register + 10_000
		if err := p.box.Store(first, second); err != nil {
			t.Fatal(err)
		}
		until := func(what string, ok func(Status) bool) (s Status) {
			t.Helper()
			for range 100 {
				var err error
				if s, _, err = p.box.Status(second.Meter, second.MeasuredAt); err != nil {
					t.Fatal(err)
				}
				if ok(s) {
					return s
				}
				<-time.After(time.Second)
				c.tick()
				c.attest()
				synctest.Wait()
			}
			t.Fatalf("%s: %+v", what, s)
			return s
		}
		s := until("settled", func(s Status) bool { return s.Stage == Settled })
		c.single("city", &fsm.Dispute{Market: energy, Reason: oracle.FalseReading, Disputes: []fsm.DisputedSettlement{{Settlement: s.Settlement, Owed: 4_000}}})
		s = until("paid and disputed", func(s Status) bool { return s.Stage == Paid && s.Final })
		if s.Disputes != 1 || s.Refunded != 0 || s.Done() {
			t.Errorf("while it is disputed: %+v", s)
		}
		c.single("sunny", &fsm.Agree{Market: energy, Disputes: []uint64{1}})
		if s = until("the end", Status.Done); s.Disputes != 0 || s.Refunded != 6_000 || s.Stage != Paid {
			t.Errorf("after the refund: %+v", s)
		}
		if n := c.accepted[fmt.Sprintf("%s %d", second.Meter, second.MeasuredAt.UnixMilli())]; n != 1 || !slices.Equal(seen, []int{0, 1, 0}) {
			t.Errorf("accepted %d times; open disputes %v", n, seen)
		}
		// The next reading shows the refunded units again, so it has two settlements.
		first, second = second, measurement(0, 2)
		second.Register = first.Register + 5_000
		if err := p.box.Store(second); err != nil {
			t.Fatal(err)
		}
		if s = until("the third one being paid", Status.Done); s.Stage != Paid || s.Settlement != 3 {
			t.Errorf("a reading with two settlements: %+v", s)
		}
		p.end()
	})
}
