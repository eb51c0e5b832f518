package cluster

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/coding"
)

const (
	// statusEvery is the least time between two statuses of a peer when Raft's timeout
	// is a second. With longer timeouts all times here grow in proportion.
	statusEvery = 250 * time.Millisecond
	// statusTimeout limits the wait for a peer's next status.
	statusTimeout = 2 * time.Second
	// maxStatusStreamBytes limits a stream of statuses, both packed and unpacked.
	maxStatusStreamBytes = 4 * maxSmallBytes
	// FreshStatus is the greatest age of a status for which a peer counts as alive.
	FreshStatus = 3 * time.Second
	// silentAfter is the age of a leader's status from which on this node sends it no
	// more requests.
	silentAfter = 6 * time.Second
	// stuckAfter is how long a peer that makes no progress can slow the leader.
	stuckAfter = 10 * time.Second
	// maxTrailing is how many entries the state machine of a live peer may lag behind the
	// leader's proposals. Raft's own figures run ahead of the state machine and would let
	// a slow peer fall behind without limit.
	maxTrailing = 2_048
	// maxPatience is how long the leader waits for one peer that lags. The time is used
	// up while the peer lags and is regained patienceRecovery times as fast while it does
	// not. So the leader waits indefinitely for a peer at a quarter of the others' speed,
	// but a peer that always lags, or claims to, cannot stop the cluster.
	maxPatience      = 30 * time.Second
	patienceRecovery = 3
	// maxPatienceStep is the longest time that counts between two checks.
	maxPatienceStep = time.Second
)

// A peerRecord holds the last status of a peer.
type peerRecord struct {
	status    Status
	at        time.Time
	advanced  time.Time // when its entry number last grew
	returning bool      // it was silent or stuck, and has not caught up since

	returned      time.Time // when it last restarted, or ended a silence
	restsRegained time.Time // when it has all its rests again

	// patienceUsed is the part of the leader's patience that is used up, and lastCheck
	// the time of its last update.
	patienceUsed time.Duration
	lastCheck    time.Time
}

// updatePatience uses up patience while a peer lags, and restores it otherwise.
func (r *peerRecord) updatePatience(trails bool, most time.Duration, now time.Time) {
	if !r.lastCheck.IsZero() {
		passed := min(now.Sub(r.lastCheck), maxPatienceStep)
		if trails {
			r.patienceUsed = min(r.patienceUsed+passed, most)
		} else {
			r.patienceUsed = max(r.patienceUsed-patienceRecovery*passed, 0)
		}
	}
	r.lastCheck = now
}

// A peerMonitor follows the status of all peers.
type peerMonitor struct {
	changed   signal        // fires when a status has arrived, or a request for one has failed
	timeScale time.Duration // factor by which all times are longer than usual
	started   time.Time

	// ignored returns how many of the slowest peers never slow the leader. Some may only claim to lag.
	ignored  func() int
	isActive func(peer string) bool // whether a peer is an active member

	serving    context.Context // ends when this node sends no more streams of its own status
	endStreams context.CancelFunc

	mu    sync.Mutex
	peers map[string]peerRecord
}

func newPeerMonitor(raftTimeout time.Duration, ignored func() int, isActive func(peer string) bool) *peerMonitor {
	m := &peerMonitor{
		timeScale: max(1, raftTimeout/defaultRaftTimeout), ignored: ignored, isActive: isActive, peers: make(map[string]peerRecord),
		started: time.Now(),
	}
	m.serving, m.endStreams = context.WithCancel(context.Background())
	return m
}

// watch requests a peer's status again and again until ctx ends, and then removes its
// record.
func (m *peerMonitor) watch(ctx context.Context, c *peerClient, peer string) {
	defer m.forget(peer)
	for {
		_ = m.follow(ctx, c, peer) // the age of the last status shows a failure
		// A failed request matters too: a dead peer must not slow the leader.
		m.changed.fire()
		if !pause(ctx, statusEvery*m.timeScale) {
			return
		}
	}
}

// follow records the statuses of one stream. A peer of release 1.1.1 or older sends only one.
func (m *peerMonitor) follow(ctx context.Context, c *peerClient, peer string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(FreshStatus*m.timeScale, cancel) // the first status may need a new connection
	defer silence.Stop()
	every := (statusEvery * m.timeScale).Milliseconds()
	response, err := c.do(ctx, peer, http.MethodGet, pathStatus, url.Values{"every_ms": {strconv.FormatInt(every, 10)}}, nil)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	packed := io.LimitReader(response.Body, maxStatusStreamBytes)
	body, err := coding.NewReader(response.Header.Get("Content-Encoding"), packed, maxStatusStreamBytes)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxSmallBytes)
	for count := 0; lines.Scan() && count < statusesPerStream; count++ {
		var s Status
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			return err
		}
		silence.Reset(statusTimeout * m.timeScale)
		m.record(peer, s, time.Now())
		m.changed.fire()
	}
	return lines.Err()
}

func (m *peerMonitor) record(peer string, s Status, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.peers[peer]
	if r.at.IsZero() || s.Entry > r.status.Entry {
		r.advanced = now
	}
	// A quick restart shows only in the entry number, which begins again at the last snapshot.
	if now.Sub(cmp.Or(r.at, m.started)) >= FreshStatus*m.timeScale || s.Entry < r.status.Entry {
		r.returned = now
	}
	r.status, r.at = s, now
	m.peers[peer] = r
}

func (m *peerMonitor) forget(peer string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.peers, peer)
}

// alive reports whether a peer has answered recently.
func (m *peerMonitor) alive(peer string) bool { return m.heardWithin(peer, FreshStatus) }

func (m *peerMonitor) heardWithin(peer string, age time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, known := m.peers[peer]
	return known && time.Since(r.at) < age*m.timeScale
}

// unresponsive reports whether a peer that once answered has been silent for so long that
// load alone does not explain it.
func (m *peerMonitor) unresponsive(peer string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, known := m.peers[peer]
	return known && time.Since(r.at) > silentAfter*m.timeScale
}

// caughtUp reports whether a peer is alive and its state machine at most maxTrailing
// entries behind.
func (m *peerMonitor) caughtUp(peer string, entry uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, known := m.peers[peer]
	return known && time.Since(r.at) < FreshStatus*m.timeScale && r.status.Entry+maxTrailing >= entry
}

// shouldWait reports whether the leader should wait for a peer that is alive, makes
// progress and lags too far, as long as its patience lasts. Dead and stuck peers do not
// slow the others; Raft sends them a snapshot when they come back. A joining or returning peer that
// catches up does not stop them either; see [pacer]. The slowest peers are ignored, dead ones first.
func (m *peerMonitor) shouldWait(proposed uint64, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	most, wait, slow := maxPatience*m.timeScale, false, 0
	for name, r := range m.peers {
		if !m.isActive(name) {
			continue
		}
		silent, stuck := now.Sub(r.at) >= FreshStatus*m.timeScale, now.Sub(r.advanced) >= stuckAfter*m.timeScale
		behind := r.status.Entry < proposed && proposed-r.status.Entry > maxTrailing
		if silent || behind {
			slow++
		}
		r.returning = silent || behind && (stuck || r.returning)
		trails := behind && !r.returning
		r.updatePatience(trails, most, now)
		m.peers[name] = r
		wait = wait || trails && r.patienceUsed < most
	}
	return wait && slow > m.ignored()
}

// list returns the last status of each named peer.
func (m *peerMonitor) list(names []string) []PeerStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]PeerStatus, 0, len(names))
	for _, name := range names {
		r, seen := m.peers[name]
		p := PeerStatus{Name: name, Seen: seen, Status: r.status}
		if seen {
			p.Ago = time.Since(r.at)
			p.Reached = p.Ago < FreshStatus*m.timeScale
		}
		out = append(out, p)
	}
	return out
}
