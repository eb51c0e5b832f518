package review

import (
	"context"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Rebase describes the register of a meter before and after a rebase.
func (k MeterComparison) Rebase(b *fsm.RebaseMeter) (text string) {
	m := k.meters[b.Meter]
	if m.Base == nil {
		return ""
	}
	if m.Span != nil {
		text = phrase.Count(uint64(m.Span.Readings), "credited reading") + " of the old device will be settled first.\n"
	}
	later := "is never paid"
	if k.isAgreed(m) {
		later += ", unless a claim states it as Delivered"
	}
	text += fmt.Sprintf("Old device: settled up to %s, measured %s. What it counted later %s.\nNew device: paid from %s on, measured %s.\n",
		RegisterText(m, m.Base.Register), words.Time(m.Base.MeasuredAt), later, RegisterText(m, api.Uint64(b.Register)), words.Time(b.MeasuredAt))
	if m.Waiting > 0 {
		text += fmt.Sprintf("CAUTION: meter %s has %s. A rebase drops them, so they are never paid, and their claim shows them as forfeited. "+
			"The company can claim them again, for a new verdict.\n", m.Meter, k.waiting(m))
	}
	return text
}

// dearestBefore returns the highest price of a meter's market between its base and a rebase.
func (r *reviewer) dearestBefore(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter) (price uint64, err error) {
	m := k.meters[b.Meter]
	market, from := k.markets[m.Market], creditedUntil(m)
	if !market.Series.Governs(from + 1) {
		price = uint64(market.UnitPrice)
	}
	series, err := r.readSeries(ctx, market, from)
	return max(price, words.RangeOfPrices(series, from, b.MeasuredAt).Highest), err
}

// heldReadings cautions of a rebase under a series if a reading of the old device is due. No node knows of those that a
// gateway keeps while they have no price.
func (r *reviewer) heldReadings(k MeterComparison, b *fsm.RebaseMeter, price uint64) {
	m := k.meters[b.Meter]
	market := k.markets[m.Market]
	if m.Base == nil || !market.Series.Governs(b.MeasuredAt) || b.MeasuredAt-m.Base.MeasuredAt < m.IntervalMs {
		return
	}
	stake := k.atMarketsPrice(m, api.Uint64(oracle.MostUnits(uint64(m.Capacity), b.MeasuredAt-m.Base.MeasuredAt, market.MaxGapMs)), price)
	r.add(Caution, "The gateway of meter %s may still HOLD READINGS after %s that waited for their price. This rebase closes them for good.%s "+
		"Let it send them first: tallyvault explain meter/%s", m.Meter, words.Time(m.Base.MeasuredAt), stake, phrase.Quote(m.Meter))
}

// unpricedRebase explains the refusal of a rebase after the end of a series.
func (r *reviewer) unpricedRebase(ctx context.Context, c *fsm.Command) string {
	b := c.Body().(*fsm.RebaseMeter)
	k, err := CompareMeters(ctx, r.Node, r.money(), r.Words, []fsm.MeterChange{{Meter: b.Meter}})
	market := k.markets[k.meters[b.Meter].Market]
	if err != nil || !market.Series.Awaits(b.MeasuredAt) {
		return ""
	}
	return fmt.Sprintf("the prices of market %s end at %s, and a gateway keeps later readings of meter %s. "+
		"Wait for the prices and for these readings: tallyvault market prices show --market %s",
		market.Market, words.Time(market.Series.PricedUntil), b.Meter, phrase.Quote(market.Market))
}

// catchUps returns the accepted units that do not fit the capacity yet, for some meters of one market. It counts the
// readings up to the Until of each.
func (r *reviewer) catchUps(ctx context.Context, meters []api.Meter) (map[string]api.Uint64, error) {
	periods, counted, units := map[string]narrow.Period{}, map[string]api.Uint64{}, map[string]api.Uint64{}
	for _, m := range meters {
		if m.Base != nil {
			periods[m.Meter] = narrow.Period{From: m.Base.MeasuredAt + 1, To: m.Until}
			counted[m.Meter] = m.Base.Register + m.Waiting
		}
	}
	err := narrow.EachRejected(ctx, r.Node, meters[0].Market, periods, func(one api.Reading) {
		if one.Reason == string(oracle.OverCapacity) && one.Register != nil && *one.Register > counted[one.Meter] {
			units[one.Meter] = max(units[one.Meter], *one.Register-counted[one.Meter])
		}
	})
	return units, err
}

// exchangedCatchUp cautions of accepted units that do not fit the capacity yet, because a rebase forfeits them.
func (r *reviewer) exchangedCatchUp(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter, price uint64) error {
	m := k.meters[b.Meter]
	m.Until = b.MeasuredAt
	waiting, err := r.catchUps(ctx, []api.Meter{m})
	if units := waiting[m.Meter]; units > 0 {
		r.add(Caution, "This FORFEITS %s that oracles accepted, and that wait until they fit the capacity of meter %s.%s "+
			"Let a later reading of the old register credit them first: tallyvault explain meter/%s",
			QuantityOf(m, units), m.Meter, k.atMarketsPrice(m, units, price), phrase.Quote(m.Meter))
	}
	return err
}

// retiredCatchUps is exchangedCatchUp for the meters that get an end. A successor takes these units over.
func (r *reviewer) retiredCatchUps(ctx context.Context, k MeterComparison, rows []fsm.MeterChange) error {
	var ending []api.Meter
	for _, ch := range rows {
		m, known := k.meters[ch.Meter]
		if until := Unless(ch.Until, m.Until); known && until != nil && *until != 0 && !handsOver(ch, m) {
			m.Until = *until
			ending = append(ending, m)
		}
	}
	var texts []string
	for _, group := range words.GroupBy(ending, func(m api.Meter) string { return m.Market }) {
		waiting, err := r.catchUps(ctx, group)
		if err != nil {
			return err
		}
		for _, m := range group {
			if units := waiting[m.Meter]; units > 0 {
				texts = append(texts, k.retiredCatchUp(m, units))
			}
		}
	}
	for _, text := range words.FirstOf(texts, words.ShownProblems) {
		r.add(Caution, "%s", text)
	}
	return nil
}

func (k MeterComparison) retiredCatchUp(m api.Meter, units api.Uint64) string {
	stake := ""
	if market := k.markets[m.Market]; market.Series == nil {
		stake = k.atMarketsPrice(m, units, uint64(market.UnitPrice))
	}
	return fmt.Sprintf("This FORFEITS %s that oracles accepted, and that wait until they fit the capacity of meter %s, "+
		"unless a reading that is measured by its end credits them.%s "+
		"The command explain says when they fit, and so does the meter's page once it warns of the wait.",
		QuantityOf(m, units), m.Meter, stake)
}

// exchangedClaims adds the cautions of a rebase, if its meter has an agreement.
func (r *reviewer) exchangedClaims(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter, price uint64) error {
	m := k.meters[b.Meter]
	if !k.isAgreed(m) || m.Base == nil {
		return nil
	}
	a, err := client.Read(ctx, r.Node, api.GetAgreement.Of(m.Payer, m.Provider), nil)
	if err != nil {
		return err
	}
	for _, text := range k.exchangeCautions(m, words.LinesOf(a.Agreement), b, price) {
		r.add(Caution, "%s", text)
	}
	return nil
}

func (k MeterComparison) isAgreed(m api.Meter) bool {
	_, agreed := k.agreed[[3]string{m.Payer, m.Provider, m.Market}]
	return agreed
}

// exchangeCautions names what a rebase does to the claims of a meter with these lines of an agreement.
func (k MeterComparison) exchangeCautions(m api.Meter, lines []oracle.Line, b *fsm.RebaseMeter, ofMarket uint64) (cautions []string) {
	if m.Highest > 0 {
		if counted := m.Base.Register + m.Waiting - min(m.Base.Register, m.Base.Excluded); api.Uint64(b.Register) < counted {
			line, _ := oracle.LineAt(lines, m.Market, b.MeasuredAt)
			cautions = append(cautions, fmt.Sprintf("meter %s has counted %s of at most %s. With this register they can be claimed and PAID AGAIN.%s",
				m.Meter, QuantityOf(m, counted), QuantityOf(m, m.Highest), k.atStake(m, counted-api.Uint64(b.Register), line.Price(ofMarket))))
		}
		return cautions
	}
	months := words.Each(claim.Unclaimed(lines, m.Market, m.Base.MeasuredAt, b.MeasuredAt), claim.Month.String)
	if len(months) > 0 {
		cautions = append(cautions, fmt.Sprintf("%s has not claimed %s for meter %s, and this exchange closes that time. Wait for the claim and its verdict. "+
			"Otherwise its units can only join the next claim: the company must %s.", m.Provider, strings.Join(months, ", "), m.Meter, claim.LateUnits))
	}
	return cautions
}

func (k MeterComparison) atStake(m api.Meter, units api.Uint64, price uint64) string {
	return words.AtStake(k.money, oracle.PriceOf(uint64(units), price, m.Decimals).Big())
}

// atMarketsPrice is atStake, or "" for a meter whose agreement has its own prices.
func (k MeterComparison) atMarketsPrice(m api.Meter, units api.Uint64, price uint64) string {
	if k.isAgreed(m) {
		return ""
	}
	return k.atStake(m, units, price)
}
