package raftguard

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// partBytes is the length of a part. The sender holds it in memory until the follower has stored it.
	partBytes = 16 << 20
	// resumeFor is how long a sender tries to continue a snapshot after its connection has broken.
	resumeFor = 2 * time.Minute
	// resumePause is the pause between two such attempts.
	resumePause = time.Second
	// snapshotPause is how many times as long as the last snapshot for a member took, this node sends it no other one. A
	// hostile member could deny its log to receive one after the other. Waiting for a connection or an answer does not
	// count, so that an honest member gets its snapshot as soon as a broken link works again.
	snapshotPause = 4
	// longestSnapshotPause limits that pause, because most of the time on a slow link is no work.
	longestSnapshotPause = 30 * time.Second
)

var errSnapshotAbandoned = errors.New("this node stops, or does not lead any more")

func (g *Guard) maySendSnapshot(member string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !time.Now().Before(g.snapshots[member])
}

func (g *Guard) sentSnapshot(member string, data *timedReader) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.snapshots[member] = data.last.Add(min(snapshotPause*data.last.Sub(data.first), longestSnapshotPause))
}

// InstallSnapshot implements raft.Transport.
func (t *Transport) InstallSnapshot(id raft.ServerID, address raft.ServerAddress, m *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, data io.Reader) error {
	if !t.guard.maySendSnapshot(string(id)) {
		return errors.New("it requests snapshots too often")
	}
	s := &snapshotSender{transport: t, id: id, address: address, request: m, answer: answer, data: &timedReader{source: data}, whole: newPart(m.Size)}
	defer t.guard.sentSnapshot(string(id), s.data)
	ended := t.guard.deliveries.keepLog(string(id), m)
	err := s.send()
	installed := err == nil && answer.Success
	ended(installed)
	if s.answered && !installed && t.guard.OnSnapshotRefused != nil {
		t.guard.OnSnapshotRefused()
	}
	if err != nil {
		return err
	}
	return t.weighTerm(id, answer.Term, m.Term)
}

// A snapshotSender sends one snapshot; see parts.go.
type snapshotSender struct {
	transport *Transport
	id        raft.ServerID
	address   raft.ServerAddress
	request   *raft.InstallSnapshotRequest
	answer    *raft.InstallSnapshotResponse
	data      *timedReader
	whole     part

	stored    int64  // bytes that the follower has confirmed
	following []byte // the bytes after them, as far as they were read
	allowance transfer.Allowance
	begun     bool      // the follower has accepted the transfer
	broken    time.Time // when the connection broke; zero once the follower has answered again
	answered  bool      // the follower has answered the last part
}

// send returns when the follower has answered the whole snapshot, or refused it.
func (s *snapshotSender) send() error {
	s.allowance = transfer.Pace{Patience: resumeFor, Rate: transfer.PeerRate}.Begin(time.Now())
	for {
		done, err := s.step()
		if _, cut := errors.AsType[brokenError](err); cut && s.begun {
			err = s.awaitResume(err)
		}
		if done || err != nil {
			return err
		}
	}
}

// awaitResume waits before the next attempt, or returns the reason to give up.
func (s *snapshotSender) awaitResume(cause error) error {
	if s.broken.IsZero() {
		s.broken = time.Now()
	}
	if time.Since(s.broken) > resumeFor {
		return cause
	}
	if s.abandonedWithin(resumePause, nil) {
		return errSnapshotAbandoned
	}
	return nil
}

// abandonedWithin waits for a time, or until ended is closed, and reports whether the snapshot is of no use any more.
func (s *snapshotSender) abandonedWithin(wait time.Duration, ended <-chan struct{}) bool {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-s.transport.stopping:
		return true
	case <-ended:
	case <-timer.C:
	}
	return s.transport.guard.Term() > s.request.Term
}

// step sends one message, on a connection of its own as the library requires.
func (s *snapshotSender) step() (done bool, err error) {
	config := s.transport.config
	conn, err := config.Stream.Dial(s.address, config.Timeout)
	if err != nil {
		return false, brokenError{err}
	}
	defer func() { _ = conn.Close() }()
	m := *s.request
	if !peer.HasFrames(conn) {
		if s.begun {
			return false, errors.New("it has returned to a release that takes no parts of a snapshot")
		}
		return true, s.exchange(conn, &m, s.data, true)
	}
	place, content, err := s.nextPart()
	if err != nil {
		return false, err
	}
	m.Peers, m.Size = marked(place), int64(len(content))
	if err := s.exchange(conn, &m, bytes.NewReader(content), place.Offset == place.Length); err != nil {
		return false, err
	}
	stored, continues := unmarked[int64](s.answer.ID)
	if !continues {
		return true, nil
	}
	return false, s.confirm(stored, place, len(content))
}

// nextPart returns the bytes after those that the follower has stored. If that number is unknown, the part requests it.
func (s *snapshotSender) nextPart() (place part, content []byte, err error) {
	place = s.whole
	if !s.begun || !s.broken.IsZero() {
		return place, nil, nil
	}
	place.Offset = s.stored
	if len(s.following) == 0 {
		s.following = make([]byte, min(partBytes, place.Length-s.stored))
		if _, err := io.ReadFull(s.data, s.following); err != nil {
			return place, nil, fmt.Errorf("read the snapshot: %w", err)
		}
	}
	return place, s.following, nil
}

// confirm records how many bytes the follower has stored after a part.
func (s *snapshotSender) confirm(stored int64, sent part, size int) error {
	gain := stored - s.stored
	if gain < int64(size) || gain > int64(len(s.following)) || sent.Offset == sent.Length {
		return fmt.Errorf("it has %d bytes of the snapshot after %d, so it may have restarted", stored, s.stored+int64(size))
	}
	now := time.Now()
	if now.After(s.allowance.Moved(int(gain), now)) {
		return s.allowance.Stall()
	}
	if size > 0 {
		s.data.last = now
	}
	s.stored = stored
	s.following = s.following[gain:]
	s.begun = true
	s.broken = time.Time{}
	return nil
}

// exchange sends a message with its bytes, and reads the answer. That to the last one comes after the follower has verified
// the snapshot.
func (s *snapshotSender) exchange(conn net.Conn, m *raft.InstallSnapshotRequest, content io.Reader, last bool) error {
	g, config := s.transport.guard, s.transport.config
	m.Leader = join(g.prove(m.Term), g.attach(m.Term, m.LastLogIndex, math.MaxUint64))
	single := &singleUse{Conn: conn}
	if last {
		single.answerWithin = config.Timeout * time.Duration(max(s.whole.Length/raft.DefaultTimeoutScale, 1))
	}
	config.Stream = singleStream{newInbox(config.Stream), single}
	wire := raft.NewNetworkTransportWithConfig(&config)
	defer func() { _ = wire.Close() }()
	wire.TimeoutScale = math.MaxInt // the connection extends the timeout while bytes move
	ended := make(chan struct{})
	defer close(ended)
	go s.closeIfAbandoned(conn, ended)
	*s.answer = raft.InstallSnapshotResponse{}
	err := wire.InstallSnapshot(s.id, s.address, m, s.answer, content)
	if err != nil && single.failed {
		return brokenError{err}
	}
	s.answered = last
	return err
}

// closeIfAbandoned frees the link from a part that may take minutes.
func (s *snapshotSender) closeIfAbandoned(conn net.Conn, ended <-chan struct{}) {
	for !s.abandonedWithin(resumePause, ended) {
		select {
		case <-ended:
			return
		default:
		}
	}
	_ = conn.Close()
}

// A brokenError is a fault of the connection, and no refusal.
type brokenError struct{ error }

// Unwrap returns the cause.
func (e brokenError) Unwrap() error { return e.error }

// A singleUse connection carries one message and its answer.
type singleUse struct {
	net.Conn
	answerWithin time.Duration // zero leaves the library's timeout
	failed       bool
}

// Read implements net.Conn.
func (c *singleUse) Read(b []byte) (int, error) {
	if c.answerWithin > 0 {
		_ = c.SetReadDeadline(time.Now().Add(c.answerWithin)) // otherwise the read fails too
		c.answerWithin = 0
	}
	n, err := c.Conn.Read(b)
	c.failed = c.failed || err != nil
	return n, err
}

// Write implements net.Conn.
func (c *singleUse) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.failed = c.failed || err != nil
	return n, err
}

// A singleStream gives the library a connection that is open already.
type singleStream struct {
	*inbox
	conn net.Conn
}

// Dial implements raft.StreamLayer.
func (s singleStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return s.conn, nil }

// A timedReader measures the time from its first read to its last one.
type timedReader struct {
	source      io.Reader
	first, last time.Time
}

// Read implements io.Reader.
func (r *timedReader) Read(b []byte) (int, error) {
	if r.first.IsZero() {
		r.first = time.Now()
	}
	n, err := r.source.Read(b)
	r.last = time.Now()
	return n, err
}
