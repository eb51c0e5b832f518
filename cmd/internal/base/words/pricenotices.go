package words

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// malformedNotice replaces the description of a notice whose facts cannot be read.
const malformedNotice = "Its facts are NOT UNDERSTOOD by this program."

// noticedPrices describes a notice prices.
func (d Describer) noticedPrices(b *fsm.NoticeReceipt) string {
	p, ok := b.Prices()
	if !ok {
		return malformedNotice
	}
	if len(p.Until) == 0 {
		return fmt.Sprintf("The admins set the price series of market %s, which now ends on %s.", name(p.Market), Time(p.From))
	}
	return fmt.Sprintf("%s the prices of market %s from %s to %s: %s %s.", pricesBy(p.Oracles), name(p.Market), Time(p.From), Time(p.Until[len(p.Until)-1]),
		phrase.Count(uint64(len(p.Until)), "step"), d.noticedRange(slices.Min(p.UnitPrices), slices.Max(p.UnitPrices), p.Market)) + d.unitSource(p.Market)
}

// pricesBy returns the subject and the verb of a sentence about new prices.
func pricesBy(oracles []string) string {
	if len(oracles) == 0 {
		return "The admins set"
	}
	return phrase.Verb(uint64(len(oracles)), "Oracle ", "Oracles ") + phrase.List(names(oracles), "and") + " attested"
}

// noticedGap describes a notice gap.
func (d Describer) noticedGap(b *fsm.NoticeReceipt) string {
	g, ok := b.Gap()
	if !ok {
		return malformedNotice
	}
	return fmt.Sprintf("Meter %s has a gap from %s to %s. So the %s of reading %d get the lowest price of that time, %s, instead of the mean of %s.",
		name(g.Meter), Time(g.From), Time(g.Until), d.quantity(g.Units, g.Decimals, g.Market), g.Reading,
		d.receiptPrice(g.UnitPrice, g.Market), d.Amount(fsm.Amount{Lo: g.Mean})) + d.unitSource(g.Market)
}

// receiptPrice writes a unit price of a receipt. Like a quantity, it has the unit of the genesis only on a terminal.
func (d Describer) receiptPrice(unitPrice uint64, market string) string {
	per := "unit"
	if d.Terminal {
		per = cmp.Or(d.genesisUnit(market), per)
	}
	return d.Amount(fsm.Amount{Lo: unitPrice}) + " per " + unit.Name(per) + unit.Beside(unit.PerKWh(d.ClusterMoney(), unitPrice, per))
}

// noticedRange writes "at PRICE" or "between PRICE and PRICE".
func (d Describer) noticedRange(lowest, highest uint64, market string) string {
	if lowest == highest {
		return "at " + d.receiptPrice(lowest, market)
	}
	return "between " + d.Amount(fsm.Amount{Lo: lowest}) + " and " + d.receiptPrice(highest, market)
}

// meanFindings explain the findings about a mean price.
var meanFindings = map[string]string{
	receipt.MeanRecomputed:      "Their notices join without holes, and the readings give exactly this mean.",
	receipt.MeanWithin:          "Their notices join without holes, and the mean lies within these prices. The file does not give it exactly, as for returned units or after an amendment.",
	receipt.MeanBeforeSeries:    "The mean is not checked, because the settlement begins before these steps. Either the series began with them, or the file lacks older notices.",
	receipt.MeanPerhapsReturned: "The mean lies outside these prices, and is not checked. It can be right for units that were refunded or have waited, which keep an earlier price.",
	receipt.MeanOutside:         "NOT EXPLAINED: the mean lies outside these prices.",
}

// meanPrice describes the evidence for the price of a settlement in a series.
func (d Describer) meanPrice(s receipt.WalkedSettlement) string {
	var by []string
	if len(s.Mean.Oracles) > 0 {
		by = append(by, "attested by "+phrase.List(names(s.Mean.Oracles), "and"))
	}
	if s.Mean.ByAdmins {
		by = append(by, "set by the admins")
	}
	text := fmt.Sprintf("The price is a mean by units. The steps of its time are %s, %s", d.noticedRange(s.Mean.Lowest, s.Mean.Highest, s.Market), strings.Join(by, ", or "))
	if s.Mean.Agreed {
		text += "; the dates and prices of the agreement also apply"
	}
	return text + ". " + meanFindings[s.Mean.Finding]
}

// MayBeMean returns a remark for settlements whose prices a verifier has no evidence for. No receipt states whether
// its market has a series. It returns "" for a market that began in kWh, whose prices are too coarse for one.
func (d Describer) MayBeMean(b *fsm.SettlementReceipt) string {
	if d.Release != "" || d.genesisUnit(b.Market) == unit.KWh {
		return ""
	}
	return "If a market has a price series, a settlement's price is a mean. The flags --walk and --prices of receipt get save the evidence for it.\n"
}
