package fund

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Reasons lists those for which a verifier strikes units out.
const Reasons = "not_found, not_working, duplicate, ineligible, no_evidence or sample"

// Sign plans an oracle's votes from a sheet with [VerdictColumns], at most so many in one command.
// It needs the answers Rows, Meters and Open.
func Sign(a Answers, sheet Sheet, voter string, most int) Plan[*fsm.Attest] {
	b := newBallot(a, voter)
	for _, rows := range b.match(a, sheet) {
		b.addClaim(rows[0].claim, rows, b.filledVerdict)
	}
	return b.plan(most)
}

// Approve plans the votes of an oracle that repeats the verdicts of the others. It is otherwise like [Sign].
func Approve(a Answers, claims []claim.Name, voter string, most int) Plan[*fsm.Attest] {
	b := newBallot(a, voter)
	for _, n := range claims {
		b.addClaim(n, a.rowsOf(n), b.repeatedVerdict)
	}
	return b.plan(most)
}

// A verdict strikes units out of a row for a reason, or returns the row with the reason [api.Resubmit].
// The zero value accepts the row.
type verdict struct {
	struck uint64
	reason string
}

// A ballot collects the votes of one oracle.
type ballot struct {
	Findings
	voter  string
	meters map[string]api.Meter
	open   map[string][]api.Reading

	readings []api.Reading            // to vote on
	rejects  map[string]bool          // by identity
	totals   map[string]fsm.Exclusion // likewise
}

func newBallot(a Answers, voter string) *ballot {
	return &ballot{voter: voter, meters: a.Meters, open: a.openByMeter(), rejects: map[string]bool{}, totals: map[string]fsm.Exclusion{}}
}

// addClaim adds the votes on the rows that have a verdict to sign.
func (b *ballot) addClaim(n claim.Name, rows []row, verdictOf func(row) (verdict, bool)) {
	signed, verdicts, groups := 0, map[string]verdict{}, map[string][]row{} // by meter; by reason and market
	for _, w := range rows {
		v, ok := verdictOf(w)
		if !ok || !b.add(w, v) {
			continue
		}
		signed++
		if v.reason != "" {
			key := v.reason + " " + w.Market
			verdicts[w.Meter], groups[key] = v, append(groups[key], w)
		}
	}
	b.Note("Claim %s: %s of its %s to sign.", n, phrase.Number(uint64(signed)), counted(len(rows), "row"))
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		group := groups[key]
		if reason := verdicts[group[0].Meter].reason; reason == api.Resubmit {
			b.Note("  %s, returned to the provider: %s", group[0].Market, counted(len(group), "row"))
		} else {
			struck := sumOf(group, func(w row) uint64 { return verdicts[w.Meter].struck })
			b.Note("  %s, struck out as %s: %s on %s", group[0].Market, reason, struck, counted(len(group), "row"))
		}
	}
}

// awaits reports whether a row lacks the vote of this oracle.
func (b *ballot) awaits(w row) bool {
	return w.Stage == api.ClaimVerifying && !slices.Contains(w.Voted, b.voter)
}

// repeatedVerdict returns the verdict of the other oracles, and whether it is to be signed.
func (b *ballot) repeatedVerdict(w row) (verdict, bool) {
	if b.awaits(w) && len(w.Voted) == 0 {
		b.Problem(0, "%s: no verifier has signed meter %s yet", w.claim, w.Meter)
		return verdict{}, false
	}
	return w.verdict(), b.awaits(w)
}

// filledVerdict returns the verdict in the sheet, and whether it is to be signed.
func (b *ballot) filledVerdict(w row) (verdict, bool) {
	before, awaits := w.verdict(), b.awaits(w)
	if w.line == 0 && awaits {
		b.Problem(0, "%s: meter %s is missing in the sheet. Show all rows before you save it, or write it again", w.claim, w.Meter)
	}
	if w.line == 0 || w.Stage == api.ClaimReturned {
		return verdict{}, false
	}
	isBreak := func(c rune) bool { return c == ' ' || c == '-' }
	reason := strings.Join(strings.FieldsFunc(strings.ToLower(w.cells["reason"]), isBreak), "_")
	if reason == api.Resubmit && (awaits || before.reason == reason) {
		return verdict{reason: reason}, awaits
	}
	eligible, ok := b.quantity(w, "eligible")
	struck := w.claimed - min(w.claimed, eligible)
	differs := reason == api.Resubmit || struck < before.struck || struck > before.struck+w.restored
	switch {
	case !ok:
	case eligible > w.claimed:
		b.Problem(w.line, "meter %s has %s as eligible, but claims only %s", w.Meter, w.quantity(eligible), w.quantity(w.claimed))
	case !awaits && differs:
		b.Problem(w.line, "meter %s is signed with %s eligible, and a verdict is final. The company can contest too little, and the fund can dispute too much",
			w.Meter, w.quantity(w.claimed-before.struck))
	case !awaits:
	case struck > 0 && !oracle.ValidExclusionReason(reason):
		b.Problem(w.line, "meter %s loses %s, and the reason is %.30q: want %s", w.Meter, w.quantity(struck), w.cells["reason"], Reasons)
	case struck > 0:
		return verdict{struck, reason}, true
	case reason != "" && w.claimed > 0:
		b.Problem(w.line, "meter %s has the reason %.30q, but all its units are eligible: lower Eligible, or delete the reason", w.Meter, w.cells["reason"])
	default:
		return verdict{}, true
	}
	return verdict{}, false
}

// add adds the votes on the readings of a row, or records a problem.
func (b *ballot) add(w row, v verdict) bool {
	open := b.open[w.Meter]
	if len(open) == 0 {
		b.Problem(w.line, "meter %s has just changed: run this again", w.Meter)
		return false
	}
	if month := claim.MonthOf(open[0].MeasuredAt); month < w.claim.Month { // its verdict changes the total that this one builds on
		b.Problem(w.line, "meter %s is still open for %s: that month must be decided first", w.Meter, month)
		return false
	}
	if v.reason != api.Resubmit {
		return b.accept(w, v, slices.DeleteFunc(slices.Clone(open), func(r api.Reading) bool { return claim.MonthOf(r.MeasuredAt) > w.claim.Month }))
	}
	for _, r := range open { // later months build on this one
		b.rejects[r.Identity] = true
		b.vote(r)
	}
	return true
}

// accept adds the votes that accept the open readings of a row. Several share the struck units in proportion.
func (b *ballot) accept(w row, v verdict, own []api.Reading) bool {
	first := b.open[w.Meter][0]
	base := cmp.Or(first.Base, &api.Base{Register: *first.Register})
	start := uint64(base.Register + b.meters[w.Meter].Waiting)
	grown := func(r api.Reading) uint64 { return uint64(*r.Register) - min(start, uint64(*r.Register)) }
	if len(own) == 0 || grown(own[len(own)-1]) != w.open {
		b.Problem(w.line, "the signed readings of meter %s differ from its row: write the sheet again", w.Meter)
		return false
	}
	struck := v.struck - min(v.struck, w.struck) // an interrupted run has signed the others
	for _, r := range own {
		if struck > 0 {
			part := uint128.From64(struck).Mul64(min(grown(r), w.open)).Div64(max(w.open, struck)).Lo
			b.totals[r.Identity] = fsm.Exclusion{Number: uint64(r.Number), Total: uint64(base.Excluded) + part, Reason: v.reason}
		}
		b.vote(r)
	}
	return true
}

func (b *ballot) vote(r api.Reading) {
	if !slices.ContainsFunc(r.Votes, func(v api.Vote) bool { return v.Oracle == b.voter }) {
		b.readings = append(b.readings, r)
	}
}

// plan divides the votes into commands.
func (b *ballot) plan(most int) Plan[*fsm.Attest] {
	slices.SortFunc(b.readings, func(x, y api.Reading) int {
		return cmp.Or(strings.Compare(x.Market, y.Market), cmp.Compare(x.Number, y.Number))
	})
	var payloads []*fsm.Attest
	for _, list := range words.GroupBy(b.readings, func(r api.Reading) string { return r.Market }) {
		all := fsm.Attest{Market: list[0].Market}
		for _, r := range list {
			if total, stated := b.totals[r.Identity]; stated {
				all.Exclusions = append(all.Exclusions, total)
			} else if b.rejects[r.Identity] {
				all.Rejects = append(all.Rejects, uint64(r.Number))
			}
		}
		parts, err := SplitVotes(all, list, most)
		if err != nil {
			b.Problem(0, "%v", err)
		}
		for i := range parts {
			payloads = append(payloads, &parts[i])
		}
	}
	return Plan[*fsm.Attest]{payloads, b.Findings}
}

// Rejected names the rows that were open before a verdict, and that the rules have rejected although the oracles accept them.
func Rejected(before, after map[claim.Name][]api.ClaimRow) (lines []string) {
	for n, rows := range after {
		wasOpen := map[string]bool{}
		for _, w := range before[n] {
			wasOpen[w.Meter] = w.Stage == api.ClaimVerifying
		}
		for _, w := range rows {
			if wasOpen[w.Meter] && w.Stage == api.ClaimReturned && w.Why != string(oracle.Outvoted) {
				lines = append(lines, fmt.Sprintf("%s, meter %s: %s", n, w.Meter, w.Why))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
