package claimfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

const dayMs = 24 * 3_600_000

// Request names the month to read, and has all that is known besides the file.
type Request struct {
	Month   claim.Month
	Meters  map[string]Meter // of the company, by id
	Format  meterdata.Format
	Options intervals.Options
}

// Meter is a registered meter, with the register on which the month builds.
type Meter struct {
	api.Meter
	Start   uint64
	StartAt int64 // unix ms
}

func (m Meter) isEnergy() bool {
	return slices.Contains(energyUnits, m.Unit) || m.Unit != "" && unit.InKWh("0", m.Unit) != ""
}

func (m Meter) quantity(units uint64) string {
	return unit.Quantity(units, m.Decimals, m.Unit)
}

// Delivery is the result of one meter in the whole month, or on some of its days.
type Delivery struct {
	Line int // 0 if it comes from many lines

	// From and Until are the midnights around its days, as unix ms of those dates in UTC. Both are 0 for the whole month.
	From, Until int64

	// Units are register units of the meter: those delivered, or its counter at the end.
	Units     uint64
	IsCounter bool

	// Previous is the counter at the beginning, if the file has it. IsFirstReading says that it has no column of its own.
	Previous       *uint64
	IsFirstReading bool
}

// Unknown is a name in the file that is no meter of the company.
type Unknown struct {
	Name     string
	Line     int  // the first one
	IsHouse  bool // the file claims a connection for it
	InExport bool
}

// Problem is a reason to claim nothing. Its text names the cause and the next step.
type Problem struct {
	Line int // or 0
	Text string
}

// File is the content of a company's file for one month.
type File struct {
	Deliveries map[string][]Delivery // by the id of the meter
	Unknown    []Unknown
	Problems   []Problem
	Notes      []string

	// Summary describes how an export was read. For a sheet it has only the format and the layout.
	Summary intervals.Summary
}

// HasCounters reports whether a delivery is a counter.
func (f File) HasCounters() bool {
	for _, list := range f.Deliveries {
		if slices.ContainsFunc(list, func(d Delivery) bool { return d.IsCounter }) {
			return true
		}
	}
	return false
}

// Sum describes the units of a file, such as "13.2 kWh on 2 meters".
func (r Request) Sum(f File) string {
	if len(f.Problems) > 0 {
		return "the file is refused: " + f.Problems[0].Text
	}
	sums := map[string]*big.Rat{} // by the unit of the market
	var falling []string
	for _, id := range slices.Sorted(maps.Keys(f.Deliveries)) {
		m, list := r.Meters[id], f.Deliveries[id]
		if m.falls(list) {
			falling = append(falling, id)
		}
		units, _ := new(big.Rat).SetString(unit.Plain(m.unitsOf(list), m.Decimals)) // it is a number
		sums[m.Unit] = units.Add(units, cmp.Or(sums[m.Unit], new(big.Rat)))
	}
	var texts []string
	for _, market := range slices.Sorted(maps.Keys(sums)) {
		texts = append(texts, unit.ForPeople(intervals.FormatExact(sums[market]), market))
	}
	text := cmp.Or(strings.Join(texts, " and "), "nothing") + " on " + count(len(f.Deliveries), "meter")
	if len(f.Unknown) > 0 {
		text += ", and " + count(len(f.Unknown), "unknown meter")
	}
	if len(falling) > 0 {
		text += ", but the counter falls for " + someMeters(falling) + ", which needs a correction"
	}
	return text
}

// IsSound reports whether a file has no problems, and most of its counters do not fall. Otherwise its mapping may be wrong.
func (r Request) IsSound(f File) bool {
	falling := 0
	for id, list := range f.Deliveries {
		if r.Meters[id].falls(list) {
			falling++
		}
	}
	return len(f.Problems) == 0 && 2*falling <= len(f.Deliveries)
}

// falls reports whether a counter of a meter is below the one before it. [Meter.unitsOf] has nothing for that row.
func (m Meter) falls(list []Delivery) bool {
	counter := m.Start
	for _, d := range list {
		if d.Previous != nil {
			counter = *d.Previous
		}
		if d.IsCounter && d.Units < counter {
			return true
		}
		if d.IsCounter {
			counter = d.Units
		}
	}
	return false
}

// unitsOf adds up the deliveries of a meter, which are in order of time. The planner also knows refunds and exchanges.
func (m Meter) unitsOf(list []Delivery) (sum uint64) {
	counter := m.Start
	for _, d := range list {
		if !d.IsCounter {
			sum += d.Units
			continue
		}
		if d.Previous != nil {
			counter = *d.Previous
		}
		sum += d.Units - min(counter, d.Units)
		counter = d.Units
	}
	return sum
}

// A reader has the state that sheets and exports share while one file is read.
type reader struct {
	Request
	source   *meterdata.File
	find     doubt.Finder // that of the request
	headers  []string     // of a table with a column of meters
	file     File
	names    names
	unknown  map[string]int // the place of each name in file.Unknown
	rounding entered.Rounding
	status   statuses
	starts   counterStarts
}

// Read reads a company's sheet, or the export of its metering platform. The error may be a question of package doubt.
func Read(source *meterdata.File, request Request) (File, error) {
	if _, err := intervals.NewBuilder(request.Options); err != nil {
		return File{}, err
	}
	r := &reader{Request: request, source: source, find: request.Options.Find}
	r.file.Deliveries, r.unknown = map[string][]Delivery{}, map[string]int{}
	r.takeOptions()
	if err := r.readEither(); err != nil {
		return File{Summary: r.file.Summary}, err
	}
	if err := r.names.unused(); err != nil {
		return File{}, err
	}
	if err := r.openQuestion(); err != nil && len(r.file.Problems) == 0 {
		return File{}, err
	}
	r.addNotes()
	return r.file, nil
}

// takeOptions prepares all that depends on the options. A mapping changes these once the titles are known.
func (r *reader) takeOptions() {
	r.names = newNames(r.Request)
	r.status = statuses{options: r.Options.Claim}
}

// readEither chooses between the reader of sheets and that of the importer.
func (r *reader) readEither() error {
	g, err := r.readGrid()
	switch {
	case errors.Is(err, errNoSheet):
		return r.readExport(nil)
	case err != nil:
		return err
	case g.isExport(r.Options):
		return r.readExport(g)
	}
	r.file.Summary.Format = string(meterdata.CSV)
	return r.readSheet(g)
}

// openQuestion returns a question that concerns many rows, and so waits until all are read.
func (r *reader) openQuestion() error {
	if err := r.status.question(); err != nil {
		return err
	}
	return r.starts.question()
}

func (r *reader) addNotes() {
	if left := len(r.names.leftOut); left > 0 {
		r.note("warning: %s of the file skipped, because --meter or the format names only others. --meter '*' adds them.", count(left, "meter"))
	}
	r.file.Notes = append(r.file.Notes, r.status.notes()...)
	r.file.Notes = append(r.file.Notes, r.starts.notes()...)
	if note := r.rounding.Note("meter"); note != "" {
		r.note("%s", note)
	}
}

func (r *reader) note(format string, args ...any) {
	r.file.Notes = append(r.file.Notes, fmt.Sprintf(format, args...))
}

func (r *reader) problem(line int, format string, args ...any) {
	r.file.Problems = append(r.file.Problems, Problem{line, fmt.Sprintf(format, args...)})
}

// addUnknown lists a name once, however many rows it has.
func (r *reader) addUnknown(u Unknown) {
	if at, listed := r.unknown[u.Name]; listed {
		r.file.Unknown[at].IsHouse = r.file.Unknown[at].IsHouse || u.IsHouse
		return
	}
	r.unknown[u.Name] = len(r.file.Unknown)
	r.file.Unknown = append(r.file.Unknown, u)
}

// An exact is a delivery whose units still have their fraction of a step.
type exact struct {
	Delivery
	steps, previous *big.Rat
}

// addMeter rounds the rows of a meter down, and adds them in order of time. It rounds their running sum, so that
// many rows lose no more than one.
func (r *reader) addMeter(m Meter, rows []exact) {
	slices.SortStableFunc(rows, func(a, b exact) int { return cmp.Compare(a.Until, b.Until) })
	var sum big.Rat
	var counted uint64
	for i, row := range rows {
		rounding := &r.rounding
		if i < len(rows)-1 {
			rounding = new(entered.Rounding) // the next row carries the fraction
		}
		d, steps := row.Delivery, row.steps
		if !d.IsCounter {
			steps = sum.Add(&sum, steps)
		}
		units, err := rounding.Down(steps, m.Unit, m.Decimals)
		if err == nil && row.previous != nil {
			d.Previous = new(uint64)
			*d.Previous, err = new(entered.Rounding).Down(row.previous, m.Unit, m.Decimals)
		}
		if err != nil {
			r.problem(row.Line, "meter %s: the value cannot be claimed: %v", m.Meter.Meter, err)
			return
		}
		d.Units = units
		if !d.IsCounter {
			d.Units = units - min(units, counted)
			counted += d.Units
		}
		r.file.Deliveries[m.Meter.Meter] = append(r.file.Deliveries[m.Meter.Meter], d)
	}
}

// begins returns the first instant of the month.
func (r Request) begins() int64 { return (r.Month - 1).End() }

func count(n int, noun string) string { return phrase.Count(uint64(n), noun) }

func someMeters(ids []string) string { return count(len(ids), "meter") + ", such as " + ids[0] }
