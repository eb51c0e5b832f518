package journal

import (
	"fmt"
	"math/bits"
	"runtime"
	"sync"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"golang.org/x/mod/sumdb/tlog"
)

// Verify reads the whole journal. It computes every record hash and the tree from the
// leaves, compares them with the hash file, and checks outcome records and index. It
// uses all cores. If a leaf disagrees, Verify returns a [*DamagedError] that names the
// first such leaf.
//
// Verify calls progress from time to time with the number of leaves done and in total,
// from one goroutine at a time. Progress may be nil.
func (j *Journal) Verify(progress func(done, total uint64)) error {
	size := j.Size()
	roots, err := j.verifySegments(size, progress)
	if err != nil {
		return err
	}
	if err := j.verifyAbove(roots); err != nil {
		return err
	}
	err = j.outcomes.each(0, j.OutcomeCount(), func(uint64, []byte) error { return nil })
	if err != nil {
		return err
	}
	return j.index.verify()
}

// verifySegments verifies the leaves of each segment and the subtree over them. It
// returns the roots of the full segments.
func (j *Journal) verifySegments(size uint64, progress func(done, total uint64)) ([]tlog.Hash, error) {
	perSegment := j.leaves.lay.segment
	q := &segmentQueue{segments: (size + perSegment - 1) / perSegment, size: size, progress: progress}
	roots := make([]tlog.Hash, q.segments)
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for segment, ok := q.take(); ok; segment, ok = q.take() {
				from := segment * perSegment
				to := min(from+perSegment, size)
				root, err := j.verifySegment(from, to)
				roots[segment] = root
				q.report(segment, to-from, err)
			}
		})
	}
	workers.Wait()
	return roots[:size/perSegment], q.err
}

// A segmentQueue distributes segments to the workers of a verification. The workers take
// segments in order, and finish each that they took. So when one is damaged, all before
// it are verified too, and the first damaged one is known.
type segmentQueue struct {
	segments uint64 // number of segments
	size     uint64 // number of leaves
	progress func(done, total uint64)

	mu    sync.Mutex
	next  uint64 // the next segment to take
	done  uint64 // number of verified leaves
	err   error  // of the first damaged segment
	badAt uint64 // that segment
}

// take returns the next segment. It reports false if there is none, or one is damaged.
func (q *segmentQueue) take() (uint64, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err != nil || q.next == q.segments {
		return 0, false
	}
	q.next++
	return q.next - 1, true
}

// report records the result for a segment with that many leaves.
func (q *segmentQueue) report(segment, leaves uint64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil && (q.err == nil || segment < q.badAt) {
		q.err, q.badAt = err, segment
	}
	if q.done += leaves; q.progress != nil && err == nil {
		q.progress(q.done, q.size)
	}
}

// verifySegment recomputes the tree over the leaves [from, to) of one segment. A
// segment is exactly a full subtree, so the stored hashes up to its root depend only on
// these leaves.
func (j *Journal) verifySegment(from, to uint64) (tlog.Hash, error) {
	lay := j.leaves.lay
	var edge proof.Edge
	var made []tlog.Hash
	var places []int64
	check := func() error {
		stored, err := j.ReadHashes(places)
		if err != nil {
			return err
		}
		for i := range made {
			if made[i] != stored[i] {
				return disagrees(places[i])
			}
		}
		made, places = made[:0], places[:0]
		return nil
	}
	err := j.Leaves(from, to, func(i uint64, leaf []byte) error {
		before := len(made)
		made = edge.AppendStored(made, tlog.RecordHash(leaf))
		for level := range len(made) - before {
			places = append(places, tlog.StoredHashIndex(level, int64(i>>level)))
		}
		if (i+1)%lay.block == 0 || i+1 == to {
			return check()
		}
		return nil
	})
	if err != nil {
		return tlog.Hash{}, fmt.Errorf("verify leaves from %d: %w", from, err)
	}
	return edge.Root(), nil
}

// disagrees returns an error for a stored hash that the leaves do not lead to. It names
// the first leaf below the hash.
func disagrees(place int64) error {
	level, n := tlog.SplitStoredHashIndex(place)
	what := "the stored hash of the leaf is wrong"
	if level > 0 {
		what = fmt.Sprintf("the stored hash of %d leaves is wrong", uint64(1)<<level)
	}
	return &DamagedError{File: hashesName, Problem: what, Index: uint64(n) << level}
}

// verifyAbove verifies the levels of the tree above the segments. Then every stored
// hash has been compared, and with them every root that can be computed.
func (j *Journal) verifyAbove(roots []tlog.Hash) error {
	top := bits.TrailingZeros64(j.leaves.lay.segment)
	var edge proof.Edge
	for n, root := range roots {
		made := edge.AppendStored(nil, root)
		for level, h := range made {
			place := tlog.StoredHashIndex(top+level, int64(n>>level))
			stored, err := j.ReadHashes([]int64{place})
			if err != nil {
				return err
			}
			if h != stored[0] {
				return disagrees(place)
			}
		}
	}
	return nil
}

// verify checks every block of every run. The rows that are still in memory were
// checked when they were read.
func (ix *index) verify() error {
	ix.files.RLock()
	defer ix.files.RUnlock()
	ix.mu.RLock()
	runs := ix.runs
	ix.mu.RUnlock()
	for _, r := range runs {
		if err := r.verify(); err != nil {
			return err
		}
	}
	return nil
}
