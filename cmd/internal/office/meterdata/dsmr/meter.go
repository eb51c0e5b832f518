package dsmr

import (
	"cmp"
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// meter holds the registers of one electricity meter.
type meter struct {
	id      string
	samples []sample
}

// sample holds the registers of a telegram, in 10^-6 kWh.
type sample struct {
	part      string
	line      int
	at        int64 // unix ms
	sums      [2]int64
	registers int // that the sums are made of
}

// Finish passes the increases of all registers to the builder.
func (l *Log) Finish() error {
	for _, id := range l.order {
		m := l.meters[id]
		if err := l.dropIncomplete(m); err != nil {
			return err
		}
		slices.SortStableFunc(m.samples, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
		// Of two telegrams with one time, the later one in the file counts.
		slices.Reverse(m.samples)
		m.samples = slices.CompactFunc(m.samples, func(a, b sample) bool { return a.at == b.at })
		slices.Reverse(m.samples)
		if len(m.samples) < 2 {
			l.BeginPart(m.samples[0].part)
			if err := l.Skip(m.samples[0].line, id, errors.New("energy is the difference of two telegrams, but the file has one: import a log")); err != nil {
				return err
			}
			continue
		}
		for direction, flow := range []intervals.Direction{intervals.Import, intervals.Export} {
			if direction == fed && !slices.ContainsFunc(m.samples, func(s sample) bool { return s.sums[fed] > 0 }) {
				continue // Nothing feeds into the grid.
			}
			if err := l.addRegister(m, direction, flow); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropIncomplete reports the telegrams that lack a register. Their sum would be too low.
func (l *Log) dropIncomplete(m *meter) (err error) {
	most := slices.MaxFunc(m.samples, func(a, b sample) int { return cmp.Compare(a.registers, b.registers) }).registers
	m.samples = slices.DeleteFunc(m.samples, func(s sample) bool {
		if s.registers < most && err == nil {
			l.BeginPart(s.part)
			err = l.Skip(s.line, m.id, errors.New("the telegram lacks a register that others of its meter have"))
		}
		return s.registers < most
	})
	return err
}

// addRegister passes the increases of one register to the builder.
func (l *Log) addRegister(m *meter, direction int, flow intervals.Direction) error {
	name := m.id + "/" + string(flow)
	to, err := l.Meter(name, flow)
	if err != nil {
		return err
	}
	readings := intervals.Readings{Count: len(m.samples), At: func(i int) (int64, intervals.Decimal) {
		return m.samples[i].at, intervals.FromMicros(m.samples[i].sums[direction])
	}}
	unbroken, err := readings.Increases(func(one intervals.Increase) error {
		before, s := m.samples[one.From], m.samples[one.To]
		l.BeginPart(s.part)
		if one.Err != nil {
			return l.Skip(s.line, name, one.Err)
		}
		return l.AddNumber(to, intervals.Value{Line: s.line, Start: before.at, Length: s.at - before.at}, one.Energy)
	})
	if err == nil && unbroken {
		to.BeginRegister(intervals.FromMicros(m.samples[0].sums[direction]))
	}
	return err
}
