package explain

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

func explainMeter(s state, name string) (*api.Explanation, error) {
	m, known := s.Oracle().Meter(name)
	if !known || !s.reader.ReadsMeter(s.View, name) {
		return nil, query.Missing(oracle.KindMeter, name)
	}
	shown := query.MeterOf(s.State, m)
	out := &api.Explanation{Status: "idle", Meter: &shown, Related: []string{api.KindProvider + "/" + m.Provider}}
	out.Sentence = fmt.Sprintf("Meter %s of provider %s, paid by %s in market %s, %s", name, s.Called(m.Provider), s.Called(m.Payer), m.Market, standing(s, m))
	if m.Span.Readings > 0 {
		out.Waits = append(out.Waits, spanWait(s, m))
	}
	switch head, open := waiting.FirstOpen(s.View, m.ID); {
	case open:
		explainHead(s, m, head, out)
	case waiting.IsRetired(m, s.Now()):
		out.Status = "retired"
		out.Sentence += " and is retired" + unsettled(s, m)
	case waiting.IsComplete(m):
		out.Status = "complete"
		out.Sentence += " and has reached its highest register" + unsettled(s, m)
	case isUnpriced(s, m):
		out.Status = "unpriced"
		out.Sentence += unsettled(s, m)
	default:
		awaitReading(s, m, out)
	}
	if err := addBacklog(s, m, out); err != nil {
		return nil, err
	}
	if !waiting.IsRetired(m, s.Now()) && !waiting.IsComplete(m) {
		addPriceWait(s, out, m.Market)
	}
	if err := addRecentGaps(s, out, m); err != nil {
		return nil, err
	}
	out.Sentence += limitsText(s, m)
	addWaitingUnits(s, out, m)
	if number, owed := oldestReceivable(s, m); owed {
		return out, addMoney(s, out, m.Market, number)
	}
	return out, nil
}

// addBacklog adds why the newest readings of a meter credited nothing. It suggests no exchange
// for a meter with waiting units, which a rebase would forfeit, unless the register fell.
func addBacklog(s state, m oracle.Meter, out *api.Explanation) error {
	closed, err := query.RejectedOf(s.State, m.ID, int(min(m.Uncredited, waiting.BacklogReadings)))
	if err != nil {
		return err
	}
	b := waiting.BacklogOf(s.View, m, waiting.UncreditedOf(closed...))
	head, open := waiting.FirstOpen(s.View, m.ID)
	claimed := claim.IsClaimed(s.View, m)
	switch {
	case b.Readings > 0 && !claimed:
		out.Sentence += ". " + b.Text()
		if b.Obstacle == waiting.Fell {
			suggestExchange(out, m.ID)
		}
	case open && m.HasBase && head.Register < m.BaseRegister:
		out.Sentence += ". The register of reading " + fsm.NumberKey(head.Market, head.Number) + " is lower than the last one that counts"
		suggestExchange(out, m.ID)
	case out.Status == "overdue" && !claimed && m.Waiting == 0:
		suggestExchange(out, m.ID)
	}
	return nil
}

// limitsText describes the readings that a meter refuses because of its end or its highest register.
func limitsText(s state, m oracle.Meter) string {
	var limits []string
	if m.Until != 0 {
		limits = append(limits, "that are measured after "+query.TimeText(m.Until))
	}
	if m.Highest != 0 {
		limits = append(limits, "with a register above "+unitsOf(s, m, m.Highest))
	}
	if len(limits) == 0 {
		return ""
	}
	return ". It accepts no readings " + strings.Join(limits, " or ") + "; the admins can change that with tallyvault meter set"
}

// meterSet returns the command that changes a meter.
func meterSet(meter, flags string) string {
	return "tallyvault meter set --meter " + phrase.Quote(meter) + " " + flags + " --post"
}

// oldestReceivable returns the first settlement of a meter that its payer could not pay yet.
func oldestReceivable(s state, m oracle.Meter) (number uint64, owed bool) {
	examined := 0
	s.Receivables(m.Payer, func(market string, n uint64) bool {
		examined++
		set, _ := s.Oracle().Settlement(market, n)
		number, owed = n, set.Meter == m.ID
		return !owed
	})
	s.OweRows(examined)
	return number, owed
}

// isUnpriced reports whether a meter's readings stopped with the prices of its market, and not before.
func isUnpriced(s state, m oracle.Meter) bool {
	return waiting.AwaitsPrices(s.View, m) && (!m.HasBase || s.Oracle().Series(m.Market).Awaits(m.BaseMeasuredAt+2*m.IntervalMs))
}

// awaitReading completes the explanation of a meter without open readings.
func awaitReading(s state, m oracle.Meter, out *api.Explanation) {
	w := api.Wait{For: api.WaitReading, Who: out.Related, Do: "send a reading"}
	if month, missing := waiting.MissingMonth(s.View, m); missing && claim.IsClaimed(s.View, m) {
		out.Status = "overdue"
		w.Do = "send the claim"
		w.Sentence = fmt.Sprintf("is waiting for the claim of %s for %s: %s", s.Called(m.Provider), month, waiting.SubmitCommand(month))
		addWait(out, " and ", w)
		out.Sentence += unsettled(s, m)
		return
	}
	w.Sentence = fmt.Sprintf("is waiting for a reading from %s", s.Called(m.Provider))
	if m.HasBase {
		if late := s.Now() - m.BaseMeasuredAt - m.IntervalMs; late > 0 {
			out.Status = "overdue"
			w.Sentence += fmt.Sprintf(", expected %s ago", phrase.Duration(late))
		} else {
			w.Sentence += fmt.Sprintf(", expected in %s", phrase.Duration(-late))
		}
	}
	addWait(out, " and ", w)
	out.Sentence += unsettled(s, m)
}

// standing describes up to where a meter is settled.
func standing(s state, m oracle.Meter) string {
	settled := m.BaseRegister
	switch {
	case !m.HasBase:
		return "has no baseline yet (its first reading sets it and credits nothing)"
	case m.Span.Readings > 0:
		settled = m.Span.FromRegister
	}
	return "is settled up to register " + unitsOf(s, m, settled)
}

// unsettled describes the credited readings of a meter and its excluded units, if there are any.
func unsettled(s state, m oracle.Meter) string {
	text := ""
	if sp := m.Span; sp.Readings > 0 {
		text = fmt.Sprintf(". It has %s up to register %s for %s%s, settled %s, or at once with tallyvault settle %s",
			phrase.Count(uint64(sp.Readings), "credited reading"), unitsOf(s, m, m.BaseRegister), s.Amount(sp.Gross.String()),
			meanText(s, m.Market, m.BaseMeasuredAt, sp.UnitPrice), s.inBlocks(sp.Settles), phrase.Quote(m.ID))
	}
	if m.Excluded > 0 {
		text += fmt.Sprintf(". Of its register, %s do not count, as oracles excluded them", unitsOf(s, m, m.Excluded))
	}
	return text
}

// unitsOf writes register units of a meter in the unit of its market.
func unitsOf(s state, m oracle.Meter, n uint64) string {
	return waiting.Units(s.View, m, n)
}

// explainHead completes the explanation of a meter with open readings, of which head was measured
// first.
func explainHead(s state, m oracle.Meter, head oracle.Reading, out *api.Explanation) {
	out.Status = "open"
	name := fsm.NumberKey(head.Market, head.Number)
	object := api.KindReading + "/" + name
	out.Related = append(out.Related, object)
	inner := explainLive(s, head)
	for _, w := range inner.Waits {
		w.Object = object
		out.Waits = append(out.Waits, w)
	}
	out.Sentence += fmt.Sprintf(" and has %s: %s", phrase.Count(uint64(m.Pending), "open reading"), inner.Sentence)
	out.Sentence += unsettled(s, m)
}

// exchangeRunbook is the page about meters whose register starts anew.
const exchangeRunbook = "runbooks/register.md#exchange-a-meter"

// suggestExchange adds to an explanation the way out for a register that fell. All later
// readings of the meter would be rejected.
func suggestExchange(out *api.Explanation, meter string) {
	out.Sentence += ". If the device was exchanged or its register rolled over, the admins start the register anew: " + waiting.ExchangeCommand(meter)
	out.Runbook = exchangeRunbook
}
