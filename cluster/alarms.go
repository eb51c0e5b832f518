package cluster

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Local alarms are problems that only this node has detected. An operator must look at
// each of them.
const (
	// AlarmEvidence: a peer cosigned a root that differs from the one this node computed.
	AlarmEvidence = "contradicting_cosignature"
	// AlarmForward: a command that this node forwarded to the leader was not applied in
	// time.
	AlarmForward = "forwarded_not_applied"
	// AlarmLeader: the leader neglected its work, and this node does not follow it for a while.
	AlarmLeader = "idle_leader"
	// AlarmClock: this node's clock differs from the committee's. Either this clock is
	// wrong, or the leader holds time back.
	AlarmClock = "clock_differs"
	// AlarmAnswer: the leader answered with an outcome that this node did not compute, or
	// with a read index below a committed entry.
	AlarmAnswer = "false_answer_of_leader"
	// AlarmLocalLedger: a walk over the whole ledger found that money was created or
	// lost.
	AlarmLocalLedger = "ledger_out_of_balance"
	// AlarmBooks: receipts and the ledger disagree.
	AlarmBooks = "books_disagree"
	// AlarmJournal: a file of the journal has valid checksums over wrong leaves, so somebody has altered it.
	AlarmJournal = "journal_altered"
	// AlarmSnapshot: a leader sent a snapshot with an invalid proof.
	AlarmSnapshot = "refused_snapshot"
	// AlarmHostile: a member sent Raft a message that no honest program sends.
	AlarmHostile = "hostile_member"
)

// hostileAlarmFor is how long a member stays suspected after its last misconduct.
const hostileAlarmFor = 10 * time.Minute

// localAlarms is the set of local alarms that are raised now.
type localAlarms struct {
	mu      sync.Mutex
	reasons []string
	hostile map[string]time.Time // when each member misbehaved last
}

// raise adds an alarm and reports whether it is new.
func (a *localAlarms) raise(reason string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.reasons, reason) {
		return false
	}
	a.reasons = append(a.reasons, reason)
	return true
}

func (a *localAlarms) clear(reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reasons = slices.DeleteFunc(a.reasons, func(r string) bool { return r == reason })
}

// suspect raises AlarmHostile for a member.
func (a *localAlarms) suspect(member string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.hostile == nil {
		a.hostile = map[string]time.Time{}
	}
	a.hostile[member] = time.Now()
}

// ledgerBroken reports whether this node found an error in the ledger. Such a node stops
// signing but still serves reads.
func (a *localAlarms) ledgerBroken() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return stopsSigning(a.reasons)
}

func stopsSigning(alarms []string) bool {
	return slices.Contains(alarms, AlarmLocalLedger) || slices.Contains(alarms, AlarmBooks)
}

// suspects returns the members that AlarmHostile is about.
func (a *localAlarms) suspects() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(a.hostile, func(_ string, last time.Time) bool { return now.Sub(last) > hostileAlarmFor })
	return slices.Sorted(maps.Keys(a.hostile))
}

func (a *localAlarms) list() []string {
	suspects := a.suspects()
	a.mu.Lock()
	defer a.mu.Unlock()
	reasons := slices.Clone(a.reasons)
	if len(suspects) > 0 {
		reasons = append(reasons, AlarmHostile)
	}
	return reasons
}
