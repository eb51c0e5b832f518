package api

// Delivered has the units that count, by the time of measuring, in the days and months of a time zone.
type Delivered struct {
	Facts
	Zone   string            `json:"zone" example:"Europe/Berlin"`
	Series []DeliveredSeries `json:"series" doc:"one for each unit, or for each of the meters; none without units or money in the periods"`
}

// DeliveredSeries has the days and months of one unit or meter. Those without units or money are omitted.
type DeliveredSeries struct {
	Meter   string            `json:"meter,omitempty" doc:"only if the request names meters"`
	Markets []string          `json:"markets,omitempty" doc:"those that are added up, by name; absent for a meter"`
	Unit    string            `json:"unit"`
	Until   int64             `json:"until,omitempty" doc:"of a meter: its newest measurement that is settled, unix ms"`
	Days    []DeliveredPeriod `json:"days" doc:"the oldest first"`
	Months  []DeliveredPeriod `json:"months" doc:"the oldest first"`
}

// DeliveredPeriod adds up the settled and restored units of a day or month, less the refunded ones.
type DeliveredPeriod struct {
	Period string `json:"period" doc:"a day, or a month such as 2026-11" example:"2026-11-03"`
	Units  string `json:"units" doc:"in the unit of the series" example:"1204.6"`
	Gross  string `json:"gross" doc:"their price with the fee, minor units, also if the payer has not paid yet"`
	Net    string `json:"net" doc:"the providers' part of it, before fines; below zero if a correction took back more"`
}
