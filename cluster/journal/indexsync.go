package journal

import (
	"fmt"
	"path/filepath"
	"slices"
)

// An indexCapture holds the index rows that a sync must make durable: all rows that
// were put before the capture.
type indexCapture struct {
	current *generation
	rows    []row         // rows of current; this prefix no longer changes
	waiting []*generation // must be in runs before the mark is written
}

func (ix *index) capture() indexCapture {
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	return indexCapture{
		current: ix.current,
		rows:    ix.current.rows[:len(ix.current.rows):len(ix.current.rows)],
		waiting: slices.Clone(ix.waiting),
	}
}

// persist makes a capture durable and describes the index in the mark. It returns the
// runs that may be removed once this mark is written.
//
// The runs may hold rows that were put after the capture. That is harmless: replay puts
// them again.
func (ix *index) persist(c indexCapture, m *mark) (removable []*run, err error) {
	if err := ix.awaitWritten(c.waiting); err != nil {
		return nil, err
	}
	if ix.saved.of != c.current || ix.saved.rows != len(c.rows) {
		saved := savedGeneration{of: c.current, rows: len(c.rows)}
		if len(c.rows) > 0 {
			r, err := ix.writeRows(c.rows, genSuffix)
			if err != nil {
				return nil, err
			}
			if err := r.file.Close(); err != nil {
				return nil, err
			}
			saved.name = numbered(r.number, genSuffix)
		}
		ix.saved = saved
	}
	m.generation = ix.saved.name
	// Each run and its directory were synced before the run was added to this list.
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	m.runs = nil
	for _, r := range ix.runs {
		m.runs = append(m.runs, markRun{r.number, r.sum})
	}
	return slices.Clone(ix.retired), nil
}

func (ix *index) awaitWritten(generations []*generation) error {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, g := range generations {
		for slices.Contains(ix.waiting, g) {
			if err := ix.failure.get(); err != nil {
				return err
			}
			ix.drained.Wait()
		}
	}
	return nil
}

// remove deletes the runs and the generation file that the mark no longer names.
func (ix *index) remove(runs []*run, generation string) error {
	ix.files.Lock()
	defer ix.files.Unlock()
	for _, r := range runs {
		if err := r.close(); err != nil {
			return fmt.Errorf("close %s: %w", r.name, err)
		}
		if err := removeReplaced(r.path); err != nil {
			return err
		}
	}
	if generation != "" {
		if err := removeReplaced(filepath.Join(ix.dir, generation)); err != nil {
			return err
		}
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.retired = slices.DeleteFunc(ix.retired, func(r *run) bool { return slices.Contains(runs, r) })
	return nil
}
