package storagewatch

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A node that starts again repeats the reads that failed before, although nobody needs them now.
func TestFailedReadsOutliveARestart(t *testing.T) {
	dir, leaf := t.TempDir(), []byte("the only leaf")
	j, err := journal.Open(filepath.Join(dir, "journal"))
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if err := j.Append(0, [][]byte{leaf}, []tlog.Hash{tlog.RecordHash(leaf)}); err != nil {
		t.Fatal(err)
	}
	segment, list := filepath.Join(dir, "journal", "leaves", "0000000000.plain"), filepath.Join(dir, "unreadable.json")
	whole, err := os.ReadFile(segment)
	if err := errors.Join(err, os.WriteFile(segment, bytes.Replace(whole, []byte("only"), []byte("ONLY"), 1), 0o600)); err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	run := func() []storagefault.Fault {
		r := Reads{Journal: j, Faults: storagefault.New(slog.New(slog.DiscardHandler)), Path: list}
		r.Run(ended, time.Hour)
		j.TakeFailedReads() // the next process has a journal of its own
		return r.Faults.List()
	}
	_, _ = j.Leaf(0)
	for start := range 2 {
		if faults := run(); len(faults) != 1 || faults[0].Part != storagefault.Journal || faults[0].Over {
			t.Errorf("run %d: %+v", start, faults)
		}
	}
	if err := os.WriteFile(segment, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"", "{", `{"reads": [{"kind": "tile"}]}`} {
		if content != "" {
			err = os.WriteFile(list, []byte(content), 0o600)
		}
		faults := run()
		if _, kept := os.Stat(list); err != nil || faults != nil || kept == nil {
			t.Errorf("with a whole journal and the list %q: %+v, %v", content, faults, err)
		}
	}
}

func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Backlog
		for _, c := range []struct {
			name   string
			sample Sample
			due    time.Duration
		}{
			{"few entries", Sample{Applied: 9}, 0},
			{"enough entries", Sample{Applied: 10}, 0},
			{"postponed", Sample{Applied: 50, Records: 1}, time.Minute},
			{"postponed again", Sample{Applied: 90, Records: 2}, 2 * time.Minute},
			{"a snapshot under load", Sample{Applied: 130, Snapshot: 100, Records: 3}, 0},
			{"fetching leaves", Sample{Applied: 140, Snapshot: 100, Records: 4, CatchingUp: true}, 0},
			{"no peer sends leaves", Sample{Applied: 150, Snapshot: 100, Records: 4, CatchingUp: true}, time.Minute},
			{"a snapshot", Sample{Applied: 150, Snapshot: 150, Records: 5}, 0},
		} {
			<-time.After(time.Minute)
			c.sample.Threshold = 10
			b.Add(c.sample)
			if entries, due := b.Size(); due != c.due || entries != c.sample.Applied-c.sample.Snapshot {
				t.Errorf("%s: %d entries, due for %v", c.name, entries, due)
			}
		}
	})
}

func TestFileThatTheNodeRemovesIsNotLost(t *testing.T) {
	lists := [][]storagefault.File{{{Path: filepath.Join(t.TempDir(), "sealed meanwhile")}}, nil}
	w := Files{Faults: storagefault.New(slog.New(slog.DiscardHandler))}
	w.List = func() []storagefault.File {
		next := lists[0]
		lists = lists[1:]
		return next
	}
	w.check()
	if faults := w.Faults.List(); faults != nil {
		t.Errorf("faults: %+v", faults)
	}
}

func TestArchivedFilesAreCheckedInTurn(t *testing.T) {
	there := filepath.Join(t.TempDir(), "there")
	if err := os.WriteFile(there, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	files := slices.Repeat([]storagefault.File{{Path: there, Archived: true}}, archivedPerCheck)
	files[1].Path += ".lost"
	w := Files{Faults: storagefault.New(slog.New(slog.DiscardHandler)), List: func() []storagefault.File { return files }}
	for turn, want := range []int{0, 1, 1} {
		w.check()
		if len(w.lost) != want || len(w.Faults.List()) != want {
			t.Errorf("turn %d: lost %v, faults %+v", turn, w.lost, w.Faults.List())
		}
	}
}
