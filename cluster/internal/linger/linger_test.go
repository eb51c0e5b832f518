package linger

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const (
	limit  = 125 * time.Millisecond
	commit = 5 * time.Millisecond
)

// A scene is two minutes of a leader's work, in steps of a millisecond.
type scene struct {
	limit, roundTrip time.Duration
	perSecond        int           // requests that come at random times, whatever the answers
	clients          int           // each of them waits for its answer,
	think            time.Duration // and then so long
}

type outcome struct {
	requests, entries int
	longest           time.Duration // of the waits in the queue
}

func (c scene) play(t *testing.T) (out outcome) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		s, random := New(c.limit), rand.New(rand.NewPCG(1, 2))
		arrivals, answers := map[time.Duration]int{0: c.clients}, map[time.Duration]int{}
		var queue []time.Duration
		for now := time.Duration(0); now < 2*time.Minute; now += time.Millisecond {
			for range answers[now] {
				s.Answered()
			}
			if c.clients > 0 {
				arrivals[now+c.think] += answers[now]
			} else if random.IntN(1_000) < c.perSecond {
				arrivals[now]++
			}
			for range arrivals[now] {
				s.Arrived()
				queue = append(queue, now)
			}
			if len(queue) > 0 && s.Wait(len(queue), c.roundTrip) == 0 {
				s.Proposed()
				answers[now+commit+c.roundTrip] += len(queue)
				out = outcome{out.requests + len(queue), out.entries + 1, max(out.longest, now-slices.Min(queue))}
				queue = nil
			}
			<-time.After(time.Millisecond)
		}
	})
	return out
}

func TestSteadyReadingsShareEntries(t *testing.T) {
	got := scene{limit: limit, perSecond: 56}.play(t)
	if got.entries*6 > got.requests || got.longest > limit {
		t.Errorf("%+v", got)
	}
}

func TestEnoughReadingsEndTheWait(t *testing.T) {
	got := scene{limit: limit, perSecond: 1_000}.play(t)
	if want := (enoughReadings - 1) * time.Millisecond; got.longest != want {
		t.Errorf("%+v, want a wait of %s", got, want)
	}
}

func TestNobodyWaitsInVain(t *testing.T) {
	for name, c := range map[string]scene{
		"rare readings":           {limit: limit, perSecond: 5},
		"a single client":         {limit: limit, clients: 1},
		"one that takes its time": {limit: limit, clients: 1, think: 20 * time.Millisecond},
		"a far committee":         {limit: limit, perSecond: 56, roundTrip: limit},
		"no limit":                {perSecond: 56},
	} {
		if got := c.play(t); got.longest != 0 || got.requests < 500 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestClientsThatAwaitAnswersKeepTheirPace(t *testing.T) {
	for _, clients := range []int{2, 16} {
		with, without := scene{limit: limit, clients: clients}.play(t), scene{clients: clients}.play(t)
		if with.requests*100 < without.requests*98 {
			t.Errorf("%d clients send %d requests instead of %d", clients, with.requests, without.requests)
		}
	}
}
