package query

import (
	"context"
	"errors"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type metersInput struct {
	ListInput
	MeterFilter
	Market   string `query:"market" maxLength:"64" doc:"only meters of this market"`
	Provider string `query:"provider" maxLength:"64" doc:"only meters of this provider"`
	Payer    string `query:"payer" maxLength:"64" doc:"only meters of this payer"`
	Meter    string `query:"meter" maxLength:"64" doc:"only this meter"`
	Idle     bool   `query:"idle" doc:"only meters with a condition, and those without any reading that counts or is being checked"`
	Details  bool   `query:"details" doc:"add what became of the newest reading of each meter, what it delivered in seven days, and counts over all pages"`
}

// selects reports whether a meter has the market and the parties of the filter.
func (in *metersInput) selects(m oracle.Meter) bool {
	return (in.Market == "" || m.Market == in.Market) && (in.Provider == "" || m.Provider == in.Provider) && (in.Payer == "" || m.Payer == in.Payer)
}

func Meters(ctx context.Context, s State, r rights.Reader, in *metersInput) (api.Meters, error) {
	var out api.Meters
	w := meterWalk{State: s, reader: r, in: in, list: listOf(s, &out.Page, &out.Meters, in.Limit)}
	if in.Details || in.Idle {
		w.conditions = s.Watcher.Latest().Meters
	}
	after := in.After
	if in.Details {
		after = ""
	}
	switch {
	case in.Meter != "" && in.Meters != "":
		return out, errMeterAndMeters()
	case in.Meters != "":
		w.addNamed(in.ids())
	case in.Meter == "":
		s.Oracle().Meters(after, w.add)
	default:
		m, known := s.Oracle().Meter(in.Meter)
		if !known || !r.ReadsMeter(s.View, in.Meter) {
			return out, Missing(oracle.KindMeter, in.Meter)
		}
		w.add(m)
	}
	s.OweRows(w.examined - len(out.Meters))
	if !in.Details {
		return out, nil
	}
	out.Counts = &w.counts
	return out, addDetails(ctx, s, out.Meters)
}

func errMeterAndMeters() error {
	return Malformed("meters", errors.New("pass meter or meters, but not both"))
}

// meterWalk collects a page of meters, and counts all that fit.
type meterWalk struct {
	State
	reader     rights.Reader
	in         *metersInput
	conditions map[string]string // of meters
	list       *list[api.Meter]
	counts     api.MeterCounts
	examined   int
}

// add examines a meter. It returns false if the walk can end.
func (w *meterWalk) add(m oracle.Meter) bool {
	w.examined++
	if !w.in.selects(m) || !w.reader.ReadsDeal(w.View, m.Market, m.Provider, m.Payer) {
		return true
	}
	condition := w.conditions[m.ID]
	idle := condition != "" || !m.HasBase && m.Pending == 0
	w.counts.Meters++
	w.counts.Pending += api.Uint64(m.Pending)
	if idle {
		w.counts.Idle++
	}
	if m.ID <= w.in.After || w.in.Idle && !idle || w.list.page.Next != "" {
		return true
	}
	row := MeterOf(w.State, m)
	if w.in.Details {
		row.Condition = condition
	}
	return w.list.add(m.ID, row) || w.in.Details // which counts the others too
}

// addNamed examines the meters with some ids, which are in order.
func (w *meterWalk) addNamed(ids []string) {
	w.OweRows(len(ids))
	for _, id := range ids {
		if m, known := w.Oracle().Meter(id); known && !w.add(m) {
			return
		}
	}
}

// weekDays is the number of days in the details of a meter.
const weekDays = 7

// addDetails adds to each meter the reading that was closed last, and its newest days.
func addDetails(ctx context.Context, s State, list []api.Meter) error {
	today := statements.DayOf(s.Now())
	places := make([]statements.Place, len(list))
	_, err := readStatements(ctx, s, func(index *statements.Reader) error {
		for i := range list {
			list[i].Days = nil
			err := index.ReadingsOfMeter(list[i].Meter, statements.Place{}, func(p statements.Place) bool {
				places[i] = p
				return false
			})
			if err != nil {
				return err
			}
			err = index.MeterDays(list[i].Meter, today-min(today, weekDays-1), today, func(d statements.MarketDay) {
				list[i].Days = append(list[i].Days, marketDayOf(d))
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.OweRows(RowsPerText * len(list))
	for i, p := range places {
		if p == (statements.Place{}) {
			continue // no reading of the meter is closed yet
		}
		f, err := receiptAt(s, p.Leaf)
		if err != nil {
			return err
		}
		if list[i].Closed, err = closedLast(s, f); err != nil {
			return err
		}
	}
	return nil
}

// closedLast returns the newest reading that a receipt closed.
func closedLast(s State, f Found) (*api.ClosedReading, error) {
	paid, err := paidBy(s, f.Body)
	out := &api.ClosedReading{Paid: paid}
	switch b := f.Body.(type) {
	case *fsm.ReadingReceipt:
		out.Reading = closedWithout(b, causeOf(s, b))
	case *fsm.SettlementReceipt:
		out.Reading = api.Reading{Market: b.Market, Number: api.Uint64(b.Readings.List[len(b.Readings.List)-1].Number)}
		describeSettled(&out.Reading, b)
		out.Register, out.MeasuredAt = new(api.Uint64(b.ToRegister)), b.ToMeasuredAt
		if paid.Cut != nil { // the settlement ends below the register
			_, err = FindSubmission(s, &out.Reading)
			out.Text = ""
		}
	}
	out.Receipt = f.withoutBody()
	return out, err
}

// MeterOf describes a meter.
func MeterOf(s State, m oracle.Meter) api.Meter {
	out := api.Meter{
		Meter: m.ID, Market: m.Market, Provider: m.Provider, Payer: m.Payer, Capacity: api.Uint64(m.Capacity),
		IntervalMs: m.IntervalMs, Decimals: m.Decimals, Base: baseOf(m), Remainder: api.Uint64(m.Remainder), Pending: m.Pending,
		Unit: UnitOf(s, m.Market), CountsFrom: m.CountsFrom, ProviderDisplayName: s.DisplayName(m.Provider), PayerDisplayName: s.DisplayName(m.Payer),
		Until: m.Until, Highest: api.Uint64(m.Highest), Fresh: m.Fresh, Waiting: api.Uint64(m.Waiting), WaitingGross: unlessZero(m.WaitingGross),
		RebasedAt: m.RebasedAt,
	}
	if sp := m.Span; sp.Readings > 0 {
		out.Span = &api.Span{
			Readings: sp.Readings, FromMeasuredAt: sp.FromMeasuredAt, UnitPrice: api.Uint64(sp.UnitPrice),
			Gross: sp.Gross.String(), SettlesHeight: api.Uint64(sp.Settles), MeanPrice: s.Oracle().Series(m.Market).Governs(m.BaseMeasuredAt),
		}
	}
	if newest, ok := s.Oracle().NewestReadingOfMeter(m.ID); ok {
		out.Newest = &api.Base{Register: api.Uint64(newest.Register), MeasuredAt: newest.MeasuredAt}
	}
	return out
}

func baseOf(m oracle.Meter) *api.Base {
	if !m.HasBase {
		return nil
	}
	return &api.Base{Register: api.Uint64(m.BaseRegister), MeasuredAt: m.BaseMeasuredAt, Excluded: api.Uint64(m.Excluded), Refunded: api.Uint64(m.Refunded)}
}

// UnitOf returns the unit of a market, such as kWh.
func UnitOf(s State, market string) string {
	m, _ := s.Oracle().Market(market)
	return m.Unit
}
