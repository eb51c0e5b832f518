package bench

import "testing"

func TestNodeTimesCountOnlyWhatWasAdded(t *testing.T) {
	node := func(fast, slow, all, digests float64) scrape {
		return scrape{batchBucket + `0.1"}`: fast, batchBucket + `0.5"}`: slow, batchBucket + `+Inf"}`: all, digestCounter: digests, digestWaitCounter: digests / 4}
	}
	before := []scrape{node(0, 50, 100, 8), {}} // the second node has had no request yet
	for name, c := range map[string]struct {
		after []scrape
		want  NodeTimes
	}{
		"one in a hundred is slow":    {[]scrape{node(50, 100, 150, 10), node(49, 50, 50, 2)}, NodeTimes{100, 4, 1}},
		"two in a hundred are slow":   {[]scrape{node(50, 100, 150, 8), node(48, 50, 50, 0)}, NodeTimes{P99Ms: 500}},
		"slower than the last bucket": {[]scrape{node(0, 50, 110, 8), {}}, NodeTimes{}},
		"no requests":                 {before, NodeTimes{}},
	} {
		if got := nodeTimesBetween(before, c.after); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
