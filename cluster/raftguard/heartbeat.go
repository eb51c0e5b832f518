package raftguard

import (
	"errors"
	"sync"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/hashicorp/raft"
)

// The heartbeats for a follower have a connection of their own, on which several may be under way. Raft's heartbeats and
// those that confirm reads share it. A request for a heartbeat gets a number, and each heartbeat carries the newest number
// at the time when it is sent. So an answer counts only for the requests that were made before its heartbeat left.

const (
	// heartbeatsPerRoundTrip limits the heartbeats for reads. A read waits for that part of a round trip at most.
	heartbeatsPerRoundTrip = 8
	// maxOpenHeartbeats is how many heartbeats may wait for the answers of one follower.
	maxOpenHeartbeats = heartbeatsPerRoundTrip + 2
)

var errNoHeartbeats = errors.New("the connection for heartbeats is closed")

// heartbeats has the heartbeat connections of one run of Raft.
type heartbeats struct {
	sender *raft.NetworkTransport
	began  time.Time

	mu        sync.Mutex
	lines     map[string]*heartbeatLine // by follower
	requested uint64                    // number of the newest request
	answered  chan struct{}             // closed at the next answer
}

// A heartbeatLine is the connection to one follower in one term.
type heartbeatLine struct {
	pipeline raft.AppendPipeline
	follower string
	header   raft.RPCHeader
	term     uint64
	opened   time.Time
	due      chan struct{} // holds one request, so that several share a heartbeat
	open     chan uint64   // the numbers of the unanswered heartbeats, in order
	closed   chan struct{}
	once     sync.Once
	cause    error // set before closed is closed

	// The lock of heartbeats protects these.
	newest    heartbeatAnswer
	confirmed uint64    // the newest number for which the follower has accepted this leader
	next      time.Time // when Raft's next heartbeat is due
}

// A heartbeatAnswer is a follower's answer, with the number of its heartbeat.
type heartbeatAnswer struct {
	raft.AppendEntriesResponse
	number    uint64
	arrived   time.Time
	roundTrip time.Duration
}

func newHeartbeats(c raft.NetworkTransportConfig) *heartbeats {
	c.Stream = newInbox(c.Stream)
	c.MaxRPCsInFlight = maxOpenHeartbeats + 2 // the library's pipeline then never waits
	return &heartbeats{
		sender: raft.NewNetworkTransportWithConfig(&c), began: time.Now(),
		lines: map[string]*heartbeatLine{}, answered: make(chan struct{}),
	}
}

// line returns the open connection to a follower in a term, or nil.
func (h *heartbeats) line(follower string, term uint64) *heartbeatLine {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.lines[follower]; l != nil && l.term == term && !l.isClosed() {
		return l
	}
	return nil
}

// sendHeartbeat sends a heartbeat of Raft, and waits for the answer. Only Raft's heartbeats open connections, so reads
// cause no attempts to reach a dead follower.
//
// If an open connection fails, a new one is tried at once. On a long link, Raft's pause before the next heartbeat and the
// handshake together would exceed the silence limit.
func (t *Transport) sendHeartbeat(follower string, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if l := t.heartbeats.line(follower, m.Term); l != nil {
		err := t.exchangeOn(l, answer)
		if err == nil || errors.Is(err, raft.ErrTransportShutdown) {
			return err
		}
	}
	t.guard.loseFollower(follower) // it may have started again, and then needs the proof
	l, err := t.openLine(follower, m)
	if err != nil {
		return err
	}
	return t.exchangeOn(l, answer)
}

// exchangeOn requests a heartbeat on a connection, and waits for the answer.
func (t *Transport) exchangeOn(l *heartbeatLine, answer *raft.AppendEntriesResponse) error {
	h := t.heartbeats
	h.mu.Lock()
	h.requested++
	number := h.requested
	l.next = t.nextBeat(time.Now())
	h.mu.Unlock()
	l.wake()
	for {
		h.mu.Lock()
		newest, answered := l.newest, h.answered
		h.mu.Unlock()
		if newest.number >= number {
			*answer = newest.AppendEntriesResponse
			measureHeartbeat(l.follower, newest.roundTrip)
			return nil
		}
		select {
		case <-answered:
		case <-l.closed:
			return l.cause
		case <-t.stopping:
			return raft.ErrTransportShutdown
		}
	}
}

// measureHeartbeat replaces the library's measurement, which includes the wait in awaitBeat. Package metrics drops that
// one, and exports this one under its name.
func measureHeartbeat(follower string, roundTrip time.Duration) {
	ms := float32(roundTrip) / float32(time.Millisecond)
	gometrics.AddSampleWithLabels([]string{"raft_replication_heartbeat"}, ms, []gometrics.Label{{Name: "peer_id", Value: follower}})
}

// openLine connects to a follower, and closes the connection of an earlier term.
func (t *Transport) openLine(follower string, m *raft.AppendEntriesRequest) (*heartbeatLine, error) {
	h := t.heartbeats
	inner, err := h.sender.AppendEntriesPipeline(raft.ServerID(follower), raft.ServerAddress(follower))
	if err != nil {
		return nil, err
	}
	l := &heartbeatLine{
		pipeline: inner, follower: follower, header: m.RPCHeader, term: m.Term, opened: time.Now(),
		due: make(chan struct{}, 1), open: make(chan uint64, maxOpenHeartbeats), closed: make(chan struct{}),
	}
	h.mu.Lock()
	unused := h.lines[follower]
	if unused != nil && unused.term > l.term { // the connection has taken longer than an election
		unused = l
	} else {
		h.lines[follower] = l
	}
	h.mu.Unlock()
	if unused != nil {
		unused.close(errNoHeartbeats)
	}
	go t.sendOn(l)
	go t.receiveOn(l)
	return l, nil
}

// sendOn sends the requested heartbeats until the connection is closed.
func (t *Transport) sendOn(l *heartbeatLine) {
	h := t.heartbeats
	for {
		select {
		case <-l.closed:
			return
		case <-l.due:
		}
		h.mu.Lock()
		number, spacing := h.requested, l.newest.roundTrip/heartbeatsPerRoundTrip
		h.mu.Unlock()
		select {
		case <-l.closed:
			return
		case l.open <- number:
		}
		m := &raft.AppendEntriesRequest{RPCHeader: l.header, Term: l.term}
		t.prepare(l.follower, m)
		if _, err := l.pipeline.AppendEntries(m, new(raft.AppendEntriesResponse)); err != nil {
			l.close(err)
			return
		}
		if spacing >= time.Millisecond { // timers are not more exact
			t.sleep(spacing)
		}
	}
}

// receiveOn records the answers until one fails, or until the transport is closed.
func (t *Transport) receiveOn(l *heartbeatLine) {
	for {
		select {
		case <-l.closed:
			return
		case <-t.closed:
			l.close(raft.ErrTransportShutdown)
			return
		case f := <-l.pipeline.Consumer():
			if err := f.Error(); err != nil {
				l.close(err)
				return
			}
			t.guard.roundTrips.record(l.follower, f.Start())
			t.heartbeats.record(l, heartbeatAnswer{
				AppendEntriesResponse: *f.Response(), number: <-l.open, arrived: time.Now(), roundTrip: time.Since(f.Start()),
			})
		}
	}
}

func (h *heartbeats) record(l *heartbeatLine, a heartbeatAnswer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	l.newest = a
	if a.accepts(l.term) {
		l.confirmed = a.number
	}
	close(h.answered)
	h.answered = make(chan struct{})
}

// accepts reports whether the follower was still in the leader's term.
func (a heartbeatAnswer) accepts(term uint64) bool { return a.Success && a.Term == term }

func (l *heartbeatLine) wake() {
	select {
	case l.due <- struct{}{}:
	default:
	}
}

func (l *heartbeatLine) close(cause error) {
	l.once.Do(func() {
		l.cause = cause
		close(l.closed)
	})
	_ = l.pipeline.Close() // it never fails
}

func (l *heartbeatLine) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}
