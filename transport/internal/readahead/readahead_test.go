package readahead

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A list and then a read for each of its items: two round trips, and one more for the items beyond the limit.
func TestIndependentReadsOverlap(t *testing.T) {
	for items, trips := range map[int]time.Duration{1: 2, maxRunning: 2, maxRunning + 1: 3} {
		synctest.Test(t, func(t *testing.T) {
			var made atomic.Int32
			reads := New[int](t.Context())
			get := func(name string, value int) int {
				answer, _ := reads.Get(name, func(context.Context) int {
					made.Add(1)
					<-time.After(time.Second)
					return value
				})
				return answer
			}
			began, sum := time.Now(), 0
			reads.Run(func() {
				sum = get("other", 100)
				for i := range get("list", items) {
					sum += get(fmt.Sprint(i), 1)
				}
			})
			if took := time.Since(began); sum != 100+items || took != trips*time.Second || int(made.Load()) != 2+items {
				t.Errorf("%d items: sum %d after %s and %d reads", items, sum, took, made.Load())
			}
		})
	}
}

// A read that only an incomplete run has made delays nothing, and its cancellation is not kept as an answer.
func TestUnneededReadsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := New[error](t.Context())
		slow := func(ctx context.Context) error {
			select {
			case <-time.After(time.Hour):
			case <-ctx.Done():
			}
			return ctx.Err()
		}
		began := time.Now()
		reads.Run(func() {
			if _, known := reads.Get("quick", func(context.Context) error { return nil }); !known {
				_, _ = reads.Get("slow", slow)
			}
		})
		if took := time.Since(began); took != 0 {
			t.Errorf("the run took %s", took)
		}
		if err, known := reads.Get("slow", slow); err != nil || !known {
			t.Errorf("after the run: %v, known %t", err, known)
		}
	})
}
