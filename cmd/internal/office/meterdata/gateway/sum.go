package gateway

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
)

// summed records that a meter's register is the sum of several fields, if it dates from a given time or later.
type summed struct {
	Fields []string `json:"fields"`
	From   int64    `json:"from"`
}

// isKnownSum reports whether the last reading is known to cover all fields of the meter.
func (m *served) isKnownSum() bool {
	return m.sum != nil && slices.Equal(m.sum.Fields, m.Fields) && m.last.MeasuredAt >= m.sum.From
}

// checkSum returns an error if the last reading may lack a part of the sum. That part's lifetime total would be paid as
// new units. Releases up to v1.3.0 read only the last of several fields.
func (m *served) checkSum(parts []*big.Rat, value sample) error {
	if len(parts) < 2 || m.isKnownSum() {
		return nil
	}
	last := m.last.Register
	if m.counter != nil {
		last -= min(last, m.counter.Offset)
	}
	if value.Register < last { // a fall tells nothing
		return nil
	}
	isSet := m.last.MeasuredAt == 0 || narrow.AtStart(m.terms) && m.last == *narrow.MarkOf(m.terms)
	lacksPart := slices.ContainsFunc(m.partialSums(parts), func(partial *big.Rat) bool {
		register, _ := m.register(partial, m.terms) // it is at most the whole sum
		return last <= register && register < value.Register
	})
	if isSet || !lacksPart {
		m.sum, m.changed = &summed{Fields: m.Fields}, true
		return nil
	}
	if m.sum == nil || !slices.Equal(m.sum.Fields, m.Fields) {
		m.sum, m.changed = &summed{Fields: m.Fields, From: value.MeasuredAt}, true
	}
	return fmt.Errorf("the register of meter %s, %s, fits only a part of its fields, whose sum is %s: an admin must exchange the meter before the gateway starts again",
		m.ID, quantity(last, m.terms), quantity(value.Register, m.terms))
}

// partialSums returns the values that an earlier run may have sent: each field alone, and the sum of its fields.
func (m *served) partialSums(parts []*big.Rat) []*big.Rat {
	if m.sum == nil || slices.Equal(m.sum.Fields, m.Fields) {
		return parts
	}
	var earlier []*big.Rat
	for i, field := range m.Fields {
		if slices.Contains(m.sum.Fields, field) {
			earlier = append(earlier, parts[i])
		}
	}
	return append(slices.Clip(parts), sumOf(earlier))
}

func sumOf(parts []*big.Rat) *big.Rat {
	sum := new(big.Rat)
	for _, part := range parts {
		sum.Add(sum, part)
	}
	return sum
}
