package statements

import (
	"encoding/binary"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// MarketDecimals is the precision of the units in a [MarketDay]. Meters of a market can have different ones.
const MarketDecimals = oracle.MaxDecimals

// A MarketDay adds up what happened in a market, or with one of its meters, on one day.
type MarketDay struct {
	Day         Day
	Settlements uint64
	Rejected    uint64   // readings that earned nothing
	Units       *big.Int // settled, in 10^-MarketDecimals of the market's unit
	Gross       *big.Int // their price with the fee, also if the payer has not paid yet
	Rehearsed   uint64   // settlements of a rehearsal; they are in no other figure
}

func (m *MarketDay) encode() []byte {
	out := binary.AppendUvarint(binary.AppendUvarint(nil, m.Settlements), m.Rejected)
	return binary.AppendUvarint(appendInt(appendInt(out, m.Units), m.Gross), m.Rehearsed)
}

func decodeMarket(key, value []byte) (MarketDay, error) {
	d := decoderOf(value)
	out := MarketDay{Day: Day(periodOf(key)), Settlements: d.uint(), Rejected: d.uint(), Units: d.int(), Gross: d.int(), Rehearsed: d.uint()}
	return out, d.err
}

// marketAccount and meterAccount are the names under which the index numbers markets and meters.
func marketAccount(market string) string { return "market/" + market }

func meterAccount(meter string) string { return "meter/" + meter }

// addToMarket adds a receipt to the day of its market and of its meter. Only the first receipt of a
// settlement counts.
func (w *Writer) addToMarket(day Day, body any) error {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if len(r.Readings.List) == 0 {
			return nil
		}
		if r.Status == fsm.StatusRehearsal {
			return w.changeDays(r.Market, r.Meter, day, func(m *MarketDay) { m.Rehearsed++ })
		}
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(MarketDecimals-r.Decimals)), nil)
		units := scale.Mul(scale, new(big.Int).SetUint64(r.Delta))
		return w.changeDays(r.Market, r.Meter, day, func(m *MarketDay) {
			m.Settlements++
			m.Units.Add(m.Units, units)
			m.Gross.Add(m.Gross, r.Gross.Big())
		})
	case *fsm.ReadingReceipt:
		if !isRejected(r) {
			return nil
		}
		return w.changeDays(r.Market, r.Meter, day, func(m *MarketDay) { m.Rejected++ })
	}
	return nil
}

func isRejected(r *fsm.ReadingReceipt) bool {
	return r.Status == string(oracle.Rejected) || r.Status == string(oracle.QuorumFailed)
}

// changeDays changes the sums of a market and of a meter on a day.
func (w *Writer) changeDays(market, meter string, day Day, change func(*MarketDay)) error {
	for _, name := range []string{marketAccount(market), meterAccount(meter)} {
		a, err := w.account(name)
		if err != nil {
			return err
		}
		empty := func() MarketDay { return MarketDay{Day: day, Units: new(big.Int), Gross: new(big.Int)} }
		m, err := kept(w, bucketMarkets, rowKey(a.id, uint32(day)), empty, decodeMarket)
		if err != nil {
			return err
		}
		change(m)
	}
	return nil
}

// MarketDays calls yield for the days from first to last on which something was settled or rejected in a market.
func (r *Reader) MarketDays(market string, first, last Day, yield func(MarketDay)) error {
	return r.days(marketAccount(market), first, last, yield)
}

// MeterDays is MarketDays for one meter.
func (r *Reader) MeterDays(meter string, first, last Day, yield func(MarketDay)) error {
	return r.days(meterAccount(meter), first, last, yield)
}

func (r *Reader) days(name string, first, last Day, yield func(MarketDay)) error {
	return r.periods(bucketMarkets, name, uint32(first), uint32(last), func(key, value []byte) error {
		day, err := decodeMarket(key, value)
		if err == nil {
			yield(day)
		}
		return err
	})
}
