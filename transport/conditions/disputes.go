package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// disputedProviders finds the open disputes that can cost a provider money. A claim shows those of its meters.
func (s *Sight) disputedProviders() []Finding {
	list := newShortlist("dispute", byProvider)
	for market := range s.Oracle().Markets {
		s.Oracle().Disputes(market.ID, 0, func(d oracle.Dispute) bool {
			if d.Reason == oracle.WronglyExcluded || d.ProviderAgrees || d.Rehearsal {
				return true
			}
			if m, _ := s.Oracle().Meter(d.Meter); !claim.IsClaimed(s.View, m) {
				list.add(fsm.NumberKey(d.Market, d.Number), m, func() Finding { return s.disputeFinding(m, d) })
			}
			return true
		})
	}
	return list.findings()
}

func (s *Sight) disputeFinding(m oracle.Meter, d oracle.Dispute) Finding {
	name := fsm.NumberKey(d.Market, d.Number)
	cause := "not owed"
	if d.Reason == oracle.FalseReading {
		cause = "a false reading"
	}
	text := fmt.Sprintf("Meter %s is in dispute %s: %s disputes %s for %s of settlement %s as %s.",
		m.ID, name, s.Called(d.Opener), waiting.Units(s.View, m, d.Part.Units), s.amount(d.Part.Gross),
		fsm.NumberKey(d.Market, d.Settlement), cause)
	if fine := oracle.DecidedFine(d.Reason, d.Part.Gross, d.SlashingBps); !fine.IsZero() {
		text += " The fine can reach " + s.amount(fine) + "."
	}
	ends := waiting.TimeOf(s.View, s.WindowEnd(d.Market, d.Ends))
	text += " Agree, or send the admins your evidence now: they can decide at any time until " + waiting.Date(ends) + "."
	return Finding{Since: d.OpenedAt, Sentence: text}
}

// overdueDisputes counts the disputes that the admins should have decided.
func (s *Sight) overdueDisputes() []Finding {
	overdue, since := uint64(0), int64(0)
	for m := range s.Oracle().Markets {
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			if s.Height() >= d.Overdue {
				if at := s.since(d.Overdue); overdue == 0 || at < since {
					since = at
				}
				overdue++
			}
			return true
		})
	}
	if overdue == 0 {
		return nil
	}
	return []Finding{{Object: Committee, Since: since, Sentence: counted(overdue, "dispute", "is", "are") + " overdue for a decision. Without one, the disputer loses the claim."}}
}
