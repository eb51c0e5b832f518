package intervals

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Builder assembles a [File] from the values that a format's reader finds. The reader
// calls [Builder.Meter] and [Builder.Add] for values, [Builder.Skip] for unusable rows, and
// at the end its caller calls [Builder.Build].
type Builder struct {
	options   Options
	part      string // name of the current file within an archive
	byName    map[string]*MeterBuilder
	byID      map[string]*MeterBuilder
	meters    []*MeterBuilder // in the order of appearance
	ignored   map[string]int  // index in summary.Ignored, by name and reason
	accepted  int             // values
	records   int
	repeated  int // values that occur again
	bytesRead int // over all files of an archive
	summary   Summary
}

// MeterBuilder holds the usable values of one meter.
type MeterBuilder struct {
	series Series          // without its spans
	starts map[int64]int32 // index in values by start, of values that have a length of their own; see find
	latest int64           // start
	values []parsedValue
}

// Value is one interval value as it stands in a file.
type Value struct {
	Line          int
	Start, Length int64  // unix ms, ms; a Length of 0 means the interval of the file
	Text          string // a decimal number
	Exponent      int    // the value in kWh is Text x 10^Exponent
	Quality       string // quality mark in the file
	// Continues marks a value that counts from the end of the previous one, even if
	// Start is earlier.
	Continues bool
}

// parsedValue is a [Value] with a valid number. Its length is 0 if the file has one
// interval length for all values.
type parsedValue struct {
	start, length int64 // unix ms, ms
	number        Decimal
	line          int32
	quality       uint16 // index in Series.qualities
	continues     bool
}

// NewBuilder returns a builder without values, or an error if the options are invalid.
func NewBuilder(o Options) (*Builder, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Builder{options: o, byName: map[string]*MeterBuilder{}, byID: map[string]*MeterBuilder{}, ignored: map[string]int{}}, nil
}

// BeginPart sets the name of the archived file to which the next line numbers refer.
func (b *Builder) BeginPart(name string) { b.part = name }

// Part returns the name that BeginPart has set.
func (b *Builder) Part() string { return b.part }

// CountRecord counts a record of the file, with or without a usable value, and fails above
// the limit. Readers remember something of every record, so their number needs a bound.
func (b *Builder) CountRecord(line int) error {
	if b.records++; b.records > MaxRows {
		return fmt.Errorf("line %d: the file has more than %d records: split it", line, MaxRows)
	}
	return nil
}

// Meter returns the meter with the given name and creates it on the first call. It returns
// nil for meters above [Limit.Meters]; [Builder.Add] ignores their values.
func (b *Builder) Meter(name string, d Direction) (*MeterBuilder, error) {
	if meter := b.byName[name]; meter != nil {
		return meter, nil
	}
	if limit := b.options.Limit.Meters; limit > 0 && len(b.meters) >= limit {
		return nil, nil
	}
	if len(b.meters) == MaxMeters {
		return nil, fmt.Errorf("the file has more than %d meters: split it", MaxMeters)
	}
	name = strings.Clone(name) // It may share memory with a record that is reused.
	id, err := MeterID(name)
	if err != nil {
		return nil, err
	}
	if other := b.byID[id]; other != nil {
		return nil, fmt.Errorf("the meters %q and %q have the same id %q: rename one of them", other.series.Name, name, id)
	}
	meter := &MeterBuilder{series: Series{ID: id, Name: name, Direction: d}}
	b.byName[name], b.byID[id] = meter, meter
	b.meters = append(b.meters, meter)
	return meter, nil
}

// Options returns the options with their defaults.
func (b *Builder) Options() Options { return b.options }

// Answer fills in those answers that the options of the builder leave open.
func (b *Builder) Answer(with Options) { b.options.Answer(with) }

// WithOptions calls a function and restores the options that it has changed.
func (b *Builder) WithOptions(do func() error) error {
	given := b.options
	defer func() { b.options = given }()
	return do()
}

// Summary returns the summary so far. Readers add how they understood the file.
func (b *Builder) Summary() *Summary { return &b.summary }

// SetInterval sets the length of values without a length of their own, unless the options
// give one.
func (b *Builder) SetInterval(length time.Duration) {
	b.options.Interval = cmp.Or(b.options.Interval, length)
}

// BeginRegister records the first reading of a register, in kWh. Its values are the differences
// between readings.
func (m *MeterBuilder) BeginRegister(first Decimal) {
	if m != nil {
		m.series.register = &first
	}
}

// Describe records the unit and kind of a meter's values in the file. Average power is
// converted to energy by the length of its interval.
func (m *MeterBuilder) Describe(u Unit, k Kind) {
	if m != nil {
		m.series.unit, m.series.kind = u, k
	}
}

// SetFormerName records the name that gives [Series.FormerID].
func (m *MeterBuilder) SetFormerName(name string) {
	if m != nil {
		m.series.FormerID, _ = MeterID(name) // a wrong name was never an ID
	}
}

// atRowLimit reports whether a meter has as many rows as [Limit.RowsPerMeter] selects.
func (b *Builder) atRowLimit(meter *MeterBuilder) bool {
	limit := b.options.Limit.RowsPerMeter
	return limit > 0 && len(meter.values) >= limit
}

// Add adds a value to a meter. An unusable value goes to [Builder.Skip]. An error means that
// the whole file is unusable.
func (b *Builder) Add(meter *MeterBuilder, v Value) error {
	if meter == nil || b.atRowLimit(meter) {
		return nil
	}
	number, err := ParseDecimal(v.Text)
	if errors.Is(err, errEmpty) {
		b.summary.Empty++
		return nil
	}
	if err == nil && number.Sign() < 0 {
		err = errNegative
	}
	if err != nil {
		return b.Skip(v.Line, meter.series.Name, fmt.Errorf("value %.40q: %w", v.Text, err))
	}
	return b.AddNumber(meter, v, number)
}

// AddNumber is like [Builder.Add] for a number that the reader has parsed. It must not be
// negative. The text of the value only serves messages.
func (b *Builder) AddNumber(meter *MeterBuilder, v Value, number Decimal) error {
	if meter == nil || b.atRowLimit(meter) {
		return nil
	}
	number, err := number.TimesTenTo(v.Exponent)
	if err != nil {
		return b.Skip(v.Line, meter.series.Name, fmt.Errorf("value %.40q: %w", v.Text, err))
	}
	if v.Length > 0 {
		if i, known := meter.find(v.Start); known {
			if same := meter.values[i]; same.number == number && same.length == v.Length {
				b.CountRepeated(1)
				return nil
			}
			return b.SkipEnergy(v.Line, meter.series.Name, number.WithUnit(meter.series.isPower()), errors.New("duplicate value for this meter and time, with another energy"))
		}
	}
	if meter.starts != nil && v.Length > 0 {
		meter.starts[v.Start] = int32(len(meter.values))
	}
	if b.accepted == MaxRows || v.Line > math.MaxInt32 {
		return fmt.Errorf("line %d: the file has more than %d values: split it", v.Line, MaxRows)
	}
	b.accepted++
	meter.latest = max(meter.latest, v.Start)
	meter.values = append(meter.values, parsedValue{
		start: v.Start, length: v.Length, line: int32(v.Line), number: number, quality: meter.series.qualities.Index(v.Quality), continues: v.Continues,
	})
	return nil
}

// find returns the index of the value with a start and a length of its own. Most files are in order, and need no index.
func (m *MeterBuilder) find(start int64) (int32, bool) {
	if m.starts == nil && start <= m.latest {
		m.starts = map[int64]int32{}
		for i, v := range m.values {
			if v.length > 0 {
				m.starts[v.start] = int32(i)
			}
		}
	}
	i, known := m.starts[start]
	return i, known
}

// Expect makes room for so many more values.
func (m *MeterBuilder) Expect(values int) {
	if m != nil {
		m.values = slices.Grow(m.values, values)
	}
}

// Note adds a remark that needs no action. After [MaxNotes] remarks, further ones are dropped.
func (b *Builder) Note(format string, arguments ...any) {
	if len(b.summary.Notes) < MaxNotes {
		b.summary.Notes = append(b.summary.Notes, fmt.Sprintf(format, arguments...))
	}
}

// CountRepeated counts values that were read before, for the same meter and time and with the
// same energy. Downloads often overlap.
func (b *Builder) CountRepeated(values int) { b.repeated += values }

// CountEmpty counts values that the file marks as missing.
func (b *Builder) CountEmpty(values int) { b.summary.Empty += values }

// Ignore counts values of a channel that does not measure energy.
func (b *Builder) Ignore(name, reason string, values int) error {
	key := name + "\x00" + reason
	index, known := b.ignored[key]
	if !known {
		if len(b.ignored) == MaxMeters {
			return fmt.Errorf("the file has more than %d channels that do not measure energy", MaxMeters)
		}
		index = len(b.summary.Ignored)
		b.ignored[key] = index
		b.summary.Ignored = append(b.summary.Ignored, Ignored{Name: name, Reason: reason})
	}
	b.summary.Ignored[index].Values += values
	return nil
}

// Skip counts an unusable row or value. With [Options.Strict] it returns the reason as an
// error, which ends the reading.
func (b *Builder) Skip(line int, meter string, reason error) error {
	return b.SkipEnergy(line, meter, "", reason)
}

// SkipEnergy is like [Builder.Skip], and names the energy that is left out, such as "0.4 kWh".
func (b *Builder) SkipEnergy(line int, meter, energy string, reason error) error {
	problem := LineError{File: b.part, Line: line, Meter: meter, Reason: reason, Energy: energy}
	if b.options.Strict {
		return problem
	}
	b.summary.Skipped++
	if len(b.summary.Errors) < MaxLineErrors {
		b.summary.Errors = append(b.summary.Errors, problem)
	}
	return nil
}
