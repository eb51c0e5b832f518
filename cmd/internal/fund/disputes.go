package fund

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// contests has the disputes to open, and what the cluster knows of their settlements.
type contests struct {
	Findings
	settlements map[string][]api.Settlement         // unreleased ones with struck units, by meter
	disputed    map[string]uint64                   // the units of open or decided contests, by the fsm.NumberKey of their settlement
	disputes    map[string][]fsm.DisputedSettlement // by market
	added       []row                               // with the new units as contested
}

// Contest plans the disputes of the marked rows in a sheet with [ContestColumns], at most so many in one command.
// It needs the answers Money, Rows, Settlements and Disputes.
func Contest(a Answers, sheet Sheet, note string, most int) Plan[*fsm.Dispute] {
	k := contests{settlements: map[string][]api.Settlement{}, disputed: map[string]uint64{}, disputes: map[string][]fsm.DisputedSettlement{}}
	for _, s := range a.Settlements {
		if s.ExcludedAfter > s.ExcludedBefore && s.Status != "released" {
			k.settlements[s.Meter] = append(k.settlements[s.Meter], s)
		}
	}
	for _, d := range a.Disputes {
		if d.Reason == oracle.WronglyExcluded && d.EndedBy != oracle.BySilence {
			k.disputed[fsm.NumberKey(d.Market, uint64(d.Settlement))] += uint64(d.Units)
		}
	}
	marked := false
	for _, w := range slices.Concat(k.match(a, sheet)...) {
		if !isNone(w.cells["contest"]) {
			marked = true
			k.add(w)
		}
	}
	k.noteRounding()
	k.reviewContests(note, a.Money)
	if !marked {
		k.Problem(0, "no row is marked in the column Contest")
	}
	var payloads []*fsm.Dispute
	for market, some := range inCommands(k.disputes, most, func(d fsm.DisputedSettlement) uint64 { return d.Settlement }) {
		payloads = append(payloads, &fsm.Dispute{Market: market, Disputes: some, Reason: oracle.WronglyExcluded, Note: note})
	}
	return Plan[*fsm.Dispute]{payloads, k.Findings}
}

// add plans the disputes of a marked row.
func (k *contests) add(w row) {
	ofOtherMonth := func(s api.Settlement) bool { return claim.MonthOf(s.ToMeasuredAt) != w.claim.Month }
	settlements := slices.DeleteFunc(slices.Clone(k.settlements[w.Meter]), ofOtherMonth)
	struck := w.struck + w.restored
	switch {
	case w.Stage == api.ClaimVerifying || struck == 0:
		k.Problem(w.line, "meter %s has no struck units to contest: its stage is %s", w.Meter, w.Stage)
	case len(settlements) == 0 && len(w.Disputes) == 0:
		k.Problem(w.line, "the time to contest meter %s ended when its money was released: unmark it, and talk to the admins", w.Meter)
	}
	wanted := k.part(w, "contest", struck)
	added := k.dispute(settlements, wanted)
	switch {
	case added > 0:
		w.contested = added
		k.added = append(k.added, w)
		k.notePiped("%s, meter %s: contests %s of the %s struck out.", w.claim, w.Meter, w.quantity(added), w.quantity(struck))
	case len(w.Disputes) > 0 && wanted != w.contested:
		k.Problem(w.line, "meter %s is contested with %s, and a contest cannot be changed: unmark it", w.Meter, w.quantity(w.contested))
	case wanted == 0:
		k.Note("warning: %s, meter %s: its cell Contest is less than one step of the meter, so it is skipped.", w.claim, w.Meter)
	default:
		k.Note("%s, meter %s: contested before, so it is skipped.", w.claim, w.Meter)
	}
}

// dispute spreads units over the settlements of a row, and returns how many it has added. The contests of an earlier
// run count towards the wanted units.
func (k *contests) dispute(settlements []api.Settlement, wanted uint64) (added uint64) {
	struck := make([]uint64, len(settlements))
	for i, s := range settlements {
		if before, contested := k.disputed[fsm.NumberKey(s.Market, uint64(s.Number))]; contested {
			wanted -= min(wanted, before)
		} else {
			struck[i] = uint64(s.ExcludedAfter - s.ExcludedBefore)
		}
	}
	for i, units := range spreadKept(wanted, struck) {
		if s := settlements[i]; units > 0 {
			k.disputes[s.Market] = append(k.disputes[s.Market], fsm.DisputedSettlement{Settlement: uint64(s.Number), Owed: uint64(*s.Delta) + units})
			added += units
		}
	}
	return added
}

// inCommands yields the rows of each market by their numbers, in parts that fit one command.
func inCommands[Row any](byMarket map[string][]Row, most int, number func(Row) uint64) iter.Seq2[string, []Row] {
	return func(yield func(string, []Row) bool) {
		for _, market := range slices.Sorted(maps.Keys(byMarket)) {
			slices.SortFunc(byMarket[market], func(a, b Row) int { return cmp.Compare(number(a), number(b)) })
			for some := range slices.Chunk(byMarket[market], min(most, fsm.MaxDisputesPerCommand)) {
				if !yield(market, some) {
					return
				}
			}
		}
	}
}

// DisputedMeters returns the meters of the settlements that a command disputes.
func (a Answers) DisputedMeters(b *fsm.Dispute) (meters []string) {
	disputed := map[uint64]bool{}
	for _, d := range b.Disputes {
		disputed[d.Settlement] = true
	}
	for _, s := range a.Settlements {
		if s.Market == b.Market && disputed[uint64(s.Number)] {
			meters = append(meters, s.Meter)
		}
	}
	return meters
}
