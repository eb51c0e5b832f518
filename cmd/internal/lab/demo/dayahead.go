package demo

import (
	"math/rand/v2"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

const (
	quarterHour = 15 * time.Minute
	// published is the time of day (UTC) from which the prices of the next day are known.
	published = 12 * time.Hour
	// highestPrice is the bound that the admins set, in cents for a MWh.
	highestPrice = 500_00
)

// The exchange at each full hour (UTC), in EUR for a MWh: the price without sun, and what a clear sky takes off it.
var (
	sunlessPrice = [25]int64{88, 82, 79, 78, 84, 100, 125, 135, 122, 108, 100, 96, 94, 96, 102, 114, 134, 158, 172, 152, 124, 108, 98, 92, 88}
	sunDiscount  = [25]int64{6: 4, 7: 18, 8: 42, 9: 72, 10: 104, 11: 128, 12: 134, 13: 124, 14: 96, 15: 62, 16: 32, 17: 10}
)

// knownUntil returns the end of the prices that the exchange has published at a time.
func knownUntil(at time.Time) time.Time { return at.Add(day - published).Truncate(day).Add(day) }

// dayAhead generates the quarter hours that follow a time, up to the end of its day (UTC). On every second day the
// exchange is negative at noon, which makes the price zero.
func dayAhead(seed uint64, after time.Time) []oracle.Step {
	midnight := after.Truncate(day)
	number := uint64(midnight.Unix()) / uint64(day/time.Second)
	random := rand.New(rand.NewPCG(seed, number))
	level, sun := 85+random.Int64N(26), 30+random.Int64N(25) // percent
	if number%2 == 0 {
		sun = 100
	}
	var steps []oracle.Step
	for quarter := range int64(day / quarterHour) {
		at := func(hourly [25]int64) int64 {
			return (hourly[quarter/4]*(4-quarter%4) + hourly[quarter/4+1]*(quarter%4)) / 4
		}
		cents := at(sunlessPrice)*level - at(sunDiscount)*sun + random.Int64N(800) - 400
		if until := midnight.Add(time.Duration(quarter+1) * quarterHour); until.After(after) {
			steps = append(steps, oracle.Step{Until: until.UnixMilli(), UnitPrice: uint64(max(cents, 0))})
		}
	}
	return steps
}
