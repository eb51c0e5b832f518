package transfer

import (
	"testing"
	"time"
)

func TestAPortionFollowsTheLink(t *testing.T) {
	p := Portion{Least: 100, Most: 10_000, Takes: 4 * time.Second}
	for _, c := range []struct {
		size int
		took time.Duration
		next int
	}{
		{1, time.Second, 100},
		{100, time.Second, 400},
		{10, time.Second, 400},
		{400, 8 * time.Second, 200},
		{200, time.Minute, 100},
		{100, 0, 10_000},
	} {
		if p.Done(c.size, c.took); p.Size() != c.next {
			t.Errorf("after %d in %v: %d, want %d", c.size, c.took, p.Size(), c.next)
		}
	}
	if p.Failed(); p.Size() != 100 {
		t.Errorf("after a failure: %d", p.Size())
	}
}
