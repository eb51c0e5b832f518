package greenbutton

import (
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// flowAt is a direction of energy at the path of a usage point.
type flowAt struct {
	point     string
	direction intervals.Direction
}

func (m *meterReading) place() flowAt { return flowAt{m.point(), m.typ.direction} }

// reverse returns the reading of reverse flow at the usage point of m, or nil.
func (f *feed) reverse(m *meterReading) *meterReading {
	return f.energy[flowAt{m.point(), intervals.Export}]
}

// flows are the meters of one MeterReading. Utilities write the direction of energy as a
// flowDirection, as a minus sign, or as both.
type flows struct {
	positive *intervals.MeterBuilder
	// negative receives the values below zero, without their sign. Both meters then have a
	// value for each interval, which may be 0.
	negative *intervals.MeterBuilder
	// opposite means that reverse flow has a minus sign, which says the same twice.
	opposite bool
}

// flowsOf creates the meters of a reading. Its values decide what a minus sign means:
//
//   - In reverse flow, it repeats the direction, if most values have it.
//   - Otherwise it is energy fed into the grid. But if the usage point has a reading of
//     reverse flow too, that energy would count twice; the builder then rejects the values.
func (f *feed) flowsOf(m *meterReading) (flows, error) {
	name, direction := m.name(m.typ.direction), m.typ.direction
	positive, negative := m.countSigns()
	signed := direction != intervals.Export && negative > 0 && f.reverse(m) == nil
	if direction == intervals.Net {
		direction, name = intervals.Import, m.name(intervals.Import)
	}
	meter, err := f.Meter(name, direction)
	if err != nil || !signed {
		return flows{positive: meter, opposite: direction == intervals.Export && negative > positive}, err
	}
	fed, err := f.Meter(m.name(intervals.Export), intervals.Export)
	return flows{positive: meter, negative: fed}, err
}

// countSigns counts the values above and below zero.
func (m *meterReading) countSigns() (positive, negative int) {
	for _, b := range m.blocks {
		for _, v := range b.values {
			switch text := strings.TrimSpace(v.Value); {
			case strings.Trim(text, "+-0.") == "": // zero, or no value
			case text[0] == '-':
				negative++
			default:
				positive++
			}
		}
	}
	return positive, negative
}

// addValue adds a value to the meter of its direction.
func (f *feed) addValue(to flows, v value, energy intervals.Value) error {
	text, minus := strings.CutPrefix(strings.TrimSpace(v.Value), "-")
	energy.Text = text
	switch {
	case to.negative == nil && minus != to.opposite && text != "":
		energy.Text = "-" + text // The builder accepts only a zero.
	case to.negative != nil && minus:
		to.positive, to.negative = to.negative, to.positive
	}
	if err := f.Add(to.positive, energy); err != nil || text == "" {
		return err
	}
	energy.Text = "0"
	return f.Add(to.negative, energy) // The builder ignores a nil meter.
}
