package agent

import "github.com/tallyvault/tallyvault/fsm/phrase"

// link is a register on the way from the base to a reading. It never changes, so walks can share it.
type link struct {
	Register
	acceptedAt, since int64
	number            uint32

	total    uint64   // the meter's excluded total up to here
	excess   *Verdict // the limit behind the newest exclusion since the base, or nil
	repeated uint64   // counted units of a run that is too long; they are excluded if it reaches the night

	previous *link // nil for the first one
	accepted *link // the newest link up to this one that the agent accepted, or else the first one
}

// newLink returns the link of a sample that excludes nothing new. previous is nil for the first one.
func newLink(previous *link, p *sample) *link {
	l := &link{Register: p.Register, acceptedAt: p.acceptedAt, since: p.since, number: p.number, previous: previous}
	l.accepted = l
	if previous == nil {
		return l
	}
	l.total, l.excess = previous.totalAt(p.Value), previous.excess
	if !p.accepted {
		l.accepted = previous.accepted
	}
	return l
}

// counted returns the part of the register that counts.
func (l *link) counted() uint64 { return minus(l.Value, l.total) }

// totalAt returns the excluded total at another register. If the register falls, the total falls
// by as much, as in the committee's rules.
func (l *link) totalAt(register uint64) uint64 { return minus(l.total, minus(l.Value, register)) }

// rateSince returns the units per hour that count since an earlier link.
func (l *link) rateSince(earlier *link) uint64 {
	return perHour(minus(l.counted(), earlier.counted()), l.MeasuredAt-earlier.MeasuredAt)
}

// excludes reports whether the step to this link has false units.
func (l *link) excludes() bool { return l.previous != nil && l.total > l.previous.total }

// exclude adds units to the total of a new link.
func (l *link) exclude(units uint64, why *Verdict) {
	if units > 0 {
		l.total, l.excess = l.total+units, why
	}
}

// walk is the state after some readings since the base.
type walk struct {
	last *link // nil before the first register of a meter without a base

	// These fields describe the newest reading.
	fell     bool     // it is below last
	open     bool     // it could not be assessed, so last is an earlier one
	doubt    *Verdict // its register may be false; the next reading shows whether it stays
	delay    *Verdict // another reason not to accept it yet
	observed *uint64  // its register according to the reference
}

// cachedWalk saves repeating the walk for each reading of a backlog.
type cachedWalk struct {
	walk
	inputs walkInputs
	until  int64 // time of measuring of its newest reading
}

// walkInputs are all that a walk depends on, besides the samples and the rule.
type walkInputs struct {
	base    base
	hasBase bool
	facts   Facts
	series  *Series
	from    int64 // time of measuring of its first reading
}

// walkHistory walks from the base through the recorded readings before this one.
func (s *evaluation) walkHistory() walk {
	next := s.firstWalked()
	if next == len(s.before) {
		s.walked = nil
		return walk{last: s.baseLink()}
	}
	inputs := walkInputs{s.base, s.hasBase, s.Facts, s.series, s.before[next].MeasuredAt}
	if c := s.walked; c != nil && c.inputs == inputs && c.until < s.MeasuredAt {
		next = s.before.after(c.until)
	} else {
		s.walked = &cachedWalk{walk: walk{last: s.baseLink()}, inputs: inputs}
	}
	for ; next < len(s.before); next++ {
		p := &s.before[next]
		s.walked.walk, s.walked.until = s.advance(s.walked.walk, p, s.before[:next]), p.MeasuredAt
	}
	return s.walked.walk
}

// firstWalked returns the index of the first sample of the walk.
func (s *evaluation) firstWalked() int {
	if !s.hasBase { // an expired reading cannot become the baseline
		return s.before.acceptedFrom(s.sample.acceptedAt - s.Facts.expiry())
	}
	return s.firstRemembered(s.before)
}

// baseLink returns the link of the base, or nil. Refunded and waiting units were assessed before, so
// they are no growth. Only a verifier's finding covers them again.
func (s *evaluation) baseLink() *link {
	if !s.hasBase {
		return nil
	}
	p := sample{Register: s.base.Register}
	if s.limits.Exclude == "" {
		p.Value = s.base.shown()
	}
	known := s.samples.upTo(p.MeasuredAt)
	if !known.has(p.Register) { // the agent has missed it, or it is no reading
		s.follow(&p, known.upTo(p.MeasuredAt-1))
	} else {
		p.since = known.last().since
	}
	if last := known.last(); last != nil {
		p.number = last.number
	}
	l := newLink(nil, &p)
	l.total = s.base.excluded
	return l
}

// advance continues a walk with a sample. before are the samples that were measured earlier.
func (s *evaluation) advance(w walk, p *sample, before samples) walk {
	switch {
	case s.registerRange(p.Value) != nil:
		return walk{last: w.last, open: true}
	case w.last == nil && s.staleness(p) != nil:
		return walk{open: true}
	case w.last == nil:
		return walk{last: newLink(nil, p)}
	case p.Value < w.last.Value:
		return s.fall(w, p, before)
	}
	return s.rise(w.last, p, before)
}

// fall continues a walk with a register below its last one.
func (s *evaluation) fall(w walk, p *sample, before samples) walk {
	last, above := w.last, w.last // above is the oldest link that is higher
	for above.previous != nil && above.previous.Value > p.Value {
		above = above.previous
	}
	if from := above.previous; from != nil && s.maybeSpike(above) {
		// A spike has gone. If a later reading confirmed it, the committee may exclude it, and the
		// vote must state the total without it.
		resumed := *from
		if above != last {
			resumed.excess = last.excess
		}
		return s.rise(&resumed, p, before)
	}
	switch {
	case s.hasBase && last.previous == nil && p.Value >= s.base.Value: // it only lacks refunded units
		next := newLink(last, p)
		next.total = last.total
		return walk{last: next}
	case w.fell && last.Value-p.Value <= last.total: // it has lost excluded units for good
		return walk{last: newLink(last, p)}
	case s.limits.AllowDecrease:
		return walk{last: last, fell: true}
	}
	return walk{last: last, fell: true, doubt: exceeded(Reject, Decrease, decimal(p.Value), decimal(last.Value),
		"register %d is below the earlier register of %d", p.Value, last.Value)}
}

// maybeSpike reports whether the step to a link was false, fast or at night. A fall after any other step is
// more likely the false register itself.
func (s *evaluation) maybeSpike(l *link) bool {
	_, night := s.nightLimit(l.previous.MeasuredAt, l.MeasuredAt)
	return l.excludes() || s.fast(l.previous.Register, l.Register) || night != ""
}

// rise continues a walk from a link to a register that is not below it, and excludes the false units.
func (s *evaluation) rise(last *link, p *sample, before samples) walk {
	st := step{from: last.Register, to: p.Register, since: last.since, before: before}
	st.readings = max(1, minus(uint64(p.number), uint64(last.number)))
	next := newLink(last, p)
	if finding := s.limits.Exclude; finding != "" {
		next.exclude(st.growth(), &Verdict{Explanation: "the rule excludes the meter (" + finding + ")"})
		return walk{last: next}
	}
	a := s.assess(st)
	if a.open {
		return walk{last: last, open: true, delay: a.delay, observed: a.observed}
	}
	w := walk{last: next, delay: a.delay, observed: a.observed}
	next.exclude(st.growth()-a.units, a.excess)
	stuck := s.excludeRun(next, p, before)
	s.cutToGap(next)
	if a.excess == nil {
		return w
	}
	if stuck || last.excludes() || s.endsWithExcess(before) {
		w.observed = nil // the total states the difference, and the committee would reject it again
	} else {
		w.doubt = a.excess
	}
	return w
}

// assess applies the physical limits and the reference to a step.
func (s *evaluation) assess(st step) assessment {
	a := s.physical(st)
	if s.limits.Reference == nil || s.neighbours != nil {
		return a
	}
	return s.compareSeries(st, a)
}

// endsWithExcess reports whether the last step of some samples has false units. It may lie before the base.
func (s *evaluation) endsWithExcess(all samples) bool {
	n := len(all)
	if n < 2 || all[n-1].Value < all[n-2].Value {
		return false
	}
	from, to := &all[n-2], &all[n-1]
	return s.assess(step{from: from.Register, to: to.Register, since: from.since, readings: 1, before: all[:n-1]}).excess != nil
}

// excludeRun adds up the units of a run that is too long. Once it has reached the night, the meter is
// stuck, and they are excluded.
func (s *evaluation) excludeRun(next *link, p *sample, before samples) (stuck bool) {
	why := s.repetition(p)
	if why == nil {
		return false
	}
	last := next.previous
	units := last.repeated + min(next.counted()-last.counted(), p.Value-before.last().Value)
	if !p.run.atNight {
		next.repeated = units
		return false
	}
	next.exclude(units, why)
	return true
}

// cutToGap excludes the units that the committee would never credit, because a capacity counts only
// for the market's longest gap. Without that, the meter would never count again.
//
// The readings of a backlog are credited one after the other, so only each step must fit. While the
// base is stuck, the sum since the base must fit, and is cut once per expiry.
func (s *evaluation) cutToGap(next *link) {
	from := next.previous.counted()
	if s.retriesStuckBase(next) {
		from = min(from, minus(s.base.shown(), s.base.excluded))
	}
	growth, most := minus(next.counted(), from), s.Facts.mostUnits(s.Facts.MaxGapMs)
	if s.Facts.MaxGapMs == 0 || growth <= most {
		return
	}
	next.repeated = minus(next.repeated, growth-most)
	next.exclude(growth-most, exceeded(Reject, AboveRate, decimal(growth), decimal(most),
		"%d units wait, but the capacity counts only for the market's longest gap of %s, which allows %d",
		growth, phrase.Duration(s.Facts.MaxGapMs), most))
}

// retriesStuckBase reports whether the first reading after the base has expired, and a link is the
// first of a new period of that length.
func (s *evaluation) retriesStuckBase(l *link) bool {
	first, expiry := s.firstAfterBase(), s.Facts.expiry()
	if !s.hasBase || first >= len(s.before) {
		return false
	}
	return l.acceptedAt > s.before[first].acceptedAt+expiry && l.acceptedAt/expiry != l.previous.acceptedAt/expiry
}
