package treasury

import (
	"slices"
	"strings"
)

// Status is the state of a disbursement.
type Status uint8

// The statuses. The first five are live: time can still change them.
const (
	Draft Status = iota + 1
	Voting
	Queued
	Timelocked
	Executed
	Finalized
	RolledBack
	Rejected
	Cancelled
	Expired

	statuses = iota + 1
)

var statusNames = [statuses]string{
	"", "draft", "voting", "queued", "timelocked", "executed", "finalized", "rolled_back", "rejected", "cancelled", "expired",
}

// String returns the status's name in JSON and on screens.
func (s Status) String() string { return statusNames[s] }

// Statuses returns all statuses in order.
func Statuses() []Status {
	return []Status{Draft, Voting, Queued, Timelocked, Executed, Finalized, RolledBack, Rejected, Cancelled, Expired}
}

// ParseStatus parses a status's name.
func ParseStatus(name string) (Status, bool) {
	if s := slices.Index(statusNames[:], name); s > 0 { // 0 is no status, and has the empty name
		return Status(s), true
	}
	return 0, false
}

// Live reports whether the disbursement can still change its status.
func (s Status) Live() bool { return s >= Draft && s <= Executed }

// next lists the possible successors of each status.
var next = [statuses][]Status{
	Draft:      {Voting, Cancelled, Expired},
	Voting:     {Queued, Rejected, Cancelled},
	Queued:     {Timelocked, Cancelled, Expired},
	Timelocked: {Executed, Cancelled, Expired},
	Executed:   {Finalized, RolledBack},
}

// Next returns the possible successors of a status, none for an ended one.
func (s Status) Next() []Status { return next[s] }

// Moment is a replicated time with its height.
type Moment struct {
	At     int64
	Height uint64
}

// Disbursement is one payment out of the treasury. A change replaces a stored value
// and never modifies it.
type Disbursement struct {
	ID       ID
	Sequence uint64 // in order of proposal, from 1
	Proposer string
	Body     Body
	Content  [32]byte
	// Source is the journal leaf of the command that holds the whole body. After the
	// end, only title, destination and amount stay in Body.
	Source uint64
	Status Status
	// Steps counts its changes. Each step is an effect and a receipt.
	Steps uint64

	// Set from the opening on:
	Effective Terms
	Tallies   []Tally
	roll      uint64 // only while voting

	// Reserved reports that its amount is in treasury/reserved.
	Reserved bool
	// Confirmed lists the people who requested an execution that needs four eyes.
	Confirmed []string

	Proposed, Opened, Queued, Timelocked, Executed, Ended Moment

	// Due is the treasury height of its timer while it is live. Then a draft
	// expires, a vote is counted, a queued disbursement's grace ends, a timelocked
	// one is tried, and an executed one is finalized.
	Due uint64
	// Executable is the treasury height at which the timelock ends and the
	// scheduled epoch is reached. Grace is the height at which a waiting
	// disbursement expires. An executed one can be rolled back before Window.
	Executable, Grace, Window uint64

	// Failure is the latest error. It stays until the cause is gone.
	Failure Failure
	// Ending is the cause of its end, as one word.
	Ending string
}

// The values of Disbursement.Ending. The set is closed.
const (
	EndProposer  = "proposer"  // cancelled by its proposer
	EndVeto      = "veto"      // cancelled by an admin
	EndQuorum    = "floor"     // rejected: a house missed its quorum
	EndUnopened  = "unopened"  // expired as a draft
	EndGrace     = "grace"     // expired while waiting
	EndError     = "error"     // cancelled; Failure has the cause
	EndWindow    = "window"    // finalized at the end of its rollback window
	EndCommittee = "committee" // rolled back by the threshold
)

// refuseStatus refuses a step that the status does not allow.
func (d *Disbursement) refuseStatus() *Refusal {
	return refuse(InvalidTransition, Field{"disbursement", d.ID.String()}, Field{"current", d.Status.String()}, Field{"allowed", d.Status.allowedNext()})
}

func (s Status) allowedNext() string {
	if len(s.Next()) == 0 {
		return "none"
	}
	names := make([]string, 0, len(s.Next()))
	for _, n := range s.Next() {
		names = append(names, n.String())
	}
	return strings.Join(names, ",")
}

// refuseTiming refuses a step that the status allows, but that comes too early or
// too late.
func (d *Disbursement) refuseTiming(reason string, until uint64) *Refusal {
	return refuse(InvalidTransition, Field{"disbursement", d.ID.String()}, Field{"current", d.Status.String()},
		Field{"allowed", d.Status.allowedNext()}, Field{"reason", reason}, Field{"treasury_height", u64(until)})
}
