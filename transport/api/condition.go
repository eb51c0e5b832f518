package api

// Severities of a condition, the most serious first.
const (
	Critical = "critical" // the cluster does not do its work, or money is at risk
	Warning  = "warning"  // it works, but somebody must act
)

// Names of the conditions of meters.
const (
	MeterSilent      = "meter_silent"       // its readings have stopped
	ClaimOverdue     = "claim_overdue"      // a claim is missing, or has a market and waits too long for its verdict
	MeterNotCounting = "meter_not_counting" // its readings earn nothing, or not for all units

	UnitsExcluded      = "units_excluded"      // its provider can still dispute excluded units
	ExclusionsRepeated = "exclusions_repeated" // its payer can still dispute the other units
	StartTooLow        = "start_too_low"       // its first reading is far above its start
	MeterStalled       = "meter_stalled"       // oracles disagree on its readings, or abstain
	ProviderDisputed   = "provider_disputed"   // a settlement of it is disputed; the object is the dispute
)

// Condition is something that needs somebody.
type Condition struct {
	Condition string `json:"condition" doc:"name of the condition, always the same"`
	Severity  string `json:"severity" enum:"critical,warning"`
	Object    string `json:"object" doc:"what is concerned: a node, a market, a meter, a payer, an oracle, a disbursement, treasury or committee"`
	Market    string `json:"market,omitempty" doc:"the market of a meter or oracle"`
	Since     int64  `json:"since,omitempty" doc:"unix ms; absent if unknown"`
	Sentence  string `json:"sentence" doc:"what is wrong"`
	Actor     string `json:"actor" doc:"who can act"`
	Who       string `json:"who,omitempty" doc:"the provider, payer, oracle or node that can act, if it is one"`
	WhoName   string `json:"who_name,omitempty" doc:"its name for people"`
	Command   string `json:"command" doc:"the next command to run"`
	Runbook   string `json:"runbook" doc:"page that explains the condition"`
}

// Conditions is the list of conditions that one node sees.
type Conditions struct {
	Facts
	Node       string      `json:"node" doc:"the responding node"`
	At         int64       `json:"at" doc:"unix ms by the node's clock"`
	Conditions []Condition `json:"conditions" doc:"the most serious first; empty if nobody needs to act"`
}

// NodeCutOff is the condition of a node that has no leader that it can call, while the others go on.
const NodeCutOff = "node_cut_off"

// LastBackup is when a backup of the journal was last reported.
type LastBackup struct {
	At int64 `json:"at" doc:"unix ms, by the clock of the responding node"`
}
