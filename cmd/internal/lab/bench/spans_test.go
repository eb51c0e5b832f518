package bench

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSpansFollowTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s spans
		pass := func(d time.Duration) { <-time.After(d) }
		s.count(1000) // the clock stands
		s.start()
		pass(6 * time.Second)
		s.count(60)
		if got := s.stop(); got != 6*time.Second {
			t.Errorf("the clock says %v", got)
		}
		pass(time.Minute)
		s.count(1000)
		s.start()
		pass(3 * time.Second)
		s.count(40)
		pass(12 * time.Second)
		s.count(22) // at 21 s
		pass(time.Second)
		s.stop()
		want := []Span{{10, 100, 10}, {10, 0, 0}, {2, 22, 11}}
		got := s.list()
		if len(got) != len(want) {
			t.Fatalf("%+v", got)
		}
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("span %d: %+v, want %+v", i, got[i], want[i])
			}
		}
	})
}

// Where oracles attest, a reading counts when it is closed.
func TestReadingsCountWhenTheyClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, tt := range []struct{ open, counted int }{{0, 100}, {500, 70}} {
			p := phase{open: tt.open}
			p.count(20) // baselines, before the clock starts
			if tt.open > 0 {
				p.countClosed(20)
			}
			p.spans.start()
			p.count(100)
			if tt.open > 0 {
				p.countClosed(50)
				p.countClosed(90)
			}
			<-time.After(time.Second)
			p.spans.stop()
			if got := p.spans.list(); got[0].Readings != tt.counted {
				t.Errorf("at most %d open: %+v, want %d readings", tt.open, got, tt.counted)
			}
		}
	})
}
