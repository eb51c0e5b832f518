package oracle

import (
	"cmp"
	"slices"
	"strings"

	"lukechampine.com/uint128"
)

// Limits of agreements.
const (
	MaxAgreementRows = 1 << 16
	MaxLines         = 64
	MaxCeilings      = 16
)

// maxCeiling is the highest ceiling, 2^80.
var maxCeiling = uint128.New(0, 1<<16)

// Line is the part of an agreement about one market and one period.
type Line struct {
	Market string
	// The line covers the time after From, up to and including Until. Zero means no end.
	From, Until int64
	// UnitPrice replaces the price of the market if Priced is set.
	Priced    bool
	UnitPrice uint64
}

func (l Line) end() int64 { return cmp.Or(l.Until, maxUnixMs) }

// Price returns the unit price under the line, given that of its market.
func (l Line) Price(ofMarket uint64) uint64 {
	if l.Priced {
		return l.UnitPrice
	}
	return ofMarket
}

// LineAt returns the line of a market that covers an instant. The lines are in order of time. If none covers it,
// the result has the terms until the next one begins: the market's price before the first line, and a price
// of zero after it.
func LineAt(lines []Line, market string, at int64) (line Line, covered bool) {
	gap := Line{Market: market}
	for _, l := range lines {
		switch {
		case l.Market != market:
		case at <= l.From:
			gap.Until = l.From
			return gap, false
		case at <= l.end():
			return l, true
		default:
			gap.From, gap.Priced = l.end(), true
		}
	}
	return gap, false
}

// Ceiling bounds the used amount for readings that are measured after Since.
type Ceiling struct {
	Since   int64
	Limited bool
	Amount  Amount // zero unless Limited
}

// bound returns the amount, or the largest one if there is no limit.
func (c Ceiling) bound() Amount {
	if !c.Limited {
		return uint128.Max
	}
	return c.Amount
}

func (c Ceiling) outOfRange() bool {
	return c.Amount.Cmp(maxCeiling) > 0 || !c.Limited && !c.Amount.IsZero()
}

// Agreement holds the prices, dates and ceiling that a payer and a provider have agreed on. Copies
// of the state share its slices, and callers must not change them.
type Agreement struct {
	Payer, Provider string
	Version         uint64   // from 1 without gaps
	Lines           []Line   // in order of market and time
	Document        [32]byte // hash of the contract, or zero
	// Ceilings fall from the first, which holds from the beginning, to the last, which holds now.
	Ceilings []Ceiling
	// Used is the gross of all agreed settlements and open spans, minus refunds. Corrections never lower it: a
	// zero would allow backdating. People see [Agreement.NetUsed].
	Used Amount
	// Corrections counts the corrections of the pair. Corrected is the gross of their rows, except the dropped ones.
	Corrections uint64
	Corrected   Amount
}

// NetUsed returns the amount that counts against the ceiling: Used less Corrected, and at least zero.
func (a Agreement) NetUsed() Amount { return a.Used.Sub(least(a.Used, a.Corrected)) }

// Ceiling returns the ceiling for readings that are measured from now on.
func (a Agreement) Ceiling() Ceiling { return a.Ceilings[len(a.Ceilings)-1] }

// ceilingAt returns the ceiling for a reading that was measured at a time.
func (a Agreement) ceilingAt(measuredAt int64) Ceiling {
	i := len(a.Ceilings) - 1
	for i > 0 && a.Ceilings[i].Since >= measuredAt {
		i--
	}
	return a.Ceilings[i]
}

// Remaining returns the part of a ceiling that is not used.
func (a Agreement) Remaining(c Ceiling) Amount { return c.bound().Sub(least(c.bound(), a.NetUsed())) }

// linesOf returns the lines of one market.
func (a Agreement) linesOf(market string) []Line {
	from := 0
	for from < len(a.Lines) && a.Lines[from].Market != market {
		from++
	}
	to := from
	for to < len(a.Lines) && a.Lines[to].Market == market {
		to++
	}
	return a.Lines[from:to]
}

func pairKey(payer, provider string) string { return payer + "\x00" + provider }

// Validate checks the terms by themselves. The lines may be in any order.
func (a Agreement) Validate() *Refusal {
	switch {
	case !ValidID(a.Payer):
		return malformed("payer", ReasonMalformedID)
	case !ValidID(a.Provider):
		return malformed("provider", ReasonMalformedID)
	case a.Version == 0:
		return malformed("version", ReasonOutOfRange)
	case len(a.Lines) == 0 || len(a.Lines) > MaxLines:
		return limitExceeded(LimitLines, MaxLines)
	case len(a.Ceilings) == 0 || slices.ContainsFunc(a.Ceilings, Ceiling.outOfRange):
		return malformed("ceiling", ReasonOutOfRange)
	}
	lines := SortedLines(a.Lines)
	for i, l := range lines {
		switch {
		case !ValidID(l.Market):
			return malformed("market", ReasonMalformedID)
		case l.From < 0 || l.From >= maxUnixMs:
			return malformed("from", ReasonOutOfRange)
		case l.end() <= l.From || l.Until > maxUnixMs:
			return malformed("until", ReasonOutOfRange)
		case l.UnitPrice > maxUnitPrice || !l.Priced && l.UnitPrice != 0:
			return malformed("unit_price", ReasonOutOfRange)
		case i > 0 && lines[i-1].Market == l.Market && lines[i-1].end() > l.From:
			return refuse(MalformedPayload, Field{"field", "lines"}, Field{"reason", ReasonOverlap}, Field{"market", l.Market})
		}
	}
	return nil
}

// SortedLines returns a copy of lines in the order that [LineAt] needs. A command may list them in any order.
func SortedLines(lines []Line) []Line {
	return slices.SortedStableFunc(slices.Values(lines), func(a, b Line) int {
		return cmp.Or(strings.Compare(a.Market, b.Market), cmp.Compare(a.From, b.From))
	})
}

// SetAgreement creates or amends the agreement of a pair. It reads the last ceiling of next, and ignores its
// used amount and its corrections. The caller has checked that the payer exists.
func (s *State) SetAgreement(c Clock, next Agreement) *Refusal {
	if ref := s.checkAgreement(next); ref != nil {
		return ref
	}
	key := pairKey(next.Payer, next.Provider)
	old, known := s.agreements.Get(key)
	if next.Version != old.Version+1 {
		return changedSince(old.Version)
	}
	if !known && s.agreements.Len() >= MaxAgreementRows {
		return limitExceeded(LimitAgreementRows, MaxAgreementRows)
	}
	ceiling := next.Ceiling()
	ceiling.Since = 0
	next.Lines = SortedLines(next.Lines)
	next.Ceilings = []Ceiling{ceiling}
	next.Used, next.Corrections, next.Corrected = old.Used, old.Corrections, old.Corrected
	if !old.Used.IsZero() {
		if ref := s.checkPast(old, next, c.Now); ref != nil {
			return ref
		}
		next.Ceilings = withCeiling(old.Ceilings, ceiling, c.Now)
	}
	s.agreements.Set(key, next)
	return nil
}

// changedSince refuses a command whose number is not the one after the current number.
func changedSince(current uint64) *Refusal {
	return refuse(InvalidTransition, Field{"reason", ReasonChangedSince}, Field{"current", u64(current)}, Field{"allowed", u64(current + 1)})
}

// checkAgreement checks the terms, and that the provider and the markets exist.
func (s *State) checkAgreement(a Agreement) *Refusal {
	if ref := a.Validate(); ref != nil {
		return ref
	}
	if _, ok := s.providers.Get(a.Provider); !ok {
		return notFound(KindProvider, a.Provider)
	}
	for _, l := range a.Lines {
		if s.book(l.Market) == nil {
			return notFound(KindMarket, l.Market)
		}
	}
	return nil
}

// checkPast refuses an amendment that gives an instant up to now a lower price, or moves it between an own price and
// the series.
func (s *State) checkPast(old, next Agreement, now int64) *Refusal {
	for _, b := range s.books {
		before, after := b.tariff(old), b.tariff(next)
		for at := int64(0); at < now; {
			was, until := before.rateAfter(at)
			is, end := after.rateAfter(at)
			if is.mayBeBelow(was) {
				return refuse(InvalidTransition, Field{"reason", ReasonBackdated}, Field{"market", b.row.ID}, Field{"after", i64(at)},
					Field{"current", was.String()}, Field{"unit_price", is.String()})
			}
			at = min(until, end)
		}
	}
	return nil
}

// withCeiling returns the ceilings with one that holds from now on. It lifts the earlier ones that are lower.
// If there are too many, the two oldest become one: the higher of them, so that the past never gets worse.
func withCeiling(ceilings []Ceiling, next Ceiling, now int64) []Ceiling {
	next.Since = now
	kept := len(ceilings)
	for kept > 0 && (ceilings[kept-1].bound().Cmp(next.bound()) <= 0 || ceilings[kept-1].Since == now) {
		kept--
		next.Since = ceilings[kept].Since
	}
	added := append(slices.Clone(ceilings[:kept]), next)
	if len(added) > MaxCeilings {
		added = slices.Delete(added, 1, 2)
	}
	return added
}

// agreementOf returns the agreement between the parties of a meter, which is empty if they have none.
func (s *State) agreementOf(m *meterSpec) (a Agreement) {
	if s.agreements.Len() > 0 {
		a, _ = s.agreements.Get(pairKey(m.payer, m.provider))
	}
	return a
}

// changeUsed replaces one part of the used amount of an agreement.
func (s *State) changeUsed(payer, provider string, before, after Amount) {
	if before == after {
		return
	}
	key := pairKey(payer, provider)
	a, _ := s.agreements.Get(key)
	a.Used = a.Used.Sub(before).Add(after)
	s.agreements.Set(key, a)
}

// Agreement returns the agreement of a pair.
func (s *State) Agreement(payer, provider string) (Agreement, bool) {
	return s.agreements.Get(pairKey(payer, provider))
}

// Agreements yields the agreements behind that of a pair, in order of payer and provider.
func (s *State) Agreements(afterPayer, afterProvider string, yield func(Agreement) bool) {
	s.agreements.Ascend(pairKey(afterPayer, afterProvider)+"\x00", func(_ string, a Agreement) bool { return yield(a) })
}
