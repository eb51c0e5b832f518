// Package linger decides whether a leader lets readings wait for further ones, so that they share an entry of the log.
// Each entry costs every node several synced pages, however small it is.
//
// Waiting helps only if further readings come meanwhile, and it slows a client that sends more after each answer. So readings
// wait only while all of this holds:
//
//   - Requests arrive steadily. A lone one does not wait.
//   - None is of a key that sends one request right after the answer to the other.
//   - Requests keep coming during the wait. Several clients with one key that await their answers fall silent instead, unless others send too.
//     If a few waits in a row end that way, a pause follows, which doubles with each further one.
//   - The readings are too few to fill the pages of an entry.
//
// The limit counts from the last entry with commands, and includes the round trip of a commit. So a far committee does not wait.
package linger

import (
	"maps"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// enoughReadings are worth an entry of their own.
	enoughReadings = 24
	// Requests are steady if the last steadyRequests have come within steadyLimits times the limit.
	steadyRequests = 32
	steadyLimits   = 16
	// promptReturns is how often in a row a key must follow its answer with a request to count as a single client:
	// within a quarter of the limit, or before any other key sends.
	promptReturns = 3
	// silentGaps is the silence that ends a wait, in mean gaps between two requests. Among independent senders, one gap in a
	// thousand is that long. Half of the limit always ends a wait.
	silentGaps = 8
	// patience is the number of waits in a row that may end in silence.
	patience = 3
	// The first pause is firstPause times the limit. It doubles up to pauseDoublings times.
	firstPause     = 10
	pauseDoublings = 6
)

// A Schedule follows the requests and the entries of one leadership. Its methods are safe for concurrent use.
type Schedule struct {
	limit time.Duration

	mu       sync.Mutex
	arrivals []time.Time           // of the last steadyRequests requests
	senders  map[fsm.KeyID]*sender // those with a request, or with an answer within the limit
	last     *sender               // of the newest request
	awaited  int                   // unanswered requests of single clients

	proposed time.Time // of the last entry with commands
	waiting  bool      // readings have had to wait since then

	silences   int // waits in a row that ended in silence
	pauseUntil time.Time
}

// A sender is the recent past of one key.
type sender struct {
	unanswered int
	answered   time.Time // its last request
	returns    int       // requests in a row that came soon after the answer to the one before
}

// New returns a schedule that delays no reading by more than limit. Without a positive limit nothing waits.
func New(limit time.Duration) *Schedule {
	return &Schedule{limit: limit, senders: map[fsm.KeyID]*sender{}}
}

// Arrived records a request with readings of a key. The caller must call answered before the client gets its answer.
func (s *Schedule) Arrived(key fsm.KeyID) (answered func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.arrivals) == steadyRequests {
		s.arrivals = s.arrivals[1:]
	}
	s.arrivals = append(s.arrivals, time.Now())

	from := s.senders[key]
	if from == nil {
		from = new(sender)
		s.senders[key] = from
	}
	prompt := from == s.last || time.Since(from.answered) < s.limit/4
	s.last = from
	if from.unanswered == 0 && prompt {
		from.returns++
	} else {
		from.returns = 0
	}
	from.unanswered++
	single := from.returns >= promptReturns
	if single {
		s.awaited++
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		from.unanswered--
		from.answered = time.Now()
		if single {
			s.awaited--
		}
	}
}

// Wait returns how much longer so many queued readings are to wait, or 0. A commit spends roundTrip in the network. The
// caller asks again after that time, and whenever a command is added.
func (s *Schedule) Wait(readings int, roundTrip time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.awaited > 0 || now.Before(s.pauseUntil) || !s.isSteady(now) {
		return 0
	}
	untilLimit, untilSilence := s.proposed.Add(s.limit-roundTrip).Sub(now), s.silentFrom().Sub(now)
	if wait := min(untilLimit, untilSilence); wait > 0 && readings < enoughReadings {
		s.waiting = true
		return wait
	}
	if s.waiting {
		s.endWait(now, untilSilence <= 0)
	}
	return 0
}

func (s *Schedule) isSteady(now time.Time) bool {
	return len(s.arrivals) == steadyRequests && now.Sub(s.arrivals[0]) < steadyLimits*s.limit
}

// silentFrom returns the time at which the next of some steady requests is overdue.
func (s *Schedule) silentFrom() time.Time {
	last := s.arrivals[steadyRequests-1]
	meanGap := last.Sub(s.arrivals[0]) / (steadyRequests - 1)
	return last.Add(min(silentGaps*meanGap, s.limit/2))
}

// endWait begins a pause if too many waits have ended in silence.
func (s *Schedule) endWait(now time.Time, silent bool) {
	s.waiting = false
	if !silent {
		s.silences = 0
		return
	}
	s.silences++
	if s.silences >= patience {
		s.pauseUntil = now.Add(firstPause * s.limit << min(s.silences-patience, pauseDoublings))
	}
}

// Proposed records an entry with commands.
func (s *Schedule) Proposed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proposed = time.Now()
	s.waiting = false
	maps.DeleteFunc(s.senders, func(_ fsm.KeyID, from *sender) bool {
		return from.unanswered == 0 && s.proposed.Sub(from.answered) >= s.limit
	})
}
