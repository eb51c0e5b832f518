package table

import (
	"strings"

	"github.com/tallyvault/tallyvault/internal/unit"
)

const (
	// noiseDigits zeros or nines behind the last step put a number within a thousandth of a step.
	noiseDigits = 3
	// untypedDigits behind the last step are more than a person or an instrument writes.
	untypedDigits = 6
)

// WithoutNoise removes the noise of floating point from a number such as -12.299999999999997. The reader counts steps
// of 10^-decimals. Noise is less than a thousandth of a step, in more digits than anybody types. Every other number or
// text is returned as it is.
func WithoutNoise(number string, decimals int) string {
	point := strings.IndexByte(number, '.')
	if point < 0 || len(number)-point-1 < decimals+noiseDigits || !plainNumber.MatchString(number) {
		return number
	}
	digits, negative := strings.CutPrefix(number, "-")
	steps, rest, _ := strings.Cut(unit.Shift(digits, decimals), ".")
	if len(rest) < untypedDigits && len(steps)+len(rest) < keptDigits {
		return number
	}
	switch {
	case strings.HasPrefix(rest, strings.Repeat("9", noiseDigits)):
		steps = plusOne(steps)
	case !strings.HasPrefix(rest, strings.Repeat("0", noiseDigits)):
		return number
	}
	if negative && steps != "0" {
		return "-" + unit.Shift(steps, -decimals)
	}
	return unit.Shift(steps, -decimals)
}

// plusOne adds 1 to a whole number of any length.
func plusOne(digits string) string {
	head := strings.TrimRight(digits, "9")
	zeros := strings.Repeat("0", len(digits)-len(head))
	if head == "" {
		return "1" + zeros
	}
	last := len(head) - 1
	return head[:last] + string(head[last]+1) + zeros
}
