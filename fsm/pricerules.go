package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
)

// PriceSteps are consecutive steps of a market's price series.
type PriceSteps struct {
	Market     string   `json:"market" form:"id"`
	From       int64    `json:"from" doc:"unix ms; the first step covers the time after it"`
	Until      []int64  `json:"until" doc:"unix ms; the end of each step, ascending; at most 512"`
	UnitPrices []uint64 `json:"unit_prices" doc:"the price of each step, in minor units for one unit of the market"`
}

// AttestPrices is an oracle's vote on the next steps of a price series.
type AttestPrices struct {
	Header `doc:"Votes on the steps that follow a market's price series. The series grows as far as oracles with the required weight state the same prices."`
	PriceSteps
}

// SetPrices begins a price series, continues it, or replaces its future.
type SetPrices struct {
	ThresholdHeader `doc:"Begins a market's price series, or replaces all its steps after from. It drops the votes of the oracles."`
	PriceSteps
	Highest uint64 `json:"highest" doc:"the highest price that a new step may have"`
}

func (b *AttestPrices) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	effects, refusal := a.s.oracle.AttestPrices(oracleClock(a.s), key.Principal, oracle.Prices(b.PriceSteps))
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	a.applyEffects(effects)
	return a.s.seriesFacts(b.Market), nil
}

func (b *SetPrices) apply(a *apply, _ []string) ([]Field, *Refusal) {
	effects, refusal := a.s.oracle.SetPrices(oracleClock(a.s), oracle.Prices(b.PriceSteps), b.Highest)
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	a.applyEffects(effects)
	return append(a.s.seriesFacts(b.Market), number("highest", b.Highest)), nil
}

func (s *state) seriesFacts(market string) []Field {
	return []Field{{"market", market}, millis("priced_until", s.oracle.Series(market).PricedUntil())}
}

func (a *apply) recordPrices(f oracle.PricesChanged) {
	a.notice(NoticePrices, Field{"market", f.Market}, millis("from", f.From), Field{"until", numberList(f.Until)},
		Field{"unit_prices", numberList(f.UnitPrices)}, Field{"oracles", strings.Join(f.Oracles, " ")})
}

func (a *apply) recordGap(f oracle.Gap) {
	a.notice(NoticeGap, Field{"market", f.Market}, number("reading", f.Reading),
		Field{"meter", f.Meter}, Field{"payer", f.Payer}, Field{"provider", f.Provider},
		millis("from", f.From), millis("until", f.Until), number("units", f.Units), number("decimals", uint64(f.Decimals)),
		number("unit_price", f.UnitPrice), number("mean", f.Mean))
}

// Prices returns the change that a notice prices states. It returns false for any other notice, and for a malformed one.
func (r *NoticeReceipt) Prices() (oracle.PricesChanged, bool) {
	if r.Event != NoticePrices {
		return oracle.PricesChanged{}, false
	}
	facts := numberFacts{notice: r}
	p := oracle.Prices{Market: r.Fact("market"), From: int64(facts.one("from")), UnitPrices: facts.list("unit_prices")}
	p.Until = mapped(facts.list("until"), func(ms uint64) int64 { return int64(ms) })
	return oracle.PricesChanged{Prices: p, Oracles: strings.Fields(r.Fact("oracles"))}, !facts.malformed && p.Validate() == nil
}

// Gap returns the reading that a notice gap states. It returns false for any other notice, and for a malformed one.
func (r *NoticeReceipt) Gap() (oracle.Gap, bool) {
	if r.Event != NoticeGap {
		return oracle.Gap{}, false
	}
	facts := numberFacts{notice: r}
	decimals := facts.one("decimals")
	gap := oracle.Gap{
		Market: r.Fact("market"), Meter: r.Fact("meter"), Provider: r.Fact("provider"), Payer: r.Fact("payer"),
		Reading: facts.one("reading"), From: int64(facts.one("from")), Until: int64(facts.one("until")),
		Units: facts.one("units"), Decimals: uint8(decimals), UnitPrice: facts.one("unit_price"), Mean: facts.one("mean"),
	}
	return gap, !facts.malformed && decimals <= oracle.MaxDecimals
}

// numberList writes a list of numbers as one fact.
func numberList[T int64 | uint64](list []T) string { return strings.Trim(fmt.Sprint(list), "[]") }

// numberFacts reads the numbers of a notice, and remembers whether one was malformed.
type numberFacts struct {
	notice    *NoticeReceipt
	malformed bool
}

func (f *numberFacts) one(name string) uint64 { return f.parse(f.notice.Fact(name)) }

func (f *numberFacts) list(name string) []uint64 {
	return mapped(strings.Fields(f.notice.Fact(name)), f.parse)
}

func (f *numberFacts) parse(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	f.malformed = f.malformed || err != nil
	return n
}

// consistentSeries checks that only rules 4 have a series.
func (s *state) consistentSeries() error {
	for m := range s.oracle.Markets {
		if s.rules.number < rules4 && s.oracle.Series(m.ID).Exists() {
			return fmt.Errorf("market %s has a price series, which the rules do not know", m.ID)
		}
	}
	return nil
}
