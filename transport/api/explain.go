package api

// Kinds of objects that can be explained.
const (
	KindCommand      = "command"
	KindReading      = "reading"
	KindTally        = "tally"
	KindSettlement   = "settlement"
	KindMeter        = "meter"
	KindProvider     = "provider"
	KindDisbursement = "disbursement"
	KindWithdrawal   = "withdrawal"
	KindAccount      = "account"
	KindPayer        = "payer"
	KindAdmin        = "admin"
	KindOracle       = "oracle"
	KindAuditor      = "auditor"
	KindKey          = "key"
	KindNode         = "node"
	KindReceipt      = "receipt"
	KindDispute      = "dispute"
	KindAgreement    = "agreement"
)

// Reasons why an object is waiting.
const (
	WaitQuorum      = "quorum"
	WaitSettlement  = "settlement"
	WaitEarlier     = "earlier_reading"
	WaitReading     = "reading"
	WaitFunds       = "funds"
	WaitWindow      = "dispute_window"
	WaitFinality    = "finality"
	WaitPayout      = "payout"
	WaitDispute     = "dispute"
	WaitReadmission = "readmission"
	WaitCeiling     = "ceiling"
	WaitPrices      = "prices"
	WaitDelay       = "delay"
)

// Explanation states the status of one object, what it is waiting for, and who can act on
// it.
type Explanation struct {
	Facts
	Object   string   `json:"object" doc:"the object's full name, e.g. reading/energy/17"`
	Kind     string   `json:"kind" enum:"command,reading,tally,settlement,meter,provider,disbursement,withdrawal,account,payer,admin,oracle,auditor,key,node,receipt,dispute,agreement" doc:"kind of object; new kinds may be added"`
	Status   string   `json:"status" doc:"status of the object in one word"`
	Sentence string   `json:"sentence" doc:"the whole explanation as text"`
	Height   Uint64   `json:"height" doc:"current replicated height, in which windows are measured"`
	Now      int64    `json:"now" doc:"current replicated time, unix ms"`
	Waits    []Wait   `json:"waits" doc:"what the object is waiting for, in the order in which the waits can end; empty if it is not waiting"`
	Related  []string `json:"related" doc:"names of related objects, which can be explained too"`
	Alarms   []string `json:"alarms,omitempty" doc:"active alarms of the responding node; while there are any, the forecast in this explanation may be wrong"`
	Runbook  string   `json:"runbook,omitempty" doc:"page of the project's documentation with instructions"`

	Outcome    *Outcome    `json:"outcome,omitempty"`
	Reading    *Reading    `json:"reading,omitempty"`
	Tally      *TallySheet `json:"tally,omitempty"`
	Settlement *Settlement `json:"settlement,omitempty"`
	Meter      *Meter      `json:"meter,omitempty"`
	Provider   *Provider   `json:"provider,omitempty"`

	Disbursement *Disbursement `json:"disbursement,omitempty"`
	Withdrawal   *Withdrawal   `json:"withdrawal,omitempty"`
	Account      *Account      `json:"account,omitempty"`
	Keys         []Key         `json:"keys,omitempty" doc:"a key, or the keys of a principal"`
	Receipt      *Receipt      `json:"receipt,omitempty"`
	Dispute      *Dispute      `json:"dispute,omitempty"`
	Agreement    *Agreement    `json:"agreement,omitempty"`
}

// Wait is one thing that an object is waiting for.
type Wait struct {
	For      string   `json:"for" enum:"quorum,earlier_reading,reading,settlement,funds,dispute_window,finality,opening,votes,dependencies,timelock,confirmation,retry,rollback_window,executor,unpause,payout,dispute,readmission,ceiling,delay,prices" doc:"reason for the wait; new reasons may be added"`
	Sentence string   `json:"sentence"`
	Who      []string `json:"who" doc:"who can end the wait, as role/name; empty if it ends only with time"`
	Do       string   `json:"do,omitempty" doc:"the action that ends the wait"`
	Object   string   `json:"object,omitempty" doc:"the object that must finish first"`
	Need     string   `json:"need,omitempty" doc:"the amount needed"`
	Have     string   `json:"have,omitempty" doc:"the amount available"`
	Short    string   `json:"short,omitempty" doc:"need minus have"`
	Unit     string   `json:"unit,omitempty" doc:"unit of these amounts: weight, leaves, readings, or minor units of an asset"`
	Until    *Uint64  `json:"until,omitempty" doc:"height at which the wait ends without any action"`
	Blocks   *Uint64  `json:"blocks,omitempty" doc:"blocks until that height"`
	AboutMs  *int64   `json:"about_ms,omitempty" doc:"estimated time until that height"`
	Then     string   `json:"then,omitempty" doc:"what happens at that height"`
}

// TallySheet lists the oracles that may vote on a reading, with their votes.
type TallySheet struct {
	Electorate   Uint64     `json:"electorate" doc:"number of the electorate that tallies the reading"`
	ThresholdPpm uint32     `json:"threshold_ppm"`
	Accept       Uint64     `json:"accept" doc:"weight"`
	Reject       Uint64     `json:"reject"`
	Missing      Uint64     `json:"missing" doc:"weight that has not voted"`
	Total        Uint64     `json:"total"`
	Required     Uint64     `json:"required" doc:"accepting weight needed for a quorum"`
	Members      []TallyRow `json:"members"`
}

// TallyRow is one member of an electorate.
type TallyRow struct {
	Oracle      string  `json:"oracle"`
	Weight      Uint64  `json:"weight"`
	Vote        string  `json:"vote" enum:"accept,reject,missing"`
	Observed    *Uint64 `json:"observed,omitempty" doc:"the register value that the oracle observed"`
	Excluded    *Uint64 `json:"excluded,omitempty" doc:"the excluded total of the meter that the oracle stated"`
	ExcludedFor string  `json:"excluded_for,omitempty" doc:"why: a reason of attest, such as rate"`
	Silent      string  `json:"silent,omitempty" doc:"why the oracle cannot vote now, if it cannot"`
	Twice       bool    `json:"twice,omitempty" doc:"whether the oracle sent contradicting votes; the first one counts, and the evidence is in the journal"`
}
