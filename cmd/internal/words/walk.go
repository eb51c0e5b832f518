package words

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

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
		for _, p := range s.Disputes {
			lines = append(lines, d.walkedDispute(p.Body.(*fsm.DisputeReceipt)))
		}
		if n := len(s.Evidence); n > 0 && s.Evidence[n-1].Register > s.ToRegister && len(s.Notices) == 0 {
			lines = append(lines, fmt.Sprintf("It ends %s units below its reading. Another settlement has them, or an agreement has cut them (receipt get --walk --notices).",
				phrase.Decimal(s.Evidence[n-1].Register-s.ToRegister, s.Decimals)))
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
func (d Describer) walkedDispute(b *fsm.DisputeReceipt) string {
	text := fmt.Sprintf("Dispute %d about %s: %s.", b.Dispute, d.Amount(b.Gross), disputeEvent(b))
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
		phrase.Decimal(r.Register, s.Decimals), Time(r.MeasuredAt), signed, strings.Join(names(r.AcceptedBy), ", "),
		phrase.Number(r.Weight), phrase.Number(s.Required), excluded(s.SettlementReceipt, cited))
}
