package statements

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// monthOfRows returns the receipts of an agreement, and of one claim from its verdict to its release.
func monthOfRows(rows int) []any {
	at, from, to := head("2026-12-03 10:00:00"), head("2026-11-01 00:00:00").At, head("2026-12-01 00:00:00").At
	pair := []fsm.Field{{Name: "payer", Value: "city"}, {Name: "provider", Value: "sunny"}}
	bodies := []any{&fsm.ThresholdReceipt{ReceiptHead: at, Command: fsm.TypeSetAgreement.String(), Facts: pair}}
	for i := range uint64(rows) {
		bodies = append(bodies, &fsm.SettlementReceipt{
			ReceiptHead: at, Market: "mwh", Settlement: i + 1, Status: fsm.StatusHeld, Provider: "sunny", Payer: "city", Meter: fmt.Sprint("house-", i),
			FromMeasuredAt: from, ToMeasuredAt: to, Decimals: 6, UnitPrice: 10_000, Delta: 25_000, Gross: units(250), Fee: units(2), Net: units(248),
			Readings: fsm.CitedReadings{Count: 1, From: i + 1, List: []fsm.SettledReading{{Number: i + 1}}},
		})
	}
	for i := range uint64(rows) {
		bodies = append(bodies, &fsm.ReleaseReceipt{ReceiptHead: at, Market: "mwh", Settlement: i + 1, Provider: "sunny", Net: units(248), Fee: units(2)})
	}
	return bodies
}

// BenchmarkClaim writes a claim of 10,000 rows, and reads them in pages.
func BenchmarkClaim(b *testing.B) {
	const rows, page = 10_000, 1_000
	bodies := monthOfRows(rows)
	name, err := claim.ParseName("city/sunny/2026-11")
	if err != nil {
		b.Fatal(err)
	}
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			add(b, index(b), rows/2, bodies)
		}
	})
	b.Run("read", func(b *testing.B) {
		x := index(b)
		add(b, x, rows/2, bodies)
		for b.Loop() {
			for read, after := 0, ""; read < rows; read += page {
				err := x.Read(func(r *Reader) error {
					meters, err := r.ClaimMeters(name, after, page)
					for _, meter := range meters {
						_, failed := r.ClaimRow(name, meter)
						err = errors.Join(err, failed)
					}
					after = meters[page-1]
					return err
				})
				if err != nil {
					b.Fatal(err)
				}
			}
		}
	})
}
