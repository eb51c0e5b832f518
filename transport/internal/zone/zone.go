// Package zone finds time zones by the names that readers state, and the beginnings of their days.
package zone

import (
	"errors"
	"regexp"
	"time"
	_ "time/tzdata" // Machines without a time zone database need the zones too.
)

// Cookie has the name of a browser's time zone. The script of the pages sets it.
const Cookie = "tallyvault-zone"

// form keeps other files of the system's database from being read as a zone, such as localtime.
var form = regexp.MustCompile(`^[A-Z][\w+-]{0,31}(/[A-Z][\w+-]{0,31}){0,2}$`)

var errUnknown = errors.New("want the name of a time zone, such as Europe/Berlin or UTC")

// Load returns a zone of the IANA database.
func Load(name string) (*time.Location, error) {
	if !form.MatchString(name) || name == "Local" {
		return nil, errUnknown
	}
	in, err := time.LoadLocation(name)
	if err != nil {
		return nil, errUnknown
	}
	return in, nil
}

// Date returns the date that a time has in a zone, as midnight in UTC. There, adding days never meets a change of clocks.
func Date(t time.Time, in *time.Location) time.Time {
	year, month, day := t.In(in).Date()
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// Start returns the first instant of a [Date] in a zone. Some zones skip or repeat midnight when their clocks change.
func Start(date time.Time, in *time.Location) time.Time {
	const step = 15 * time.Minute
	t := time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, in).Add(-2 * time.Hour)
	for Date(t, in).Before(date) {
		t = t.Add(step)
	}
	return t
}
