package transfer

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A line carries one thing at a time, and then delays it.
type line struct {
	each, delay time.Duration

	mu      sync.Mutex
	free    time.Time
	running int
}

func (l *line) fetch(i int) (int, error) {
	// Those that begin together reach the line in order.
	time.Sleep(time.Duration(i)) //nolint:forbidigo // a delay in the virtual time of a bubble
	l.mu.Lock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(l.each)
	arrival := l.free.Add(l.delay)
	l.running++
	l.mu.Unlock()
	time.Sleep(time.Until(arrival)) //nolint:forbidigo // a delay in the virtual time of a bubble
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running--
	return i, nil
}

func TestInOrderFitsItsWindowToTheLink(t *testing.T) {
	const things = 200
	for name, tt := range map[string]struct {
		each, longest time.Duration
		mostRunning   int
	}{
		"a wide link is not idle":       {each: time.Millisecond, longest: 17 * time.Second, mostRunning: maxWindow},
		"a narrow link has few at risk": {each: 3 * time.Second, longest: 660 * time.Second, mostRunning: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &line{each: tt.each, delay: 600 * time.Millisecond}
				began := time.Now()
				used := 0
				err := InOrder(things, l.fetch, func(i, value int) error {
					l.mu.Lock()
					defer l.mu.Unlock()
					if i != used || value != i || l.running >= tt.mostRunning {
						t.Errorf("result %d is %d of fetch %d, with %d others running", used, value, i, l.running)
					}
					used++
					return nil
				})
				if took := time.Since(began); err != nil || used != things || took > tt.longest {
					t.Errorf("%d things took %v: %v", used, took, err)
				}
			})
		})
	}
}

func TestInOrderEndsAtTheFirstErrorInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, early := errors.New("late"), errors.New("early")
		var running atomic.Int32
		fetch := func(i int) (int, error) {
			running.Add(1)
			defer running.Add(-1)
			switch i {
			case 5:
				time.Sleep(time.Second) //nolint:forbidigo // a delay in the virtual time of a bubble
				return 0, late
			case 6:
				return 0, early
			case 7:
				time.Sleep(time.Minute) //nolint:forbidigo // a delay in the virtual time of a bubble
			}
			return i, nil
		}
		used := 0
		err := InOrder(100, fetch, func(int, int) error { used++; return nil })
		if !errors.Is(err, late) || used != 5 || running.Load() != 0 {
			t.Errorf("%d results were used, and %d fetches still run: %v", used, running.Load(), err)
		}
	})
}
