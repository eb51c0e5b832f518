package cluster

import (
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// dueRest is the rest between two entries while items are overdue, as a multiple of the time to apply one.
	dueRest = 3
	// longestDueRest bounds that rest, because commands wait for its end.
	longestDueRest = 200 * time.Millisecond
	// recentCommands is how long after a command further ones are expected.
	recentCommands = time.Second
)

// A duePace spaces the leader's entries while more items are due than one entry takes, such as the daily settlements of a
// large fleet. Every entry then processes as many as it may. Sent as usual, entries would queue before Apply, and each command
// would wait for all of them. So commands share fewer entries, and ticks come only between those. While nobody sends
// commands, the items are processed at full speed.
type duePace struct {
	mu       sync.Mutex
	entry    time.Time // when the last entry was proposed
	commands time.Time // the same for the last one with commands
}

// record notes an entry that is being proposed.
func (p *duePace) record(e *fsm.Entry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.entry = time.Now(); len(e.Commands) > 0 {
		p.commands = p.entry
	}
}

// waits returns how much longer commands and cuts wait while items are overdue, and how much longer a tick does. took is the
// time to apply the last entry. The tick waits longer, so that it comes only if no command does.
func (p *duePace) waits(took time.Duration) (commands, tick time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.commands) >= recentCommands {
		return 0, 0
	}
	commands = took + min(dueRest*took, longestDueRest) - time.Since(p.entry)
	return commands, commands + took
}

// untilPaced returns how much longer commands and cuts wait for overdue items. Many readings fill an entry of their own.
func (l *leadership) untilPaced(view *fsm.View) time.Duration {
	if readings, others := l.queue.content(); !view.DueNow() || readings+others >= muchWork {
		return 0
	}
	wait, _ := l.duePace.waits(l.replica.lastApply())
	return wait
}
