package agent

import (
	"fmt"

	"github.com/tallyvault/tallyvault/internal/unit"
)

// farFactor separates a difference from a mistaken unit. Units differ by powers of ten, and beyond this factor
// a ratio is nearer to ten than to one.
const farFactor = 3

// unitPower returns n if one unit of a source is 10^n steps of a register. It is zero for a source without a unit.
func (s Source) unitPower(market string, decimals uint8) (int, error) {
	if s.Unit == "" {
		return 0, nil
	}
	size, fits := unit.Power(s.Unit, market)
	if !fits {
		return 0, fmt.Errorf("the unit %.64q of its reference does not fit a market that counts %s; correct the unit", s.Unit, market)
	}
	return size + int(decimals), nil
}

// places returns the decimal places that are kept of a register: millionths of the unit, and of a kWh at most.
func (s Source) places() int {
	const millionths = 6
	if s.Unit == "" {
		return 0
	}
	size, _ := unit.Power(s.Unit, unit.KWh)
	return millionths + max(size, 0)
}

// inMeterSteps converts a register of the series.
func (s *evaluation) inMeterSteps(register uint64) uint64 {
	power := s.seriesPower - s.series.places
	for ; power > 0; power-- {
		register = atMost(register, 10)
	}
	for ; power < 0; power++ {
		register /= 10
	}
	return s.limits.Reference.scale(register)
}

// scaleEvidence divides the growth of a series by its ratio to the meter's growth in the same time.
type scaleEvidence struct{ smaller, near, larger uint64 }

func (e *scaleEvidence) add(meter, series uint64) {
	switch {
	case meter > atMost(series, farFactor):
		e.smaller = plus(e.smaller, series)
	case series > atMost(meter, farFactor):
		e.larger = plus(e.larger, series)
	default:
		e.near = plus(e.near, series)
	}
}

// scaleEvidence compares the meter with its series in a step and in the day before. Only the growth of the series
// has weight, so a jump of the meter hardly counts. A standstill of either counts together with its catch-up.
func (s *evaluation) scaleEvidence(st step) (e scaleEvidence) {
	registers := s.profile.from(st.from.MeasuredAt - dayMs).before(st.to.MeasuredAt)
	start := st.from
	if registers.reaches(start.MeasuredAt) {
		start = registers[0]
	}
	compareUpTo := func(end Register) {
		expected, why := s.seriesGrowth(start.MeasuredAt, end.MeasuredAt)
		switch {
		case why != "" || end.Value < start.Value:
			start = end
		case expected > 0 && end.Value > start.Value:
			e.add(end.Value-start.Value, expected)
			start = end
		}
	}
	for _, r := range registers {
		compareUpTo(r)
	}
	compareUpTo(st.to)
	if e == (scaleEvidence{}) { // the series has no data for the registers within the step
		start = st.from
		compareUpTo(st.to)
	}
	return e
}

// offScale returns a verdict if a series without a unit is mostly far from its meter, or else nil. It rejects
// if the series is too small. One that is too large shows a shortfall, which is accepted.
func (s *evaluation) offScale(st step, expected uint64) *Verdict {
	if s.seriesHasUnit {
		return nil
	}
	var vote Vote
	var size string
	switch e := s.scaleEvidence(st); {
	case e.near > plus(e.smaller, e.larger) || e == scaleEvidence{}:
		return nil
	case e.smaller >= e.larger:
		vote, size = Reject, "less"
	default:
		vote, size = Accept, "more"
	}
	return exceeded(vote, OffScale, st.String(), decimal(expected),
		"reference %s counts far %s than the meter (%d against %s) and states no unit, so it excludes nothing; set its unit in the policy, such as Wh",
		s.limits.Reference.Series, size, expected, st)
}
