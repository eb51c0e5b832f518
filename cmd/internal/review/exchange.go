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

// exchangedCatchUp cautions of accepted units that do not fit the capacity yet, because a rebase forfeits them.
func (r *reviewer) exchangedCatchUp(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter) error {
	m := k.meters[b.Meter]
	if m.Base == nil {
		return nil
	}
	from := m.Base.Register + m.Waiting
	highest := from
	spans := map[string]narrow.Period{m.Meter: {From: m.Base.MeasuredAt + 1, To: b.MeasuredAt}}
	err := narrow.EachRejected(ctx, r.Node, m.Market, spans, func(one api.Reading) {
		if one.Reason == string(oracle.OverCapacity) && one.Register != nil {
			highest = max(highest, *one.Register)
		}
	})
	if highest > from {
		stake := ""
		if !k.isAgreed(m) { // an agreement has its own prices
			stake = k.atStake(m, highest-from, oracle.Line{})
		}
		r.add(Caution, "This FORFEITS %s that oracles accepted, and that wait until they fit the capacity of meter %s.%s "+
			"Let a later reading of the old register credit them first: tallyvault explain meter/%s",
			QuantityOf(m, highest-from), m.Meter, stake, phrase.Quote(m.Meter))
	}
	return err
}

// exchangedClaims adds the cautions of a rebase, if its meter has an agreement.
func (r *reviewer) exchangedClaims(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter) error {
	m := k.meters[b.Meter]
	if !k.isAgreed(m) || m.Base == nil {
		return nil
	}
	a, err := client.Read(ctx, r.Node, api.GetAgreement.Of(m.Payer, m.Provider), nil)
	if err != nil {
		return err
	}
	for _, text := range k.exchangeCautions(m, words.LinesOf(a.Agreement), b) {
		r.add(Caution, "%s", text)
	}
	return nil
}

func (k MeterComparison) isAgreed(m api.Meter) bool {
	_, agreed := k.agreed[[3]string{m.Payer, m.Provider, m.Market}]
	return agreed
}

// exchangeCautions names what a rebase does to the claims of a meter with these lines of an agreement.
func (k MeterComparison) exchangeCautions(m api.Meter, lines []oracle.Line, b *fsm.RebaseMeter) (cautions []string) {
	if m.Highest > 0 {
		if counted := m.Base.Register + m.Waiting - min(m.Base.Register, m.Base.Excluded); api.Uint64(b.Register) < counted {
			line, _ := oracle.LineAt(lines, m.Market, b.MeasuredAt)
			cautions = append(cautions, fmt.Sprintf("meter %s has counted %s of at most %s. With this register they can be claimed and PAID AGAIN.%s",
				m.Meter, QuantityOf(m, counted), QuantityOf(m, m.Highest), k.atStake(m, counted-api.Uint64(b.Register), line)))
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

func (k MeterComparison) atStake(m api.Meter, units api.Uint64, line oracle.Line) string {
	return words.AtStake(k.money, oracle.PriceOf(uint64(units), line.Price(k.prices[m.Market]), m.Decimals).Big())
}
