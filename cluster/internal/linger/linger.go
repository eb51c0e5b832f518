// Package linger decides whether a leader lets readings wait for further ones, so that they share an entry of the log.
// Each entry costs every node several synced pages, however small it is.
//
// Waiting helps only if further readings come meanwhile. So readings wait only while all of this holds:
//
//   - Requests arrive steadily. A lone one does not wait.
//   - They come from several clients: lately one has arrived while another had no answer yet. A client that sends one
//     request after the other does not wait.
//   - The last waits have collected something. Clients that each wait for their answer arrive together, and then fall
//     silent. After a few such waits a pause follows, which doubles with each further one.
//   - Only readings wait, and too few to fill the pages of an entry.
//
// The limit counts from the last entry with commands, and includes the round trip of a commit. So a far committee does not wait.
package linger

import (
	"sync"
	"time"
)

const (
	// enoughReadings are worth an entry of their own.
	enoughReadings = 24
	// Requests are steady if the last steadyRequests have come within steadyLimits times the limit.
	steadyRequests = 32
	steadyLimits   = 16
	// patience is the number of waits in a row that may collect nothing.
	patience = 3
	// The first pause is firstPause times the limit. It doubles at most maxDoublings times.
	firstPause   = 10
	maxDoublings = 6
)

// A Schedule follows the requests and the entries of one leadership. Its methods are safe for concurrent use.
type Schedule struct {
	limit time.Duration

	mu         sync.Mutex
	arrivals   []time.Time // of the last steadyRequests requests
	unanswered int
	overlapped time.Time // when a request last found another one unanswered

	proposed time.Time // of the last entry with commands
	first    time.Time // of the first request since then
	due      time.Time // the end of the present wait, or zero

	fruitless  int // waits in a row
	pauseUntil time.Time
}

// New returns a schedule that delays no reading by more than limit. Without a positive limit nothing waits.
func New(limit time.Duration) *Schedule { return &Schedule{limit: limit} }

// Arrived records a request with readings. The caller must call Answered before the client gets its answer.
func (s *Schedule) Arrived() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.unanswered > 0 {
		s.overlapped = now
	}
	s.unanswered++
	if s.first.IsZero() {
		s.first = now
	}
	if len(s.arrivals) == steadyRequests {
		s.arrivals = s.arrivals[1:]
	}
	s.arrivals = append(s.arrivals, now)
}

// Answered records the end of a request.
func (s *Schedule) Answered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unanswered--
}

// Wait returns how much longer so many readings are to wait, or 0. A commit spends roundTrip in the network.
func (s *Schedule) Wait(readings int, roundTrip time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, due := time.Now(), s.proposed.Add(s.limit-roundTrip)
	if readings >= enoughReadings || !now.Before(due) || now.Before(s.pauseUntil) || !s.isStream(now) {
		return 0
	}
	s.due = due
	return due.Sub(now)
}

// isStream reports whether several clients send steadily.
func (s *Schedule) isStream(now time.Time) bool {
	lately := now.Add(-steadyLimits * s.limit)
	return len(s.arrivals) == steadyRequests && s.arrivals[0].After(lately) && s.overlapped.After(lately)
}

// Proposed records an entry with the commands that have waited.
func (s *Schedule) Proposed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if !s.due.IsZero() && !s.first.IsZero() {
		s.judgeWait(now)
	}
	s.proposed = now
	s.first = time.Time{}
	s.due = time.Time{}
}

// judgeWait counts a wait as fruitless if all its requests came in its first quarter. One that ended early proves
// nothing unless it lasted half of the time allowed.
func (s *Schedule) judgeWait(now time.Time) {
	waited, collected := now.Sub(s.first), s.arrivals[len(s.arrivals)-1].Sub(s.first)
	switch {
	case 4*collected > waited:
		s.fruitless = 0
	case 2*now.Sub(s.proposed) >= s.due.Sub(s.proposed):
		s.fruitless++
		if s.fruitless >= patience {
			s.pauseUntil = now.Add(firstPause * s.limit << min(s.fruitless-patience, maxDoublings))
		}
	}
}
