package audit

import (
	"context"
	"crypto/rand"
	"errors"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
)

// An entry holds the leaves of one Raft log entry: a header, its commands and their
// receipts, or the single leaf of a refused entry.
type entry struct {
	first  uint64
	leaves [][]byte
	ready  chan struct{} // closed when the fields below are set

	parsed *fsm.Entry // nil for a refused entry
	raw    []byte
	bad    error // the reason why leaf badAt cannot be used
	badAt  int
}

// read divides the journal into entries. It sends each one to the workers that verify
// signatures, and to the goroutine that applies entries.
func (a *audit) read(ctx context.Context, work, inOrder chan<- *entry) error {
	var open *entry
	hashes := newHashCheck(a.config.Source)
	next := a.report.Resumed
	err := a.config.Source.Leaves(min(next, a.config.Source.Size()), a.config.Source.Size(), func(i uint64, leaf []byte) error {
		if fsm.StartsEntry(leaf) || open == nil {
			if err := send(ctx, open, work, inOrder); err != nil {
				return err
			}
			open = &entry{first: i, ready: make(chan struct{})}
		}
		open.leaves = append(open.leaves, leaf)
		next = i + 1
		if err := hashes.check(i, leaf); err != nil {
			open.reject(err)
			return errLastEntry
		}
		return nil
	})
	if damaged, ok := errors.AsType[*journal.DamagedError](err); ok {
		// The leaves before the damaged one are applied first, since one may disagree too.
		if open == nil {
			open = &entry{first: next, ready: make(chan struct{})}
		}
		open.leaves = append(open.leaves, nil)
		open.reject(damaged)
		err = nil
	}
	if err != nil && !errors.Is(err, errLastEntry) {
		return err
	}
	return send(ctx, open, work, inOrder)
}

// send sends an entry, unless it is nil, to each channel.
func send(ctx context.Context, e *entry, channels ...chan<- *entry) error {
	if e == nil {
		return nil
	}
	for _, to := range channels {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case to <- e:
		}
	}
	return nil
}

// reject marks the last leaf of an entry as unusable.
func (e *entry) reject(err error) { e.bad, e.badAt = err, len(e.leaves)-1 }

// errLastEntry stops the reader behind a leaf that ends the audit.
var errLastEntry = errors.New("last entry")

// prepare rebuilds an entry from its leaves and verifies its signatures.
func (e *entry) prepare(keys *fsm.Keys) {
	defer close(e.ready)
	if e.bad == nil {
		e.parsed, e.badAt, e.bad = fsm.RebuildEntry(e.leaves)
	}
	if e.bad == nil && e.parsed != nil {
		e.raw = e.parsed.Encode()
		fsm.VerifyCommands(rand.Reader, keys, e.parsed.Commands)
	}
}

// hashBatch is the number of stored hashes that are read at once.
const hashBatch = 1_024

// A hashCheck compares leaves with the hashes that their source stores.
type hashCheck struct {
	source hashSource // nil if the source stores no hashes
	size   uint64
	first  uint64
	batch  []tlog.Hash
}

func newHashCheck(s Source) *hashCheck {
	h := &hashCheck{size: s.Size()}
	h.source, _ = s.(hashSource)
	return h
}

func (h *hashCheck) check(i uint64, leaf []byte) error {
	if h.source == nil {
		return nil
	}
	if i >= h.first+uint64(len(h.batch)) {
		indexes := make([]int64, 0, hashBatch)
		for n := i; n < min(i+hashBatch, h.size); n++ {
			indexes = append(indexes, tlog.StoredHashIndex(0, int64(n)))
		}
		batch, err := h.source.ReadHashes(indexes)
		if err != nil {
			return err
		}
		h.first, h.batch = i, batch
	}
	if tlog.RecordHash(leaf) != h.batch[i-h.first] {
		return errors.New("the journal's tree has another hash for it")
	}
	return nil
}
