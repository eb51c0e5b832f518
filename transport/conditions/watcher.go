package conditions

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// every is the time between two rounds of checks. A round that takes long is followed by a pause of
	// share times its duration, so that the rounds use little of a processor.
	every = 2 * time.Second
	share = 50
	// usualRecords is the number of meters and settlements up to which the slow rounds keep their schedule.
	usualRecords = 500_000
)

// A schedule bounds the age of a round's results. A round may have taken long only because the machine stalled.
// So only the number of records can raise the bounds.
type schedule struct {
	longestPause, staleAfter time.Duration
	grows                    bool // in proportion, beyond usualRecords
}

var (
	quickSchedule = schedule{longestPause: 2 * every, staleAfter: 15 * time.Second}
	slowSchedule  = schedule{longestPause: 30 * time.Second, staleAfter: 2 * time.Minute, grows: true}
)

// at returns the schedule for so many records.
func (s schedule) at(records int) schedule {
	if s.grows && records > usualRecords {
		s.longestPause = s.longestPause / usualRecords * time.Duration(records)
		s.staleAfter = s.staleAfter / usualRecords * time.Duration(records)
	}
	return s
}

// Watcher checks all conditions again and again.
type Watcher struct {
	look   func() *Sight
	rounds [3]*round // the conditions that are quickly checked, the walks, and the surveys
	// walkUpTo is the number of settlements up to which a request computes the payers' rates itself.
	walkUpTo int
}

// Report is the result of the checks.
type Report struct {
	Sight *Sight // what the oldest of the checks saw
	Found []Found
	// Meters has the condition of each meter that has one, also of those that are only counted in Found.
	Meters map[string]string

	spendings map[string]*spending // by payer
}

// roundOf has the position of each pace among the rounds.
var roundOf = map[pace]int{quick: 0, patient: 0, walk: 1, survey: 2}

// NewWatcher returns a watcher that looks at a node with a function.
func NewWatcher(look func() *Sight) *Watcher {
	w := &Watcher{look: look, walkUpTo: fewSettlements, rounds: [3]*round{{schedule: quickSchedule}, {schedule: slowSchedule}, {schedule: slowSchedule}}}
	for i := range table {
		r := w.rounds[roundOf[table[i].pace]]
		r.rows = append(r.rows, &table[i])
	}
	return w
}

// Run checks until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, r := range w.rounds {
		all.Go(func() { r.repeat(ctx, w.look) })
	}
	all.Wait()
}

// Check checks all conditions now.
func (w *Watcher) Check() Report {
	began, s := time.Now(), w.look()
	for _, r := range w.rounds {
		r.check(*s, began)
	}
	return w.Latest()
}

// Latest returns the results of the last checks, the most serious first. It does not wait for the next
// ones. Results that are too old come with the condition [Stale]; dropping them would report trouble as solved.
func (w *Watcher) Latest() Report {
	all := Report{Found: []Found{}}
	for _, r := range w.rounds {
		part := r.latest.Load()
		if part == nil {
			return w.Check()
		}
		if all.Sight == nil || part.Sight.Number() < all.Sight.Number() {
			all.Sight = part.Sight
		}
		all.Found = append(all.Found, part.Found...)
		all.Meters = part.Meters // the surveys come last
		if part.spendings != nil {
			all.spendings = part.spendings
		}
	}
	if i := slices.IndexFunc(w.rounds[:], (*round).isStale); i >= 0 {
		all.Found = append(all.Found, w.rounds[i].latest.Load().stale())
	}
	slices.SortStableFunc(all.Found, func(a, b Found) int { return severityOrder[a.Severity] - severityOrder[b.Severity] })
	return all
}

// severityOrder puts the most serious findings first.
var severityOrder = map[string]int{api.Critical: 0, api.Warning: 1}

// round has conditions that are checked one after the other.
type round struct {
	schedule
	rows   []*Row
	latest atomic.Pointer[datedReport]

	mu     sync.Mutex // held during a check
	memory memory
}

// A datedReport is a report with the beginning of its checks, by the monotonic clock.
type datedReport struct {
	Report
	began    time.Time
	schedule // at the size of the state that the checks saw
}

func (r *round) isStale() bool {
	latest := r.latest.Load()
	return time.Since(latest.began) > latest.staleAfter
}

// stale returns the finding that the report is too old.
func (r *datedReport) stale() Found {
	return Found{&staleRow, Finding{Object: r.Sight.Node, Since: r.Sight.ms(), Sentence: fmt.Sprintf(
		"The conditions of %s are unknown: some of its checks last ran %s ago.", r.Sight.Node, phrase.Rounded(time.Since(r.began).Milliseconds()))}}
}

func (r *round) repeat(ctx context.Context, look func() *Sight) {
	for ctx.Err() == nil {
		began := time.Now()
		r.check(*look(), began)
		select {
		case <-time.After(min(max(every, share*time.Since(began)), r.latest.Load().longestPause)):
		case <-ctx.Done():
		}
	}
}

func (r *round) check(s Sight, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.memory = &r.memory
	r.memory.look(&s)
	report := Report{Sight: &s, Found: r.memory.check(&s, r.rows), Meters: map[string]string{}}
	report.spendings = r.memory.spendings
	for _, f := range report.Found {
		report.addMeters(f.Name, f.Finding)
	}
	_, settlements := s.Oracle().CountOpen()
	r.latest.Store(&datedReport{report, began, r.at(s.Oracle().CountMeters() + settlements)})
}

// addMeters remembers the condition of the meters that a finding is about.
func (r *Report) addMeters(condition string, f Finding) {
	if condition != api.MeterSilent && condition != api.MeterNotCounting {
		return
	}
	if f.More == nil {
		r.Meters[f.Object] = condition
	}
	for _, meter := range f.More {
		r.Meters[meter] = condition
	}
}
