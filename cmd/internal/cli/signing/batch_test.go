package signing

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The inboxes list the commands of one run by their ids, which are random.
func TestABatchHasCorrectionsInTheirTurn(t *testing.T) {
	var posted []client.Pending
	for _, number := range []uint64{3, 1, 2} {
		posted = append(posted, client.Pending{Command: command.Unsigned("correct", &fsm.Correct{
			ThresholdHeader: fsm.ThresholdHeader{Era: genesis.FirstEra, Salt: [16]byte{byte(number)}, IssuedAt: 1, ExpiresAt: 2},
			Payer:           "grant", Provider: "sola", Number: number, Note: "not found",
			Rows: []fsm.CorrectionRow{{Meter: "h", Settlement: number, Units: 1, Amount: fsm.Amount{Lo: 1}}},
		})})
	}
	batches := batchesOf(posted)
	if len(batches) != 1 {
		t.Fatalf("%d batches", len(batches))
	}
	for i, p := range batches[0] {
		if turn := turnOf(p.Command); turn != uint64(i+1) {
			t.Errorf("place %d has correction %d", i+1, turn)
		}
	}
}
