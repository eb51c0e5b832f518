package api

// Agreement holds the prices, dates and ceiling between a payer and a provider, and how much of it is used.
type Agreement struct {
	Payer               string             `json:"payer"`
	Provider            string             `json:"provider"`
	PayerDisplayName    string             `json:"payer_display_name,omitempty" doc:"name of the payer for people"`
	ProviderDisplayName string             `json:"provider_display_name,omitempty" doc:"name of the provider for people"`
	Version             Uint64             `json:"version" doc:"from 1; an amendment states the next one"`
	Document            string             `json:"document,omitempty" doc:"SHA-256 of the contract in hex"`
	Lines               []AgreementLine    `json:"lines" doc:"in order of market and time"`
	Ends                int64              `json:"ends,omitempty" doc:"the last instant of all lines, unix ms; absent if one has no end"`
	Ceiling             string             `json:"ceiling,omitempty" doc:"minor units, for readings that are measured from now on; absent if there is no limit"`
	Earlier             []EarlierCeiling   `json:"earlier_ceilings,omitempty" doc:"higher ceilings that still hold for earlier readings, the oldest first"`
	Used                string             `json:"used" doc:"gross of all its settlements and credited readings, minus refunds and corrections"`
	Corrected           string             `json:"corrected,omitempty" doc:"gross of its corrections, collected or not, without dropped ones"`
	Corrections         Uint64             `json:"corrections,omitempty" doc:"number of its commands correct; the next one states the next number"`
	Remaining           string             `json:"remaining,omitempty" doc:"the part of the ceiling that is not used; absent if there is no limit"`
	Waiting             string             `json:"waiting" doc:"price of the units above the ceiling. They are no debt; a meter's next reading credits them as far as there is room"`
	WaitingMeters       Uint64             `json:"waiting_meters" doc:"number of meters with such units"`
	Warnings            []AgreementWarning `json:"warnings"`
	Monthly             bool               `json:"monthly,omitempty" doc:"it has a market whose readings come in monthly claims"`
}

// Name returns the name of the agreement, such as grant/sola.
func (a Agreement) Name() string { return a.Payer + "/" + a.Provider }

// AgreementLine is the part of an agreement about one market and one period.
type AgreementLine struct {
	Market    string  `json:"market"`
	Unit      string  `json:"unit" doc:"unit of the market" example:"kWh"`
	From      int64   `json:"from" doc:"unix ms; the line covers the time after it"`
	Until     int64   `json:"until,omitempty" doc:"unix ms; the last instant of the line"`
	UnitPrice *Uint64 `json:"unit_price,omitempty" doc:"minor units for one unit; absent if the market's price counts"`
}

// EarlierCeiling is a ceiling from before an amendment that lowered it.
type EarlierCeiling struct {
	Until   int64  `json:"until" doc:"it holds for readings that were measured up to this time, unix ms"`
	Ceiling string `json:"ceiling,omitempty" doc:"absent if there was no limit"`
}

// AgreementWarning says that an agreement is near its ceiling or its end, or has reached it.
type AgreementWarning struct {
	Kind     string `json:"kind" enum:"ceiling_near,ceiling_reached,end_near,ended"`
	Sentence string `json:"sentence"`
}

// The kinds of warnings.
const (
	CeilingNear    = "ceiling_near"
	CeilingReached = "ceiling_reached"
	EndNear        = "end_near"
	Ended          = "ended"
)

// Agreements is a page of agreements, by payer and provider.
type Agreements struct {
	Page
	Agreements []Agreement `json:"agreements"`
}

// OneAgreement is the answer about a single agreement.
type OneAgreement struct {
	Facts
	Agreement
}

// Cut has the units of a reading that its settlement leaves out because of an agreement.
type Cut struct {
	Decimals uint8  `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Outside  Uint64 `json:"outside" doc:"register units outside the dates of the agreement; they are never paid"`
	Waiting  Uint64 `json:"waiting" doc:"register units above the ceiling, which waited for room from then on"`
	Lost     Uint64 `json:"lost,omitempty" doc:"restored units above the ceiling that cannot wait, because the meter was rebased"`
	Used     string `json:"used" doc:"used amount of the agreement after the settlement"`
	Ceiling  string `json:"ceiling,omitempty" doc:"the ceiling for this reading"`
}
