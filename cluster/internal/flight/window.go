// Package flight limits how much a sender has under way, so that its work is done in batches and distance costs
// no throughput.
//
// The time until an answer has two parts: the round trip of the network, and work, such as writing to a disk or
// waiting for a full link. A few items at a time keep the receiver busy, and the rest collects meanwhile and forms the
// next batch. Items that only travel keep nobody busy. So a [Window] allows its few items, and as many more as the
// receiver finishes in a round trip. Without a distance it allows only the few.
//
// With 4 items, 10 ms of work and a round trip of 250 ms, 29 items are under way, at equal intervals.
package flight

import (
	"sync"
	"time"
)

const (
	// MaxTravelling is how many items a distance adds to a window at most.
	MaxTravelling = 64
	// maxTravellingBytes is the size of all items under way from which a distance adds none. On a narrow link more
	// would only wait, and urgent items behind them.
	maxTravellingBytes = 1 << 20
	// leastWork is the part of a round trip for which a distance adds one item at most. With less, the nodes sync more
	// often and no client waits less.
	leastWork = 8 * time.Millisecond
)

// A Window decides when the next item may be sent. One goroutine waits and sends; any may report answers.
type Window struct {
	working   int
	roundTrip func() time.Duration
	answered  chan struct{} // holds a token after an answer
	timeFull  time.Duration // only the sender uses it

	mu      sync.Mutex
	items   []item // under way, the oldest first
	bytes   int
	took    time.Duration // from the last answered item to its answer
	answers []time.Time   // of the last MaxTravelling items
}

type item struct {
	sent  time.Time
	bytes int
}

// NewWindow returns a window in which so many items are worked on at a time. roundTrip returns the delay of the
// network alone, or 0 if it is unknown.
func NewWindow(working int, roundTrip func() time.Duration) *Window {
	return &Window{working: working, roundTrip: roundTrip, answered: make(chan struct{}, 1)}
}

// Wait waits until an item may be sent. It returns false if stop is closed first.
func (w *Window) Wait(stop <-chan struct{}) bool {
	for {
		delay, full := w.delay()
		var passed <-chan time.Time
		if !full {
			if delay <= 0 {
				return true
			}
			passed = time.After(delay)
		}
		began := time.Now()
		select {
		case <-stop:
			return false
		case <-w.answered:
		case <-passed:
		}
		if full {
			w.timeFull += time.Since(began)
		}
	}
}

// TimeFull returns the total time for which the sender has waited for answers. Only the sender may call it.
func (w *Window) TimeFull() time.Duration { return w.timeFull }

// delay returns how long the next item must wait, or that it must wait for an answer.
func (w *Window) delay() (delay time.Duration, full bool) {
	if w.underWay() < w.working {
		return 0, false
	}
	roundTrip := w.roundTrip()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.items) < w.working {
		return 0, false
	}
	// An overdue answer shows at once that the work has grown.
	took := max(w.took, time.Since(w.items[0].sent), roundTrip+leastWork)
	size := w.working + w.travelling(roundTrip, took-roundTrip)
	if len(w.items) >= size || w.bytes >= maxTravellingBytes {
		return 0, true
	}
	// Equal gaps keep a burst from using the whole window, after which all would wait for a round trip.
	return took/time.Duration(size) - time.Since(w.items[len(w.items)-1].sent), false
}

// travelling returns how many items the receiver finishes in a round trip. It can do one after the other, and what it
// has just done. The caller holds the lock.
func (w *Window) travelling(roundTrip, work time.Duration) int {
	done, since := 0, time.Now().Add(-roundTrip)
	for _, at := range w.answers {
		if at.After(since) {
			done++
		}
	}
	return min(max(done, int(roundTrip/work)), int(roundTrip/leastWork), MaxTravelling)
}

func (w *Window) underWay() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.items)
}

// Sent records an item of that size.
func (w *Window) Sent(bytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.items = append(w.items, item{time.Now(), bytes})
	w.bytes += bytes
}

// Answered records the answer to the oldest item, or its loss.
func (w *Window) Answered() {
	w.mu.Lock()
	defer w.mu.Unlock()
	oldest := w.items[0]
	w.items = w.items[1:]
	w.bytes -= oldest.bytes
	w.took = time.Since(oldest.sent)
	w.answers = append(w.answers[max(0, len(w.answers)+1-MaxTravelling):], time.Now())
	select {
	case w.answered <- struct{}{}:
	default:
	}
}
