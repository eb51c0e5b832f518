// Package meanprice recomputes the unit price of a settlement in a market with a price series, from its readings and
// a tariff. The audit and the verifier of a walk use it. It shares no code with the spans of the state machine.
package meanprice

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// A Reading has the values that a provider signed.
type Reading struct {
	Number     uint64
	Register   uint64
	MeasuredAt int64
}

// A Part is the share of one reading in a settlement.
type Part struct {
	Reading     uint64
	From, Until int64 // the measurements of its base and of the reading
	Units       uint64
	oracle.ReadingPrice
}

// Parts prices the readings that the first receipt of a settlement lists. A settlement that an agreement has cut ends
// below its last reading, and so does the part of that reading.
func Parts(r *fsm.SettlementReceipt, readings []Reading, tariff oracle.Tariff) []Part {
	parts := make([]Part, len(readings))
	from, excluded, counted := r.FromMeasuredAt, r.ExcludedBefore, less(r.FromRegister, r.ExcludedBefore)
	for i, reading := range readings {
		if cited := r.Readings.List[i]; cited.Reason != "" {
			excluded = cited.Excluded
		}
		excluded = min(excluded, less(reading.Register, counted)) // it falls with a register that falls
		units := less(min(reading.Register-excluded, less(r.ToRegister, r.ExcludedAfter)), counted)
		parts[i] = Part{reading.Number, from, reading.MeasuredAt, units, tariff.Price(from, reading.MeasuredAt)}
		from, counted = reading.MeasuredAt, counted+units
	}
	return parts
}

func less(a, b uint64) uint64 { return a - min(a, b) }

// CheckMean returns an error unless the parts give the units and the unit price of a settlement. That price is the mean
// by units, rounded down, or the price of the last reading if there are no units.
func CheckMean(r *fsm.SettlementReceipt, parts []Part) error {
	if len(parts) == 0 {
		return errors.New("it lists no readings")
	}
	var value, worth big.Int
	units, mean := uint64(0), parts[len(parts)-1].UnitPrice
	for _, p := range parts {
		value.Add(&value, worth.Mul(worth.SetUint64(p.Units), new(big.Int).SetUint64(p.UnitPrice)))
		units += p.Units
	}
	if units != r.Delta {
		return fmt.Errorf("it has %d register units, but its readings have %d", r.Delta, units)
	}
	if units > 0 {
		mean = value.Quo(&value, worth.SetUint64(units)).Uint64()
	}
	if mean != r.UnitPrice {
		return fmt.Errorf("it has the unit price %d, but its readings and the attested prices give %d", r.UnitPrice, mean)
	}
	return nil
}

// CheckGaps returns an error unless each gap with units has its notice, and no other part has one.
func CheckGaps(parts []Part, notices []oracle.Gap) error {
	for _, p := range parts {
		i := slices.IndexFunc(notices, func(g oracle.Gap) bool { return g.Reading == p.Reading })
		switch {
		case i >= 0 && !p.fits(notices[i]):
			return fmt.Errorf("the notice gap of reading %d contradicts its times, its units or its prices", p.Reading)
		case i < 0 && p.IsGap() && p.Units > 0:
			return fmt.Errorf("reading %d gets the lowest price %d instead of the mean %d, and has no notice gap", p.Reading, p.UnitPrice, p.Mean)
		}
	}
	return nil
}

// fits reports whether a notice describes the part. It also counts the units that must wait above a ceiling.
func (p Part) fits(g oracle.Gap) bool {
	return p.IsGap() && g.From == p.From && g.Until == p.Until && g.UnitPrice == p.UnitPrice && g.Mean == p.Mean && g.Units >= p.Units
}
