package nem12

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// calendarDay identifies a day of a channel.
type calendarDay struct {
	channel  string
	midnight int64 // unix ms
}

// keep remembers a day, unless a later version of it is known.
func (r *Reader) keep(d *day) error {
	key := calendarDay{d.channel.name, d.start.UnixMilli()}
	at, known := r.places[key]
	if !known {
		r.places[key], r.days = len(r.days), append(r.days, d)
		return nil
	}
	other := r.days[at]
	switch {
	case d.values == other.values && d.channel.exponent == other.channel.exponent:
		r.CountRepeated(d.count)
	case d.replaces(other) || other.replaces(d):
		r.replaced++
	default:
		return r.skipDay(d, fmt.Errorf("duplicate day: %s has the same channel and date with other values, and neither replaces the other",
			strings.TrimSpace(fmt.Sprintf("%s line %d", other.part, other.line))))
	}
	if d.replaces(other) {
		r.days[at] = d
	}
	return nil
}

// replaces reports whether a day is a later version of another one. If their times do not show it, measured values are
// later than forward estimates and nulls. Those never replace measured values, and another device has no versions.
func (d *day) replaces(other *day) bool {
	switch {
	case d.channel.serial != other.channel.serial, d.isProvisional() && !other.isProvisional():
		return false
	case d.updated != "" && other.updated != "" && d.updated != other.updated:
		return d.updated > other.updated
	}
	return other.isProvisional() && !d.isProvisional()
}

func (d *day) isProvisional() bool {
	provisional := func(quality string) bool { return quality == "" || strings.HasPrefix(quality, "estimated") }
	return provisional(d.quality) || slices.ContainsFunc(d.qualities, provisional)
}

// skipDay reports a day that is not used, with the sum of its values.
func (r *Reader) skipDay(d *day, reason error) error {
	micros, energy := int64(0), ""
	for text := range strings.SplitSeq(d.values, separator) {
		number, err := intervals.ParseDecimal(text)
		if err == nil {
			number, err = number.TimesTenTo(d.channel.exponent)
		}
		if err == nil && d.channel.notEnergy == "" {
			micros += number.Micros()
			energy = intervals.FromMicros(micros).String() + " kWh"
		}
	}
	return r.SkipEnergy(d.line, d.channel.name, energy, reason)
}

// Finish passes the values of all days to the builder.
func (r *Reader) Finish() error {
	if r.replaced > 0 {
		r.Note("The latest version of a day counts: %s with other values did not.", phrase.Count(uint64(r.replaced), "earlier version"))
	}
	for i, d := range r.days {
		if err := r.addValues(d); err != nil {
			return err
		}
		r.days[i] = nil
	}
	return nil
}

func (r *Reader) addValues(d *day) error {
	r.BeginPart(d.part)
	length := int64(d.channel.minutes) * time.Minute.Milliseconds()
	for i, text := range strings.Split(d.values, separator) {
		quality := d.quality
		if d.qualities != nil {
			quality = d.qualities[i]
		}
		if quality == "" {
			r.CountEmpty(1)
			continue
		}
		if err := r.Add(d.channel.meter, intervals.Value{
			Line: d.line, Start: d.start.UnixMilli() + int64(i)*length, Length: length,
			Text: text, Exponent: d.channel.exponent, Quality: quality,
		}); err != nil {
			return err
		}
	}
	return nil
}
