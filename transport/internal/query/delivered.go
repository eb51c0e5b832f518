package query

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// maxMeterDays bounds the meters of a request times its days.
const maxMeterDays = 4_000

// settlementsPerRow is the number of a meter's settlements in the index that cost as much as a row of an answer.
const settlementsPerRow = 8

type deliveredInput struct {
	Input
	MeterFilter
	Market   string `query:"market" maxLength:"64" doc:"all meters of this market"`
	Provider string `query:"provider" maxLength:"64" doc:"all meters of this provider; required unless market, payer or meters is given"`
	Payer    string `query:"payer" maxLength:"64" doc:"all meters of this payer"`
	Zone     string `query:"zone" maxLength:"64" default:"UTC" doc:"time zone of the days and months, from the IANA database" example:"Europe/Berlin"`
	Days     int    `query:"days" minimum:"1" maximum:"400" default:"30" doc:"how many days, until today"`
	Months   int    `query:"months" minimum:"0" maximum:"13" doc:"how many months, until this one"`
}

// Delivered answers [api.GetDelivered].
func Delivered(ctx context.Context, s State, r rights.Reader, in *deliveredInput) (api.Delivered, error) {
	c, err := in.calendar(s.Now())
	if err == nil {
		err = in.check(s, r, len(c.dates))
	}
	if err != nil {
		return api.Delivered{}, err
	}
	out := api.Delivered{Zone: in.Zone}
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
		if in.Meters != "" {
			out.Series, err = c.ofMeters(s, r, index, in.ids())
		} else {
			out.Series, err = c.ofUnits(s, index, in)
		}
		out.Series = slices.DeleteFunc(out.Series, func(one api.DeliveredSeries) bool { return len(one.Days)+len(one.Months) == 0 })
		return err
	})
	return out, err
}

// check refuses a request that names no single subject, or one that the reader may not read.
func (in *deliveredInput) check(s State, r rights.Reader, days int) error {
	named := slices.DeleteFunc([]string{in.Market, in.Provider, in.Payer, in.Meters}, func(name string) bool { return name == "" })
	switch {
	case len(named) != 1:
		return Malformed("market", errors.New("pass exactly one of market, provider, payer and meters"))
	case in.Meters != "":
		if len(in.ids())*days > maxMeterDays {
			return Malformed("meters", fmt.Errorf("want at most %d meters for %d days", maxMeterDays/days, days))
		}
	case in.Market != "":
		if _, known := s.Oracle().Market(in.Market); !known {
			return Missing(oracle.KindMarket, in.Market)
		}
		if !r.ReadsMarket(s.View, in.Market) {
			return r.Refuse("the figures of market " + in.Market)
		}
	default:
		if own, err := ownerOf(s, r, named[0]); err != nil || own != in.owner() {
			return Missing(in.owner().role, named[0])
		}
	}
	return nil
}

func (in *deliveredInput) owner() owner {
	if in.Provider != "" {
		return owner{in.Provider, api.KindProvider}
	}
	return owner{in.Payer, api.KindPayer}
}

// A calendar has the days that the days and months of a request cover, as results of [zone.Date].
type calendar struct {
	dates                []time.Time
	bounds               []int64 // their beginnings, and the end of the last one
	firstDay, firstMonth time.Time
}

func (in *deliveredInput) calendar(now int64) (c calendar, err error) {
	place, err := zone.Load(in.Zone)
	if err != nil {
		return c, Malformed("zone", err)
	}
	today := zone.Date(time.UnixMilli(now), place)
	c.firstDay, c.firstMonth = today.AddDate(0, 0, 1-in.Days), today.AddDate(0, 1-in.Months, 1-today.Day())
	date := slices.MinFunc([]time.Time{c.firstDay, c.firstMonth}, time.Time.Compare)
	for ; !date.After(today); date = date.AddDate(0, 0, 1) {
		c.dates, c.bounds = append(c.dates, date), append(c.bounds, zone.Start(date, place).UnixMilli())
	}
	c.bounds = append(c.bounds, zone.Start(date, place).UnixMilli())
	return c, nil
}

// ofMeters returns a series for each of some meters that the reader may read.
func (c calendar) ofMeters(s State, r rights.Reader, index *statements.Reader, ids []string) ([]api.DeliveredSeries, error) {
	out := []api.DeliveredSeries{}
	for _, id := range ids {
		m, known := s.Oracle().Meter(id)
		if !known || !r.ReadsMeter(s.View, id) {
			continue
		}
		days, until, rows, err := index.MeterEnergy(id, c.bounds)
		if err != nil {
			return nil, err
		}
		s.OweRows(1 + rows/settlementsPerRow)
		out = append(out, c.series(api.DeliveredSeries{Meter: id, Unit: UnitOf(s, m.Market), Until: until}, days))
	}
	return out, nil
}

// ofUnits returns a series for each unit of a market, provider or payer.
func (c calendar) ofUnits(s State, index *statements.Reader, in *deliveredInput) (out []api.DeliveredSeries, err error) {
	byUnit, markets := map[string][][]statements.Energy{}, map[string][]string{}
	add := func(market string, days []statements.Energy) {
		unit := UnitOf(s, market)
		byUnit[unit], markets[unit] = append(byUnit[unit], days), append(markets[unit], market)
		s.OweRows(len(days))
	}
	if in.Market != "" {
		err = index.MarketEnergy(in.Market, c.bounds, add)
	} else {
		err = index.Energy(in.owner().account(), c.bounds, add)
	}
	out = []api.DeliveredSeries{}
	for _, unit := range slices.Sorted(maps.Keys(byUnit)) {
		slices.Sort(markets[unit])
		out = append(out, c.series(api.DeliveredSeries{Unit: unit, Markets: slices.Compact(markets[unit])}, byUnit[unit]...))
	}
	return out, err
}

// series completes a series with the sums of some lists, which have an element for each date.
func (c calendar) series(out api.DeliveredSeries, lists ...[]statements.Energy) api.DeliveredSeries {
	out.Days, out.Months = c.periods(lists, c.firstDay, time.DateOnly), c.periods(lists, c.firstMonth, monthFormat)
	return out
}

// periods adds up the dates from the first one on that a layout writes alike.
func (c calendar) periods(lists [][]statements.Energy, first time.Time, layout string) []api.DeliveredPeriod {
	out := []api.DeliveredPeriod{}
	var units, gross, fee big.Int
	for i, date := range c.dates {
		if date.Before(first) {
			continue
		}
		for _, list := range lists {
			units.Add(&units, list[i].Units)
			gross.Add(&gross, list[i].Gross)
			fee.Add(&fee, list[i].Fee)
		}
		name := date.Format(layout)
		if i+1 < len(c.dates) && c.dates[i+1].Format(layout) == name {
			continue
		}
		if units.Sign()+gross.Sign()+fee.Sign() > 0 {
			out = append(out, api.DeliveredPeriod{
				Period: name, Units: decimalUnits(&units, statements.MarketDecimals), Gross: gross.String(), Net: new(big.Int).Sub(&gross, &fee).String(),
			})
		}
		units, gross, fee = big.Int{}, big.Int{}, big.Int{}
	}
	return out
}
