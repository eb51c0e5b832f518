package brief

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// readings describes the readings of each market.
func (w Writer) readings(list []*fsm.SubmitReadings) (items []item) {
	for _, group := range words.GroupBy(list, func(b *fsm.SubmitReadings) string { return b.Market }) {
		var rows []fsm.ReadingRow
		for _, b := range group {
			for _, row := range b.Readings {
				row.Quality = cmp.Or(row.Quality, &b.Quality)
				rows = append(rows, row)
			}
		}
		items = append(items, w.readingsIn(group[0].Market, rows))
	}
	return items
}

func (w Writer) readingsIn(market string, rows []fsm.ReadingRow) item {
	meters := words.GroupBy(rows, func(row fsm.ReadingRow) string { return row.Meter })
	it := item{
		headline: fmt.Sprintf("Submit %s of %s to market %s", count(rows, "reading"), count(meters, "meter"), name(market)),
		plural:   "Submit readings to %s markets",
	}
	replacing := slices.DeleteFunc(slices.Clone(rows), func(row fsm.ReadingRow) bool { return row.Supersedes == nil })
	it.facts = facts("Replaces", when(len(replacing) > 0, count(replacing, "pending reading")))
	for _, same := range words.GroupBy(rows, func(row fsm.ReadingRow) fsm.Quality { return *row.Quality }) {
		q := same[0].Quality
		it.facts = append(it.facts, facts("Quality", fmt.Sprintf("clock %s, status %s (%s)", name(q.ClockSync), name(q.MeterStatus), count(same, "reading")))...)
	}
	it.addOrdinary(words.Each(meters, w.firstAndLast))
	if len(meters) > 0 {
		it.reported = w.scaleOfMeter(rows[0].Meter).report()
	}
	return it
}

func count[T any](list []T, noun string) string { return phrase.Count(uint64(len(list)), noun) }

// firstAndLast describes the readings of one meter. Registers are cumulative, so another one adds units only if it is higher.
func (w Writer) firstAndLast(rows []fsm.ReadingRow) screen.Fact {
	s := w.scaleOfMeter(rows[0].Meter)
	shown := func(row fsm.ReadingRow) string { return s.of(row.Register) + " at " + words.Time(row.MeasuredAt) }
	first, last := rows[0], rows[len(rows)-1]
	highest := slices.MaxFunc(rows, func(a, b fsm.ReadingRow) int { return cmp.Compare(a.Register, b.Register) })
	peak := when(highest.Register > max(first.Register, last.Register), ", but "+shown(highest))
	return screen.Fact{Label: "Meter", Value: name(first.Meter) + ": " + words.Between(shown(first), shown(last)) + peak}
}

// attest describes an oracle's votes in one market.
func (w Writer) attest(list []*fsm.Attest) item {
	it := item{plural: "Vote on the readings of %s markets", lead: "A vote cannot be changed."}
	var all, rejected uint64
	var ranges []string
	for _, b := range list {
		all += words.Attested(b)
		rejected += uint64(len(b.Rejects))
		for _, r := range b.Ranges {
			ranges = append(ranges, words.Between(fmt.Sprint(r.From), fmt.Sprint(r.To)))
		}
		w.addObjections(&it, b)
	}
	it.headline = fmt.Sprintf("Accept %s and reject %s in market %s", phrase.Count(all-min(all, rejected), "reading"), phrase.Number(rejected), name(list[0].Market))
	it.facts = append(it.facts, facts("Readings", strings.Join(ranges, ", "))...)
	var observed []screen.Fact
	for _, b := range list {
		for _, v := range b.Values {
			_, s := w.reading(b.Market, v.Number)
			observed = append(observed, facts("Observed", fmt.Sprintf("%s for reading %d", s.of(v.Register), v.Number))...)
		}
	}
	it.addOrdinary(observed)
	if all <= fewRows {
		it.reported = w.allVoted(list)
	}
	return it
}

// allVoted reports each reading of a short vote.
func (w Writer) allVoted(list []*fsm.Attest) (reports []screen.Fact) {
	for _, b := range list {
		for _, r := range b.Ranges {
			for i := range min(r.To-r.From+1, fewRows) {
				report, _ := w.reading(b.Market, r.From+i)
				reports = append(reports, report...)
			}
		}
	}
	return reports
}

// addObjections adds the readings that a vote rejects, or from which it strikes units.
func (w Writer) addObjections(it *item, b *fsm.Attest) {
	for _, number := range b.Rejects {
		report, _ := w.reading(b.Market, number)
		it.facts = append(it.facts, facts("Reject", fmt.Sprint("reading ", number))...)
		it.reported = append(it.reported, report...)
	}
	for _, x := range b.Exclusions {
		report, s := w.reading(b.Market, x.Number)
		struck := cmp.Or(when(x.Total == 0, "nothing any more"), s.of(x.Total)+" in all")
		it.facts = append(it.facts, facts("Strike", fmt.Sprintf("%s from the meter of reading %d (%s)", struck, x.Number, name(x.Reason)))...)
		it.reported = append(it.reported, report...)
	}
}

// reading returns a node's report on a reading, and the scale of its meter.
func (w Writer) reading(market string, number uint64) ([]screen.Fact, scale) {
	r, known := w.Objects.Readings.get(Numbered{market, number})
	if !known || r.Register == nil {
		return nil, scale{}
	}
	s := w.scaleOfMeter(r.Meter)
	return facts(fmt.Sprint("Reading ", number), name(r.Meter)+": "+s.of(uint64(*r.Register))+" at "+words.Time(r.MeasuredAt)), s
}
