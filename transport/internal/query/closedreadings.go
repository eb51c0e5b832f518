package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type meterReadingsInput struct {
	Input
	Meter   string `path:"meter" maxLength:"64"`
	Before  string `query:"before" maxLength:"40" doc:"next from the previous page; absent for the first page"`
	Limit   int    `query:"limit" minimum:"1" maximum:"200" default:"50" doc:"maximum number of readings in the response"`
	Details bool   `query:"details" doc:"add issued_at, clock_sync, meter_status and from; the first page then also has the credited readings that wait for their settlement"`
}

func MeterReadings(ctx context.Context, s State, r rights.Reader, in *meterReadingsInput) (api.MeterReadings, error) {
	m, known := s.Oracle().Meter(in.Meter)
	if !known || !r.ReadsMeter(s.View, in.Meter) {
		return api.MeterReadings{}, Missing(oracle.KindMeter, in.Meter)
	}
	places, facts, err := placesOfMeter(ctx, s, m.ID, "before", in.Before, in.Limit)
	if err != nil {
		return api.MeterReadings{}, err
	}
	out := api.MeterReadings{Meter: m.ID, Market: m.Market, Unit: UnitOf(s, m.Market), Decimals: m.Decimals, Readings: []api.ClosedReading{}}
	out.Facts = facts
	all := newSubmissions(s)
	defer func() { s.OweParsed(all.bytes) }()
	last, err := closedAt(s, all, places, in.Limit, func(f Found, closed []api.Reading) error {
		if b, uncredited := f.Body.(*fsm.ReadingReceipt); uncredited {
			closed[0].Cause = causeOf(s, b)
		}
		paid, err := paidBy(s, f.Body)
		for _, one := range slices.Backward(closed) {
			out.Readings = append(out.Readings, api.ClosedReading{Reading: one, Paid: paid})
		}
		if b, settled := f.Body.(*fsm.SettlementReceipt); settled && in.Details && b.Restores == 0 && len(closed) > 0 {
			out.Readings[len(out.Readings)-1].From = &api.Base{
				Register: api.Uint64(b.FromRegister), MeasuredAt: b.FromMeasuredAt, Excluded: api.Uint64(b.ExcludedBefore),
			}
		}
		return err
	})
	if last != nil {
		out.Next = meterCursor(*last)
	}
	if err == nil && in.Details {
		if in.Before == "" {
			out.Readings = addCredited(s, m, out.Readings)
		}
		err = addSigned(all, out.Readings)
	}
	// A reading can be rejected before the earlier ones are settled.
	slices.SortStableFunc(out.Readings, func(a, b api.ClosedReading) int { return cmp.Compare(b.MeasuredAt, a.MeasuredAt) })
	explainFalls(m, out.Readings)
	return out, err
}

// addCredited adds the readings of a meter that wait for their settlement. The index may be ahead of the state, so the
// list can have them already.
func addCredited(s State, m oracle.Meter, list []api.ClosedReading) []api.ClosedReading {
	for i, r := range s.Oracle().SpanReadings(m.ID) {
		if slices.ContainsFunc(list, func(listed api.ClosedReading) bool { return uint64(listed.Number) == r.Number }) {
			break
		}
		credited := api.ClosedReading{Reading: api.Reading{Market: m.Market, Number: api.Uint64(r.Number)}}
		describeCredited(&credited.Reading, r, m)
		if i == 0 {
			credited.From = &api.Base{Register: api.Uint64(m.Span.FromRegister), MeasuredAt: m.Span.FromMeasuredAt, Excluded: api.Uint64(m.Span.FromExcluded)}
		}
		list = append(list, credited)
		s.OweRows(RowsPerText)
	}
	return list
}

// addSigned adds to readings what their provider signed.
func addSigned(all *submissions, list []api.ClosedReading) error {
	for i := range list {
		r := &list[i].Reading
		submitted, err := all.of(r.Market, uint64(r.Number))
		if err != nil {
			return err
		}
		submitted.Describe(r)
		signed := submitted.Reading
		r.Text, r.IssuedAt, r.ClockSync, r.MeterStatus = "", signed.IssuedAt, signed.Quality.ClockSync, signed.Quality.MeterStatus
	}
	return nil
}

// placesOfMeter returns the places of the receipts that closed readings of a meter, the newest first, and one more than
// the limit if there is another page. The cursor is the value of the named parameter.
func placesOfMeter(ctx context.Context, s State, meter, parameter, cursor string, limit int) (places []statements.Place, facts api.Facts, err error) {
	var begin statements.Place
	if _, err := fmt.Sscanf(cmp.Or(cursor, "0.0"), "%d.%d", &begin.Day, &begin.Leaf); err != nil {
		return nil, facts, Malformed(parameter, errNoPosition)
	}
	facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		places = nil
		return index.ReadingsOfMeter(meter, begin, func(p statements.Place) bool {
			places = append(places, p)
			return len(places) <= limit
		})
	})
	return places, facts, err
}

func meterCursor(last statements.Place) string { return fmt.Sprintf("%d.%d", last.Day, last.Leaf) }

// explainFalls gives their cause to outvoted readings below the last one that counted. The meter's base
// shows such a fall only until the meter counts again. The list has the newest reading first.
func explainFalls(m oracle.Meter, list []api.ClosedReading) {
	var counted api.ClosedReading
	for i, r := range slices.Backward(list) {
		switch {
		case r.Paid != nil || r.Status == string(oracle.Baseline):
			counted = r
		case r.Reason != string(oracle.Outvoted), counted.Register == nil, r.MeasuredAt > m.BaseMeasuredAt:
		case counted.MeasuredAt < m.RebasedAt && m.RebasedAt < r.MeasuredAt: // another device
		case *r.Register < *counted.Register:
			list[i].Cause = "the counter was lower than before"
		}
	}
}

// paidBy returns the money of the settlement that a receipt states, or nil if it states none.
func paidBy(s State, body any) (out *api.ReadingMoney, err error) {
	b, settled := body.(*fsm.SettlementReceipt)
	if !settled {
		return nil, nil
	}
	out = &api.ReadingMoney{
		Settlement: api.Uint64(b.Settlement), Status: statusReleased, Readings: api.Uint64(b.Readings.Count),
		Units: decimalUnits(fsm.Amount{Lo: b.Delta}.Big(), b.Decimals), Gross: b.Gross.String(), Net: b.Net.String(),
		FromRegister: new(api.Uint64(b.FromRegister)), Excluded: api.Uint64(b.ExcludedAfter - min(b.ExcludedAfter, b.ExcludedBefore)),
	}
	if b.Status == fsm.StatusRehearsal {
		out.Status = b.Status
	} else if live, open := s.Oracle().Settlement(b.Market, b.Settlement); open {
		out.Status = settlementOf(s, live).Status
	}
	revisions, err := revisionsOf(s, b)
	if err != nil {
		return out, err
	}
	if len(revisions) > 0 {
		out.Revised = &api.Revised{Revisions: revisions}
	}
	out.Cut, _, err = CutOf(s, b.Market, b.Settlement)
	return out, err
}

// StatementReadings lists the closed readings of a provider, by the receipts that closed them.
func StatementReadings(ctx context.Context, s State, r rights.Reader, in *PeriodInput) (api.StatementReadings, error) {
	p, err := in.read(s, r)
	if err != nil {
		return api.StatementReadings{}, err
	}
	if p.role != genesis.RoleProvider {
		return api.StatementReadings{}, Missing(oracle.KindProvider, in.Account)
	}
	out := api.StatementReadings{Account: p.name, Readings: []api.Reading{}}
	var places []statements.Place
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		places = nil
		return index.Readings(p.account(), p.first, p.last, p.after, func(place statements.Place) bool {
			places = append(places, place)
			return len(places) <= in.Limit
		})
	})
	if err != nil {
		return out, err
	}
	all := newSubmissions(s)
	defer func() { s.OweParsed(all.bytes) }()
	last, err := closedAt(s, all, places, in.Limit, func(_ Found, closed []api.Reading) error {
		out.Readings = append(out.Readings, closed...)
		return nil
	})
	if last != nil {
		out.Next = placeText(*last)
	}
	return out, err
}

// closedAt yields the receipts at the places with the readings that they closed, until the page has limit
// readings. If another page follows, it returns the last place of this one.
func closedAt(s State, all *submissions, places []statements.Place, limit int, yield func(Found, []api.Reading) error) (last *statements.Place, err error) {
	count := 0
	for i, place := range places {
		if count >= limit {
			last = &places[i-1]
			break
		}
		f, err := receiptAt(s, place.Leaf)
		if err != nil {
			return nil, err
		}
		closed, err := closedBy(f, all)
		if err == nil {
			err = yield(f, closed)
		}
		if err != nil {
			return nil, err
		}
		count += len(closed)
	}
	s.OweRows(RowsPerText * count)
	return last, nil
}

// closedBy returns the readings that a receipt closed.
func closedBy(f Found, all *submissions) ([]api.Reading, error) {
	proof := f.withoutBody()
	switch b := f.Body.(type) {
	case *fsm.ReadingReceipt:
		r := closedWithout(b, statedCause(b))
		r.Receipt = proof
		return []api.Reading{r}, nil
	case *fsm.SettlementReceipt:
		var list []api.Reading
		for _, cited := range b.Readings.List {
			r := api.Reading{Market: b.Market, Number: api.Uint64(cited.Number), Receipt: proof}
			describeSettled(&r, b)
			submitted, err := all.of(b.Market, cited.Number)
			if err != nil {
				return nil, err
			}
			submitted.Describe(&r)
			r.Text = "" // the list has its values
			list = append(list, r)
		}
		return list, nil
	}
	return nil, errors.New("the index of statements points to a receipt of another kind")
}
