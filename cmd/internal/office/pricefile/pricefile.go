// Package pricefile reads a file with the prices of an exchange, and converts them to the steps of a price series.
//
// A file is a table with the columns start, end and price, with or without a header. Its times have an offset, and its rows
// cover a period without holes or overlaps. A step is price x factor + markup, rounded down once. A negative price gives 0,
// which also stops the prices of agreements, and any other gives at least 1.
package pricefile

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// Options describe the market, and the conversion of a file's prices.
type Options struct {
	table.ListOptions
	Money      phrase.Money
	MarketUnit string
	PriceUnit  string   // of the file, such as ct/kWh; "" for the one that the file states, or else that of the market
	Factor     *big.Rat // nil is 1
	Markup     int64    // minor units for one unit of the market
}

// File is consecutive rows in order of time. It has at least one.
type File struct {
	Rows []Row

	options Options
}

// Row is a period of a file with its finished price.
type Row struct {
	Line int
	From int64
	oracle.Step

	size float64 // of the price without its sign and the markup, in minor units; only for judging the unit
}

var plainNumber = lazyregexp.New(`^\d{1,40}(\.\d{1,40})?$`)

// ParseFactor reads a value for [Options.Factor].
func ParseFactor(text string) (*big.Rat, error) {
	if !plainNumber.MatchString(text) {
		return nil, errors.New("want digits with at most one decimal point, such as 0.95")
	}
	factor, _ := new(big.Rat).SetString(text)
	return factor, nil
}

// Read reads a text or a workbook.
func (o Options) Read(content []byte) (File, error) {
	s, err := readSheet(content, o.Decimal)
	if err != nil {
		return File{}, err
	}
	power, err := o.powerOf(s.labels)
	if err != nil {
		return File{}, err
	}
	f := File{options: o}
	for _, r := range s.rows {
		row, err := o.parseRow(r, power)
		if err != nil {
			return File{}, fmt.Errorf("line %d: %w", r.Line, err)
		}
		f.Rows = append(f.Rows, row)
	}
	slices.SortStableFunc(f.Rows, func(a, b Row) int { return cmp.Compare(a.From, b.From) })
	return f, checkJoined(f.Rows)
}

// parseRow reads the cells start, end and price. The price times 10^power is in minor units for one unit of the market.
func (o Options) parseRow(r table.Row, power int) (row Row, err error) {
	row.Line = r.Line
	if row.From, err = parseTime(r.Cells[startColumn]); err != nil {
		return row, fmt.Errorf("the start %.40q %w", r.Cells[startColumn], err)
	}
	if row.Until, err = parseTime(r.Cells[endColumn]); err != nil {
		return row, fmt.Errorf("the end %.40q %w", r.Cells[endColumn], err)
	}
	if row.Until <= row.From {
		return row, fmt.Errorf("the end %s is not after the start %s: %s", words.Time(row.Until), words.Time(row.From), checkOffsets)
	}
	digits, negative := cutSign(r.Cells[priceColumn])
	if !plainNumber.MatchString(digits) {
		return row, fmt.Errorf("the price %.40q is not a number: write it like 80.50 or -5.00, and omit periods that have no price yet", r.Cells[priceColumn])
	}
	price, _ := new(big.Rat).SetString(table.WithoutNoise(unit.Shift(digits, power), 0))
	negative = negative && price.Sign() > 0
	if o.Factor != nil {
		price.Mul(price, o.Factor)
	}
	row.size, _ = price.Float64()
	step := new(big.Int).Quo(price.Num(), price.Denom())
	switch step.Add(step, big.NewInt(o.Markup)); {
	case negative:
	case !step.IsInt64():
		return row, fmt.Errorf("the price %.40q is too high for a market: correct it", r.Cells[priceColumn])
	default:
		row.UnitPrice = uint64(max(step.Int64(), 1))
	}
	return row, nil
}

const checkOffsets = "check the offsets, which change with daylight saving time"

// parseTime reads a time with its offset as unix ms. Of the names of zones it accepts only those of UTC, because sources
// write CET in summer too.
func parseTime(text string) (int64, error) {
	m, _, isSpan, ok := cell.Span(text)
	day, exists := m.Date()
	at := day.Add(m.Clock - time.Duration(m.Offset)*time.Second).UnixMilli()
	switch {
	case !ok || isSpan || !m.HasDate || !m.HasTime || !exists || at <= 0:
		return 0, errors.New("is not a time: write it like 2026-10-25T02:00:00+01:00")
	case !m.HasOffset && !slices.Contains([]string{"z", "utc", "gmt"}, m.Zone):
		return 0, errors.New("has no offset from UTC: write it like 2026-10-25T02:00:00+01:00, or with Z for UTC")
	case m.Swappable || m.ShortYear:
		return 0, errors.New("can be read as several days: write the year first, like 2026-10-25T02:00:00+01:00")
	}
	return at, nil
}

// checkJoined refuses holes and overlaps.
func checkJoined(rows []Row) error {
	for i, r := range rows[1:] {
		before := rows[i]
		switch {
		case r.From > before.Until:
			return fmt.Errorf("line %d: there is a hole from %s, where line %d ends, to %s: add the missing prices, or %s",
				r.Line, words.Time(before.Until), before.Line, words.Time(r.From), checkOffsets)
		case r.From < before.Until:
			return fmt.Errorf("line %d overlaps line %d from %s to %s: delete one of them, or %s",
				r.Line, before.Line, words.Time(r.From), words.Time(min(r.Until, before.Until)), checkOffsets)
		}
	}
	return nil
}

// From returns the time at which the file begins.
func (f File) From() int64 { return f.Rows[0].From }

// Until returns the time at which the file ends.
func (f File) Until() int64 { return f.Rows[len(f.Rows)-1].Until }

// Steps returns the steps that cover the time after from, up to and including until. Equal neighbours become one.
func (f File) Steps(from, until int64) (steps []oracle.Step) {
	for _, r := range f.Rows {
		if max(r.From, from) >= min(r.Until, until) {
			continue
		}
		if last := len(steps) - 1; last >= 0 && steps[last].UnitPrice == r.UnitPrice {
			steps = steps[:last]
		}
		steps = append(steps, oracle.Step{Until: min(r.Until, until), UnitPrice: r.UnitPrice})
	}
	return steps
}

// RowAfter returns the row that covers the instant after a time. The file must end later.
func (f File) RowAfter(at int64) Row {
	return f.Rows[slices.IndexFunc(f.Rows, func(r Row) bool { return r.Until > at })]
}
