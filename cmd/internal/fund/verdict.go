package fund

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Reasons lists those for which a verifier strikes units out.
const Reasons = "not_found, not_working, duplicate, ineligible, no_evidence or sample"

// Sign plans an oracle's votes from a sheet with [VerdictColumns], at most so many in one command.
// It leaves out the rows that must be sent again. It needs the answers Money, Rows, and the Meters and Open of the rows
// that wait for a verdict. Open may lack the readings of later months that have no vote, except for [RejectedInPart].
// See [NeedsTerms] for further answers.
func Sign(a Answers, sheet Sheet, s Sampled, voter string, most int) Plan[*fsm.Attest] {
	b := newBallot(a, voter)
	cells := sheet.visitCells(s.Deduct)
	for _, rows := range b.match(a, sheet) {
		b.applyVisits(rows, cells, s)
		b.addClaim(rows[0].claim, rows, b.filledVerdict)
	}
	b.noteRounding()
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
	voter   string
	money   phrase.Money
	lines   map[string][]oracle.Line // by pair, as far as they were read
	markets []api.Market             // likewise
	meters  map[string]api.Meter
	open    map[string][]api.Reading

	signed   []row                    // of all claims
	readings []api.Reading            // to vote on
	rejects  map[string]bool          // by identity
	totals   map[string]fsm.Exclusion // likewise
	limited  map[string]bool          // the meters on which a decided part limits the verdict
	drawn    map[string]bool          // the meters whose visits make up the share of a deduction
}

func newBallot(a Answers, voter string) *ballot {
	return &ballot{
		voter: voter, money: a.Money, lines: a.linesByPair(), markets: a.Markets, meters: a.Meters, open: a.openByMeter(),
		rejects: map[string]bool{}, totals: map[string]fsm.Exclusion{}, limited: map[string]bool{}, drawn: map[string]bool{},
	}
}

// addClaim adds the votes on the rows that have a verdict to sign.
func (b *ballot) addClaim(n claim.Name, rows []row, verdictOf func(row) (verdict, bool)) {
	var signed []row
	for _, w := range rows {
		if w.Stage == api.ClaimReturned {
			b.leaveReturned(w)
		} else if v, ok := verdictOf(w); ok && b.add(w, v) {
			w.cast = v
			signed = append(signed, w)
		}
	}
	b.signed = append(b.signed, signed...)
	b.notePiped("Claim %s: %s of its %s to sign.", n, phrase.Number(uint64(len(signed))), counted(len(rows), "row"))
	for _, total := range totalsByReason(signed) {
		b.notePiped("  %s", total)
	}
	b.noteAmount(signed)
	accepted := slices.DeleteFunc(slices.Clone(signed), func(w row) bool { return w.cast.reason == api.Resubmit })
	b.noteWaiting("This", accepted, b.meters, b.money)
	b.noteClosedMonths(n, signed)
	for _, w := range signed {
		if doubt := w.doubt(); doubt != "" {
			b.caution("  warning: meter %s: %s.%s", w.Meter, doubt, words.AtStake(b.money, w.priceOf(w.accepts(w.cast))))
		}
	}
}

// totalsByReason adds up the verdicts by reason and market.
func totalsByReason(signed []row) (totals []string) {
	groups := map[string][]row{}
	for _, w := range signed {
		if reason := w.cast.reason; reason != "" {
			groups[reason+" "+w.Market] = append(groups[reason+" "+w.Market], w)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		group := groups[key]
		if reason := group[0].cast.reason; reason == api.Resubmit {
			totals = append(totals, fmt.Sprintf("%s, returned to the provider: %s", group[0].Market, counted(len(group), "row")))
		} else {
			struck := sumOf(group, func(w row) uint64 { return w.withinOpen(w.cast.struck) })
			totals = append(totals, fmt.Sprintf("%s, struck out as %s: %s on %s", group[0].Market, reason, struck, counted(len(group), "row")))
		}
	}
	return totals
}

// pricesOf adds up the open and the accepted units of signed rows, and counts the rows without a price.
func pricesOf(signed []row) (claimed, eligible *big.Int, unpriced int) {
	claimed, eligible = new(big.Int), new(big.Int)
	for _, w := range signed {
		if w.unseenRepair && w.accepts(w.cast) > 0 {
			unpriced++
			continue
		}
		claimed.Add(claimed, w.priceOf(w.open))
		eligible.Add(eligible, w.priceOf(w.accepts(w.cast)))
	}
	return claimed, eligible, unpriced
}

// noteAmount states the price of the units that the verdicts accept.
func (b *ballot) noteAmount(signed []row) {
	claimed, eligible, unpriced := pricesOf(signed)
	if len(signed) > 0 {
		b.notePiped("  You accept %s of the %s that they claim. Each row is rounded down here, and a ceiling can pay less.",
			b.money.Amount(eligible.String()), b.money.Amount(claimed.String()))
	}
	if unpriced > 0 {
		b.Note("  You also accept %s, whose price the node does not state.", counted(unpriced, "repaired house"))
	}
}

// openAmount returns the price of the units that wait for the verdict, or "".
func (w row) openAmount() string {
	if w.unitsOf(w.Open) < w.open {
		return w.Stated.Amount
	}
	return w.Open.Amount
}

// strikes returns the open units that a verdict strikes out. An interrupted run has signed the others.
func (w row) strikes(v verdict) uint64 { return v.struck - min(v.struck, w.struck) }

// withinOpen returns the units that a row has lost after a verdict, which cannot change a part that is decided.
func (w row) withinOpen(struck uint64) uint64 { return min(max(struck, w.struck), w.struck+w.open) }

// leave records a row that gets no vote.
func (b *ballot) leave(w row, format string, args ...any) {
	b.Left = append(b.Left, fmt.Sprintf("%s, meter %s: ", w.claim, w.Meter)+fmt.Sprintf(format, args...))
}

// leaveReturned names a returned row, unless the sheet returns it too, or has it as rejected.
func (b *ballot) leaveReturned(w row) {
	outdated := w.line > 0 && w.written != w.claimed
	if w.reason() != api.Resubmit && (w.isStalled() || outdated) {
		b.leave(w, "it is returned%s. %s must send it again", unit.Beside(cmp.Or(w.Cause, w.Why)), w.claim.Provider)
	}
}

// reason returns the cell Reason as a word of the rules.
func (w row) reason() string { return wordIn(w.cells["reason"]) }

func wordIn(cell string) string {
	isBreak := func(c rune) bool { return c == ' ' || c == '-' }
	return strings.Join(strings.FieldsFunc(strings.ToLower(cell), isBreak), "_")
}

// awaits reports whether a row lacks the vote of this oracle.
func (b *ballot) awaits(w row) bool {
	return w.Stage == api.ClaimVerifying && !slices.Contains(w.Voted, b.voter)
}

// repeatedVerdict returns the verdict of the other oracles, and whether it is to be signed.
func (b *ballot) repeatedVerdict(w row) (verdict, bool) {
	if b.awaits(w) && len(w.Voted) == 0 {
		b.lacksVerdict(w)
		return verdict{}, false
	}
	if b.awaits(w) && w.unseenRepair {
		b.leave(w, "the node is too old to show the verdict on a repaired house. Sign it in a sheet: tallyvault claim sign --help")
		return verdict{}, false
	}
	return w.verdict(), b.awaits(w)
}

// lacksVerdict records a row that the verifier has not signed. It stops the others only if she could have.
func (b *ballot) lacksVerdict(w row) {
	if open := b.open[w.Meter]; len(open) > 0 {
		if month := claim.MonthOf(open[0].MeasuredAt); month < w.claim.Month {
			b.leave(w, "no verifier has signed it yet, since %s must be decided first", month)
			return
		}
		if month := b.underpaidAfter(w, open[0]); month != 0 {
			b.leaveUnderpaid(w, month)
			return
		}
	}
	b.Problem(0, "%s: no verifier has signed meter %s yet", w.claim, w.Meter)
}

// filledVerdict returns the verdict in the sheet, and whether it is to be signed.
func (b *ballot) filledVerdict(w row) (verdict, bool) {
	before, awaits := w.verdict(), b.awaits(w)
	if w.line == 0 && awaits {
		b.Problem(0, "%s: meter %s is missing in the sheet. Show all rows before you save it, or write it again", w.claim, w.Meter)
	}
	if w.line == 0 || w.unseenRepair && !awaits {
		return verdict{}, false
	}
	reason := w.reason()
	if reason == api.Resubmit && (awaits || before.reason == reason) {
		return verdict{reason: reason}, awaits
	}
	eligible, ok := b.quantity(w, "eligible", w.claimed)
	if w.derived != nil {
		eligible, reason = w.units()-w.derived.struck, w.derived.reason
	}
	struck := w.claimed - min(w.claimed, eligible)
	differs := reason == api.Resubmit || struck < before.struck || struck > before.struck+w.restored
	switch {
	case !ok:
	case eligible > w.claimed && w.hasFailedAgain():
		b.Problem(w.line, "meter %s is decided with %s, and a verdict is final. The company can claim it again", w.Meter, w.quantity(w.claimed))
	case eligible > w.claimed:
		b.Problem(w.line, "meter %s has %s as eligible, but claims only %s", w.Meter, w.quantity(eligible), w.quantity(w.claimed))
	case !awaits && differs:
		b.Problem(w.line, "meter %s is signed with %s eligible, and a verdict is final. %s",
			w.Meter, w.quantity(w.claimed-before.struck), afterAVerdict)
	case !awaits:
		if reason != "" && !w.isStruckAs(reason) {
			b.Note("warning: meter %s stays as it is signed, and does not get the reason %.30q: a verdict is final.", w.Meter, reason)
		}
	case !b.checkDecidedPart(w, struck):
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

// isStruckAs reports whether a vote on the row has a reason.
func (w row) isStruckAs(reason string) bool {
	return w.Proposed.Reason == reason || slices.ContainsFunc(w.Reasons, func(r api.ClaimReason) bool { return r.Reason == reason })
}

// afterAVerdict tells a verifier who can still change what is decided.
const afterAVerdict = "If that is too little, the company can contest it; if it is too much, the fund can dispute it"

// checkDecidedPart reports whether a verdict may be signed although a part of its row may be decided. A verdict that follows from
// visits cannot be edited without changing the sample's result, so it is signed as far as the row is open.
func (b *ballot) checkDecidedPart(w row, struck uint64) bool {
	if w.withinOpen(struck) == struck {
		return true
	}
	most := w.claimed - min(w.claimed, w.struck)
	least := most - min(most, w.open)
	if w.derived == nil {
		b.Problem(w.line, "a part of meter %s is decided, and a verdict is final: set Eligible to between %s and %s. %s",
			w.Meter, w.quantity(least), w.quantity(most), afterAVerdict)
		return false
	}
	b.limited[w.Meter] = true
	eligible := w.claimed - struck
	counts := min(max(eligible, least), most)
	stake := w.priceOf(max(counts, eligible) - min(counts, eligible))
	b.caution("warning: a part of meter %s is decided, so it counts %s, although the visits leave %s. %s.%s",
		w.Meter, w.quantity(counts), w.quantity(eligible), afterAVerdict, words.AtStake(b.money, stake))
	return true
}

// add adds the votes on the readings of a row, or records a problem.
func (b *ballot) add(w row, v verdict) bool {
	open := b.open[w.Meter]
	if _, known := b.meters[w.Meter]; !known || len(open) == 0 {
		b.Problem(w.line, "meter %s has just changed: run this again", w.Meter)
		return false
	}
	if len(w.Awaits) > 0 && !slices.Contains(w.Awaits, b.voter) {
		b.leave(w, "it was sent before you had a vote, and waits for %s. If the admins remove that oracle, %s can send it again", phrase.List(w.Awaits, "and"), w.claim.Provider)
		return false
	}
	if month := claim.MonthOf(open[0].MeasuredAt); month < w.claim.Month { // its verdict changes the total that this one builds on
		if claimcheck.Fits(b.meters[w.Meter], open)[0].Misfit {
			b.leave(w, "it builds on %s, which is returned. %s must send that month again, and then this one", month, w.claim.Provider)
		} else {
			b.Problem(w.line, "meter %s is still open for %s: that month must be decided first", w.Meter, month)
		}
		return false
	}
	if later := changedVerdict(w, v, open); later != 0 {
		b.leave(w, "striking units out would change the verdict on %s, which has some of its votes. %s must first send that month again", later, w.claim.Provider)
		return false
	}
	if month := b.underpaidAfter(w, open[0]); month != 0 && v.reason != api.Resubmit { // a contest restores struck units on those terms too
		b.leaveUnderpaid(w, month)
		return false
	}
	if v.reason != api.Resubmit {
		return b.accept(w, v, ofMonth(open, w.claim.Month))
	}
	for _, r := range open { // later months build on this one
		b.rejects[r.Identity] = true
		b.vote(r)
	}
	return true
}

// changedVerdict returns a later month whose votes build on the excluded total that a verdict raises, or 0.
// Such votes are from before this month was sent.
func changedVerdict(w row, v verdict, open []api.Reading) claim.Month {
	for _, r := range open {
		if month := claim.MonthOf(r.MeasuredAt); month > w.claim.Month && len(r.Votes) > 0 && w.strikes(v) > 0 {
			return month
		}
	}
	return 0
}

func ofMonth(readings []api.Reading, month claim.Month) []api.Reading {
	return slices.DeleteFunc(slices.Clone(readings), func(r api.Reading) bool { return claim.MonthOf(r.MeasuredAt) != month })
}

// accept adds the votes that accept the open readings of a row. Several share the struck units in proportion.
// The units of a repaired house leave the excluded total, and return to it if they are struck out again.
func (b *ballot) accept(w row, v verdict, own []api.Reading) bool {
	fits := claimcheck.Fits(b.meters[w.Meter], own)
	open := words.Each(fits, func(fit claim.Fit) uint64 { return fit.Units })
	if len(own) == 0 || unitsInAll(open) != w.open {
		b.Problem(w.line, "the signed readings of meter %s differ from its row: write the sheet again", w.Meter)
		return false
	}
	excluded := claimcheck.StartOf(b.meters[w.Meter], own[0]).Excluded
	struck := w.strikes(v)
	shares := spreadLoss(struck, open)
	reason := cmp.Or(v.reason, oracle.ExcludedNotWorking) // a lower total needs one too
	var lost, repaired uint64                             // up to a reading
	for i, r := range own {
		lost += shares[i]
		if fits[i].Repair {
			repaired += fits[i].Units
		}
		if struck > 0 || repaired > 0 {
			b.totals[r.Identity] = fsm.Exclusion{Number: uint64(r.Number), Total: excluded - repaired + lost, Reason: reason}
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

// plan divides the votes into commands. A limited verdict differs from the sheet once it is signed, so it comes last:
// until one has taken effect, the same sheet continues an interrupted run, with the same failed share.
//
// Among them, the drawn rows come last. A later run counts only their signed units as failed, and would deduct too
// little from any row that is still open.
func (b *ballot) plan(most int) Plan[*fsm.Attest] {
	var first, limited, drawn []api.Reading
	for _, r := range b.readings {
		switch {
		case !b.limited[r.Meter]:
			first = append(first, r)
		case b.drawn[r.Meter]:
			drawn = append(drawn, r)
		default:
			limited = append(limited, r)
		}
	}
	last := b.commands(slices.Concat(limited, drawn), most)
	if len(last) > 1 { // one command cannot be interrupted
		last = slices.Concat(b.commands(limited, most), b.commands(drawn, most))
	}
	payloads := slices.Concat(b.commands(first, most), last)
	b.reviewVerdicts()
	return Plan[*fsm.Attest]{payloads, b.Findings}
}

// commands returns the votes on some readings, by market and number.
func (b *ballot) commands(readings []api.Reading, most int) []*fsm.Attest {
	slices.SortFunc(readings, func(x, y api.Reading) int {
		return cmp.Or(strings.Compare(x.Market, y.Market), cmp.Compare(x.Number, y.Number))
	})
	var payloads []*fsm.Attest
	for _, list := range words.GroupBy(readings, func(r api.Reading) string { return r.Market }) {
		all := fsm.Attest{Market: list[0].Market}
		for _, r := range list {
			if total, stated := b.totals[r.Identity]; stated {
				all.Exclusions = append(all.Exclusions, total)
			} else if b.rejects[r.Identity] {
				all.Rejects = append(all.Rejects, uint64(r.Number))
			}
		}
		parts, err := claimcheck.SplitVotes(all, list, most)
		if err != nil {
			b.Problem(0, "%v", err)
		}
		for i := range parts {
			payloads = append(payloads, &parts[i])
		}
	}
	return payloads
}
