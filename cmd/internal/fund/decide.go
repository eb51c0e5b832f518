package fund

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// decisions collects the resolutions of a sheet.
type decisions struct {
	Findings
	money    phrase.Money
	meters   map[string]api.Meter
	excluded claimcheck.Excluded
	byMarket map[string][]fsm.Resolution
}

// Decide plans the admins' decisions on all open disputes of the rows in a sheet with [DecisionColumns], at most so many
// in one command. It needs the answers Money, Rows and Disputes. Nodes of an older release name no claim in a dispute; then it
// also needs Settlements and Meters. The review holds a decision back while it would change another month's verdict.
func Decide(a Answers, sheet Sheet, note string, most int) Plan[*fsm.Resolve] {
	k := decisions{money: a.Money, meters: a.Meters, excluded: claimcheck.Excluded{}, byMarket: map[string][]fsm.Resolution{}}
	open := a.openDisputes()
	for _, w := range slices.Concat(k.match(a, sheet)...) {
		if disputes := open[w.claim.String()+"/"+w.Meter]; len(disputes) > 0 {
			k.add(w, disputes)
		} else {
			k.checkDecided(w)
		}
	}
	k.noteRounding()
	var payloads []*fsm.Resolve
	for market, some := range inCommands(k.byMarket, most, func(r fsm.Resolution) uint64 { return r.Dispute }) {
		payloads = append(payloads, &fsm.Resolve{Market: market, Resolutions: some, Note: note})
	}
	return Plan[*fsm.Resolve]{payloads, k.Findings}
}

// openDisputes returns the open disputes by CLAIM/METER.
func (a Answers) openDisputes() map[string][]api.Dispute {
	months := map[string]claim.Month{} // by settlement
	for _, s := range a.Settlements {
		months[fsm.NumberKey(s.Market, uint64(s.Number))] = claim.MonthOf(s.ToMeasuredAt)
	}
	open := map[string][]api.Dispute{}
	for _, d := range a.Disputes {
		if d.Claim == "" {
			d.Claim = claim.Name{Payer: d.Payer, Provider: d.Provider, Month: months[fsm.NumberKey(d.Market, uint64(d.Settlement))]}.String()
		}
		if d.Status == fsm.DisputeOpen {
			open[d.Claim+"/"+d.Meter] = append(open[d.Claim+"/"+d.Meter], d)
		}
	}
	return open
}

// checkDecided records a problem if the cell of a row without an open dispute differs from what was decided.
func (k *decisions) checkDecided(w row) {
	if w.cells["upheld"] == "" {
		return
	}
	refunded := w.unitsOf(w.Refunded)
	upheld := w.restored + refunded
	if isAll(w.cells["upheld"]) && upheld > 0 { // of the units that were disputed
		return
	}
	if share, isShare := shareIn(w.cells["upheld"]); isShare && share.Sign() > 0 && upheld > 0 { // likewise, and the row no longer has them
		k.Note("warning: %s, meter %s: it is decided with %s upheld, so its share is ignored.", w.claim, w.Meter, w.quantity(upheld))
		return
	}
	wanted := k.part(w, "upheld", w.claimed+w.restored)
	if isAll(w.cells["upheld"]) || wanted != upheld && (wanted == 0 || wanted != w.restored && wanted != refunded) {
		k.Problem(w.line, "meter %s has no open contest or other dispute, and %s of it were upheld. Empty its cell, or have the row disputed first", w.Meter, w.quantity(upheld))
	}
}

// add adds the decisions on the open disputes of a row. They share the upheld units in proportion.
func (k *decisions) add(w row, disputes []api.Dispute) {
	contests := 0
	for _, d := range disputes {
		if d.Reason == oracle.WronglyExcluded {
			contests++
		}
	}
	switch {
	case w.cells["upheld"] != "":
	case contests > 0:
		k.Problem(w.line, "%s: meter %s is contested, and has no decision in the column Upheld: write all, none or a number", w.claim, w.Meter)
		return
	default:
		for _, d := range disputes {
			k.caution("warning: %s, meter %s: its dispute %s has no decision in the column Upheld. It is dismissed if nobody decides it. "+
				"Write all, none or a number, and run this again. It is about %s.", w.claim, w.Meter, fsm.NumberKey(d.Market, uint64(d.Number)), k.money.Amount(d.Gross))
		}
		return
	}
	parts := words.Each(disputes, func(d api.Dispute) uint64 { return uint64(d.Units) })
	disputed := unitsInAll(parts)
	onlyContests := contests == len(disputes)
	left := k.leftToUphold(w, disputed, onlyContests)
	if !onlyContests && len(disputes) > 1 && left != 0 && left != disputed {
		k.Problem(w.line, "meter %s has %s, so a number is unclear. Write all or none, or decide each separately: tallyvault dispute resolve --help",
			w.Meter, counted(len(disputes), "different dispute"))
		return
	}
	for i, upheld := range spreadKept(left, parts) {
		k.resolve(w, disputes[i], upheld, left == disputed)
	}
}

// leftToUphold returns the units of the cell Upheld that fall to the open disputes. A number includes the units that an
// interrupted run has restored. A percentage applies to each dispute alike.
func (k *decisions) leftToUphold(w row, disputed uint64, onlyContests bool) uint64 {
	if _, isShare := shareIn(w.cells["upheld"]); isShare || !onlyContests {
		return k.part(w, "upheld", disputed)
	}
	units := k.part(w, "upheld", disputed+w.restored)
	return units - min(units, w.restored)
}

// resolve adds one decision. To uphold all of a contest means the units that are still excluded.
func (k *decisions) resolve(w row, d api.Dispute, upheld uint64, all bool) {
	if d.Reason != oracle.WronglyExcluded {
		k.notePiped("%s, meter %s: claws back %s of the %s that %s disputes as %s.", w.claim, w.Meter, w.quantity(upheld), w.quantity(uint64(d.Units)), d.Opener, d.Reason)
	} else {
		if most := k.excluded.Restore(d, k.meters[w.Meter], upheld); most < upheld && all {
			k.Note("warning: %s, meter %s: a later verdict has accepted %s already, and they count once.", w.claim, w.Meter, w.quantity(upheld-most))
			upheld = most
		}
		k.notePiped("%s, meter %s: upholds %s of the contested %s.", w.claim, w.Meter, w.quantity(upheld), w.quantity(uint64(d.Units)))
	}
	k.byMarket[w.Market] = append(k.byMarket[w.Market], fsm.Resolution{Dispute: uint64(d.Number), Upheld: upheld})
}
