package fsm

import "github.com/tallyvault/tallyvault/oracle"

// DisputeReceipt states a step of a dispute, with the transfers that it caused.
type DisputeReceipt struct {
	ReceiptHead `doc:"A dispute of a settlement was opened, agreed to, or ended."`
	Market      string       `json:"market"`
	Dispute     uint64       `json:"dispute" doc:"number within the market"`
	Settlement  uint64       `json:"settlement"`
	Status      string       `json:"status" enum:"open,agreed,upheld,dismissed"`
	By          string       `json:"by" doc:"who opened it or agreed; at the end agreement, decision (of the admins) or silence"`
	Meter       string       `json:"meter"`
	Provider    string       `json:"provider"`
	Payer       string       `json:"payer"`
	Opener      string       `json:"opener" doc:"a principal, or the words 'a correction' for a row of the command correct, which has no deadline"`
	Reason      string       `json:"reason" enum:"false_reading,not_owed,excluded"`
	Note        string       `json:"note,optional" doc:"an explanation of the opener, or at the end of the admins"`
	Units       uint64       `json:"units" doc:"disputed register units"`
	Asset       string       `json:"asset"`
	Gross       Amount       `json:"gross" doc:"price of the disputed units"`
	Fee         Amount       `json:"fee" doc:"the part of the gross that is for the treasury"`
	Bond        Amount       `json:"bond,optional"`
	Overdue     uint64       `json:"overdue" doc:"height from which a decision is overdue"`
	Ends        uint64       `json:"ends" doc:"height at which it is dismissed if nobody decides"`
	Upheld      uint64       `json:"upheld,optional" doc:"units about which the opener was right"`
	Refund      Amount       `json:"refund,optional" doc:"returned to the payer, or no longer owed if the payer had not paid yet; including the fee"`
	Fine        Amount       `json:"fine,optional" doc:"imposed on the provider"`
	BondLost    bool         `json:"bond_lost,optional" doc:"the bond went to the other party"`
	Rehearsal   bool         `json:"rehearsal,optional"`
	Legs        []ReceiptLeg `json:"legs,optional" doc:"transfers, in order"`
}

// The statuses of a dispute.
const (
	DisputeOpen      = "open"
	DisputeAgreed    = "agreed"
	DisputeUpheld    = "upheld"
	DisputeDismissed = "dismissed"
)

// FineReceipt states that a fine was imposed on a provider, or that the provider paid for one.
type FineReceipt struct {
	ReceiptHead `doc:"A fine was imposed on a provider after a dispute about a false reading or an agreed refund, or money of the provider paid for its fines."`
	Provider    string `json:"provider"`
	Asset       string `json:"asset"`
	Market      string `json:"market,optional" doc:"of the dispute for which the fine was imposed"`
	Dispute     uint64 `json:"dispute,optional" doc:"the dispute, whose last receipt is the evidence"`
	Settlement  uint64 `json:"settlement,optional"`
	Imposed     Amount `json:"imposed"`
	Paid        Amount `json:"paid,optional" doc:"moved from the provider to the treasury"`
	Owed        Amount `json:"owed" doc:"what the provider still owes for all fines"`
}

// DisputeClaim describes the reason of a dispute, or returns "" for an unknown one.
func DisputeClaim(reason string) string {
	return map[string]string{
		oracle.FalseReading: "a reading was too high", oracle.NotOwed: "the units are not owed", oracle.WronglyExcluded: "oracles excluded units that count",
	}[reason]
}
