package cluster

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// An honest leader refuses some commands before it logs them. It rarely logs one twice, when the second copy arrives
// while the first is being applied. So this node counts the commands that no leader should have logged.
const (
	// uselessBurst is how many of them a leader may log at once.
	uselessBurst = 64
	// uselessPerSecond is how many it may log in the long run.
	uselessPerSecond = 1
	// longExpired is longer than a command waits in the queue of an honest leader.
	longExpired = time.Minute
)

// watchUseless stops following a leader that fills the journals with refused commands.
func (n *Node) watchUseless(a *appliedEntry) {
	if n.members.faulty() == 0 || a.index <= n.consensus.replayed.Load() {
		return
	}
	count := 0
	for i := range a.result.Outcomes {
		if o := &a.result.Outcomes[i]; o.Unconsumed && n.useless(a.entry.Commands[i], o) {
			count++
		}
	}
	if count == 0 || n.uselessCommands.AllowN(time.Now(), count) {
		return
	}
	leader := n.authorOf(a)
	if leader == "" || leader == n.self.Name {
		return
	}
	n.guard.Distrust(leader, n.config.liarFor)
	n.alarms.suspect(leader)
	n.config.Logger.Error("the leader fills the journal with commands that it had to refuse", "leader", leader, "entry", a.result.Number, "commands", count)
}

// useless reports whether an honest leader would have refused a command that consumed nothing.
func (n *Node) useless(c *fsm.Command, o *fsm.Outcome) bool {
	switch o.Refusal.Code {
	case fsm.MalformedPayload, fsm.UnknownKey, fsm.SignatureInvalid, fsm.WrongCluster, fsm.WrongEra:
		return true
	case fsm.Expired:
		return expiryOf(c)+longExpired.Milliseconds() < o.At
	case fsm.NonceReplay:
		earlier, err := n.outcome(o.ID)
		if err != nil {
			n.failUnlessHistoryLacks(err)
		}
		return earlier != nil
	default:
		return false
	}
}

// expiryOf returns the time at which a command expires, in unix ms.
func expiryOf(c *fsm.Command) int64 {
	if h := c.ThresholdHeader(); h != nil {
		return h.ExpiresAt
	}
	return c.Header().ExpiresAt
}
