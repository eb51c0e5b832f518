package device

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Fault is the reason why a message is no measurement. It is also the label of a metric.
type Fault string

// The faults.
const (
	Repeated    Fault = "repeated"
	Unavailable Fault = "unavailable"
	NoField     Fault = "no_field"
	Malformed   Fault = "malformed"
	Oversized   Fault = "oversized"
	OtherUnit   Fault = "other_unit"
)

// Faults returns all faults.
func Faults() []Fault {
	return []Fault{Repeated, Unavailable, NoField, Malformed, Oversized, OtherUnit}
}

// Problem describes a message that is no measurement.
type Problem struct {
	Fault  Fault
	Detail string
}

func problem(fault Fault, format string, args ...any) *Problem {
	return &Problem{Fault: fault, Detail: fmt.Sprintf(format, args...)}
}

// absentWords stand in place of a value that a device does not have.
var absentWords = []string{"", "null", "none", "nan", "unavailable", "unknown", "offline"}

// Value returns the number in a payload, as digits with at most one decimal point. With an empty field, the payload
// is the number. Otherwise it is JSON, and the field is a path such as ENERGY.Total or emeters.0.total, or a JSON
// pointer such as /SML/1.8.0. The number may be in a JSON string.
func Value(payload []byte, field string) (string, *Problem) {
	if len(payload) > MaxMessage {
		return "", problem(Oversized, "the message has more than %d bytes", MaxMessage)
	}
	value := trimmed(payload)
	for _, name := range PathOf(field) {
		if isAbsent(string(value)) {
			break
		}
		var wrong *Problem
		if value, wrong = member(value, name); wrong != nil {
			return "", wrong
		}
	}
	return number(value)
}

func trimmed(payload []byte) jsontext.Value {
	return bytes.TrimSpace(bytes.TrimPrefix(payload, []byte(byteOrderMark)))
}

// PathOf returns the names in a field of [Value].
func PathOf(field string) []string {
	switch {
	case field == "":
		return nil
	case field[0] == '/':
		return slices.Collect(jsontext.Pointer(field).Tokens())
	}
	return strings.Split(field, ".")
}

func isAbsent(text string) bool {
	return slices.ContainsFunc(absentWords, func(word string) bool { return strings.EqualFold(word, text) })
}

// member returns a member of an object, or an element of an array. The decoder refuses a name that occurs twice.
func member(value jsontext.Value, name string) (jsontext.Value, *Problem) {
	if value.Kind() == '[' {
		var elements []jsontext.Value
		if json.Unmarshal(value, &elements) != nil {
			return nil, problem(Malformed, "%.60q is not valid JSON", value)
		}
		index, err := strconv.Atoi(name)
		if err != nil || index < 0 || index >= len(elements) {
			return nil, problem(NoField, "an array of %d elements has no index %q; the first is 0", len(elements), name)
		}
		return elements[index], nil
	}
	var members map[string]jsontext.Value
	if json.Unmarshal(value, &members) != nil {
		return nil, problem(Malformed, "%.60q is not a valid JSON object, so it has no field %q", value, name)
	}
	found, has := members[name]
	if !has {
		return nil, problem(NoField, "the message has no field %q, but only %.300q", name, strings.Join(slices.Sorted(maps.Keys(members)), ", "))
	}
	return found, nil
}

func number(value jsontext.Value) (string, *Problem) {
	text := string(value)
	switch value.Kind() {
	case '{', '[':
		return "", problem(Malformed, "%.200q is JSON and not a number: name the field with the counter", text)
	case '"':
		if json.Unmarshal(value, &text) != nil {
			return "", problem(Malformed, "%.60q is not valid JSON", value)
		}
	default: // a plain text need not be JSON
	}
	if isAbsent(text) {
		return "", problem(Unavailable, "the device reports %q", text)
	}
	n, err := intervals.ParseDecimal(text)
	if err != nil || n.Sign() < 0 {
		return "", problem(Malformed, "%.60q is not the value of a counter: want up to 19 digits with at most one decimal point, like 1234.5", text)
	}
	return n.String(), nil
}
