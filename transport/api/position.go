package api

// Position shows where the money of a provider is now. Its totals agree with the ledger's
// accounts: credited = released + held + refunded, and released = available + paid out. The lines
// are the unreleased settlements; released ones are only in the ledger and in receipts.
type Position struct {
	Page
	Provider string            `json:"provider"`
	Active   bool              `json:"active"`
	Asset    string            `json:"asset"`
	Height   Uint64            `json:"height" doc:"current replicated height, in which windows are measured"`
	Now      int64             `json:"now" doc:"current replicated time, unix ms"`
	Totals   PositionTotals    `json:"totals"`
	Accounts []Account         `json:"accounts" doc:"the provider's ledger accounts, from which the totals are computed"`
	Markets  []PositionMarket  `json:"markets" doc:"unreleased amounts per market, by id"`
	Payments []PositionPayment `json:"payments" doc:"payments from the treasury that can still be rolled back, newest first; the held amounts contain them"`
	Lines    []Settlement      `json:"lines" doc:"unreleased settlements, by market and number"`
}

// PositionTotals are amounts in minor units.
type PositionTotals struct {
	Credited   string `json:"credited" doc:"everything ever settled and paid for: the credits of account provider/ID/held"`
	Released   string `json:"released" doc:"amounts whose dispute window has ended: the debits of that account without refunds"`
	Held       string `json:"held" doc:"amounts in their dispute window: the balance of that account"`
	Receivable string `json:"receivable" doc:"amounts settled but not paid for yet, which are in no account"`
	Available  string `json:"available" doc:"the balance of account provider/ID"`
	Unsettled  string `json:"unsettled" doc:"price of credited readings that wait for their settlement, without the fee"`
	PaidOut    string `json:"paid_out" doc:"the debits of account provider/ID"`
	Measured   string `json:"measured" doc:"about what the open readings earn if the oracles accept them"`
	Disputed   string `json:"disputed" doc:"the part of the held amounts that open disputes concern"`
	Refunded   string `json:"refunded" doc:"held amounts that went back to payers after disputes"`
	Fined      string `json:"fined" doc:"all fines after disputes"`
	FinesOwed  string `json:"fines_owed" doc:"the part of them that is not paid yet; what comes in pays it first"`
}

// PositionPayment is a payment from the treasury that is not final.
type PositionPayment struct {
	Disbursement string `json:"disbursement"`
	Amount       string `json:"amount"`
	Due          *Due   `json:"due,omitempty" doc:"when it becomes available"`
}

// PositionMarket is the part of a position that concerns one market.
type PositionMarket struct {
	Market      string        `json:"market"`
	Held        string        `json:"held"`
	Receivable  string        `json:"receivable"`
	Settlements Uint64        `json:"settlements" doc:"number of held and receivable settlements"`
	Rehearsals  Uint64        `json:"rehearsals" doc:"number of settlements in a rehearsal, which move no money"`
	NextRelease *Uint64       `json:"next_release,omitempty" doc:"height at which the next held settlement is released"`
	Due         []PositionDue `json:"due" doc:"held amounts, by the day on which they become available"`

	Unsettled         string  `json:"unsettled" doc:"price of credited readings that wait for their settlement, without the fee"`
	UnsettledReadings Uint64  `json:"unsettled_readings"`
	NextSettlement    *Uint64 `json:"next_settlement,omitempty" doc:"height at which the first of them are settled at the latest"`
	NextSettlementAt  int64   `json:"next_settlement_at,omitempty" doc:"estimated time of that height, unix ms"`
	ExcludedUnits     string  `json:"excluded_units" doc:"units on the registers of the provider's meters that do not count, in the unit of the market" example:"18.5"`
	Unit              string  `json:"unit"`
}

// PositionDue is the amount that becomes available on one day.
type PositionDue struct {
	Date        string `json:"date" doc:"estimated day in UTC; the exact limits are the heights" example:"2026-11-30"`
	FromHeight  Uint64 `json:"from_height" doc:"height of the first release on that day"`
	UntilHeight Uint64 `json:"until_height" doc:"height of the last release on that day"`
	At          int64  `json:"at" doc:"estimated time of the last release, unix ms"`
	Amount      string `json:"amount"`
	Settlements Uint64 `json:"settlements"`
}
