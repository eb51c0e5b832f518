package statements

import (
	"encoding/binary"
	"math/bits"
	"sort"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
)

// A point is a number of register units at a time of measuring, in unix ms.
type point struct {
	at    int64
	units uint64
}

// A curve has the units that were reached at each reading of a settlement. It begins with 0, and never falls.
type curve []point

func (c curve) last() point { return c[len(c)-1] }

// at returns the units that were reached at a time. Between two readings they grow evenly, rounded down.
func (c curve) at(t int64) uint64 {
	switch next := sort.Search(len(c), func(i int) bool { return c[i].at > t }); next {
	case 0:
		return 0
	case len(c):
		return c.last().units
	default:
		from, to := c[next-1], c[next]
		return from.units + share64(to.units-from.units, uint64(t-from.at), uint64(to.at-from.at))
	}
}

// scaled returns a curve of the same shape that ends with other units.
func (c curve) scaled(units uint64) (out curve) {
	for _, p := range c {
		out = append(out, point{p.at, share64(units, p.units, c.last().units)})
	}
	return out
}

// share returns n x part / whole, rounded down, for a part that is at most the whole.
func share(n uint128.Uint128, part, whole uint64) uint128.Uint128 {
	if n.Hi == 0 || part == 0 {
		return uint128.From64(share64(n.Lo, part, whole))
	}
	each, rest := n.QuoRem64(whole)
	return each.Mul64(part).Add64(share64(rest, part, whole))
}

func share64(n, part, whole uint64) uint64 {
	high, low := bits.Mul64(n, part)
	if high|low == 0 {
		return 0 // the whole may be 0 too
	}
	quotient, _ := bits.Div64(high, low, whole)
	return quotient
}

// curvesOf returns the units that a settlement counts, and those that it excludes, which are nil if there are none.
// Registers are those of its readings, in order. Unless they fit its list, the settlement is one step.
func curvesOf(r *fsm.SettlementReceipt, registers []point) (counted, excluded curve) {
	counted = append(make(curve, 0, len(registers)+2), point{at: r.FromMeasuredAt})
	excluded = append(make(curve, 0, len(registers)+2), counted[0])
	total, start := r.ExcludedBefore, r.FromRegister-r.ExcludedBefore
	if len(registers) != len(r.Readings.List) {
		registers = nil
	}
	for i := range max(len(registers)-1, 0) {
		if listed := r.Readings.List[i]; listed.Reason != "" {
			total = listed.Excluded
		}
		p := registers[i]
		// A register that falls takes no units back. The rules lower the excluded total instead.
		reached := max(p.units-min(p.units, total), start+counted.last().units)
		lower := p.units - min(p.units, reached)
		counted = append(counted, point{p.at, min(reached-start, r.Delta)})
		excluded = excluded.grownTo(p.at, lower, r.ExcludedBefore)
		total = lower
	}
	counted = append(counted, point{r.ToMeasuredAt, r.Delta})
	if excluded = excluded.grownTo(r.ToMeasuredAt, r.ExcludedAfter, r.ExcludedBefore); excluded.last().units == 0 {
		return counted, nil
	}
	return counted, excluded
}

// grownTo appends the growth of a total since its start. If the total has fallen again, earlier points fall with it.
func (c curve) grownTo(at int64, total, start uint64) curve {
	grown := total - min(total, start)
	for i := len(c) - 1; c[i].units > grown; i-- {
		c[i].units = grown
	}
	return append(c, point{at, grown})
}

// appendPoints writes the change of the interval and the growth, so a regular reading takes two or three bytes.
func appendPoints(to []byte, points []point) []byte {
	to = binary.AppendUvarint(to, uint64(len(points)))
	var before point
	var interval int64
	for i, p := range points {
		to = binary.AppendVarint(to, p.at-before.at-interval)
		to = binary.AppendUvarint(to, p.units-before.units)
		if i > 0 {
			interval = p.at - before.at
		}
		before = p
	}
	return to
}

func (d *decoder) points() []point {
	count := min(d.uint(), uint64(len(d.rest)))
	points := make([]point, 0, count+1) // most readers add one
	var p point
	var interval int64
	for i := range count {
		step := d.signed() + interval
		p = point{p.at + step, p.units + d.uint()}
		if i > 0 {
			interval = step
		}
		points = append(points, p)
	}
	return points
}
