package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
)

// Old leaves of a survivor are not replayed, but their damage must refuse the start. Its hashes are corrected, and
// its index is not needed.
func TestCorruptSurvivorIsNoSource(t *testing.T) {
	const (
		leaves = 1<<14 + 1 // one sealed segment
		rows   = 1<<16 + 1 // one run
	)
	whole := t.TempDir()
	synctest.Test(t, func(t *testing.T) { fillJournal(t, whole, leaves, rows) })
	for file, refused := range map[string]bool{"leaves/0000000000.sealed": true, "hashes": false, "index/*.run": false} {
		dir := t.TempDir()
		mustSucceed(t, os.CopyFS(dir, os.DirFS(whole)))
		paths, err := filepath.Glob(filepath.Join(dir, file))
		if err != nil || len(paths) != 1 {
			t.Fatalf("%s: %v, %v", file, paths, err)
		}
		flip(t, paths[0], 200)
		j, err := journal.OpenForNode(dir, journal.NodeOptions{})
		mustSucceed(t, err)
		if j.Verify(nil) == nil {
			t.Fatalf("%s is not corrupt", file)
		}
		if err := verifyLeaves(j, noProgress); (err != nil) != refused {
			t.Errorf("%s: %v", file, err)
		}
		if err := j.Verify(nil); (err != nil) != refused {
			t.Errorf("%s, afterwards: %v", file, err)
		}
		mustSucceed(t, j.Close())
	}
}

func fillJournal(t *testing.T, dir string, leaves, rows uint64) {
	t.Helper()
	j, err := journal.Open(dir)
	mustSucceed(t, err)
	records, hashes := make([][]byte, leaves), make([]tlog.Hash, leaves)
	for i := range records {
		records[i] = fmt.Append(nil, "leaf ", i)
		hashes[i] = tlog.RecordHash(records[i])
	}
	mustSucceed(t, j.Append(0, records, hashes))
	for i := range rows {
		mustSucceed(t, j.Put(journal.IndexKey('x', fmt.Append(nil, i)), i))
	}
	synctest.Wait()
	mustSucceed(t, j.Sync())
	synctest.Wait() // the segment is sealed
	mustSucceed(t, j.Close())
}

func TestRefusalOfASurvivorNamesTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := lostCommittee(t)
		file := filepath.Join(dataDir(c.nodeDir(0)).journal(), "leaves", "0000000000.plain")
		flip(t, file, 40)
		s, err := OpenSurvivor(c.nodeDir(0), t.TempDir())
		mustSucceed(t, err)
		_, err = s.Replay(c.nodeDir(0), c.genesis, noProgress)
		if err == nil || !strings.Contains(err.Error(), file) || !strings.HasSuffix(err.Error(), "use another node, or a backup") {
			t.Errorf("got %v", err)
		}
		mustSucceed(t, s.Close())
	})
}
