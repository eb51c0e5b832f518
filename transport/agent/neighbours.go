package agent

import (
	"fmt"
	"path"
	"slices"
	"time"
)

// Limits of a reference that is made from the market's own readings.
const (
	leastNeighbours = 3                  // with data, for a median
	mostNeighbours  = 50                 // in one comparison
	extraDays       = 2 * 24 * time.Hour // all registers are kept for the longest comparison and this
	longestRefusal  = 400 * dayMs        // and one a day for a meter whose readings are rejected for long
)

// neighbours holds the registers of the meters that a reference names with a pattern. Rejected
// readings count too, because the median tolerates false ones.
type neighbours struct {
	Series
	capacity map[string]uint64
	ids      []string // sorted
	keepMs   int64
}

// newNeighbours returns the references of a policy that are made from readings.
func newNeighbours(p Policy) map[string]*neighbours {
	keep := extraDays
	for _, r := range p.Rules {
		if r.Reference != nil {
			keep = max(keep, time.Duration(r.Reference.Over)+extraDays)
		}
	}
	all := map[string]*neighbours{}
	for name, source := range p.References {
		if source.Meters != "" {
			all[name] = &neighbours{Series: Series{rows: map[string][]Register{}}, capacity: map[string]uint64{}, keepMs: keep.Milliseconds()}
		}
	}
	return all
}

// Observe adds a reading to the references that are made from the market's own readings. It is
// called for new readings before any of them is evaluated.
func (e *Evaluator) Observe(c Reading) {
	for name, n := range e.neighbours {
		if matched, err := path.Match(e.policy.References[name].Meters, c.Meter); err == nil && matched {
			n.add(c)
		}
	}
}

func (n *neighbours) add(c Reading) {
	rows, known := n.rows[c.Meter]
	if !known {
		i, _ := slices.BinarySearch(n.ids, c.Meter)
		n.ids = slices.Insert(n.ids, i, c.Meter)
		if c.Base != nil {
			rows = append(rows, Register{c.Base.Value + c.BaseRefunded, c.Base.MeasuredAt})
		}
	}
	i, found := slices.BinarySearchFunc(rows, c.MeasuredAt, byTime)
	if found {
		rows[i] = c.Register
	} else {
		rows = slices.Insert(rows, i, c.Register)
	}
	n.rows[c.Meter] = n.thin(rows)
	if c.Facts.Capacity > 0 {
		n.capacity[c.Meter] = c.Facts.Capacity
	}
}

// thin keeps the first register, and one for each day that is long ago.
func (n *neighbours) thin(rows []Register) []Register {
	newest := rows[len(rows)-1].MeasuredAt
	old, _ := slices.BinarySearchFunc(rows, newest-n.keepMs, byTime)
	for i := old - 1; i > 1 && rows[i].MeasuredAt/dayMs == rows[i-1].MeasuredAt/dayMs; i-- {
		rows = slices.Delete(rows, i-1, i)
	}
	if rows[0].MeasuredAt < newest-longestRefusal {
		rows = slices.Delete(rows, 0, 1)
	}
	return rows
}

// expected returns the growth of a meter of some capacity according to the median of the others,
// or the reason why that is unknown. The others are the next ones by name.
func (n *neighbours) expected(s *evaluation, since int64, gap time.Duration) (added uint64, why string) {
	var all []uint64
	early := gap
	if since < s.MeasuredAt-n.keepMs+dayMs {
		early = max(gap, extraDays)
	}
	first, _ := slices.BinarySearch(n.ids, s.Meter)
	for i := 0; i < len(n.ids) && len(all) < mostNeighbours; i++ {
		id := n.ids[(first+i)%len(n.ids)]
		if id == s.Meter {
			continue
		}
		from, begins := n.at(id, since, early)
		to, ends := n.at(id, s.MeasuredAt, gap)
		if begins && ends && to >= from && n.capacity[id] > 0 {
			all = append(all, share(to-from, int64(min(s.Facts.Capacity, 1<<62)), int64(min(n.capacity[id], 1<<62))))
		}
	}
	if len(all) < leastNeighbours {
		return 0, fmt.Sprintf("has only %d other meters with data from %s to %s", len(all), moment(since), moment(s.MeasuredAt))
	}
	median, _ := middleOf(all)
	return median, ""
}

// compareNeighbours compares the units since the last accepted register, or those of the period in over,
// with the neighbours'. It only rejects: agents see different neighbours, and could not agree on a total.
func (s *evaluation) compareNeighbours() *Verdict {
	if s.neighbours == nil {
		return nil
	}
	ref, since := s.limits.Reference, s.oldestMark()
	expected, why := s.neighbours.expected(s, since.MeasuredAt, ref.gap())
	if why != "" {
		return s.noReference(why)
	}
	expected = ref.scale(expected)
	growth := minus(s.walk.last.counted(), since.Value)
	if growth < expected && s.earlier.previous == nil {
		growth = min(expected, plus(growth, s.base.refunded)) // the register may lack the refunded units
	}
	if ref.Report {
		s.walk.observed = new(plus(minus(s.Value, growth), expected))
	}
	if tolerance := ref.tolerance(expected); distance(growth, expected) > tolerance {
		return ref.differs(growth, s.MeasuredAt-since.MeasuredAt, expected, tolerance)
	}
	return nil
}

// oldestMark returns the units that counted when the comparison with the neighbours begins.
func (s *evaluation) oldestMark() Register {
	earlier := Register{s.earlier.counted(), s.earlier.MeasuredAt}
	if !s.marksHold() {
		return earlier
	}
	from := s.MeasuredAt - time.Duration(s.limits.Reference.Over).Milliseconds()
	for _, m := range s.marks {
		if m.MeasuredAt >= from && m.MeasuredAt < earlier.MeasuredAt && m.Value <= earlier.Value {
			return m
		}
	}
	return earlier
}

// marksHold reports whether the base is a recorded reading with the agent's own total. Otherwise an
// exchange or a dispute may have changed it, and the marks are not comparable.
func (s *evaluation) marksHold() bool {
	if !s.hasBase || len(s.marks) == 0 || s.marks[0].MeasuredAt > s.base.MeasuredAt {
		return true
	}
	p := s.before.upTo(s.base.MeasuredAt).last()
	return p != nil && p.Register == s.base.Register && p.total == s.base.excluded
}

// mark keeps the units of an accepted reading for comparisons over a period.
func (s *evaluation) mark() {
	const marksPerPeriod = 16
	if !s.marksHold() {
		s.marks = nil
	}
	over := time.Duration(s.limits.Reference.Over).Milliseconds()
	if n := len(s.marks); n == 0 || s.MeasuredAt-s.marks[n-1].MeasuredAt >= over/marksPerPeriod {
		s.marks = append(s.marks, Register{s.sample.counted(), s.MeasuredAt})
	}
	s.marks = slices.DeleteFunc(s.marks, func(m Register) bool { return m.MeasuredAt < s.MeasuredAt-over })
}
