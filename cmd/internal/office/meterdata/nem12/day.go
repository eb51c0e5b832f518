package nem12

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// marketTime is UTC+10 without daylight saving.
var marketTime = time.FixedZone("UTC+10", 10*60*60)

// separator is in no field.
const separator = "\n"

// day is a 300 record with the 400 records read for it so far.
type day struct {
	channel   *channel
	part      string // name of its file in an archive
	line      int
	start     time.Time
	updated   string // when this version was made, as 20040202120025; may be empty
	values    string // joined by separator
	count     int
	quality   string   // of the whole day
	varies    bool     // 400 records must give the quality
	qualities []string // of each value, from 400 records; nil without any
	err       error    // why the day is skipped
}

// readDay reads a 300 record: RecordIndicator, IntervalDate, the values, QualityMethod,
// ReasonCode, ReasonDescription, UpdateDateTime, MSATSLoadDateTime.
func (f *file) readDay(fields []string) error {
	switch {
	case f.channel == nil:
		return f.Skip(f.line, "", errors.New("a 300 record before any 200 record"))
	case f.channel.err != nil:
		return f.Skip(f.line, "", fmt.Errorf("it belongs to the 200 record in line %d, which was not used", f.channel.line))
	}
	f.day = &day{channel: f.channel, part: f.Part(), line: f.line}
	f.day.err = f.day.parse(fields, f.channel.minutes)
	return nil
}

func (d *day) parse(fields []string, minutes int) error {
	if len(fields) < 2 {
		return errors.New("a 300 record without a date")
	}
	var err error
	if d.start, err = time.ParseInLocation("20060102", fields[1], marketTime); err != nil || !intervals.PlausibleTime(d.start) {
		return fmt.Errorf("date %.20q: want one such as 20040201", fields[1])
	}
	rest, want := fields[2:], minutesPerDay/minutes
	found := 0
	for found < len(rest) && !qualityMethod.MatchString(rest[found]) {
		found++
	}
	d.values, d.count = strings.Join(rest[:found], separator), found
	switch {
	case found != want:
		return fmt.Errorf("%d values, but a day with intervals of %d minutes has %d", found, minutes, want)
	case found == len(rest):
		return errors.New("no quality method after the values")
	}
	if at := want + 3; at < len(rest) && dateTime.MatchString(rest[at]) {
		d.updated = (rest[at] + "00")[:len("20040202120025")]
	}
	d.varies = rest[want] == "V"
	d.quality = qualityOf(rest[want:])
	return nil
}

// qualityMethod matches a quality flag, with the method of an estimate or substitute.
var qualityMethod = lazyregexp.New(`^([ANV]|[EFS][0-9]{0,2})$`)

// dateTime matches a time with or without its seconds.
var dateTime = lazyregexp.New(`^[0-9]{12}([0-9]{2})?$`)

// qualityOf returns the quality mark for the fields that begin with a method and an optional
// reason, or "" if the value does not exist (quality N).
func qualityOf(fields []string) string {
	method, reason := fields[0], ""
	if len(fields) > 1 {
		reason = fields[1]
	}
	mark := map[byte]string{'A': "actual", 'E': "estimated", 'F': "final-substitute", 'S': "substitute", 'V': "varies", 'N': ""}[method[0]]
	if mark == "" {
		return ""
	}
	for _, part := range []string{method[1:], reason} {
		if part != "" {
			mark += "." + part
		}
	}
	return mark
}

// readQuality reads a 400 record: RecordIndicator, StartInterval, EndInterval, QualityMethod,
// ReasonCode, ReasonDescription.
func (f *file) readQuality(fields []string) error {
	if f.day == nil {
		if f.version == nem12 && f.channel != nil && f.channel.err != nil {
			return nil //nolint:nilerr // The channel was already reported.
		}
		return f.Skip(f.line, "", errors.New("a 400 record without a 300 record before it"))
	}
	if f.day.err == nil {
		if err := f.day.addQuality(fields); err != nil {
			f.day.err = fmt.Errorf("400 record in line %d: %w", f.line, err)
		}
	}
	return nil
}

func (d *day) addQuality(fields []string) error {
	if len(fields) < 4 {
		return fmt.Errorf("%d fields: want at least 4", len(fields))
	}
	from, err := strconv.Atoi(fields[1])
	to, err2 := strconv.Atoi(fields[2])
	switch {
	case err != nil || err2 != nil || from < 1 || to < from:
		return fmt.Errorf("invalid range of intervals %.10q to %.10q", fields[1], fields[2])
	case to > d.count:
		return fmt.Errorf("it ends at interval %d, but the day has %d", to, d.count)
	case from != len(d.qualities)+1:
		return fmt.Errorf("it begins at interval %d: want %d, the next one", from, len(d.qualities)+1)
	case fields[3] == "V" || !qualityMethod.MatchString(fields[3]):
		return fmt.Errorf("invalid quality method %.10q", fields[3])
	}
	d.qualities = append(d.qualities, slices.Repeat([]string{qualityOf(fields[3:])}, to-from+1)...)
	return nil
}

// addDay keeps the current day, once all its 400 records are read.
func (f *file) addDay() error {
	d, c := f.day, f.channel
	f.day = nil
	if d == nil {
		return nil
	}
	if d.err == nil && (d.varies || len(d.qualities) > 0) && len(d.qualities) != d.count {
		d.err = fmt.Errorf("the quality records (400) cover %d of the %d intervals", len(d.qualities), d.count)
	}
	if err := f.CountRecord(d.line); err != nil {
		return err
	}
	switch {
	case d.err != nil:
		return f.skipDay(d, d.err)
	case c.notEnergy != "":
		return f.Ignore(c.name, c.notEnergy, d.count)
	}
	return f.keep(d)
}
