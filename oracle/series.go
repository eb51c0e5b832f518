package oracle

import (
	"slices"
	"sort"
)

// Limits of a price series.
const (
	// MaxStepsPerCommand bounds the steps of a command. The series and the votes of 64 oracles must fit a row of a snapshot.
	MaxStepsPerCommand = 512
	// MaxSteps is 170 days of quarter hours. Beyond it, the two oldest steps become the lower of them.
	MaxSteps = 16_384
	// MaxMeanMs is the longest time since its base for which a reading gets the mean of its prices.
	MaxMeanMs = 90 * 60_000
	// MinSeriesPrice is the lowest unit price of a market that begins a series. Means are rounded down to whole minor
	// units, which would cost a market with a price of 25 several percent.
	MinSeriesPrice = 1_000
)

// Step is a period with one price. It covers the time after the step before, up to and including Until.
type Step struct {
	Until     int64
	UnitPrice uint64
}

// Series is the price series of a market. The zero value means that the market has none. Copies of the state share
// its slices, and callers must not change them.
//
// The admins begin it, the oracles extend it, and it never ends. From its start it
// replaces the market's price. The rules know no formula or calendar: a step has the finished price, which is never
// negative. A step covers the time after the one before, up to and including its end.
//
// [State.SetPrices] replaces all steps after a time, sets the highest price, and drops all votes. Without steps, a time
// after the end changes only the highest price.
//
//	at most 512 steps, ascending        LimitExceeded       price_steps; MalformedPayload
//	no price above the highest          InvalidTransition   above_highest
//	to begin: a unit price >= 1,000     InvalidTransition   coarse
//	from <= the end                     InvalidTransition   hole
//	from is the end or >= now + skew,
//	  or no reading is live or credited InvalidTransition   backdated
//	no step is merged before it is over LimitExceeded       price_steps
//
// [State.AttestPrices] is a vote by a member of the newest electorate (else Unauthorized) in a market with a series
// (else InvalidTransition no_series). The part up to the end of the series is ignored. The rest must begin there and
// respect the highest price, and it replaces the oracle's earlier vote. The series grows as far as members with the
// required weight state the same price as this vote at every instant. The rest of each vote stays, and former members
// lose theirs. So sources may differ in start, end and length of steps. There is no median, because a difference
// between published prices is a mistake that somebody must see.
//
// A reading or a rebase after the end of the series is refused, since no other price would be right. A [Tariff] gives
// the price of a reading that was measured after the start:
//
//  1. An instant has the price of its step, or the market's before the start. An agreement's own price replaces that,
//     unless the step is zero. Time outside the dates is omitted.
//  2. A reading at most 90 minutes after its base gets the mean of its instants, rounded down.
//  3. A later one gets the lowest of them, so that holding readings back earns nothing. If that is less than the mean
//     and the reading has units, the effect [Gap] reports it.
//
// Such readings share a span whatever their prices. The span adds up their value: units x price. Its settlement has
//
//	unit_price = floor(value / delta)
//
// or the price of its last reading if delta is zero, and the usual formulas give the money. The used amount of an
// agreement then falls to that gross, so a few waiting units may fit again; the next reading credits them. Disputes,
// fines and restored units work at this mean. No amendment moves a past instant between an own price and the series
// (InvalidTransition backdated).
//
// Two kinds of readings share a span only with readings of the same price, because a dispute would otherwise give their
// units the price of others: one that raises the excluded total, and one that lies wholly outside the dates.
//
// Waiting and refunded units keep their value: together they have their mean by units, and the meter keeps the rest of
// that division. They return at this mean whatever the step is then, unless they were refunded and the whole reading
// lies outside the dates.
//
// For example, a meter counts Wh, and four quarter hours cost 8,000, 0, 4,050 and 12,000 for a MWh. Readings with 2,000,
// 2,500, 2,200 and 1,300 Wh have a value of 40,510,000. They are settled as 8,000 Wh at 5,063: gross 40, remainder 504,000.
type Series struct {
	Start   int64  // the series replaces the market's price after this time
	Steps   []Step // in order of time; neighbours differ in price
	Highest uint64 // bounds the price of a new step
	Votes   []PriceVote
}

// PriceVote is an oracle's vote on the steps that follow the end of a series. A series keeps them in order of oracle.
type PriceVote struct {
	Oracle string
	Steps  []Step
}

// Prices are consecutive steps of a market, as commands and notices state them.
type Prices struct {
	Market     string
	From       int64 // the first step covers the time after it
	Until      []int64
	UnitPrices []uint64
}

// PricesOf returns steps in the form of a command.
func PricesOf(market string, from int64, steps []Step) Prices {
	p := Prices{Market: market, From: from, Until: make([]int64, len(steps)), UnitPrices: make([]uint64, len(steps))}
	for i, s := range steps {
		p.Until[i], p.UnitPrices[i] = s.Until, s.UnitPrice
	}
	return p
}

// Validate checks the steps by themselves.
func (p Prices) Validate() *Refusal {
	switch {
	case len(p.Until) > MaxStepsPerCommand:
		return limitExceeded(LimitSteps, MaxStepsPerCommand)
	case len(p.UnitPrices) != len(p.Until):
		return malformed("unit_prices", ReasonOutOfRange)
	case p.From <= 0 || p.From > maxUnixMs:
		return malformed("from", ReasonOutOfRange)
	}
	before := p.From
	for _, until := range p.Until {
		if until <= before {
			return malformed("until", ReasonNotAscending)
		}
		before = until
	}
	if before > maxUnixMs {
		return malformed("until", ReasonOutOfRange)
	}
	return nil
}

// Steps returns the steps of valid prices.
func (p Prices) Steps() []Step {
	steps := make([]Step, len(p.Until))
	for i := range steps {
		steps[i] = Step{p.Until[i], p.UnitPrices[i]}
	}
	return steps
}

// Series returns the price series of a market.
func (s *State) Series(market string) Series { return s.bookOrEmpty(market).series }

// Exists reports whether the admins have begun the series.
func (e Series) Exists() bool { return e.Start != 0 }

// PricedUntil returns the end of the series, or 0 if it does not exist.
func (e Series) PricedUntil() int64 {
	if len(e.Steps) == 0 {
		return e.Start
	}
	return e.Steps[len(e.Steps)-1].Until
}

// Governs reports whether a time lies after the start of the series, so that the market's price does not apply.
func (e Series) Governs(at int64) bool { return e.Exists() && at > e.Start }

// Awaits reports whether a time has no price yet. A reading that was measured then must wait.
func (e Series) Awaits(at int64) bool { return e.Exists() && at > e.PricedUntil() }

// At returns the step that covers an instant.
func (e Series) At(at int64) (Step, bool) {
	if !e.Governs(at) || e.Awaits(at) {
		return Step{}, false
	}
	return StepsAfter(e.Steps, at-1)[0], true
}

// VoteOf returns the steps that an oracle has stated beyond the end of the series.
func (e Series) VoteOf(oracle string) []Step {
	for _, v := range e.Votes {
		if v.Oracle == oracle {
			return v.Steps
		}
	}
	return nil
}

// Between returns the whole steps that cover the time after from, up to and including until. The first of them begins
// after the returned time.
func (e Series) Between(from, until int64) (begin int64, steps []Step) {
	begin, steps = e.Start, StepsAfter(e.Steps, from)
	if skipped := len(e.Steps) - len(steps); skipped > 0 {
		begin = e.Steps[skipped-1].Until
	}
	if until <= max(from, begin) {
		return begin, nil
	}
	later := StepsAfter(steps, until-1)
	return begin, steps[:min(len(steps)-len(later)+1, len(steps))]
}

// With returns the series after a change, such as a notice states: valid prices replace all steps after p.From, which
// must not lie after the end. If the series does not exist or starts later, it starts at p.From.
func (e Series) With(p Prices) Series {
	e, _ = e.with(p.From, p.Steps())
	return e
}

// with is [Series.With]. If there are too many steps, the oldest become one, and merged is its end.
func (e Series) with(from int64, added []Step) (next Series, merged int64) {
	var steps []Step
	if e.Governs(from) {
		steps = stepsUpTo(e.Steps, from)
	} else {
		e.Start = from
	}
	for _, s := range added {
		steps = appendStep(steps, s)
	}
	if over := len(steps) - MaxSteps; over > 0 {
		for _, old := range steps[:over] {
			steps[over].UnitPrice = min(steps[over].UnitPrice, old.UnitPrice)
		}
		steps, merged = steps[over:], steps[over].Until
		if steps[0].UnitPrice == steps[1].UnitPrice {
			steps = steps[1:]
		}
	}
	e.Steps = steps
	return e, merged
}

// appendStep adds a step to a list that nobody shares. Equal neighbours become one.
func appendStep(steps []Step, next Step) []Step {
	if last := len(steps) - 1; last >= 0 && steps[last].UnitPrice == next.UnitPrice {
		steps = steps[:last]
	}
	return append(steps, next)
}

// StepsAfter returns the steps that end after a time.
func StepsAfter(steps []Step, at int64) []Step {
	return steps[sort.Search(len(steps), func(i int) bool { return steps[i].Until > at }):]
}

// stepsUpTo returns a copy of the steps that ends at a time, which they must cover.
func stepsUpTo(steps []Step, end int64) []Step {
	kept := slices.Clone(steps[:len(steps)-len(StepsAfter(steps, end-1))+1])
	kept[len(kept)-1].Until = end
	return kept
}

// SameUntil compares two lists of steps that both cover the time just after from. It returns the time up to which they
// state the same prices, and whether they differ after it. Otherwise one of them ends there.
func SameUntil(a, b []Step, from int64) (until int64, differ bool) {
	a, b = StepsAfter(a, from), StepsAfter(b, from)
	for until = from; len(a) > 0 && len(b) > 0; {
		if a[0].UnitPrice != b[0].UnitPrice {
			return until, true
		}
		until = min(a[0].Until, b[0].Until)
		if a[0].Until == until {
			a = a[1:]
		}
		if b[0].Until == until {
			b = b[1:]
		}
	}
	return until, false
}
