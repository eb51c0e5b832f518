package cluster

import (
	"container/heap"
	"sync"

	"github.com/tallyvault/tallyvault/fsm"
)

// Limits of the leader's queue. One principal may use as much of them as is free. So one
// alone gets at most half, two a third each, and there is always room for another.
const (
	maxQueued      = 16_384
	maxQueuedBytes = 32 << 20
)

// headerReserve is more than the header of any entry takes, with the clock statements and
// cosignatures of a whole committee.
const headerReserve = 4 << 10

// frameOverhead is the length of a frame besides its payload and signatures, with its
// length prefix in an entry.
const (
	frameOverhead     = 3 + 2
	signatureOverhead = 16 + 64
)

func frameBytes(c *fsm.Command) int {
	return frameOverhead + len(c.Sigs)*signatureOverhead + len(c.Payload)
}

// A queuedCommand waits to be packed into an entry. Its signatures are verified.
type queuedCommand struct {
	command *fsm.Command
	pending *pendingCommand
	// principal is the first signer. All keys of a principal share one turn.
	principal string
}

// share is the part of an entry that the command uses, in millionths: of its commands, work
// units and bytes together.
func (c queuedCommand) share() uint64 {
	const whole = 1_000_000
	return whole/fsm.MaxEntryCommands + uint64(c.command.Work())*whole/fsm.MaxEntryWork + uint64(frameBytes(c.command))*whole/fsm.MaxEntryBytes
}

// A backlog holds the waiting commands of one principal, oldest first.
type backlog struct {
	principal string
	items     []queuedCommand
	bytes     int
	// turn is the share that the principal has used. The lowest is served next.
	turn uint64
	// since orders backlogs with the same turn by their first command.
	since uint64
}

// A queue holds the commands of many principals for the single proposer. It is fair: each
// command costs its principal the share of an entry that it uses, and the principal that
// has used least is next. A principal whose commands were all taken begins again level with
// the one served last. So somebody with thousands of waiting commands delays the others by
// about one entry. The commands of one principal keep their order.
type queue struct {
	admitting sync.Mutex // held by [admission.join], before mu

	mu       sync.Mutex
	backlogs map[string]*backlog
	next     turns
	turn     uint64 // of the backlog that was served last
	arrivals uint64
	count    int
	bytes    int
	readings int // in all commands
	others   int // commands without readings
	closed   bool
	wake     chan struct{} // holds a token after a command was added
}

func newQueue() *queue {
	return &queue{backlogs: map[string]*backlog{}, wake: make(chan struct{}, 1)}
}

// put adds a command, unless the queue is closed, or full for its principal.
func (q *queue) put(item queuedCommand) error {
	size := frameBytes(item.command)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return unavailable("the leader has changed")
	}
	b := q.backlogs[item.principal]
	if b == nil {
		b = &backlog{principal: item.principal, turn: q.turn, since: q.arrivals}
	}
	if len(b.items) >= maxQueued-q.count || b.bytes+size > maxQueuedBytes-q.bytes {
		return &Unavailable{Reason: reasonOverloaded, RetryAfter: overloadedRetry}
	}
	b.items = append(b.items, item)
	b.bytes += size
	if len(b.items) == 1 {
		q.backlogs[item.principal] = b
		heap.Push(&q.next, b)
	}
	q.arrivals++
	q.account(item.command, 1)
	offer(q.wake, struct{}{})
	return nil
}

// account adds a command to the queue's sums, or removes it with the sign -1.
func (q *queue) account(c *fsm.Command, sign int) {
	q.count += sign
	q.bytes += sign * frameBytes(c)
	if n := readingsIn(c); n > 0 {
		q.readings += sign * n
	} else {
		q.others += sign
	}
}

// readingsIn returns the number of readings that a command submits.
func readingsIn(c *fsm.Command) int {
	switch b := c.Body().(type) {
	case *fsm.SubmitReading:
		return 1
	case *fsm.SubmitReadings:
		return len(b.Readings)
	}
	return 0
}

// content returns the number of waiting readings, and that of other commands.
func (q *queue) content() (readings, others int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.readings, q.others
}

// take removes the next commands, as many as fit into one entry.
func (q *queue) take() []queuedCommand {
	q.mu.Lock()
	defer q.mu.Unlock()
	var taken []queuedCommand
	bytes, work := headerReserve, 0
	for len(q.next) > 0 && len(taken) < fsm.MaxEntryCommands {
		b := q.next[0]
		c := b.items[0].command
		bytes += frameBytes(c)
		work += c.Work()
		if len(taken) > 0 && (bytes > fsm.MaxEntryBytes || work > fsm.MaxEntryWork) {
			break
		}
		taken = append(taken, q.pop(b))
	}
	return taken
}

// pop removes the oldest command of the backlog that is next.
func (q *queue) pop(b *backlog) queuedCommand {
	item := b.items[0]
	b.items[0] = queuedCommand{} // let it be collected
	b.items = b.items[1:]
	size := frameBytes(item.command)
	b.bytes -= size
	q.account(item.command, -1)
	q.turn = b.turn
	b.turn += item.share()
	if len(b.items) > 0 {
		heap.Fix(&q.next, 0)
	} else {
		heap.Pop(&q.next)
		delete(q.backlogs, b.principal)
	}
	return item
}

// close refuses further commands and returns those that were never proposed.
func (q *queue) close() []queuedCommand {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	var left []queuedCommand
	for _, b := range q.next {
		left = append(left, b.items...)
	}
	q.backlogs, q.next, q.count, q.bytes = nil, nil, 0, 0
	q.readings, q.others = 0, 0
	return left
}

func (q *queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.count
}

// turns is a heap of backlogs, the lowest turn first.
type turns []*backlog

func (t turns) Len() int { return len(t) }

func (t turns) Less(i, j int) bool {
	if t[i].turn != t[j].turn {
		return t[i].turn < t[j].turn
	}
	return t[i].since < t[j].since
}

func (t turns) Swap(i, j int) { t[i], t[j] = t[j], t[i] }

// Push implements heap.Interface.
func (t *turns) Push(b any) { *t = append(*t, b.(*backlog)) }

// Pop implements heap.Interface.
func (t *turns) Pop() any {
	last := len(*t) - 1
	b := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	return b
}
