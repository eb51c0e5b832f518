package fund

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// returnedBefore returns the last month before a row that was returned, and that lies behind the base of its meter. It is 0
// if there is none.
func returnedBefore(r api.ClaimRow, of claim.Month, base api.Base) claim.Month {
	for _, e := range slices.Backward(r.Before) {
		month, err := claim.ParseMonth(e.Month)
		if err == nil && e.Event == api.ClaimReturned && month < of && base.MeasuredAt < month.End() {
			return month
		}
	}
	return 0
}

// NeedsTerms reports whether verdicts need the answers Agreements and Markets too. That is so if an open row follows a
// returned month. It needs the answers Rows and Meters.
func NeedsTerms(a Answers) bool {
	for n, rows := range a.Rows {
		for _, r := range rows {
			if base := a.Meters[r.Meter].Base; r.Stage == api.ClaimVerifying && base != nil && returnedBefore(r, n.Month, *base) != 0 {
				return true
			}
		}
	}
	return false
}

// linesByPair returns the lines of the agreements that were read.
func (a Answers) linesByPair() map[string][]oracle.Line {
	lines := map[string][]oracle.Line{a.Agreement.Name(): words.LinesOf(a.Agreement)}
	for _, one := range a.Agreements {
		lines[one.Name()] = words.LinesOf(one)
	}
	return lines
}

// underpaidAfter returns a returned month whose worse terms a row would get, or 0. If that month had no units, the row still
// fits. But its first reading then covers both months, and gets the lower price, or no money after a rehearsal.
func (b *ballot) underpaidAfter(w row, first api.Reading) claim.Month {
	returned := returnedBefore(w.ClaimRow, w.claim.Month, w.base)
	at := slices.IndexFunc(b.markets, func(m api.Market) bool { return m.Market == w.Market })
	if returned == 0 || at < 0 || claimcheck.Fits(b.meters[w.Meter], []api.Reading{first})[0].Units == 0 {
		return 0
	}
	market, since, begins := b.markets[at], w.base.MeasuredAt, (w.claim.Month - 1).End()
	wasRehearsed := since < market.LiveSince && market.LiveSince <= begins
	if wasRehearsed || wasCheaper(b.lines[w.claim.Pair()], market, since, begins, first.MeasuredAt) {
		return returned
	}
	return 0
}

// leaveUnderpaid records a row that waits for a month of [ballot.underpaidAfter].
func (b *ballot) leaveUnderpaid(w row, returned claim.Month) {
	b.leave(w, "it would be paid too little, on the terms of %s, which is returned. %s must first send that month again, with 0 if it has no units. "+
		"If it is too old for that, the admins can raise the market's --max-reading-age", returned, w.claim.Provider)
}

// wasCheaper reports whether the agreed price was lower at some time of a period than it is at a later instant.
func wasCheaper(lines []oracle.Line, market api.Market, from, until, later int64) bool {
	current, _ := oracle.LineAt(lines, market.Market, later)
	for from < until {
		line, _ := oracle.LineAt(lines, market.Market, from+1)
		if line.Price(uint64(market.UnitPrice)) < current.Price(uint64(market.UnitPrice)) {
			return true
		}
		if line.Until == 0 {
			break
		}
		from = line.Until
	}
	return false
}
