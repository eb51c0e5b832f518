package notify

import (
	"context"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// MaxAttempts bounds the attempts to deliver one change of a condition.
	MaxAttempts = 10
	// atOnce bounds the attempts that begin at the same time.
	atOnce = 8
	// hangsAfter is the time after which an attempt no longer counts for atOnce.
	hangsAfter = 2 * time.Second
)

// A Notifier delivers the changes of conditions. It repeats a failed one until the next change of the same
// condition replaces it. An attempt that hangs makes room, so it holds up no other condition. A webhook's
// Retry-After and its status 410 are about the receiver, so they hold for the messages of all conditions.
type Notifier struct {
	receiver Receiver
	pause    time.Duration
	failed   func(m Message, err error, again time.Duration)

	slots   chan struct{} // a value for each attempt that has just begun
	newest  map[string]*delivery
	queued  chan struct{} // closed when the newest message has left the queue
	running sync.WaitGroup

	mu        sync.Mutex
	notBefore time.Time // the end of the pause that the receiver has asked for
	gone      error     // its answer 410
}

// A delivery is one message with its attempts.
type delivery struct {
	replace context.CancelFunc
	ended   chan struct{}
}

// NewNotifier returns a notifier whose pauses begin with the given one. It calls failed after each failed attempt,
// with the time until the next one, or 0 after the last. After an error for which [IsGone] holds, it sends nothing more.
func NewNotifier(r Receiver, pause time.Duration, failed func(m Message, err error, again time.Duration)) *Notifier {
	n := &Notifier{
		receiver: r, pause: pause, failed: failed, newest: map[string]*delivery{},
		slots: make(chan struct{}, atOnce), queued: make(chan struct{}),
	}
	close(n.queued)
	return n
}

// Send begins a delivery, and returns at once. First attempts begin in the order of the calls, and messages with the same
// subject never overtake each other. Only one goroutine may call it.
func (n *Notifier) Send(ctx context.Context, subject string, m Message) {
	for name, d := range n.newest {
		select {
		case <-d.ended:
			delete(n.newest, name)
		default:
		}
	}
	lasts, replace := context.WithCancel(ctx)
	own, turn, queued := &delivery{replace, make(chan struct{})}, n.queued, make(chan struct{})
	older := n.newest[subject]
	if older != nil { // it waits outside the queue
		older.replace()
		turn = older.ended
	} else {
		n.queued = queued
	}
	n.newest[subject] = own
	n.running.Go(func() {
		defer close(own.ended)
		defer replace()
		if <-turn; older != nil && lasts.Err() != nil { // a flapping condition must not pile up
			return
		}
		n.repeat(ctx, lasts, m, n.attempt(ctx, m, func() { close(queued) }))
	})
}

// attempt waits for a slot, calls begun, and makes one attempt.
func (n *Notifier) attempt(ctx context.Context, m Message, begun func()) error {
	n.slots <- struct{}{}
	free := sync.OnceFunc(func() { <-n.slots })
	defer free()
	err := n.awaitReceiver(ctx)
	begun()
	if err != nil {
		return err
	}
	defer time.AfterFunc(hangsAfter, free).Stop()
	err = n.receiver(ctx, m)
	n.record(err)
	return err
}

// awaitReceiver waits until the receiver's pause is over. It returns an error if the receiver is gone.
func (n *Notifier) awaitReceiver(ctx context.Context) error {
	for {
		n.mu.Lock()
		pause := time.Until(n.notBefore)
		gone := n.gone
		n.mu.Unlock()
		if gone != nil || pause <= 0 {
			return gone
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// record keeps the parts of an attempt's result that hold for all messages.
func (n *Notifier) record(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if until := time.Now().Add(requestedPause(err)); until.After(n.notBefore) {
		n.notBefore = until
	}
	if IsGone(err) {
		n.gone = err
	}
}

// repeat makes the attempts after the first one, while lasts has not ended.
func (n *Notifier) repeat(ctx, lasts context.Context, m Message, err error) {
	for failures := 1; err != nil && ctx.Err() == nil; failures++ {
		if failures == MaxAttempts || lasts.Err() != nil || IsGone(err) {
			n.failed(m, err, 0)
			return
		}
		pause := pauseAfter(err, n.pause, failures)
		n.failed(m, err, pause)
		if wait.Sleep(lasts, pause) != nil {
			return
		}
		err = n.attempt(ctx, m, func() {})
	}
}

// Wait waits for all deliveries. They end with the contexts of their calls.
func (n *Notifier) Wait() { n.running.Wait() }
