package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// maxRefusedEntries limits the refused entries that are kept, so that a leader cannot fill
// the disk with them.
const maxRefusedEntries = 16

// A RefusedEntry is a log entry that all nodes refused as a whole. No honest program writes
// such an entry, so its leader needs the operators' attention. The entry changed nothing.
type RefusedEntry struct {
	Leaf   uint64    `json:"leaf"` // the journal leaf that records it
	Reason string    `json:"reason"`
	Leader string    `json:"leader"` // "" if this node did not know the leader
	Index  uint64    `json:"raft_index"`
	Term   uint64    `json:"raft_term"`
	At     time.Time `json:"at"` // by this node's clock
}

// refusedEntries keeps refused entries as evidence: the bytes of each, and a record of its
// leader. An operator who has dealt with one moves its files away.
type refusedEntries struct {
	dir string

	mu   sync.Mutex
	kept []RefusedEntry // in order of Leaf
}

func (d dataDir) refusedEntries() string { return filepath.Join(d.refused(), "entries") }

func openRefusedEntries(dir string) (*refusedEntries, error) {
	r := &refusedEntries{dir: dir}
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, fmt.Errorf("look for refused entries: %w", err)
	}
	for _, file := range files {
		text, err := limited.ReadSmall(file)
		if err != nil {
			return nil, fmt.Errorf("read the record of a refused entry: %w", err)
		}
		var e RefusedEntry
		if err := json.Unmarshal(text, &e); err != nil {
			return nil, fmt.Errorf("read the record of a refused entry: %s is corrupt: %w; it is only evidence: move it out of the directory", file, err)
		}
		r.kept = append(r.kept, e)
	}
	slices.SortFunc(r.kept, func(a, b RefusedEntry) int { return int(int64(a.Leaf) - int64(b.Leaf)) })
	return r, nil
}

// add keeps an entry and reports whether it is new. An entry that is replayed after a
// restart is not, and beyond maxRefusedEntries none is kept.
func (r *refusedEntries) add(e RefusedEntry, raw []byte) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := slices.ContainsFunc(r.kept, func(k RefusedEntry) bool { return k.Leaf == e.Leaf })
	if known || len(r.kept) >= maxRefusedEntries {
		return false, nil
	}
	r.kept = append(r.kept, e)
	return true, r.write(e, raw)
}

// addAgain keeps an entry whose files could not be written.
func (r *refusedEntries) addAgain(e RefusedEntry, raw []byte) error {
	r.mu.Lock()
	r.kept = slices.DeleteFunc(r.kept, func(k RefusedEntry) bool { return k.Leaf == e.Leaf })
	r.mu.Unlock()
	_, err := r.add(e, raw)
	return err
}

// write writes the files of an entry.
func (r *refusedEntries) write(e RefusedEntry, raw []byte) error {
	err := os.MkdirAll(r.dir, 0o700)
	if err == nil {
		err = durable.Replace(r.path(e)+".entry", raw, durable.Private)
	}
	if err == nil {
		err = writeStamped(r.path(e)+".json", e)
	}
	if err != nil {
		return fmt.Errorf("keep a refused entry: %w", err)
	}
	return nil
}

func (r *refusedEntries) path(e RefusedEntry) string {
	return filepath.Join(r.dir, fmt.Sprintf("leaf-%d", e.Leaf))
}

// list returns the entries whose records an operator has not moved away.
func (r *refusedEntries) list() []RefusedEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept = slices.DeleteFunc(r.kept, func(e RefusedEntry) bool {
		_, err := os.Stat(r.path(e) + ".json")
		return errors.Is(err, fs.ErrNotExist)
	})
	return slices.Clone(r.kept)
}

// RefusedEntries returns the refused entries that an operator has not dealt with yet.
func (n *Node) RefusedEntries() []RefusedEntry { return n.refusedEntries.list() }

// defaultLiarFor is how long a node does not follow a leader that logged a refused entry. All nodes see the entry, so the
// leader loses its seat, and cannot fill their disks.
const defaultLiarFor = time.Hour

// authorOf returns the leader that logged an entry, or "". Without its signature, only the present leader can be named.
func (n *Node) authorOf(a *appliedEntry) string {
	var l raft.Log
	if n.members.faulty() > 0 && n.raftStore.GetLog(a.index, &l) == nil {
		return n.guard.AuthorOf(&l)
	}
	if r := n.raft.Load(); r != nil && r.CurrentTerm() == a.term {
		return n.leader()
	}
	return ""
}

// entryRefused keeps an entry that the state machine refused, with the name of the leader
// that logged it.
func (n *Node) entryRefused(a *appliedEntry) {
	e := RefusedEntry{
		Leaf: a.result.FirstLeaf, Reason: fsm.RefusedEntryReason(a.result.Leaves[0]),
		Index: a.index, Term: a.term, At: n.config.Clock().UTC(), Leader: n.authorOf(a),
	}
	if a.index > n.consensus.replayed.Load() {
		n.guard.Distrust(e.Leader, n.config.liarFor)
		if e.Leader != "" {
			n.alarms.suspect(e.Leader)
			n.nodeMetrics.RaftRefused(e.Leader, true)
		}
	}
	isNew, err := n.refusedEntries.add(e, a.raw)
	if err != nil {
		raw := bytes.Clone(a.raw)
		repeat := func() error { return n.refusedEntries.addAgain(e, raw) }
		n.storage.Report(storagefault.Operation{Part: storagefault.Evidence, Name: n.refusedEntries.path(e), Repeat: repeat}, err)
	}
	if isNew {
		n.config.Logger.Error("the leader logged an entry that no honest program writes; it changed nothing, and the cluster goes on",
			"leader", e.Leader, "term", e.Term, "leaf", e.Leaf, "reason", e.Reason, "file", n.refusedEntries.dir, "error", err)
	}
}
