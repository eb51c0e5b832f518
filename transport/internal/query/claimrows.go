package query

import (
	"context"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type claimRowsInput struct {
	ClaimInput
	PageInput
}

func ClaimRows(ctx context.Context, s State, r rights.Reader, in *claimRowsInput) (out api.ClaimRows, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	open, contests := openRows(s, func(other claim.Name) bool { return other == n })[n], contestsOf(s, n)
	facts, err := readStatements(ctx, s, func(index *statements.Reader) error {
		p := listOf(s, &out.Page, &out.Rows, in.Limit)
		meters, err := index.ClaimMeters(n, in.After, in.Limit+1)
		meters = slices.AppendSeq(meters, maps.Keys(open))
		slices.Sort(meters)
		for _, meter := range slices.Compact(meters) {
			if err != nil || meter <= in.After || !p.take(meter) {
				continue
			}
			sums, readings, failed := sumsOfRow(index, n, meter, open[meter])
			row := claimRow(s, meter, sums, readings)
			row.Disputes, err = contests[meter], failed
			out.Rows = append(out.Rows, row)
		}
		return err
	})
	out.Facts = facts
	return out, err
}

// contestsOf returns the open disputes about the struck units of a claim, by meter.
func contestsOf(s State, n claim.Name) map[string][]api.ClaimRuling {
	found := map[string][]api.ClaimRuling{}
	for m := range s.Oracle().Markets {
		s.OweRows(s.Oracle().CountDisputes(m.ID))
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			set, _ := s.Oracle().Settlement(d.Market, d.Settlement)
			if d.Reason == oracle.WronglyExcluded && n == (claim.Name{Payer: d.Payer, Provider: d.Provider, Month: claim.MonthOf(set.ToMeasuredAt)}) {
				found[d.Meter] = append(found[d.Meter], api.ClaimRuling{Dispute: api.Uint64(d.Number), Units: api.Uint64(d.Part.Units)})
			}
			return true
		})
	}
	return found
}

func claimRow(s State, meter string, sums *claim.Sums, open []waiting.ClaimReading) api.ClaimRow {
	m, _ := s.Oracle().Meter(meter)
	row := api.ClaimRow{Meter: meter, Decimals: m.Decimals, ClaimResults: claimview.Results(m.Market, UnitOf(s, m.Market), sums), Stage: api.ClaimClosed}
	switch {
	case len(open) > 0:
		row.Stage = api.ClaimVerifying
	case sums.Returned > 0:
		row.Stage, row.Why = api.ClaimReturned, sums.Why
	case sums.Disputes > 0:
		row.Stage = api.ClaimContested
	case sums.Unreleased > 0:
		row.Stage = api.ClaimHeld
	}
	most := m.Excluded
	for i, r := range open {
		var voted []string
		for _, v := range votesOn(s, r.Reading) {
			if i == 0 || slices.Contains(row.Voted, v.Oracle) {
				voted = append(voted, v.Oracle)
			}
		}
		row.Voted = voted
		for _, x := range r.Exclusions {
			if x.Total > most {
				most, row.Proposed = x.Total, api.ClaimReason{Reason: x.Reason, ClaimPart: claimview.Part(r.Terms.Measure(x.Total - m.Excluded))}
			}
		}
	}
	if slices.ContainsFunc(open, func(r waiting.ClaimReading) bool { return r.Reject != 0 }) {
		row.Proposed = api.ClaimReason{Reason: api.Resubmit}
	}
	return row
}

// openRows returns the open readings of the selected claims by meter, in order of measuring.
func openRows(s State, selects func(claim.Name) bool) map[claim.Name]map[string][]waiting.ClaimReading {
	all, examined := map[claim.Name]map[string][]waiting.ClaimReading{}, 0
	waiting.ClaimReadings(s.View, func(n claim.Name, r waiting.ClaimReading) {
		if examined++; selects(n) {
			if all[n] == nil {
				all[n] = map[string][]waiting.ClaimReading{}
			}
			all[n][r.Meter] = append(all[n][r.Meter], r)
		}
	})
	s.OweRows(examined)
	return all
}

// sumsOfRow returns the sums of a meter with its open readings, and those readings. The index can be ahead of the state,
// so it may have settled some of them.
func sumsOfRow(index *statements.Reader, n claim.Name, meter string, open []waiting.ClaimReading) (*claim.Sums, []waiting.ClaimReading, error) {
	row, err := index.ClaimRow(n, meter)
	open = slices.DeleteFunc(slices.Clone(open), func(r waiting.ClaimReading) bool { return r.MeasuredAt <= row.Until })
	for _, r := range open {
		row.Part(claim.Open).Add(r.Terms.Measure(r.Units))
	}
	return row, open, err
}
