// Package scrub finds damage in the journal of a running node, and repairs it.
//
// One goroutine checks the parts of the journal in a circle, one in three seconds, or up to one a second if it is long.
// Parts in which a read has failed come first.
//
// A corrupt or missing segment is fetched from peers (fetch.go), and the rows of a corrupt run of the index are
// computed again (index.go). Package journal proves leaves and corrects hashes. A part that cannot be repaired yet is tried
// again, and is also checked again, because an operator may have put a copy in its place.
//
// The position and the known damage are in a file (progress.go), so a node that restarts often still reads everything.
package scrub

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// Times in units of [Config.Step].
const (
	// shortestPass keeps the scrub from reading a short journal again and again.
	shortestPass = 60
	// usualPause lies between two parts, unless a pass would then take longer than usualPass: 20 hours at one step a second.
	usualPause = 3
	usualPass  = 72_000
	// longestRetry limits the pause after a failed repair, which begins with one step and doubles.
	longestRetry = 30
)

// busyShare limits the circle to one part in busyShare of the time while the node is busy.
const busyShare = 100

// Config connects a [Scrubber] to its node.
type Config struct {
	Journal *journal.Journal
	Path    string        // of the file with the progress
	Step    time.Duration // the shortest time between two parts
	Peers   Peers
	// PutRows puts the index rows of the records [from, to).
	PutRows func(kind journal.PartKind, from, to uint64) error
	// Complete reports whether the journal has no gap.
	Complete func() bool
	// Busy reports whether the node has much other work.
	Busy func() bool
	// OnAltered is called when leaves with valid checksums are wrong, and at each start while such a file is kept.
	OnAltered func()
	Clock     func() time.Time
	Faults    *storagefault.Set
	Log       *slog.Logger
}

// A Scrubber checks and repairs one journal.
type Scrubber struct {
	Config
	checked chan struct{}
	status  atomic.Pointer[Status]

	// Only Run uses the rest.
	progress  progress
	savedAt   time.Time
	unsaved   bool // with a change that must not wait
	damaged   map[journal.Part]*damage
	repairs   uint64
	rebuild   *indexRebuild // nil unless the index is being computed again
	nextCheck time.Time
}

// A damage is the state of a part that has failed its check.
type damage struct {
	err      error
	failures int // of its repair
	retryAt  time.Time
	limit    fetchLimit
}

// New reads the saved progress. Run must follow.
func New(c Config) *Scrubber {
	s := &Scrubber{Config: c, checked: make(chan struct{}), damaged: map[journal.Part]*damage{}}
	s.load()
	s.publish()
	return s
}

// SuspectsChecked returns a channel that is closed once Run has checked the parts that were suspect at its start.
func (s *Scrubber) SuspectsChecked() <-chan struct{} { return s.checked }

// Run works until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	defer s.save()
	if files := s.Journal.AlteredFiles(); len(files) > 0 {
		s.Log.Error("a file of the journal was altered, and is kept as evidence", "file", files[0])
		s.OnAltered()
	}
	s.checkSuspects(ctx)
	close(s.checked)
	s.nextCheck = time.Now().Add(s.Step)
	for {
		s.repairSegments(ctx)
		s.repairIndex(ctx)
		s.checkNext()
		s.publish()
		s.saveIfDue()
		if wait.Sleep(ctx, s.Step) != nil {
			return
		}
		s.checkSuspects(ctx)
	}
}

func (s *Scrubber) checkSuspects(ctx context.Context) {
	for _, p := range s.Journal.TakeSuspects() {
		if s.damaged[p] == nil && ctx.Err() == nil {
			s.check(p)
		}
	}
}

// checkNext checks the next part of the circle, if that is due.
func (s *Scrubber) checkNext() {
	began := time.Now()
	if began.Before(s.nextCheck) {
		return
	}
	if p, ok := s.Journal.PartAfter(s.progress.After); ok {
		s.progress.After = p
		s.check(p)
	}
	if _, more := s.Journal.PartAfter(s.progress.After); !more {
		s.progress.After, s.progress.PassedAt = journal.Part{}, s.Clock().UnixMilli()
	}
	pause := pauseFor(s.Journal.PartCount(), s.Step)
	if s.Busy() {
		pause = max(pause, time.Since(began)*busyShare)
	}
	s.nextCheck = began.Add(pause)
}

// pauseFor returns the time between two parts of a journal with so many. Run sleeps in whole steps, at least one.
func pauseFor(parts uint64, step time.Duration) time.Duration {
	share := step / time.Duration(max(parts, 1))
	return max(shortestPass*share, min(usualPause*step, usualPass*share)).Truncate(step)
}

// check checks a part, and records the result.
func (s *Scrubber) check(p journal.Part) {
	err := s.Journal.Check(p)
	if errors.Is(err, journal.ErrAltered) {
		s.OnAltered()
	}
	switch known := s.damaged[p]; {
	case err == nil && known != nil:
		s.Log.Info("a part of the journal is intact again", "part", p.String())
		s.forget(p)
	case err != nil && known != nil:
		known.err = err
	case err != nil && !s.runIsDamaged(p):
		s.Log.Error("a part of the journal has failed its check", "part", p.String(), "error", err)
		s.damaged[p] = &damage{err: err, limit: firstFetchLimit(s.Step)}
		s.damageChanged()
	}
}

// runIsDamaged reports whether another piece of the same run is damaged. One is enough, because the whole run is dropped.
func (s *Scrubber) runIsDamaged(p journal.Part) bool {
	return p.Kind == journal.PartIndex && slices.ContainsFunc(s.damagedParts(), func(other journal.Part) bool {
		return other.Kind == p.Kind && other.Number == p.Number
	})
}

// forget ends the damage of a part.
func (s *Scrubber) forget(p journal.Part) {
	delete(s.damaged, p)
	s.damageChanged()
}

// checkJournal is the operation that fails while any part is damaged. The node is not ready meanwhile.
var checkJournal = storagefault.Operation{Part: storagefault.Journal, Name: "scrub"}

func (s *Scrubber) damageChanged() {
	var err error
	for _, d := range s.damaged {
		err = d.err
		break
	}
	s.Faults.Report(checkJournal, err)
	s.unsaved = true
	s.publish()
}

func (s *Scrubber) damagedParts() []journal.Part {
	return slices.SortedFunc(maps.Keys(s.damaged), journal.Part.Compare)
}

// repairSegments makes one attempt for each damaged part whose pause is over. It only checks those that no fetch repairs.
func (s *Scrubber) repairSegments(ctx context.Context) {
	for _, p := range s.damagedParts() {
		d := s.damaged[p]
		if ctx.Err() != nil || time.Now().Before(d.retryAt) {
			continue
		}
		s.check(p)
		if s.damaged[p] == nil {
			continue
		}
		err := d.err
		if journal.IsRepairable(err) {
			if p.Kind == journal.PartIndex {
				continue
			}
			err = s.fetchSegment(ctx, p, d)
		}
		if err == nil {
			s.forget(p)
		} else if ctx.Err() == nil {
			s.repairFailed(p, d, err)
		}
	}
}

// repairFailed delays the next attempt. Only the first failure is logged.
func (s *Scrubber) repairFailed(p journal.Part, d *damage, err error) {
	if d.failures == 0 {
		s.Log.Error("cannot repair a part of the journal yet, and keeps trying", "part", p.String(), "error", err)
	}
	steps := min(1<<min(d.failures, 8), longestRetry)
	d.failures++
	d.retryAt = time.Now().Add(time.Duration(steps) * s.Step)
	s.publish()
}
