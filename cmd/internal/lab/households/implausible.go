package households

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// ImplausibleReading is a false reading that replaces a true one, to test whether oracles
// reject it. Its register does not run backwards and its time is correct. Only a check against
// the sun or the capacity of the connection can detect it.
type ImplausibleReading struct {
	Point        intervals.Point
	TrueRegister uint64 // the real register at that time
	Reason       string // for people
}

// FeedInAtNight returns a reading of a PV plant that feeds in at night, with four fifths of its
// capacity. It replaces the end of the first dark interval after Points[from]. The result is
// false if there is none.
func (s Series) FeedInAtNight(from int) (ImplausibleReading, bool) {
	if s.Kind != PV {
		return ImplausibleReading{}, false
	}
	for i := max(from, 0) + 1; i < len(s.Points); i++ {
		if !s.dark(s.Points[i-1].MeasuredAt, s.Points[i].MeasuredAt) {
			continue
		}
		return s.replace(i, s.CapacityW*4/5, "a PV plant feeds in while the sun is down"), true
	}
	return ImplausibleReading{}, false
}

// Overload returns a reading with forty times the capacity of the meter's connection, in the
// interval that ends at Points[i]. The result is false if there is no such interval.
func (s Series) Overload(i int) (ImplausibleReading, bool) {
	if i < 1 || i >= len(s.Points) {
		return ImplausibleReading{}, false
	}
	return s.replace(i, 40*s.CapacityW, fmt.Sprintf("a %s measures forty times the capacity of its connection", s.Kind)), true
}

// replace returns a reading in place of Points[i], as if the average power of its interval had
// been watts.
func (s Series) replace(i int, watts uint64, reason string) ImplausibleReading {
	point, before := s.Points[i], s.Points[i-1]
	trueRegister := point.Register
	elapsed := uint64(point.MeasuredAt - before.MeasuredAt)
	point.Register = before.Register + watts*elapsed/3_600_000
	return ImplausibleReading{Point: point, TrueRegister: trueRegister, Reason: reason}
}

// dark reports whether the sun is down from one time to another.
func (s Series) dark(from, to int64) bool {
	for at := from; at < to; at += 60_000 {
		if sunHeight((at+s.location.offset)/60_000, s.location.latitude) > 0 {
			return false
		}
	}
	return true
}
