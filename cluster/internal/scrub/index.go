package scrub

import (
	"context"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// An indexRebuild puts the rows of all records again, because nothing says which of them a corrupt run had. A row that is
// there already does no harm. A restart begins the work anew.
type indexRebuild struct {
	runs   []journal.Part // the corrupt ones at the beginning; another one may have rows that were put since
	ranges []recordRange  // still to do
}

type recordRange struct {
	kind     journal.PartKind
	from, to uint64
}

// repairIndex works on a rebuild for one turn. Segments are repaired between the turns, and the rebuild may need them.
func (s *Scrubber) repairIndex(ctx context.Context) {
	if s.rebuild == nil {
		s.rebuild = s.beginRebuild()
	}
	r := s.rebuild
	if r == nil {
		return
	}
	first := s.damaged[r.runs[0]]
	if first != nil && time.Now().Before(first.retryAt) {
		return
	}
	done, err := s.putRows(ctx, r)
	if done {
		err = s.Journal.DropRuns(r.runs)
	}
	switch {
	case err != nil && first != nil && ctx.Err() == nil:
		s.repairFailed(r.runs[0], first, err)
	case err == nil && done:
		s.rebuild = nil
		for _, p := range r.runs {
			s.forget(p)
		}
	}
}

// beginRebuild returns nil unless a run is corrupt. It also waits for the end of a gap: the backfill puts rows before
// their records, so a run could have rows that this rebuild would not find.
func (s *Scrubber) beginRebuild() *indexRebuild {
	runs := slices.DeleteFunc(s.damagedParts(), func(p journal.Part) bool {
		return p.Kind != journal.PartIndex || !journal.IsRepairable(s.damaged[p].err)
	})
	if len(runs) == 0 || !s.Complete() {
		return nil
	}
	s.Log.Warn("making the index of the journal again", "leaves", s.Journal.Size())
	return &indexRebuild{runs: runs, ranges: []recordRange{
		{kind: journal.PartOutcomes, to: s.Journal.OutcomeCount()},
		{kind: journal.PartLeaves, to: s.Journal.Size()},
	}}
}

// rebuildSteps is the length of one turn of a rebuild. The pause of one step follows it.
const rebuildSteps = 10

// putRows continues a rebuild segment by segment, and reports whether it is done. On a busy node it takes half of the time.
func (s *Scrubber) putRows(ctx context.Context, r *indexRebuild) (done bool, err error) {
	for turn := time.Now(); len(r.ranges) > 0; {
		began, next := time.Now(), &r.ranges[0]
		to := min(next.to, next.from+s.Journal.SegmentRecords())
		if err := s.PutRows(next.kind, next.from, to); err != nil {
			return false, err
		}
		next.from = to
		if next.from == next.to {
			r.ranges = r.ranges[1:]
		}
		if s.Busy() {
			_ = wait.Sleep(ctx, time.Since(began)) // the end of ctx is checked next
		}
		if ctx.Err() != nil || time.Since(turn) > rebuildSteps*s.Step {
			return false, ctx.Err()
		}
	}
	return true, nil
}
