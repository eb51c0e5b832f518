package cluster

import (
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
	// distrustFor is how long this node does not follow a leader that withholds commands. Senders repeat them to
	// other nodes, which notice it within that time. Without enough followers, the leader loses its seat.
	distrustFor = 2 * forwardTimeout
)

// forwardedCommands are the commands that this node sent to a leader and has not applied
// yet.
type forwardedCommands struct {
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

// refuse records that the leader refused a command. A passing cause, such as load or a bad link, counts only while the
// refusals follow each other and the committee applies no other command.
func (f *forwardedCommands) refuse(by leaderTerm, passing bool, applied uint64, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	hasPassed := applied > f.refused.applied || now.Sub(f.refused.last) > forwardTimeout
	if f.refused.by != by || passing && hasPassed {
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

// excuseAll makes the commands of a term count against nobody, and reports whether there were any. The leader's answers
// are still compared with their outcomes.
func (f *forwardedCommands) excuseAll(term uint64, now time.Time) (found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, s := range f.sent {
		if s.to.term != term {
			continue
		}
		s.to.term = 0
		f.sent[id], found = s, true
		if s.at.Sub(f.refused.last) <= forwardTimeout { // its wait was no pause between two refusals
			f.refused.last = now
		}
	}
	return found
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
			n.failUnlessHistoryLacks(err)
		}
		return o != nil || err != nil // the leader is not to blame for this node's journal
	})
}

// blameForOverdue stops following a leader that has not applied forwarded commands in time, and reports whether it did.
func (n *Node) blameForOverdue(current leaderTerm, now time.Time) bool {
	overdue := n.unapplied(n.forwards.overdue(current, now))
	if len(overdue) == 0 {
		return false
	}
	n.nodeMetrics.ForwardsOverdue(len(overdue))
	n.alarms.raise(AlarmForward)
	n.guard.Distrust(current.leader, distrustFor)
	n.config.Logger.Error("commands forwarded to the leader are not applied here; this is one of them",
		"identity", overdue[0].id.String(), "method", overdue[0].method, "commands", len(overdue), "within", forwardTimeout, "leader", current.leader)
	return true
}
