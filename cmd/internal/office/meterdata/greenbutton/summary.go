package greenbutton

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// period is a value with its time, in ms. Its energy in kWh only serves to compare values.
type period struct {
	start, end int64
	energy     float64
}

// maxResolutions is the number of readings at one place that are compared with each other.
const maxResolutions = 8

// mergeSummaries finds readings with the same energy in intervals of different lengths, such as
// quarter hours and days. Both would become meters. The values of longer intervals only count
// where there are no shorter ones, and belong to the same meter.
func (f *feed) mergeSummaries() error {
	places := map[flowAt][]*meterReading{}
	for _, m := range f.readings {
		if place := m.place(); place.point != "" && f.notEnergy(m) == "" {
			places[place] = append(places[place], m)
		}
	}
	for _, m := range f.readings {
		list := places[m.place()]
		if len(list) < 2 || len(list) > maxResolutions || list[0] != m {
			continue
		}
		var periods [][]period
		slices.SortStableFunc(list, func(a, b *meterReading) int { return cmp.Compare(a.usualLength(), b.usualLength()) })
		for i, long := range list {
			periods = append(periods, long.periods())
			at := slices.IndexFunc(periods[:i], func(short []period) bool { return sameEnergy(short, periods[i]) })
			if at < 0 || list[at].usualLength() >= long.usualLength() {
				continue
			}
			if err := f.merge(list[at], long, periods[at]); err != nil {
				return err
			}
		}
	}
	return nil
}

// usualLength returns the length of the first interval.
func (m *meterReading) usualLength() int64 {
	for _, b := range m.blocks {
		for _, v := range b.values {
			if _, length, err := v.period(b.typ); err == nil {
				return length
			}
		}
	}
	return 0
}

// periods returns the usable values in order of time.
func (m *meterReading) periods() (list []period) {
	for _, b := range m.blocks {
		scale := math.Pow10(b.typ.exponent)
		for _, v := range b.values {
			start, length, err := v.period(b.typ)
			energy, notNumber := strconv.ParseFloat(strings.TrimSpace(v.Value), 64)
			if err == nil && notNumber == nil {
				list = append(list, period{start, start + length, energy * scale})
			}
		}
	}
	slices.SortFunc(list, func(a, b period) int { return cmp.Compare(a.start, b.start) })
	return list
}

// within returns the sum of the periods that begin in a longer one, their number, and whether
// they fill it.
func within(short []period, long period) (sum float64, count int, filled bool) {
	first, _ := slices.BinarySearchFunc(short, long.start, func(p period, start int64) int { return cmp.Compare(p.start, start) })
	covered := int64(0)
	for _, p := range short[first:] {
		if p.start >= long.end {
			break
		}
		sum += p.energy
		covered += p.end - p.start
		count++
	}
	return sum, count, covered == long.end-long.start
}

// sameEnergy reports whether all long periods that several short ones fill have their sum. Both
// may be rounded.
func sameEnergy(short, long []period) bool {
	const tolerance = 0.01
	compared := 0
	for _, l := range long {
		sum, count, filled := within(short, l)
		if !filled || count < 2 || sum == 0 && l.energy == 0 {
			continue
		}
		if math.Abs(sum-l.energy) > tolerance*math.Max(math.Abs(sum), math.Abs(l.energy)) {
			return false
		}
		compared++
	}
	return compared > 0
}

// merge leaves out the long intervals that short ones fill, and moves the others to the reading
// of those. The builder reports an interval that is filled in part.
func (f *feed) merge(short, long *meterReading, known []period) error {
	left := 0
	for _, b := range long.blocks {
		b.values = slices.DeleteFunc(b.values, func(v value) bool {
			start, length, err := v.period(b.typ)
			if err != nil {
				return false // It is reported later.
			}
			_, _, filled := within(known, period{start: start, end: start + length})
			if filled {
				left++
			}
			return filled
		})
	}
	short.blocks = append(short.blocks, long.blocks...)
	long.blocks = nil
	return f.Ignore(long.name(long.typ.direction), "the same energy as "+short.name(short.typ.direction)+", in longer intervals", left)
}
