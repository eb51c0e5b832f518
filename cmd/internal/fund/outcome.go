package fund

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// Signed has the rows of claims as they were before an oracle's votes, to compare them with the settlements.
// Another command can take effect between the last check and the last vote.
type Signed struct{ rows map[claim.Name][]signedRow }

type signedRow struct {
	row
	accepted bool   // the votes accept its readings
	strikes  uint64 // the open units that they strike out
	failed   uint64 // those of them that were excluded before, and that no settlement shows
}

// SignedBy returns the result that some votes should have. a are the answers of their plan.
func SignedBy(a Answers, votes []*fsm.Attest) Signed {
	s := Signed{map[claim.Name][]signedRow{}}
	open := a.openByMeter()
	for n := range a.Rows {
		for _, w := range a.rowsOf(n) {
			s.rows[n] = append(s.rows[n], signedRowOf(w, a.Meters[w.Meter], open[w.Meter], votes))
		}
	}
	return s
}

func signedRowOf(w row, m api.Meter, open []api.Reading, votes []*fsm.Attest) signedRow {
	own := ofMonth(open, w.claim.Month)
	if len(own) == 0 {
		return signedRow{row: w}
	}
	last := own[len(own)-1]
	i := slices.IndexFunc(votes, func(b *fsm.Attest) bool { return claimcheck.Accepts(b, last) })
	if i < 0 {
		return signedRow{row: w}
	}
	excluded := claimcheck.StartOf(m, own[0]).Excluded
	total, stated := claimcheck.TotalOf(votes[i], last)
	if !stated {
		total = excluded
	}
	var repaired uint64
	for _, fit := range claimcheck.Fits(m, own) {
		if fit.Repair {
			repaired += fit.Units
		}
	}
	strikes := total + repaired - excluded
	return signedRow{row: w, accepted: true, strikes: strikes, failed: min(strikes, repaired)}
}

// AddsUp reports whether the totals of a claim are as the votes demand, so that its rows need not be read again.
// In each market, all accepted rows must be settled, or all must still be open.
func (s Signed) AddsUp(n claim.Name, c api.Claim) bool {
	if c.Returned > 0 {
		return false
	}
	markets := words.GroupBy(s.rows[n], func(w signedRow) string { return w.Market })
	for _, rows := range markets {
		i := slices.IndexFunc(c.Results, func(r api.ClaimResults) bool { return r.Market == rows[0].Market })
		if i < 0 {
			return false
		}
		is := func(p api.ClaimPart, units func(signedRow) uint64) bool {
			var sum claim.Measure
			for _, w := range rows {
				sum.Add((&claim.Terms{Decimals: w.Decimals}).Measure(units(w)))
			}
			return cmp.Or(p.Units, "0") == cmp.Or(claimview.Part(&sum).Units, "0")
		}
		r := c.Results[i]
		settled := is(r.Claimed, func(w signedRow) uint64 { return w.claimed - w.failed }) &&
			is(r.Struck, func(w signedRow) uint64 { return w.struck + w.strikes - w.failed })
		unchanged := func() bool {
			return is(r.Claimed, func(w signedRow) uint64 { return w.claimed }) &&
				is(r.Struck, func(w signedRow) uint64 { return w.struck }) &&
				is(r.Open, func(w signedRow) uint64 { return w.open })
		}
		if !settled && !unchanged() {
			return false
		}
	}
	return true
}

// Rejected names the rows that were open before the votes, and are returned now although no oracle has rejected them.
// It needs the answer Rows, of any of the claims.
func (s Signed) Rejected(after Answers) (lines []string) {
	s.compare(after, func(before signedRow, now row) {
		if before.Stage == api.ClaimVerifying && now.Stage == api.ClaimReturned && now.Why != string(oracle.Outvoted) {
			lines = append(lines, fmt.Sprintf("%s, meter %s: %s", now.claim, now.Meter, cmp.Or(now.Cause, now.Why)))
		}
	})
	return lines
}

// compare yields each row before and after the votes, in order of claim and meter.
func (s Signed) compare(after Answers, yield func(before signedRow, now row)) {
	for _, n := range slices.SortedFunc(maps.Keys(after.Rows), compareNames) {
		before := map[string]signedRow{}
		for _, w := range s.rows[n] {
			before[w.Meter] = w
		}
		for _, now := range after.rowsOf(n) {
			yield(before[now.Meter], now)
		}
	}
}

// A Difference is a row that is settled with other units than its verdict accepts.
type Difference struct {
	Market           string
	row              row
	eligible, counts uint64
}

// Differences needs the answers Markets and Rows, of any of the claims.
func (s Signed) Differences(after Answers) (found []Difference) {
	batch := map[string]bool{} // these markets settle later
	for _, m := range after.Markets {
		batch[m.Market] = m.Mode == oracle.ModeBatch
	}
	s.compare(after, func(before signedRow, now row) {
		if !before.accepted || batch[now.Market] || now.Stage == api.ClaimVerifying || now.Stage == api.ClaimReturned {
			return
		}
		d := Difference{Market: now.Market, row: now, eligible: before.claimed - before.struck - before.strikes, counts: now.claimed - now.struck}
		if d.eligible != d.counts {
			found = append(found, d)
		}
	})
	return found
}

// Describe returns a line with the disputes that mend the difference, given the unreleased settlements of its market.
func (d Difference) Describe(settlements []api.Settlement) string {
	w := d.row
	text := fmt.Sprintf("%s, meter %s: %s count, and your verdict accepts %s.", w.claim, w.Meter, w.quantity(d.counts), w.quantity(d.eligible))
	left := max(d.counts, d.eligible) - min(d.counts, d.eligible)
	for _, s := range settlements {
		if s.Meter != w.Meter || s.Delta == nil || claim.MonthOf(s.ToMeasuredAt) != w.claim.Month {
			continue
		}
		credited := uint64(*s.Delta)
		units := min(left, credited)
		owed, reason := credited-units, oracle.NotOwed
		if d.counts < d.eligible {
			units = min(left, uint64(max(s.ExcludedAfter, s.ExcludedBefore)-s.ExcludedBefore))
			owed, reason = credited+units, oracle.WronglyExcluded
		}
		if left -= units; units > 0 {
			text += fmt.Sprintf("\n    tallyvault dispute open %s --owed %s --reason %s",
				phrase.Quote(fsm.NumberKey(s.Market, uint64(s.Number))), phrase.Quote(w.typed(owed)), phrase.Quote(reason))
		}
	}
	if left > 0 {
		text += fmt.Sprintf("\n    No dispute can correct %s of it: tell the admins and %s.", w.quantity(left), w.claim.Provider)
	}
	return text
}

// typed writes register units as the value of a flag.
func (w row) typed(units uint64) string {
	cell := Cell(unit.Plain(units, w.Decimals), w.Unit)
	if ShownUnit(w.Unit) == unit.KWh {
		return cell + unit.KWh
	}
	return cell
}
