package statements

import (
	"cmp"
	"math"
	"slices"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// measured is the row of a settlement: when its units were measured, and what is left of it after refunds.
type measured struct {
	restored          bool // its units are those that an earlier settlement excluded
	decimals          uint8
	units             uint64
	gross, fee        fsm.Amount
	counted, excluded curve
}

// encode returns nil for an unknown settlement, so that it gets no row.
func (m *measured) encode() []byte {
	if !m.exists() {
		return nil
	}
	out := appendUints(make([]byte, 0, 32+3*len(m.counted)), flag(m.restored), uint64(m.decimals), m.units)
	return appendPoints(appendPoints(appendAmount(appendAmount(out, m.gross), m.fee), m.counted), m.excluded)
}

func decodeMeasured(_, value []byte) (measured, error) {
	d := decoderOf(value)
	m := measured{
		restored: d.uint() != 0, decimals: uint8(d.uint()), units: d.uint(), gross: d.amount(), fee: d.amount(),
		counted: d.points(), excluded: d.points(),
	}
	return m, d.err
}

func (m *measured) exists() bool { return len(m.counted) > 0 }

// until returns the part that was measured up to a time. The part of a period is the difference of two such results, so
// rounding loses nothing. Refunded units are the highest ones, as in the rules, and the money follows the units.
func (m *measured) until(t int64) tally {
	units, gross, fee := m.partUntil(t)
	return tally{units, gross, fee}
}

func (m *measured) partUntil(t int64) (units, gross, fee uint128.Uint128) {
	if t >= m.counted.last().at {
		return uint128.From64(m.units), m.gross, m.fee
	}
	part := min(m.counted.at(t), m.units)
	return uint128.From64(part), share(m.gross, part, m.units), share(m.fee, part, m.units)
}

// times returns the first and the last ms of measuring. A reading at midnight ends the day before.
func (m *measured) times() (first, last int64) {
	last = m.counted.last().at - 1
	return min(m.counted[0].at, last), last
}

// measuredOf returns the row of a settlement of a meter.
func (w *Writer) measuredOf(meter string, settlement uint64) (*measured, error) {
	a, err := w.account(meterAccount(meter))
	if err != nil {
		return nil, err
	}
	return kept(w, bucketMeasured, measuredKey(a.id, settlement), zero[measured], decodeMeasured)
}

func measuredKey(meter uint32, settlement uint64) []byte {
	return order.AppendUint64(order.AppendUint32(nil, meter), settlement)
}

// addToEnergy adds a receipt to the count by the time of measuring.
func (w *Writer) addToEnergy(body any) error {
	switch r := body.(type) {
	case *fsm.ReadingReceipt:
		s, err := w.service(r.Meter)
		if err != nil {
			return err
		}
		if i := slices.Index(s.unsettled, point{r.MeasuredAt, r.Register}); i >= 0 {
			s.unsettled = slices.Delete(s.unsettled, i, i+1)
		}
	case *fsm.SettlementReceipt:
		return w.addMeasured(r)
	case *fsm.DisputeReceipt:
		if r.Status == fsm.DisputeUpheld && r.Reason != oracle.WronglyExcluded {
			return w.addRefund(r)
		}
	}
	return nil
}

// addMeasured adds a settlement with its first receipt.
func (w *Writer) addMeasured(r *fsm.SettlementReceipt) error {
	s, err := w.service(r.Meter)
	if err != nil {
		return err
	}
	var registers []point
	if len(r.Readings.List) > 0 {
		registers = s.settle(r.FromMeasuredAt, r.ToMeasuredAt)
	}
	if r.Status == fsm.StatusRehearsal {
		return nil
	}
	m, err := w.measuredOf(r.Meter, r.Settlement)
	if err != nil {
		return err
	}
	next := *m
	if !m.exists() {
		next = measured{restored: r.Restores != 0, decimals: r.Decimals, units: r.Delta, gross: r.Gross}
		next.counted, next.excluded = curvesOf(r, registers)
	}
	if !m.exists() && next.restored {
		original, err := w.measuredOf(r.Meter, r.Restores)
		if err != nil {
			return err
		}
		if len(original.excluded) > 0 {
			next.counted = original.excluded.scaled(r.Delta)
		}
	}
	next.fee = lessOrZero(r.Fee, r.RefundedFee) // a refund before the payment does not state its fee
	return w.replaceMeasured(m, next, r.Market, r.Provider, r.Payer)
}

// settle returns the registers that a settlement between two times covers, in order, and forgets them. The last one
// stays, because its reading can also begin the next settlement.
func (s *service) settle(from, to int64) (registers []point) {
	slices.SortStableFunc(s.unsettled, func(a, b point) int { return cmp.Compare(a.at, b.at) })
	for _, p := range s.unsettled {
		if p.at > from && p.at <= to {
			registers = append(registers, p)
		}
	}
	s.unsettled = slices.DeleteFunc(s.unsettled, func(p point) bool { return p.at < to })
	return registers
}

// addRefund takes the units of an upheld dispute out of their settlement. No rule checks the rows of a correction, so
// it takes at most what the settlement of this meter has. A rehearsal has no row.
func (w *Writer) addRefund(r *fsm.DisputeReceipt) error {
	m, err := w.measuredOf(r.Meter, r.Settlement)
	if err != nil || !m.exists() {
		return err
	}
	next := *m
	next.units -= min(m.units, r.Upheld)
	next.gross, next.fee = lessOrZero(m.gross, r.Refund), lessOrZero(m.fee, RefundedFee(r))
	return w.replaceMeasured(m, next, r.Market, r.Provider, r.Payer)
}

// RefundedFee returns the treasury's part of the refund of an upheld dispute.
func RefundedFee(r *fsm.DisputeReceipt) fsm.Amount {
	fee := share(r.Fee, r.Upheld, r.Units)
	for _, l := range r.Legs {
		if l.From == string(treasury.ProviderHeld(r.Provider)) && l.To == string(treasury.Payer(r.Payer)) {
			fee = lessOrZero(r.Refund, l.Amount)
		}
	}
	return fee
}

func lessOrZero(a, b fsm.Amount) fsm.Amount {
	if a.Cmp(b) < 0 {
		return uint128.Zero
	}
	return a.Sub(b)
}

// MeterEnergy returns what a meter measured between each two neighbours of some ascending times, its newest measurement
// that is settled, and the number of rows that it has read.
func (r *Reader) MeterEnergy(meter string, bounds []int64) (periods []Energy, until int64, rows int, err error) {
	id, err := r.account(meterAccount(meter))
	if err != nil {
		return nil, 0, 0, err
	}
	sums, decimals := make([]tally, len(bounds)-1), uint8(0) // they are fixed with the first credit
	for limit := measuredKey(id, math.MaxUint64); ; rows++ {
		found, err := r.before(bucketMeasured, id, limit)
		if err != nil || found.key == nil {
			return energyOf(sums, decimals), until, rows, err
		}
		m, err := decodeMeasured(found.key, found.value)
		if err != nil {
			return nil, 0, 0, err
		}
		first, last := m.times()
		limit, decimals, until = found.key, m.decimals, max(until, last+1)
		if last < bounds[0] && !m.restored { // all settlements before it were measured earlier
			return energyOf(sums, decimals), until, rows, nil
		}
		for i := max(periodAt(bounds, first), 0); i < len(sums) && bounds[i] <= last; i++ {
			sums[i] = sums[i].plus(m.until(bounds[i+1]).minus(m.until(bounds[i])))
		}
	}
}
