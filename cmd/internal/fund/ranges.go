package fund

import (
	"cmp"
	"slices"
)

// A counterRange is what one device has counted, in one row of a Register sheet or in several that continue each other.
type counterRange struct {
	from, to uint64
	first    delivery
}

// hasClearRanges records a problem if the column Previous register could make units count twice. The rows of a meter
// must continue each other, but for one start of a new device.
func (s *submission) hasClearRanges(e *entry, rows []delivery) bool {
	if !slices.ContainsFunc(rows, func(d delivery) bool { return d.previous != nil }) {
		return true
	}
	const advice = "Begin each row at the Register of the row before. If the device was exchanged, enter the month's units as Delivered"
	ranges := e.rangesOf(rows)
	isNew := !e.hasSettled() && !s.beginsWithExchange(e)
	if i := slices.IndexFunc(ranges, e.endsAtStart); i >= 0 && isNew {
		s.Problem(ranges[i].first.line, "meter %s: the cluster has counted up to %s already, so this row would count twice. "+
			"Submit only the rows of this month. If these are other units, enter them as Delivered", e.Meter, e.quantity(e.start.register))
		return false
	}
	switch devices := joinRanges(ranges); {
	case len(devices) > 1 && !devices[1].canFollow(devices[0]):
		s.Problem(devices[1].first.line, "meter %s: the range from %s overlaps that of line %d, so units would count twice. %s",
			e.Meter, e.quantity(devices[1].from), devices[0].first.line, advice)
	case len(devices) > 2:
		s.Problem(devices[2].first.line, "meter %s: the range from %s continues no other row, and neither does that of line %d. %s",
			e.Meter, e.quantity(devices[2].from), devices[1].first.line, advice)
	case len(devices) > 1:
		s.count(twoDevices, e)
		return true
	default:
		return true
	}
	return false
}

func (e *entry) endsAtStart(r counterRange) bool {
	return r.first.previous != nil && r.to == e.start.register
}

// rangesOf returns a range for each row that has units.
func (e *entry) rangesOf(rows []delivery) (ranges []counterRange) {
	counter := e.start.register
	if e.hasSettled() { // the start may lie behind the first row
		counter = rows[0].counter
	}
	for _, d := range rows {
		if d.previous != nil {
			counter = *d.previous
		}
		if counter < d.counter {
			ranges = append(ranges, counterRange{from: counter, to: d.counter, first: d})
		}
		counter = d.counter
	}
	return ranges
}

// joinRanges joins the ranges that continue each other, and returns them in order of time and line.
func joinRanges(ranges []counterRange) (joined []counterRange) {
	slices.SortStableFunc(ranges, func(a, b counterRange) int {
		return cmp.Or(cmp.Compare(a.first.at, b.first.at), cmp.Compare(a.from, b.from))
	})
	for _, r := range ranges {
		if i := slices.IndexFunc(joined, func(before counterRange) bool { return before.to == r.from }); i >= 0 {
			joined[i].to = r.to
		} else {
			joined = append(joined, r)
		}
	}
	slices.SortFunc(joined, func(a, b counterRange) int {
		return cmp.Or(cmp.Compare(a.first.at, b.first.at), cmp.Compare(a.first.line, b.first.line))
	})
	return joined
}

// canFollow reports whether a range can be that of a new device: it lies above the old one, or begins and ends lower.
func (r counterRange) canFollow(old counterRange) bool {
	return r.from >= old.to || r.from < old.from && r.to < old.to
}
