package linger

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	ms     = time.Millisecond
	limit  = 125 * ms
	commit = 5 * ms
)

// A scene is half a minute of a leader's work, in steps of a millisecond.
type scene struct {
	limit, roundTrip time.Duration
	perSecond        int             // requests that come at random times, whatever the answers
	keys             int             // of these requests
	clients          []time.Duration // Each awaits its answer, and then takes so long. They share a further key.
}

type outcome struct {
	requests, ofClients, entries int
	longest                      time.Duration // of the waits in the queue
}

func (c scene) play(t *testing.T) (out outcome) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		s, random := New(c.limit), rand.New(rand.NewPCG(1, 2))
		events := map[time.Duration][]func(){}
		var now, oldest time.Duration
		var queue []func()
		request := func(key fsm.KeyID, then func()) {
			if len(queue) == 0 {
				oldest = now
			}
			out.requests++
			answered := s.Arrived(key)
			queue = append(queue, func() { answered(); then() })
		}
		for _, think := range c.clients {
			var send func()
			send = func() {
				out.ofClients++
				request(fsm.KeyID{1}, func() { events[now+think] = append(events[now+think], send) })
			}
			send()
		}
		for ; now < 30*time.Second; now += ms {
			for _, event := range events[now] {
				event()
			}
			if random.IntN(1_000) < c.perSecond {
				request(fsm.KeyID{2, byte(random.IntN(c.keys))}, func() {})
			}
			if len(queue) > 0 && s.Wait(len(queue), c.roundTrip) == 0 {
				s.Proposed()
				applied := now + commit + c.roundTrip
				events[applied] = append(events[applied], queue...)
				out.entries++
				out.longest = max(out.longest, now-oldest)
				queue = nil
			}
			<-time.After(ms)
		}
	})
	return out
}

func TestSteadyReadingsShareEntries(t *testing.T) {
	for _, keys := range []int{1, 5, 50, 256} {
		got := scene{limit: limit, perSecond: 56, keys: keys}.play(t)
		if got.entries*5 > got.requests || got.longest > limit {
			t.Errorf("with %d keys: %+v", keys, got)
		}
	}
}

func TestChanceGapsBeginNoPause(t *testing.T) {
	for _, perSecond := range []int{150, 300} {
		if got := (scene{limit: limit, perSecond: perSecond, keys: 256}).play(t); got.entries*15 > got.requests {
			t.Errorf("at %d a second: %+v", perSecond, got)
		}
	}
}

func TestEnoughReadingsEndTheWait(t *testing.T) {
	got := scene{limit: limit, perSecond: 1_000, keys: 1}.play(t)
	if want := (enoughReadings - 1) * ms; got.longest != want {
		t.Errorf("%+v, want a wait of %s", got, want)
	}
}

func TestNobodyWaitsInVain(t *testing.T) {
	for name, c := range map[string]scene{
		"rare readings":           {limit: limit, perSecond: 5, keys: 5},
		"a single client":         {limit: limit, clients: []time.Duration{ms}},
		"one that takes its time": {limit: limit, clients: []time.Duration{40 * ms}},
		"a far committee":         {limit: limit, perSecond: 56, keys: 5, roundTrip: limit},
		"no limit":                {perSecond: 56, keys: 5},
	} {
		if got := c.play(t); got.longest != 0 || got.requests < 100 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestClientsThatAwaitAnswersKeepTheirPace(t *testing.T) {
	for name, c := range map[string]scene{
		"two in step":          {clients: []time.Duration{ms, ms}},
		"sixteen in step":      {clients: slices.Repeat([]time.Duration{ms}, 16)},
		"four at four paces":   {clients: []time.Duration{2 * ms, 10 * ms, 20 * ms, 40 * ms}},
		"one among the meters": {clients: []time.Duration{ms}, perSecond: 56, keys: 5},
	} {
		without := c.play(t)
		c.limit = limit
		if with := c.play(t); with.ofClients*100 < without.ofClients*98 {
			t.Errorf("%s: %d requests instead of %d", name, with.ofClients, without.ofClients)
		}
	}
}
