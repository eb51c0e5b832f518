package conditions

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// owedCorrections finds the agreements whose provider lacks the money for corrections. Its parties can read them.
func (s *Sight) owedCorrections() (found []Finding) {
	_, all := waiting.Owed(s.View)
	byPair := map[Records][]treasury.LostPayout{}
	for _, p := range all {
		pair := Records{Provider: p.Provider(), Payer: p.Correction.Payer}
		byPair[pair] = append(byPair[pair], p)
	}
	for pair, list := range byPair {
		f := Finding{Object: pair.Payer + "/" + pair.Provider, Since: list[0].Recorded.At, Records: pair}
		for _, p := range list {
			f.Since = min(f.Since, p.Recorded.At)
		}
		f.Sentence = fmt.Sprintf("%s owes %s for corrections: %s. It is paid nothing until later income or a repayment covers that.",
			s.Called(pair.Provider), s.money(waiting.SumOwed(list).Big()), waiting.CorrectionsText(s.View, list))
		found = append(found, f)
	}
	return sorted(found)
}

// mistakeShown is the time for which a collected mistake is reported. No command ends it, and a month's closing falls into it.
const mistakeShown = 45 * 24 * time.Hour

// mistakenCorrections finds the rows of corrections that contradict their settlements.
func (s *Sight) mistakenCorrections() (found []Finding) {
	if s.Mistakes == nil {
		return nil
	}
	for _, d := range s.Mistakes() {
		next := "The admins can drop it."
		if d.Status == fsm.DisputeUpheld {
			next = "Its money has gone to " + s.Called(d.Payer) + "."
		}
		if d.Status == fsm.DisputeOpen || d.Status == fsm.DisputeUpheld && s.Now()-d.EndedAt < mistakeShown.Milliseconds() {
			name := fsm.NumberKey(d.Market, uint64(d.Number))
			found = append(found, Finding{
				Object: name, Since: d.OpenedAt, Records: Records{Provider: d.Provider, Payer: d.Payer},
				Sentence: fmt.Sprintf("Correction %s takes %s from %s for meter %s, and counts in no claim: %s. %s",
					name, s.Money().Phrase().Amount(d.Gross), s.Called(d.Provider), d.Meter, d.Mistake, next),
			})
		}
	}
	return sorted(found)
}
