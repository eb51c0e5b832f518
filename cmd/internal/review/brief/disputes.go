package brief

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func (w Writer) disputes(body any) []item {
	switch b := body.(type) {
	case *fsm.Dispute:
		return words.Each(b.Disputes, func(row fsm.DisputedSettlement) item { return w.newDispute(b, row) })
	case *fsm.Agree:
		return words.Each(b.Disputes, func(number uint64) item { return w.consent(Numbered{b.Market, number}) })
	case *fsm.Resolve:
		return words.Each(b.Resolutions, func(row fsm.Resolution) item { return w.decision(b, row) })
	case *fsm.Correct:
		return one(w.correction(b))
	}
	return nil
}

func (n Numbered) String() string { return fsm.NumberKey(name(n.Market), n.Number) }

func (w Writer) newDispute(b *fsm.Dispute, row fsm.DisputedSettlement) item {
	id := Numbered{b.Market, row.Settlement}
	it := item{
		headline: "Dispute settlement " + id.String(), plural: "Dispute %s settlements",
		facts: facts("Reason", words.DisputeReason(b.Reason), "Note", text(b.Note)),
	}
	found, known := w.Objects.Settlements.get(id)
	if !known || found.Delta == nil {
		it.warnings = unresolved("settlement")
		it.facts = append(facts("Owed instead", scale{}.of(row.Owed)), it.facts...)
		return it
	}
	s, settled := w.scaleOfMeter(found.Meter), uint64(*found.Delta)
	difference := max(settled, row.Owed) - min(settled, row.Owed)
	if b.Reason == oracle.WronglyExcluded {
		difference -= min(difference, uint64(found.ReclaimedUnits))
	}
	it.amount = shareOf(found.Gross, difference, settled)
	it.estimated = true
	stake := s.of(difference)
	if it.amount != nil {
		stake += ", about " + w.Words.Amount(*it.amount)
	}
	it.headline += " of " + name(found.Provider) + ": " + stake
	it.unproven = true
	it.facts = append(facts("Owed instead", s.of(row.Owed)), it.facts...)
	it.reported = facts("Meter", name(found.Meter), "Settled", s.of(settled)+" for "+w.reportedMoney(found.Gross), "Payer", name(found.Payer))
	switch {
	case w.isAdmission(b, found):
		it.lead = "It is upheld immediately, and needs no bond. " + irreversible
		it.warnings = []screen.Warning{{Serious: true, Text: "this dispute of " + id.String() + " costs you the difference: " + stake + "."}}
	case found.Agreed && b.Reason == oracle.WronglyExcluded:
		it.lead = "Under an agreement, this dispute needs no bond."
	default:
		market, _ := w.Objects.Markets.get(b.Market)
		it.lead = "A provider or payer deposits a bond: 1 % of the money that the dispute holds up, and at least the market's minimum."
		it.reported = append(it.reported, facts("Minimum bond", when(market.DisputeBond > 0, w.Words.Amount(fsm.Amount{Lo: uint64(market.DisputeBond)})))...)
	}
	return it
}

// shareOf estimates the price of some units from that of others. It returns nil if that is not possible.
func shareOf(price string, units, priced uint64) *fsm.Amount {
	amount := reportedAmount(price)
	if amount == nil || priced == 0 {
		return nil
	}
	share := new(big.Int).Mul(amount.Big(), new(big.Int).SetUint64(units))
	return reportedAmount(share.Quo(share, new(big.Int).SetUint64(priced)).String())
}

// isAdmission reports whether the signer disputes a settlement at their own expense.
func (w Writer) isAdmission(b *fsm.Dispute, s api.Settlement) bool {
	if b.Signer == nil {
		return false
	}
	d := oracle.Dispute{Reason: b.Reason, Opener: w.ownerOf(*b.Signer).name, Provider: "provider " + name(s.Provider), Payer: "payer " + name(s.Payer)}
	return d.IsAdmission()
}

// UpheldPrice estimates the money that moves if some units of a dispute are upheld. It returns nil if that is unknown.
func UpheldPrice(d api.Dispute, upheld uint64) *fsm.Amount {
	return shareOf(d.Gross, upheld, uint64(d.Units))
}

// aboutDispute describes an action that upholds some units of an open dispute, and returns the scale of its meter.
func (w Writer) aboutDispute(action string, id Numbered, upheld uint64) (item, scale) {
	it := item{headline: action + " dispute " + id.String(), plural: action + " %s disputes", lead: irreversible}
	d, known := w.Objects.Disputes.get(id)
	if !known {
		it.warnings = unresolved("dispute")
		return it, scale{}
	}
	it.unproven = true
	it.reported = facts("Allegation", words.DisputeReason(d.Reason)+", says "+name(d.Opener))
	pays := fmt.Sprintf(": %s pays %s ", name(d.Payer), name(d.Provider))
	switch it.amount = UpheldPrice(d, upheld); {
	case upheld == 0 || it.amount == nil:
		it.amount = reportedAmount(d.Gross)
		it.headline += fmt.Sprintf(" of %s over %s", name(d.Opener), w.reportedMoney(d.Gross))
	case d.Reason == oracle.WronglyExcluded:
		it.estimated = true
		it.headline += pays + "up to " + w.Words.Amount(*it.amount) + " more"
		it.plural += " of excluded units"
		it.lead = "Units above an agreement's ceiling wait. " + it.lead
	default:
		it.estimated = upheld != uint64(d.Units)
		it.headline += pays + when(it.estimated, "about ") + w.Words.Amount(*it.amount) + " less"
	}
	return it, w.scaleIn(id.Market, d.Decimals)
}

func (w Writer) consent(id Numbered) item {
	d, known := w.Objects.Disputes.get(id)
	it, s := w.aboutDispute("Agree with", id, uint64(d.Units))
	it.lead = "It is upheld once provider and payer agree. " + it.lead
	if !known || it.amount == nil {
		return it
	}
	disputed := fmt.Sprintf("%s of meter %s, settlement %d", s.of(uint64(d.Units)), name(d.Meter), d.Settlement)
	it.reported = append(it.reported, facts("Disputed", disputed)...)
	if d.Reason == oracle.WronglyExcluded {
		return it
	}
	fine := screen.Warning{Text: fmt.Sprintf("dispute %s: %s is also FINED at least the fee of %s.", id, name(d.Provider), w.reportedMoney(d.Fee))}
	if d.Reason == oracle.FalseReading { // no node reports the rate that the dispute has kept
		market, _ := w.Objects.Markets.get(id.Market)
		fine.Serious = true
		fine.Text += fmt.Sprintf(" Agreeing halves the fine for a false reading, which is %s unless the market's rate has changed.",
			w.Words.Amount(oracle.DecidedFine(d.Reason, *it.amount, market.SlashingRateBps)))
	}
	it.warnings = []screen.Warning{fine}
	return it
}

func (w Writer) decision(b *fsm.Resolve, row fsm.Resolution) item {
	id := Numbered{b.Market, row.Dispute}
	d, _ := w.Objects.Disputes.get(id)
	it, s := w.aboutDispute(cmp.Or(when(row.Upheld > 0, "Uphold"), "Dismiss"), id, row.Upheld)
	if row.Upheld > 0 && row.Upheld < uint64(d.Units) {
		it.headline = strings.Replace(it.headline, "Uphold", "Partly uphold", 1)
	}
	if bond := reportedAmount(d.Bond); bond != nil && !bond.IsZero() && row.Upheld < uint64(d.Units) {
		it.reported = append(it.reported, facts("Bond", w.Words.Amount(*bond)+", which "+name(d.Opener)+" loses if less than half is upheld")...)
	}
	it.exception = row.Upheld > 0
	it.facts = facts(
		"Upheld", when(row.Upheld > 0, s.of(row.Upheld)),
		"New reason", when(row.Reason != "", words.DisputeReason(row.Reason)),
		"Note", text(b.Note),
	)
	return it
}

func (w Writer) correction(b *fsm.Correct) item {
	it := item{
		headline: fmt.Sprintf("Claw back %s from %s for %s", w.Words.Amount(b.Total()), name(b.Provider), name(b.Payer)),
		plural:   "Make %s corrections", amount: new(b.Total()),
		lead:  "The provider also repays the fee, and is paid nothing while it owes a row. " + irreversible,
		facts: facts("Correction", "number "+phrase.Number(b.Number)+" of their agreement", "Note", text(b.Note)),
	}
	for _, row := range b.Rows {
		taken := fmt.Sprintf("%s for %s of meter %s", w.Words.Amount(row.Amount), w.scaleOfMeter(row.Meter).of(row.Units), name(row.Meter))
		it.facts = append(it.facts, facts(fmt.Sprint("Settlement ", row.Settlement), taken)...)
	}
	return it
}
