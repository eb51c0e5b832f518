//go:build system

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
)

// replay applies a copy of a released journal again, and returns how the result differs from audit.json.
func replay(t *testing.T, dir string) []string {
	t.Helper()
	want := decode(t, read(t, dir, "audit.json")).(map[string]any)
	if want["root"] == nil || want["digest"] == nil || want["clean"] != true {
		t.Fatalf("%s/audit.json is not the result of a clean audit", dir)
	}
	got, err := output(command(dir, rig.Program(), "audit", "--json", "--genesis", "genesis.json", "--journal", "journal"))
	if err != nil {
		return []string{err.Error()}
	}
	return changedFacts("audit", want, decode(t, []byte(got)))
}

func copyJournal(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(journalOf(commit))))
	return dir
}

// Released rules are frozen: each entry leads to the same receipts, and all lead to the same state.
func TestJournals(t *testing.T) {
	t.Parallel()
	commits := compatibleReleases(t)
	if len(commits) == 0 {
		t.Fatal("there is no journal")
	}
	for _, commit := range commits {
		for _, change := range replay(t, copyJournal(t, commit)) {
			t.Errorf("today's rules differ from those of %s. Put the change into the next rules (docs/dev/extending.md):\n%s", commit, change)
		}
	}
}

func TestChangedJournalsAreNoticed(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(data []byte) []byte{
		"journal/leaves/0000000000.plain": func(data []byte) []byte {
			data[len(data)/2] ^= 1
			return data
		},
		"audit.json": func(data []byte) []byte {
			result := decode(t, data).(map[string]any)
			result["digest"] = "00"
			return encode(result)
		},
	} {
		dir := copyJournal(t, "dbe36273")
		write(t, filepath.Join(dir, name), change(read(t, dir, name)))
		if len(replay(t, dir)) == 0 {
			t.Errorf("a change of %s was not noticed", name)
		}
	}
}

// A rule that no command in the journal reaches could change unnoticed.
func TestFirstJournalHasEveryCommand(t *testing.T) {
	// The values are the last tag of a command with one signature, and of one with several.
	firstWithTheirRules := map[string]struct{ single, threshold fsm.Type }{
		"dbe36273": {fsm.TypeAgree, fsm.TypeSetWitnesses},
		"93d27a25": {fsm.TypeAgree, fsm.TypeSetBudget},
		"237af0df": {fsm.TypeAgree, fsm.TypeCorrect},
		"7f77fd8e": {fsm.TypeAttestPrices, fsm.TypeSetPrices},
	}
	for commit, last := range firstWithTheirRules {
		j, err := journal.OpenReadOnly(filepath.Join(copyJournal(t, commit), "journal"))
		must(t, err)
		found := map[fsm.Type]bool{}
		must(t, j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
			if leaf[0] == fsm.LeafCommand {
				found[fsm.FrameType(leaf[1:])] = true
			}
			return nil
		}))
		must(t, j.Close())
		for tag := fsm.TypeSubmitReading; tag <= last.threshold; tag++ {
			if exists := tag <= last.single || tag >= fsm.TypeRegisterPrincipal; exists && !found[tag] {
				t.Errorf("the journal of %s has no command %v", commit, tag)
			}
		}
	}
}
