//go:build unix

package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// logInFiles writes a log with one decision in each file, and returns its directory. Older files get later times, as after a copy.
func logInFiles(t *testing.T, first, last uint64) string {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "decisions")
	d, _ := open(t, path, LogOptions{Files: 20})
	for n := first; n <= last; n++ {
		if n > first {
			if err := d.rotate(); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.append([]Decision{someDecision(n)}); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Unix(int64(1000-n), 0)); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTheRunbookJoinsTwoLogsInOrder(t *testing.T) {
	page, err := os.ReadFile("../../runbooks/oracle-agent.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile("(?s)`(mkdir new .*?)`.*?`([^`]*>> decisions)`").FindSubmatch(page)
	if commands == nil {
		t.Fatal("the runbook lacks the commands that restore a log")
	}
	for _, last := range []uint64{4, 15} { // a new log of one file, and one whose numbers have two digits
		old, dir := logInFiles(t, 1, 3), logInFiles(t, 4, last)
		steps := exec.Command("sh", "-ec", string(commands[1])+"\ncp \"$0\"/* .\n"+string(commands[2]), old)
		steps.Dir = dir
		if out, err := steps.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		var want []api.Uint64
		for n := range last {
			want = append(want, api.Uint64(n+1))
		}
		if got := numbersIn(t, filepath.Join(dir, "decisions")); !slices.Equal(got, want) {
			t.Errorf("the joined log has the votes %v, want 1 to %d", got, last)
		}
	}
}
