package transfer

import (
	"context"
	"io"
	"time"
)

// A Watch is the context of one transfer. It ends when the transfer falls behind its pace; [context.Cause] is then
// a [*StallError].
type Watch struct {
	movable
	pace      Pace
	jobs      *Limit // the innermost one
	allowance Allowance
	earned    time.Duration // by bytes, and not yet passed on to the jobs
	excused   time.Time     // up to which the jobs' time has not counted
}

// Watch begins a transfer. The caller must call End.
func (p Pace) Watch(parent context.Context) *Watch {
	now := time.Now()
	w := &Watch{pace: p, jobs: limitOf(parent), allowance: p.Begin(now), excused: now}
	w.start(parent, p.Patience, func() (time.Time, error) { return w.allowance.Deadline(), w.allowance.Stall() })
	return w
}

// Moved records bytes that were sent or received.
func (w *Watch) Moved(n int) {
	from, to := w.record(n, time.Now())
	for job := w.jobs; job != nil; job = job.outer {
		job.excuse(from, to)
		if job.restarts && n > 0 {
			job.Restart()
		}
	}
}

// record returns the span that the bytes have earned for the jobs.
func (w *Watch) record(n int, now time.Time) (from, to time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowance.Moved(n, now)
	w.earned += w.pace.timeFor(n)
	span := min(w.earned, now.Sub(w.excused))
	w.earned = min(w.earned-span, w.pace.Patience)
	from = w.excused
	w.excused = from.Add(span)
	return from, w.excused
}

// Hold adds time in which the peer may send nothing, as in a long poll. That time counts for the jobs. Call
// [Watch.Resume] when the peer begins to send.
func (w *Watch) Hold(delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowance = Pace{Patience: w.pace.Patience + delay, Rate: w.pace.Rate}.Begin(time.Now())
}

// Resume begins the patience again, for the next part of an exchange.
func (w *Watch) Resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if w.allowance.pace != w.pace {
		w.excused = now
	}
	w.allowance = w.pace.Begin(now)
	if w.err == nil {
		w.timer.Reset(w.pace.Patience)
	}
}

// Reader returns a reader whose bytes count as progress. The watch does not interrupt a read: the source must end with the
// watch's context, as the body of an HTTP response does.
func (w *Watch) Reader(r io.Reader) io.Reader { return watchedReader{r, w} }

type watchedReader struct {
	source io.Reader
	watch  *Watch
}

func (r watchedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.watch.Moved(n)
	return n, err
}
