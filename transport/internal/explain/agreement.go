package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const agreementsRunbook = "runbooks/markets.md#agreements"

// explainAgreement states the terms of an agreement, how much of it is used, and what its waiting units need.
func explainAgreement(s state, name string) (*api.Explanation, error) {
	payer, provider, _ := strings.Cut(name, "/")
	provider, month, ofClaim := strings.Cut(provider, "/")
	a, known := s.Oracle().Agreement(payer, provider)
	if !known || !s.reader.ReadsAgreement(s.View, a) {
		return nil, query.Missing(api.KindAgreement, name)
	}
	name = payer + "/" + provider
	shown := waiting.Agreement(s.View, a)
	s.OweRows(2 * int(shown.WaitingMeters))
	out := &api.Explanation{
		Status: "active", Agreement: &shown, Runbook: agreementsRunbook, Related: []string{api.KindPayer + "/" + payer, api.KindProvider + "/" + provider},
		Sentence: fmt.Sprintf("Agreement %s, version %d: %s pays %s for %s. %s", name, a.Version, s.Called(payer), s.Called(provider), linesText(s, shown.Lines), usedText(s, shown)),
	}
	for _, w := range shown.Warnings {
		out.Status, out.Sentence = w.Kind, out.Sentence+". "+warningClause(w)
	}
	addCorrected(s, out, a)
	s.Oracle().WaitingMeters(payer, provider, func(m oracle.Meter) bool {
		out.Related = append(out.Related, api.KindMeter+"/"+m.ID)
		if w := roomWait(s, m); len(out.Waits) == 0 && !waiting.IsRetired(m, s.Now()) {
			w.Sentence = fmt.Sprintf("has waiting units for %s, which %s", s.Amount(shown.Waiting), w.Sentence)
			addWait(out, ". It ", w)
		}
		return len(out.Related) < maxNamed
	})
	if len(out.Waits) == 0 && len(shown.Warnings) > 0 {
		out.Sentence += ". The admins can amend it: " + amend(payer, provider, " --until DATE")
	}
	addMissingClaim(s, out, a)
	if ofClaim {
		out.Sentence += ". This shows its claim: tallyvault claim show " + phrase.Quote(name+"/"+month)
	}
	return out, addSeries(s, out, a)
}

// addMissingClaim names the oldest month that has ended, and for which the provider has sent no claim.
func addMissingClaim(s state, out *api.Explanation, a oracle.Agreement) {
	if !slices.ContainsFunc(a.Lines, func(l oracle.Line) bool { return claim.IsMonthly(s.View, l.Market) }) {
		return
	}
	examined := 0
	missing := waiting.MissingClaims(s.View, claim.MonthOf(s.Now())-1, func(m oracle.Meter) bool {
		examined++
		return m.Payer == a.Payer && m.Provider == a.Provider
	})
	s.OweRows(examined)
	for _, n := range missing {
		out.Sentence += fmt.Sprintf(". %s has sent no claim for %s yet: %s", s.Called(a.Provider), n.Month, waiting.SubmitCommand(n.Month))
	}
}

// amend returns the command that changes the ceiling of an agreement, with further flags.
func amend(payer, provider, flags string) string {
	return "tallyvault agreement set --payer " + phrase.Quote(payer) + " --provider " + phrase.Quote(provider) + " --ceiling AMOUNT" + flags + " --post"
}

func linesText(s state, lines []api.AgreementLine) string {
	var parts []string
	for _, l := range lines {
		end := "without an end"
		if l.Until != 0 {
			end = "until " + query.TimeText(l.Until)
		}
		parts = append(parts, fmt.Sprintf("%s at %s from %s %s", l.Market, linePrice(s, l), query.TimeText(l.From), end))
	}
	return strings.Join(parts, "; ")
}

func usedText(s state, a api.Agreement) string {
	if a.Ceiling == "" {
		return s.Amount(a.Used) + " are used, and there is no ceiling"
	}
	return fmt.Sprintf("%s of the ceiling of %s are used, and %s remain", s.Amount(a.Used), s.Sum(a.Ceiling), s.Sum(a.Remaining))
}

// addAgreements adds the agreements of a provider or payer to her explanation, with their warnings.
func addAgreements(s state, out *api.Explanation, own func(oracle.Agreement) bool) {
	examined, named := 0, 0
	s.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		if examined++; !own(a) {
			return true
		}
		shown := waiting.Agreement(s.View, a)
		named, examined = named+1, examined+int(shown.WaitingMeters)
		out.Related = append(out.Related, api.KindAgreement+"/"+shown.Name())
		for _, w := range shown.Warnings {
			out.Sentence += ". Agreement " + shown.Name() + ": " + warningClause(w)
		}
		return named < maxNamed
	})
	s.OweRows(examined)
}

// roomWait returns what the waiting units of a meter need. Its sentence has the units as its subject.
func roomWait(s state, m oracle.Meter) api.Wait {
	a, _ := s.Oracle().Agreement(m.Payer, m.Provider)
	switch {
	case waiting.IsRetired(m, s.Now()):
		return api.Wait{For: api.WaitCeiling, Who: adminsOf(s), Do: "move its end: " + meterSet(m.ID, "--until TIME"), Sentence: "cannot be credited while the meter is retired"}
	case waiting.Fits(a, m):
		return api.Wait{
			For: api.WaitReading, Who: []string{api.KindProvider + "/" + m.Provider}, Do: "send a reading; its register need not have grown",
			Sentence: "are credited with the meter's next reading, as far as the ceiling has room",
		}
	}
	w := api.Wait{For: api.WaitCeiling, Who: adminsOf(s), Do: "raise the ceiling: " + amend(m.Payer, m.Provider, "")}
	w.Sentence = fmt.Sprintf("are no debt, and are credited with a reading after %s %s", s.enoughAdmins(), w.Do)
	return w
}

// addWaitingUnits adds to an explanation the units of a meter that wait for room below a ceiling, if there are any.
func addWaitingUnits(s state, out *api.Explanation, m oracle.Meter) {
	if m.Waiting == 0 {
		return
	}
	if waiting.IsMoved(m) {
		out.Sentence += ". Meter " + m.ID + " was moved, so its " + unitsOf(s, m, m.Waiting) + " above the ceiling are never paid"
		return
	}
	w := roomWait(s, m)
	w.Object = api.KindAgreement + "/" + m.Payer + "/" + m.Provider
	w.Sentence = fmt.Sprintf("has %s for %s that did not fit below the ceiling of its agreement; they %s", unitsOf(s, m, m.Waiting), s.Amount(m.WaitingGross.String()), w.Sentence)
	out.Runbook = cmp.Or(out.Runbook, agreementsRunbook)
	addWait(out, ". Meter "+m.ID+" now ", w)
}

// addCut adds to an explanation the units that an agreement took out of a settlement, if it took any.
func addCut(s state, out *api.Explanation, market string, number uint64, meter string) error {
	cut, _, err := query.CutOf(s.State, market, number)
	if cut == nil {
		return err
	}
	m, _ := s.Oracle().Meter(meter)
	name, ceiling := m.Payer+"/"+m.Provider, "its ceiling"
	if a, _ := s.Oracle().Agreement(m.Payer, m.Provider); s.reader.ReadsAgreement(s.View, a) {
		out.Related, ceiling = append(out.Related, api.KindAgreement+"/"+name), "its ceiling of "+s.Amount(cut.Ceiling)
	}
	var parts []string
	waited, lost := "were above "+ceiling+" and had to wait", "were above "+ceiling+" and are lost, since the meter was exchanged"
	for _, part := range waiting.CutParts(cut, "lie outside its dates and are never paid", waited, lost) {
		parts = append(parts, unitsOf(s, m, uint64(part.Units))+" "+part.Words)
	}
	out.Sentence += fmt.Sprintf(". Agreement %s cut the settlement: %s", name, strings.Join(parts, "; "))
	if out.Runbook = cmp.Or(out.Runbook, agreementsRunbook); cut.Waiting > 0 {
		addWaitingUnits(s, out, m)
	}
	return nil
}

func warningClause(w api.AgreementWarning) string { return sentence.Unfinished(w.Sentence) }
