package words

import (
	"fmt"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// correctionStep describes a receipt of a correction.
func (d Describer) correctionStep(b *fsm.DisputeReceipt) []string {
	lines := []string{
		fmt.Sprintf("Correction %d of market %s takes %s register units that cost %s back from settlement %d of meter %s.",
			b.Dispute, name(b.Market), phrase.Number(b.Units), d.Amount(b.Gross), b.Settlement, name(b.Meter)),
		d.correctionEvent(b),
	}
	return withNote(append(lines, d.transfers(b.Legs)...), b.Note, quoted.Text)
}

// correctionEvent says what a step of a correction does with the money.
func (d Describer) correctionEvent(b *fsm.DisputeReceipt) string {
	switch b.Status {
	case fsm.DisputeOpen:
		return fmt.Sprintf("The admins decided that %s owes %s to %s.", name(b.Provider), d.Amount(b.Gross), name(b.Payer))
	case fsm.DisputeUpheld:
		return fmt.Sprintf("%s paid %s back to %s.", name(b.Provider), d.Amount(b.Refund), name(b.Payer))
	}
	return "The admins dropped it, so the units count as before."
}

// owedCorrection describes a notice about the debt of a correction.
func (d Describer) owedCorrection(b *fsm.NoticeReceipt) string {
	debt := fmt.Sprintf("%s to %s, for the correction of meter %s in settlement %s",
		d.factAmount(b.Fact("amount")), name(b.Fact("payer")), name(b.Fact("meter")), name(b.Fact("settlement")))
	if b.Event == fsm.NoticeDropped {
		return fmt.Sprintf("Account %s no longer owes %s.", name(b.Fact("account")), debt)
	}
	return fmt.Sprintf("Account %s owes %s. It pays as soon as it has the money.", name(b.Fact("account")), debt)
}

// walkedCorrections adds up the corrections in a walk, without dropped ones. It returns "" if there are none.
func (d Describer) walkedCorrections(w receipt.Walked) string {
	var sum big.Int
	for _, s := range w.Settlements {
		var history claim.History
		history.Add(s.SettlementReceipt)
		for _, p := range s.Disputes {
			history.Add(p.Body)
		}
		sum.Add(&sum, history.Corrected.Big())
	}
	if sum.Sign() == 0 {
		return ""
	}
	return fmt.Sprintf("Corrections took back %s after the release.\n", d.ClusterMoney().Amount(sum.String()))
}
