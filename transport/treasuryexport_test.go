package transport

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// With an empty budget, an export waits until the budget has recovered, the reader
// disconnects or the server closes.
func TestExportWaitsForItsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		address := addressOf("192.0.2.1:1")
		for _, rate := range []float64{600, 0.001} {
			srv := closedServer(t, Limits{ChecksPerSecond: rate, ChecksBurst: maxBatchLines})
			srv.proofs.add(address, "ada", time.Now())
			ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
			begun := time.Now()
			var err error
			for n := 0; n < 3 && err == nil; n++ {
				err = srv.payForRows(ctx, address, maxBatchLines*usualRows)
			}
			if took := time.Since(begun); (err == nil) != (rate > 1) || took < 500*time.Millisecond {
				t.Errorf("at %v checks a second: %v after %s", rate, err, took)
			}
			cancel()
		}
		srv := closedServer(t, Limits{ChecksPerSecond: 0.001, ChecksBurst: maxBatchLines})
		if _, ok := srv.budgets.take(address, maxBatchLines, time.Now()); !ok {
			t.Fatal("a new address has no budget")
		}
		close(srv.stop)
		if err := srv.payForRows(t.Context(), address, query.RowsPerPayment*walkedRowsPerExported); err == nil {
			t.Error("an export continued after its server had closed")
		}
	})
}

const usualRows = 1 / defaultRowCost
