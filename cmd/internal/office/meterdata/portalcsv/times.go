package portalcsv

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// findTimes finds the columns with dates and times.
func (l *layout) findTimes(o intervals.Options) error {
	if !o.Start.IsZero() {
		return nil
	}
	if o.TimeColumn != "" {
		at, err := l.find(o.TimeColumn, "time")
		if err != nil {
			return err
		}
		l.start = at
		l.stamp = l.columns[at].stampForm()
		if l.columns[at].moments > 0 && l.columns[at].withDate == 0 {
			l.start, l.startClock = l.dated(func(c *column) bool { return true }), at
		}
	} else {
		l.start = l.dated(func(c *column) bool { return !c.label.isEnd() })
	}
	if end := l.dated(func(c *column) bool { return c.label.isEnd() }); end != l.start {
		l.end = end
	}
	if o.TimeColumn == "" && o.EndColumn == "" && l.start != none && l.end == none {
		l.findOtherEnd()
	}
	if o.EndColumn != "" {
		if err := l.takeEnd(o); err != nil {
			return err
		}
	}
	if l.start == none && l.end == none {
		l.findStamps()
	}
	if l.start == none && l.end == none {
		l.findCalendar()
	}
	if l.start == none && l.end == none {
		return fmt.Errorf("cannot recognize the time column in the header %s: name it with --time-column; for a file without times, set --start and --interval", quoteNames(l.names))
	}
	if i := max(l.start, l.end); l.columns[i].withDate > 0 && l.columns[i].moments > 3*l.columns[i].withDate {
		return fmt.Errorf("in the column %q a date has a row of its own, as a heading for times of day: write the date before each time, or download another export", l.names[i])
	}
	if o.ClockColumn != "" {
		return l.takeClock(o.ClockColumn)
	}
	if date := l.columns[max(l.start, l.end)]; (l.stamp <= stampDay || l.stamp == stampSheet && date.isWhole()) && date.withClock == 0 {
		l.findClocks()
	}
	return nil
}

// findOtherEnd finds the other end of the intervals in a column whose title does not name it. Times of one instant in
// two zones can differ by an interval too.
func (l *layout) findOtherEnd() {
	known := l.columns[l.start]
	for i, c := range l.columns {
		if i == l.start || !c.hasMoments() || c.label.is(topicIssued) || !haveOneZone(c, known) {
			continue
		}
		switch {
		case endsAfter(known, c):
			l.end = i
			return
		case endsAfter(c, known) && !known.label.is(topicStart):
			l.start, l.end = i, l.start
			return
		}
	}
}

// haveOneZone reports whether neither the cells nor the titles of two columns show different zones.
func haveOneZone(a, b *column) bool {
	zoneOf := func(c *column) []string {
		return slices.DeleteFunc(slices.Clone(c.label.words), func(word string) bool { return !zoneWords.has(word) && !cell.IsZone(word) })
	}
	return (a.withOffset > 0) == (b.withOffset > 0) && slices.Equal(zoneOf(a), zoneOf(b))
}

var zoneWords = topicOf(`utc gmt local- lokal-`)

// takeEnd gives the end of the intervals to the column that the options name.
func (l *layout) takeEnd(o intervals.Options) error {
	at, err := l.find(o.EndColumn, "end")
	if err != nil {
		return err
	}
	end := l.columns[at]
	if end.moments > 0 && end.withDate == 0 {
		l.endClock = at
		return nil
	}
	l.end = at
	l.stamp = end.stampForm()
	if o.TimeColumn == "" {
		l.start = l.dated(func(c *column) bool { return c != end && !c.label.isEnd() })
	}
	return nil
}

// takeClock gives the time of day to the column that the options name. It may number the intervals of the day.
func (l *layout) takeClock(name string) error {
	at, err := l.find(name, "clock")
	if err != nil {
		return err
	}
	c := l.columns[at]
	first, last, numbered := c.periods()
	if !numbered || c.hasClockNumbers() {
		l.startClock = at
		return nil
	}
	l.period, l.periodFirst = at, first
	l.periodLength = periodLength(c, last+1-first)
	return nil
}

// isEnd reports whether a name is that of the end of an interval.
func (l label) isEnd() bool { return l.is(topicEnd) && !l.is(topicStart) }

// dated returns the column with dates that fits best: one with UTC offsets, else one with a
// usual name, else the first. A column with one date in all rows may be that of a contract.
func (l *layout) dated(wanted func(*column) bool) int {
	best, most := none, 0
	clocks := slices.ContainsFunc(l.columns, func(c *column) bool { return c.hasMoments() && c.withDate == 0 })
	for i, c := range l.columns {
		if !c.hasMoments() || c.withDate == 0 || !wanted(c) {
			continue
		}
		score := 20
		if c.label.is(topicIssued) {
			score = 1
		}
		if clocks && c.withClock == 0 {
			score += 3 // Another column has the time of day.
		}
		if c.moved || c.moments == 1 {
			score += 8
		}
		if c.withOffset > 0 || slices.Contains(c.label.words, "utc") {
			score += 4
		}
		if c.withClock > 0 {
			score += 2
		}
		if c.label.is(topicStart) {
			score++
		}
		if score > most {
			best, most = i, score
		}
	}
	return best
}

// findStamps looks for a column of numbers that are times.
func (l *layout) findStamps() {
	for i, c := range l.columns {
		form := c.stampForm()
		if form == noStamp || !c.label.is(topicDate) && !c.isCalledEdge() && (form == stampDay || form == stampSheet || c.label.is(topicMeter)) {
			continue
		}
		if c.label.isEnd() {
			if l.end == none {
				l.end = i
			}
		} else if l.start == none {
			l.start = i
		}
		l.stamp = form
	}
	if l.start != none && l.end == none {
		l.findOtherStamp()
	}
}

// findOtherStamp finds the other end of the intervals in numbers whose title does not name it. They are the same
// times, shifted by a step of the rows.
func (l *layout) findOtherStamp() {
	known := l.columns[l.start]
	for i, c := range l.columns {
		if i == l.start || c.stampForm() != l.stamp || c.label.is(topicIssued) || c.label.is(topicMeter) {
			continue
		}
		shift, span := c.low-known.low, known.high-known.low
		if shift == 0 || shift != c.high-known.high || span%shift != 0 || l.stamp == stampDay {
			continue
		}
		l.end = i
		if shift < 0 {
			l.start, l.end = i, l.start
		}
		return
	}
}

// isCalledEdge reports whether a title is only Start or End.
func (c *column) isCalledEdge() bool {
	return len(c.label.words) == 1 && (c.label.is(topicStart) || c.label.is(topicEnd))
}

// stampForm returns the form of time that all numbers of a column have.
func (c *column) stampForm() int {
	for form, count := range c.stamps {
		if count > 0 && count == c.numbers && c.hasNumbers() {
			return form
		}
	}
	return noStamp
}

// findClocks finds the time of day beside a column of dates: in columns of times, or as the
// number of the interval within the day.
func (l *layout) findClocks() {
	for i, c := range l.columns {
		if !c.hasMoments() || c.withDate > 0 || l.isUsed(i) {
			continue
		}
		switch {
		case c.label.isEnd() && l.endClock == none:
			l.endClock = i
		case !c.label.isEnd() && l.startClock == none:
			l.startClock = i
		}
	}
	if l.startClock != none || l.endClock != none {
		if l.startClock == none && l.end == none {
			l.start, l.end = none, l.start // Only the end of the interval has a time of day.
		}
		return
	}
	for i, c := range l.columns {
		if l.isUsed(i) || !c.label.isHour() || c.affix != "" || headerUnit(c.name).kind == energyUnit || !l.hasNumbersBeside(i) {
			continue
		}
		if c.hasClockNumbers() {
			l.startClock = i
			return
		}
		if first, last, ok := c.periods(); ok {
			l.period, l.periodFirst, l.periodLength = i, first, periodLength(c, last+1-first)
			l.findHourPart()
			return
		}
	}
}

const (
	million   = 1_000_000
	maxPeriod = 100 // quarter hours of a day on which clocks go back
)

// periodLength returns the length of the intervals that a column counts within each day. On the
// day when clocks go back, there are more of them.
func periodLength(c *column, count int) time.Duration {
	switch {
	case count <= 25 || slices.ContainsFunc(c.label.words, func(w string) bool { return w == "hour" || w == "hora" || w == "stunde" || w == "heure" }):
		return time.Hour
	case count <= 50:
		return 30 * time.Minute
	}
	return 15 * time.Minute
}

// place is a time in a row, in milliseconds since 1970. A local time counts as if it were in
// UTC.
type place struct {
	at     int64
	clock  int32 // the part of it since midnight; labels such as 24:00 need it
	exact  bool  // the row has the UTC offset
	offset int   // in seconds
	extent extent
}

var errMoment = errors.New("invalid time")

// timesOf returns the start and the end of a row's interval. One of them may be missing.
func (l *layout) timesOf(cells []string, order intervals.DateOrder) (start, end *place, text string, err error) {
	if l.start != none {
		text = strings.TrimSpace(l.dateText(cells, l.start) + " " + cellAt(cells, l.startClock) + cellAt(cells, l.period))
		if start, end, err = l.read(cells, l.start, l.startClock, order); err != nil {
			return nil, nil, text, err
		}
	}
	if end != nil || l.end == none && l.endClock == none {
		return start, end, text, nil
	}
	date := l.end
	if date == none {
		date = l.start
	}
	end, _, err = l.read(cells, date, l.endClock, order)
	if start == nil || err != nil {
		return start, end, strings.TrimSpace(cellAt(cells, date) + " " + cellAt(cells, l.endClock)), err
	}
	if l.end == none {
		l.follow(start, end)
	}
	return start, end, text, nil
}

// follow moves an end without a date to the next day if it is not after its start, as from 23:30 to 00:00. When clocks
// go back, 02:00 follows 02:45 on the same day.
func (l *layout) follow(start, end *place) {
	if end.at > start.at {
		return
	}
	if zone := l.clocks(); zone != nil && !end.exact && start.at-end.at < hourMs {
		if twice, _ := intervals.Instants(time.UnixMilli(end.at).UTC(), zone); len(twice) > 1 {
			return
		}
	}
	end.at += dayMs
}

const dayMs = int64(24 * time.Hour / time.Millisecond)

// read reads a date and its time of day. A cell such as 00:00 - 00:30 has the end too.
func (l *layout) read(cells []string, date, clock int, order intervals.DateOrder) (at, until *place, err error) {
	first, second, isSpan, ok := l.parse(l.dateText(cells, date))
	if !ok || !first.HasDate {
		return nil, nil, errMoment
	}
	switch {
	case clock != none:
		ofDay, untilOfDay, span, ok := parseClock(cellAt(cells, clock))
		if !ok {
			return nil, nil, errMoment
		}
		first.Clock, first.Zone, isSpan = ofDay.Clock, ofDay.Zone, span
		second = untilOfDay
	case l.period != none && date == l.start:
		number, _, ok := periodOf(cellAt(cells, l.period))
		if !ok || number < l.periodFirst {
			return nil, nil, errMoment
		}
		number -= l.periodFirst
		first.Clock = time.Duration(number) * l.periodLength
		after, err := l.hourPart.read(cells)
		if err != nil {
			return nil, nil, err
		}
		first.Clock += after
	}
	if at, err = placeOf(first, order, l.zone); err != nil {
		return nil, nil, err
	}
	if !isSpan {
		return at, nil, nil
	}
	if !second.HasDate {
		second.Year, second.Month, second.Day, second.Swappable, second.ShortYear = first.Year, first.Month, first.Day, first.Swappable, first.ShortYear
	}
	if until, err = placeOf(second, order, l.zone); err == nil && !second.HasDate {
		l.follow(at, until)
	}
	return at, until, err
}

func (l *layout) parse(text string) (first, second cell.Moment, isSpan, ok bool) {
	if l.stamp != noStamp {
		first, ok = parseStamp(text, l.stamp)
		return first, second, false, ok
	}
	return cell.Span(text)
}

// placeOf converts a moment, and fails if the calendar does not have its day.
func placeOf(m cell.Moment, order intervals.DateOrder, zone *time.Location) (*place, error) {
	switch {
	case m.Swappable && order == intervals.MonthFirst:
		m.Month, m.Day = m.Day, m.Month
	case m.ShortYear && order == intervals.YearFirst:
		m.Year, m.Day = 2000+m.Day, m.Year-2000
	}
	day, ok := m.Date()
	if !ok || !intervals.PlausibleTime(day) {
		return nil, errMoment
	}
	offset := m.Offset
	if m.Zone != "" {
		var err error
		if offset, err = offsetOf(m.Zone, m.Year, zone); err != nil {
			return nil, err
		}
	}
	return &place{
		at: day.Add(m.Clock).UnixMilli() - int64(offset)*1000, clock: int32(m.Clock / time.Millisecond), exact: m.HasOffset || m.Zone != "", offset: offset, extent: extentOf(m),
	}, nil
}

func cellAt(cells []string, i int) string {
	if i < 0 || i >= len(cells) {
		return ""
	}
	return cells[i]
}
