package statements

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
	given, parts := NewSettled(), int64(last-first)+1
	for i := range parts {
		known, err := kept(w, bucketHours, order.AppendUint32(rowKey(a.id, uint32(first)+uint32(i)), uint32(epoch)), NewSettled, decodeSettled)
		if err != nil {
			return err
		}
		next := sum
		if i+1 < parts {
			next = sum.first(i+1, parts)
		}
		known.Add(next)
		known.Subtract(given)
		given = next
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
