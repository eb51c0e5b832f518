package conditions

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// stalledMeters finds meters whose readings get no decision although the oracles' agents run.
func (s *Sight) stalledMeters() []Finding {
	return s.eachMeter(func(m oracle.Meter) (Finding, bool) {
		if m.Pending == 0 && m.Uncredited == 0 || claim.IsClaimed(s.View, m) {
			return Finding{}, false
		}
		if text := s.stalledReading(m); text != "" {
			return Finding{Sentence: text}, true
		}
		// The votes are gone once a reading has expired, but the stall goes on.
		_, raised := s.memory.found[rowObject{api.MeterStalled, m.ID}]
		b, _ := s.backlog(m)
		disagree := b.Obstacle == waiting.Disagreement
		goesOn := raised && (disagree || b.Obstacle == waiting.Expired)
		stalls := goesOn || disagree && b.Readings > 1
		if !stalls || s.hasEnded(m) {
			return Finding{}, false
		}
		return Finding{Sentence: b.Text() + "."}, true
	})
}

// hasWaited reports whether an open reading has used a quarter of its time.
func (s *Sight) hasWaited(r oracle.Reading) bool {
	return s.Height() >= r.AcceptedHeight+max((r.ExpiresHeight-r.AcceptedHeight)/stalledQuarter, 1)
}

// stalledReading describes the first open reading of a meter if its votes hold the meter up, and returns "" otherwise.
func (s *Sight) stalledReading(m oracle.Meter) string {
	head, open := waiting.FirstOpen(s.View, m.ID)
	if !open || !s.hasWaited(head) {
		return ""
	}
	cause := s.stallCause(head)
	if cause == "" {
		return ""
	}
	text := fmt.Sprintf("Meter %s stalls at reading %s: %s.", m.ID, fsm.NumberKey(m.Market, head.Number), cause)
	newest, _ := s.Oracle().NewestReadingOfMeter(m.ID)
	if o, _ := s.Oracle().Outlook(m.ID, newest.Register, newest.MeasuredAt); o.Units > 0 {
		text += " " + waiting.Worth(s.View, m, o) + " wait."
	}
	return text + " The reading expires at " + waiting.Date(waiting.TimeOf(s.View, head.ExpiresHeight)) + "."
}

// stallCause explains the votes on an open reading. It returns "" if oracles are merely absent.
func (s *Sight) stallCause(r oracle.Reading) string {
	var accepting, rejecting, abstaining []string
	electorate, _ := s.Oracle().Electorate(r.Market, r.Electorate)
	for i, member := range electorate.Members {
		record, _ := s.Oracle().OracleRecord(r.Market, member.Oracle)
		switch bit := uint64(1) << i; {
		case r.Accept&bit != 0:
			accepting = append(accepting, member.Oracle)
		case r.Reject&bit != 0:
			rejecting = append(rejecting, member.Oracle)
		case record.Highest > r.Number:
			abstaining = append(abstaining, member.Oracle)
		}
	}
	switch {
	case r.State == oracle.ReadingAccepted && len(r.Exclusions) == 0:
		return "" // it closes with the next log entry
	case r.State == oracle.ReadingAccepted:
		return phrase.List(accepting, "and") + " disagree on the units to exclude"
	case len(abstaining) > 0:
		return phrase.List(abstaining, "and") + " voted on later readings, but not on this one; " +
			"the likely cause is a missing reference"
	case len(accepting) > 0 && len(rejecting) > 0:
		return "the oracles disagree, as " + phrase.List(accepting, "and") + " accepted it, and " +
			phrase.List(rejecting, "and") + " rejected it"
	}
	return ""
}
