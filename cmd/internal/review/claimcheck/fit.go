// Package claimcheck has the checks of a claim's units that only signers enforce. They are pure functions of the API's
// responses, which the plans of package fund and the guards of package review share. All apply only to meters whose
// payer and provider have an agreement.
//
// A vote must count the units that the company stated, less those that the oracle strikes out:
//
//   - [Misfits] finds accepted readings whose start has moved, after a refund or an expired month.
//   - [StaleTotals] finds excluded totals from before an upheld contest. They would strike its units out again.
//
// A decision must not change the verdict of another month, and must not lose units unseen:
//
//   - [OpenVotes] finds disputes whose meter has a reading with some of its votes.
//   - [Excesses] finds contests about units that count already, such as a repaired house.
//   - [Consequences] describes forfeited units and returned rows.
//
// [SplitVotes] divides the votes on any readings into commands, for claims and for oracle attest.
package claimcheck

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ByMeter returns the readings of each meter in order of measuring.
func ByMeter(readings []api.Reading) map[string][]api.Reading {
	all := map[string][]api.Reading{}
	for _, r := range readings {
		all[r.Meter] = append(all[r.Meter], r)
	}
	for _, own := range all {
		slices.SortFunc(own, func(x, y api.Reading) int { return cmp.Compare(x.MeasuredAt, y.MeasuredAt) })
	}
	return all
}

// StartOf returns the start of a meter's first open reading.
func StartOf(m api.Meter, first api.Reading) claim.Start {
	base := cmp.Or(first.Base, &api.Base{Register: *first.Register}) // a baseline counts nothing
	return claim.Start{Register: uint64(base.Register + m.Waiting), Excluded: uint64(base.Excluded), Highest: uint64(m.Highest)}
}

// Fits compares each open reading of a meter with its start. The readings are in order of measuring.
func Fits(m api.Meter, open []api.Reading) []claim.Fit {
	if len(open) == 0 {
		return nil
	}
	start := StartOf(m, open[0])
	fits := make([]claim.Fit, len(open))
	for i, r := range open {
		fits[i] = start.Take(uint64(*r.Register), r.ClockSync, r.MeterStatus)
	}
	return fits
}

// IsStated reports whether a reading has the words that state its units.
func IsStated(r api.Reading) bool {
	_, stated := claim.Stated(r.ClockSync, r.MeterStatus)
	return stated
}

// State has meters with an agreement, and all their open readings. The checks skip other meters.
type State struct {
	Market   api.Market
	IsSteady bool // the market is known to expect no monthly claims
	Meters   map[string]api.Meter
	Open     map[string][]api.Reading // from [ByMeter]
}

// An Objection is the result of a check that has failed.
type Objection struct {
	Number uint64 // of the reading or the dispute
	Text   string // names the cause and the next step
}

func nameOf(m api.Meter, r api.Reading) claim.Name {
	return claim.Name{Payer: m.Payer, Provider: m.Provider, Month: claim.MonthOf(r.MeasuredAt)}
}

// quantityOf returns the function that writes register units of a meter for people.
func quantityOf(m api.Meter) func(uint64) string {
	return func(n uint64) string { return unit.Quantity(n, m.Decimals, m.Unit) }
}
