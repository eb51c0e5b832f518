package fund

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// NeedsReadings reports whether a sheet needs the answers Meters and Open too. That is so if an open row states no units,
// or its node is of a release that does not read them.
func NeedsReadings(a Answers) bool {
	for _, rows := range a.Rows {
		if slices.ContainsFunc(rows, func(r api.ClaimRow) bool { return r.Stage == api.ClaimVerifying && r.Stated.Units == "" }) {
			return true
		}
	}
	return false
}

// compare checks a row against the open readings of its meter, so that no signer depends on the node's check.
// A node of an older release has none: it shows a misfit as verifying, and a repaired house as zero.
func (w *row) compare(m api.Meter, open []api.Reading) {
	w.Highest = m.Highest
	if w.Stage != api.ClaimVerifying {
		return
	}
	w.Waiting = m.Waiting
	if m.Base != nil {
		w.base = *m.Base
		w.base.Refunded -= m.Waiting
	}
	var repaired uint64
	for i, fit := range claimcheck.Fits(m, open) {
		switch {
		case claim.MonthOf(open[i].MeasuredAt) != w.claim.Month:
		case fit.Misfit:
			w.Stage, w.Why, w.Cause = api.ClaimReturned, api.ClaimMisfit, fit.Cause(w.quantity)
			w.claimed -= min(w.claimed, w.open)
			w.open, w.proposed = 0, 0
			w.Waiting = 0
			return
		case fit.Repair:
			repaired += fit.Units
		case !fit.Stated:
			w.wordless = true
		}
	}
	if repaired > 0 && w.Stated.Units == "" {
		w.claimed += repaired
		w.open += repaired
		w.unseenRepair = true
	}
}

// isStalled reports whether a row is returned although its readings are open.
func (w row) isStalled() bool { return w.Why == api.ClaimMisfit || w.Why == api.ClaimNoQuorum }

// doubt returns why a row without stated units may have those of another month, or "".
func (w row) doubt() string {
	if !w.wordless {
		return ""
	}
	if w.base.Refunded > 0 {
		return fmt.Sprintf("it states no units, and may include %s that were refunded", w.quantity(uint64(w.base.Refunded)))
	}
	if month := returnedBefore(w.ClaimRow, w.claim.Month, w.base); month != 0 {
		return fmt.Sprintf("it states no units, and may include those of %s, which was returned", month)
	}
	return ""
}

// Doubts warns of the rows that may have units of another month. It needs the same answers as [SheetOf].
func Doubts(a Answers, claims []claim.Name) (warnings []string) {
	if !NeedsReadings(a) {
		return nil
	}
	for _, n := range claims {
		for _, w := range a.rowsOf(n) {
			if doubt := w.doubt(); doubt != "" {
				warnings = append(warnings, fmt.Sprintf("%s, meter %s: %s", n, w.Meter, doubt))
			}
		}
	}
	return warnings
}

// losses returns the struck, refunded and corrected units of a row's meter in other months. For a house on a node of
// an older release, the base still shows that there were some.
func (w row) losses() []api.ClaimEvent {
	events := slices.DeleteFunc(slices.Clone(w.Before), func(e api.ClaimEvent) bool { return e.Event == api.ClaimReturned })
	if len(events) > 0 || w.Highest == 0 {
		return events
	}
	if w.base.Excluded > 0 {
		events = append(events, api.ClaimEvent{Event: api.ClaimStruck})
	}
	if w.base.Refunded > 0 {
		events = append(events, api.ClaimEvent{Event: api.ClaimRefunded})
	}
	return events
}

// history returns the cell Before.
func (w row) history() string {
	var clauses []string
	if w.Resent {
		clauses = append(clauses, "sent again")
	}
	for _, e := range w.losses() {
		clause := e.Event
		if e.Reason != "" {
			clause += " as " + e.Reason
		}
		if e.Month != "" {
			clause += " in " + e.Month + ": " + unit.ForPeople(e.Units, w.Unit)
		}
		clauses = append(clauses, clause)
	}
	if w.Waiting > 0 {
		clauses = append(clauses, "waiting above the ceiling, and credited with this row: "+w.quantity(uint64(w.Waiting)))
	}
	if doubt := w.doubt(); doubt != "" {
		clauses = append(clauses, "warning: "+doubt)
	}
	return strings.Join(clauses, ", ")
}

// lastingReasons are those that no repair of a house ends.
var lastingReasons = []string{oracle.ExcludedDuplicate, oracle.ExcludedIneligible, oracle.ExcludedSample}

// firstVerdict returns the verdict with which a row begins in the sheet. The verifier must decide for a house that was
// taken back, or struck out for a lasting reason.
func (w row) firstVerdict() verdict {
	if w.Highest == 0 || w.Stage != api.ClaimVerifying || len(w.Voted) > 0 || w.open == 0 {
		return w.verdict()
	}
	for _, e := range slices.Backward(w.losses()) {
		switch {
		case e.Event != api.ClaimStruck:
			return verdict{w.struck + w.open, oracle.ExcludedIneligible}
		case slices.Contains(lastingReasons, e.Reason):
			return verdict{w.struck + w.open, e.Reason}
		}
	}
	return w.verdict()
}
