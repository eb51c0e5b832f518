package api

// ClaimRow is one meter of a claim.
type ClaimRow struct {
	Meter string `json:"meter"`
	ClaimResults
	Decimals uint8         `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Stage    string        `json:"stage" enum:"verifying,returned,contested,held,closed"`
	Why      string        `json:"why,omitempty" doc:"why its reading was rejected"`
	Voted    []string      `json:"voted,omitempty" doc:"the oracles that have voted on all its open readings"`
	Proposed ClaimReason   `json:"proposed,omitzero" doc:"the most open units that one of them strikes out; the reason resubmit means that one rejects them"`
	Disputes []ClaimRuling `json:"disputes,omitempty" doc:"its open contests"`
}

// ClaimRuling is an open contest, which the admins must decide.
type ClaimRuling struct {
	Dispute Uint64 `json:"dispute"`
	Units   Uint64 `json:"units" doc:"register units"`
}

// Resubmit is the verdict that rejects a row, so that its provider sends it again.
const Resubmit = "resubmit"

// ClaimRows is a page of the meters of a claim, by name.
type ClaimRows struct {
	Page
	Rows []ClaimRow `json:"rows"`
}
