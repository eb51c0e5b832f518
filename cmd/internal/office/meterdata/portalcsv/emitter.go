package portalcsv

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// emitter passes the values of one stream to the builder.
type emitter struct {
	c      *collector
	group  *group
	stream *stream
	step   int64 // the most frequent distance between two times of the file
	given  bool  // the options have this distance
	atEnd  bool  // times stand at the end of their interval

	meter, reverse *intervals.MeterBuilder // reverse counts negative values; the builder ignores a nil one
}

func (e *emitter) emit() error {
	if len(e.stream.entries) == 0 {
		return nil
	}
	if ok, err := e.openMeters(); err != nil || !ok {
		return err
	}
	if e.group.kind == intervals.RegisterValue {
		return e.emitRegister()
	}
	own := e.ownStep()
	holds := e.holds(own)
	for i, one := range e.stream.entries {
		start, length := e.spanOf(one, own)
		switch {
		case holds != nil && holds[i] > 0:
			if length = holds[i]; e.atEnd {
				start = one.label() - length
			}
		case holds != nil && e.group.kind == intervals.AveragePower:
			continue
		}
		if power := e.powerOf(one, cmp.Or(length, e.step)); power > evidence.MostSite && !e.group.large {
			if err := e.c.skipEntry(e.stream, one, fmt.Errorf("value %s: it would be an average power of %d kW, unlike the others", one.number, power/1000)); err != nil {
				return err
			}
			continue
		}
		if err := e.add(one, start, length, one.number); err != nil {
			return err
		}
	}
	return nil
}

// ownStep returns the length of the stream's intervals, which can differ from that of others in
// the file. A few values do not show it.
func (e *emitter) ownStep() int64 {
	entries := e.stream.entries
	own := stepOf([]*stream{e.stream})
	same := 0
	for i := 1; i < len(entries); i++ {
		if entries[i].label()-entries[i-1].label() == own {
			same++
		}
	}
	if e.given || same < 3 || same*2 < len(entries) {
		return e.step
	}
	return own
}

// powerOf returns the average power of an interval in W.
func (e *emitter) powerOf(one entry, length int64) int64 {
	if e.group.kind == intervals.AveragePower {
		return one.number.Abs().Micros() / million
	}
	return evidence.Watts(one.number.Abs().Micros(), length)
}

// openMeters creates the meters of the stream. A stream with values below zero has two, unless
// they are noise. An invalid name concerns all its rows.
func (e *emitter) openMeters() (bool, error) {
	name := e.c.nameOf(e.stream)
	negative := e.group.negative == intervals.NegativeExport && slices.ContainsFunc(e.stream.entries, func(one entry) bool { return one.number.Sign() < 0 })
	var above, below intervals.Direction
	if negative {
		above, below = e.c.signsOf(e.stream, e.group.signs.positive > 0)
	}
	var err error
	switch {
	case negative && e.group.signs.positive > 0:
		if e.reverse, err = e.open(name+"-"+string(below), below); err != nil {
			break
		}
		e.meter, err = e.open(name, above)
	case negative:
		e.reverse, err = e.open(name, below)
	default:
		direction := e.c.directionOf(e.stream)
		if direction == intervals.Net {
			direction = intervals.Import
		}
		e.meter, err = e.open(name, direction)
	}
	if former := e.c.formerNameOf(e.stream); former != "" {
		cmp.Or(e.meter, e.reverse).SetFormerName(former)
		if e.meter != nil {
			e.reverse.SetFormerName(former + "-" + string(below))
		}
	}
	if !errors.Is(err, intervals.ErrMeterName) {
		return err == nil, err
	}
	for _, one := range e.stream.entries {
		if err := e.c.skipEntry(e.stream, one, err); err != nil {
			return false, err
		}
	}
	return false, nil
}

func (e *emitter) open(name string, d intervals.Direction) (*intervals.MeterBuilder, error) {
	m, err := e.c.b.Meter(name, d)
	if err != nil {
		return nil, err
	}
	m.Describe(cmp.Or(e.group.unit.name, intervals.KWh), e.group.kind)
	m.Expect(len(e.stream.entries))
	return m, nil
}

// spanOf returns the start of an interval, and its length if it has one of its own.
func (e *emitter) spanOf(one entry, own int64) (start, length int64) {
	calendar, isCalendar := intervals.CalendarStepOf(own)
	zone := e.c.layout.clocks()
	switch {
	case one.start != noTime && one.end != noTime && one.end > one.start:
		length = one.end - one.start
		if missing := own - length; missing > 0 && missing <= 60_000 {
			length = own // The end is written as 00:59.
		}
		return one.start, length
	case isCalendar && e.atEnd:
		start = calendar.Add(one.label(), zone, -1)
		return start, one.label() - start
	case isCalendar:
		return one.start, calendar.Add(one.start, zone, 1) - one.start
	}
	if own != e.step || e.c.several {
		length = own
	}
	if e.atEnd || one.start == noTime {
		return one.label() - own, length
	}
	return one.start, length
}

// add adds one value to the meter of its sign, and zero to the other one, so that neither has a
// gap.
func (e *emitter) add(one entry, start, length int64, number intervals.Decimal) error {
	forward, backward := number, intervals.Decimal{}
	if number.Sign() < 0 {
		forward, backward = backward, number.Abs()
	}
	e.c.b.BeginPart(e.c.parts[one.part].Name)
	v := intervals.Value{Line: int(one.line), Start: start, Length: length}
	if len(e.c.marks.Words) > 0 {
		v.Quality = e.c.marks.Words[one.quality]
	}
	if err := e.c.b.AddNumber(e.meter, v, forward); err != nil {
		return err
	}
	return e.c.b.AddNumber(e.reverse, v, backward)
}

// emitRegister adds the differences between the readings of a register.
func (e *emitter) emitRegister() error {
	entries, err := e.withoutWrongSigns()
	if err != nil || len(entries) == 0 {
		return err
	}
	if len(entries) == 1 {
		return e.c.skipEntry(e.stream, entries[0], errors.New("the only reading of a register: energy is the difference of two"))
	}
	readings := intervals.Readings{
		Count: len(entries), Restarts: e.group.restarts, Confirmed: e.group.large,
		At: func(i int) (int64, intervals.Decimal) { return entries[i].label(), entries[i].number },
	}
	unbroken, err := readings.Increases(func(one intervals.Increase) error {
		before, after := entries[one.From], entries[one.To]
		if one.Err != nil {
			return e.c.skipEntry(e.stream, after, one.Err)
		}
		return e.add(after, before.label(), after.label()-before.label(), one.Energy)
	})
	if err == nil && unbroken && entries[0].number.Sign() >= 0 {
		e.meter.BeginRegister(entries[0].number)
	}
	return err
}

// withoutWrongSigns returns the readings of a register without those below zero, which mark an error of the meter.
func (e *emitter) withoutWrongSigns() ([]entry, error) {
	if e.group.figures.Lowest >= 0 || e.group.negative != "" {
		return e.stream.entries, nil
	}
	var kept []entry
	for _, one := range e.stream.entries {
		if one.number.Sign() >= 0 {
			kept = append(kept, one)
		} else if err := e.c.skipEntry(e.stream, one, errors.New("a register has no reading below zero")); err != nil {
			return nil, err
		}
	}
	return kept, nil
}
