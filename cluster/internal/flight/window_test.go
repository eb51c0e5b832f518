package flight

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A sender always has something to send. The receiver works on one item after the other. The figures count
// once the sender has adapted.
func TestWindowFollowsDistanceAndWork(t *testing.T) {
	const working, ms = 4, time.Millisecond
	for name, c := range map[string]struct {
		roundTrip, work time.Duration
		bytes           int
		most            int           // items under way
		perSecond       int           // at least
		slowest         time.Duration // answer
	}{
		"near":              {0, 10 * ms, 100, working, 100, working * 10 * ms},
		"far":               {250 * ms, ms, 100, working + 31, 130, 255 * ms},
		"very far":          {2000 * ms, ms, 100, working + MaxTravelling, 31, 2005 * ms},
		"far, a slow disk":  {250 * ms, 20 * ms, 100, working + 13, 49, 350 * ms},
		"far, large pieces": {250 * ms, ms, maxTravellingBytes / 8, 8, 30, 255 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			const adapt, measure = 10 * time.Second, 10 * time.Second
			w := NewWindow(working, func() time.Duration { return c.roundTrip })
			var answers sync.WaitGroup
			var busyUntil time.Time
			var slowest time.Duration
			most, sent := 0, 0
			for began := time.Now(); w.Wait(nil) && time.Since(began) < adapt+measure; {
				w.Sent(c.bytes)
				busyUntil = time.Now().Add(max(0, time.Until(busyUntil)) + c.work)
				took := time.Until(busyUntil) + c.roundTrip
				if time.Since(began) >= adapt {
					sent++
					most = max(most, w.underWay())
					slowest = max(slowest, took)
				}
				answers.Add(1)
				time.AfterFunc(took, func() {
					defer answers.Done()
					w.Answered()
				})
			}
			answers.Wait()
			if rate := sent / int(measure.Seconds()); most > c.most || rate < c.perSecond || slowest > c.slowest {
				t.Errorf("%s: up to %d under way, %d a second, answered within %s", name, most, rate, slowest)
			}
		})
	}
}

func TestWaitEndsWithTheSender(t *testing.T) {
	w := NewWindow(1, func() time.Duration { return 0 })
	w.Sent(1)
	stop := make(chan struct{})
	close(stop)
	if w.Wait(stop) {
		t.Error("a full window has room")
	}
}

func TestOnlyAFullWindowAddsToTimeFull(t *testing.T) {
	for roundTrip, want := range map[time.Duration]time.Duration{0: time.Second, time.Second: 0} {
		synctest.Test(t, func(t *testing.T) {
			w := NewWindow(1, func() time.Duration { return roundTrip })
			w.Sent(1)
			defer time.AfterFunc(time.Second, w.Answered).Stop()
			w.Wait(nil)
			if got := w.TimeFull(); got != want {
				t.Errorf("with a round trip of %s the window was full for %s", roundTrip, got)
			}
		})
	}
}
