package transport

import (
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
