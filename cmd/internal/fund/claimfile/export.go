package claimfile

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// An export is a file that the importer has read, while its values become deliveries.
type export struct {
	*reader
	zone         *time.Location // of the file's calendar
	delay        int64          // ms from the time of a value in the file to that of its reading
	statusColumn statusColumn

	inside  int      // meters with values in the month
	outside big.Rat  // kWh at other times
	gaps    []string // ids of the meters that lack values
	missing int64    // ms, of all of them
}

// readExport reads a file with the importer's reader. g has its columns, if it is a table with a column of meters.
func (r *reader) readExport(g *grid) error {
	file, err := r.importFile(g)
	r.file.Summary = file.Summary
	if err != nil {
		return err
	}
	e := &export{reader: r, zone: cmp.Or(r.Options.TZ, file.Summary.Zone)}
	for _, c := range file.Summary.Columns {
		if c.Role == "quality" {
			e.statusColumn = statusColumn{title: c.Name, flag: c.Name, isUnknown: g.hasMarksIn(c.Name)}
		}
	}
	if e.isReadAtNight(file.Summary, g) {
		e.delay = dayMs
	}
	from, until := e.onCalendar(file.Summary.From), e.onCalendar(file.Summary.To)
	// The last hours of last month's file may lie in this month.
	if shared := min(until, r.Month.End()) - max(from, r.begins()); shared <= 0 || shared <= dayMs && until-from > 7*dayMs {
		return fmt.Errorf("it has values from %s, and --month is %s: submit the file of that month", spanText(from, until), r.Month)
	}
	meters, err := e.channelsOf(file)
	if err != nil {
		return err
	}
	for _, channels := range meters {
		if err := e.addChannels(channels); err != nil {
			return err
		}
	}
	if err := e.checkOtherTimes(from, until); err != nil {
		return err
	}
	if g != nil && r.Options.Claim.UnusableRows == "" {
		if err := g.checkExportTotals(file.Summary); err != nil {
			return doubt.Ask(err.Error(), doubt.With("unusable-rows", intervals.Skip).Means("the rows count, and the total does not"))
		}
	}
	e.noteReading(file.Summary)
	return e.checkUnusable(file.Summary)
}

// isReadAtNight reports whether a file has counters beside dates without times. They are those at the end of each date,
// as in a sheet, unless the file goes on into the next month.
func (e *export) isReadAtNight(s intervals.Summary, g *grid) bool {
	isEnergy := func(m intervals.MeterSummary) bool { return m.Kind != intervals.RegisterValue }
	if g == nil || e.Options.Labels != "" || slices.ContainsFunc(s.Meters, isEnergy) || e.onCalendar(s.To) >= e.Month.End() {
		return false
	}
	times := slices.DeleteFunc(slices.Clone(g.columns), func(c *column) bool { return c == g.meter || !c.hasTimes() })
	return len(times) == 1 && times[0].most(g.isDay) && !times[0].most(timeOfDay.MatchString)
}

// onCalendar returns the instant at which clocks in UTC show the date and time that the file's clocks show at another.
func (e *export) onCalendar(at int64) int64 {
	_, offset := time.UnixMilli(at).In(e.zone).Zone()
	return at + int64(offset)*1000 + e.delay
}

func spanText(from, until int64) string {
	const layout = "2006-01-02 15:04"
	return time.UnixMilli(from).UTC().Format(layout) + " to " + time.UnixMilli(until).UTC().Format(layout)
}

// checkOtherTimes asks before it leaves out the energy of other months.
func (e *export) checkOtherTimes(from, until int64) error {
	if e.outside.Sign() == 0 {
		return nil
	}
	energy := intervals.FormatExact(&e.outside) + " kWh"
	switch {
	case e.inside == 0:
		return fmt.Errorf("none of its meters has a value in %s, while it counts: check --month", e.Month)
	case e.Options.Claim.OtherMonths == intervals.Skip:
		e.note("Skipped, as you chose: %s outside %s, or while a meter does not count.", energy, e.Month)
		return nil
	}
	answers := []doubt.Answer{skipOtherMonths()}
	if ahead := time.Duration(e.begins()-from) * time.Millisecond; e.isShiftedMonth(ahead, until) {
		zone := time.Unix(0, 0).In(time.FixedZone("", int(ahead.Seconds()))).Format("-07:00")
		answers = append(answers, doubt.With("tz", zone).Means("the file has the month of that time zone"))
	}
	return doubt.Ask(fmt.Sprintf("it has values from %s, and %s of them are outside %s, or from days on which their meter does not count",
		spanText(from, until), energy, e.Month), answers...)
}

func skipOtherMonths() doubt.Answer {
	return doubt.With("other-months", intervals.Skip).Means("they are omitted from this claim")
}

// isShiftedMonth reports whether a file in UTC may have the month of a zone that is some hours ahead.
func (e *export) isShiftedMonth(ahead time.Duration, until int64) bool {
	const farthest = 14 * time.Hour
	if e.Options.TZ != nil || e.onCalendar(e.begins()) != e.begins() {
		return false
	}
	isZone := ahead != 0 && ahead.Abs() <= farthest && ahead%(15*time.Minute) == 0
	return isZone && until+ahead.Milliseconds() <= e.Month.End()
}

// checkUnusable asks before it leaves out the rows that the importer could not use.
func (e *export) checkUnusable(s intervals.Summary) error {
	switch {
	case s.Skipped == 0:
		return nil
	case e.Options.Claim.UnusableRows == intervals.Skip:
		e.note("warning: %s skipped as unusable, as you chose.", count(s.Skipped, "value"))
		return nil
	}
	return doubt.Ask(fmt.Sprintf("%s cannot be used, the first at %v. Correct the file, or skip them", count(s.Skipped, "value"), s.Errors[0]),
		doubt.With("unusable-rows", intervals.Skip).Means("their energy is not claimed"))
}

func (e *export) noteReading(s intervals.Summary) {
	values := "energy"
	if slices.ContainsFunc(s.Meters, func(m intervals.MeterSummary) bool { return m.Kind == intervals.RegisterValue }) {
		values = "counters"
	}
	if s.Layout == intervals.Long && len(s.ValueColumns) == 1 {
		values += fmt.Sprintf(" in the column %.40q", s.ValueColumns[0])
	}
	e.note("Read as an export: %s, from %s.", values, spanText(e.onCalendar(s.From), e.onCalendar(s.To)))
	if len(e.gaps) > 0 {
		e.note("warning: values are missing for %s, %s in all. Nothing is claimed for that time.", someMeters(e.gaps), phrase.Duration(e.missing))
	}
}
