package api

// Correction says for which units a provider owes money back to a payer.
type Correction struct {
	Payer      string `json:"payer"`
	Meter      string `json:"meter"`
	Market     string `json:"market"`
	Settlement Uint64 `json:"settlement"`
	Dispute    Uint64 `json:"dispute" doc:"the number under which its receipts appear"`
	Units      Uint64 `json:"units" doc:"register units"`
}

// SettledEvidence is a page of the receipts of several settlements.
type SettledEvidence struct {
	Page
	Bundle *Bundle `json:"bundle,omitempty" doc:"absent if there is no receipt"`
}
