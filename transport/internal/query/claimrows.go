package query

import (
	"cmp"
	"context"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	// maxRowsSearched bounds the meters that one page of struck rows examines.
	maxRowsSearched = 10_000
	// maxRowReceipts bounds the receipts of a meter in which the settlements of one row are searched.
	maxRowReceipts = 200
)

type claimRowsInput struct {
	ClaimInput
	PageInput
	Struck string `query:"struck" enum:"all,findings" doc:"only rows of which the verifier has struck units out, with their contests. With findings, a row that has only the reason sample needs an open or upheld contest. A short page can have a next one"`
}

func ClaimRows(ctx context.Context, s State, r rights.Reader, in *claimRowsInput) (out api.ClaimRows, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	open, contests := openRows(s, func(other claim.Name) bool { return other == n })[n], contestsOf(s, n)
	facts, err := readStatements(ctx, s, func(index *statements.Reader) error {
		p := listOf(s, &out.Page, &out.Rows, in.Limit)
		searched := in.Limit
		if in.Struck != "" {
			searched = maxRowsSearched
		}
		meters, err := index.ClaimMeters(n, in.After, searched+1)
		if err != nil {
			return err
		}
		meters = slices.AppendSeq(meters, maps.Keys(open))
		slices.Sort(meters)
		meters = slices.DeleteFunc(slices.Compact(meters), func(meter string) bool { return meter <= in.After })
		if len(meters) > searched {
			meters = meters[:searched]
			out.Next = meters[searched-1]
		}
		for _, meter := range meters {
			sums, readings, err := sumsOfRow(index, n, meter, open[meter])
			if err != nil {
				return err
			}
			row := claimRow(s, meter, sums, readings)
			if in.Struck != "" && !claimview.IsStruck(row.ClaimResults, in.Struck) {
				p.skip()
				continue
			}
			if !p.take(meter) {
				break
			}
			row.Disputes = contests[meter]
			if in.Struck != "" {
				if row.Contests, err = contestsOfRow(s, index, n, row, sums.DecidedAt); err != nil {
					return err
				}
			}
			out.Rows = append(out.Rows, row)
		}
		s.OweRows(p.skipped)
		return addPast(index, n, out.Rows)
	})
	out.Facts = facts
	return out, err
}

// contestsOfRow reads the contests of a row from the journal, since a dismissed one leaves no trace in the sums.
func contestsOfRow(s State, index *statements.Reader, n claim.Name, row api.ClaimRow, decidedAt int64) (list []api.ClaimContest, err error) {
	if s.Oracle().LastDispute(row.Market) == 0 {
		return nil, nil
	}
	settlements, err := settlementsOfRow(s, index, n, row.Meter, decidedAt)
	if err != nil {
		return nil, err
	}
	contests := map[uint64]api.Dispute{}
	for _, number := range settlements {
		receipts, err := ReceiptsAbout(s, fsm.RefSettlement, fsm.NumberKey(row.Market, number))
		if err != nil {
			return nil, err
		}
		for _, r := range receipts {
			if step, is := r.Body.(*fsm.DisputeReceipt); is && step.Reason == oracle.WronglyExcluded {
				d := contests[step.Dispute]
				addStep(&d, step)
				contests[step.Dispute] = d
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(contests)) {
		d := contests[number]
		list = append(list, api.ClaimContest{ClaimRuling: api.ClaimRuling{Dispute: d.Number, Units: d.Units}, Status: d.Status, Upheld: d.Upheld})
	}
	return list, nil
}

// settlementsOfRow returns the numbers of a meter's settlements in a claim. They lie between the start of the month and
// the row's last decision.
func settlementsOfRow(s State, index *statements.Reader, n claim.Name, meter string, decidedAt int64) (numbers []uint64, err error) {
	var leaves []uint64
	first := statements.DayOf((n.Month - 1).End())
	err = index.ReadingsOfMeter(meter, statements.Place{Day: statements.DayOf(decidedAt) + 1}, func(p statements.Place) bool {
		if p.Day < first {
			return false
		}
		if p.Leaf < s.TreeSize() { // the index can be ahead of the state
			leaves = append(leaves, p.Leaf)
		}
		return len(leaves) < maxRowReceipts
	})
	if err != nil {
		return nil, err
	}
	s.OweRows(RowsPerText * len(leaves))
	for _, leaf := range leaves {
		f, err := receiptAt(s, leaf)
		if err != nil {
			return nil, err
		}
		set, is := f.Body.(*fsm.SettlementReceipt)
		if is && n == (claim.Name{Payer: set.Payer, Provider: set.Provider, Month: claim.MonthOf(set.ToMeasuredAt)}) {
			numbers = append(numbers, set.Settlement)
		}
	}
	return numbers, nil
}

// contestsOf returns the open disputes about the struck units of a claim, by meter.
func contestsOf(s State, n claim.Name) map[string][]api.ClaimRuling {
	found := map[string][]api.ClaimRuling{}
	for m := range s.Oracle().Markets {
		s.OweRows(s.Oracle().CountDisputes(m.ID))
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			if d.Reason == oracle.WronglyExcluded && claimOf(s, d) == n {
				found[d.Meter] = append(found[d.Meter], api.ClaimRuling{Dispute: api.Uint64(d.Number), Units: api.Uint64(d.Part.Units)})
			}
			return true
		})
	}
	return found
}

func claimRow(s State, meter string, sums *claim.Sums, open []waiting.ClaimReading) api.ClaimRow {
	m, _ := s.Oracle().Meter(meter)
	row := api.ClaimRow{
		Meter: meter, Decimals: m.Decimals, Highest: api.Uint64(m.Highest), Stage: api.ClaimClosed,
		ClaimResults: claimview.Results(m.Market, UnitOf(s, m.Market), sums),
		Resent:       sums.Withdrawn > 0 && (sums.Returned == 0 || len(open) > 0),
	}
	if slices.ContainsFunc(open, func(r waiting.ClaimReading) bool { return r.Stated }) {
		row.Stated = cmp.Or(row.Stated, api.ClaimPart{Units: "0", Amount: "0"})
	}
	switch {
	case len(open) > 0 && open[0].Returned != "":
		row.Stage, row.Why = api.ClaimReturned, open[0].Returned
		row.Cause = waiting.ReturnCause(open, func(n uint64) string { return unit.ForPeople(unit.Plain(n, m.Decimals), row.Unit) })
	case len(open) > 0:
		row.Stage, row.Open = api.ClaimVerifying, growthOf(open)
		row.Voted, row.Awaits = votersOf(open)
		row.Proposed = proposalOf(m, open)
		row.Waiting = api.Uint64(m.Waiting)
	case sums.Returned > 0:
		row.Stage, row.Why = api.ClaimReturned, sums.Why
	case sums.Disputes > 0:
		row.Stage = api.ClaimContested
	case sums.Unreleased > 0:
		row.Stage = api.ClaimHeld
	}
	return row
}

// growthOf returns the growth of a register. Released verifiers refuse a sheet if a row's open part is anything else.
func growthOf(open []waiting.ClaimReading) api.ClaimPart {
	var grown claim.Measure
	for _, r := range open {
		grown.Add(r.Terms.Measure(r.Grown))
	}
	return claimview.Part(&grown)
}

// votersOf returns the oracles that have voted on all open readings of a row, and those whose vote one of them lacks.
func votersOf(open []waiting.ClaimReading) (voted, awaits []string) {
	voted = slices.Clone(open[0].Ballot.Voted)
	for _, r := range open {
		voted = slices.DeleteFunc(voted, func(name string) bool { return !slices.Contains(r.Ballot.Voted, name) })
		awaits = append(awaits, r.Ballot.Awaits...)
	}
	slices.Sort(awaits)
	return voted, slices.Compact(awaits)
}

// proposalOf returns the most units that an oracle strikes out of the open readings of a row.
func proposalOf(m oracle.Meter, open []waiting.ClaimReading) (proposal api.ClaimReason) {
	var most uint64
	accepting := m.Excluded // the total of a vote that strikes nothing out
	for _, r := range open {
		if r.Reject != 0 {
			return api.ClaimReason{Reason: api.Resubmit}
		}
		totals := r.Exclusions
		if r.Repair {
			accepting -= r.Units
			if bits.OnesCount64(r.Accept) > len(totals) { // a vote without a total leaves the house excluded
				totals = append(slices.Clone(totals), oracle.StatedExclusion{Total: m.Excluded, Reason: oracle.ExcludedNoEvidence})
			}
		}
		for _, x := range totals {
			if x.Total > accepting+most {
				most = x.Total - accepting
				proposal = api.ClaimReason{Reason: x.Reason, ClaimPart: claimview.Part(r.Terms.Measure(most))}
			}
		}
	}
	return proposal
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
		units := r.Terms.Measure(r.Units)
		if r.Stated {
			row.Part(claim.OpenStated).Add(units)
		}
		if r.Returned == "" {
			row.Part(claim.Open).Add(units)
		}
	}
	return row, open, err
}

// addPast adds the losses of each meter in the other months of its agreement. The rows are in order of meter.
func addPast(index *statements.Reader, own claim.Name, rows []api.ClaimRow) error {
	if len(rows) == 0 {
		return nil
	}
	months, err := index.ClaimLosses(own.Pair(), rows[0].Meter, rows[len(rows)-1].Meter)
	if err != nil {
		return err
	}
	for i, row := range rows {
		for _, month := range months[row.Meter] {
			if month == own.Month {
				continue
			}
			sums, err := index.ClaimRow(claim.Name{Payer: own.Payer, Provider: own.Provider, Month: month}, row.Meter)
			if err != nil {
				return err
			}
			rows[i].Before = append(rows[i].Before, lossesOf(month, sums)...)
		}
	}
	return nil
}

// lossesOf returns the events in the sums of a month.
func lossesOf(month claim.Month, sums *claim.Sums) (events []api.ClaimEvent) {
	add := func(event, reason string, m *claim.Measure) {
		if m != nil && m.Units.Sign() > 0 {
			events = append(events, api.ClaimEvent{Month: month.String(), Event: event, Reason: reason, Units: claimview.Part(m).Units})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums.Parts)) {
		if reason, is := strings.CutPrefix(name, claim.Struck); is {
			add(api.ClaimStruck, reason, sums.Parts[name])
		}
	}
	add(api.ClaimRefunded, "", sums.Parts[claim.Refunded])
	add(api.ClaimCorrected, "", sums.Parts[claim.Corrected])
	if sums.Returned > 0 {
		events = append(events, api.ClaimEvent{Month: month.String(), Event: api.ClaimReturned})
	}
	return events
}
