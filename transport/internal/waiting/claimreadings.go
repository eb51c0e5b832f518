package waiting

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ClaimReading is an open reading of a claim.
type ClaimReading struct {
	oracle.Reading
	claim.Fit
	Terms claim.Terms
	// Returned is [api.ClaimMisfit] or [api.ClaimNoQuorum] if this or another reading of its row must be sent again.
	Returned string
	Ballot   *Ballot // shared with other readings
}

// ClaimReadings yields the open readings of all pairs with an agreement. Those of one meter come in order of measuring.
func ClaimReadings(v *fsm.View, yield func(claim.Name, ClaimReading)) {
	seen := map[string]bool{}
	known := ballots{}
	var open []ClaimReading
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
			start := claim.Start{Register: m.BaseRegister + m.Waiting, Excluded: m.Excluded, Highest: m.Highest}
			if !m.HasBase {
				start.Register = first.Register
			}
			tariff, before := v.Oracle().Tariff(market.ID, m.Payer, m.Provider), m.BaseMeasuredAt
			open = open[:0]
			v.Oracle().LiveReadingsOfMeter(m.ID, 0, func(r oracle.Reading) bool {
				line, _ := oracle.LineAt(a.Lines, market.ID, r.MeasuredAt)
				price := line.Price(market.UnitPrice)
				if v.Oracle().Series(market.ID).Governs(r.MeasuredAt) {
					price = tariff.Price(before, r.MeasuredAt).UnitPrice
				}
				before = r.MeasuredAt
				open = append(open, ClaimReading{
					Reading: r, Ballot: known.of(v, r),
					Fit:   start.Take(r.Register, r.Quality.ClockSync, r.Quality.MeterStatus),
					Terms: claim.Terms{Price: price, Decimals: m.Decimals}, // an estimate
				})
				return true
			})
			markReturned(open)
			for _, r := range open {
				yield(claim.Name{Payer: m.Payer, Provider: m.Provider, Month: claim.MonthOf(r.MeasuredAt)}, r)
			}
			return true
		})
	}
}

// markReturned marks all readings of a meter's month if one of them cannot count as it was sent.
func markReturned(open []ClaimReading) {
	for _, r := range open {
		why := r.obstacle()
		if why == "" {
			continue
		}
		for i := range open {
			if open[i].Returned == "" && claim.MonthOf(open[i].MeasuredAt) == claim.MonthOf(r.MeasuredAt) {
				open[i].Returned = why
			}
		}
	}
}

func (r ClaimReading) obstacle() string {
	switch {
	case r.Misfit:
		return api.ClaimMisfit
	case r.Ballot.isStranded():
		return api.ClaimNoQuorum
	}
	return ""
}

// ReturnCause returns a clause that says why the open readings of a row are returned. quantity writes register units.
func ReturnCause(open []ClaimReading, quantity func(uint64) string) string {
	for _, r := range open {
		switch r.obstacle() {
		case api.ClaimMisfit:
			return r.Cause(quantity)
		case api.ClaimNoQuorum:
			keyless := r.Ballot.keyless
			return fmt.Sprintf("it needs the vote of %s, who %s no valid key", phrase.List(keyless, "and"), phrase.Verb(uint64(len(keyless)), "has", "have"))
		}
	}
	return ""
}

// Verdicts says whose votes some open readings lack, and when the first of them expires.
func Verdicts(v *fsm.View, open []ClaimReading) string {
	var missing []string
	expires := open[0].ExpiresHeight
	for _, r := range open {
		for _, id := range r.Ballot.Awaits {
			if name := v.Called(id); !slices.Contains(missing, name) {
				missing = append(missing, name)
			}
		}
		expires = min(expires, r.ExpiresHeight)
	}
	slices.Sort(missing)
	return fmt.Sprintf("%s %s for the verdict of %s, until %s", phrase.Count(uint64(len(open)), "reading"), phrase.Verb(uint64(len(open)), "waits", "wait"),
		cmp.Or(phrase.List(missing, "and"), "an earlier month"), Date(TimeOf(v, expires)))
}
