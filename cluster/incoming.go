package cluster

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// maxRefused limits the refused snapshots that are kept, so that a leader cannot fill the
// disk with them.
const maxRefused = 3

// incomingShare is the part of the free disk space that a received snapshot may take, as
// a divisor. The snapshot is copied once before Raft owns it, its leaves go into the
// journal, and the node needs room to continue. While it arrives, it is in a further file.
const incomingShare = 3

// incomingSnapshots handles the snapshots that other nodes send. Each one waits in a file
// until it is verified.
type incomingSnapshots struct {
	path   string // of the file being received
	dir    string // directory for refused snapshots
	leader func() string
	clock  func() time.Time
	space  func() (uint64, error) // largest length of a snapshot at the moment
	// refused receives the reason and the file of each snapshot that failed verification.
	refused func(path string, why error)

	shortage atomic.Pointer[shortage] // the newest one, or nil
}

// A shortage is the refusal of a snapshot for its length. It is no fault of the storage, because the leader chooses the length.
type shortage struct {
	length, room uint64 // bytes
	at           time.Time
}

// An incomingSnapshot is a snapshot being received. There is at most one at a time.
type incomingSnapshot struct {
	from           *incomingSnapshots
	file           *os.File
	index, term    uint64
	space, written uint64 // bytes
}

// A refusalRecord is stored beside a refused snapshot.
type refusalRecord struct {
	From  string    `json:"from"` // the leader as this node knew it
	At    time.Time `json:"at"`   // by this node's clock
	Index uint64    `json:"raft_index"`
	Term  uint64    `json:"raft_term"`
	Why   string    `json:"why"`
	Sum   string    `json:"sha256"`
}

// snapshotSpace returns the largest length of a snapshot that this directory accepts.
// Without a limit a leader could fill the disk, which ends the node.
func snapshotSpace(dir string) (uint64, error) {
	space, err := diskspace.Of(dir)
	if err != nil {
		return 0, fmt.Errorf("read the free disk space for a snapshot: %w", err)
	}
	if space.Total == 0 {
		return math.MaxUint64, nil // the system does not report free space
	}
	return space.Free / incomingShare, nil
}

// arrivingPattern is the name that the file of an arriving snapshot has for a moment.
const arrivingPattern = "arriving-*.tmp"

// removeReceived removes the files in which a killed node was receiving a snapshot, or records of the journal as
// release dbe36273 did. They only take space, so a failure keeps no node from running.
func (d dataDir) removeReceived() {
	for _, pattern := range []string{filepath.Base(d.incoming()), arrivingPattern, "backfill.tmp.*"} {
		names, _ := fs.Glob(os.DirFS(string(d)), pattern) // the patterns are valid
		for _, name := range names {
			_ = os.Remove(d.path(name))
		}
	}
}

// arrive creates a file without a name for a snapshot that is too long to be received by Raft itself, which does nothing
// else meanwhile.
func (o *incomingSnapshots) arrive(length int64) (*os.File, error) {
	if length < 0 {
		return nil, fmt.Errorf("the leader states a length of %d bytes for its snapshot", length)
	}
	room, err := o.space()
	if err != nil {
		return nil, err
	}
	// The same share of the rest must still be enough for the copy.
	if room = room / (incomingShare + 1) * incomingShare; uint64(length) > room {
		return nil, o.tooLong(uint64(length), room)
	}
	f, err := os.CreateTemp(filepath.Dir(o.path), arrivingPattern)
	if err == nil {
		err = os.Remove(f.Name())
	}
	if err != nil {
		return nil, fmt.Errorf("receive a snapshot: %w", err)
	}
	return f, nil
}

// tooLong records a shortage, and returns its error.
func (o *incomingSnapshots) tooLong(length, room uint64) error {
	o.shortage.Store(&shortage{length: length, room: room, at: time.Now()})
	return fmt.Errorf("the leader's snapshot is longer than %d bytes, which the free disk space allows: free some space, "+
		"or, if the snapshots of other nodes are shorter, check the leader", room)
}

func (o *incomingSnapshots) create(index, term uint64) (*incomingSnapshot, error) {
	room, err := o.space()
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(o.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("receive a snapshot: %w", err)
	}
	return &incomingSnapshot{from: o, file: f, index: index, term: term, space: room}, nil
}

// Write implements io.Writer.
func (s *incomingSnapshot) Write(b []byte) (int, error) {
	if s.space-s.written < uint64(len(b)) {
		return 0, s.from.tooLong(s.written+uint64(len(b)), s.space)
	}
	n, err := s.file.Write(b)
	s.written += uint64(n)
	return n, err
}

// reader reads the snapshot from its beginning.
func (s *incomingSnapshot) reader() (io.Reader, error) {
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("read the received snapshot: %w", err)
	}
	return bufio.NewReaderSize(s.file, 1<<16), nil
}

func (s *incomingSnapshot) copyTo(w io.Writer) error {
	source, err := s.reader()
	if err == nil {
		_, err = io.Copy(w, source)
	}
	if err != nil {
		return fmt.Errorf("copy the received snapshot: %w", err)
	}
	return nil
}

// discard deletes a snapshot that was installed or given up.
func (o *incomingSnapshots) discard(s *incomingSnapshot) {
	if s == nil {
		return
	}
	_ = s.file.Close()
	_ = os.Remove(o.path) // if this fails, the next snapshot replaces the file
}

// refuse archives a snapshot that failed verification, and returns the reason. It
// discards one that could not be verified for lack of a proof, or because it follows rules
// that this program does not know: see watchRules.
func (o *incomingSnapshots) refuse(s *incomingSnapshot, why error) error {
	why = fmt.Errorf("refused the leader's snapshot: %w", why)
	_, newer := errors.AsType[*fsm.UnknownRulesError](why)
	if _, lie := errors.AsType[*snapshot.Error](why); !lie || newer || s == nil {
		o.discard(s)
		return why
	}
	path, err := o.archive(s, why)
	o.discard(s)
	o.refused(path, errors.Join(why, err))
	return why
}

// archive moves the file to the refused snapshots, unless there are enough.
func (o *incomingSnapshots) archive(s *incomingSnapshot, why error) (path string, err error) {
	kept, err := o.refusedFiles()
	if err != nil {
		return "", err
	}
	source, err := s.reader()
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, source); err != nil {
		return "", fmt.Errorf("read the received snapshot: %w", err)
	}
	digest := hex.EncodeToString(sum.Sum(nil))
	path = filepath.Join(o.dir, fmt.Sprintf("%d-%d-%s", s.term, s.index, digest[:16]))
	if !slices.Contains(kept, path+".json") {
		if len(kept) >= maxRefused {
			return "", nil
		}
		if err := os.MkdirAll(o.dir, 0o700); err != nil {
			return "", fmt.Errorf("keep a refused snapshot: %w", err)
		}
		// The record comes first, because only records raise the alarm after a crash, and count for the limit.
		if err := writeStamped(path+".json", refusalRecord{o.leader(), o.clock().UTC(), s.index, s.term, why.Error(), digest}); err != nil {
			return "", err
		}
	}
	if err := errors.Join(s.file.Sync(), durable.Rename(o.path, path+".snapshot")); err != nil {
		return "", fmt.Errorf("keep a refused snapshot: %w", err)
	}
	return path, nil
}

// refusedFiles returns the records of the refused snapshots.
func (o *incomingSnapshots) refusedFiles() ([]string, error) {
	found, err := filepath.Glob(filepath.Join(o.dir, "*.json"))
	if err != nil {
		return nil, fmt.Errorf("look for refused snapshots: %w", err)
	}
	return found, nil
}
