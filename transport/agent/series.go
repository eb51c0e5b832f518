package agent

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/unit"
)

// Formats of a reference series.
const (
	formatCSV  = "csv"
	formatJSON = "json"
)

// maxSeriesRows bounds the registers of a series.
const maxSeriesRows = 4 << 20

// Series is a reference series: registers of meters in order of measuring.
type Series struct {
	rows  map[string][]Register
	count int

	places int // a register counts 10^-places of the source's unit; zero without a unit
}

// SeriesRow has the cells of one row of a series.
type SeriesRow struct {
	Line                        int
	Meter, MeasuredAt, Register string
}

// TableReader returns the rows of a series that is no plain CSV, such as a file that a spreadsheet has saved.
type TableReader func(file []byte, source Source) ([]SeriesRow, error)

// errHeader means that a text is no plain CSV of a series.
var errHeader = errors.New("reading the header")

// ReadSeries reads a series in the given format. Every row must be valid, and no
// meter's register may decrease. One error invalidates the whole series.
func ReadSeries(input io.Reader, format string) (*Series, error) {
	return Source{Format: format}.readPlain(input)
}

func (s Source) newSeries() *Series {
	return &Series{rows: map[string][]Register{}, places: s.places()}
}

func (s Source) readPlain(input io.Reader) (*Series, error) {
	b := s.newSeries()
	read := b.readCSV
	if s.Format == formatJSON {
		read = b.readJSON
	}
	if err := read(input); err != nil {
		return nil, err
	}
	return b.sorted()
}

// parse reads the content of a source. Plain CSV comes first, because it may be longer than a table in memory.
func (s Source) parse(file []byte, tables TableReader) (*Series, error) {
	plain, plainErr := s.readPlain(bytes.NewReader(file))
	if plainErr == nil || tables == nil || s.Format == formatJSON {
		return plain, plainErr
	}
	rows, err := tables(file, s)
	if err != nil && errors.Is(plainErr, errHeader) {
		return nil, err
	}
	if err != nil {
		return nil, plainErr
	}
	b := s.newSeries()
	for _, r := range rows {
		if err := b.add(r.Meter, r.MeasuredAt, r.Register); err != nil {
			return nil, fmt.Errorf("line %d: %w", r.Line, err)
		}
	}
	return b.sorted()
}

// sorted orders the registers of each meter by time, and checks that they do not contradict each other.
func (b *Series) sorted() (*Series, error) {
	for meter, rows := range b.rows {
		slices.SortFunc(rows, func(x, y Register) int { return cmp.Compare(x.MeasuredAt, y.MeasuredAt) })
		for i := 1; i < len(rows); i++ {
			if rows[i].MeasuredAt == rows[i-1].MeasuredAt {
				return nil, fmt.Errorf("meter %s has two registers at %s", meter, moment(rows[i].MeasuredAt))
			}
			if rows[i].Value < rows[i-1].Value {
				return nil, fmt.Errorf("the register of meter %s decreases at %s from %s to %s", meter, moment(rows[i].MeasuredAt),
					unit.Plain(rows[i-1].Value, uint8(b.places)), unit.Plain(rows[i].Value, uint8(b.places)))
			}
		}
	}
	return b, nil
}

// Count returns the numbers of registers and of meters.
func (b *Series) Count() (registers, meters int) { return b.count, len(b.rows) }

// Meters returns the names of the meters in order.
func (b *Series) Meters() []string { return slices.Sorted(maps.Keys(b.rows)) }

// Period returns the times of a meter's first and last register in unix ms, or zeros for an unknown meter.
func (b *Series) Period(meter string) (from, to int64) {
	rows := b.rows[meter]
	if len(rows) == 0 {
		return 0, 0
	}
	return rows[0].MeasuredAt, rows[len(rows)-1].MeasuredAt
}

func (b *Series) add(meter, measuredAt, register string) error {
	if meter == "" {
		return errors.New("the meter is empty")
	}
	at, err := momentOf(measuredAt)
	if err != nil {
		return err
	}
	value, err := b.valueOf(register)
	if err != nil {
		return err
	}
	if b.count++; b.count > maxSeriesRows {
		return fmt.Errorf("more than %d registers", maxSeriesRows)
	}
	b.rows[meter] = append(b.rows[meter], Register{value, at})
	return nil
}

// valueOf parses a register. Only a series with a unit may have decimals.
func (b *Series) valueOf(register string) (uint64, error) {
	if b.places == 0 {
		value, err := strconv.ParseUint(register, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("register %q is not a whole number below 2^64; write it in the steps of the meter, or set the unit of the reference", register)
		}
		return value, nil
	}
	if _, typed := unit.Split(register); typed != "" || !unit.IsNumber(register) {
		return 0, fmt.Errorf("register %q is not a number like 1250.5", register)
	}
	whole, _, _ := strings.Cut(unit.Shift(register, b.places), ".")
	value, err := strconv.ParseUint(whole, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("register %q is too large; check the unit of the reference", register)
	}
	return value, nil
}

// momentOf parses a time: RFC 3339 or unix milliseconds.
func momentOf(text string) (int64, error) {
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return ms, nil
	}
	t, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
	if err != nil {
		return 0, fmt.Errorf("measured_at %q is neither a time like 2026-01-10T12:00:00+10:00 nor unix milliseconds", text)
	}
	return t.UnixMilli(), nil
}

func (b *Series) readCSV(input io.Reader) error {
	in := csv.NewReader(input)
	in.ReuseRecord = true
	header, err := in.Read()
	if err != nil {
		return fmt.Errorf("%w: %w", errHeader, err)
	}
	var columns [3]int
	for i, name := range []string{"meter", "measured_at", "register"} {
		if columns[i] = slices.IndexFunc(header, func(h string) bool { return strings.TrimSpace(h) == name }); columns[i] < 0 {
			return fmt.Errorf("%w: it has no column %s", errHeader, name)
		}
	}
	for {
		record, err := in.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		line, _ := in.FieldPos(0)
		if err := b.add(strings.TrimSpace(record[columns[0]]), record[columns[1]], record[columns[2]]); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
}

// text accepts a JSON string or number as it is written.
type text string

func (t *text) UnmarshalJSON(raw []byte) error {
	*t = text(strings.Trim(string(raw), `"`))
	return nil
}

func (b *Series) readJSON(input io.Reader) error {
	in := json.NewDecoder(input)
	if opening, err := in.Token(); err != nil || opening != json.Delim('[') {
		return errors.New("expected a list of objects with meter, measured_at and register")
	}
	for n := 1; in.More(); n++ {
		var row struct {
			Meter      string `json:"meter"`
			MeasuredAt text   `json:"measured_at"`
			Register   text   `json:"register"`
		}
		if err := in.Decode(&row); err != nil {
			return fmt.Errorf("element %d: %w", n, err)
		}
		if err := b.add(row.Meter, string(row.MeasuredAt), string(row.Register)); err != nil {
			return fmt.Errorf("element %d: %w", n, err)
		}
	}
	if _, err := in.Token(); err != nil {
		return fmt.Errorf("the list is incomplete: %w", err)
	}
	return nil
}

// at returns a meter's register at a moment. If none was measured then, it
// interpolates between two registers that are no further apart than gap.
func (b *Series) at(meter string, moment int64, gap time.Duration) (uint64, bool) {
	left, right, ok := b.around(meter, moment)
	if left == right {
		return left.Value, ok
	}
	if time.Duration(right.MeasuredAt-left.MeasuredAt)*time.Millisecond > gap || right.Value < left.Value {
		return 0, false
	}
	return left.Value + fraction(right.Value-left.Value, uint64(moment-left.MeasuredAt), uint64(right.MeasuredAt-left.MeasuredAt)), true
}

// around returns the registers of a meter between which the series is interpolated at a moment. Both are
// the same if one was measured then, and zero outside the series.
func (b *Series) around(meter string, moment int64) (left, right Register, ok bool) {
	rows := b.rows[meter]
	i, found := slices.BinarySearchFunc(rows, moment, byTime)
	switch {
	case found:
		return rows[i], rows[i], true
	case i == 0 || i == len(rows):
		return left, right, false
	}
	return rows[i-1], rows[i], true
}

func byTime(r Register, at int64) int { return cmp.Compare(r.MeasuredAt, at) }
