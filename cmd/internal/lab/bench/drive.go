package bench

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// counts are the outcomes of the readings sent.
type counts struct {
	accepted, lost  int
	refused, resent map[string]int // by code, by reason
	entry           uint64         // highest log entry
	latency         histogram
	samples         []sample
	sent            [][]request // by client
}

func newCounts() *counts { return &counts{refused: map[string]int{}, resent: map[string]int{}} }

func (t *counts) add(o *counts) {
	t.accepted += o.accepted
	t.lost += o.lost
	addTo(t.refused, o.refused)
	addTo(t.resent, o.resent)
	t.entry = max(t.entry, o.entry)
	t.latency.add(&o.latency)
	t.samples = append(t.samples, o.samples...)
}

// addTo adds the counts of more to sum.
func addTo(sum, more map[string]int) {
	for key, n := range more {
		sum[key] += n
	}
}

// singleSampling is the number of single requests for one whose finality is timed. Every
// batch is timed.
const singleSampling = 16

// drive sends the requests of all clients, once.
type drive struct {
	sender     *sender
	single     bool
	until      time.Time                       // no request begins later; zero sends all
	gate       func(ctx context.Context) error // waits while too many readings are open; nil does not wait
	onAccepted func(n int)                     // called with the number accepted by each answer
}

// run sends the requests of every client and returns when all clients have finished.
func (d *drive) run(ctx context.Context, requests [][]request) (*counts, error) {
	sum := newCounts()
	parts, errs := make([]*counts, len(requests)), make([]error, len(requests))
	var clients sync.WaitGroup
	for i, mine := range requests {
		clients.Go(func() { parts[i], errs[i] = d.client(ctx, mine) })
	}
	clients.Wait()
	for i, part := range parts {
		sum.add(part)
		sum.sent = append(sum.sent, requests[i][:int(part.latency.total)])
		if errs[i] != nil {
			return sum, errs[i]
		}
	}
	return sum, nil
}

// client sends its requests one after the other.
func (d *drive) client(ctx context.Context, requests []request) (*counts, error) {
	t := newCounts()
	for i, r := range requests {
		if d.gate != nil {
			if err := d.gate(ctx); err != nil {
				return t, err
			}
		}
		began := time.Now()
		if !d.until.IsZero() && began.After(d.until) {
			break
		}
		v, resent, err := d.sender.post(ctx, r, d.single)
		if ctx.Err() != nil {
			return t, context.Cause(ctx)
		}
		answered := time.Now()
		t.latency.record(answered.Sub(began))
		t.accepted += v.accepted
		t.lost += v.open
		for _, reason := range resent {
			t.resent[reason]++
		}
		t.entry = max(t.entry, v.entry)
		for _, code := range v.refused {
			t.refused[code]++
		}
		if v.accepted > 0 && (!d.single || i%singleSampling == 0) {
			t.samples = append(t.samples, sample{answered, v.leaf})
		}
		d.onAccepted(v.accepted)
		if v.open > 0 {
			// Later readings on these lanes would only be refused.
			return t, fmt.Errorf("%d readings have no outcome after %v: %w", v.open, decidedWithin, err)
		}
	}
	return t, nil
}
