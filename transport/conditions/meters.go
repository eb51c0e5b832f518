package conditions

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// missing is the number of expected readings without which a meter is silent.
const missing = 4

// metersNotCounting finds meters that send readings which credit nothing, or not all of their units.
func (s *Sight) metersNotCounting() []Finding {
	first := s.memory.meters == nil
	if first {
		s.memory.meters = map[string]meterHistory{}
	}
	return s.eachMeter(func(m oracle.Meter) (Finding, bool) {
		lost := s.memory.meter(m, s.undisputedLoss(m), s.Now(), first).lost
		if m.Uncredited == 0 && lost == 0 {
			return Finding{}, false
		}
		if s.hasEnded(m) || claim.IsClaimed(s.View, m) {
			return Finding{}, false
		}
		f := s.notCounting(m, lost)
		// A silent meter has its own condition. But a meter whose readings are imported late is always silent, and only
		// the admins can record its new device.
		if s.missingReadings(m) >= missing && f.Advice.Actor != admins {
			return Finding{}, false
		}
		return f, f.Sentence != ""
	})
}

// notCounting describes a meter's backlog, or the units that its last credited reading lost.
func (s *Sight) notCounting(m oracle.Meter, lost uint64) Finding {
	f := Finding{Since: m.BaseMeasuredAt, Advice: &Advice{
		Actor: waiting.Provider, Command: advice.Command("explain", "meter/"+m.ID).String(),
		Runbook: "energy-stalled.md#a-meter-sends-and-nothing-counts",
	}}
	b, read := s.backlog(m)
	switch {
	case b.IsOverdue() && b.Obstacle == waiting.Fell:
		f.Sentence = b.Text() + ". Was the meter replaced? Ask an admin to record it."
		f.Advice = &Advice{Actor: admins, Command: waiting.ExchangeCommand(m.ID), Runbook: "register.md#exchange-a-meter"}
	case b.IsOverdue():
		f.Sentence = b.Text() + "."
	case !read && m.Uncredited >= waiting.BacklogReadings && waiting.IsLongAfterBase(m, s.Now()):
		f.Sentence = fmt.Sprintf("Meter %s sends, but its last %s credited nothing.", m.ID, phrase.Count(m.Uncredited, "reading"))
	case lost > 0:
		f.Sentence = fmt.Sprintf("Meter %s sends more than the oracles believe: they excluded %s of its latest readings, which are not paid.",
			m.ID, waiting.Units(s.View, m, lost))
	}
	return f
}

// backlog returns the backlog of a meter, and whether it reflects the meter's newest readings.
func (s *Sight) backlog(m oracle.Meter) (b waiting.Backlog, read bool) {
	closed, read := s.uncredited(m)
	return waiting.BacklogOf(s.View, m, closed), read
}

// uncredited returns a meter's last rejected or expired readings, the newest first, and whether they are up to date.
func (s *Sight) uncredited(m oracle.Meter) (closed []waiting.Uncredited, read bool) {
	if m.Uncredited == 0 {
		return nil, true
	}
	return s.memory.uncredited.get(m.ID, version{m.BaseMeasuredAt, m.Uncredited}, func() []waiting.Uncredited {
		switch {
		case s.Uncredited != nil:
			return waiting.UncreditedOf(s.Uncredited(m.ID, waiting.BacklogReadings)...)
		case s.Rejected != nil:
			last, _ := s.Rejected(m.ID)
			return slices.Repeat(waiting.UncreditedOf(last), int(min(m.Uncredited, waiting.BacklogReadings)))
		}
		return nil
	})
}

// silentMeters finds meters whose readings have stopped.
func (s *Sight) silentMeters() []Finding {
	return s.eachMeter(func(m oracle.Meter) (Finding, bool) {
		last := s.lastSent(m)
		if owner, _ := s.Oracle().Provider(m.Provider); !owner.Active { // its readings are refused
			return Finding{}, false
		}
		if !m.HasBase || s.hasEnded(m) || s.missingReadings(m) < missing || cluster.TakenAway(m.IntervalMs, s.Now()-last) || claim.IsMonthly(s.View, m.Market) {
			return Finding{}, false
		}
		text := fmt.Sprintf("Meter %s has sent nothing since %s, and should every %s.", m.ID, waiting.Date(last), phrase.Duration(m.IntervalMs))
		if b, _ := s.backlog(m); b.Obstacle == waiting.CatchUp || b.Obstacle == waiting.Fell {
			text += " " + b.Text() + "."
		}
		return Finding{Since: last, Sentence: text}, true
	})
}

// hasEnded reports whether nobody expects further readings of a meter.
func (s *Sight) hasEnded(m oracle.Meter) bool {
	return waiting.IsRetired(m, s.Now()) || waiting.IsComplete(m)
}

// lastSent returns when a meter last sent a reading, whether or not it counted.
func (s *Sight) lastSent(m oracle.Meter) int64 {
	last := max(m.BaseMeasuredAt, s.memory.meters[m.ID].sentAt)
	if m.Pending > 0 {
		newest, _ := s.Oracle().NewestReadingOfMeter(m.ID)
		last = max(last, newest.MeasuredAt)
	}
	return last
}

// missingReadings returns how many readings a meter should have sent since its last one. Those that wait for
// prices do not count.
func (s *Sight) missingReadings(m oracle.Meter) int64 {
	row, _ := s.Oracle().Market(m.Market)
	return (s.sendableUntil(m.Market) - s.lastSent(m) - row.SkewMs) / m.IntervalMs
}

// eachMeter returns the findings of meters, limited for each provider.
func (s *Sight) eachMeter(find func(oracle.Meter) (Finding, bool)) []Finding {
	list := newShortlist("meter", byProvider)
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if f, bad := find(m); bad {
			list.add(m.ID, m, func() Finding { return f })
		}
		return true
	})
	return list.findings()
}
