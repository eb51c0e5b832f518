package journal

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/gofrs/flock"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// A Journal is an open journal. See the package documentation for its guarantees and
// for the methods that may run concurrently.
type Journal struct {
	dir     string
	access  access
	repairs bool // it was opened by OpenForNode
	lock    *flock.Flock
	codec   *codec
	failure failure

	failedReads failedReads
	findings    findings

	leaves   *sequence
	outcomes *sequence
	hashes   *hashFile
	index    *index

	// write is locked by each change of the sequences, and by Sync while it captures
	// their sizes.
	write sync.Mutex
	edge  proof.Edge // guarded by write

	// syncing allows one Sync or Close at a time.
	syncing sync.Mutex
	marked  mark // the newest mark on disk; guarded by syncing
	closed  bool // guarded by syncing

	markedFiles atomic.Pointer[[]string] // the files of the index that the newest mark names

	workers workers

	// The opening found these beyond the mark.
	tornTail  bool
	leftovers []string
}

// Size returns the number of leaves.
func (j *Journal) Size() uint64 { return j.leaves.count.Load() }

// OutcomeCount returns the number of outcome records.
func (j *Journal) OutcomeCount() uint64 { return j.outcomes.count.Load() }

// Append writes leaves, beginning with leaf number first. Hashes are their record
// hashes.
//
// Leaves that the journal already has are compared by hash and not written again, so a
// replay may start anywhere at or below Size. A leaf that differs is a
// [*DivergedError]; a first above Size is a [*GapError]. Both leave the journal
// unchanged.
func (j *Journal) Append(first uint64, leaves [][]byte, hashes []tlog.Hash) error {
	if len(leaves) != len(hashes) {
		return fmt.Errorf("append to journal: %d leaves with %d hashes", len(leaves), len(hashes))
	}
	j.write.Lock()
	defer j.write.Unlock()
	if err := j.writable(); err != nil {
		return err
	}
	if err := j.leaves.check(first, leaves); err != nil {
		return err
	}
	size := j.Size()
	known := min(size-first, uint64(len(leaves)))
	if err := j.compareHashes(first, hashes[:known]); err != nil {
		return err
	}
	if leaves, hashes = leaves[known:], hashes[known:]; len(leaves) == 0 {
		return nil
	}
	if err := j.leaves.append(leaves); err != nil {
		return j.fail(err)
	}
	stored := make([]tlog.Hash, 0, 2*len(hashes)+64)
	for _, h := range hashes {
		stored = j.edge.AppendStored(stored, h)
	}
	if err := j.hashes.append(tlog.StoredHashIndex(0, int64(size)), stored); err != nil {
		return j.fail(err)
	}
	// Readers may see the leaves only now, because proofs need their hashes.
	j.leaves.count.Store(size + uint64(len(leaves)))
	return nil
}

// compareHashes compares leaves that are appended again with the stored ones.
func (j *Journal) compareHashes(first uint64, hashes []tlog.Hash) error {
	if len(hashes) == 0 {
		return nil
	}
	indexes := make([]int64, len(hashes))
	for i := range hashes {
		indexes[i] = tlog.StoredHashIndex(0, int64(first)+int64(i))
	}
	stored, err := j.hashes.read(indexes)
	if err != nil {
		return err
	}
	for i := range hashes {
		if hashes[i] != stored[i] && j.repairs {
			if stored[i], err = j.provenHash(&j.edge, subtree{0, first + uint64(i)}, nil); err != nil {
				return err
			}
		}
		if hashes[i] != stored[i] {
			return &DivergedError{Sequence: j.leaves.name, Index: first + uint64(i)}
		}
	}
	return nil
}

// AppendOutcomes writes outcome records, beginning with record number first. It follows
// the rules of Append, but compares existing records byte by byte.
func (j *Journal) AppendOutcomes(first uint64, records [][]byte) error {
	j.write.Lock()
	defer j.write.Unlock()
	if err := j.writable(); err != nil {
		return err
	}
	if err := j.outcomes.check(first, records); err != nil {
		return err
	}
	count := j.OutcomeCount()
	known := min(count-first, uint64(len(records)))
	err := j.outcomes.each(first, first+known, func(i uint64, record []byte) error {
		if string(record) != string(records[i-first]) {
			return &DivergedError{Sequence: j.outcomes.name, Index: i}
		}
		return nil
	})
	// A replay goes on without a corrupt segment. The receipts of cuts state the outcomes too, and Append compares those.
	if err != nil && !j.tolerates(err) {
		return err
	}
	if err := j.outcomes.append(records[known:]); err != nil {
		return j.fail(err)
	}
	j.outcomes.count.Store(count + uint64(len(records)) - known)
	return nil
}

// Put adds value to the set of numbers that the index keeps for key.
func (j *Journal) Put(key Key, value uint64) error {
	if err := j.writable(); err != nil {
		return err
	}
	if j.access == dryRunning {
		return nil
	}
	return j.index.put(key, value)
}

// Get returns the numbers that were put for key, sorted and without duplicates.
func (j *Journal) Get(key Key) ([]uint64, error) {
	values, err := j.index.get(key)
	if err != nil {
		return nil, j.failedReads.add(FailedRead{Kind: readIndex, Bytes: bytes.Clone(key[:])}, err)
	}
	return values, nil
}

// Leaf returns leaf i. The caller must not modify it.
func (j *Journal) Leaf(i uint64) ([]byte, error) { return j.leaves.record(i) }

// Leaves calls fn for the leaves [from, to) in order. It is faster than calling Leaf
// for each. A leaf stays valid after the call, but must not be modified. If fn returns
// an error, Leaves stops and returns it.
func (j *Journal) Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error {
	return j.leaves.each(from, to, fn)
}

// Outcome returns outcome record n. The caller must not modify it.
func (j *Journal) Outcome(n uint64) ([]byte, error) { return j.outcomes.record(n) }

// Outcomes calls fn for the outcome records [from, to), like Leaves.
func (j *Journal) Outcomes(from, to uint64, fn func(n uint64, record []byte) error) error {
	return j.outcomes.each(from, to, fn)
}

// writable returns an error if the journal is read-only, closed or failed.
func (j *Journal) writable() error {
	if j.access == reading {
		return ErrReadOnly
	}
	return j.failure.get()
}

// fail ends all writing because of err. It returns the first error that ended it, which
// may be an earlier one.
func (j *Journal) fail(err error) error {
	j.halt(err)
	return j.failure.get()
}

// halt ends all writing, and wakes the callers that wait for a worker.
func (j *Journal) halt(err error) {
	j.failure.set(err)
	j.index.mu.Lock()
	j.index.drained.Broadcast()
	j.index.mu.Unlock()
}

// Sync makes everything durable that was appended and put before the call, and then
// writes the mark.
func (j *Journal) Sync() error { return j.SyncWithProgress(func(string) {}) }

// SyncWithProgress is like Sync. It calls begin before each step that may block on the
// disk, with a description such as "sync the journal's hashes".
func (j *Journal) SyncWithProgress(begin func(step string)) error {
	j.syncing.Lock()
	defer j.syncing.Unlock()
	if j.closed {
		return ErrClosed
	}
	if err := j.writable(); err != nil || j.access == dryRunning {
		return err
	}
	if err := j.sync(begin); err != nil {
		return j.fail(fmt.Errorf("sync journal: %w", err))
	}
	j.workers.wake()
	return nil
}

// A syncWork lists the data that a sync must make durable before it writes the mark.
type syncWork struct {
	mark  mark // without the index
	files []storage
	dirs  []string
	index indexCapture
}

// captureSync collects everything that was written so far.
func (j *Journal) captureSync() syncWork {
	j.write.Lock()
	defer j.write.Unlock()
	w := syncWork{
		mark:  mark{leaves: j.Size(), outcomes: j.OutcomeCount(), root: j.edge.Root()},
		files: []storage{j.hashes.file},
	}
	for _, q := range j.sequences() {
		dirty, newFiles := q.takeDirty()
		w.files = append(w.files, dirty...)
		if newFiles {
			w.dirs = append(w.dirs, q.dir)
		}
	}
	w.index = j.index.capture()
	return w
}

func (j *Journal) sync(begin func(step string)) error {
	work := j.captureSync()
	for _, f := range work.files {
		begin("sync the journal's " + filepath.Base(f.Name()))
		if err := f.Sync(); err != nil {
			return err
		}
	}
	for _, d := range work.dirs {
		if err := durable.SyncDir(d); err != nil {
			return err
		}
	}
	begin("write the journal's index")
	m := work.mark
	removable, err := j.index.persist(work.index, &m)
	if err != nil {
		return err
	}
	begin("write the journal's mark")
	// The mark comes last: everything that it describes is on disk.
	if err := durable.Replace(filepath.Join(j.dir, markName), m.format(), durable.Private); err != nil {
		return err
	}
	replaced := j.marked.generation
	if replaced == m.generation {
		replaced = ""
	}
	j.setMark(m)
	j.leaves.marked.Store(m.leaves)
	j.outcomes.marked.Store(m.outcomes)
	return j.index.remove(removable, replaced)
}

// Close syncs the journal, unless a write failed before, and closes all files. It waits
// for background work that has begun; the next Open starts the rest.
func (j *Journal) Close() error { return j.close(j.access == writing) }

// Discard closes the journal without a sync. The next Open removes everything that was written since the last one.
func (j *Journal) Discard() error { return j.close(false) }

func (j *Journal) close(withSync bool) error {
	j.syncing.Lock()
	defer j.syncing.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	var err error
	if withSync {
		if err = j.failure.get(); err == nil {
			err = j.sync(func(string) {})
		}
	}
	j.halt(ErrClosed)
	return errors.Join(err, j.release())
}

// release stops the workers and closes all files without a sync.
func (j *Journal) release() error {
	j.workers.stop()
	errs := []error{j.leaves.close(), j.outcomes.close(), j.index.close(), j.codec.close()}
	if j.hashes != nil {
		errs = append(errs, j.hashes.file.Close())
	}
	if j.lock != nil {
		errs = append(errs, j.lock.Close())
	}
	return errors.Join(errs...)
}
