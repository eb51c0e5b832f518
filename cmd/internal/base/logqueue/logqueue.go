// Package logqueue passes lines to a stream whose reader may stall or disappear, without stopping their writer.
//
// While the stream keeps up, a write returns after the stream has its line. So a crash seldom loses one, and lines to
// different streams stay in order. Otherwise lines wait in a queue, and a full queue drops its oldest ones. A line that
// the stream refuses is dropped too. A notice with the number of dropped lines takes their place.
package logqueue

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// maxBytes bounds the waiting lines. It holds the debug lines of the largest request.
	maxBytes = 4 << 20
	// patience is how long a write waits for a stream that has kept up so far.
	patience = 5 * time.Millisecond
	// flushLimit bounds [Queue.Flush], and lastBytes is the end of the queue to which it gives half of that time.
	flushLimit = 2 * time.Second
	lastBytes  = 8 << 10
)

// A Queue is an [io.Writer] that never fails, and blocks for a few milliseconds at most. It is safe for concurrent use.
type Queue struct {
	stream io.Writer
	notice func(dropped uint64) []byte
	torn   bool // the stream has taken only a part of the last line; only drain uses it

	mu         sync.Mutex
	waiting    [][]byte
	bytes      int           // in waiting
	drained    chan struct{} // closed when drain ends; nil while it does not run
	dropped    uint64        // lines
	unreported uint64        // dropped lines that no notice has counted
}

// New returns a queue for a stream. notice formats the line that reports a gap; if it is nil, gaps are not reported.
func New(stream io.Writer, notice func(dropped uint64) []byte) *Queue {
	return &Queue{stream: stream, notice: notice}
}

// Unwrap returns the stream.
func (q *Queue) Unwrap() io.Writer { return q.stream }

// Dropped returns the number of lines that were dropped so far.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// Write takes one or more whole lines. They reach the stream in one write, or are dropped together.
func (q *Queue) Write(lines []byte) (int, error) {
	if drained, wasIdle := q.add(bytes.Clone(lines)); wasIdle {
		await(drained, patience)
	}
	return len(lines), nil
}

// Flush waits for the stream to take all lines, for two seconds at most. If the stream is too slow for all, it gets
// only the last ones, which say why a process ends.
func (q *Queue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil || await(drained, flushLimit/2) {
		return
	}
	q.mu.Lock()
	q.dropOldest(lastBytes)
	q.mu.Unlock()
	await(drained, flushLimit/2)
}

// await reports whether a channel was closed in time.
func await(closed <-chan struct{}, limit time.Duration) bool {
	select {
	case <-closed:
		return true
	case <-time.After(limit):
		return false
	}
}

// add appends lines to the queue, and starts drain unless it runs.
func (q *Queue) add(lines []byte) (drained <-chan struct{}, wasIdle bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, lines)
	q.bytes += len(lines)
	if q.bytes > maxBytes {
		q.dropOldest(maxBytes / 2) // a slow reader gets one large gap, not a notice before every line
	}
	wasIdle = q.drained == nil
	if wasIdle {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return q.drained, wasIdle
}

// dropOldest shortens the queue to a number of bytes, but keeps the newest write. The caller holds mu.
func (q *Queue) dropOldest(keep int) {
	for q.bytes > keep && len(q.waiting) > 1 {
		q.countDropped(q.pop())
	}
}

// pop removes the oldest write from the queue. The caller holds mu.
func (q *Queue) pop() []byte {
	lines := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.bytes -= len(lines)
	return lines
}

// countDropped counts the lines of one write. The caller holds mu.
func (q *Queue) countDropped(lines []byte) {
	count := uint64(bytes.Count(lines, []byte("\n")))
	q.dropped += count
	q.unreported += count
}

// drain writes to the stream until the queue is empty. It holds no lock during a write, which may never return.
func (q *Queue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		lines, gap := q.pop(), q.unreported
		q.mu.Unlock()
		reported := gap == 0 || q.notice == nil || q.send(q.notice(gap))
		sent := reported && q.send(lines)
		q.mu.Lock()
		if reported {
			q.unreported -= gap
		}
		if !sent {
			q.countDropped(lines)
		}
	}
	close(q.drained)
	q.drained = nil
}

// send reports whether the stream has taken the lines. It first ends a line that was cut off, as by a full disk.
func (q *Queue) send(lines []byte) bool {
	if q.torn {
		lines = append([]byte("\n"), lines...)
	}
	n, err := q.stream.Write(lines)
	if n > 0 {
		q.torn = err != nil && lines[n-1] != '\n'
	}
	return err == nil
}
