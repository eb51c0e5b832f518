package api

// ClaimRow is one meter of a claim. Its part open is the growth of its register. So the unit of a repaired house is
// claimed and stated, but not open. The open readings of a returned row are only in the part stated.
type ClaimRow struct {
	Meter string `json:"meter"`
	ClaimResults
	Decimals uint8          `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Stage    string         `json:"stage" enum:"verifying,returned,contested,held,closed"`
	Why      string         `json:"why,omitempty" doc:"why it is returned: the reason of a rejection; or, while its readings are still open, does_not_fit or no_quorum"`
	Cause    string         `json:"cause,omitempty" doc:"does_not_fit or no_quorum in words"`
	Awaits   []string       `json:"awaits,omitempty" doc:"the oracles that have a vote on its open readings, and have not cast it"`
	Voted    []string       `json:"voted,omitempty" doc:"the oracles that have voted on all its open readings"`
	Proposed ClaimReason    `json:"proposed,omitzero" doc:"the most open units that one of them strikes out; the reason resubmit means that one rejects them"`
	Disputes []ClaimRuling  `json:"disputes,omitempty" doc:"its open contests"`
	Contests []ClaimContest `json:"contests,omitempty" doc:"only with struck: its open and ended contests, the oldest first"`

	Highest Uint64       `json:"highest,omitempty" doc:"the highest register of its meter; a house has one"`
	Waiting Uint64       `json:"waiting,omitempty" doc:"while it is verified: register units of its meter above the ceiling, which the verdict credits as far as there is room"`
	Resent  bool         `json:"resent,omitempty" doc:"a reading of this month was superseded, rejected or has expired, and the provider has sent another"`
	Before  []ClaimEvent `json:"before,omitempty" doc:"the losses of its meter in the other months of the agreement, the oldest first"`
}

// The causes for which a row is returned although its readings are open.
const (
	ClaimMisfit   = "does_not_fit" // the rules would count other units than the stated ones
	ClaimNoQuorum = "no_quorum"    // too few of its oracles have a key
)

// The events of a meter in a claim, beside [ClaimReturned].
const (
	ClaimStruck    = "struck"
	ClaimRefunded  = "refunded"
	ClaimCorrected = "corrected"
)

// ClaimEvent is a loss of a meter in one month.
type ClaimEvent struct {
	Month  string `json:"month" example:"2026-10"`
	Event  string `json:"event" enum:"struck,refunded,corrected,returned"`
	Reason string `json:"reason,omitempty" doc:"of the verifier, for struck units"`
	Units  string `json:"units,omitempty" doc:"in the unit of the market; absent for a returned row"`
}

// ClaimRuling is an open contest, which the admins must decide.
type ClaimRuling struct {
	Dispute Uint64 `json:"dispute"`
	Units   Uint64 `json:"units" doc:"register units"`
}

// ClaimContest is a contest of struck units, with its result.
type ClaimContest struct {
	ClaimRuling
	Status string `json:"status" enum:"open,upheld,dismissed"`
	Upheld Uint64 `json:"upheld,omitempty" doc:"register units"`
}

// Resubmit is the verdict that rejects a row, so that its provider sends it again.
const Resubmit = "resubmit"

// ClaimRows is a page of the meters of a claim, by name.
type ClaimRows struct {
	Page
	Rows []ClaimRow `json:"rows"`
}
