package conditions

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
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
	due := claim.MonthOf(s.Now()-claimGrace.Milliseconds()) - 1
	for _, n := range waiting.MissingClaims(s.View, due, func(oracle.Meter) bool { return true }) {
		found = append(found, s.missingClaim(n))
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
			Advice:   &Advice{Actor: waiting.Oracles, Command: advice.Command("claim sheet", n.String()).With("out", "FILE").String(), Runbook: "fund.md#a-claim-is-overdue"},
		})
	}
	return sorted(found)
}

// isLate reports whether a reading is in the last quarter of its time.
func isLate(r oracle.Reading, height uint64) bool {
	return height >= r.ExpiresHeight-(r.ExpiresHeight-r.AcceptedHeight)/stalledQuarter
}

// missingClaim asks a company for its oldest missing month.
func (s *Sight) missingClaim(n waiting.Missing) Finding {
	sentence := fmt.Sprintf("%s has sent no claim to %s for %s.", s.Called(n.Provider), s.Called(n.Payer), n.Month)
	if n.Later > 0 {
		sentence += fmt.Sprintf(" It must come before the %s that %s missing too.",
			phrase.Count(uint64(n.Later), "later month"), phrase.Verb(uint64(n.Later), "is", "are"))
	}
	return Finding{
		Object: n.String(), Since: n.Month.End() + claimGrace.Milliseconds(), Sentence: sentence,
		Records: Records{Provider: n.Provider, Payer: n.Payer},
		Advice:  &Advice{Actor: waiting.Provider, Command: waiting.SubmitCommand(n.Month), Runbook: "fund.md#a-claim-is-overdue"},
	}
}
