package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// forwardTimeout is how soon the node that forwarded a command must have applied it, after its call has ended
	// or would have arrived at the least rate. This detects a leader that withholds commands.
	forwardTimeout = 30 * time.Second
	// maxForwarded limits the commands that are watched. Under a higher load the others
	// go unwatched.
	maxForwarded = 65_536
	// forwardCheckInterval is the time between two checks.
	forwardCheckInterval = time.Second
	// distrustFor is how long this node does not follow a leader that withholds commands. Senders repeat them to
	// other nodes, which notice it within that time. Without enough followers, the leader loses its seat.
	distrustFor = 2 * forwardTimeout
	// forwardAlarmFor is how long the alarm stays raised after the last overdue command.
	forwardAlarmFor = time.Minute
)

// forwardedCommands are the commands that this node sent to a leader and has not applied
// yet.
type forwardedCommands struct {
	added signal // fires when a command is added

	mu      sync.Mutex
	sent    map[fsm.Identity]forwardedCommand
	refused leaderRefusals
}

// leaderRefusals are the commands that a leader refused for a reason that this node cannot confirm, since it last
// accepted one.
type leaderRefusals struct {
	by          leaderTerm
	first, last time.Time
	applied     uint64 // commands that the committee had applied at the first refusal
}

// refuse records that the leader refused a command. A busy leader applies others meanwhile; then its refusals do not count.
func (f *forwardedCommands) refuse(by leaderTerm, busy bool, applied uint64, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refused.by != by || busy && applied > f.refused.applied {
		f.refused = leaderRefusals{by: by, first: now, applied: applied}
	}
	f.refused.last = now
}

// accept records that the leader accepted a command.
func (f *forwardedCommands) accept() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refused = leaderRefusals{}
}

// skip takes a time that has passed out of the duration of the refusals.
func (f *forwardedCommands) skip(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refused.first, f.refused.last = f.refused.first.Add(d), f.refused.last.Add(d)
}

// refusedFor returns for how long a leader has refused all commands of this node.
func (f *forwardedCommands) refusedFor(by leaderTerm) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refused.by != by {
		return 0
	}
	return f.refused.last.Sub(f.refused.first)
}

// leaderTerm is a term of a leader.
type leaderTerm struct {
	leader string
	term   uint64
}

// termOf returns the current term of a leader.
func (n *Node) termOf(leader string) leaderTerm {
	r := n.raft.Load()
	if r == nil {
		return leaderTerm{leader: leader}
	}
	return leaderTerm{leader, r.CurrentTerm()}
}

type forwardedCommand struct {
	method  string
	to      leaderTerm
	at      time.Time    // when its call has arrived at the latest
	sends   int          // how often it was sent in that term and not excused
	claimed *fsm.Outcome // the leader's answer, if it has given one
}

// add starts watching commands, or restarts the watch in another term. Their time counts from arrival.
func (f *forwardedCommands) add(commands []*fsm.Command, to leaderTerm, arrival time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sent == nil {
		f.sent = make(map[fsm.Identity]forwardedCommand)
	}
	for _, c := range commands {
		s, known := f.sent[c.Identity()]
		if !known && len(f.sent) >= maxForwarded {
			continue
		}
		if !known || s.to != to {
			s = forwardedCommand{method: c.Name(), to: to, at: arrival}
		}
		s.sends++
		f.sent[c.Identity()] = s
	}
	f.added.fire()
}

// callEnded records that commands are no longer on their way, with or without an answer.
func (f *forwardedCommands) callEnded(commands []*fsm.Command, to leaderTerm, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range commands {
		if s, known := f.sent[c.Identity()]; known && s.to == to && s.at.After(now) {
			s.at = now
			f.sent[c.Identity()] = s
		}
	}
}

// excuse takes back one sending of a command, and ends the watch with the last. The others may have been valid: an
// identity covers no signature, and a command can expire while it is withheld.
func (f *forwardedCommands) excuse(id fsm.Identity, to leaderTerm) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s, known := f.sent[id]
	if !known || s.to != to {
		return
	}
	s.sends--
	if s.sends == 0 {
		delete(f.sent, id)
		return
	}
	f.sent[id] = s
}

func (f *forwardedCommands) len() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.sent)
}

// recordClaim stores the leader's answer until this node has applied the same command.
func (f *forwardedCommands) recordClaim(o *fsm.Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s, ok := f.sent[o.ID]; ok {
		s.claimed = o
		f.sent[o.ID] = s
	}
}

// remove stops watching a command that was applied here or was never logged, and returns
// its record.
func (f *forwardedCommands) remove(id fsm.Identity) forwardedCommand {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sent[id]
	delete(f.sent, id)
	return s
}

// clear removes all commands. It is called when a snapshot has replaced the entries that
// would have shown them.
func (f *forwardedCommands) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.sent)
}

// An overdueCommand was forwarded and not applied in time.
type overdueCommand struct {
	id     fsm.Identity
	method string
}

// overdue removes the commands that have waited too long, and returns those that were
// sent in the current term. Commands of a former term may be lost, even if the same node
// leads again; their senders were given an unknown outcome.
func (f *forwardedCommands) overdue(current leaderTerm, now time.Time) (late []overdueCommand) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, s := range f.sent {
		if now.Sub(s.at) <= forwardTimeout {
			continue
		}
		delete(f.sent, id)
		if s.to == current {
			late = append(late, overdueCommand{id, s.method})
		}
	}
	return late
}

// unapplied returns the commands that have no outcome here. A command may have been
// applied before a client sent it again and this node forwarded it once more. If no
// caller waited for that answer, nothing has ended the watch.
func (n *Node) unapplied(late []overdueCommand) []overdueCommand {
	return slices.DeleteFunc(late, func(c overdueCommand) bool {
		o, err := n.outcome(c.id)
		if err != nil {
			n.fail(err)
		}
		return o != nil
	})
}

// watchForwards raises an alarm while forwarded commands are not applied in time.
func (n *Node) watchForwards(ctx context.Context) {
	var last time.Time
	var lag lagWatch
	for {
		added := n.forwards.added.next()
		if n.forwards.len() == 0 && last.IsZero() {
			if !await(ctx, added) {
				return
			}
			lag = lagWatch{}
		}
		if !pause(ctx, forwardCheckInterval) {
			return
		}
		if lag.excuses(n.observeLag(), time.Now()) {
			continue // the entries with the commands may be on their way
		}
		if n.replica.gapTarget() != nil {
			continue // their outcomes may be among those that this node is still fetching
		}
		now, leader := time.Now(), n.leader()
		if overdue := n.unapplied(n.forwards.overdue(n.termOf(leader), now)); len(overdue) > 0 {
			last = now
			n.nodeMetrics.ForwardsOverdue(len(overdue))
			n.alarms.raise(AlarmForward)
			n.guard.Distrust(leader, distrustFor)
			n.config.Logger.Error("commands forwarded to the leader are not applied here; this is one of them",
				"identity", overdue[0].id.String(), "method", overdue[0].method, "commands", len(overdue), "within", forwardTimeout, "leader", leader)
		} else if now.Sub(last) > forwardAlarmFor {
			n.alarms.clear(AlarmForward)
			last = time.Time{}
		}
	}
}
