// Package slowlink puts distance between the two ends of a connection, for the benchmark and for tests. It works with
// sockets, and in a synctest bubble with connections in memory.
//
// All connections of a [Link] share its bandwidth, in each direction. A new connection costs one round trip, as with TCP.
// Nothing is lost and there is no slow start, so a real link is worse.
package slowlink

import (
	"sync"
	"time"
)

// A Shape is the delay and the bandwidth of a link. Zero means none and unlimited.
type Shape struct {
	RoundTrip     time.Duration
	BitsPerSecond int64
}

// Counts is the traffic of a link. Up is the direction from the side that connects.
type Counts struct {
	Connections int
	Up, Down    int64 // bytes
	Packets     int64 // with data, in both directions
}

type direction int

const (
	up direction = iota
	down
)

func (d direction) opposite() direction { return up + down - d }

const (
	packetBytes = 1400
	// largestPiece is the most that a connection sends at once.
	largestPiece = 64 << 10
	// turn is how long one connection uses a limited link before the next one does.
	turn = 15 * time.Millisecond
)

// A Link carries connections. The zero value has no delay and no limit.
type Link struct {
	mu       sync.Mutex
	shape    Shape
	free     [2]time.Time // when each direction has sent all that it was given
	counts   Counts
	cutAfter int64 // bytes until Cut; 0 means never
	open     map[*connection]bool
}

// New returns a link.
func New(shape Shape) *Link { return &Link{shape: shape} }

// Set changes delay and bandwidth, also for open connections.
func (l *Link) Set(shape Shape) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shape = shape
}

// TakeCounts returns the traffic since the last call.
func (l *Link) TakeCounts() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.counts
	l.counts = Counts{}
	return counts
}

// Stall holds back all bytes that are sent in the coming time, and delivers them afterwards.
func (l *Link) Stall(length time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	until := time.Now().Add(length)
	for i, free := range l.free {
		if free.Before(until) {
			l.free[i] = until
		}
	}
}

// Cut closes the open connections. New ones work.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut()
}

func (l *Link) cut() {
	for c := range l.open {
		c.end()
	}
}

// CutAfter calls [Link.Cut] once, after so many more bytes.
func (l *Link) CutAfter(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cutAfter = bytes
}

// Freeze makes the open connections silent for ever without closing them, as a router does that has forgotten them.
// New ones work.
func (l *Link) Freeze() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		c.frozen.Store(true)
	}
}

// add counts a new connection, and returns the time to open it.
func (l *Link) add(c *connection) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[*connection]bool{}
	}
	l.open[c] = true
	l.counts.Connections++
	return l.shape.RoundTrip
}

func (l *Link) remove(c *connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, c)
}

// pieceBytes returns how much a connection may send in one turn.
func (l *Link) pieceBytes() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shape.BitsPerSecond == 0 {
		return largestPiece
	}
	inTurn := l.shape.BitsPerSecond / 8 * int64(turn) / int64(time.Second)
	return int(min(max(inTurn, packetBytes), largestPiece))
}

// send reserves the link for n bytes. It returns when the last of them leaves, and when it arrives.
func (l *Link) send(way direction, n int) (leaves, arrives time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	leaves = time.Now()
	if l.free[way].After(leaves) {
		leaves = l.free[way]
	}
	if l.shape.BitsPerSecond > 0 {
		leaves = leaves.Add(time.Duration(int64(n) * 8 * int64(time.Second) / l.shape.BitsPerSecond))
	}
	l.free[way] = leaves
	l.count(way, int64(n))
	return leaves, leaves.Add(l.shape.RoundTrip / 2)
}

func (l *Link) count(way direction, n int64) {
	if way == up {
		l.counts.Up += n
	} else {
		l.counts.Down += n
	}
	l.counts.Packets += (n + packetBytes - 1) / packetBytes
	if l.cutAfter > 0 {
		l.cutAfter = max(l.cutAfter-n, 0)
		if l.cutAfter == 0 {
			l.cut()
		}
	}
}
