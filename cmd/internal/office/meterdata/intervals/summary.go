package intervals

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// Summary describes the content of a file and the rows that could not be used.
type Summary struct {
	Format string // such as csv or nem12

	// Layout and the column names describe a CSV file, as given or as found. ValueColumns
	// has one name for a long file, and the names of all meters for a wide one.
	Layout                  Layout
	MeterColumn, TimeColumn string
	ValueColumns            []string

	// Understood describes how a CSV file was read.
	Understood Understood

	Columns []Column // all of them
	Titles  []string // of the columns by their places, if the file has any

	Layouts []doubt.Layout // of its tables
	IDs     []string       // see [Options]

	// Zone is the time zone of the file's days. Day is one day that is complete for most
	// meters; people compare its energy with another source.
	Zone *time.Location
	Day  Day

	Interval time.Duration // given, or the most frequent one
	From, To int64         // unix ms: start of the first interval, end of the last

	Meters []MeterSummary // sorted by id

	Rows    int         // interval values that became points
	Empty   int         // interval values that are empty or marked as missing
	Skipped int         // unusable rows or values
	Errors  []LineError // the reasons for the first MaxLineErrors of them
	Ignored []Ignored   // channels that do not measure energy

	// Notes are remarks that need no action, such as a missing header or a file in an
	// archive that was left out.
	Notes []string
}

// Meter returns the summary of a meter that the file has.
func (s *Summary) Meter(id string) MeterSummary {
	at, _ := slices.BinarySearchFunc(s.Meters, id, func(m MeterSummary, id string) int { return strings.Compare(m.ID, id) })
	return s.Meters[at]
}

// Column is a column of a CSV file with its role: time, meter, energy, unit, quality or ignored.
type Column struct {
	Name string `json:"name"`
	Role string `json:"role"`
}

// IgnoredRole is that of a column which is not read.
const IgnoredRole = "ignored"

// Understood is the result of all decisions about the form of a CSV file. It has the
// words of [Options], so that the same answers can read the next file.
type Understood struct {
	Encoding  string      `json:"encoding,omitempty"`  // such as UTF-8 or Windows-1252
	Separator string      `json:"separator,omitempty"` // between columns: comma, semicolon, tab or bar
	Decimal   DecimalMark `json:"decimal,omitempty"`
	Dates     DateOrder   `json:"dates,omitempty"` // empty if the dates have one meaning only
	Labels    Labels      `json:"labels,omitempty"`
}

// Day is a day in the time zone of a file, or its last interval if that is longer.
type Day struct {
	Date     string // such as 2026-09-14, or 2026-04-01/2026-05-01
	From, To int64  // unix ms
}

// MeterSummary describes the values of one meter.
type MeterSummary struct {
	ID        string
	Name      string // as in the file
	Direction Direction
	Unit      Unit // in the file; empty for formats that define it
	Kind      Kind // in the file
	Rows      int
	From, To  int64  // unix ms
	KWh       string // the exact sum; an endless fraction is rounded
	DayKWh    string // the part of it on [Summary.Day]
	Total     uint64 // the last register, in the register's unit
	PeakW     uint64 // highest average power over an interval, rounded up
	GapCount  int
	Missing   time.Duration  // total length of the gaps
	Gaps      []Gap          // the first MaxGaps of them
	Qualities map[string]int // number of values by quality word
}

// Gap is a time between two intervals for which the file has no value, in unix ms.
type Gap struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Ignored is a channel whose values are not energy.
type Ignored struct {
	Name   string `json:"channel"`
	Reason string `json:"why"`
	Values int    `json:"values"`
}

// LineError is the reason why a line, or one meter's value in it, was not used.
type LineError struct {
	File   string // within an archive
	Line   int
	Meter  string // as in the file; empty if the reason concerns the whole line
	Reason error
	Energy string // its values with their units, if they are known
}

func (e LineError) Error() string {
	place := fmt.Sprintf("line %d", e.Line)
	if e.File != "" {
		place = e.File + ", " + place
	}
	if e.Meter != "" {
		place += fmt.Sprintf(", meter %q", e.Meter)
	}
	return fmt.Sprintf("%s: %v", place, e.Reason)
}

// Unwrap returns the reason.
func (e LineError) Unwrap() error { return e.Reason }

// FormatExact writes a number with all its decimals. If they are endless or too many, it
// rounds to twelve. Programs read the result, so it has nothing but the number.
func FormatExact(r *big.Rat) string {
	places, finite := r.FloatPrec()
	if finite && places <= 4*MaxDecimals {
		return r.FloatString(places)
	}
	const kept = 12
	return strings.TrimSuffix(strings.TrimRight(r.FloatString(kept), "0"), ".")
}
