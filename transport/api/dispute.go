package api

// Dispute is the claim that a settlement credits too many units, or excludes units that count.
type Dispute struct {
	Market     string    `json:"market"`
	Number     Uint64    `json:"number" doc:"consecutive within the market, from 1"`
	Status     string    `json:"status" enum:"open,upheld,dismissed"`
	Settlement Uint64    `json:"settlement"`
	Meter      string    `json:"meter"`
	Provider   string    `json:"provider"`
	Payer      string    `json:"payer"`
	Opener     string    `json:"opener"`
	OpenerName string    `json:"opener_name,omitempty" doc:"name of the opener for people; only in lists"`
	Reason     string    `json:"reason" doc:"false_reading: the register was never that high; not_owed: the units are not owed for another reason; excluded: units were excluded that count" enum:"false_reading,not_owed,excluded"`
	Note       string    `json:"note,omitempty" doc:"the opener's explanation; only in the response for a single dispute"`
	Units      Uint64    `json:"units" doc:"disputed register units"`
	Decimals   uint8     `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Asset      string    `json:"asset"`
	Gross      string    `json:"gross" doc:"price of the disputed units, in minor units including the fee"`
	Fee        string    `json:"fee"`
	Bond       string    `json:"bond"`
	Agreed     []string  `json:"agreed" doc:"parties that agree with the opener; once provider and payer both do, it is upheld"`
	OpenedAt   int64     `json:"opened_at" doc:"unix ms"`
	Overdue    Uint64    `json:"overdue" doc:"height from which a decision is overdue"`
	Ends       Uint64    `json:"ends" doc:"height at which it is dismissed if nobody decides"`
	EndedBy    string    `json:"ended_by,omitempty" doc:"agreement, decision (of the admins) or silence"`
	EndedAt    int64     `json:"ended_at,omitempty" doc:"unix ms"`
	Upheld     Uint64    `json:"upheld,omitempty" doc:"units about which the opener was right"`
	Refund     string    `json:"refund,omitempty" doc:"returned to the payer, including the fee"`
	Fine       string    `json:"fine,omitempty" doc:"imposed on the provider"`
	BondLost   bool      `json:"bond_lost,omitempty" doc:"whether the other party got the bond"`
	Decision   string    `json:"decision,omitempty" doc:"explanation of the admins"`
	Correction bool      `json:"correction,omitempty" doc:"the admins opened it with correct. It has no deadline: it is upheld when the provider's balance covers it, or dismissed if they drop it"`
	Mistake    string    `json:"mistake,omitempty" doc:"how a correction contradicts its settlement; it then counts in no claim and no walk"`
	Receipts   []Receipt `json:"receipts,omitempty" doc:"journal leaves about the dispute; only in the response for a single dispute"`

	Claim         string  `json:"claim,omitempty" doc:"the claim of its settlement, if the parties have an agreement; only while it is open" example:"grant/sola/2026-11"`
	StillExcluded *Uint64 `json:"still_excluded,omitempty" doc:"the most register units that its meter can still get back; only while a dispute with the reason excluded is open"`
}

// Disputes is a list of disputes.
type Disputes struct {
	Page
	Disputes []Dispute `json:"disputes"`
}

// OneDispute is the answer about a single dispute.
type OneDispute struct {
	Facts
	Dispute
}

// Correction says for which units a provider owes money back to a payer.
type Correction struct {
	Payer      string `json:"payer"`
	Meter      string `json:"meter"`
	Market     string `json:"market"`
	Settlement Uint64 `json:"settlement"`
	Dispute    Uint64 `json:"dispute" doc:"the number under which its receipts appear"`
	Units      Uint64 `json:"units" doc:"register units"`
}
