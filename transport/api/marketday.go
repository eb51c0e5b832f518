package api

// MarketDay adds up what happened in a market, or with one of its meters, on one day.
type MarketDay struct {
	Day         string `json:"day" doc:"in UTC" example:"2026-11-03"`
	Settlements Uint64 `json:"settlements"`
	Rejected    Uint64 `json:"rejected" doc:"readings that earned nothing"`
	Units       string `json:"units" doc:"settled, in the unit of the market" example:"1204.6"`
	Gross       string `json:"gross" doc:"their price with the fee, minor units, also if the payer has not paid yet"`
	Rehearsed   Uint64 `json:"rehearsed,omitempty" doc:"settlements of a rehearsal; they are in no other figure"`
}

// MarketDays lists the days of a market, or of one of its meters.
type MarketDays struct {
	Facts
	Market string      `json:"market"`
	Meter  string      `json:"meter,omitempty" doc:"absent for the whole market"`
	Unit   string      `json:"unit"`
	Days   []MarketDay `json:"days" doc:"the oldest first"`
}
