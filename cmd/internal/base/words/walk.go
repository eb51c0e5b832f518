package words

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/treasury"
)

// WalkSummary adds up a verified walk.
func (d Describer) WalkSummary(w receipt.Walked) string {
	var net fsm.Amount
	meters, readings := map[string]bool{}, 0
	for _, s := range w.Settlements {
		net, meters[s.Meter], readings = net.Add(s.Net), true, readings+len(s.Evidence)
	}
	text := fmt.Sprintf("In short: %s of %s earned %s, in %s.\n", phrase.Count(uint64(readings), "reading"), phrase.Count(uint64(len(meters)), "meter"),
		d.Amount(net), phrase.Count(uint64(len(w.Settlements)), "settlement"))
	if r := w.Withdrawal; r != nil {
		text += fmt.Sprintf("They cover %s of the withdrawal of %s from %s, which is %s.\n", d.Amount(w.Covered), d.Amount(r.Amount), name(r.Account), name(r.State))
	}
	if !w.Bonds.IsZero() {
		text += fmt.Sprintf("Bonds of disputes gave the provider another %s, which pays for no reading.\n", d.Amount(w.Bonds))
	}
	return text + WalkedDisputes(w) + d.walkedCorrections(w)
}

// WalkedDisputes counts the disputes of a walk by their ends. It returns "" if there are none.
func WalkedDisputes(w receipt.Walked) string {
	ends := map[string]int{}
	for _, s := range w.Settlements {
		last := map[uint64]*fsm.DisputeReceipt{}
		for _, p := range s.Disputes {
			if b := p.Body.(*fsm.DisputeReceipt); !b.IsCorrection() {
				last[b.Dispute] = b
			}
		}
		for _, b := range last {
			switch {
			case b.Status == fsm.DisputeUpheld && b.Upheld < b.Units:
				ends["partly upheld"]++
			case b.Status == fsm.DisputeAgreed:
				ends[fsm.DisputeOpen]++
			default:
				ends[b.Status]++
			}
		}
	}
	if len(ends) == 0 {
		return ""
	}
	return "Disputes: " + strings.Join(Each(slices.Sorted(maps.Keys(ends)), func(end string) string { return fmt.Sprint(ends[end], " ", end) }), ", ") + ".\n"
}

// Walk describes a verified walk, from the money back to the readings.
func (d Describer) Walk(w receipt.Walked) string {
	var b strings.Builder
	if r := w.Withdrawal; r != nil {
		fmt.Fprintf(&b, "%s\n", strings.Join(d.states(r), "\n"))
		paid := uint64(0)
		for _, s := range w.Settlements {
			if !s.Paid.IsZero() {
				paid++
			}
		}
		fmt.Fprintf(&b, "It is counted against the newest releases before its request: %s with %s in all. The money of one account is not told apart, so this order is a convention.\n",
			phrase.Count(paid, "settlement"), d.Amount(w.Covered))
	}
	for _, s := range w.Settlements {
		where := "its release is not in this file"
		if s.Release != nil {
			where = "released on " + Time(s.Release.At)
			if s.Release.Net != s.Net {
				where = fmt.Sprintf("%s of it released on %s, without what was disputed", d.Amount(s.Release.Net), Time(s.Release.At))
			}
		}
		lines := append(d.owed(s.SettlementReceipt, where), carried(s.SettlementReceipt))
		if s.Mean != nil {
			lines = append(lines, d.meanPrice(s))
		}
		for _, p := range s.Disputes {
			lines = append(lines, d.walkedDispute(p.Body.(*fsm.DisputeReceipt), s.SettlementReceipt))
		}
		if n := len(s.Evidence); n > 0 && s.Evidence[n-1].Register > s.ToRegister && len(s.Notices) == 0 {
			lines = append(lines, fmt.Sprintf("It ends %s below its reading. Another settlement has them, or an agreement has cut them (receipt get --walk --notices).",
				d.quantity(s.Evidence[n-1].Register-s.ToRegister, s.Decimals, s.Market)))
		}
		for _, p := range s.Notices {
			lines = append(lines, d.notice(p.Body.(*fsm.NoticeReceipt))[0])
		}
		fmt.Fprintf(&b, "\n%s\n", strings.Join(lines, "\n  "))
		for i, r := range s.Evidence {
			fmt.Fprintf(&b, "  %s\n", d.evidence(s, s.Readings.List[i], r))
		}
	}
	for _, p := range w.Unknown {
		fmt.Fprintf(&b, "\nOnly the known parts of the receipt in leaf %d were checked against the others.\n  %s\n", p.Leaf, strings.Join(NotUnderstood(p.Unknown), "\n  "))
	}
	return b.String()
}

// walkedDispute describes the effect of a dispute on the settlement of a walk.
func (d Describer) walkedDispute(b *fsm.DisputeReceipt, s *fsm.SettlementReceipt) string {
	if b.IsCorrection() {
		return fmt.Sprintf("Correction %d of %s: %s", b.Dispute, d.quantity(b.Units, s.Decimals, s.Market), d.correctionEvent(b))
	}
	text := fmt.Sprintf("Dispute %d about %s: %s.", b.Dispute, d.Amount(b.Gross), disputeEvent(b))
	if b.Upheld > 0 && b.Upheld < b.Units {
		text += fmt.Sprintf(" The opener was right about %s of the %s.", d.register(b.Upheld, s), d.quantity(b.Units, s.Decimals, s.Market))
	}
	for _, l := range b.Legs {
		if l.To == string(treasury.Bonds) {
			text += fmt.Sprintf(" %s deposited a bond of %s.", name(l.From), d.Amount(l.Amount))
		} else if l.From == string(treasury.Bonds) {
			text += fmt.Sprintf(" The bond of %s went to %s.", d.Amount(l.Amount), name(l.To))
		}
	}
	if !b.Refund.IsZero() {
		text += fmt.Sprintf(" The payer got %s back.", d.Amount(b.Refund))
	}
	if paid := receipt.PaidByDispute(b); !paid.IsZero() {
		text += fmt.Sprintf(" The provider got %s.", d.Amount(paid))
	}
	return text
}

// carried describes the fractions of a minor unit that a meter's settlements hand on.
func carried(b *fsm.SettlementReceipt) string {
	return fmt.Sprintf("Fractions of a minor unit: %s of the gross and %s of the fee came from the settlement before, %s and %s go to the next one.",
		phrase.Decimal(b.RemainderBefore, b.Decimals), phrase.Decimal(uint64(b.FeeRemainderBefore), 4),
		phrase.Decimal(b.RemainderAfter, b.Decimals), phrase.Decimal(uint64(b.FeeRemainderAfter), 4))
}

// evidence describes who vouches for one reading.
func (d Describer) evidence(s receipt.WalkedSettlement, cited fsm.SettledReading, r receipt.WalkedReading) string {
	signed := "its command has readings of other meters and is not in this file, so the committee vouches for the signature"
	if r.Signer != nil {
		signed = "signed by " + d.Signer(*r.Signer)
	}
	return fmt.Sprintf("Reading %d: register %s on %s; %s. Accepted by %s with weight %s of the required %s.%s", cited.Number,
		d.register(r.Register, s.SettlementReceipt), Time(r.MeasuredAt), signed, strings.Join(names(r.AcceptedBy), ", "),
		phrase.Number(r.Weight), phrase.Number(s.Required), d.excluded(s.SettlementReceipt, cited))
}
