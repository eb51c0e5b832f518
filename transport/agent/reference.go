package agent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// Source is a file or a server with the registers of independent meters, or a pattern of other
// meters of the market.
type Source struct {
	Comment  string   `json:"comment,omitempty" doc:"remark for people"`
	File     string   `json:"file,omitempty" doc:"path; a relative path starts at the policy's directory"`
	URL      string   `json:"url,omitempty" doc:"used instead of file; an https URL, or an http URL of this machine"`
	Meters   string   `json:"meters,omitempty" doc:"used instead of file: a pattern of meters of the market. The series of a meter is then the median growth of the others, each in proportion to its registered capacity"`
	Format   string   `json:"format,omitempty" enum:"csv,json" doc:"csv (when absent): a header with meter, measured_at and register; json: a list of objects with these members. Times are RFC 3339 with an offset, or unix milliseconds"`
	Timeout  Duration `json:"timeout,omitempty" doc:"longest time in which a request may receive nothing (10s when absent)"`
	Refresh  Duration `json:"refresh,omitempty" doc:"time between two reads (5m when absent)"`
	MaxAge   Duration `json:"max_age,omitempty" doc:"how long the last successful read stays valid while new ones fail (24h when absent)"`
	MaxBytes int64    `json:"max_bytes,omitempty" minimum:"1" maximum:"268435456" doc:"greatest accepted size in bytes (16777216 when absent)"`
	Unit     string   `json:"unit,omitempty" doc:"unit of the registers of a file or URL, like Wh or kWh; they may then have decimals. When absent, they are whole steps of each meter's register, and a series that is far from a meter's scale excludes nothing"`
}

// Reference limits the difference between a reading and an independent series.
type Reference struct {
	Series       string     `json:"series" doc:"name of one of the policy's references"`
	Meter        string     `json:"meter,omitempty" doc:"name of the meter in the series (the meter's id when absent)"`
	ScalePPM     api.Uint64 `json:"scale_ppm,omitempty" pattern:"^(0|[1-9][0-9]*)$" doc:"factor for the increase of the series in millionths, for a plant of another size; it applies in addition to the unit of the series (1000000 when absent)"`
	Tolerance    api.Uint64 `json:"tolerance" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest difference between the two increases"`
	TolerancePPM api.Uint64 `json:"tolerance_ppm,omitempty" pattern:"^(0|[1-9][0-9]*)$" doc:"additional tolerance, in millionths of the increase of the series"`
	Over         Duration   `json:"over,omitempty" doc:"the tolerance also applies to the sum of about this period before the reading, as far as the agent has the history; this reveals small but lasting differences"`
	MaxGap       Duration   `json:"max_gap,omitempty" doc:"longest time between two registers of the series over which it is interpolated (1h when absent)"`
	Missing      Vote       `json:"missing,omitempty" enum:"abstain,accept,reject" doc:"vote when the series cannot be read or has no data for the time (abstain when absent)"`
	Wait         Duration   `json:"wait,omitempty" doc:"how long after the reading's acceptance to wait for the series before that vote (0s when absent)"`
	Report       bool       `json:"report,omitempty" doc:"report the register computed from the series in the attestation, for the committee's median; not for a shortfall, nor for a surplus that the vote excludes"`
}

const (
	defaultGap = time.Hour
	wholePPM   = 1_000_000
)

func (r *Reference) gap() time.Duration { return cmp.Or(time.Duration(r.MaxGap), defaultGap) }

// scale converts units of the series to those of a plant of the meter's size.
func (r *Reference) scale(n uint64) uint64 {
	return fraction(n, cmp.Or(uint64(r.ScalePPM), wholePPM), wholePPM)
}

// tolerance returns the allowed difference from a growth of the series.
func (r *Reference) tolerance(expected uint64) uint64 {
	return plus(fraction(expected, uint64(r.TolerancePPM), wholePPM), uint64(r.Tolerance))
}

// differs returns the verdict for a growth that is too far from the expected one.
func (r *Reference) differs(growth uint64, elapsed int64, expected, tolerance uint64) *Verdict {
	value := added(growth, elapsed)
	return exceeded(Reject, OffReference, value, fmt.Sprintf("%d ± %d", expected, tolerance),
		"%s differs by %d from the %d of reference %s; the limit is %d", value, distance(growth, expected), expected, r.Series, tolerance)
}

// noReference returns the verdict for a reading whose reference has no data.
func (s *evaluation) noReference(why string) *Verdict {
	ref := s.limits.Reference
	v := &Verdict{Vote: cmp.Or(ref.Missing, Abstain), Reason: NoReference, Explanation: "reference " + ref.Series + " " + why}
	if ref.Wait > 0 {
		v.Until = s.AcceptedAt + time.Duration(ref.Wait).Milliseconds()
	}
	return v
}

// compareSeries corrects the assessment of a step by an independent series. A surplus beyond the
// tolerance does not count. A shortfall is accepted, since it costs the payer nothing.
func (s *evaluation) compareSeries(st step, a assessment) assessment {
	ref, growth := s.limits.Reference, st.growth()
	expected, why := s.seriesGrowth(st.from.MeasuredAt, st.to.MeasuredAt)
	if why != "" {
		a.delay, a.open = cmp.Or(a.delay, s.noReference(why)), ref.Missing != Accept
		return a
	}
	tolerance := ref.tolerance(expected)
	if growth > expected && s.toleranceUsedUp(st.to) {
		tolerance = 0
	}
	var offScale *Verdict
	if distance(growth, expected) > tolerance && growth > 0 {
		offScale = s.offScale(st, expected)
	}
	if offScale != nil && offScale.Vote == Reject && growth > expected {
		a.delay, a.open = offScale, true
		return a
	}
	if growth > plus(expected, tolerance) {
		expected = min(growth, max(expected, s.withArrears(st)))
	}
	if ref.Report && expected <= plus(growth, tolerance) { // the committee would reject a shortfall
		a.observed = new(plus(st.from.Value, expected))
	}
	surplus := minus(growth, plus(expected, tolerance))
	switch {
	case a.excess != nil:
		a.units = min(expected, a.most)
	case surplus == 0:
		if offScale != nil && offScale.Vote == Accept {
			a.delay = cmp.Or(a.delay, offScale)
		}
	case offScale != nil || !s.provesSurplus(st, surplus):
		a.delay, a.open = ref.differs(growth, st.elapsed(), expected, tolerance), true
	default:
		a.units, a.excess = expected, ref.differs(growth, st.elapsed(), expected, tolerance)
	}
	return a
}

// provesSurplus reports whether a surplus is more than an error of the interpolation. Only the first
// reading after each register of the series can show that, and not while the series stands still: it may be frozen.
func (s *evaluation) provesSurplus(st step, surplus uint64) bool {
	now := st.to.MeasuredAt
	left, right, _ := s.series.around(s.seriesMeter(), now)
	before := st.from.MeasuredAt
	if last := st.before.last(); last != nil {
		before = max(before, last.MeasuredAt)
	}
	if moved, why := s.seriesGrowth(before, now); before >= left.MeasuredAt || moved == 0 && why == "" {
		return false
	}
	stillToCome, _ := s.seriesGrowth(now, right.MeasuredAt)
	return surplus > min(stillToCome, unitsAt(s.ratePerHour(), now-left.MeasuredAt))
}

// withArrears returns the growth of the series in a step, plus the units by which the meter fell behind it
// during its standstill or in the day before.
func (s *evaluation) withArrears(st step) uint64 {
	var most uint64
	lowest := st.from.Value
	day := s.profile.from(min(st.since, st.from.MeasuredAt-dayMs)).before(st.from.MeasuredAt + 1)
	for i, p := range slices.Backward(day) {
		if p.Value > lowest {
			continue // a spike, or another device
		}
		lowest = p.Value
		after := p.MeasuredAt - quarterMs
		if i > 0 {
			after = day[i-1].MeasuredAt
		}
		if measured, _, _ := s.series.around(s.seriesMeter(), p.MeasuredAt); measured.MeasuredAt <= after {
			continue // the error of the interpolation would count as arrears
		}
		expected, _ := s.seriesGrowth(p.MeasuredAt, st.to.MeasuredAt)
		most = max(most, minus(expected, st.from.Value-p.Value))
	}
	return most
}

// toleranceUsedUp reports whether the meter exceeded the series by more than the tolerance in the period
// of over that ends at a register.
func (s *evaluation) toleranceUsedUp(to Register) bool {
	ref := s.limits.Reference
	period := s.profile.between(to.MeasuredAt-time.Duration(ref.Over).Milliseconds(), to.MeasuredAt-1)
	if len(period) == 0 {
		return false
	}
	expected, why := s.seriesGrowth(period[0].MeasuredAt, to.MeasuredAt)
	return why == "" && minus(to.Value, period[0].Value) > plus(expected, ref.tolerance(expected))
}

func (s *evaluation) seriesMeter() string { return cmp.Or(s.limits.Reference.Meter, s.Meter) }

// seriesGrowth returns the units that the series added between two moments, or the reason why that is unknown.
func (s *evaluation) seriesGrowth(from, to int64) (units uint64, why string) {
	if s.series == nil {
		return 0, "cannot be read"
	}
	ref, meter := s.limits.Reference, s.seriesMeter()
	first, ok := s.series.at(meter, from, ref.gap())
	if !ok {
		return 0, "has no data for " + meter + " at " + moment(from)
	}
	last, ok := s.series.at(meter, to, ref.gap())
	if !ok {
		return 0, "has no data for " + meter + " at " + moment(to)
	}
	// Scaling the difference instead would round each step down.
	return minus(s.inMeterSteps(last), s.inMeterSteps(first)), ""
}
