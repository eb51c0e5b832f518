package agent

import (
	"cmp"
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
	neighbours map[string]*neighbours   // references that are made from readings, by name
	histories  map[string]*meterHistory // by market and meter
	current    evaluation               // its memory serves one reading after the other
}

// NewEvaluator returns an evaluator for a valid policy. The map holds the reference
// series by name; missing ones count as unreadable.
func NewEvaluator(p Policy, references map[string]*Series) *Evaluator {
	p.Default = cmp.Or(p.Default, Abstain)
	return &Evaluator{policy: p, references: references, neighbours: newNeighbours(p), histories: map[string]*meterHistory{}}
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
	if s.rule > 0 {
		s.compareWith(s.measure())
	}
	v := s.verdict()
	v.Words = v.Explanation
	return v
}

// Record adds a reading and its verdict to the history, for comparisons with later
// ones.
func (e *Evaluator) Record(c Reading, v Verdict) {
	s := e.newEvaluation(c)
	e.histories[c.Market+"/"+c.Meter] = s.meterHistory
	if s.rule == 0 {
		return // without a rule there are no comparisons
	}
	s.compareWith(energy{total: v.Excluded, cause: v.Cause, jump: v.Jump, stated: v.Stated, doubtful: v.Doubtful})
	p := s.describe()
	p.vote = v.Vote
	if s.earlier != nil && !s.evaluated(s.earlier.Register) {
		s.marks = nil // these may belong to another device, or have refunded units
	}
	s.add(p, s.limits.room())
	if ref := s.limits.Reference; ref != nil && ref.Over > 0 && v.Vote == Accept {
		s.mark(Register{p.counted(), p.MeasuredAt}, time.Duration(ref.Over).Milliseconds())
	}
	if v.Reason == Repeated && v.Vote == Reject && s.limits.RepeatedDeltas != nil && s.limits.RepeatedDeltas.Hold {
		s.heldSince = max(s.heldSince, c.MeasuredAt)
	}
}

// excludedAt returns the excluded total that the evaluator found at a reading's base.
func (e *Evaluator) excludedAt(c Reading) uint64 {
	if t := e.histories[c.Market+"/"+c.Meter]; t != nil && c.Base != nil {
		if i, found := t.find(c.Base.MeasuredAt); found {
			return t.readings[i].total
		}
	}
	return 0
}

// evaluation is one reading with everything that its limits need.
type evaluation struct {
	Reading
	*meterHistory
	energy
	policy     *Policy
	series     *Series      // of the rule's reference
	neighbours *neighbours  // used instead of series
	base       *pastReading // the meter's base, if it is before the reading
	moved      []movement   // the meter's last movements
	earlier    *pastReading // the last accepted register; nil for a meter's first one
	counted    uint64       // the part of the register that counts
	delta      uint64       // growth of that part since the earlier register, without refunded units
	elapsed    int64
}

// newEvaluation begins an evaluation, which ends the one before.
func (e *Evaluator) newEvaluation(c Reading) *evaluation {
	t := e.histories[c.Market+"/"+c.Meter]
	if t == nil {
		rule, number := e.policy.RuleFor(c.Market, c.Meter)
		t = &meterHistory{limits: rule, rule: number}
	}
	s := &e.current
	*s = evaluation{Reading: c, policy: &e.policy}
	if c.Base != nil && c.Base.MeasuredAt < c.MeasuredAt {
		s.base = &pastReading{Register: *c.Base, vote: Accept, total: c.BaseExcluded, refunded: c.BaseRefunded}
		t = t.adopt(s.base)
	}
	s.meterHistory, s.moved = t, t.movements(c.MeasuredAt, recent)
	if t.limits.Reference != nil {
		name := t.limits.Reference.Series
		s.series, s.neighbours = e.references[name], e.neighbours[name]
	}
	return s
}

// compareWith sets the part of the register that counts, and its growth since the last accepted
// register that is not above it.
func (s *evaluation) compareWith(e energy) {
	s.energy = e
	s.counted = s.Value - min(s.Value, e.total)
	s.earlier = nil
	for p := range s.plausible() {
		if p.vote == Accept && (s.earlier == nil || p.counted() <= s.counted) {
			s.earlier = p
		}
		if s.earlier != nil && s.earlier.counted() <= s.counted {
			break
		}
	}
	if s.earlier != nil {
		s.elapsed = s.MeasuredAt - s.earlier.MeasuredAt
		s.delta = s.earlier.growth(s.counted)
	}
}

// verdict applies the limits in order. The first one that is exceeded decides.
func (s *evaluation) verdict() Verdict {
	v := s.decide()
	if s.earlier != nil {
		earlier := s.earlier.Register // the history moves
		v.Earlier, v.EarlierExcluded = &earlier, s.earlier.total
	}
	v.Excluded, v.Cause, v.Jump, v.Stated, v.Doubtful = s.total, s.cause, s.jump, s.stated, s.doubtful
	if v.Vote == Accept && s.jump > 0 {
		v.Reason, v.Explanation = Excluded, s.describeJump()
	}
	if v.Rule = s.rule; v.Reason == UnknownMeter {
		v.Rule = 0
	}
	return v
}

func (s *evaluation) decide() Verdict {
	if s.Unknown {
		vote := Abstain
		if s.policy.RejectUnknownMeters {
			vote = Reject
		}
		return Verdict{Vote: vote, Reason: UnknownMeter, Explanation: "the meter is not registered"}
	}
	if s.rule == 0 {
		return Verdict{Vote: s.policy.Default, Reason: NoRule, Explanation: "no rule matches the meter"}
	}
	if v := cmp.Or(s.registerRange(), s.staleness(), s.exceeded); v != nil {
		return *v
	}
	switch {
	case s.earlier == nil:
		return Verdict{Vote: Accept, Reason: FirstRegister, Explanation: "the meter's first register is within its limits"}
	case s.Value < s.earlier.Value && s.limits.AllowDecrease:
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register decreased, which the rule allows"}
	case s.limits.Exclude != "":
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register has no new units"}
	case s.claimsAgain() && s.held() == nil:
		return Verdict{Vote: Accept, Reason: Plausible, Explanation: "the register is repeated, for units that wait or were refunded"}
	}
	for _, limit := range []func(*evaluation) *Verdict{(*evaluation).held, (*evaluation).standstill, (*evaluation).repeats, (*evaluation).outlier} {
		if v := limit(s); v != nil {
			return *v
		}
	}
	return s.compareReference()
}

// claimsAgain reports whether the reading repeats the register of a base that was lowered. A provider does that to claim
// units that waited for room below a ceiling, also when the meter has stopped.
func (s *evaluation) claimsAgain() bool {
	return s.base != nil && s.base.refunded > 0 && s.Value == s.base.shown()
}

// registerRange checks the register by itself.
func (s *evaluation) registerRange() *Verdict {
	if least := s.limits.MinRegister; least != nil && s.Value < uint64(*least) {
		return exceeded(Reject, BelowMinRegister, decimal(s.Value), decimal(uint64(*least)), "register %d is below the minimum of %d", s.Value, *least)
	}
	if most := s.limits.MaxRegister; most != nil && s.Value > uint64(*most) {
		return exceeded(Reject, AboveMaxRegister, decimal(s.Value), decimal(uint64(*most)), "register %d is above the maximum of %d", s.Value, *most)
	}
	return nil
}

func (s *evaluation) staleness() *Verdict {
	age, limit := time.Duration(s.AcceptedAt-s.MeasuredAt)*time.Millisecond, time.Duration(s.limits.MaxStaleness)
	if limit == 0 || s.AcceptedAt == 0 || age <= limit {
		return nil
	}
	return exceeded(Reject, TooOld, age.String(), limit.String(), "measured %s before its acceptance; the limit is %s", age, limit)
}
