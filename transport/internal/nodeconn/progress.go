package nodeconn

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// sampleEvery is the time between two looks at the counts. A look at each packet would cost more than the packet.
	sampleEvery = 200 * time.Millisecond
	// unseenBytes may have arrived for a request that has seen none yet: TLS and HTTP/2 pass on only whole records and frames.
	unseenBytes = 2 * transfer.Step
	// turnBytes is how far each other request on the connection may be ahead.
	turnBytes = 256 << 10
	// signsPerPiece bounds the arrivals that count as confirmations of an upload. HTTP/2 sends one for the request and one
	// for the connection.
	signsPerPiece = 3
	// hiccup is a further pause that does not make a moving request late. A lost packet causes one.
	hiccup = 3 * time.Second
)

// progress follows one request. It feeds the request's watch, and knows when the request is late.
type progress struct {
	watch    *transfer.Watch
	patience time.Duration // before the request is late, without round trips
	timer    *time.Timer
	own      atomic.Int64 // packed bytes that were given to the connection, or taken from the answer
	paused   atomic.Bool  // the request waits for its caller, not for the server

	mu       sync.Mutex
	meter    *meter
	before   counts // of the meter, when this part of the request began
	upload   int64  // bytes that the server has to confirm
	usual    int64  // own bytes beyond which the request is late anyway; 0 means no limit
	sharers  int64  // the most requests that have had the connection together
	credited int64
	late     transfer.Allowance
	// allowed is the time after which the request is late if nothing moves, with round trips.
	allowed  time.Duration
	moving   bool // whether the server has sent anything for this request
	overlong bool // whether the answer has exceeded usual
}

type counts struct{ own, bytes, reads int64 }

func newProgress(ctx context.Context, limits Limits) *progress {
	p := &progress{patience: limits.LateAfter, allowed: limits.LateAfter}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watch = transfer.Pace{Patience: limits.Patience, Rate: transfer.ClientRate}.Watch(ctx)
	p.lateAfter(p.allowed)
	p.timer = time.AfterFunc(sampleEvery, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.watch.Err() == nil {
			p.sample()
			p.timer.Reset(sampleEvery)
		}
	})
	return p
}

// end passes the last bytes on to the limits of the job, and cancels the request.
func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sample()
	p.timer.Stop()
	p.watch.End()
}

// lateAfter begins the allowance that tells when the request is late. The caller holds the lock.
func (p *progress) lateAfter(patience time.Duration) {
	p.late = transfer.Pace{Patience: patience, Rate: transfer.ClientRate}.Begin(time.Now())
}

// follow takes the counts of a connection from now on.
func (p *progress) follow(m *meter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restart(m)
}

func (p *progress) restart(m *meter) {
	p.sample()
	p.meter = m
	p.before = counts{own: p.own.Load(), bytes: m.bytes.Load(), reads: m.reads.Load()}
	p.sharers = 1
	p.credited = 0
	p.upload = 0
	p.usual = 0
	p.moving = false
	p.overlong = false
}

// sending begins a request on a connection, with a body of upload bytes.
func (p *progress) sending(c *Conn, r Request, upload int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restart(c.meter)
	p.upload = upload
	if r.UsualBytes > 0 {
		p.usual = upload + r.UsualBytes
	}
	p.allowed = p.patience + 2*c.roundTrip
	if r.Quiet {
		p.lateAfter(p.allowed + r.Delay + hiccup)
	} else {
		p.lateAfter(p.allowed)
	}
	if r.Delay > 0 {
		p.watch.Hold(r.Delay)
	}
}

// answered records that the server has begun to answer, or has sent a sign of life in an endless answer.
func (p *progress) answered() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sample()
	p.moving = true
	p.watch.Resume()
	p.lateAfter(p.allowed + hiccup)
}

// sample credits the bytes since the last call. The caller holds the lock.
func (p *progress) sample() {
	if p.paused.Load() {
		p.watch.Resume()
	}
	if p.meter == nil {
		return
	}
	confirmed := min((p.meter.reads.Load()-p.before.reads)*uploadPiece, signsPerPiece*p.upload)
	if confirmed > 0 && p.upload > uploadPiece && !p.moving {
		p.moving = true
		p.lateAfter(p.allowed + hiccup)
	}
	own := p.own.Load() - p.before.own + confirmed
	p.overlong = p.usual > 0 && own-confirmed > p.usual
	p.sharers = max(p.sharers, p.meter.users.Load())
	shared := min(p.meter.bytes.Load()-p.before.bytes, unseenBytes+p.sharers*own+(p.sharers-1)*turnBytes)
	if more := int(max(own, shared) - p.credited); more > 0 {
		p.credited += int64(more)
		p.watch.Moved(more)
		if !p.overlong {
			p.late.Moved(more, time.Now())
		}
	}
}

func (p *progress) isOverlong() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.overlong
}

func (p *progress) lateAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sample()
	return p.late.Deadline()
}
