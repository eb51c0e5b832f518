package conditions

import (
	"fmt"
	"math"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	pricesCommand = "tallyvault market prices show --market OBJECT"

	// pricesNoticeMs is the time before the end of a series from which it is reported.
	pricesNoticeMs = 6 * hourMs
	// resumeMs is the time that gateways get to send their waiting readings, once late prices have come.
	resumeMs = 5 * 60_000
)

// endingPrices finds the markets whose series ends soon, or has ended while no reading waits.
func (s *Sight) endingPrices() (found []Finding) {
	for m := range s.Oracle().Markets {
		if series := s.Oracle().Series(m.ID); series.Awaits(s.Now()+pricesNoticeMs) && !s.readingsAwaitPrices(m.ID) {
			found = append(found, s.latePrices(m.ID, series.PricedUntil()-pricesNoticeMs, "Later readings will have to wait."))
		}
	}
	return found
}

// endedPrices finds the markets whose readings wait for prices.
func (s *Sight) endedPrices() (found []Finding) {
	for m := range s.Oracle().Markets {
		if s.readingsAwaitPrices(m.ID) {
			effect := fmt.Sprintf("Later readings wait in their gateways, and become a gap after %s.", phrase.Duration(m.MaxReadingAgeMs))
			found = append(found, s.latePrices(m.ID, s.Oracle().Series(m.ID).PricedUntil(), effect))
		}
	}
	return found
}

func (s *Sight) readingsAwaitPrices(market string) (wait bool) {
	if s.Oracle().Series(market).Awaits(s.Now()) {
		s.Oracle().Meters("", func(m oracle.Meter) bool {
			wait = m.Market == market && waiting.AwaitsPrices(s.View, m)
			return !wait
		})
	}
	return wait
}

func (s *Sight) latePrices(market string, since int64, effect string) Finding {
	end := waiting.PricesEnd(s.View, market)
	return Finding{
		Object: market, Since: since, Sentence: sentence.Of(end) + " " + effect,
		WithKey: sentence.Of(end+", and "+waiting.PriceVotes(s.View, market)) + " " + effect,
	}
}

// differingPrices finds the markets whose oracles state different prices for a time after the series.
func (s *Sight) differingPrices() (found []Finding) {
	for m := range s.Oracle().Markets {
		series := s.Oracle().Series(m.ID)
		at, differ := firstDifference(series)
		if !differ {
			continue
		}
		var votes []string
		for _, v := range series.Votes {
			if steps := oracle.StepsAfter(v.Steps, at); len(steps) > 0 {
				votes = append(votes, v.Oracle+" states "+unit.Price(s.Money().Phrase(), steps[0].UnitPrice, m.Unit))
			}
		}
		differs := fmt.Sprintf("the oracles of market %s differ on the price after %s", m.ID, waiting.Date(at))
		found = append(found, Finding{Object: m.ID, Sentence: sentence.Of(differs), WithKey: sentence.Of(differs + ": " + phrase.List(votes, "and"))})
	}
	return found
}

// firstDifference returns the first time after which two votes state different prices.
func firstDifference(series oracle.Series) (at int64, found bool) {
	at = math.MaxInt64
	for i, a := range series.Votes {
		for _, b := range series.Votes[:i] {
			if until, differ := oracle.SameUntil(a.Steps, b.Steps, series.PricedUntil()); differ {
				at, found = min(at, until), true
			}
		}
	}
	return at, found
}

// priceWait is the end of a series at the last time at which it lay in the past.
type priceWait struct{ end, seenAt int64 }

// lookAtPrices remembers the markets that wait for prices, or did so a moment ago.
func (m *memory) lookAtPrices(s *Sight) {
	kept := map[string]priceWait{}
	for market := range s.Oracle().Markets {
		if series := s.Oracle().Series(market.ID); series.Awaits(s.Now()) {
			kept[market.ID] = priceWait{series.PricedUntil(), s.Now()}
		} else if last, waited := m.priceWaits[market.ID]; waited && s.Now()-last.seenAt < resumeMs {
			kept[market.ID] = last
		}
	}
	m.priceWaits = kept
}

// sendableUntil returns the time up to which the meters of a market could send their readings.
func (s *Sight) sendableUntil(market string) int64 {
	if w, waits := s.memory.priceWaits[market]; waits {
		return w.end
	}
	return s.Now()
}
