package claimcheck

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Accepts reports whether a command accepts a reading.
func Accepts(b *fsm.Attest, r api.Reading) bool {
	number := uint64(r.Number)
	covers := func(span fsm.AttestedRange) bool { return span.From <= number && number <= span.To }
	_, rejects := slices.BinarySearch(b.Rejects, number)
	return r.Market == b.Market && !rejects && slices.ContainsFunc(b.Ranges, covers)
}

// TotalOf returns the excluded total that a command states for a reading.
func TotalOf(b *fsm.Attest, r api.Reading) (total uint64, stated bool) {
	i, found := slices.BinarySearchFunc(b.Exclusions, uint64(r.Number), func(x fsm.Exclusion, n uint64) int { return cmp.Compare(x.Number, n) })
	if !found || r.Market != b.Market {
		return 0, false
	}
	return b.Exclusions[i].Total, true
}

// Misfits finds the readings that a command accepts although they do not fit, or fit only as a repair that it does not make.
func Misfits(s State, b *fsm.Attest) (found []Objection) {
	for id, m := range s.Meters {
		for i, fit := range Fits(m, s.Open[id]) {
			r := s.Open[id][i]
			_, statesTotal := TotalOf(b, r)
			var text string
			switch {
			case !Accepts(b, r):
				continue
			case fit.Misfit:
				text = fmt.Sprintf("does not fit: %s. Leave it out: %s must send that month again", fit.Cause(quantityOf(m)), m.Provider)
			case fit.Repair && !statesTotal:
				text = "claims a house that is struck out by now, and this vote would count nothing. Sign the sheet again"
			default:
				continue
			}
			found = append(found, Objection{uint64(r.Number), fmt.Sprintf("%s, meter %s: reading %d %s", nameOf(m, r), id, r.Number, text)})
		}
	}
	return byNumber(found)
}

// StaleTotals finds the excluded totals of a command that was made before a contest of their meter was upheld.
// ended are disputes of its market.
func StaleTotals(s State, b *fsm.Attest, ended []api.Dispute) (found []Objection) {
	for _, d := range ended {
		if d.Reason != oracle.WronglyExcluded || d.Upheld == 0 || d.EndedAt < b.IssuedAt {
			continue
		}
		m, claimed := s.Meters[d.Meter]
		for _, r := range s.Open[d.Meter] {
			if _, stated := TotalOf(b, r); stated && claimed {
				text := fmt.Sprintf("%s, meter %s: a contest has restored %s since this verdict was made, and it would strike them out again. Sign the sheet again",
					nameOf(m, r), d.Meter, quantityOf(m)(uint64(d.Upheld)))
				found = append(found, Objection{uint64(r.Number), text})
			}
		}
	}
	return byNumber(found)
}

func byNumber(found []Objection) []Objection {
	slices.SortStableFunc(found, func(a, b Objection) int { return cmp.Compare(a.Number, b.Number) })
	return found
}
