package portalcsv

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// entry is one value of a meter as the file has it.
type entry struct {
	start, end int64 // unix ms, or noTime; local times count as if they were in UTC
	number     intervals.Decimal
	line       int32
	clock      int32 // ms since midnight of the start, or of the end if there is no start
	quality    uint16
	part       uint16
	row        uint32 // hash of the whole row
	exact      bool   // the times have UTC offsets
	extent     extent
	open       bool // the number has a fraction or thousands, see settleOpen
}

const noTime = math.MinInt64

// stream holds the entries of one column for one meter, in the order of the file.
type stream struct {
	id       string // the meter's name in the file; empty if only columns name it
	category string
	column   int // index in layout.values
	part     int // of an archive, where it begins
	unit     unit
	entries  []entry
	// direction is that of the category, which the name of the meter may not need.
	direction intervals.Direction
}

// streamKey identifies a stream.
type streamKey struct {
	id, category string
	column       int
	power        bool
	part         int
}

// collector reads the rows of all parts.
type collector struct {
	b       *intervals.Builder
	layout  *layout
	mark    intervals.DecimalMark
	open    bool   // the numbers do not show whether the mark separates thousands
	likely  bool   // the separator of the columns suggests a fraction
	shown   string // an open number, for a question
	order   intervals.DateOrder
	streams []*stream
	byKey   map[streamKey]*stream
	// lateMidnights marks files whose label 00:00 ends the day of its date.
	lateMidnights bool
	marks         intervals.Qualities
	qualities     memo[uint16]   // index in marks, by the cell
	times         memo[rowTimes] // by the cells that have them
	key           []byte         // of times, reused
	known         memo[category]
	typeUnits     memo[unit] // by the type of a row
	parts         []Part
	part          int            // index of the one that is read
	table         *table         // of that part
	finest        extent         // of the rows so far
	section       string         // the title or direction of the rows below a header
	titles        []record       // lines that may belong to the next header
	several       bool           // the builder gets values of other files too
	rows          map[string]int // rows of each meter, for the limit
	zone          *time.Location // of the first time with an offset
	positions     int            // rows of a file without times
	values        int
	shares        []share
	limit         intervals.Limit
	subtotals     []subtotal // of the value columns, in this part
}

// read reads the rows of one part.
func (c *collector) read(t *table, part int) error {
	c.part, c.table = part, t
	c.section, c.titles = cmp.Or(c.sectionOf(t.header), string(newLabel(t.part.Title).direction())), nil
	c.layout.takeMeter(t.before)
	c.subtotals = make([]subtotal, len(c.layout.values))
	c.b.BeginPart(t.part.Name)
	return t.each(c.b, func(r record) error {
		if r.line < t.firstLine || r.isBlank() {
			return nil
		}
		if err := c.b.CountRecord(r.line); err != nil {
			return err
		}
		return c.add(r)
	})
}

// add adds the values of one row.
func (c *collector) add(r record) error {
	id := c.idOf(r.cells)
	e, err := c.entryOf(r, id)
	if err != nil || e.line == 0 {
		return err
	}
	if err := c.skipTitles(); err != nil {
		return err
	}
	if c.table.Lazy && slices.ContainsFunc(r.cells, func(cell string) bool { return strings.Contains(cell, "\n") }) {
		return c.skip(r, id, errors.New("a cell has several lines: is a quote not closed?"))
	}
	if !c.hasFields(r.cells) {
		return c.skip(r, id, fmt.Errorf("%d fields, but the header has %d", len(r.cells), len(c.table.header)))
	}
	if id == "" && len(c.layout.ids) > 0 {
		return c.skip(r, "", errors.New("the row names no meter"))
	}
	if c.layout.ignoredRows.matches(r.cells) {
		return c.b.Ignore(id, "no electricity, by the format", 1)
	}
	if limit := c.limit; limit.RowsPerMeter > 0 || limit.Meters > 0 {
		if _, known := c.rows[id]; !known && limit.Meters > 0 && len(c.rows) >= limit.Meters || limit.RowsPerMeter > 0 && c.rows[id] >= limit.RowsPerMeter {
			return nil
		}
		c.rows[strings.Clone(id)]++
	}
	c.addShares(r)
	for column := range c.layout.values {
		if err := c.addValue(r, id, column, e); err != nil {
			return err
		}
	}
	return nil
}

// skip reports a row that is not used, with the sum of its values.
func (c *collector) skip(r record, id string, reason error) error {
	sum, energy := int64(0), ""
	for _, v := range c.layout.values {
		text := strings.TrimSpace(cellAt(r.cells, v.index))
		u, wrong := c.unitOf(r, v, text)
		if number, err := c.numberOf(text, u); err == nil && wrong == nil && u.kind != otherUnit {
			sum = evidence.Sum(sum, number.Abs().Micros())
			energy = intervals.FromMicros(sum).WithUnit(u.kind == powerUnit)
		}
	}
	return c.b.SkipEnergy(r.line, id, energy, reason)
}

// numberOf returns the number of a cell in kWh or W.
func (c *collector) numberOf(text string, u unit) (intervals.Decimal, error) {
	n, ok := splitNumeral(strings.TrimSpace(text))
	if !ok {
		return intervals.Decimal{}, errNumber
	}
	number, err := valueOf(n, c.mark)
	if err != nil {
		return number, err
	}
	return number.TimesTenTo(u.exponent)
}

// hasFields reports whether a row has all columns with a role, and nothing after the last
// column.
func (c *collector) hasFields(cells []string) bool {
	for _, text := range cells[min(len(cells), len(c.table.header)):] {
		if strings.TrimSpace(text) != "" && (c.table.Separator != '\t' || kindOf(text) != textCell) { // No tab cuts a cell, so this is a remark.
			return false
		}
	}
	return c.layout.lastUsed() < len(cells)
}

// noData recognizes rows that are no data: the header again, totals, and notes below the data.
func (c *collector) noData(r record) (error, bool) {
	if len(r.cells) >= len(c.table.header) && r.count(textCell) > 1 {
		same := true
		for i, name := range c.table.header {
			same = same && strings.HasPrefix(name, strings.TrimSpace(r.cells[i]))
		}
		if same {
			c.section = c.sectionOf(c.table.header)
			return c.beginTable(), true
		}
	}
	if section := c.sectionOf(r.cells); section != "" {
		c.section = section
		return nil, true
	}
	numbers := r.count(numberCell)
	if c.isTotal(r) || numbers > 0 && c.isSum(r) || r.line > c.table.lastLine && numbers == 0 && !c.isCut(r) {
		return nil, true
	}
	if r.line > c.table.lastLine && numbers > 0 && r.count(textCell) == 0 {
		return c.skip(r, "", errNoRowTime), true
	}
	if numbers == 0 && r.count(textCell) > 1 && r.count(textCell) >= len(c.table.header)/2 {
		return fmt.Errorf("line %d begins another table with the columns %s: split the file", r.line, quoteNames(r.cells)), true
	}
	if isTitle(r) && !c.isCut(r) {
		c.titles = append(c.titles, record{line: r.line, cells: slices.Clone(r.cells)})
		return nil, true
	}
	return nil, false
}

// timeText returns the cell that has the time in rows of data.
func (c *collector) timeText(r record) string {
	return strings.TrimSpace(cellAt(r.cells, c.layout.labelColumn()))
}

// isTotal reports whether a row has a word such as total instead of a time, or as its first text
// beside an empty time.
func (c *collector) isTotal(r record) bool {
	names := func(text string) bool {
		l := newLabel(text)
		return l.is(topicTotal) || l.is(topicPeak)
	}
	if slices.ContainsFunc(c.layout.timeColumns(), func(i int) bool { return kindOf(cellAt(r.cells, i)) == textCell && names(cellAt(r.cells, i)) }) {
		return true
	}
	first := slices.IndexFunc(r.cells, func(text string) bool { return kindOf(text) == textCell })
	return isMissing(c.timeText(r)) && first >= 0 && names(r.cells[first])
}

// isCut reports whether a row without numbers begins a time, as in a download that broke off.
func (c *collector) isCut(r record) bool {
	at := c.timeText(r)
	return at != "" && at[0] >= '0' && at[0] <= '9'
}

// idOf returns the name of the meter in a row.
func (c *collector) idOf(cells []string) string {
	if len(c.layout.ids) == 0 {
		return c.layout.meter
	}
	id := strings.TrimSpace(cellAt(cells, c.layout.ids[0]))
	if number, isFloat := strings.CutSuffix(id, ".0"); isFloat && strings.Trim(number, "0123456789") == "" {
		return number // Programs write 17 as 17.0.
	}
	if !cell.IsASCII(id) {
		id = norm.NFC.String(id) // Macs write ä as two characters.
	}
	return id
}

type rowTimes struct {
	start, end *place
	text       string
	err        error
}

// entryOf reads the time and the quality of a row. It returns no entry if the row was skipped.
func (c *collector) entryOf(r record, id string) (e entry, err error) {
	if r.line > math.MaxInt32 {
		return e, fmt.Errorf("line %d: the file has too many lines: split it", r.line)
	}
	c.key = c.key[:0]
	for _, i := range c.layout.allTimes {
		c.key = append(append(c.key, cellAt(r.cells, i)...), 0)
	}
	t, known := c.times[string(c.key)]
	if !known {
		t.start, t.end, t.text, t.err = c.layout.timesOf(r.cells, c.order)
		t.text = strings.Clone(t.text)
		c.times.keep(string(c.key), t)
	}
	start, end, text, err := t.start, t.end, t.text, t.err
	if question, is := errors.AsType[*doubt.Question](err); is {
		return e, fmt.Errorf("line %d, time %.40q: %w", r.line, text, question)
	}
	if err != nil || c.layout.isPositional() && r.count(numberCell) == 0 {
		if reason, skip := c.noData(r); skip {
			return e, reason
		}
	}
	if err != nil {
		return e, c.skip(r, id, fmt.Errorf("time %.40q: %w", text, err))
	}
	e = entry{start: noTime, end: noTime, line: int32(r.line), part: uint16(c.part), row: hashRow(r.cells)}
	if end != nil {
		e.end, e.clock, e.exact, e.extent = end.at, end.clock, end.exact, end.extent
	}
	if start != nil {
		e.start, e.clock, e.exact, e.extent = start.at, start.clock, start.exact, start.extent
	}
	if start != nil && end != nil && end.at-start.at >= dayMs {
		e.extent = severalDays
	}
	c.finest = min(c.finest, e.extent)
	if c.zone == nil && e.exact {
		c.zone = zoneWith(cmp.Or(start, end).offset)
	}
	if c.layout.isPositional() {
		o := c.b.Options()
		e.start, e.exact = o.Start.UnixMilli()+int64(c.positions)*o.Interval.Milliseconds(), true
		c.positions++
	}
	if !e.exact && c.layout.clocks() == nil && (start != nil || end != nil) {
		return e, fmt.Errorf("line %d, time %.40q: %w", r.line, text, intervals.ErrNoZone)
	}
	if c.layout.quality != none {
		e.quality = c.qualities.get(cellAt(r.cells, c.layout.quality), c.marks.Index)
	}
	return e, nil
}

// zoneWith returns the zone of a fixed offset in seconds.
func zoneWith(offset int) *time.Location {
	if offset == 0 {
		return time.UTC
	}
	at := time.FixedZone("", offset)
	return time.FixedZone(time.Unix(0, 0).In(at).Format("-07:00"), offset)
}

// addValue adds one value of a row to its stream.
func (c *collector) addValue(r record, id string, column int, e entry) error {
	v := c.layout.values[column]
	text := strings.TrimSpace(r.cells[v.index])
	if isMissing(text) {
		c.b.CountEmpty(1)
		if text != "" {
			c.interrupt(r, id, column, e)
		}
		return nil
	}
	name := v.name
	if id != "" {
		name = id + v.suffixBy(v.naming)
	}
	u, err := c.unitOf(r, v, text)
	if err != nil {
		return c.b.SkipEnergy(r.line, name, fmt.Sprintf("%.40s", text), err)
	}
	if u.kind == otherUnit {
		return c.b.Ignore(name, u.reason, 1)
	}
	category := c.categoryOf(r.cells)
	if reason := c.describe(category).reason; reason != "" {
		return c.b.Ignore(strings.TrimSpace(id+" "+category), reason, 1)
	}
	number, err := c.numberOf(text, u)
	if err == nil && v.opening > 0 {
		number, err = c.sinceOpening(r, v, u, number)
	}
	if err != nil {
		return c.b.Skip(r.line, name, fmt.Errorf("value %.40q: %w", text, err))
	}
	if c.values++; c.values > intervals.MaxRows {
		return fmt.Errorf("line %d: the file has more than %d values: split it", r.line, intervals.MaxRows)
	}
	e.number = number
	if e.extent == c.finest {
		c.subtotals[column].add(number)
	}
	if c.open {
		n, _ := splitNumeral(text)
		_, e.open = n.Mark()
	}
	if v.length > 0 {
		e.start += v.after.Milliseconds()
		e.clock = int32(v.after.Milliseconds())
		column = v.series // All columns of a day are one series.
	}
	s, err := c.streamOf(streamKey{id, category, column, u.kind == powerUnit, c.part}, u)
	if err != nil {
		return err
	}
	s.entries = append(s.entries, e)
	return nil
}

// categoryOf joins the categories of a row.
func (c *collector) categoryOf(cells []string) string {
	if len(c.layout.categories) == 0 {
		return c.section
	}
	var parts []string
	if c.section != "" {
		parts = append(parts, c.section)
	}
	for _, i := range c.layout.categories {
		if text := strings.TrimSpace(cellAt(cells, i)); text != "" {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, " ")
}

func (c *collector) streamOf(key streamKey, u unit) (*stream, error) {
	if s := c.byKey[key]; s != nil {
		return s, nil
	}
	if len(c.streams) >= intervals.MaxMeters {
		return nil, fmt.Errorf("the file has more than %d meters: split it", intervals.MaxMeters)
	}
	key.id, key.category = strings.Clone(key.id), strings.Clone(key.category)
	s := &stream{id: key.id, category: key.category, column: key.column, part: key.part, unit: u, direction: c.describe(key.category).direction}
	c.byKey[key] = s
	c.streams = append(c.streams, s)
	return s, nil
}

// labelColumn returns the column with the start of each interval, else that with its end, or none.
func (l *layout) labelColumn() int {
	if l.start == none {
		return l.end
	}
	return l.start
}

// timeColumns returns the columns that each row needs for its time.
func (l *layout) timeColumns() []int {
	return present(l.start, l.startClock, l.period, l.end, l.endClock)
}

// lastUsed returns the highest index of a column that each row must have.
func (l *layout) lastUsed() int {
	last := max(l.start, l.end, l.startClock, l.endClock, l.period)
	for _, v := range l.values {
		last = max(last, v.index)
	}
	return last
}

// isPositional reports whether the rows have no times, but follow each other from a given start.
func (l *layout) isPositional() bool { return l.start == none && l.end == none }
