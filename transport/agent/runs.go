package agent

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// run is a series of steps at the same rate, up to a reading. It is measured in rates and time, because
// clocks jitter, and an agent misses the readings that the others decide first.
type run struct {
	began       int64  // time of measuring before its first step
	spacing     int64  // its shortest step in ms
	least, most uint64 // its rates; see fineRate
	steps       int32
	even        int32 // its last steps that all took exactly the shortest time
	atNight     bool  // one of its steps exceeded the limit of a confirmed night
}

// fineRate returns a rate in units per thousand hours, which is exact enough for single units.
func fineRate(units uint64, ms int64) uint64 { return share(units, 1000*hourMs, ms) }

// withoutJitter returns the whole minutes that a time is close to, or else the time.
func withoutJitter(ms int64) int64 {
	whole := (ms + minuteMs/2) / minuteMs * minuteMs
	if max(ms-whole, whole-ms) > ms/20 {
		return ms
	}
	return whole
}

// continueRun returns the run that ends with the step from the last sample to a register. Runs include
// rejected readings: a third repetition is one even if the second was rejected.
func (s *evaluation) continueRun(before samples, to Register) run {
	limit, last := s.limits.RepeatedDeltas, before.last()
	if limit == nil || to.Value <= last.Value {
		return run{}
	}
	growth, ms := to.Value-last.Value, to.MeasuredAt-last.MeasuredAt
	atNight, _ := s.nightLimit(last.MeasuredAt, to.MeasuredAt)

	// A stuck device repeats either its power or its increase, so the step may have either rate.
	exact, nominal := fineRate(growth, ms), fineRate(growth, withoutJitter(ms))
	alone := run{
		began: last.MeasuredAt, spacing: ms, least: max(exact, nominal), most: min(exact, nominal), steps: 1, even: 1,
		atNight: growth > atNight && s.profile.confirmsNight(to.MeasuredAt),
	}
	if last.run.steps == 0 {
		return alone
	}
	joined, tolerance := last.run.join(alone), uint64(limit.Tolerance)
	if s.limits.hasNight() && !limit.Hold { // a run then stops no sound meter
		noise := share(growth, joined.spacing, ms) / 200
		rounding := min(growth/4, s.resolution(step{from: last.Register, to: to, before: before}))
		tolerance = max(tolerance, noise, rounding)
	}
	if minus(joined.most, joined.least) > plus(fineRate(tolerance, joined.spacing), 1) {
		return alone
	}
	return joined
}

// join appends a run of one step.
func (r run) join(next run) run {
	switch {
	case next.spacing == r.spacing:
		r.even++
	case next.spacing < r.spacing:
		r.spacing, r.even = next.spacing, 1
	default:
		r.even = 0
	}
	r.least, r.most = min(r.least, next.least), max(r.most, next.most)
	r.atNight = r.atNight || next.atNight
	r.steps++
	return r
}

// repeatsExactly reports whether a sample ends too many equal steps of exactly the same time.
func (s *evaluation) repeatsExactly(p *sample) bool {
	limit := s.limits.RepeatedDeltas
	return limit != nil && int(p.run.even) >= limit.Readings
}

// repetition returns the verdict for a sample that ends too long a run, or nil. Only a night can prove
// a run false. Without one, a steady plant would wait for ever, so its steps must repeat exactly.
func (s *evaluation) repetition(p *sample) *Verdict {
	if p.run.steps < shortestRepeat || !s.limits.hasNight() && !s.repeatsExactly(p) {
		return nil
	}
	limit, spacing := s.limits.RepeatedDeltas, withoutJitter(p.run.spacing)
	readings := max(int64(p.run.steps), (p.MeasuredAt-p.run.began+spacing/2)/spacing)
	if readings < int64(limit.Readings) {
		return nil
	}
	value := fmt.Sprintf("%d readings of about %d in %s each", readings, share(p.run.least, spacing, 1000*hourMs), phrase.Duration(spacing))
	return exceeded(cmp.Or(limit.Vote, Reject), Repeated, value, fmt.Sprintf("%d readings", limit.Readings),
		"the meter repeated itself: %s; the rule allows fewer than %d", value, limit.Readings)
}

// repeats delays the units of a run until it ends, or until it reaches the night and the walk excludes them.
func (s *evaluation) repeats() *Verdict {
	if s.sample.run.atNight {
		return nil
	}
	return s.repetition(&s.sample)
}

// held rejects readings that would credit the time of a rejected run, until the
// committee's base is behind that run.
func (s *evaluation) held() *Verdict {
	at := s.heldSince
	if at == 0 || s.MeasuredAt < at || s.Base != nil && s.Base.MeasuredAt >= at {
		return nil
	}
	return exceeded(Reject, Held, moment(s.earlier.MeasuredAt), moment(at),
		"the meter is held since it repeated itself at %s; if its register is correct, remove hold from the policy", moment(at))
}

// stillReadings returns the length of the standstill after the step from a sample to a register.
// Readings outside the configured hours neither continue nor end one.
func (s *evaluation) stillReadings(last *sample, to Register) int32 {
	switch limit := s.limits.StaleRun; {
	case limit == nil:
		return 0
	case !limit.counts(s.limits.Site, last.MeasuredAt, to.MeasuredAt):
		return last.still
	case to.Value >= last.Value && to.Value-last.Value <= uint64(limit.MaxDelta):
		return last.still + 1
	}
	return 0
}

// counts reports whether a register must move between two moments.
func (r StaleRun) counts(site *Site, from, to int64) bool {
	switch {
	case r.Between != nil:
		return r.Between.covers(from, to)
	case r.SunAbove != nil:
		return site.lowest(from, to) > hundredths(*r.SunAbove)
	}
	return true
}

func (r StaleRun) when() string {
	switch {
	case r.Between != nil:
		return " from " + r.Between.String()
	case r.SunAbove != nil:
		return " with the sun above " + degrees(hundredths(*r.SunAbove))
	}
	return ""
}

// standstill rejects a reading that continues too long a standstill.
func (s *evaluation) standstill() *Verdict {
	limit, still := s.limits.StaleRun, s.sample.still
	if limit == nil || int(still) < limit.Readings || still == s.before.last().still {
		return nil
	}
	return exceeded(cmp.Or(limit.Vote, Reject), Stale, fmt.Sprintf("%d readings", still), fmt.Sprintf("%d readings", limit.Readings),
		"the register has not moved for %d readings%s; the rule allows fewer than %d", still, limit.when(), limit.Readings)
}
