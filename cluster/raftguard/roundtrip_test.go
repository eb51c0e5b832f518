package raftguard

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestQuorumRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		members := []Member{{Name: "a", Active: true}, {Name: "near", Active: true}, {Name: "far", Active: true}, {Name: "joining"}}
		g := New(Config{Self: "a", ElectionTimeout: time.Second, Committee: func() Committee { return Committee{Members: members, Needed: 2} }})
		for _, step := range []struct {
			name    string
			answers map[string]time.Duration
			want    time.Duration
		}{
			{"nobody answers", nil, 0},
			{"the nearest voter counts", map[string]time.Duration{"near": 20 * ms, "far": 300 * ms, "joining": ms}, 20 * ms},
			{"its route has changed", map[string]time.Duration{"near": 90 * ms, "far": 300 * ms}, 90 * ms},
			{"it is lost", map[string]time.Duration{"far": 300 * ms}, 300 * ms},
		} {
			for i := range 16 {
				<-time.After(roundTripPeriod / 4)
				for member, took := range step.answers {
					busy := time.Duration(i%2) * time.Second // every second answer has waited
					g.roundTrips.record(member, time.Now().Add(-took-busy))
				}
			}
			if got := g.QuorumRoundTrip(); got != step.want {
				t.Errorf("%s: %s, want %s", step.name, got, step.want)
			}
		}
	})
}
