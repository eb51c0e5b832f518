package journal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// An index maps keys to sets of numbers. It is a log-structured merge tree: new rows go
// to a generation in memory, full generations are written as runs, and a few runs of
// one level are merged into one of the next. So the number of runs grows with the
// logarithm of the rows.
type index struct {
	dir     string
	lay     layout
	failure *failure
	repairs bool          // a corrupt file ends neither the opening nor the merges
	wake    func()        // wakes the workers
	stopped chan struct{} // closed when the workers must end

	// files is locked for reading while run files are read, and for writing while they
	// are closed. Lock it before mu.
	files sync.RWMutex

	mu      sync.RWMutex
	drained *sync.Cond    // on mu; signalled when a waiting generation was written, or writing failed
	current *generation   // the generation that is being filled
	waiting []*generation // full generations that are not in a run yet, oldest first
	runs    []*run        // replaced as a whole, never changed in place
	retired []*run        // merged into other runs, but perhaps still named by the mark
	next    uint64        // number of the next file

	// saved describes the last generation file. Only Sync uses it.
	saved savedGeneration
}

type savedGeneration struct {
	name string
	of   *generation
	rows int
}

func newIndex(dir string, lay layout, failure *failure) *index {
	ix := &index{dir: dir, lay: lay, failure: failure, current: newGeneration(lay.generation), wake: func() {}}
	ix.drained = sync.NewCond(&ix.mu)
	return ix
}

// put adds a row. It blocks only if generations fill faster than the disk can write
// them.
func (ix *index) put(key Key, value uint64) error {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.current.add(row{key, value})
	if len(ix.current.rows) < ix.lay.generation {
		return nil
	}
	for len(ix.waiting) >= ix.lay.waiting {
		if err := ix.failure.get(); err != nil {
			return err
		}
		ix.drained.Wait()
	}
	if len(ix.current.rows) < ix.lay.generation { // another caller has waited too, and was first
		return nil
	}
	ix.waiting = append(ix.waiting, ix.current)
	ix.current = newGeneration(ix.lay.generation)
	ix.wake()
	return nil
}

// get returns the values of a key, sorted and without duplicates.
func (ix *index) get(key Key) ([]uint64, error) {
	ix.files.RLock()
	defer ix.files.RUnlock()
	var values []uint64
	ix.mu.RLock()
	values = ix.current.get(values, key)
	for _, g := range ix.waiting {
		values = g.get(values, key)
	}
	runs := ix.runs
	ix.mu.RUnlock()
	for _, r := range runs {
		var err error
		if values, err = r.get(values, key); err != nil {
			if errors.Is(err, os.ErrClosed) {
				return nil, ErrClosed
			}
			return nil, err
		}
	}
	slices.Sort(values)
	return slices.Compact(values), nil
}

// allRuns returns the runs. The caller must not change the slice.
func (ix *index) allRuns() []*run {
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	return ix.runs
}

func (ix *index) runNumbered(number uint64) *run {
	for _, r := range ix.allRuns() {
		if r.number == number {
			return r
		}
	}
	return nil
}

// retire takes runs out of the index, and adds one that may be nil. The next sync removes their files.
func (ix *index) retire(old []*run, replacement *run) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	var runs []*run
	if replacement != nil {
		runs = append(runs, replacement)
	}
	for _, r := range ix.runs {
		if slices.Contains(old, r) {
			ix.retired = append(ix.retired, r)
		} else {
			runs = append(runs, r)
		}
	}
	ix.runs = runs
}

func (ix *index) takeNumber() uint64 {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.next++
	return ix.next - 1
}

func (ix *index) paths(number uint64, suffix string) (path, name string) {
	file := numbered(number, suffix)
	return filepath.Join(ix.dir, file), filepath.Join(indexName, file)
}

// sliceRows returns an iterator over rows, as writeRun takes it.
func sliceRows(rows []row) func() (row, bool, error) {
	return func() (row, bool, error) {
		if len(rows) == 0 {
			return row{}, false, nil
		}
		first := rows[0]
		rows = rows[1:]
		return first, true, nil
	}
}

// writeRows writes rows in any order to a new file of level 0.
func (ix *index) writeRows(rows []row, suffix string) (*run, error) {
	number := ix.takeNumber()
	path, name := ix.paths(number, suffix)
	rows = sortedRows(rows)
	return writeRun(path, name, number, 0, uint64(len(rows)), sliceRows(rows))
}

// writeNext writes the oldest waiting generation as a run. It reports false if none
// waits.
func (ix *index) writeNext() (bool, error) {
	ix.mu.RLock()
	var oldest *generation
	if len(ix.waiting) > 0 {
		oldest = ix.waiting[0]
	}
	ix.mu.RUnlock()
	if oldest == nil {
		return false, nil
	}
	r, err := ix.writeRows(oldest.rows, runSuffix)
	if err != nil {
		return true, err
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.waiting = ix.waiting[1:]
	ix.runs = append(slices.Clone(ix.runs), r)
	ix.drained.Broadcast()
	return true, nil
}

// mergeNext merges the runs of the lowest level that has enough of them. It reports
// false if no level has.
func (ix *index) mergeNext() (bool, error) {
	sound := slices.DeleteFunc(slices.Clone(ix.allRuns()), func(r *run) bool { return r.damage.Load() != nil })
	parts := mergeable(sound, ix.lay.fanout)
	if parts == nil {
		return false, nil
	}
	err := ix.merge(parts)
	if ix.repairs && IsRepairable(err) {
		return true, nil // the run has remembered its damage
	}
	return true, err
}

func (ix *index) merge(parts []*run) error {
	rows := uint64(0)
	for _, r := range parts {
		rows += r.rows
	}
	m, err := newMerger(parts, ix.stopped)
	if err != nil {
		return err
	}
	number := ix.takeNumber()
	path, name := ix.paths(number, runSuffix)
	merged, err := writeRun(path, name, number, parts[0].level+1, rows, m.next)
	if err != nil {
		return err
	}
	ix.retire(parts, merged)
	return nil
}

// mergeable returns fanout runs of one level, the lowest possible, or nil.
func mergeable(runs []*run, fanout int) []*run {
	byLevel := make(map[uint32][]*run)
	var found []*run
	for _, r := range runs {
		same := append(byLevel[r.level], r)
		byLevel[r.level] = same
		if len(same) == fanout && (found == nil || r.level < found[0].level) {
			found = same
		}
	}
	return found
}

func (ix *index) close() error {
	ix.files.Lock()
	defer ix.files.Unlock()
	ix.mu.Lock()
	defer ix.mu.Unlock()
	var errs []error
	for _, r := range append(slices.Clone(ix.runs), ix.retired...) {
		errs = append(errs, r.close())
	}
	return errors.Join(errs...)
}
