package query

import (
	"cmp"
	"math"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type pricesInput struct {
	Input
	Market string `path:"market" maxLength:"64"`
	From   int64  `query:"from" minimum:"0" doc:"unix ms after which the period begins; absent for the start of the series"`
	Until  int64  `query:"until" minimum:"0" doc:"unix ms at which the period ends; absent for the end of the series"`
}

// stepsPerRow is the number of steps that cost a caller as much as one row of a list.
const stepsPerRow = 16

// Prices returns the steps of a market's series in a period, and the votes of its oracles.
func Prices(s State, _ rights.Reader, in *pricesInput) (api.Prices, error) {
	m, known := s.Oracle().Market(in.Market)
	if !known {
		return api.Prices{}, Missing(oracle.KindMarket, in.Market)
	}
	series := s.Oracle().Series(m.ID)
	voters, _ := s.Oracle().Electorate(m.ID, 0)
	from, steps := series.Between(in.From, cmp.Or(in.Until, math.MaxInt64))
	out := api.Prices{
		Facts: s.Facts(), Market: m.ID, Unit: m.Unit, Series: seriesSummary(s, m.ID),
		From: from, Steps: shownSteps(steps), Required: api.Uint64(voters.Required), Votes: []api.PriceVote{},
	}
	count := len(steps)
	for _, member := range voters.Members {
		vote := series.VoteOf(member.Oracle)
		count += len(vote)
		out.Votes = append(out.Votes, api.PriceVote{
			Oracle: member.Oracle, DisplayName: s.DisplayName(member.Oracle), Weight: api.Uint64(member.Weight), Steps: shownSteps(vote),
		})
	}
	s.OweRows(count / stepsPerRow)
	return out, nil
}

// seriesSummary describes the series of a market, or returns nil if it has none.
func seriesSummary(s State, market string) *api.SeriesSummary {
	series := s.Oracle().Series(market)
	if !series.Exists() {
		return nil
	}
	out := &api.SeriesSummary{Start: series.Start, PricedUntil: series.PricedUntil(), Highest: api.Uint64(series.Highest)}
	if step, priced := series.At(s.Now()); priced {
		out.Current = new(api.Uint64(step.UnitPrice))
	}
	return out
}

func shownSteps(steps []oracle.Step) []api.PriceStep {
	shown := make([]api.PriceStep, len(steps))
	for i, step := range steps {
		shown[i] = api.PriceStep{Until: step.Until, UnitPrice: api.Uint64(step.UnitPrice)}
	}
	return shown
}
