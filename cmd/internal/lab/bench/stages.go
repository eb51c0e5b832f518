package bench

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// stages follows what all gateways learn about their readings.
type stages struct {
	first uint64 // register of the readings that all meters report at once

	mu       sync.Mutex
	counts   stageCounts
	reported map[string]time.Time // later readings that are not accepted yet, by meter
	answered []answered           // the other later readings
}

type stageCounts struct {
	accepted, settled int
	firstSettled      int            // those that were the first of their meter
	deferred          int            // refusals for now, after which a gateway sends the reading again
	failed            map[string]int // by stage and cause
}

// answered is the acceptance of a reading, with the moment when its gateway was to get it.
type answered struct {
	sample
	reported time.Time
}

func newStages(first uint64) *stages {
	return &stages{first: first, counts: stageCounts{failed: map[string]int{}}, reported: map[string]time.Time{}}
}

// add counts a change of a reading's stage. A stage comes again when it is final.
func (s *stages) add(change outbox.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch stage := change.Stage; {
	case change.Final, stage == outbox.Sent, stage == outbox.Paid:
	case stage == outbox.Stored:
		s.counts.deferred++
	case stage == outbox.Accepted:
		s.counts.accepted++
		if at, timed := s.reported[change.Meter]; timed {
			delete(s.reported, change.Meter)
			s.answered = append(s.answered, answered{sample{time.Now(), change.Leaf}, at})
		}
	case stage == outbox.Settled:
		if s.counts.settled++; change.Register == s.first {
			s.counts.firstSettled++
		}
	default:
		s.counts.failed[fmt.Sprint(stage, " ", change.Code, change.Reason)]++
	}
}

// now returns the counts so far.
func (s *stages) now() stageCounts {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts
	counts.failed = maps.Clone(counts.failed)
	return counts
}

// expect starts the clock for the later readings of some meters.
func (s *stages) expect(meters []string, due time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, meter := range meters {
		s.reported[meter] = due
	}
}

// waitsSince reports whether a reading from before a moment is not accepted yet.
func (s *stages) waitsSince(moment time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, at := range s.reported {
		if at.Before(moment) {
			return true
		}
	}
	return false
}

// answeredBetween returns the acceptances of the readings that were reported in some time, and how long they took.
func (s *stages) answeredBetween(from, to time.Time) (samples []sample, latency *histogram) {
	s.mu.Lock()
	defer s.mu.Unlock()
	latency = new(histogram)
	for _, a := range s.answered {
		if !a.reported.Before(from) && a.reported.Before(to) {
			samples = append(samples, a.sample)
			latency.record(a.at.Sub(a.reported))
		}
	}
	return samples, latency
}
