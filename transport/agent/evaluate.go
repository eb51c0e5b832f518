package agent

import (
	"cmp"
	"fmt"
	"time"
)

// Reading is a reading to be evaluated.
type Reading struct {
	Market, Meter string
	Register
	AcceptedAt   int64     // time of its acceptance in unix ms; 0 if unknown
	Base         *Register // the meter's base; nil if there is none or it is unknown
	BaseExcluded uint64    // the meter's excluded total at its base
	BaseRefunded uint64    // units by which disputes or a ceiling lowered the base
	Facts        Facts
	Unknown      bool // the node's list of meters lacks the meter
}

// Evaluator applies a policy to readings and keeps the history that its limits
// need. It is not safe for concurrent use.
type Evaluator struct {
	policy     Policy
	references map[string]*Series
	neighbours map[string]*neighbours // references that are made from readings, by name
	histories  map[meterKey]*meterHistory
	scaled     map[scaleKey]scaledRule
	current    evaluation // its memory serves one reading after the other
}

type meterKey struct{ market, meter string }

// NewEvaluator returns an evaluator for a valid policy. The map holds the reference
// series by name; missing ones count as unreadable.
func NewEvaluator(p Policy, references map[string]*Series) *Evaluator {
	p.Default = cmp.Or(p.Default, Abstain)
	return &Evaluator{
		policy: p, references: references, neighbours: newNeighbours(p),
		histories: map[meterKey]*meterHistory{}, scaled: map[scaleKey]scaledRule{},
	}
}

// Decide evaluates a reading and records the vote. The readings of one meter come
// in order of measuring. A late one is compared with the readings measured before
// it.
func (e *Evaluator) Decide(c Reading) Verdict {
	v := e.Evaluate(c)
	e.Record(c, v)
	return v
}

// Evaluate returns the verdict on a reading and records nothing.
func (e *Evaluator) Evaluate(c Reading) Verdict {
	s := e.newEvaluation(c)
	var v Verdict
	switch {
	case c.Unknown:
		v = Verdict{Vote: Abstain, Reason: UnknownMeter, Explanation: "the meter is not registered"}
		if e.policy.RejectUnknownMeters {
			v.Vote = Reject
		}
	case s.rule == 0:
		v = Verdict{Vote: e.policy.Default, Reason: NoRule, Explanation: "no rule matches the meter"}
	case s.unitError != nil:
		v = Verdict{Vote: Abstain, Reason: WrongUnit, Rule: s.rule, Explanation: s.unitError.Error()}
	default:
		v = s.verdict()
	}
	v.Words = v.Explanation
	return v
}

// Record adds a reading and its verdict to the history, for comparisons with later
// ones.
func (e *Evaluator) Record(c Reading, v Verdict) {
	s := e.newEvaluation(c)
	if len(s.samples) == 0 {
		e.histories[meterKey{c.Market, c.Meter}] = s.meterHistory
	}
	if s.limits == nil {
		return // without a rule there are no comparisons
	}
	s.sample.accepted, s.sample.doubtful, s.sample.total = v.Vote == Accept, v.Doubtful, v.Excluded
	if s.neighbours != nil && v.Vote == Accept {
		s.mark()
	}
	if v.Reason == Repeated && v.Vote == Reject && s.repeatsExactly(&s.sample) && s.limits.RepeatedDeltas.Hold {
		s.heldSince = max(s.heldSince, c.MeasuredAt)
	}
	s.remember()
	s.forget()
}

// evaluation is one reading with everything that its limits need.
type evaluation struct {
	Reading
	*meterHistory
	scaledRule
	series     *Series     // of the rule's reference
	neighbours *neighbours // used instead of series
	base       base
	hasBase    bool
	before     samples // the readings that were measured earlier
	sample     sample  // the reading itself

	walk    walk  // up to the reading
	earlier *link // the last accepted register; nil for a meter's first one
}

// base is the register at which a walk begins.
type base struct {
	Register
	excluded, refunded uint64
}

// shown returns the register that the meter had, before disputes or a ceiling lowered the base.
func (b base) shown() uint64 { return plus(b.Value, b.refunded) }

// newEvaluation begins an evaluation, which ends the one before.
func (e *Evaluator) newEvaluation(c Reading) *evaluation {
	history := e.histories[meterKey{c.Market, c.Meter}]
	if history == nil {
		_, number := e.policy.RuleFor(c.Market, c.Meter)
		history = &meterHistory{rule: number}
	}
	s := &e.current
	*s = evaluation{Reading: c, meterHistory: history, scaledRule: e.ruleInSteps(history.rule, c.Facts)}
	if s.limits == nil {
		return s
	}
	if ref := s.limits.Reference; ref != nil {
		s.series, s.neighbours = e.references[ref.Series], e.neighbours[ref.Series]
	}
	s.before = s.samples.upTo(c.MeasuredAt - 1)
	s.base, s.hasBase = s.findBase()
	s.sample = sample{Register: c.Register, acceptedAt: cmp.Or(c.AcceptedAt, c.MeasuredAt)}
	s.follow(&s.sample, s.before)
	return s
}

// findBase returns the committee's base. For a caller that states neither a base nor an expiry, no
// reading expires, so the last accepted one is the base.
func (s *evaluation) findBase() (_ base, found bool) {
	if s.Base != nil && s.Base.MeasuredAt < s.MeasuredAt {
		return base{*s.Base, s.BaseExcluded, s.BaseRefunded}, true
	}
	if s.Facts.ExpiryMs > 0 {
		return base{}, false
	}
	for i := len(s.before) - 1; i >= 0; i-- {
		if p := &s.before[i]; p.accepted {
			return base{Register: p.Register, excluded: p.total}, true
		}
	}
	return base{}, false
}

// verdict walks to the reading, and returns the vote with the excluded total.
func (s *evaluation) verdict() Verdict {
	s.walk = s.advance(s.walkHistory(), &s.sample, s.before)
	last := s.walk.last
	if last != nil && last.accepted.MeasuredAt < s.MeasuredAt {
		s.earlier = last.accepted
	}
	v := s.decide()
	v.Rule, v.Observed, v.Doubtful = s.rule, s.walk.observed, s.walk.doubt != nil
	if s.earlier == nil {
		return v
	}
	v.Earlier, v.EarlierExcluded = new(s.earlier.Register), s.earlier.total
	v.Excluded, v.Cause = last.totalAt(s.Value), s.cause(last)
	if v.Doubtful {
		v.Excluded = s.earlier.totalAt(s.Value)
		return v
	}
	v.Jump = minus(v.Excluded, s.earlier.total)
	if v.Stated = last.excess != nil || v.Excluded > s.BaseExcluded; v.Stated {
		v.Cause = cmp.Or(v.Cause, s.limits.Exclude, causeRate)
	}
	if v.Vote == Accept && v.Jump > 0 {
		v.Reason, v.Value, v.Limit = Excluded, last.excess.Value, last.excess.Limit
		v.Explanation = fmt.Sprintf("%s; %d new units do not count, %d in all", last.excess.Explanation, v.Jump, v.Excluded)
	}
	return v
}

// cause returns the reason code of the newest exclusion since the base, or "".
func (s *evaluation) cause(l *link) string {
	if l.excess == nil {
		return ""
	}
	return cmp.Or(s.limits.Exclude, exclusionCauses[l.excess.Reason], causeRate)
}

// decide applies the limits in order. The first one that is exceeded decides.
func (s *evaluation) decide() Verdict {
	if v := cmp.Or(s.registerRange(s.Value), s.staleness(&s.sample), s.walk.doubt); v != nil {
		return *v
	}
	switch {
	case s.earlier == nil:
		return Verdict{Vote: Accept, Reason: FirstRegister, Explanation: "the meter's first register is within its limits"}
	case s.Value < s.walk.last.Value:
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register decreased, which the rule allows"}
	case s.limits.Exclude != "":
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register has no new units"}
	case s.claimsAgain() && s.held() == nil:
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register is repeated, for units that wait or were refunded"}
	}
	if v := cmp.Or(s.held(), s.standstill(), s.repeats(), s.outlier(), s.walk.delay); v != nil {
		return *v
	}
	if v := s.compareNeighbours(); v != nil {
		return *v
	}
	return Verdict{Vote: Accept, Reason: Plausible, Explanation: "within all limits"}
}

// claimsAgain reports whether the reading repeats the register of a base that was lowered. A provider does that to claim
// units that waited for room below a ceiling, also when the meter has stopped.
func (s *evaluation) claimsAgain() bool {
	return s.base.refunded > 0 && s.Value == s.base.shown()
}

// registerRange checks a register by itself.
func (s *evaluation) registerRange(value uint64) *Verdict {
	if least := s.limits.MinRegister; least != nil && value < uint64(*least) {
		return exceeded(Reject, BelowMinRegister, decimal(value), decimal(uint64(*least)), "register %d is below the minimum of %d", value, *least)
	}
	if most := s.limits.MaxRegister; most != nil && value > uint64(*most) {
		return exceeded(Reject, AboveMaxRegister, decimal(value), decimal(uint64(*most)), "register %d is above the maximum of %d", value, *most)
	}
	return nil
}

func (s *evaluation) staleness(p *sample) *Verdict {
	age, limit := time.Duration(p.acceptedAt-p.MeasuredAt)*time.Millisecond, time.Duration(s.limits.MaxStaleness)
	if limit == 0 || age <= limit {
		return nil
	}
	return exceeded(Reject, TooOld, age.String(), limit.String(), "measured %s before its acceptance; the limit is %s", age, limit)
}
