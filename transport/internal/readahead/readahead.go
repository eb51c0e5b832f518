// Package readahead lets sequential code make its independent reads side by side.
//
// [Reads.Run] runs the code several times. A read whose answer has not arrived begins in the background, and the code goes
// on without it. The last run finds every answer that it needs, so it has the same result as a run that waits for each read.
// The time is that of the longest chain of reads that depend on each other.
//
// The code must have no effect besides its reads and its result.
package readahead

import "context"

// maxRunning bounds the reads in the background, since a list in an answer can call for any number.
const maxRunning = 16

// Reads are the reads of one job, by name. Each is made once. The methods are not safe for concurrent use.
type Reads[A any] struct {
	ctx     context.Context
	known   map[string]A
	running map[string]bool // nil outside of Run
	arrived chan arrival[A]
	missing bool // the present run has gone on without an answer
}

type arrival[A any] struct {
	name   string
	answer A
}

// New returns the reads of a job that ends with ctx.
func New[A any](ctx context.Context) *Reads[A] {
	return &Reads[A]{ctx: ctx, known: map[string]A{}}
}

// Known returns an answer if it has arrived. It begins no read.
func (r *Reads[A]) Known(name string) (answer A, known bool) {
	answer, known = r.known[name]
	return answer, known
}

// Get returns the answer to a read. Within [Reads.Run] it does not wait, and reports whether the answer has arrived.
func (r *Reads[A]) Get(name string, read func(context.Context) A) (answer A, known bool) {
	if answer, known = r.known[name]; known {
		return answer, true
	}
	if r.running == nil {
		r.known[name] = read(r.ctx)
		return r.known[name], true
	}
	r.missing = true
	if !r.running[name] && len(r.running) < maxRunning {
		r.running[name] = true
		go func(ctx context.Context) { r.arrived <- arrival[A]{name, read(ctx)} }(r.ctx)
	}
	return answer, false
}

// Missing reports whether the present run has gone on without an answer. Its result will not be used then.
func (r *Reads[A]) Missing() bool { return r.missing }

// Run runs work until it finds all its answers. It then cancels the reads that were not needed after all.
func (r *Reads[A]) Run(work func()) {
	outer := r.ctx
	ctx, cancel := context.WithCancel(outer)
	r.ctx = ctx
	r.running = map[string]bool{}
	r.arrived = make(chan arrival[A], maxRunning)
	for work(); r.missing; work() {
		r.missing = false
		r.collect()
	}
	cancel()
	for range r.running {
		<-r.arrived
	}
	r.ctx = outer
	r.running = nil
}

// collect waits for one answer, and takes all that have arrived.
func (r *Reads[A]) collect() {
	for more := true; more; more = len(r.arrived) > 0 {
		a := <-r.arrived
		r.known[a.name] = a.answer
		delete(r.running, a.name)
	}
}
