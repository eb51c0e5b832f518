package agent

import (
	"math"
	"math/bits"
)

// plus adds, and caps the result at the greatest uint64.
func plus(a, b uint64) uint64 { return a + min(b, math.MaxUint64-a) }

// minus subtracts, and returns zero instead of a negative result.
func minus(a, b uint64) uint64 { return a - min(a, b) }

func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }

// atMost multiplies, and caps the result at the greatest uint64.
func atMost(n, times uint64) uint64 { return share(n, int64(times), 1) }

// share is fraction for times. A negative one counts as zero.
func share(n uint64, part, whole int64) uint64 {
	return fraction(n, uint64(max(part, 0)), uint64(max(whole, 0)))
}

// fraction returns n x part / whole, rounded down and capped at the greatest uint64.
func fraction(n, part, whole uint64) uint64 {
	high, low := bits.Mul64(n, part)
	if high >= whole {
		return math.MaxUint64
	}
	out, _ := bits.Div64(high, low, whole)
	return out
}

// aboveRate reports whether delta in elapsed ms exceeds most an hour, computed in 128 bits.
func aboveRate(delta, most uint64, elapsed int64) bool {
	leftHigh, leftLow := bits.Mul64(delta, hourMs)
	rightHigh, rightLow := bits.Mul64(most, uint64(max(elapsed, 0)))
	return leftHigh > rightHigh || (leftHigh == rightHigh && leftLow > rightLow)
}

// perHour returns an hourly rate, rounded down and capped at the greatest uint64.
func perHour(delta uint64, elapsed int64) uint64 { return share(delta, hourMs, elapsed) }
