package query

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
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

type openingInput struct {
	ListInput
	Day string `query:"day" required:"true" maxLength:"10" doc:"such as 2026-11-01"`
}

// Opening answers [api.GetOpening].
func Opening(ctx context.Context, s State, _ rights.Reader, in *openingInput) (out api.Opening, err error) {
	day, err := parseDay("day", in.Day)
	if err != nil {
		return out, err
	}
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		before, page := statements.DayOf(day.UnixMilli()), listOf(s, &out.Page, &out.Accounts, in.Limit)
		leaf, err := index.LastTransfer(before)
		s.Ledger().Accounts(treasury.AccountID(in.After), func(a treasury.Account) bool {
			t, failed := index.Turnover(string(a.ID), before)
			if err = cmp.Or(err, failed); err != nil || t.Leaf == 0 {
				return page.skip()
			}
			return page.add(string(a.ID), api.Turnover{Account: string(a.ID), Debits: t.Debits.String(), Credits: t.Credits.String()})
		})
		out.Leaf = api.Uint64(leaf)
		s.OweRows(page.skipped)
		return err
	})
	return out, err
}

// PaymentReceipts answers [api.GetPaymentReceipts].
func PaymentReceipts(ctx context.Context, s State, _ rights.Reader, in *ListInput) (out api.PaymentReceipts, err error) {
	after, err := strconv.ParseUint(cmp.Or(in.After, "0"), 10, 63)
	if err != nil {
		return out, Malformed("after", errNoPosition)
	}
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		page := listOf(s, &out.Page, &out.Receipts, in.Limit)
		return index.Payments(after+1, func(leaf uint64) bool { return page.add(Decimal(leaf), api.Receipt{Leaf: api.Uint64(leaf)}) })
	})
	s.OweRows(RowsPerText * len(out.Receipts))
	for i := 0; i < len(out.Receipts) && err == nil; i++ {
		var found Found
		found, err = receiptAt(s, uint64(out.Receipts[i].Leaf))
		out.Receipts[i] = found.Shown
	}
	return out, err
}

// parseDay parses a parameter.
func parseDay(name, text string) (time.Time, error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil || day.Year() < 1970 || day.Year() > 9999 {
		return day, Malformed(name, errors.New("want a day such as 2026-11-30"))
	}
	return day, nil
}
