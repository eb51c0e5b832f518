package review

import (
	"context"
	"fmt"
	"net/url"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A priceCut is a fall of a price, or the start of a rehearsal. A reading has the lowest price since
// its meter's base, so a cut also reaches earlier units that are not credited yet.
type priceCut struct {
	market        api.Market
	at            int64
	before, after uint64 // the market's price
	rehearsal     bool
	lines         map[string][]oracle.Line // of the agreements, by pair
}

func (c priceCut) linesOf(m api.Meter) []oracle.Line { return c.lines[m.Payer+"/"+m.Provider] }

// loss returns by how much the cut lowers the unit price of a meter's earlier units.
func (c priceCut) loss(m api.Meter) uint64 {
	later, agreed := oracle.LineAt(c.linesOf(m), c.market.Market, c.at+1)
	was, _ := c.lastPaid(m)
	is := later.Price(c.after)
	if c.rehearsal {
		return was
	}
	if is == 0 && (agreed || later.Priced) {
		return 0 // Under an agreement, a time without a price leaves the price of other times alone.
	}
	return was - min(was, is)
}

// lastPaid returns the last price above zero between a meter's base and the cut, and its last instant. An unpaid time
// before the cut does not shield earlier units.
func (c priceCut) lastPaid(m api.Meter) (price uint64, until int64) {
	for until = c.at; until > max(creditedUntil(m), 0); {
		line, _ := oracle.LineAt(c.linesOf(m), c.market.Market, until)
		if price = line.Price(c.before); price > 0 {
			break
		}
		until = line.From
	}
	return price, until
}

func (c priceCut) deadline() string {
	if c.rehearsal {
		return fmt.Sprintf("Units that are not credited by about %s fall into the rehearsal, and are NEVER PAID.", words.Time(c.at))
	}
	return fmt.Sprintf("Earlier units get the LOWER PRICE too, unless a reading that is measured before about %s credits them.", words.Time(c.at))
}

// effect is the deadline without its time, for a short review.
func (c priceCut) effect() string {
	if c.rehearsal {
		return "Late units are NEVER PAID."
	}
	return "Late units get the LOWER PRICE."
}

// marketCut cautions of the meters that are behind, if a row lowers the price or begins a rehearsal.
func (r *reviewer) marketCut(ctx context.Context, m MarketState, row genesis.Market, epoch uint64) error {
	at, known := m.epochTime(epoch)
	if epoch <= uint64(m.Cluster.Epoch) || !known {
		return nil
	}
	before := m.RowAt(epoch - 1)
	c := priceCut{
		market: m.Market, at: at, before: before.UnitPrice, after: row.UnitPrice,
		rehearsal: row.Stage == string(oracle.StageRehearsal), lines: map[string][]oracle.Line{},
	}
	if m.isReplaced(epoch) { // then only a rehearsal cuts it
		usual, err := r.readUsual(ctx, m.Market, noEnd)
		if err != nil {
			return err
		}
		c.before, c.after = usual.peak, usual.peak
	}
	isCut := c.rehearsal || c.after < c.before
	if !isCut || before.Stage == string(oracle.StageRehearsal) {
		return nil
	}
	agreements, err := r.readAgreements(ctx)
	if err != nil {
		return err
	}
	for pair, a := range agreements {
		c.lines[pair] = words.LinesOf(a)
	}
	return r.cautionBehind(ctx, c, url.Values{})
}

func (r *reviewer) agreementCautions(ctx context.Context) error {
	if err := r.revertedAgreements(ctx); err != nil {
		return err
	}
	markets, err := r.readMarkets(ctx)
	if err != nil {
		return err
	}
	agreements, err := r.readAgreements(ctx)
	if err != nil {
		return err
	}
	for _, m := range markets {
		if g := r.Words.Genesis; g != nil && claim.IsMonthlyExpiry(g, uint64(m.ExpiryBlocks)) {
			continue // Each month of a claim has its own reading, however late it is sent.
		}
		usual, err := r.readUsual(ctx, m, r.Node.Now().UnixMilli())
		if err != nil {
			return err
		}
		for _, b := range bodies[fsm.SetAgreement](r) {
			for _, c := range agreedCuts(m, usual.price, words.LinesOf(agreements[b.Payer+"/"+b.Provider]), b) {
				if err := r.cautionBehind(ctx, c, url.Values{"payer": {b.Payer}, "provider": {b.Provider}}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// agreedCuts returns the cuts in one market that an agreement adds to its old lines. price is the market's usual one.
func agreedCuts(m api.Market, price uint64, old []oracle.Line, b *fsm.SetAgreement) (cuts []priceCut) {
	lines := oracle.SortedLines(b.Agreement().Lines)
	byPair := map[string][]oracle.Line{b.Payer + "/" + b.Provider: lines}
	for _, l := range lines {
		was, _ := oracle.LineAt(old, m.Market, l.From+1)
		if l.Market != m.Market || was.Price(price) == l.Price(price) {
			continue
		}
		c := priceCut{market: m, at: l.From, before: price, after: price, lines: byPair}
		inForce := c
		inForce.lines = map[string][]oracle.Line{b.Payer + "/" + b.Provider: old}
		meter := api.Meter{Payer: b.Payer, Provider: b.Provider}
		isWorse := l.Price(price) < was.Price(price) || c.loss(meter) > inForce.loss(meter)
		if c.loss(meter) > 0 && isWorse {
			cuts = append(cuts, c)
		}
	}
	return cuts
}
