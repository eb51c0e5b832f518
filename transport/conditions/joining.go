package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The stages of a joining node, in their order. Joining is no condition: it needs nobody while it makes progress.
const (
	StageNotStarted   = "not_started"
	StageSilent       = "silent"
	StageAdmission    = "admission"
	StageSnapshot     = "snapshot"
	StageJournal      = "journal"
	StageLog          = "log"
	StageCosignatures = "cosignatures"
	// StageProof follows the change of the committee, until the reader has a policy chain with it.
	StageProof = "proof"
)

// joinedLag is the lag, in log entries, up to which a joining node counts as up to date. Its status is a moment old.
const joinedLag = 256

// Joining returns the stage of a joining node, and a clause about its progress. The arguments are from the status of
// a member, which has authenticated the node by the key that the admins signed: its report, and the member's own log entry.
func Joining(p api.Peer, index api.Uint64) (stage, progress string) {
	switch {
	case !p.Seen:
		return StageNotStarted, "it has not started yet, cannot be reached, or lacks peer-node for the members that joined after the genesis"
	case !p.Reached:
		return StageSilent, fmt.Sprintf("it has not answered for %s, and had reached log entry %s", phrase.Rounded(p.AgoMs), number(p.Index))
	case p.Role == cluster.RoleStopped:
		return StageAdmission, "it runs, and waits until enough members admit it"
	case p.Index == 0:
		return StageSnapshot, fmt.Sprintf("it waits for the leader's snapshot or log, up to entry %s", number(index))
	case p.MissingLeaves > 0:
		return StageJournal, CatchingUp(p)
	case p.Behind || index-min(index, p.Index) > joinedLag:
		return StageLog, fmt.Sprintf("it has applied %s of %s log entries", number(p.Index), number(max(index, p.Index)))
	}
	return StageCosignatures, "it has caught up, and waits until the old and the new committee have cosigned a checkpoint"
}

// CatchingUp returns a clause about the lag that a peer reports, or "" if it reports none.
func CatchingUp(p api.Peer) string {
	switch {
	case p.MissingLeaves > 0:
		return fmt.Sprintf("it fetches the journal: %s of %s leaves", number(p.TreeSize-min(p.TreeSize, p.MissingLeaves)), number(p.TreeSize))
	case p.Behind:
		return fmt.Sprintf("it is %s log %s behind the committee", number(p.Lag), phrase.Verb(uint64(p.Lag), "entry", "entries"))
	}
	return ""
}

func number(n api.Uint64) string { return phrase.Number(uint64(n)) }
