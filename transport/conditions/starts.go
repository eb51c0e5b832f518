package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/meterstart"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	lowStartRunbook = "energy-stalled.md#a-start-is-too-low"
	setStartRunbook = "energy-stalled.md#the-first-readings-expired"
)

// lowStarts finds meters whose first reading is far above their start, for as long as somebody can keep the money.
func (s *Sight) lowStarts() []Finding {
	list := newShortlist("meter", byPayer)
	add := func(m oracle.Meter, f Finding) {
		if f.Sentence != "" && !claim.IsClaimed(s.View, m) {
			list.add(m.ID, m, func() Finding { return f })
		}
	}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if m.Fresh && m.HasBase && m.BaseMeasuredAt == m.CountsFrom {
			add(m, s.unpaidAboveStart(m))
		}
		return true
	})
	s.eachUnreleased(func(set oracle.Settlement, ends uint64) {
		if m, _ := s.Oracle().Meter(set.Meter); set.FromMeasuredAt == m.CountsFrom {
			add(m, s.heldAboveStart(m, set, ends))
		}
	})
	return list.findings()
}

// unpaidAboveStart describes a meter whose readings do not count yet, so that its start can still be corrected.
func (s *Sight) unpaidAboveStart(m oracle.Meter) Finding {
	closed, _ := s.uncredited(m)
	if len(closed) == 0 {
		return Finding{}
	}
	r := closed[0]
	if r.Register-min(r.Register, m.BaseRegister) <= meterstart.UsualRise(m.Capacity, m.IntervalMs, r.MeasuredAt-m.CountsFrom) {
		return Finding{}
	}
	return Finding{
		Sentence: fmt.Sprintf("Meter %s shows %s, far above its start of %s. If the start is wrong, correct it before a later reading is paid for the difference.",
			m.ID, waiting.Units(s.View, m, r.Register), waiting.Units(s.View, m, m.BaseRegister)),
		Advice: &Advice{Actor: admins, Command: waiting.StartCommand(m.ID), Runbook: setStartRunbook},
	}
}

// heldAboveStart describes the first settlement or span of a meter, unless somebody has disputed it.
func (s *Sight) heldAboveStart(m oracle.Meter, set oracle.Settlement, ends uint64) Finding {
	if set.Number == 0 {
		set.FromRegister, set.ToMeasuredAt, set.Count = m.Span.FromRegister, m.BaseMeasuredAt, uint64(m.Span.Readings)
		rise := m.BaseRegister - min(m.BaseRegister, set.FromRegister)
		set.Delta = rise - min(rise, set.ExcludedAfter-set.ExcludedBefore)
	}
	// The state has only the sum of the readings, so those after the first are taken to be as large as they can be.
	later := min(set.Delta, oracle.MostUnits(m.Capacity, int64(set.Count-1)*m.IntervalMs, set.ToMeasuredAt-set.FromMeasuredAt))
	isUsual := set.Delta-later <= meterstart.UsualRise(m.Capacity, m.IntervalMs, set.ToMeasuredAt-set.FromMeasuredAt)
	if isUsual || set.Rest().Gross != set.Gross || set.FoundOwed > 0 {
		return Finding{}
	}
	var held disputable
	held.add(set, set.Gross, ends)
	f := Finding{Sentence: fmt.Sprintf("Meter %s was credited %s for %s with only %s since its start of %s. If the start is wrong, dispute %s.",
		m.ID, waiting.Units(s.View, m, set.Delta), s.amount(set.Gross), phrase.Count(set.Count, "reading"),
		waiting.Units(s.View, m, set.FromRegister), s.deadline(held))}
	if set.Number > 0 {
		command := advice.Command("dispute open", fsm.NumberKey(set.Market, set.Number)).With("owed", "NUMBER").With("reason", "not_owed")
		f.Advice = &Advice{Actor: waiting.PayerOrAdmins, Command: command.String(), Runbook: lowStartRunbook}
	}
	return f
}
