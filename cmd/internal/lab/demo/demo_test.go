package demo

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// quiet is progress that goes to the test's log.
type quiet struct{ t *testing.T }

func (q quiet) Printf(format string, args ...any) { q.t.Logf(format, args...) }
func (q quiet) Show(string)                       {}

// verifyHere verifies in this process, as the demo does in a child.
func verifyHere(policy, dir string) (int, error) {
	text, err := os.ReadFile(policy)
	if err != nil {
		return 0, err
	}
	p, err := proof.ParsePolicy(text)
	if err != nil {
		return 0, err
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.tlog-proof"))
	if err != nil {
		return 0, err
	}
	for i, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return i, err
		}
		if _, err := p.VerifyProof(data); err != nil {
			return i, err
		}
	}
	return len(files), nil
}

// This runs the whole demo once, as short as possible.
func TestDemoHolds(t *testing.T) {
	if testing.Short() {
		t.Skip("runs three nodes")
	}
	dir := t.TempDir()
	s, err := Run(context.Background(), Config{
		Dir: dir, For: 3 * time.Second, Households: 4, PV: 2, Seed: 3, Verify: verifyHere, Progress: quiet{t},
	})
	if err != nil {
		t.Fatal(err)
	}
	if !s.Clean() {
		t.Errorf("a promise of the demo is broken: %+v", s)
	}
	if s.Readings.Accepted != s.Readings.Settled+s.Readings.Baselines+s.Readings.Rejected+s.Readings.Unsettled {
		t.Errorf("readings do not add up: %+v", s.Readings)
	}
	if len(s.Markets) != 4 {
		t.Errorf("markets: %v", s.Markets)
	}
	for noun, m := range s.Markets {
		if m.Settled == 0 || m.Gross == "0" || m.Readings < uint64(m.Settled) {
			t.Errorf("market %s: %+v", noun, m)
		}
	}
	if excluded := s.Markets["energy"].Excluded; strings.Trim(excluded, "0.") == "" {
		t.Errorf("a counter jumped, and the oracles excluded %s kWh", excluded)
	}
	if s.Releases != s.Settlements {
		t.Errorf("%d of %d settlements were released", s.Releases, s.Settlements)
	}
	if _, err := Run(context.Background(), Config{Dir: dir, For: 3 * time.Second, PV: 1, Progress: quiet{t}}); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("a second run in the same directory: %v", err)
	}
}

func TestFilesBecomeMeters(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"a": "0.5", "b": "1.25"} {
		meter, err := c.Meter(name, "")
		if err != nil {
			t.Fatal(err)
		}
		for i := range 8 {
			v := intervals.Value{Line: i + 1, Start: time.Date(2024, 1, 1, i, 0, 0, 0, time.UTC).UnixMilli(), Text: value}
			if err := c.Add(meter, v); err != nil {
				t.Fatal(err)
			}
		}
	}
	file, err := c.Build()
	if err != nil {
		t.Fatal(err)
	}
	meters, err := Config{For: time.Minute, Input: &file}.meters(now)
	if err != nil {
		t.Fatal(err)
	}
	if len(meters) != 2 || len(meters[0].points) != 9 {
		t.Fatalf("%d meters", len(meters))
	}
	if newest := meters[0].points[8].MeasuredAt; newest != now.UnixMilli() {
		t.Errorf("newest reading at %d, want now", newest)
	}
	lie := meters[0].implausible
	if lie == nil || lie.Point.Register-meters[0].points[meters[0].implausibleAt-1].Register != 40*meters[0].capacity {
		t.Errorf("the implausible reading: %+v", lie)
	}
}

func TestConfigIsChecked(t *testing.T) {
	for name, c := range map[string]Config{
		"too short":      {For: time.Second, PV: 1},
		"too long":       {For: 2 * time.Hour, PV: 1},
		"no meters":      {For: time.Minute},
		"too many":       {For: time.Minute, PV: MaxMeters + 1},
		"fewer than":     {For: time.Minute, PV: -1},
		"many in a file": {For: time.Minute, Input: &intervals.File{Series: make([]intervals.Series, MaxMeters+1)}},
	} {
		if _, err := Run(context.Background(), c); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestNightsAreFound(t *testing.T) {
	// At any hour the demo starts, a day of readings includes a night.
	for hour := range 24 {
		now := time.Date(2026, 6, 21, hour, 10, 0, 0, time.UTC)
		meters, err := Config{For: 20 * time.Second, PV: 1, Seed: 1}.meters(now)
		if err != nil {
			t.Fatal(err)
		}
		if meters[0].implausible == nil || !strings.Contains(meters[0].implausible.Reason, "sun is down") {
			t.Errorf("starting at %d:10, no plant has an implausible reading at night", hour)
		}
	}
}
