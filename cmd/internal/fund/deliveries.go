package fund

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// RequestOf returns what the reader of a company's file needs of the cluster. It needs the answers Agreement, Meters and Open.
func RequestOf(a Answers, month claim.Month) claimfile.Request {
	s := newSubmission(a, month)
	r := claimfile.Request{Month: month, Meters: map[string]claimfile.Meter{}}
	for id, m := range s.meters {
		known := claimfile.Meter{Meter: m}
		if m.Base != nil {
			start := s.entryOf(m, 0).start
			known.Start = start.register
			known.StartAt = start.at
		}
		r.Meters[id] = known
	}
	return r
}

// A delivery is a [claimfile.Delivery] within the time in which its meter counts.
type delivery struct {
	line            int
	from, at        int64 // its beginning or 0, and its end; unix ms
	units           uint64
	dated, register bool

	// A row with a register has the device's counter at its end, and may have that at its beginning. Its units follow from them.
	counter        uint64
	previous       *uint64
	isFirstReading bool // previous is the first counter of a series, and has no column
}

// conflicts reports whether two rows of one meter cannot both count. Two devices can have rows for the same day.
func (d delivery) conflicts(other delivery) bool {
	if d.dated != other.dated || d.register != other.register {
		return true
	}
	twoDevices := d.previous != nil && other.previous != nil && d.counter != other.counter
	return d.at == other.at && !twoDevices
}

// covers reports whether a time lies within the days of a row.
func (d delivery) covers(at int64) bool { return d.from != 0 && d.from < at && at < d.at }

// totalUpTo returns the units of the rows that end by some time.
func totalUpTo(list []delivery, at int64) (units uint64) {
	for _, d := range list {
		if d.at <= at {
			units = plus(units, d.units)
		}
	}
	return units
}

func totalOf(list []delivery) uint64 { return totalUpTo(list, math.MaxInt64) }

// readDeliveries returns the deliveries of a file by meter, in order of time.
func (s *submission) readDeliveries(file claimfile.File) map[string][]delivery {
	for _, p := range file.Problems {
		s.Problem(p.Line, "%s", p.Text)
	}
	for _, u := range file.Unknown {
		s.Problem(u.Line, "%.70q is no meter of %s. %s", u.Name, s.name.Pair(), s.hint(u))
	}
	all := map[string][]delivery{}
	for _, id := range s.ids {
		for _, row := range file.Deliveries[id] {
			d, err := s.delivery(s.meters[id], row)
			if err != nil {
				s.Problem(row.Line, "meter %s: %v", id, err)
			} else if i := slices.IndexFunc(all[id], d.conflicts); i >= 0 {
				s.Problem(row.Line, "meter %s: it is in line %d too", id, all[id][i].line)
			} else {
				all[id] = append(all[id], d)
			}
		}
		slices.SortStableFunc(all[id], func(a, b delivery) int { return cmp.Compare(a.at, b.at) })
	}
	slices.SortStableFunc(s.Problems, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
	return all
}

// hint returns the next step for an unknown meter.
func (s *submission) hint(u claimfile.Unknown) string {
	if damage := s.damageOf(u.Name); damage != "" {
		return damage + " Format that column as text, and copy the ids again."
	}
	if u.InExport {
		return "Ask the admins to register it, pass its ID with --meter NAME=ID --meter '*', or choose the column with --meter-column."
	}
	return "Correct it, or ask the admins to register it."
}

// damageOf describes how a spreadsheet may have changed the id of a meter, or returns "".
func (s *submission) damageOf(name string) string {
	if strings.Contains(strings.ToUpper(name), "E+") {
		return "A spreadsheet has rounded it."
	}
	if s.byDigits == nil {
		s.byDigits = map[string]string{}
		for _, id := range slices.Backward(s.ids) {
			s.byDigits[strings.TrimLeft(strings.TrimPrefix(id, "m-"), "0")] = id
		}
	}
	if id, found := s.byDigits[name]; found && name != "" {
		return "A spreadsheet may have dropped the zeros of " + id + "."
	}
	return ""
}

func (s *submission) delivery(m api.Meter, row claimfile.Delivery) (delivery, error) {
	d := delivery{line: row.Line, at: s.endOf(m), dated: row.Until != 0, register: row.IsCounter, units: row.Units}
	if row.IsCounter {
		d.counter, d.units = row.Units, 0
		d.previous = row.Previous
		d.isFirstReading = row.IsFirstReading
	}
	if !d.dated {
		return d, nil
	}
	if row.Until <= m.CountsFrom || row.From >= s.endOf(m) {
		day := time.UnixMilli(row.From).UTC().Format(time.DateOnly)
		return d, fmt.Errorf("it does not count on %s: it was registered for a later time, or retired before", day)
	}
	d.from = row.From
	d.at = min(row.Until, d.at)
	return d, nil
}
