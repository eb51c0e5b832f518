package cluster

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// readyLag is how many committed Raft entries a ready node may not have applied. It
	// includes Raft's own entries, which never reach the state machine.
	readyLag = 256
	// readyTicks is how many idle ticks a ready node may miss.
	readyTicks = 4
)

// NotReady lists the reasons why clients should not use a node now.
type NotReady struct{ Reasons []string }

func (e *NotReady) Error() string { return "not ready: " + strings.Join(e.Reasons, "; ") }

// Ready returns nil if clients can use this node, and a *NotReady otherwise. A ready node
// knows a leader, has applied the committed entries, has the whole journal, receives
// ticks and has no alarm. The evidence of a contradicting cosignature raises a local
// alarm, but does not count here: a dishonest peer must not put honest nodes out of
// service. The same is true of a hostile member.
func (n *Node) Ready() error {
	s := n.ownStatus()
	var reasons []string
	add := func(bad bool, format string, args ...any) {
		if bad {
			reasons = append(reasons, fmt.Sprintf(format, args...))
		}
	}
	waits := n.waitingFor.Load()
	if waits != nil {
		add(true, "the node is waiting %s", *waits)
	} else {
		add(s.Role == RoleStopped, "the node is not running")
	}
	add(n.draining.Load(), "the node is stopping")
	add(s.Leader == "", "there is no leader")
	add(s.Leader == n.self.Name && n.activeLeadership() == nil, "the leader is not ready yet")
	add(s.Lag > readyLag, "%d committed entries are not applied yet", s.Lag)
	add(!s.ReceiptsReady, "the journal is not complete yet")
	add(s.LastTickMs < 0 || s.LastTickMs > readyTicks*n.config.idleTick.Milliseconds(), "no recent clock tick")
	add(len(s.Alarms) > 0, "replicated alarm: %s", strings.Join(s.Alarms, ", "))
	add(slices.Contains(s.LocalAlarms, AlarmForward), "local alarm: %s", AlarmForward)
	if len(reasons) == 0 {
		return nil
	}
	return &NotReady{reasons}
}
