package brief

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/oracle"
)

// metering describes the commands about one market or one meter.
func (w Writer) metering(body any) []item {
	switch b := body.(type) {
	case *fsm.SetMarket:
		return one(w.market(b))
	case *fsm.RollbackMarket:
		headline := fmt.Sprintf("Roll back the change of market %s in epoch %s", name(b.Market), phrase.Number(b.ActivationEpoch))
		return one(item{headline: headline, facts: w.sentences(b)[1:]})
	case *fsm.SubmitReading:
		row := fsm.ReadingRow{Meter: b.Meter, Register: b.Register, MeasuredAt: b.MeasuredAt, Supersedes: b.Supersedes}
		return w.readings([]*fsm.SubmitReadings{{Market: b.Market, Quality: b.Quality, Readings: []fsm.ReadingRow{row}}})
	case *fsm.Settle:
		return one(item{
			headline: "Settle the credited readings of meter " + name(b.Meter) + " now", plural: "Settle %s meters now",
			facts: facts("Must include", when(b.MeasuredAt != 0, "the reading of "+words.Time(b.MeasuredAt))),
		})
	case *fsm.RebaseMeter:
		s := w.scaleOfMeter(b.Meter)
		it := item{
			headline: "Exchange the device of meter " + name(b.Meter) + ", and count from " + s.of(b.Register), plural: "Exchange %s devices",
			lead:  "The difference from the old register is never paid.",
			facts: facts("Measured", words.Time(b.MeasuredAt)), reported: s.report(),
		}
		if b.Reason != oracle.RebaseSwap {
			it.headline, it.plural = "Restart meter "+name(b.Meter)+" at "+s.of(b.Register), "Restart %s meters"
			it.facts = append(it.facts, facts("Reason", text(b.Reason))...)
		}
		return one(it)
	}
	return nil
}

func (w Writer) newMeters(list []*fsm.RegisterMeters) item {
	var rows []fsm.MeterChange
	for _, b := range list {
		for _, m := range b.Meters {
			row := fsm.MeterChange{
				Meter: m.Meter, Market: &b.Market, Provider: &m.Provider, Payer: &m.Payer,
				Decimals: &m.Decimals, Capacity: &m.Capacity, IntervalMs: &m.IntervalMs,
			}
			if m.CountsFrom != 0 {
				row.CountsFrom = &m.CountsFrom
			}
			rows = append(rows, row)
		}
	}
	return w.meters("Register ", rows)
}

func (w Writer) changedMeters(list []*fsm.SetMeters) item {
	rows := slices.Concat(words.Each(list, func(b *fsm.SetMeters) []fsm.MeterChange { return b.Meters })...)
	it := w.meters("Set the terms of ", rows)
	it.lead = "Unknown meters are registered. Terms that are not listed stay."
	return it
}

// meters lists a few meters. Of many, it shows every combination of parties, the rarest first, with the range of each term.
func (w Writer) meters(action string, rows []fsm.MeterChange) item {
	if len(rows) == 1 {
		return item{headline: action + "meter " + name(rows[0].Meter), facts: w.meterTerms(rows), reported: w.scaleOfChange(rows[0]).report()}
	}
	it := item{headline: action + phrase.Count(uint64(len(rows)), "meter")}
	for row := range slices.Chunk(rows, 1) {
		it.facts = append(it.facts, w.meterRow(row))
	}
	if len(rows) > fewRows {
		groups := words.GroupBy(rows, func(ch fsm.MeterChange) string { return fmt.Sprint(words.MeterShape(ch), w.scaleOfChange(ch)) })
		slices.SortStableFunc(groups, func(a, b []fsm.MeterChange) int { return cmp.Compare(len(a), len(b)) })
		it.folded = it.facts
		it.facts = words.Each(groups, w.meterRow)
	}
	return it
}

func (w Writer) meterRow(group []fsm.MeterChange) screen.Fact {
	least, most := words.MeterBounds(group)
	ids := words.Between(name(least.Meter), name(most.Meter))
	if most.Capacity != nil && *most.Capacity != *least.Capacity {
		largest := slices.IndexFunc(group, func(ch fsm.MeterChange) bool { return *ch.Capacity == *most.Capacity })
		ids += ", the largest is " + name(group[largest].Meter)
	}
	return screen.Fact{Label: phrase.Count(uint64(len(group)), "meter"), Value: ids + "; " + inline(w.meterTerms(group), nil)}
}

// meterTerms has the least and the greatest value of each term that some changes state.
func (w Writer) meterTerms(group []fsm.MeterChange) (list []screen.Fact) {
	least, most := words.MeterBounds(group)
	quantity := w.scaleOfChange(group[0]).of
	greatest := words.MeterTermsWith(most, quantity, span.Exact)
	for i, term := range words.MeterTermsWith(least, quantity, span.Exact) {
		list = append(list, facts(sentence.Capital(term.Name), words.Between(term.Value, greatest[i].Value))...)
	}
	return list
}

// scaleOfChange returns the scale that a meter has after a change.
func (w Writer) scaleOfChange(ch fsm.MeterChange) scale {
	switch {
	case cmp.Or(ch.Capacity, ch.Start, ch.Highest) == nil:
		return scale{}
	case ch.Market != nil && ch.Decimals != nil:
		return w.scaleIn(*ch.Market, *ch.Decimals)
	}
	m, known := w.Objects.Meters.get(ch.Meter)
	if !known && ch.Decimals == nil {
		return scale{}
	}
	return w.scaleIn(*cmp.Or(ch.Market, &m.Market), *cmp.Or(ch.Decimals, &m.Decimals))
}
