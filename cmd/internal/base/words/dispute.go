package words

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// DisputeReason describes the reason of a dispute.
func DisputeReason(reason string) string { return cmp.Or(fsm.DisputeClaim(reason), name(reason)) }

func dispute(b *fsm.Dispute) []string {
	lines := []string{fmt.Sprintf("Disputes %s of market %s: %s.", phrase.Count(uint64(len(b.Disputes)), "settlement"), name(b.Market), DisputeReason(b.Reason))}
	lines = append(lines, FirstOf(Each(b.Disputes, func(d fsm.DisputedSettlement) string {
		if b.Reason == oracle.WronglyExcluded {
			return fmt.Sprintf("Settlement %d: %s register units are owed, with the excluded ones.", d.Settlement, phrase.Number(d.Owed))
		}
		return fmt.Sprintf("Settlement %d: only %s register units are owed.", d.Settlement, phrase.Number(d.Owed))
	}), maxNumbers)...)
	lines = append(lines, "Only the difference is disputed and stays held. A provider or payer deposits a bond for each settlement:",
		"1 % of the disputed price, and at least the market's smallest bond (dispute_bond).")
	if b.Reason == oracle.WronglyExcluded {
		lines = append(lines, "A settlement with the price of an agreement takes no bond for this reason.")
	}
	return withNote(lines, b.Note, strconv.QuoteToASCII)
}

func withNote(lines []string, note string, quote func(string) string) []string {
	if note == "" {
		return lines
	}
	return append(lines, "Note: "+quote(note)+".")
}

func (d Describer) resolve(b *fsm.Resolve) []string {
	lines := []string{fmt.Sprintf("Decides %s of market %s. This cannot be undone.", phrase.Count(uint64(len(b.Resolutions)), "dispute"), name(b.Market))}
	for _, r := range b.Resolutions {
		if r.Upheld == 0 {
			lines = append(lines, fmt.Sprintf("Dispute %d is dismissed.", r.Dispute))
			continue
		}
		upheld := phrase.Number(r.Upheld) + " register units"
		if decimals, known := d.Decimals[fsm.NumberKey(b.Market, r.Dispute)]; known && d.Units[b.Market] != "" {
			upheld = unit.Quantity(r.Upheld, decimals, d.Units[b.Market])
		}
		line := fmt.Sprintf("Dispute %d: the opener is right about %s.", r.Dispute, upheld)
		if r.Reason != "" {
			line += " The reason is another one: " + DisputeReason(r.Reason) + "."
		}
		lines = append(lines, line)
	}
	return withNote(lines, b.Note, strconv.QuoteToASCII)
}

// disputeStep describes a receipt of a dispute.
func (d Describer) disputeStep(b *fsm.DisputeReceipt) []string {
	if b.IsCorrection() {
		return d.correctionStep(b)
	}
	lines := []string{fmt.Sprintf("Dispute %d of market %s, about settlement %d of meter %s: %s.", b.Dispute, b.Market, b.Settlement, b.Meter, disputeEvent(b))}
	lines = append(lines, fmt.Sprintf("%s disputes %s register units that cost %s: %s.", name(b.Opener), phrase.Number(b.Units),
		d.Amount(b.Gross), DisputeReason(b.Reason)))
	if b.Status == fsm.DisputeUpheld {
		lines = append(lines, fmt.Sprintf("The opener is right about %s of them. Refund %s, fine %s.", phrase.Number(b.Upheld), d.Amount(b.Refund), d.Amount(b.Fine)))
	}
	if b.BondLost {
		lines = append(lines, fmt.Sprintf("The bond of %s went to the other party.", d.Amount(b.Bond)))
	}
	return withNote(append(lines, d.transfers(b.Legs)...), b.Note, quoted.Text)
}

func disputeEvent(b *fsm.DisputeReceipt) string {
	switch b.Status {
	case fsm.DisputeOpen:
		return "opened by " + name(b.By)
	case fsm.DisputeAgreed:
		return name(b.By) + " agrees with the opener"
	}
	how := map[string]string{oracle.ByAgreement: "provider and payer agreed", oracle.ByDecision: "the admins decided", oracle.BySilence: "nobody decided in time"}[b.By]
	return b.Status + ", because " + how
}
