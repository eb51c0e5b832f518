package receipt

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// Only a bond that the account got before the withdrawal explains it, and only once.
func TestBondsBeforeAWithdrawal(t *testing.T) {
	end := func(leaf uint64, to string) Proven {
		return Proven{Leaf: leaf, Body: &fsm.DisputeReceipt{Legs: []fsm.ReceiptLeg{{From: "bonds/held", To: to, Amount: fsm.Amount{Lo: leaf}}}}}
	}
	s := WalkedSettlement{Disputes: []Proven{end(3, "provider/kivu"), end(3, "provider/kivu"), end(5, "payer/grant"), end(20, "provider/kivu")}}
	if got := s.bondsBefore(10, "provider/kivu"); got.Lo != 3 {
		t.Errorf("%v, want 3", got)
	}
}
