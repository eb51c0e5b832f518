package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// snapshotFiles are Raft's snapshots on disk. Raft's own store skips snapshots with an
// unreadable description, Raft skips those that it cannot restore, and both continue with
// an older one. A node that does so loses entries that it has acknowledged. So this store
// offers only the newest snapshot and requires a description of every one.
type snapshotFiles struct {
	*raft.FileSnapshotStore
	dir      string
	newestAt atomic.Int64 // when the newest one was written, in unix ms; 0 if there is none
}

// File names of Raft's store.
const (
	snapshotDir     = "snapshots"
	snapshotMeta    = "meta.json"
	snapshotState   = "state.bin"
	unfinishedTrail = ".tmp"
)

// A DamagedSnapshotError names a snapshot of Raft that cannot be used. Continuing with an
// older one would silently forget acknowledged entries.
type DamagedSnapshotError struct {
	Path string
	Err  error
}

func (e *DamagedSnapshotError) Error() string {
	if _, other := errors.AsType[*fsm.OtherVersionError](e.Err); other {
		return fmt.Sprintf("raft's snapshot in %s: %v; start the version that wrote it, or replace this node with a new one", e.Path, e.Err)
	}
	if unknown, newer := errors.AsType[*fsm.UnknownRulesError](e.Err); newer {
		return fmt.Sprintf("raft's snapshot in %s: %v", e.Path, unknown)
	}
	return fmt.Sprintf("raft's snapshot in %s is damaged: %v; do not repair or remove anything: keep the directory, "+
		"and replace this node with a new one (the committee's threshold command replace_node, see runbooks/replace-node.md)", e.Path, e.Err)
}

func (e *DamagedSnapshotError) Unwrap() error { return e.Err }

// openSnapshotFiles opens the snapshots in a directory. It removes unfinished ones from
// before a crash, which Raft never reads again.
func openSnapshotFiles(dir string, log *slog.Logger) (*snapshotFiles, error) {
	inner, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, raftLogger(log))
	if err != nil {
		return nil, fmt.Errorf("open Raft's snapshots: %w", err)
	}
	s := &snapshotFiles{FileSnapshotStore: inner, dir: filepath.Join(dir, snapshotDir)}
	unfinished, err := filepath.Glob(filepath.Join(s.dir, "*"+unfinishedTrail))
	if err != nil {
		return nil, fmt.Errorf("look for unfinished snapshots: %w", err)
	}
	for _, path := range unfinished {
		if err := os.RemoveAll(path); err != nil {
			return nil, fmt.Errorf("remove an unfinished snapshot: %w", err)
		}
	}
	kept, err := s.List()
	if err != nil {
		return nil, fmt.Errorf("list Raft's snapshots: %w", err)
	}
	if len(kept) > 0 {
		s.recordNewest(kept[0].ID)
	}
	return s, nil
}

// recordNewest records the time of the newest snapshot. Raft's id of a snapshot is its term, its index
// and its time in unix ms.
func (s *snapshotFiles) recordNewest(id string) {
	at, err := strconv.ParseInt(id[strings.LastIndexByte(id, '-')+1:], 10, 64)
	if err == nil {
		s.newestAt.Store(at)
	}
}

// List implements raft.SnapshotStore.
func (s *snapshotFiles) List() ([]*raft.SnapshotMeta, error) {
	kept, err := s.FileSnapshotStore.List()
	return kept[:min(len(kept), 1)], err
}

// checkDescriptions checks that every snapshot has a valid description.
func (s *snapshotFiles) checkDescriptions() error {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return fmt.Errorf("list Raft's snapshots: %w", err)
	}
	for _, entry := range entries {
		if !entry.IsDir() || strings.HasSuffix(entry.Name(), unfinishedTrail) {
			continue
		}
		path := s.path(entry.Name())
		data, err := limited.ReadSmall(filepath.Join(path, snapshotMeta))
		var meta raft.SnapshotMeta
		if err == nil {
			err = json.Unmarshal(data, &meta)
		}
		if err == nil && (meta.ID != entry.Name() || meta.Version != raft.SnapshotVersionMax) {
			err = fmt.Errorf("%s describes snapshot %q in version %d", snapshotMeta, meta.ID, meta.Version)
		}
		if err != nil {
			return &DamagedSnapshotError{path, err}
		}
	}
	return nil
}

func (s *snapshotFiles) path(id string) string { return filepath.Join(s.dir, id) }

func (s *snapshotFiles) state(id string) string { return filepath.Join(s.path(id), snapshotState) }
