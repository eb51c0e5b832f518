package market

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// seriesUnit is the unit in which exchanges publish prices of energy.
const seriesUnit = "MWh"

// requestedUnit returns the unit that the flags give to a market, or "" if it keeps its own.
func requestedUnit(c *cli.Context, present string) string {
	if _, isEnergy := unit.Power(seriesUnit, present); isEnergy && c.Bool("for-series") {
		return cmp.Or(c.String("unit"), seriesUnit)
	}
	return c.String("unit")
}

// suitSeries applies --for-series, before the other flags. The price keeps its value in the new unit. Readings get a day
// for their quorum, because an expired one leaves a gap.
func suitSeries(c *cli.Context, m *genesis.Market, g *genesis.Genesis) (err error) {
	m.ExpiryBlocks = max(m.ExpiryBlocks, g.BlocksPerDay())
	n, isEnergy := unit.Power(seriesUnit, m.Unit)
	if !isEnergy || c.IsSet("unit") {
		return nil
	}
	if !c.IsSet("unit-price") {
		if m.UnitPrice, err = strconv.ParseUint(unit.Shift(strconv.FormatUint(m.UnitPrice, 10), n), 10, 64); err != nil {
			return shell.Usage("--for-series needs --unit-price: the price so far cannot be converted to one %s", seriesUnit)
		}
	}
	m.Unit = seriesUnit
	return nil
}

// checkSeriesPrice refuses --for-series with a price at which a market could not begin a series.
func checkSeriesPrice(c *cli.Context, money phrase.Money, m genesis.Market) error {
	if !c.Bool("for-series") || m.UnitPrice >= oracle.MinSeriesPrice {
		return nil
	}
	return shell.Usage("--for-series needs a --unit-price of at least %s, not %s",
		unit.Price(money, oracle.MinSeriesPrice, m.Unit), money.Amount(strconv.FormatUint(m.UnitPrice, 10)))
}

// checkPriceApplies refuses a new price for an epoch in which the series has replaced it. Epoch 0 means from the start,
// which includes the time before the series.
func (m marketState) checkPriceApplies(row genesis.Market, epoch uint64) error {
	if m.Series == nil || epoch == 0 || row.UnitPrice == m.RowAt(epoch).UnitPrice {
		return nil
	}
	if toStart := time.UnixMilli(m.Series.Start).Sub(time.UnixMilli(m.Cluster.Now)); toStart > 0 && epoch < m.EpochAfter(toStart) {
		return nil
	}
	return shell.WithAdvice(fmt.Errorf("--unit-price has no effect: a series gives the prices of market %s from %s on", row.Market, words.Time(m.Series.Start)),
		"To pay one price instead: tallyvault market prices set --market %s --flat PRICE --post", phrase.Quote(row.Market))
}

// priceCell is the current price of a market in a list.
func priceCell(money phrase.Money, m api.Market, now int64) string {
	amount := func(price api.Uint64) string {
		return money.Amount(shell.Number(price)) + unit.Beside(unit.PerKWh(money, uint64(price), m.Unit))
	}
	switch s := m.Series; {
	case s == nil:
		return amount(m.UnitPrice)
	case s.Current != nil:
		return "series, now " + amount(*s.Current)
	case s.Governs(now):
		return "series, no price since " + words.Time(s.PricedUntil)
	default:
		return amount(m.UnitPrice) + ", series from " + words.Time(s.Start)
	}
}

// seriesLines replace the line with the price in the description of a market that has a series.
func (m marketState) seriesLines() []string {
	return []string{
		fmt.Sprintf("Price per %s (read from a %s): %s, including a fee of %s.", unit.Name(m.Unit), phrase.Escape(m.Noun),
			priceCell(m.Words.ClusterMoney(), m.Market, m.Cluster.Now), phrase.Percent(uint64(m.FeeBps)*100)),
		fmt.Sprintf("The series is priced until %s: tallyvault market prices show --market %s", words.Time(m.Series.PricedUntil), phrase.Quote(m.Market.Market)),
	}
}
