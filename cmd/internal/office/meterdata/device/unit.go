package device

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/internal/unit"
)

var (
	// unitNames are the names of a member that states a unit.
	unitNames = []string{"unit_of_measurement", "unit", "units", "uom"}
	// valueNames are the names of a member that is the only value of its object.
	valueNames = []string{"state", "value", "values", "val"}
)

// StatedUnit is the unit that a message gives for a number.
type StatedUnit struct {
	Name string // empty if there is none
	// Shared means that it stands beside several numbers, so it may belong to another one.
	Shared bool
}

// UnitOf returns the unit that a payload states for a field of [Value]: after the number, in a member beside it, or in
// the attributes of a Home Assistant state.
func UnitOf(payload []byte, field string) (stated StatedUnit) {
	if len(payload) > MaxMessage {
		return stated
	}
	value, path := trimmed(payload), PathOf(field)
	for i, name := range path {
		members := membersOf(value)
		beside, own := textOf(members, unitNames...), textOf(members, name+"_unit", name+"unit")
		switch {
		case own != "":
			stated = StatedUnit{Name: own}
		case slices.Contains(valueNames, strings.ToLower(name)) && beside == "":
			if attribute := textOf(membersOf(members["attributes"]), unitNames...); attribute != "" {
				stated = StatedUnit{Name: attribute}
			}
		case slices.Contains(valueNames, strings.ToLower(name)):
			stated = StatedUnit{Name: beside}
		case i == len(path)-1 && beside != "" && !slices.Contains(path, "attributes"):
			stated = StatedUnit{Name: beside, Shared: true}
		}
		value, _ = member(value, name)
	}
	if _, after := unit.Split(strings.Trim(string(value), `"`)); after != "" && !isNumber(value) {
		return StatedUnit{Name: after}
	}
	return stated
}

func isNumber(value jsontext.Value) bool {
	_, wrong := number(value)
	return wrong == nil
}

// membersOf returns the members of an object by their names in lower case, and none of any other value.
func membersOf(value jsontext.Value) map[string]jsontext.Value {
	var members map[string]jsontext.Value
	if json.Unmarshal(value, &members) != nil {
		return nil
	}
	lower := make(map[string]jsontext.Value, len(members))
	for name, member := range members {
		lower[strings.ToLower(name)] = member
	}
	return lower
}

// textOf returns the first of the named members that is a string.
func textOf(members map[string]jsontext.Value, names ...string) string {
	for _, name := range names {
		var text string
		if json.Unmarshal(members[strings.ToLower(name)], &text) == nil && text != "" {
			return strings.TrimSpace(text)
		}
	}
	return ""
}
