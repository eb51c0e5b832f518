package storagewatch

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// archivedPerCheck is the number of archived files that one check looks for: those of 16 million leaves.
const archivedPerCheck = 2_000

// Files reports the files of a running node that are no longer at their paths.
type Files struct {
	// List returns the files that the node needs now. The node takes a file off this list before it removes the file.
	List   func() []storagefault.File
	Faults *storagefault.Set

	seen map[string]bool              // the optional files that have been there
	lost map[string]storagefault.File // by path
	turn int                          // the number of checks so far
}

// Run checks at an interval until ctx ends.
func (w *Files) Run(ctx context.Context, every time.Duration) {
	w.seen = map[string]bool{}
	w.check()
	for wait.Sleep(ctx, every) == nil {
		w.check()
	}
}

func (w *Files) check() {
	lost := w.report(w.findMissing())
	for path, f := range w.lost {
		if _, still := lost[path]; !still {
			w.Faults.Report(f.Operation(), nil)
		}
	}
	w.lost = lost
	w.turn++
}

// findMissing returns the errors of the files that are not at their paths.
func (w *Files) findMissing() map[string]error {
	files := w.List()
	turns := len(files)/archivedPerCheck + 1
	missing := map[string]error{}
	for i, f := range files {
		_, lost := w.lost[f.Path]
		due := lost || i%turns == w.turn%turns
		if f.Archived && !due {
			continue
		}
		err := f.Check()
		if f.Optional && err == nil {
			w.seen[f.Path] = true
		}
		needed := !f.Optional || w.seen[f.Path]
		if err != nil && needed {
			missing[f.Path] = err
		}
	}
	return missing
}

// report reports the missing files that are still on the list, and returns them. The node has removed the others itself.
func (w *Files) report(missing map[string]error) map[string]storagefault.File {
	if len(missing) == 0 {
		return nil
	}
	lost := map[string]storagefault.File{}
	for _, f := range w.List() {
		err := missing[f.Path]
		if err != nil && f.Repair != nil {
			f.Repair(f.Path)
			continue
		}
		if err == nil || f.Archived && len(lost) >= maxPlaces {
			continue
		}
		lost[f.Path] = f
		w.Faults.Report(f.Operation(), err)
	}
	return lost
}
