package raftguard

import (
	"slices"
	"sync"
	"time"
)

// roundTripPeriod is how long the answers of a member are compared. The fastest of two such periods counts, because it has
// waited least for processors, disks and other messages.
const roundTripPeriod = time.Second

// roundTrips has the distances of the members, as this node measures them while it leads.
type roundTrips struct {
	mu sync.Mutex
	of map[string]fastestAnswers
}

// fastestAnswers are the shortest times until a member's answer.
type fastestAnswers struct {
	began           time.Time // the current period
	current, before time.Duration
}

// record adds the answer to a message that was sent at that time.
func (r *roundTrips) record(member string, sent time.Time) {
	now := time.Now()
	took := now.Sub(sent)
	r.mu.Lock()
	defer r.mu.Unlock()
	f, known := r.of[member]
	switch {
	case !known:
		f = fastestAnswers{began: now, current: took, before: took}
	case now.Sub(f.began) >= roundTripPeriod:
		f = fastestAnswers{began: now, current: took, before: f.current}
	default:
		f.current = min(f.current, took)
	}
	if r.of == nil {
		r.of = map[string]fastestAnswers{}
	}
	r.of[member] = f
}

// RoundTrip returns the delay of the network to a follower and back. It reports false unless this node has led lately,
// and the follower answers.
func (g *Guard) RoundTrip(member string) (time.Duration, bool) {
	g.roundTrips.mu.Lock()
	defer g.roundTrips.mu.Unlock()
	f, known := g.roundTrips.of[member]
	if !known || time.Since(f.began) > roundTripPeriod+2*g.ElectionTimeout {
		return 0, false
	}
	return min(f.current, f.before), true
}

// QuorumRoundTrip returns the part of a commit's time that the network takes: the round trip to the farthest of the
// nearest followers that make a quorum with this node. It is 0 if too few answer.
func (g *Guard) QuorumRoundTrip() time.Duration {
	committee := g.Committee()
	trips := []time.Duration{0} // this node
	for _, m := range committee.Members {
		if trip, known := g.RoundTrip(m.Name); known && m.Active {
			trips = append(trips, trip)
		}
	}
	if len(trips) < committee.Needed {
		return 0
	}
	slices.Sort(trips)
	return trips[committee.Needed-1]
}
