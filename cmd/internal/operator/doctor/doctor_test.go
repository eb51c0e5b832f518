package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// keyDir returns a directory with key files as node init creates them.
func keyDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "keys"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"node.key", "cosigner.key", "sealing.key"} {
		if err := os.WriteFile(filepath.Join(dir, "keys", name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestPermissions(t *testing.T) {
	for _, c := range []struct {
		path string
		mode os.FileMode
		want State
	}{
		{".", 0o700, OK},
		{".", 0o755, OK},
		{".", 0o775, Warn},
		{"keys", 0o770, Warn}, // the node removes group rights from its own files
		{"keys", 0o755, Fail},
		{"keys/node.key", 0o400, OK},
		{"keys/node.key", 0o660, Warn},
		{"keys/cosigner.key", 0o604, Fail},
		{"keys/sealing.key", 0o664, Fail},
	} {
		dir := keyDir(t)
		path := filepath.Join(dir, c.path)
		if err := os.Chmod(path, c.mode); err != nil {
			t.Fatal(err)
		}
		var r Report
		r.permissions(Config{Dir: dir, User: access.Current()})
		if r.Worst() != c.want {
			t.Errorf("%s with %04o: %s, want %s: %+v", c.path, c.mode, r.Worst(), c.want, r.Findings)
		}
		for _, f := range r.Findings {
			if (f.State == OK) != (f.Do == "") {
				t.Errorf("%s: %q says what to do: %q", c.path, f.Seen, f.Do)
			}
			if f.State != OK && !strings.Contains(f.Do, "chmod") {
				t.Errorf("%s: to do: %q", c.path, f.Do)
			}
		}
	}
}

func TestExposedTLSKeyIsAWarning(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key.pem")
	if err := errors.Join(os.WriteFile(key, nil, 0o600), os.Chmod(key, 0o644)); err != nil {
		t.Fatal(err)
	}
	var r Report
	r.permissions(Config{Dir: keyDir(t), User: access.Current(), TLSKey: key})
	if r.Worst() != Warn || !strings.Contains(r.Findings[len(r.Findings)-1].Seen, "key.pem has mode 0644") {
		t.Errorf("%+v", r.Findings)
	}
}

func TestKeysWithoutAPassphraseAreNotedInProduction(t *testing.T) {
	for _, c := range []struct {
		profile     string
		unencrypted bool
		want        State
	}{
		{genesis.ProfileProduction, true, Warn},
		{genesis.ProfileProduction, false, OK},
		{genesis.ProfileTrial, true, OK},
	} {
		var r Report
		g := &genesis.Signed{}
		g.Profile = c.profile
		r.passphrase(Opening{Dir: &nodedir.Dir{Path: "n1", Unencrypted: c.unencrypted}, Genesis: g})
		if r.Worst() != c.want || (c.want == Warn && !strings.Contains(r.Findings[0].Do, "tallyvault key set-passphrase --dir n1")) {
			t.Errorf("%+v: %+v", c, r.Findings)
		}
	}
}

func TestClock(t *testing.T) {
	for _, c := range []struct {
		ahead time.Duration
		want  State
	}{
		{0, OK},
		{2500 * time.Millisecond, OK}, // within the measuring error
		{-2500 * time.Millisecond, OK},
		{2700 * time.Millisecond, Warn},
		{-11 * time.Second, Warn},
		{13 * time.Second, Fail},
		{-time.Hour, Fail},
	} {
		e := &examination{Report: &Report{}}
		e.clock("node-b", c.ahead, 600*time.Millisecond)
		if e.Worst() != c.want {
			t.Errorf("%s: %s, want %s", c.ahead, e.Worst(), c.want)
		}
	}
}

func TestDiskLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	var r Report
	r.disk(dir)
	var checks []string
	for _, f := range r.Findings {
		checks = append(checks, f.Check)
	}
	if got := strings.Join(checks, " "); got != "disk room sync" && got != "disk sync" {
		t.Errorf("examined %s", got)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 0 {
		t.Errorf("left there: %v, %v", left, err)
	}
	r = Report{}
	r.disk(filepath.Join(dir, "nowhere"))
	if r.Worst() != Fail {
		t.Errorf("of no directory: %+v", r.Findings)
	}
}

// The doctor and the conditions of a node agree on a disk.
func TestRoom(t *testing.T) {
	for free, want := range map[uint64]State{15: OK, 14: Warn, 5: Warn, 4: Fail} {
		var r Report
		r.room(diskspace.Space{Free: free << 30, Total: 100 << 30})
		if r.Worst() != want {
			t.Errorf("%d %% free: %+v, want %s", free, r.Findings, want)
		}
	}
}

func TestWorst(t *testing.T) {
	for states, want := range map[string]State{
		"": OK, "ok": OK, "ok warn ok": Warn, "warn fail warn": Fail, "fail ok": Fail,
	} {
		var r Report
		for _, s := range strings.Fields(states) {
			r.Findings = append(r.Findings, Finding{State: State(s)})
		}
		if r.Worst() != want {
			t.Errorf("%q: %s, want %s", states, r.Worst(), want)
		}
	}
}

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		roundTrip, timeout time.Duration
		advised            string // "" if all is well
	}{
		{time.Microsecond, 50 * time.Millisecond, ""},
		{400 * time.Millisecond, time.Second, ""},
		{412 * time.Millisecond, time.Second, ""},
		{425 * time.Millisecond, time.Second, "--raft-timeout 2s"},
		{815 * time.Millisecond, time.Second, "--raft-timeout 2s"},
		{815 * time.Millisecond, 2 * time.Second, ""},
		{600 * time.Millisecond, 2 * time.Second, ""},
		{900 * time.Millisecond, 2 * time.Second, "--raft-timeout 3s"},
		{100 * time.Millisecond, 200 * time.Millisecond, "--raft-timeout 1s"},
	} {
		e := &examination{Report: &Report{}, config: Config{RaftTimeout: c.timeout}}
		e.distance("node-b", c.roundTrip)
		f := e.Findings[0]
		if f.State == Fail || (f.State == OK) != (c.advised == "") || !strings.Contains(f.Do, c.advised) {
			t.Errorf("%s with a timeout of %s: %+v", c.roundTrip, c.timeout, f)
		}
	}
}
