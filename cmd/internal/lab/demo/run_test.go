//go:build system

package demo

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// quiet is progress that goes to the test's log.
type quiet struct{ t *testing.T }

func (q quiet) Printf(format string, args ...any) { q.t.Logf(format, args...) }
func (q quiet) Command(line string)               { q.t.Log(line) }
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
func TestSystemDemoHolds(t *testing.T) {
	t.Parallel()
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
	if want := s.Meters * (1 + 7); s.Readings.Accepted != want {
		t.Errorf("%d readings were accepted, want %d: a baseline and seven more of each meter", s.Readings.Accepted, want)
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
	if m := s.Series; m.Settled == 0 || m.Gross == "0" || m.Gaps != 1 || m.Readings < uint64(10*m.Settled) {
		t.Errorf("the market with a series must settle many readings at once, and have one gap: %+v", m)
	}
	if s.Releases != s.Settlements {
		t.Errorf("%d of %d settlements were released", s.Releases, s.Settlements)
	}
	if _, err := Run(context.Background(), Config{Dir: dir, For: 3 * time.Second, PV: 1, Progress: quiet{t}}); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("a second run in the same directory: %v", err)
	}
}
