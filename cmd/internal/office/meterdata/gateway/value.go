package gateway

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// unitSpelling removes differences between two spellings of a unit.
var unitSpelling = strings.NewReplacer(
	" ", "", "-", "", "_", "", "·", "", "³", "3", "kilowatt", "kw", "megawatt", "mw", "watt", "w", "hours", "h", "hour", "h", "minutes", "min", "minute", "min")

// unitSize returns the size of a device's unit in another unit, such as 1/60000 for Wmin in kWh.
func unitSize(of, in string) (size *big.Rat, fits bool) {
	of, ofDivisor := inHours(of)
	in, inDivisor := inHours(in)
	power, fits := unit.Power(of, in)
	if !fits {
		return nil, false
	}
	size, _ = new(big.Rat).SetString(unit.Shift("1", power))
	return size.Mul(size, big.NewRat(inDivisor, ofDivisor)), true
}

// inHours writes a watt-minute as a part of a watt-hour, and leaves other units as they are.
func inHours(name string) (whole string, divisor int64) {
	if strings.EqualFold(name, "Wmin") {
		return "Wh", 60
	}
	return name, 1
}

// contradicts reports whether a message states another unit than the given one.
func contradicts(stated device.StatedUnit, given string) bool {
	if size, fits := unitSize(stated.Name, given); fits {
		return size.Cmp(big.NewRat(1, 1)) != 0
	}
	if stated.Name == "" || stated.Shared {
		return false
	}
	isMilli := strings.HasPrefix(stated.Name, "mW") != strings.HasPrefix(given, "mW")
	return isMilli || unitSpelling.Replace(strings.ToLower(stated.Name)) != unitSpelling.Replace(strings.ToLower(given))
}

// DistinctFields returns fields without repetitions, which a sum would count twice.
func DistinctFields(fields []string) (distinct []string) {
	for _, field := range fields {
		isSame := func(other string) bool { return slices.Equal(device.PathOf(field), device.PathOf(other)) }
		if field != "" && !slices.ContainsFunc(distinct, isSame) {
			distinct = append(distinct, field)
		}
	}
	return distinct
}

// paths returns the meter's fields. The empty one is the whole message.
func (m Meter) paths() []string {
	if len(m.Fields) == 0 {
		return []string{""}
	}
	return m.Fields
}

// numbers returns the number in each of the meter's fields. A sum that lacks a part would pass for a fall.
func (m Meter) numbers(payload []byte) ([]string, *device.Problem) {
	var numbers []string
	for _, field := range m.paths() {
		number, problem := device.Value(payload, field)
		if stated := device.UnitOf(payload, field); contradicts(stated, m.Unit) {
			problem = &device.Problem{Fault: device.OtherUnit, Detail: fmt.Sprintf(
				"the message states the unit %.32q, but --unit is %q: correct the unit or the field", stated.Name, m.Unit)}
		}
		if problem != nil && len(m.Fields) > 1 {
			problem.Detail = fmt.Sprintf("the sum lacks %q: %s", field, problem.Detail)
		}
		if problem != nil {
			return nil, problem
		}
		numbers = append(numbers, number)
	}
	return numbers, nil
}

// exact converts numbers of [device.Value].
func exact(numbers []string) []*big.Rat {
	parts := make([]*big.Rat, len(numbers))
	for i, number := range numbers {
		parts[i], _ = new(big.Rat).SetString(number)
	}
	return parts
}

// register converts a value of the device to the meter's smallest steps, and cuts a fraction of a step.
func (m Meter) register(value *big.Rat, terms api.Meter) (uint64, *device.Problem) {
	size, _ := unitSize(m.Unit, terms.Unit) // checkTerms has accepted it
	stepsInUnit, _ := new(big.Rat).SetString(unit.Shift("1", int(terms.Decimals)))
	steps := size.Mul(size, stepsInUnit).Mul(size, value)
	register := new(big.Int).Quo(steps.Num(), steps.Denom())
	if !register.IsUint64() {
		return 0, &device.Problem{Fault: device.Malformed, Detail: fmt.Sprintf("%s %s is too large for a register", value.FloatString(0), m.Unit)}
	}
	return register.Uint64(), nil
}
