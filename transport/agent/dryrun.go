package agent

import (
	"cmp"
	"maps"
	"slices"
)

// DryRun evaluates past readings and counts the votes. It sends nothing.
type DryRun struct {
	evaluator *Evaluator
	counts    map[string]*MeterCount // by market and meter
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
	return &DryRun{evaluator: NewEvaluator(p, references), counts: map[string]*MeterCount{}}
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
// order of measuring. The committee is assumed to have excluded the same units as the policy.
func (d *DryRun) Add(c Reading, fate Outcome) Verdict {
	c.BaseExcluded = d.evaluator.excludedAt(c)
	v := d.evaluator.Decide(c)
	key := c.Market + "/" + c.Meter
	count := d.counts[key]
	if count == nil {
		_, rule := d.evaluator.policy.RuleFor(c.Market, c.Meter)
		count = &MeterCount{Market: c.Market, Meter: c.Meter, Rule: rule, Reasons: map[Reason]int{}}
		d.counts[key] = count
	}
	count.Readings++
	count.Reasons[v.Reason]++
	if !v.Doubtful {
		count.Excluded = v.Excluded
	}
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
	return v
}

// Counts returns the summaries of all meters by market and meter.
func (d *DryRun) Counts() []MeterCount {
	var out []MeterCount
	for _, key := range slices.Sorted(maps.Keys(d.counts)) {
		out = append(out, *d.counts[key])
	}
	slices.SortStableFunc(out, func(a, b MeterCount) int { return cmp.Compare(a.Market, b.Market) })
	return out
}
