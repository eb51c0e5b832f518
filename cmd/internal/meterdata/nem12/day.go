package nem12

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// marketTime is UTC+10 without daylight saving.
var marketTime = time.FixedZone("UTC+10", 10*60*60)

// day is a 300 record with the 400 records read for it so far.
type day struct {
	line      int
	start     time.Time
	values    []string
	quality   string   // of the whole day
	varies    bool     // 400 records must give the quality
	qualities []string // of each value, from 400 records; nil without any
	covered   int      // number of intervals that 400 records cover so far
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
	f.day = &day{line: f.line}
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
	switch {
	case found != want:
		return fmt.Errorf("%d values, but a day with intervals of %d minutes has %d", found, minutes, want)
	case found == len(rest):
		return errors.New("no quality method after the values")
	}
	d.values = rest[:want]
	reason := ""
	if len(rest) > want+1 {
		reason = rest[want+1]
	}
	d.varies = rest[want] == "V"
	d.quality = qualityOf(rest[want], reason)
	return nil
}

// qualityMethod matches a quality flag, with the method of an estimate or substitute.
var qualityMethod = regexp.MustCompile(`^([ANV]|[EFS][0-9]{0,2})$`)

// qualityOf returns the quality mark for a method and a reason, or "" if the value does not
// exist (quality N).
func qualityOf(method, reason string) string {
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
		f.day.err = f.day.addQuality(fields)
		if f.day.err != nil {
			f.day.err = fmt.Errorf("400 record in line %d: %w", f.line, f.day.err)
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
	case to > len(d.values):
		return fmt.Errorf("it ends at interval %d, but the day has %d", to, len(d.values))
	case from != d.covered+1:
		return fmt.Errorf("it begins at interval %d: want %d, the next one", from, d.covered+1)
	case fields[3] == "V" || !qualityMethod.MatchString(fields[3]):
		return fmt.Errorf("invalid quality method %.10q", fields[3])
	}
	reason := ""
	if len(fields) > 4 {
		reason = fields[4]
	}
	for range to - from + 1 {
		d.qualities = append(d.qualities, qualityOf(fields[3], reason))
	}
	d.covered = to
	return nil
}

// calendarDay identifies a day of a channel.
type calendarDay struct {
	channel  string
	midnight int64 // unix ms
}

// readOnce identifies the first record of a day.
type readOnce struct {
	line   int
	values [sha256.Size]byte // their hash
}

// addDay adds the values of the current day, once all its 400 records are read.
func (f *file) addDay() error {
	d, c := f.day, f.channel
	f.day = nil
	if d == nil {
		return nil
	}
	if d.err == nil && (d.varies || d.covered > 0) && d.covered != len(d.values) {
		d.err = fmt.Errorf("the quality records (400) cover %d of the %d intervals", d.covered, len(d.values))
	}
	if err := f.CountRecord(d.line); err != nil {
		return err
	}
	if key := (calendarDay{c.name, d.start.UnixMilli()}); d.err == nil {
		sum := sha256.Sum256([]byte(strings.Join(d.values, ",")))
		switch first, known := f.days[key]; {
		case !known:
			f.days[key] = readOnce{d.line, sum}
		case first.values == sum:
			f.CountRepeated(len(d.values))
			return nil
		default:
			d.err = fmt.Errorf("duplicate day: line %d has the same channel and date, with other values", first.line)
		}
	}
	if d.err != nil {
		return f.Skip(d.line, c.name, d.err)
	}
	if c.notEnergy != "" {
		return f.Ignore(c.name, c.notEnergy, len(d.values))
	}
	return f.addValues(d)
}

func (f *file) addValues(d *day) error {
	length := int64(f.channel.minutes) * time.Minute.Milliseconds()
	for i, text := range d.values {
		quality := d.quality
		if d.qualities != nil {
			quality = d.qualities[i]
		}
		if quality == "" {
			f.CountEmpty(1)
			continue
		}
		if err := f.Add(f.channel.meter, intervals.Value{
			Line: d.line, Start: d.start.UnixMilli() + int64(i)*length, Length: length,
			Text: text, Exponent: f.channel.exponent, Quality: quality,
		}); err != nil {
			return err
		}
	}
	return nil
}
