package transport

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Violations count for 24 hours and up to one more, and the report states since when.
func TestViolationsOfADay(t *testing.T) {
	began := time.UnixMilli(1_764_000_000_000)
	v := newViolations(began)
	at := func(h float64) time.Time { return began.Add(time.Duration(h * float64(time.Hour))) }
	v.add(api.Violation{Principal: "ada"}, envelope.Identity{}, at(0.5))
	v.add(api.Violation{Principal: "ada"}, envelope.Identity{}, at(3))
	v.add(api.Violation{Principal: "ben"}, envelope.Identity{}, at(3.5))
	for _, tt := range []struct {
		now, since float64
		count      api.Uint64
		newest     int
	}{{4, 0, 3, 2}, {24.9, 0, 3, 2}, {25, 1, 2, 2}, {27.9, 3, 2, 2}, {28, 4, 0, 0}, {5_000, 4_976, 0, 0}} {
		got := v.report(at(tt.now), neverEnded)
		if got.Count != tt.count || got.Since != at(tt.since).UnixMilli() || len(got.Newest) != tt.newest {
			t.Errorf("after %v hours: %+v", tt.now, got)
		}
	}
}

// A flood by one principal, or by many, fills no memory and hides nobody.
func TestFloodOfViolations(t *testing.T) {
	now := time.UnixMilli(1_764_000_000_000)
	v := newViolations(now)
	v.add(api.Violation{Principal: "quiet", Command: "veto"}, envelope.Identity{}, now)
	for range 100_000 {
		v.add(api.Violation{Principal: "loud"}, envelope.Identity{}, now.Add(time.Minute))
	}
	got := v.report(now.Add(time.Minute), neverEnded)
	if len(got.Newest) != 2 || got.Newest[0].Count != 100_000 || got.Newest[1].Command != "veto" || got.Newest[1].Count != 1 {
		t.Errorf("%+v", got)
	}
	for i := range 2 * maxViolators {
		v.add(api.Violation{Principal: fmt.Sprint("many-", i)}, envelope.Identity{}, now)
	}
	if got = v.report(now, neverEnded); len(v.by) != maxViolators || got.Count != 100_001+2*maxViolators || len(got.Newest) != shownNewest {
		t.Errorf("%d principals have a count, %d of %d are shown", len(v.by), len(got.Newest), got.Count)
	}
	later := now.Add(48 * time.Hour)
	v.add(api.Violation{Principal: "later"}, envelope.Identity{}, later)
	if got = v.report(later, neverEnded); len(v.by) != 1 || got.Count != 1 || got.Newest[0].Principal != "later" {
		t.Errorf("two days later: %+v", got)
	}
}

func neverEnded(envelope.KeyID) bool { return false }

// A read does not hide the commands before it. They count until their key has ended.
func TestCommandsAmongViolations(t *testing.T) {
	now, stolen := time.Now(), envelope.KeyID{1}
	v := newViolations(now)
	v.add(api.Violation{Principal: "eve", Key: stolen.String()}, envelope.Identity{1}, now)
	v.add(api.Violation{Principal: "eve", Key: envelope.KeyID{2}.String()}, envelope.Identity{}, now)
	v.add(api.Violation{Principal: "ada"}, envelope.Identity{}, now.Add(time.Minute))
	got := v.report(now, func(id envelope.KeyID) bool { return id == stolen }).Newest
	if got[0].Principal != "eve" || got[0].Count != 2 || got[0].Commands != 1 || !got[0].Ended || got[1].Commands > 0 || got[1].Ended {
		t.Errorf("%+v", got)
	}
}

// The counts continue in the next process, and still end after a day, also if its clock was set back.
func TestViolationsAfterARestart(t *testing.T) {
	began := time.UnixMilli(1_800_000_000_000)
	valid := func(envelope.KeyID) bool { return false }
	before := newViolations(began)
	before.add(api.Violation{Principal: "eve", Key: envelope.KeyID{1}.String()}, envelope.Identity{1}, began.Add(5*time.Hour))
	stored, err := json.Marshal(before.saved())
	if err != nil {
		t.Fatal(err)
	}
	for _, start := range []time.Time{began.Add(6 * time.Hour), began.Add(-1_000 * time.Hour)} {
		var saved savedViolations
		if err := json.Unmarshal(stored, &saved); err != nil {
			t.Fatal(err)
		}
		v := newViolations(start)
		v.restore(saved)
		v.add(api.Violation{Principal: "eve"}, envelope.Identity{1}, start) // resent
		got := v.report(start, func(id envelope.KeyID) bool { return id == envelope.KeyID{1} })
		if got.Count != 1 || len(got.Newest) != 1 || got.Newest[0].Commands != 1 || !got.Newest[0].Ended {
			t.Errorf("at %s: %+v", start, got)
		}
		if got := v.report(start.Add(25*time.Hour), valid); got.Count != 0 || len(got.Newest) != 0 {
			t.Errorf("a day after %s: %+v", start, got)
		}
	}
}

// A flood causes two writes an hour: for the first read and the first command.
func TestFewViolationsAreSavedAtOnce(t *testing.T) {
	now := time.Now()
	v, writes := newViolations(now), 0
	for i := range 120 {
		if v.add(api.Violation{Principal: "eve"}, envelope.Identity{byte(i % 3)}, now.Add(time.Duration(i)*time.Minute)) {
			writes++
		}
	}
	if writes != 4 {
		t.Errorf("%d writes in two hours", writes)
	}
}
