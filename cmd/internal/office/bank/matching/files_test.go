package matching

import (
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
)

// A manual transfer that failed with the SEPA file of its command would be made again.
func TestARejectionFailsOnlyTheTransfersOfItsFile(t *testing.T) {
	one := ofClaim("sun", 1)
	for _, id := range []string{claimFile, payouts.FileID([]string{one})} {
		r := Match(statementOf(moves{on(24, 0, "file="+id)}), ledgerOf(mixedFile()))[0]
		if len(r.Changes) != 1 || r.Changes[0].Payout.Reference != one {
			t.Errorf("%s: %v", id, r)
		}
	}
}
