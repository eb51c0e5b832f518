// Package meterstart tells when the start of a meter is far below its first reading. The rules pay the whole difference
// as soon as it fits the capacity, so a start that nobody has read from the device pays for the device's past.
// The review and the conditions only warn of it. The same holds for the first value of a new device.
package meterstart

import (
	"math"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

const (
	// slack allows for a start that was read a little before its time.
	slack = time.Hour
	// longest is the time at full capacity above which a first reading deserves a look, however old the start is.
	longest = 24 * time.Hour
)

// UsualRise returns the most register units by which a first reading is not far above a start that is so much older.
func UsualRise(capacity uint64, intervalMs, elapsedMs int64) uint64 {
	return oracle.MostUnits(capacity, max(elapsedMs, slack.Milliseconds()), max(longest.Milliseconds(), intervalMs))
}

// A Reading is what a device showed at a time, in register units and unix ms.
type Reading struct {
	Register   uint64
	MeasuredAt int64
}

// OfNewDevice takes the readings that were not credited since a meter's base, the oldest first. It returns the last of them,
// if they begin below that base and rise as one device can. So a false value before them is not among them.
func OfNewDevice(capacity, base uint64, readings []Reading) []Reading {
	for i := len(readings) - 1; i > 0; i-- {
		earlier, later := readings[i-1], readings[i]
		most := oracle.MostUnits(capacity, max(later.MeasuredAt-earlier.MeasuredAt, time.Hour.Milliseconds()), math.MaxInt64)
		if later.Register < earlier.Register || later.Register-earlier.Register > most {
			readings = readings[i:]
			break
		}
	}
	if len(readings) == 0 || readings[0].Register >= base {
		return nil
	}
	return readings
}
