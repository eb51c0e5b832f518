package peer

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// Limits of Raft's messages. The library has none: it believes the lengths that a member announces, so that a message of
// 50 bytes can take gigabytes of memory.
const (
	// MaxEntriesBytes is how many bytes of entries a leader sends in one message, unless a single entry is longer.
	MaxEntriesBytes = 8 << 20
	// maxUnansweredBytes is more than two of the longest messages take on a connection, and as many on the one before it.
	// It applies to all connections of a member together.
	maxUnansweredBytes = 48 << 20
	// readAhead is how much one read returns, as one record of TLS does. A leader sends many small messages at a time, and
	// the values of all that are read count against maxValues.
	readAhead = 16 << 10
	// maxAnswerBytes is more than the answers to all messages that one connection can have under way.
	maxAnswerBytes = 64 << 10
	// shortMessageBytes is more than a message without entries takes.
	shortMessageBytes = 2 << 10
	// messagePatience is how long a message that has begun may stand still. Its sender gives up earlier.
	messagePatience = 30 * time.Second
)

// RaftBytesFrom returns how many bytes of long messages and snapshots a member has sent to Raft on this port. Short
// messages do not count: a leader sends many that bring a follower nothing.
func (p *Port) RaftBytesFrom(member string) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if count := p.received[member]; count != nil {
		return count.Load()
	}
	return 0
}

// A messageReader is a connection on which a member sends messages to Raft. It limits the bytes that this node reads
// before it answers. Those of a snapshot do not count, because they go to the disk.
type messageReader struct {
	net.Conn
	member     string
	values     values
	unanswered atomic.Int64
	total      *atomic.Int64 // unanswered bytes of the member, on all its connections
	received   *atomic.Int64 // see [Port.RaftBytesFrom]
	ended      bool          // after a snapshot, the library does not use the connection again
	timed      bool          // a message has begun, so reads have a deadline
	refused    func(member string, reason error, misconduct bool)
}

// Read implements net.Conn.
func (r *messageReader) Read(b []byte) (int, error) {
	if r.ended {
		return 0, io.EOF
	}
	if begun := r.values.inMessage(); begun != r.timed {
		r.setTimed(begun)
	}
	n, err := r.Conn.Read(b[:min(len(b), readAhead)])
	if r.values.inSnapshot() {
		r.received.Add(int64(n))
		return n, err
	}
	if r.unanswered.Add(int64(n)) > shortMessageBytes {
		r.received.Add(int64(n))
	}
	if r.total.Add(int64(n)) > maxUnansweredBytes {
		return 0, r.refuse(fmt.Errorf("%s sends more than %d bytes to Raft without waiting for an answer", r.member, maxUnansweredBytes), false)
	}
	if err := r.values.read(b[:n]); err != nil {
		return 0, r.refuse(fmt.Errorf("%s sends a message to Raft with %w", r.member, err), true)
	}
	return n, err
}

// setTimed sets the deadline of a message, or removes it: an idle connection may stay. A connection that cannot do
// so fails the next read.
func (r *messageReader) setTimed(timed bool) {
	var deadline time.Time
	if r.timed = timed; timed {
		deadline = time.Now().Add(messagePatience)
	}
	_ = r.SetReadDeadline(deadline)
}

// refuse reports an error before the library ends the connection.
func (r *messageReader) refuse(reason error, misconduct bool) error {
	r.refused(r.member, reason, misconduct)
	return reason
}

// Write implements net.Conn. The library reads and writes in one goroutine.
func (r *messageReader) Write(b []byte) (int, error) {
	r.release()
	if r.timed { // the time that Raft has taken does not count for the next message
		r.setTimed(false)
	}
	r.ended = r.values.inSnapshot()
	r.values.count = r.values.open
	return r.Conn.Write(b)
}

// Close implements net.Conn.
func (r *messageReader) Close() error {
	r.release()
	return r.Conn.Close()
}

func (r *messageReader) release() { r.total.Add(-r.unanswered.Swap(0)) }

// An answerReader is a connection on which this node sends messages to a member's Raft. It limits the answers.
type answerReader struct {
	net.Conn
	member  string
	values  values
	unread  atomic.Int64 // bytes of answers since the last message
	refused func(member string, reason error, misconduct bool)
}

// Read implements net.Conn.
func (r *answerReader) Read(b []byte) (int, error) {
	n, err := r.Conn.Read(b)
	if r.unread.Add(int64(n)) > maxAnswerBytes {
		return 0, r.refuse(fmt.Errorf("%s answers Raft with more than %d bytes", r.member, maxAnswerBytes))
	}
	r.values.count = 0 // the bytes are few enough
	if err := r.values.read(b[:n]); err != nil {
		return 0, r.refuse(fmt.Errorf("%s answers Raft with %w", r.member, err))
	}
	return n, err
}

func (r *answerReader) refuse(reason error) error {
	r.refused(r.member, reason, true)
	return reason
}

// Write implements net.Conn.
func (r *answerReader) Write(b []byte) (int, error) {
	r.unread.Store(0)
	return r.Conn.Write(b)
}
