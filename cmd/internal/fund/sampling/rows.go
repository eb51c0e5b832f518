// Package sampling selects the rows of a sample, and keeps the records of those who draw it. The draw itself is in
// package claim.
//
// A request has all open [Rows] of a claim or of one of its markets, with or without those of zero. The payer answers no
// other, so the verifier cannot leave out a row.
//
// A [Store] is a private folder on one computer. For each cluster and claim, it has:
//
//	answers    the payer's, so that she answers once and counts redraws
//	requests   the verifier's records of each row's units and customer before the draw
//	drawn      complete samples, after which such a record cannot change
package sampling

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Row is a meter with open readings in a claim.
type Row struct {
	Meter, Market string
	Readings      []string // their identities, in order of measuring
	Units         uint64   // claimed register units
	IsZero        bool     // the open readings claim nothing
	IsHouse       bool
}

// Rows are of one claim.
type Rows []Row

// MayBeOpen reports whether a row can have open readings.
func MayBeOpen(w api.ClaimRow) bool {
	return w.Stage == api.ClaimVerifying || w.Stage == api.ClaimReturned
}

// OpenRows returns the rows of a claim that have open readings. open has those of each meter in order of measuring.
func OpenRows(month claim.Month, rows []api.ClaimRow, open map[string][]api.Reading) (all Rows) {
	for _, w := range rows {
		row := Row{Meter: w.Meter, Market: w.Market, IsHouse: w.Highest > 0}
		var stated uint64 // a node of an older release has them only in the readings
		for _, r := range open[w.Meter] {
			if claim.MonthOf(r.MeasuredAt) == month {
				row.Readings = append(row.Readings, r.Identity)
				units, _ := claim.Stated(r.ClockSync, r.MeterStatus)
				stated += units
			}
		}
		units := max(stated, unitsOf(w, w.Stated), unitsOf(w, w.Open))
		row.IsZero = units == 0
		row.Units = max(units, unitsOf(w, w.Claimed))
		if MayBeOpen(w) && len(row.Readings) > 0 {
			all = append(all, row)
		}
	}
	return all
}

func unitsOf(w api.ClaimRow, p api.ClaimPart) uint64 {
	units, _ := entered.ParseQuantity(cmp.Or(p.Units, "0"), w.Unit, w.Decimals) // a part below zero counts as 0
	return units
}

// AboveZero returns the rows that claim units.
func (rows Rows) AboveZero() Rows {
	return slices.DeleteFunc(slices.Clone(rows), func(w Row) bool { return w.IsZero })
}

// Markets returns those of the rows, in order.
func (rows Rows) Markets() []string {
	markets := words.Each(rows, func(w Row) string { return w.Market })
	slices.Sort(markets)
	return slices.Compact(markets)
}

// In returns the rows of a market, or all for "".
func (rows Rows) In(market string) Rows {
	return slices.DeleteFunc(slices.Clone(rows), func(w Row) bool { return market != "" && w.Market != market })
}

// Readings returns the member of that name for a request.
func (rows Rows) Readings() map[string][]string {
	readings := map[string][]string{}
	for _, w := range rows {
		readings[w.Meter] = w.Readings
	}
	return readings
}

// Allow reports whether the payer may answer a request for a claim with these open rows.
func (rows Rows) Allow(s *claim.Sample) bool {
	isRequested := func(some Rows) bool { return maps.EqualFunc(some.Readings(), s.Readings, slices.Equal) }
	return slices.ContainsFunc(append(rows.Markets(), ""), func(market string) bool {
		return isRequested(rows.In(market)) || isRequested(rows.In(market).AboveZero())
	})
}
