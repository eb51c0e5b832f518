package agent

import (
	"cmp"
	"slices"
)

// Register is the register of a meter at a moment.
type Register struct {
	Value      uint64
	MeasuredAt int64 // unix ms
}

// maxRemembered is how many readings of a meter are kept, unless its rule needs
// more.
const maxRemembered = 256

// pastReading is an evaluated reading.
type pastReading struct {
	Register
	vote Vote

	total    uint64 // the meter's excluded total with this reading
	cause    string // reason code of the newest exclusion, or of the limit that makes it doubtful
	stated   bool   // the vote stated the total
	doubtful bool   // a physical limit rejected the register
	assumed  bool   // a part of added is not measured, but the meter's usual rate
	refunded uint64 // units by which disputes lowered this register; only a base has some

	interval int64  // ms since the previous reading
	added    uint64 // added since the previous reading, whatever the vote on that was

	still       int32 // consecutive readings up to this one that did not move although they had to
	same        int32 // consecutive readings up to this one that added the same in the same time
	least, most uint64
	spacing     int64 // the range of these quantities, and the time of each in ms
}

// counted returns the part of the register that counts.
func (p *pastReading) counted() uint64 { return p.Value - min(p.Value, p.total) }

// growth returns the growth of the part that counts up to a later one. The later one may have the
// refunded units again, so they are left out.
func (p *pastReading) growth(counted uint64) uint64 {
	growth := counted - min(counted, p.counted())
	return growth - min(growth, p.refunded)
}

// shown returns the register that the meter had, before disputes lowered it.
func (p *pastReading) shown() uint64 { return p.Value + p.refunded }

// totalAt returns the excluded total at another register. If the register falls, the total falls
// by as much.
func (p *pastReading) totalAt(register uint64) uint64 {
	return p.total - min(p.total, p.Value-min(p.Value, register))
}

// meterHistory holds the evaluated readings of one meter in order of measuring.
type meterHistory struct {
	limits      Rule
	rule        int // number from 1; 0 if no rule matches the meter
	readings    []pastReading
	lastDropped *pastReading // newest plausible reading that is no longer among the others
	marks       []Register   // counted units at intervals, for comparisons over a period
	heldSince   int64        // time of measuring from which the meter is held; 0 for never
}

// adopt returns the history with the committee's excluded total at the base. Later totals change
// by as much. The committee's total replaces the one that the agent stated.
func (t *meterHistory) adopt(base *pastReading) *meterHistory {
	i, found := t.find(base.MeasuredAt)
	if !found || t.readings[i].Value != base.shown() || t.readings[i].total == base.total {
		return t
	}
	own, adopted := t.readings[i].total, *t
	adopted.readings, adopted.marks = slices.Clone(t.readings), nil
	for k := i; k < len(adopted.readings); k++ {
		p := &adopted.readings[k]
		p.total = min(p.Value, p.total+base.total-min(own, p.total+base.total))
	}
	return &adopted
}

// previous returns the last reading measured before a moment.
func (t *meterHistory) previous(at int64) *pastReading {
	i, _ := t.find(at)
	if i == 0 {
		return nil
	}
	return &t.readings[i-1]
}

// before returns the last reading measured before a moment whose register is not doubtful. It
// may be a rejected one.
func (t *meterHistory) before(at int64) *pastReading {
	p := t.previous(at)
	for p != nil && p.doubtful {
		p = t.previous(p.MeasuredAt)
	}
	return p
}

func (t *meterHistory) find(at int64) (int, bool) {
	if n := len(t.readings); n == 0 || t.readings[n-1].MeasuredAt < at { // as for most readings
		return n, false
	}
	return slices.BinarySearchFunc(t.readings, at, func(p pastReading, at int64) int { return cmp.Compare(p.MeasuredAt, at) })
}

// add inserts a reading, or replaces one with the same time.
func (t *meterHistory) add(p pastReading, room int) {
	i, found := t.find(p.MeasuredAt)
	if found {
		t.readings[i] = p
		return
	}
	t.readings = slices.Insert(t.readings, i, p)
	over := max(0, len(t.readings)-max(room, maxRemembered))
	for _, old := range t.readings[:over] {
		if old.vote == Accept {
			t.lastDropped = &old
		}
	}
	t.readings = t.readings[over:] // cheaper than moving the others each time
}

// movements returns the last measured movements before a moment, without those of rejected
// readings.
func (t *meterHistory) movements(before int64, most int) []movement {
	moved := make([]movement, 0, most)
	i, _ := t.find(before)
	for i--; i >= 0 && len(moved) < most; i-- {
		if p := &t.readings[i]; p.interval > 0 && p.vote != Reject && !p.assumed {
			moved = append(moved, movement{p.added, p.interval})
		}
	}
	return moved
}

// rates returns the hourly rates of the last readings before a moment. They include
// rejected readings: otherwise a meter whose use changes for good would never be
// plausible again.
func (t *meterHistory) rates(before int64, most int) []uint64 {
	var rates []uint64
	for i := len(t.readings) - 1; i >= 0 && len(rates) < most; i-- {
		if p := t.readings[i]; p.interval > 0 && p.MeasuredAt < before && !p.doubtful {
			rates = append(rates, perHour(p.added, p.interval))
		}
	}
	return rates
}

// marksPerSpan is the number of registers kept for a comparison over a period.
const marksPerSpan = 16

// mark keeps a plausible register for comparisons over a period.
func (t *meterHistory) mark(r Register, over int64) {
	if n := len(t.marks); n == 0 || r.MeasuredAt-t.marks[n-1].MeasuredAt >= over/marksPerSpan {
		t.marks = append(t.marks, r)
	}
	t.marks = slices.DeleteFunc(t.marks, func(m Register) bool { return m.MeasuredAt < r.MeasuredAt-over })
}

// evaluated reports whether the register is one that the agent evaluated. Otherwise
// the committee may have set it by a rebase.
func (t *meterHistory) evaluated(r Register) bool {
	if t.lastDropped != nil && t.lastDropped.Register == r {
		return true
	}
	i, found := t.find(r.MeasuredAt)
	return found && t.readings[i].Value == r.Value
}

// since returns the oldest mark at which a comparison over a period may begin, or else the units
// that the earlier register counted.
func (t *meterHistory) since(earlier *pastReading, at, over int64) Register {
	counted := Register{earlier.counted(), earlier.MeasuredAt}
	if over == 0 || !t.evaluated(earlier.Register) {
		return counted
	}
	for _, m := range t.marks {
		if m.MeasuredAt >= at-over && m.MeasuredAt < earlier.MeasuredAt && m.Value <= counted.Value {
			return m
		}
	}
	return counted
}

// room returns the number of readings that a meter's rule needs.
func (r Rule) room() int {
	if r.Outlier == nil {
		return 0
	}
	return r.Outlier.Steps + 1
}
