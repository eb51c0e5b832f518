package readonce

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A server numbers its answers, which take a second. It gives 0 if it is down, or the context ends.
type server struct {
	requests atomic.Int64
	down     bool
}

func (s *server) read(ctx context.Context, key string) int64 {
	return Do(ctx, key, func() (int64, bool) {
		n := s.requests.Add(1)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return 0, false
		}
		if s.down {
			return 0, false
		}
		return n, true
	})
}

func (s *server) step(key string) func(context.Context) {
	return func(ctx context.Context) { s.read(ctx, key) }
}

func TestReadsAheadCostOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s server
		memory := &Memory{}
		ctx := With(t.Context(), memory)
		began := time.Now()
		defer Ahead(ctx, s.step("a"), s.step("b"), s.step("b"))()
		for _, key := range []string{"c", "b", "a", "c"} {
			s.read(Ensure(ctx), key)
		}
		if took := time.Since(began); took != time.Second || s.requests.Load() != 3 {
			t.Errorf("%d requests in %v", s.requests.Load(), took)
		}
		if got := s.read(With(ctx, nil), "a"); got != 4 {
			t.Errorf("without the memory: answer %d", got)
		}
		memory.Forget()
		if got := s.read(ctx, "a"); got != 5 {
			t.Errorf("after Forget: answer %d", got)
		}
	})
}

func TestFailureIsSharedButNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := server{down: true}
		ctx := Ensure(t.Context())
		stop := Ahead(ctx, s.step("a"))
		synctest.Wait()
		s.read(ctx, "a")
		stop()
		s.down = false
		if got := s.read(ctx, "a"); got != 2 {
			t.Errorf("answer %d", got)
		}
	})
}

func TestCancelledReadFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s server
		ctx := Ensure(t.Context())
		stop := Ahead(ctx, s.step("a"))
		synctest.Wait()
		time.AfterFunc(time.Millisecond, stop)
		if got := s.read(ctx, "a"); got != 2 {
			t.Errorf("answer %d", got)
		}
	})
}
