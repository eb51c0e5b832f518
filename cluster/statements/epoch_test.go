package statements

import (
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

const hour0 = 480_000 // an hour of 2024

// settlement covers some hours. In each, the meter could register 100 units.
func settlement(height, hours int64, readings ...fsm.SettledReading) *fsm.SettlementReceipt {
	return &fsm.SettlementReceipt{
		ReceiptHead: fsm.ReceiptHead{Height: uint64(height), At: (hour0+30)*hourMs + height*1_000}, Status: fsm.StatusHeld, Market: "energy", Provider: "sunny", Payer: "city", Meter: "roof",
		Delta: uint64(25 * hours), UnitPrice: 4, Decimals: MarketDecimals, FromMeasuredAt: hour0 * hourMs, ToMeasuredAt: (hour0 + hours) * hourMs,
		Gross: units(uint64(100 * hours)), Fee: units(uint64(10 * hours)), Net: units(uint64(90 * hours)), Readings: fsm.CitedReadings{List: readings},
	}
}

func (s Settled) String() string {
	return fmt.Sprintf("%v for %v, net %v, fees %v, %v of %v", s.Intervals, s.Gross, s.Net, s.Fees, s.Delivered, s.Possible)
}

// Each epoch has its settlements, and each hour its measurements, in any order of the receipts. Only the first receipt
// of a settlement counts, and rehearsals do too.
func TestEpochsAndHours(t *testing.T) {
	first := fsm.SettledReading{Number: 1}
	rehearsal, later := settlement(19, 1, first), settlement(27, 3)
	rehearsal.Status = fsm.StatusRehearsal
	dispute := func(height uint64, status string) *fsm.DisputeReceipt {
		return &fsm.DisputeReceipt{
			ReceiptHead: fsm.ReceiptHead{Height: height, At: (hour0 + 2) * hourMs}, Market: "energy", Status: status, Provider: "sunny", Payer: "city", Meter: "roof",
			Gross: units(100), Fee: units(10), Refund: units(50), Fine: units(7),
		}
	}
	bodies := []any{settlement(17, 3, first), rehearsal, later, dispute(45, fsm.DisputeOpen), dispute(48, fsm.DisputeUpheld)}
	want := []string{
		"epoch 1: 8000000 for 400, net 360, fees 40, 400 of 1600",
		"epoch 2: 0 for 0, net 0, fees 0, 0 of 0",
		"epoch 3: 0 for 0, net 0, fees 0, 0 of 0",
		"epoch 4: 0 for 0, net -52, fees -5, 0 of 0",
		"hour 0: 4000000 for 200, net 180, fees 20, 200 of 800",
		"hour 1: 2000000 for 100, net 90, fees 10, 100 of 400",
		"hour 2: 2000000 for 100, net 38, fees 5, 100 of 400",
		"hour 3: 0 for 0, net 0, fees 0, 0 of 0",
	}
	for _, batch := range []int{1, 3, 100} {
		x := index(t)
		add(t, x, batch, bodies)
		var got []string
		err := x.Read(func(r *Reader) error {
			sums, err := r.Epochs("energy", 1, 4)
			for _, e := range sums {
				got = append(got, fmt.Sprintf("epoch %d: %v", e.Epoch, e.Settled))
			}
			if err != nil {
				return err
			}
			before, err := r.Hours("energy", hour0+2, hour0+2, 4)
			if err != nil || before[0].Net.Int64() != 90 {
				t.Errorf("a refund in epoch 4 changes the hours as they were before it: %v, %v", before, err)
			}
			hours, err := r.Hours("energy", hour0, hour0+3, 5)
			for i, h := range hours {
				got = append(got, fmt.Sprintf("hour %d: %v", i, h))
			}
			if none, err := r.Epochs("water", 1, 1); err != nil || len(none) != 1 || none[0].Gross.Sign() != 0 {
				t.Errorf("an unknown market has %+v, %v", none, err)
			}
			return err
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("in batches of %d: %v\n%q\nwant\n%q", batch, err, got, want)
		}
	}
}

// A settlement of a long time is spread over its last week, and no unit is lost.
func TestLongSettlement(t *testing.T) {
	x := index(t)
	add(t, x, 1, []any{settlement(1, 10_000, fsm.SettledReading{Number: 1})})
	sum := NewSettled()
	if err := x.Read(func(r *Reader) error {
		hours, err := r.Hours("energy", hour0+10_000-mostHours, hour0+10_000, 1)
		for _, h := range hours {
			sum.Add(h)
		}
		return err
	}); err != nil || sum.Gross.Int64() != 1_000_000 || sum.Net.Int64() != 900_000 {
		t.Errorf("%v, %v", sum, err)
	}
}

// Each hour of a spread gets the sum of the parts that each settlement alone would give it.
func TestSpreadRoundsEachSettlement(t *testing.T) {
	const count = 7
	s := spread{each: NewSettled(), extra: make([][settledSums]int64, count)}
	var want [count]int64
	for _, gross := range []int64{0, 1, 6, 7, 100, 1_000_003, -10} {
		s.add(Settled{Gross: big.NewInt(gross)})
		for i := range int64(count) {
			want[i] += gross*(i+1)/count - gross*i/count
		}
	}
	for i, extra := range s.extra {
		if got := s.each.Gross.Int64() + extra[1]; got != want[i] {
			t.Errorf("hour %d has %d, want %d", i, got, want[i])
		}
	}
}
