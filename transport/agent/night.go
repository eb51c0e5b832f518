package agent

import "math"

func (r *Rule) hasNight() bool { return r.Night != nil || r.Dark != nil }

// nightLimit returns the rule's limit for a period that lies in its night, with the reason for
// exceeding it. The reason is empty by day.
func (s *evaluation) nightLimit(from, to int64) (most uint64, reason Reason) {
	from, to = from-s.Facts.SkewMs, to+s.Facts.SkewMs
	most = math.MaxUint64
	if n := s.limits.Night; n != nil && n.hours().covers(from, to) {
		most, reason = uint64(n.MaxDelta), AtNight
	}
	if d := s.limits.Dark; d != nil && uint64(d.MaxDelta) < most && s.limits.Site.highest(from, to) < hundredths(d.SunBelow) {
		most, reason = uint64(d.MaxDelta), InTheDark
	}
	return most, reason
}

// confirmationMs is the length of the history that can confirm a night.
const confirmationMs = 14 * hourMs

// confirmsNight reports whether the meter's own history shows that a moment is in its night: the
// register stood still a day earlier and has moved since, or it moved about twelve hours earlier. Otherwise
// the rule may have the wrong place or time zone, and must not exclude anything.
func (p profile) confirmsNight(at int64) bool {
	p = p.before(at)
	ago := func(hours int64) int64 { return at - hours*hourMs }
	if p.stood(ago(26), ago(22)) && p.growth(ago(16), ago(8)) > 0 {
		return true
	}
	return p.rose(at-confirmationMs, ago(13)) && p.rose(ago(11), ago(10)) && !p.inLongDay(at)
}

// inLongDay reports whether a moment is in the evening or the morning of a summer day, whose two ends are more
// than twelve hours apart. Unlike a stuck meter, such a plant rests for some hours.
func (p profile) inLongDay(at int64) bool {
	const halfDay, shortNight = 6 * hourMs, 3 * hourMs
	if !p.risesHourly(at-halfDay-hourMs, at-hourMs) && !p.risesHourly(at-dayMs, at-dayMs+halfDay) {
		return false
	}
	for start := at - dayMs; start+shortNight < at; start += hourMs {
		if p.stood(start, start+shortNight) {
			return true
		}
	}
	return false
}

// nightTime returns how much of the last day of a period was confirmed night, and the limit of that night.
func (s *evaluation) nightTime(from, to int64) (ms int64, most uint64) {
	if !s.limits.hasNight() {
		return 0, 0
	}
	for start := max(from, to-dayMs); start < to; start += quarterMs {
		end := min(start+quarterMs, to)
		if limit, reason := s.nightLimit(start, end); reason != "" && s.profile.confirmsNight(end) {
			ms, most = ms+end-start, limit
		}
	}
	return ms, most
}

// frozenTime returns the part of the standstill before a step in which the plant may have delivered
// units that the register did not show.
//
// A plant that rests from dusk to dawn must not save up its capacity. So a rest counts only for the hours
// in which the register moved on the day before, or as one hour at dawn, for devices that update hourly.
func (s *evaluation) frozenTime(st step) int64 {
	began, ended := st.since, st.from.MeasuredAt
	_, stepAtNight := s.nightLimit(ended, st.to.MeasuredAt)
	var night int64
	if stepAtNight == "" || s.profile.confirmsNight(st.to.MeasuredAt) {
		night, _ = s.nightTime(began, ended)
	}
	light := ended - began - night
	mayRest := night > 0 || s.limits.hasNight() && s.profile.faded(began)
	if !mayRest || s.hadToMove(began, ended) {
		return light
	}
	counting := s.movingTime(began-dayMs+hourMs, ended-dayMs) // dusk differs from day to day
	dawn := stepAtNight == "" && !s.profile.stood(ended-dayMs, st.to.MeasuredAt-dayMs+quarterMs)
	if dawn {
		counting = max(counting, hourMs)
	}
	return min(light, counting)
}

// faded reports whether the output had almost ended before a moment, as at dusk: the last half hour has
// less than a fiftieth of the last eight hours. A device that freezes stops abruptly.
func (p profile) faded(at int64) bool {
	return p.growth(at-hourMs/2, at) < p.growth(at-8*hourMs, at)/50
}

// hadToMove reports whether a period touches the hours in which a plant delivers.
func (s *evaluation) hadToMove(from, to int64) bool {
	if to-from >= dayMs {
		return true
	}
	for start := from; start < to; start += quarterMs {
		if s.atMidday(start, min(start+quarterMs, to)) {
			return true
		}
	}
	return false
}

// atMidday reports whether a period lies in the hours of stale_run, or without those, opposite the night.
func (s *evaluation) atMidday(from, to int64) bool {
	if run := s.limits.StaleRun; run != nil && (run.Between != nil || run.SunAbove != nil) {
		return run.counts(s.limits.Site, from, to)
	}
	_, night := s.nightLimit(from+dayMs/2, to+dayMs/2)
	return night != ""
}

// movingTime returns for how long the register was seen to rise by day between two moments.
func (s *evaluation) movingTime(from, to int64) (ms int64) {
	const longestStep = 2 * hourMs // a longer one does not show when the register rose
	seen := s.profile.between(from, to)
	for i := 1; i < len(seen); i++ {
		start, end := seen[i-1].MeasuredAt, seen[i].MeasuredAt
		if seen[i].Value <= seen[i-1].Value || end-start > longestStep {
			continue
		}
		if _, night := s.nightLimit(start, end); night == "" {
			ms += end - start
		}
	}
	return ms
}
