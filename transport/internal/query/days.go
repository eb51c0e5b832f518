package query

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// maxMarketDays is the longest period of an answer about a market.
const maxMarketDays = 400

type marketDaysInput struct {
	Input
	Market string `path:"market" maxLength:"64"`
	Days   int    `query:"days" minimum:"1" maximum:"400" default:"30" doc:"how many days, until today"`
}

func MarketDays(ctx context.Context, s State, r rights.Reader, in *marketDaysInput) (api.MarketDays, error) {
	m, known := s.Oracle().Market(in.Market)
	if !known {
		return api.MarketDays{}, Missing(oracle.KindMarket, in.Market)
	}
	if !r.ReadsMarket(s.View, in.Market) {
		return api.MarketDays{}, r.Refuse("the figures of market " + in.Market)
	}
	return days(ctx, s, in.Days, api.MarketDays{Market: m.ID, Unit: m.Unit}, m.ID, (*statements.Reader).MarketDays)
}

// days completes an answer with the last days of a market or meter.
func days(ctx context.Context, s State, count int, out api.MarketDays, id string, read func(index *statements.Reader, id string, first, last statements.Day, yield func(statements.MarketDay)) error) (api.MarketDays, error) {
	last := statements.DayOf(s.Now())
	first := last - min(last, statements.Day(min(count, maxMarketDays)-1))
	var err error
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		out.Days = []api.MarketDay{}
		return read(index, id, first, last, func(d statements.MarketDay) { out.Days = append(out.Days, marketDayOf(d)) })
	})
	return out, err
}

func marketDayOf(d statements.MarketDay) api.MarketDay {
	return api.MarketDay{
		Rehearsed: api.Uint64(d.Rehearsed),
		Day:       d.Day.Time().Format(time.DateOnly), Settlements: api.Uint64(d.Settlements), Rejected: api.Uint64(d.Rejected),
		Units: decimalUnits(d.Units, statements.MarketDecimals), Gross: d.Gross.String(),
	}
}

type meterDaysInput struct {
	Input
	Meter string `path:"meter" maxLength:"64"`
	Days  int    `query:"days" minimum:"1" maximum:"400" default:"30" doc:"how many days, until today"`
}

func MeterDays(ctx context.Context, s State, r rights.Reader, in *meterDaysInput) (api.MarketDays, error) {
	m, known := s.Oracle().Meter(in.Meter)
	if !known || !r.ReadsMeter(s.View, in.Meter) {
		return api.MarketDays{}, Missing(oracle.KindMeter, in.Meter)
	}
	return days(ctx, s, in.Days, api.MarketDays{Market: m.Market, Meter: m.ID, Unit: UnitOf(s, m.Market)}, m.ID, (*statements.Reader).MeterDays)
}
