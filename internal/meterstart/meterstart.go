// Package meterstart tells when the start of a meter is far below its first reading. The rules pay the whole difference
// as soon as it fits the capacity, so a start that nobody has read from the device pays for the device's past.
// The review and the conditions only warn of it.
package meterstart

import (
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
