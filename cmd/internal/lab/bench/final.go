package bench

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
)

// pollFinal is the precision of the times at which checkpoints are published.
const pollFinal = 20 * time.Millisecond

// sample is an answered request: the time of the answer, and its leaf.
type sample struct {
	at   time.Time
	leaf uint64
}

// finality records when a node published each checkpoint with k cosignatures.
type finality struct {
	mu    sync.Mutex
	steps []sample // tree sizes, rising
}

// watch records every new size until ctx ends. If the node does not answer for a while,
// the next answer counts for the whole gap.
func (f *finality) watch(ctx context.Context, api *client.Client) {
	for range wait.Ticks(ctx, pollFinal) {
		if status, err := api.Status(ctx); err == nil {
			f.record(time.Now(), uint64(status.FinalSize))
		}
	}
}

func (f *finality) record(at time.Time, size uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n := len(f.steps); n == 0 || f.steps[n-1].leaf < size {
		f.steps = append(f.steps, sample{at, size})
	}
}

// finalAt returns the time of the first published checkpoint that covers a leaf.
func (f *finality) finalAt(leaf uint64) (time.Time, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := sort.Search(len(f.steps), func(i int) bool { return f.steps[i].leaf > leaf })
	if i == len(f.steps) {
		return time.Time{}, false
	}
	return f.steps[i].at, true
}

// latencies waits until all samples are final and returns the time that each took.
func (f *finality) latencies(ctx context.Context, samples []sample) (*histogram, error) {
	var last uint64
	for _, s := range samples {
		last = max(last, s.leaf)
	}
	err := poll(ctx, pollFinal, func() (bool, error) {
		_, ok := f.finalAt(last)
		return ok || len(samples) == 0, fmt.Errorf("leaf %d is not final yet", last)
	})
	if err != nil {
		return nil, err
	}
	h := &histogram{}
	for _, s := range samples {
		at, _ := f.finalAt(s.leaf)
		h.record(at.Sub(s.at))
	}
	return h, nil
}
