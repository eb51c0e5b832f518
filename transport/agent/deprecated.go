package agent

import (
	"io"
	"log/slog"
)

// Deprecated: use [Series].
type Book = Series

// Deprecated: use [Reading].
type Claim = Reading

// Deprecated: use [MeterCount].
type Count = MeterCount

// Deprecated: use [Outcome].
type Fate = Outcome

// Deprecated: use [PolicyError].
type Flaw = PolicyError

// Deprecated: use [Evaluator].
type Judge = Evaluator

// Deprecated: use [SeriesCache].
type Library = SeriesCache

// Deprecated: use [OutcomeUnknown].
const NoFate = OutcomeUnknown

// Deprecated: use [OutcomeAccepted].
const Taken = OutcomeAccepted

// Deprecated: use [OutcomeRejected].
const Refused = OutcomeRejected

// Deprecated: use [ReadSeries].
func ReadBook(input io.Reader, format string) (*Series, error) { return ReadSeries(input, format) }

// Deprecated: use [Series.Count].
func (b *Series) Registers() (registers, meters int) { return b.Count() }

// Deprecated: use [NewSeriesCache].
func NewLibrary(p Policy, log *slog.Logger) *SeriesCache { return NewSeriesCache(p, log) }

// Deprecated: use [SeriesCache.Current].
func (l *SeriesCache) Books() map[string]*Series { return l.Current() }

// Deprecated: use [NewEvaluator].
func NewJudge(p Policy, references map[string]*Series) *Evaluator { return NewEvaluator(p, references) }

// Deprecated: use [Evaluator.Decide].
func (e *Evaluator) Verdict(c Reading) Verdict { return e.Decide(c) }

// Deprecated: use [Evaluator.Evaluate].
func (e *Evaluator) Look(c Reading) Verdict { return e.Evaluate(c) }

// Deprecated: use [Evaluator.Record].
func (e *Evaluator) Remember(c Reading, vote Vote, why Reason) {
	// The policy's own verdict also has the excluded units, which later comparisons need.
	v := e.Evaluate(c)
	if v.Vote != vote || v.Reason != why {
		v = Verdict{Vote: vote, Reason: why}
	}
	e.Record(c, v)
}

// Deprecated: use [DryRun.Add].
func (d *DryRun) Take(c Reading, fate Outcome) Verdict { return d.Add(c, fate) }
