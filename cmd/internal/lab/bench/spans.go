package bench

import (
	"sync"
	"time"
)

// spanLength is the length of a span of the clock.
const spanLength = 10 * time.Second

// Span counts the readings in ten seconds of the clock, or in the rest at the end.
type Span struct {
	Seconds      float64 `json:"seconds"`
	Readings     int     `json:"readings"`
	ReadingsPerS float64 `json:"readings_per_s"`
}

// spans counts readings by a clock that stops between windows.
type spans struct {
	mu      sync.Mutex
	before  time.Duration // clock time before it last started
	began   time.Time     // zero while it stands
	counted []int
}

// start starts the clock.
func (s *spans) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
}

// stop stops the clock and returns its total time.
func (s *spans) stop() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before += time.Since(s.began)
	s.began = time.Time{}
	return s.before
}

// count adds readings to the current span. Those while the clock stands are in no span.
func (s *spans) count(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return
	}
	at := int((s.before + time.Since(s.began)) / spanLength)
	for len(s.counted) <= at {
		s.counted = append(s.counted, 0)
	}
	s.counted[at] += n
}

// list returns all spans so far.
func (s *spans) list() []Span {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Span
	for from := time.Duration(0); from < s.before; from += spanLength {
		n := 0
		if i := len(out); i < len(s.counted) {
			n = s.counted[i]
		}
		length := min(spanLength, s.before-from)
		out = append(out, Span{length.Round(time.Millisecond).Seconds(), n, float64(n) / length.Seconds()})
	}
	return out
}
