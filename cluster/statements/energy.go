package statements

import (
	"encoding/binary"
	"maps"
	"math/big"
	"slices"

	"lukechampine.com/uint128"
)

const (
	// EnergyDays is the most days before its last reading over which a settlement adds to the [Energy] of its market,
	// provider and payer. No read goes further back.
	EnergyDays = 400
	// daysPerWrite bounds the memory of a write: each day of a settlement can change three rows of some hundred bytes.
	daysPerWrite = 16_384

	// The days of all time zones begin with a quarter of an hour.
	quarterMs      = hourMs / 4
	quartersPerDay = dayMs / quarterMs
)

// Energy is what was measured in a period and counts: settled and restored units less refunded ones, without rehearsals.
type Energy struct {
	Units      *big.Int // in 10^-MarketDecimals of the market's unit
	Gross, Fee *big.Int // their price, also if the payer has not paid yet, and the treasury's part of it
}

// A tally has register units, their gross and their fee. Its arithmetic wraps around, so it can be a change below zero.
type tally [3]uint128.Uint128

func (t tally) plus(u tally) tally {
	return tally{t[0].AddWrap(u[0]), t[1].AddWrap(u[1]), t[2].AddWrap(u[2])}
}

func (t *tally) add(units, gross, fee uint128.Uint128) {
	t[0], t[1], t[2] = t[0].AddWrap(units), t[1].AddWrap(gross), t[2].AddWrap(fee)
}

func (t tally) minus(u tally) tally {
	return tally{t[0].SubWrap(u[0]), t[1].SubWrap(u[1]), t[2].SubWrap(u[2])}
}

func energyOf(sums []tally, decimals uint8) (out []Energy) {
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(MarketDecimals-decimals)), nil)
	for _, t := range sums {
		out = append(out, Energy{Units: new(big.Int).Mul(t[0].Big(), scale), Gross: t[1].Big(), Fee: t[2].Big()})
	}
	return out
}

// periodAt returns the index of the last of some ascending times that is not after t, or -1.
func periodAt(bounds []int64, t int64) int {
	i, _ := slices.BinarySearch(bounds, t+1)
	return i - 1
}

// quarters are the tallies of a day in UTC.
type quarters [quartersPerDay]tally

// packedQuarters is the row of some quarters: all units, then all grosses, then all fees. Zeros are omitted.
// A number that follows some, or needs more than 64 bits, has a head: 0, and twice their count plus 1 for such a length.
// A day with only zeros has no row.
type packedQuarters []byte

func (p *packedQuarters) encode() []byte { return *p }

func keepPacked(_, value []byte) (packedQuarters, error) { return value, nil }

func (q *quarters) pack() packedQuarters {
	out, zeros := make([]byte, 0, 1024), uint64(0)
	for column := range len(tally{}) {
		for i := range q {
			n := q[i][column]
			if n.IsZero() {
				zeros++
				continue
			}
			if zeros > 0 || n.Hi > 0 {
				out = binary.AppendUvarint(append(out, 0), zeros<<1|flag(n.Hi > 0))
			}
			if out, zeros = binary.AppendUvarint(out, n.Lo), 0; n.Hi > 0 {
				out = binary.AppendUvarint(out, n.Hi)
			}
		}
	}
	return append(packedQuarters(nil), out...)
}

// add adds a row.
func (q *quarters) add(row packedQuarters) error {
	d := decoderOf(row)
	for place := uint64(0); len(d.rest) > 0 && d.err == nil; place++ {
		n := uint128.From64(d.uint())
		if n.IsZero() {
			head := d.uint()
			if place, n.Lo = place+head>>1, d.uint(); head&1 != 0 {
				n.Hi = d.uint()
			}
		}
		if place >= quartersPerDay*uint64(len(tally{})) {
			return damaged("a day has too many quarters of an hour")
		}
		sum := &q[place%quartersPerDay][place/quartersPerDay]
		*sum = sum.AddWrap(n)
	}
	return d.err
}

// A deal is the settlements that change the same rows of quarters.
type deal struct {
	accounts [3]uint32 // provider, payer and market
	market   string
	decimals uint8
}

// A revision is a change of a settlement's row.
type revision struct{ before, after measured }

// replaceMeasured changes the row of a settlement, and keeps the change for [Writer.addRevisions].
func (w *Writer) replaceMeasured(m *measured, next measured, market, provider, payer string) error {
	d := deal{market: market, decimals: next.decimals}
	for i, name := range append(parties(provider, payer), marketAccount(market)) {
		a, err := w.account(name)
		if err != nil {
			return err
		}
		d.accounts[i] = a.id
	}
	w.revisions[d] = append(w.revisions[d], revision{*m, next})
	first, last := next.times()
	w.spannedDays += min((last-first)/dayMs, EnergyDays)
	*m = next
	return nil
}

// IsFull reports whether the write should end, because its settlements span so many days.
func (w *Writer) IsFull() bool { return w.spannedDays >= daysPerWrite }

// addRevisions adds the settlements and refunds of a write to the rows of quarters. It unpacks one deal at a time,
// since a write can have thousands.
func (w *Writer) addRevisions() error {
	for d, revisions := range w.revisions {
		changes := map[Day]*quarters{}
		for _, r := range revisions {
			if r.before.exists() {
				r.before.spread(changes, true)
			}
			r.after.spread(changes, false)
		}
		for day, change := range changes {
			for _, account := range d.accounts {
				key := rowKey(account, uint32(day), append([]byte{d.decimals}, d.market...)...)
				row, err := kept(w, bucketQuarters, key, zero[packedQuarters], keepPacked)
				if err != nil {
					return err
				}
				sum := *change
				if err := sum.add(*row); err != nil {
					return err
				}
				*row = sum.pack()
			}
		}
	}
	return nil
}

// spread adds a settlement to the quarters of its days, or subtracts it. It omits those that are too old for any reader.
func (m *measured) spread(days map[Day]*quarters, subtract bool) {
	first, last := m.times()
	t := max(first, last-(EnergyDays+2)*dayMs, 0) / quarterMs * quarterMs
	units, gross, fee := m.partUntil(t)
	for t <= last {
		day := DayOf(t)
		if days[day] == nil {
			days[day] = new(quarters)
		}
		q := days[day]
		for i := t % dayMs / quarterMs; i < quartersPerDay && t <= last; i++ {
			t += quarterMs
			nextUnits, nextGross, nextFee := m.partUntil(t)
			if subtract {
				q[i].add(units.SubWrap(nextUnits), gross.SubWrap(nextGross), fee.SubWrap(nextFee))
			} else {
				q[i].add(nextUnits.SubWrap(units), nextGross.SubWrap(gross), nextFee.SubWrap(fee))
			}
			units, gross, fee = nextUnits, nextGross, nextFee
		}
	}
}

// Energy calls yield with what a provider or payer has in a market between each two neighbours of some ascending times.
// These are whole quarters of an hour. Meters with different decimals cause several calls for one market.
func (r *Reader) Energy(account string, bounds []int64, yield func(market string, periods []Energy)) error {
	sums := map[string][]tally{} // by decimals and market
	first, last := DayOf(max(bounds[0], 0)), DayOf(bounds[len(bounds)-1]-1)
	err := r.periods(bucketQuarters, account, uint32(first), uint32(last), func(key, value []byte) error {
		kind, midnight := string(key[8:]), int64(periodOf(key))*dayMs
		if sums[kind] == nil {
			sums[kind] = make([]tally, len(bounds)-1)
		}
		var q quarters
		err := q.add(value)
		for i, list := 0, sums[kind]; i < quartersPerDay; i++ {
			if p := periodAt(bounds, midnight+int64(i)*quarterMs); p >= 0 && p < len(list) {
				list[p] = list[p].plus(q[i])
			}
		}
		return err
	})
	for _, kind := range slices.Sorted(maps.Keys(sums)) {
		yield(kind[1:], energyOf(sums[kind], kind[0]))
	}
	return err
}

// MarketEnergy is [Reader.Energy] for a whole market.
func (r *Reader) MarketEnergy(market string, bounds []int64, yield func(market string, periods []Energy)) error {
	return r.Energy(marketAccount(market), bounds, yield)
}
