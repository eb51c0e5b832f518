package agent

import (
	"cmp"
	"maps"
	"slices"
)

// DryRun evaluates past readings, and counts the votes and the units that would be paid. It sends nothing.
type DryRun struct {
	evaluator *Evaluator
	meters    map[string]*dryMeter // by market and meter
}

// dryMeter is a meter of a committee whose oracles all use the policy.
type dryMeter struct {
	MeterCount
	base     *Register
	excluded uint64 // total at the base
	retired  uint64 // excluded units of exchanged devices
}

// MeterCount summarizes how a policy would have voted on the readings of one meter.
type MeterCount struct {
	Market   string         `json:"market"`
	Meter    string         `json:"meter"`
	Rule     int            `json:"rule"` // 0: no rule matches
	Readings int            `json:"readings"`
	Accept   int            `json:"accept"`
	Reject   int            `json:"reject"`
	Abstain  int            `json:"abstain"`
	Excluded uint64         `json:"excluded"` // register units that would not count in the end
	Reasons  map[Reason]int `json:"reasons"`

	Paid     uint64 `json:"paid"`    // register units that would be credited
	Waiting  uint64 `json:"waiting"` // register units that only a later reading could credit
	Unit     string `json:"unit"`    // of the market
	Decimals uint8  `json:"decimals"`

	// Differences from the committee's decisions, where those are known.
	WouldReject int `json:"closed_though_rejected"` // although the committee accepted the reading
	WouldAccept int `json:"refused_though_accepted"`

	FirstMeasuredAt  int64  `json:"first_reject_measured_at,omitempty"`
	FirstExplanation string `json:"first_reject,omitempty"`

	// Deprecated: use FirstExplanation.
	FirstWords string `json:"-"`
}

// Outcome is the committee's decision on a reading.
type Outcome int

// The outcomes. Readings that are open, superseded or from a file have none.
const (
	OutcomeUnknown Outcome = iota
	OutcomeAccepted
	OutcomeRejected
)

// NewDryRun returns a dry run of a valid policy with its reference series.
func NewDryRun(p Policy, references map[string]*Series) *DryRun {
	return &DryRun{evaluator: NewEvaluator(p, references), meters: map[string]*dryMeter{}}
}

// PastReading is a reading with the committee's decision on it.
type PastReading struct {
	Reading
	Outcome Outcome
}

// Run evaluates readings in order of measuring and counts the votes.
func (d *DryRun) Run(past []PastReading) {
	past = slices.Clone(past)
	slices.SortStableFunc(past, func(a, b PastReading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	next := 0
	for _, r := range past {
		// An agent waits for its neighbours' readings.
		for ; next < len(past) && past[next].MeasuredAt <= r.MeasuredAt+longestWait.Milliseconds(); next++ {
			d.evaluator.Observe(past[next].Reading)
		}
		d.Add(r.Reading, r.Outcome)
	}
}

// Add evaluates a reading and counts the vote. The readings of a meter must come in
// order of measuring. The base follows the policy's own votes, so that of the reading matters only at
// first, and after an exchange of the device.
func (d *DryRun) Add(c Reading, fate Outcome) Verdict {
	key := c.Market + "/" + c.Meter
	m := d.meters[key]
	if m == nil {
		_, rule := d.evaluator.policy.RuleFor(c.Market, c.Meter)
		m = &dryMeter{MeterCount: MeterCount{Market: c.Market, Meter: c.Meter, Rule: rule, Reasons: map[Reason]int{}}}
		m.Unit, m.Decimals = c.Facts.scale()
		d.meters[key] = m
	}
	if c.Base != nil && (m.base == nil || d.exchanged(m, *c.Base)) {
		m.base, m.excluded, m.retired = &Register{plus(c.Base.Value, c.BaseRefunded), c.Base.MeasuredAt}, 0, m.Excluded
	}
	c.Base, c.BaseExcluded, c.BaseRefunded = m.base, m.excluded, 0
	v := d.evaluator.Decide(c)
	m.credit(c, v)
	m.add(c, v, fate)
	return v
}

// exchanged reports whether a newer base of the committee belongs to another device: it has fallen, or is no reading.
func (d *DryRun) exchanged(m *dryMeter, base Register) bool {
	if base.MeasuredAt <= m.base.MeasuredAt || m.Rule == 0 {
		return false
	}
	return base.Value < minus(m.base.Value, m.excluded) || !d.evaluator.histories[meterKey{m.Market, m.Meter}].samples.has(base)
}

// credit moves the base to a reading that the committee would credit.
func (m *dryMeter) credit(c Reading, v Verdict) {
	if m.base == nil {
		if v.Vote == Accept {
			m.base = &c.Register
		}
		return
	}
	counted, before := minus(c.Value, v.Excluded), minus(m.base.Value, m.excluded)
	elapsed := c.MeasuredAt - m.base.MeasuredAt
	if counted < before || elapsed <= 0 {
		return
	}
	m.Excluded, m.Waiting = m.retired+v.Excluded, counted-before
	if v.Vote == Accept && m.Waiting <= c.Facts.mostUnits(min(elapsed, cmp.Or(c.Facts.MaxGapMs, elapsed))) {
		m.Paid, m.Waiting = m.Paid+m.Waiting, 0
		m.base, m.excluded = &c.Register, v.Excluded
	}
}

// add counts a vote.
func (count *MeterCount) add(c Reading, v Verdict, fate Outcome) {
	count.Readings++
	count.Reasons[v.Reason]++
	switch v.Vote {
	case Accept:
		count.Accept++
		if fate == OutcomeRejected {
			count.WouldAccept++
		}
	case Reject:
		count.Reject++
		if fate == OutcomeAccepted {
			count.WouldReject++
		}
		if count.FirstExplanation == "" {
			count.FirstMeasuredAt, count.FirstExplanation, count.FirstWords = c.MeasuredAt, v.Explanation, v.Explanation
		}
	case Abstain:
		count.Abstain++
	}
}

// Counts returns the summaries of all meters by market and meter.
func (d *DryRun) Counts() []MeterCount {
	var out []MeterCount
	for _, key := range slices.Sorted(maps.Keys(d.meters)) {
		out = append(out, d.meters[key].MeterCount)
	}
	slices.SortStableFunc(out, func(a, b MeterCount) int { return cmp.Compare(a.Market, b.Market) })
	return out
}
