package importer

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// neverAdded replaces the advice to add energy later, where its time sets its price.
const neverAdded = "The market has a price series, so energy is never added to a later reading: settle it with the payer"

// prices has what decides on the value of energy in a market with a price series.
type prices struct {
	market     api.Market
	series     oracle.Series
	agreements []api.Agreement
	money      phrase.Money
}

// readPrices reads the series from the start of the file on, or from an earlier register that a meter continues.
func (d *importPlan) readPrices(ctx context.Context, node *client.Client, money phrase.Money) (*prices, error) {
	from := d.From
	for _, p := range d.plans {
		if p.Mark != nil {
			from = min(from, p.Mark.MeasuredAt)
		}
	}
	steps, err := client.Read(ctx, node, api.GetMarketPrices.Of(d.market.Market), url.Values{"from": {strconv.FormatInt(max(from, 0), 10)}})
	if err != nil {
		return nil, fmt.Errorf("reading the prices of market %s: %w", d.market.Market, err)
	}
	agreements, err := client.ReadAll(ctx, node, api.GetAgreements, nil)
	if _, isRefusal := errors.AsType[*client.Refused](err); err != nil && !isRefusal { // the key may not read them
		return nil, fmt.Errorf("reading the agreements: %w", err)
	}
	return &prices{market: d.market, series: steps.AsSeries(), agreements: agreements, money: money}, nil
}

func (p *prices) tariff(m api.Meter) oracle.Tariff {
	var lines []oracle.Line
	if i := slices.IndexFunc(p.agreements, func(a api.Agreement) bool { return a.Payer == m.Payer && a.Provider == m.Provider }); i >= 0 {
		lines = words.LinesOf(p.agreements[i])
	}
	return oracle.NewTariff(p.market.Market, uint64(p.market.UnitPrice), p.series, lines)
}

// value is a sum of register units times unit prices.
type value struct{ sum big.Int }

func (v *value) add(units, unitPrice uint64) {
	v.sum.Add(&v.sum, oracle.PriceOf(units, unitPrice, 0).Big())
}

func (p *prices) amount(v *value, m api.Meter) string {
	stepsInUnit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(m.Decimals)), nil)
	return p.money.Amount(new(big.Int).Quo(&v.sum, stepsInUnit).String())
}

// worth returns the value of the missing units of a period, at its mean price.
func (p *prices) worth(m api.Meter, d intake.Difference) string {
	var v value
	tariff := p.tariff(m)
	v.add(d.Units, tariff.Price(d.From, d.To).Mean)
	return p.amount(&v, m)
}

// priceWait describes the readings that are not sent because the market has no prices for them yet.
type priceWait struct {
	Market      string `json:"market"`
	PricedUntil int64  `json:"priced_until"`
	Readings    int    `json:"readings"`
	Meters      int    `json:"meters"`
	// TooOldAt is the time from which the market refuses the oldest of them.
	TooOldAt int64 `json:"too_old_at"`
}

// cutAtPrices takes the readings out of a plan that have no price yet, and returns their number.
func (i *imported) cutAtPrices(p *intake.Plan, market api.Market) int {
	n := slices.IndexFunc(p.Readings, func(r intake.Reading) bool { return market.Series.Awaits(r.MeasuredAt) })
	if n < 0 {
		return 0
	}
	left, tooOldAt := len(p.Readings)-n, p.Readings[n].MeasuredAt+market.MaxReadingAgeMs
	if i.Unpriced == nil {
		i.Unpriced = &priceWait{Market: market.Market, PricedUntil: market.Series.PricedUntil, TooOldAt: tooOldAt}
	}
	w := i.Unpriced
	w.Readings, w.Meters, w.TooOldAt = w.Readings+left, w.Meters+1, min(w.TooOldAt, tooOldAt)
	p.Readings = p.Readings[:n]
	return left
}

func (w priceWait) String() string {
	return fmt.Sprintf("market %s has prices until %s. Not sent yet: %s of %s. Import this file again when the oracles have attested more prices: "+
		"before any later file, and before %s", w.Market, words.Time(w.PricedUntil),
		phrase.Count(uint64(w.Readings), "reading"), phrase.Count(uint64(w.Meters), "meter"), words.Time(w.TooOldAt))
}

// cutAtCapacity ends a plan before a reading that the rules will reject, if a price series governs its time. Later
// readings would be rejected too, until one of them fits and takes all their energy at another price.
func cutAtCapacity(p *intake.Plan, m api.Meter, market api.Market) (leftOut []string) {
	at, elapsed, isOver := firstOverCapacity(*p, m, market.MaxGapMs)
	if !isOver || !market.Series.Governs(at) {
		return nil
	}
	n := slices.IndexFunc(p.Readings, func(r intake.Reading) bool { return r.MeasuredAt == at })
	left := phrase.Count(uint64(len(p.Readings)-n), "reading")
	p.Readings = p.Readings[:n]
	return []string{fmt.Sprintf("%s. Not sent: %s from there on, because a later one would get that energy at another price. "+
		"Check the unit of the file, correct or delete that row, or ask the admins to raise the capacity. Then import the file again",
		overCapacity(m, at, elapsed, market.MaxGapMs), left)}
}
