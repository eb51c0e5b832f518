package api

import "github.com/tallyvault/tallyvault/oracle"

// SeriesSummary describes the price series of a market.
type SeriesSummary struct {
	Start       int64   `json:"start" doc:"unix ms after which the series replaces the market's unit_price"`
	PricedUntil int64   `json:"priced_until" doc:"unix ms at which the series ends; readings that are measured later must wait"`
	Highest     Uint64  `json:"highest" doc:"the highest price that a new step may have"`
	Current     *Uint64 `json:"current,omitempty" doc:"price of the present step; absent before the start and after the end"`
}

// Governs reports whether a time lies after the start of a series. It is false for a market without one.
func (s *SeriesSummary) Governs(at int64) bool { return s != nil && at > s.Start }

// Awaits reports whether a time has no price yet. It is false for a market without a series.
func (s *SeriesSummary) Awaits(at int64) bool { return s != nil && at > s.PricedUntil }

// Prices has the steps of a market's price series in a period, and the votes on the next ones.
type Prices struct {
	Facts
	Market   string         `json:"market"`
	Unit     string         `json:"unit" doc:"unit that the prices are for" example:"MWh"`
	Series   *SeriesSummary `json:"series,omitempty" doc:"absent if the market has no series"`
	From     int64          `json:"from,omitempty" doc:"unix ms; the first step covers the time after it"`
	Steps    []PriceStep    `json:"steps" doc:"the whole steps that cover the period, in order of time; neighbours differ in price"`
	Required Uint64         `json:"required" doc:"the weight that must state the same price"`
	Votes    []PriceVote    `json:"votes" doc:"each oracle of the newest electorate, with its vote on the time after priced_until"`
}

// PriceStep is a period with one price.
type PriceStep struct {
	Until     int64  `json:"until" doc:"unix ms; the step covers the time after the one before, up to and including this"`
	UnitPrice Uint64 `json:"unit_price" doc:"minor units for one unit of the market"`
}

// PriceVote is an oracle's vote on the steps that follow a series.
type PriceVote struct {
	Oracle      string      `json:"oracle"`
	DisplayName string      `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Weight      Uint64      `json:"weight"`
	Steps       []PriceStep `json:"steps" doc:"empty if the oracle has stated nothing beyond priced_until"`
}

// AsSeries returns the response in the form of the rules, for [oracle.NewTariff]. The result gives right prices only
// within the period that was requested.
func (p Prices) AsSeries() oracle.Series {
	if p.Series == nil {
		return oracle.Series{}
	}
	series := oracle.Series{Start: p.From, Steps: ruleSteps(p.Steps), Highest: uint64(p.Series.Highest)}
	for _, v := range p.Votes {
		if len(v.Steps) > 0 {
			series.Votes = append(series.Votes, oracle.PriceVote{Oracle: v.Oracle, Steps: ruleSteps(v.Steps)})
		}
	}
	return series
}

func ruleSteps(shown []PriceStep) []oracle.Step {
	steps := make([]oracle.Step, len(shown))
	for i, s := range shown {
		steps[i] = oracle.Step{Until: s.Until, UnitPrice: uint64(s.UnitPrice)}
	}
	return steps
}
