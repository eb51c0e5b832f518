package statements

import "math/big"

const (
	hourMs = 60 * 60 * 1_000
	dayMs  = 24 * hourMs

	// mostHours is the longest time, before the last measurement, over which a settlement is spread.
	mostHours = 7 * 24
	// hoursFor is the greatest age, in ms, of a measurement that a receipt still adds to the hours. Their only reader
	// compares four weeks.
	hoursFor = 12 * 7 * dayMs
)

// An Hour counts hours from 1970-01-01.
type Hour uint32

// HourOf returns the hour of a time in unix ms.
func HourOf(ms int64) Hour { return Hour(ms / hourMs) }

// changeHours spreads sums evenly over the hours between two times. So one settlement a day gives the same as
// many, whenever it comes. Each epoch has its own sums, so that later settlements change no answer about it.
func (w *Writer) changeHours(market string, from, to int64, epoch uint64, sum Settled) error {
	a, err := w.account(marketAccount(market))
	if err != nil {
		return err
	}
	last := HourOf(max(from, to-1))
	first := max(HourOf(from), last-min(last, mostHours-1))
	period := hours{market: a.id, first: first, count: int(last-first) + 1, epoch: uint32(epoch)}
	if w.spreads[period] == nil {
		w.spreads[period] = &spread{each: NewSettled(), extra: make([][settledSums]int64, period.count)}
	}
	w.spreads[period].add(sum)
	return nil
}

// hours are the rows of a market over which a settlement of one epoch is spread.
type hours struct {
	market, epoch uint32
	first         Hour
	count         int
}

// A spread adds up the settlements of one write that cover the same hours, as the rows of a claim do. So the write
// changes each hour once.
type spread struct {
	each  Settled              // the part that each hour gets
	extra [][settledSums]int64 // by hour: its part of the remainders
}

// add divides sums into nearly equal parts. A cent that is split goes to one of them, and not always to the same.
func (s *spread) add(sum Settled) {
	count, each := int64(len(s.extra)), s.each.all()
	var part, rest big.Int
	for k, whole := range sum.all() {
		part.QuoRem(whole, big.NewInt(count), &rest)
		each[k].Add(each[k], &part)
		remainder, given := rest.Int64(), int64(0)
		for i := 0; given != remainder; i++ {
			next := remainder * int64(i+1) / count
			s.extra[i][k] += next - given
			given = next
		}
	}
}

// addSpreads adds the spreads to the rows of their hours.
func (w *Writer) addSpreads() error {
	for period, s := range w.spreads {
		for i, extra := range s.extra {
			key := order.AppendUint32(rowKey(period.market, uint32(period.first)+uint32(i)), period.epoch)
			known, err := kept(w, bucketHours, key, NewSettled, decodeSettled)
			if err != nil {
				return err
			}
			known.Add(s.each)
			for k, sum := range known.all() {
				sum.Add(sum, big.NewInt(extra[k]))
			}
		}
	}
	return nil
}

// Hours returns the sums of the measurements in a market in each hour from first to last. It leaves out those that were
// settled in the epoch or later.
func (r *Reader) Hours(market string, first, last Hour, epoch uint64) ([]Settled, error) {
	out := make([]Settled, 0, last-first+1)
	for range cap(out) {
		out = append(out, NewSettled())
	}
	return out, r.periods(bucketHours, marketAccount(market), uint32(first), uint32(last), func(key, value []byte) error {
		if uint64(order.Uint32(key[8:])) >= epoch {
			return nil
		}
		sum, err := decodeSettled(key, value)
		out[Hour(periodOf(key))-first].Add(sum)
		return err
	})
}
