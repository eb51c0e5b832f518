package cluster

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// snapshotFiles are Raft's snapshots on disk. Raft's own store writes them, but it neither reads nor removes them:
//
//   - It skips a snapshot with an unreadable description, and Raft continues with an older one. A node that does so loses
//     entries that it has acknowledged. Here the names of the directories decide which snapshot is the newest, and only
//     that one is offered.
//   - It removes a snapshot file by file, so a crash leaves one that looks damaged. Here a snapshot first gets the
//     name of an unfinished one.
//   - It cannot be opened without writing.
type snapshotFiles struct {
	dir      string
	writer   *raft.FileSnapshotStore // nil before cleanUp
	removing sync.Mutex
	newestAt atomic.Int64 // when the newest one was written, in unix ms; 0 if there is none

	mu          sync.Mutex
	newest      snapshotName
	newestFiles []storagefault.File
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
	return fmt.Sprintf("raft's snapshot in %s is corrupt: %v; do not repair or remove anything: keep the directory, "+
		"and replace this node with a new one (the committee's threshold command replace_node, see runbooks/replace-node.md)", e.Path, e.Err)
}

func (e *DamagedSnapshotError) Unwrap() error { return e.Err }

// A snapshotName is the name of a snapshot's directory, which is also Raft's id of the snapshot.
type snapshotName struct {
	term, index uint64
	at          int64 // unix ms
}

const snapshotNameFormat = "%d-%d-%d"

func (n snapshotName) String() string { return fmt.Sprintf(snapshotNameFormat, n.term, n.index, n.at) }

func parseSnapshotName(id string) (n snapshotName, ok bool) {
	_, err := fmt.Sscanf(id, snapshotNameFormat, &n.term, &n.index, &n.at)
	return n, err == nil && n.String() == id
}

// compare orders snapshots as Raft does, the older one first.
func (n snapshotName) compare(other snapshotName) int {
	return cmp.Or(cmp.Compare(n.term, other.term), cmp.Compare(n.index, other.index), cmp.Compare(n.at, other.at))
}

// A snapshotDescription is the content of meta.json.
type snapshotDescription struct {
	raft.SnapshotMeta
	CRC []byte // CRC-64 of state.bin
}

// inspectSnapshotFiles opens the snapshots in Raft's directory for reading, and changes nothing. The newest snapshot
// must have a valid description. An older one is never restored, so it may lack any of its files.
func inspectSnapshotFiles(raftDir string) (*snapshotFiles, error) {
	s := &snapshotFiles{dir: filepath.Join(raftDir, snapshotDir)}
	kept, err := s.List()
	if err != nil {
		return nil, err
	}
	if len(kept) == 0 {
		return s, nil
	}
	s.recordNewest(kept[0].ID)
	if err := s.checkOlder(); err != nil {
		return nil, err
	}
	return s, nil
}

// checkOlder returns an error if the newest snapshot only has the name of an older one.
func (s *snapshotFiles) checkOlder() error {
	names, err := s.names()
	if err != nil || len(names) == 0 {
		return err
	}
	for _, older := range names[1:] {
		d, err := s.readDescription(older.String())
		if err != nil {
			continue
		}
		if described, ok := parseSnapshotName(d.ID); ok && described.compare(names[0]) > 0 {
			return &DamagedSnapshotError{s.path(older.String()), fmt.Errorf("%s describes the newer snapshot %q", snapshotMeta, d.ID)}
		}
	}
	return nil
}

// cleanUp prepares the directory for new snapshots. It removes the remains of those that a crash left unfinished or
// half removed.
func (s *snapshotFiles) cleanUp() error {
	raftDir := filepath.Dir(s.dir)
	silent := raftLogger(slog.New(slog.DiscardHandler)) // Raft logs the errors that its store returns
	writer, err := raft.NewFileSnapshotStoreWithLogger(raftDir, math.MaxInt, silent)
	if err != nil {
		return fmt.Errorf("open Raft's snapshots: %w", err)
	}
	s.writer = writer
	if err := durable.SyncDir(raftDir); err != nil {
		return fmt.Errorf("open Raft's snapshots: %w", err)
	}
	for _, name := range s.unfinished() {
		if err := os.RemoveAll(s.path(name)); err != nil {
			return fmt.Errorf("remove an unfinished snapshot: %w", err)
		}
	}
	return s.removeOld()
}

// unfinished returns the names of the snapshots that are being written or removed, or were when the node crashed.
func (s *snapshotFiles) unfinished() []string {
	names, _ := fs.Glob(os.DirFS(s.dir), "*"+unfinishedTrail) // the pattern is valid
	return names
}

// removeOld removes all but the newest snapshots. Each one disappears in one step.
func (s *snapshotFiles) removeOld() error {
	s.removing.Lock()
	defer s.removing.Unlock()
	names, err := s.names()
	if err != nil {
		return err
	}
	for _, name := range names[min(len(names), keptSnapshots):] {
		path := s.path(name.String())
		if err := durable.Rename(path, path+unfinishedTrail); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
		if err := os.RemoveAll(path + unfinishedTrail); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
	}
	return nil
}

// names returns the names of the finished snapshots, the newest first. A directory with another name is an error
// unless it is empty, because it may be the newest snapshot.
func (s *snapshotFiles) names() ([]snapshotName, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list Raft's snapshots: %w", err)
	}
	var names []snapshotName
	for _, entry := range entries {
		name, ok := parseSnapshotName(entry.Name())
		switch {
		case ok:
			names = append(names, name)
		case entry.IsDir() && !strings.HasSuffix(entry.Name(), unfinishedTrail):
			if files, err := os.ReadDir(s.path(entry.Name())); err == nil && len(files) == 0 {
				continue
			}
			return nil, &DamagedSnapshotError{s.path(entry.Name()), errors.New("its name is not that of a snapshot")}
		}
	}
	slices.SortFunc(names, func(a, b snapshotName) int { return b.compare(a) })
	return names, nil
}

// recordNewest records the time and the files of a snapshot, unless a newer one was finished first.
func (s *snapshotFiles) recordNewest(id string) {
	files := []storagefault.File{{Path: s.state(id)}, {Path: filepath.Join(s.path(id), snapshotMeta)}}
	images, _ := fs.Glob(os.DirFS(s.path(id)), imagePrefix+"*") // the pattern is valid
	for _, image := range images {
		files = append(files, storagefault.File{Path: filepath.Join(s.path(id), image)})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if name, ok := parseSnapshotName(id); ok && name.compare(s.newest) > 0 {
		s.newest = name
		s.newestFiles = files
		s.newestAt.Store(name.at)
	}
}

// needed returns the files of the newest snapshot.
func (s *snapshotFiles) needed() []storagefault.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newestFiles
}

// List implements raft.SnapshotStore. It returns only the newest snapshot.
func (s *snapshotFiles) List() ([]*raft.SnapshotMeta, error) {
	names, err := s.names()
	if err != nil || len(names) == 0 {
		return nil, err
	}
	id := names[0].String()
	d, err := s.validDescription(id)
	if err != nil {
		return nil, &DamagedSnapshotError{s.path(id), err}
	}
	return []*raft.SnapshotMeta{&d.SnapshotMeta}, nil
}

func (s *snapshotFiles) readDescription(id string) (*snapshotDescription, error) {
	data, err := limited.ReadSmall(filepath.Join(s.path(id), snapshotMeta))
	if err != nil {
		return nil, err
	}
	d := new(snapshotDescription)
	return d, json.Unmarshal(data, d)
}

// validDescription reads the description of a snapshot, and compares it with the snapshot's name.
func (s *snapshotFiles) validDescription(id string) (*snapshotDescription, error) {
	d, err := s.readDescription(id)
	if err != nil {
		return nil, err
	}
	if d.ID != id || d.Version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("%s describes snapshot %q in version %d", snapshotMeta, d.ID, d.Version)
	}
	if name, _ := parseSnapshotName(id); d.Term != name.term || d.Index != name.index {
		return nil, fmt.Errorf("%s describes a snapshot that ends with entry %d of term %d", snapshotMeta, d.Index, d.Term)
	}
	return d, nil
}

// Open implements raft.SnapshotStore. It compares the state with the length and the checksum in its description.
func (s *snapshotFiles) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	d, err := s.validDescription(id)
	if err != nil {
		return nil, nil, err
	}
	f, err := os.Open(s.state(id))
	if err != nil {
		return nil, nil, err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	size, err := io.Copy(sum, f)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	if size != d.Size || !bytes.Equal(sum.Sum(nil), d.CRC) {
		return nil, nil, errors.Join(fmt.Errorf("%s does not have the length and the checksum in %s", snapshotState, snapshotMeta), f.Close())
	}
	state := bufio.NewReader(io.NewSectionReader(f, 0, size))
	return &d.SnapshotMeta, &completedSnapshot{Reader: state, files: []io.Closer{f}}, nil
}

// Create implements raft.SnapshotStore. cleanUp must have run.
func (s *snapshotFiles) Create(
	version raft.SnapshotVersion, index, term uint64, servers raft.Configuration, serversIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	return s.writer.Create(version, index, term, servers, serversIndex, t)
}

// finish makes a written snapshot durable and the newest, and removes the oldest.
func (s *snapshotFiles) finish(sink raft.SnapshotSink) error {
	// Raft's store syncs its files, but not their names.
	if err := durable.SyncDir(s.path(sink.ID()) + unfinishedTrail); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	s.recordNewest(sink.ID())
	return s.removeOld()
}

func (s *snapshotFiles) path(id string) string { return filepath.Join(s.dir, id) }

func (s *snapshotFiles) state(id string) string { return filepath.Join(s.path(id), snapshotState) }
