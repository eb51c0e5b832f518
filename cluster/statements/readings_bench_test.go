package statements

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
)

var settlementPlan = strict.Compile(fsm.SettlementReceipt{})

// A load is meters that send a reading in each interval, and settle some of them together.
type load struct {
	name                            string
	meters, providers, each, rounds int
	intervalMs                      int64
}

// write adds the readings of one interval, and the settlements that are due. Those are staggered.
func (l load) write(w *Writer, at Position, round int) (Position, error) {
	now := head("2026-11-01 00:00:00").At + int64(round)*l.intervalMs
	perReading := uint64(l.intervalMs / 7_200) // 500 W
	register := func(round int) uint64 { return 1_000_000 + uint64(round)*perReading + uint64(round*round%97) }
	var err error
	for i := range l.meters {
		meter := fmt.Sprint("house-", i)
		err = errors.Join(err, w.Arrive(uint64(round), now, []oracle.SubmitReading{{Meter: meter, Register: register(round), MeasuredAt: now, IssuedAt: now}}))
		if (round+i)%l.each != 0 {
			continue
		}
		count := min(round, l.each)
		delta := register(round) - register(round-count)
		gross := delta * 12 / 1_000
		err = errors.Join(err, w.Add(at.Leaves, settlementPlan.Append(nil, &fsm.SettlementReceipt{
			ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindSettlement, At: now, Height: uint64(round)}, Market: "energy", Settlement: at.Leaves + 1, Status: fsm.StatusHeld,
			Meter: meter, Provider: fmt.Sprint("member-", i%l.providers), Payer: "city", Asset: "BLOCK",
			Readings:     fsm.CitedReadings{Count: uint64(count), List: make([]fsm.SettledReading, count)},
			FromRegister: register(round - count), ToRegister: register(round), Delta: delta, Decimals: 3,
			FromMeasuredAt: now - int64(count)*l.intervalMs, ToMeasuredAt: now,
			UnitPrice: 12, Gross: units(gross), Fee: units(gross / 100), Net: units(gross - gross/100),
		})))
		at.Leaves++
	}
	return at, err
}

// BenchmarkReadings reports the time and the bytes of rows for each reading.
func BenchmarkReadings(b *testing.B) {
	for _, l := range []load{
		{"daily", 200, 5, 48, 48 * 6, hourMs / 2},
		{"daily, a provider for each meter", 200, 200, 48, 48 * 6, hourMs / 2},
		{"real time", 200, 5, 1, 48, hourMs / 2},
		{"monthly", 1_000, 5, 1, 3, 30 * dayMs},
	} {
		b.Run(l.name, func(b *testing.B) {
			var x *Index
			for b.Loop() {
				x = index(b)
				x.db.NoSync = true
				for round := 1; round <= l.rounds; round++ {
					if err := x.Write(facts, func(w *Writer, at Position) (Position, error) { return l.write(w, at, round) }); err != nil {
						b.Fatal(err)
					}
				}
			}
			readings := float64(l.meters * l.rounds)
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/readings, "ns/reading")
			_ = x.db.View(func(tx *bbolt.Tx) error {
				b.ReportMetric(float64(tx.Bucket(bucketRows).Stats().LeafInuse)/readings, "B/reading")
				return nil
			})
		})
	}
}
