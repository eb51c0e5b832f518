package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// eachAgreement returns a finding for each agreement about which there is a sentence. Its parties can read it.
func (s *Sight) eachAgreement(say func(a oracle.Agreement, warnings map[string]string) string) (found []Finding) {
	s.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		shown, warnings := waiting.Agreement(s.View, a), map[string]string{}
		for _, w := range shown.Warnings {
			warnings[w.Kind] = w.Sentence
		}
		if text := say(a, warnings); text != "" {
			found = append(found, Finding{Object: shown.Name(), Sentence: "Agreement " + shown.Name() + ": " + text, Records: Records{Provider: a.Provider, Payer: a.Payer}})
		}
		return true
	})
	return found
}

// fullAgreements finds running agreements near their ceiling or at it. Once units wait, they have another condition.
func (s *Sight) fullAgreements() []Finding {
	return s.eachAgreement(func(a oracle.Agreement, warnings map[string]string) string {
		if warnings[api.Ended] != "" || s.canClaim(a) {
			return ""
		}
		return warnings[api.CeilingNear] + warnings[api.CeilingReached]
	})
}

func (s *Sight) endingAgreements() []Finding {
	return s.eachAgreement(func(_ oracle.Agreement, warnings map[string]string) string { return warnings[api.EndNear] })
}

// waitingUnits finds the agreements whose meters have units that wait for room, or for a reading since there is room.
func (s *Sight) waitingUnits() []Finding {
	return s.eachAgreement(func(a oracle.Agreement, warnings map[string]string) string {
		if !s.canClaim(a) {
			return ""
		}
		if full := warnings[api.CeilingReached]; full != "" {
			return full + s.waitingOn(a)
		}
		return fmt.Sprintf("The ceiling has room again. Units for %s wait until %s sends a reading of their meters.",
			s.Money().Phrase().Amount(waiting.Agreement(s.View, a).Waiting), s.Called(a.Provider)) + s.waitingOn(a)
	})
}

// waitingOn continues a text with the waiting units of an agreement's first meters.
func (s *Sight) waitingOn(a oracle.Agreement) string {
	var parts []string
	s.Oracle().WaitingMeters(a.Payer, a.Provider, func(m oracle.Meter) bool {
		part := waiting.Units(s.View, m, m.Waiting) + " of meter " + m.ID
		if m.Until != 0 {
			part += " (which counts until " + waiting.Date(m.Until) + ")"
		}
		parts = append(parts, part)
		return len(parts) < maxNamed
	})
	return " They include " + phrase.List(parts, "and") + "."
}

// canClaim reports whether an agreement has waiting units that a reading can still claim.
func (s *Sight) canClaim(a oracle.Agreement) (can bool) {
	s.Oracle().WaitingMeters(a.Payer, a.Provider, func(m oracle.Meter) bool {
		can = !waiting.IsRetired(m, s.Now())
		return !can
	})
	return can
}

// waitingCommands finds the commands that wait for the admins' delay. The delay is of use only if people hear of them.
func (s *Sight) waitingCommands() (found []Finding) {
	for _, d := range s.Delayed() {
		found = append(found, Finding{Object: d.Command.Identity().String(), Delayed: d.Command, Sentence: waiting.CommandText(s.View, d) + ". Until then any admin can veto it."})
	}
	return found
}
