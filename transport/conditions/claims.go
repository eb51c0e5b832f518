package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// claimGrace is the time after a month's end in which its claim should arrive.
const claimGrace = 14 * 24 * time.Hour

// overdueClaims finds claims that a provider has not sent, and those whose verdict has used three quarters of its time.
func (s *Sight) overdueClaims() (found []Finding) {
	monthly := false
	for m := range s.Oracle().Markets {
		monthly = monthly || claim.IsMonthly(s.View, m.ID)
	}
	if !monthly {
		return nil
	}
	for n, sent := range s.expectedClaims() {
		if !sent {
			found = append(found, Finding{
				Object: n.String(), Since: n.Month.End() + claimGrace.Milliseconds(), Records: Records{Provider: n.Provider, Payer: n.Payer},
				Sentence: fmt.Sprintf("%s has sent no claim to %s for %s.", s.Called(n.Provider), s.Called(n.Payer), n.Month),
			})
		}
	}
	late := map[claim.Name][]waiting.ClaimReading{}
	waiting.ClaimReadings(s.View, func(n claim.Name, r waiting.ClaimReading) {
		if r.Returned == "" && isLate(r.Reading, s.Height()) && claim.IsMonthly(s.View, r.Market) {
			late[n] = append(late[n], r)
		}
	})
	for n, open := range late {
		found = append(found, Finding{
			Object: n.String(), Records: Records{open[0].Market, n.Provider, n.Payer},
			Sentence: fmt.Sprintf("In claim %s, %s. Then the provider must send the claim again.", n, waiting.Verdicts(s.View, open)),
			Advice:   &Advice{Actor: waiting.Oracles, Command: "tallyvault claim sheet " + phrase.Quote(n.String()) + " --out FILE", Runbook: "fund.md#a-claim-is-overdue"},
		})
	}
	return sorted(found)
}

// isLate reports whether a reading is in the last quarter of its time.
func isLate(r oracle.Reading, height uint64) bool {
	return height >= r.ExpiresHeight-(r.ExpiresHeight-r.AcceptedHeight)/stalledQuarter
}

// expectedClaims returns the claims of the newest month whose grace is over, and whether each has arrived. A pair owes
// one if a meter could deliver within a line of its agreement.
func (s *Sight) expectedClaims() map[claim.Name]bool {
	month, expected := claim.MonthOf(s.Now()-claimGrace.Milliseconds())-1, map[claim.Name]bool{}
	begins, ends := (month - 1).End(), month.End()
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if !claim.IsClaimed(s.View, m) || m.CountsFrom >= ends {
			return true
		}
		n := claim.Name{Payer: m.Payer, Provider: m.Provider, Month: month}
		a, _ := s.Oracle().Agreement(m.Payer, m.Provider)
		covers := func(l oracle.Line) bool {
			return l.Market == m.Market && l.From < ends && cmp.Or(l.Until, ends) > begins
		}
		if newest, _ := s.Oracle().NewestReadingOfMeter(m.ID); max(m.BaseMeasuredAt, newest.MeasuredAt) > max(begins, m.CountsFrom) {
			expected[n] = true
		} else if !expected[n] && m.Highest == 0 && cmp.Or(m.Until, ends) > begins && slices.ContainsFunc(a.Lines, covers) { // a connection may never come
			expected[n] = false
		}
		return true
	})
	return expected
}
