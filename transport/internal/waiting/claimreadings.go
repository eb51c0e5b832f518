package waiting

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// ClaimReading is an open reading of a claim.
type ClaimReading struct {
	oracle.Reading
	Units uint64 // since the reading before it, without those that wait above a ceiling
	Terms claim.Terms
}

// ClaimReadings yields the open readings of all pairs with an agreement. Those of one meter come in order of measuring.
func ClaimReadings(v *fsm.View, yield func(claim.Name, ClaimReading)) {
	seen := map[string]bool{}
	for market := range v.Oracle().Markets {
		v.Oracle().LiveReadings(market.ID, 0, func(first oracle.Reading) bool {
			if seen[first.Meter] {
				return true
			}
			seen[first.Meter] = true
			m, _ := v.Oracle().Meter(first.Meter)
			a, agreed := v.Oracle().Agreement(m.Payer, m.Provider)
			if !agreed {
				return true
			}
			before := m.BaseRegister + m.Waiting
			if !m.HasBase {
				before = first.Register
			}
			v.Oracle().LiveReadingsOfMeter(m.ID, 0, func(r oracle.Reading) bool {
				line, _ := oracle.LineAt(a.Lines, market.ID, r.MeasuredAt)
				terms := claim.Terms{Price: line.Price(market.UnitPrice), Decimals: m.Decimals} // an estimate
				name := claim.Name{Payer: m.Payer, Provider: m.Provider, Month: claim.MonthOf(r.MeasuredAt)}
				yield(name, ClaimReading{r, r.Register - min(before, r.Register), terms})
				before = max(before, r.Register)
				return true
			})
			return true
		})
	}
}

// Verdicts says whose votes some open readings lack, and when the first of them expires.
func Verdicts(v *fsm.View, open []ClaimReading) string {
	var missing []string
	expires, electorates := open[0].ExpiresHeight, map[string]oracle.Electorate{}
	for _, r := range open {
		key := fsm.NumberKey(r.Market, r.Electorate)
		if _, known := electorates[key]; !known {
			electorates[key], _ = v.Oracle().Electorate(r.Market, r.Electorate)
		}
		for i, member := range electorates[key].Members {
			if name := v.Called(member.Oracle); (r.Accept|r.Reject)&(1<<i) == 0 && !slices.Contains(missing, name) {
				missing = append(missing, name)
			}
		}
		expires = min(expires, r.ExpiresHeight)
	}
	slices.Sort(missing)
	return fmt.Sprintf("%s %s for the verdict of %s, until %s", phrase.Count(uint64(len(open)), "reading"), phrase.Verb(uint64(len(open)), "waits", "wait"),
		cmp.Or(phrase.List(missing, "and"), "an earlier month"), Date(TimeOf(v, expires)))
}
