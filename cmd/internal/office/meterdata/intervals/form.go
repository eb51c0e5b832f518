package intervals

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// Form is the meaning of a column of numbers in the file for which a person has confirmed a mapping. The next file
// keeps it, unless its values contradict it.
type Form struct {
	Column    int  // its number from 1, or 0 for all values of a claim's sheet
	Values    Kind // [NoEnergy] if it was not read, and empty if it had only zeros
	Unit      Unit
	Negative  Negative
	Direction Direction
	Rows      Direction // that all rows stated, in a column of types
	IsPart    bool      // it was not read, because another column includes it
	Opening   int       // the number of the column with the readings at the start, or 0
	Naming    Naming    // of its meters
	Usual     int64     // the size of its values: W for an export, and Wh for a sheet
}

// NoEnergy is the kind of a column whose numbers do not count.
const NoEnergy Kind = "none"

// Naming says how a column adds to the name that its rows give to a meter.
type Naming string

// The namings.
const (
	OnlyColumn  Naming = "only"   // no other column may have energy
	FirstColumn Naming = "first"  // it adds nothing
	ByExport    Naming = "export" // NAME-export
	ByTitle     Naming = "title"  // NAME-TITLE
)

// IsOutOfScale reports whether values of some size are rather in another unit than the confirmed ones were.
func (f Form) IsOutOfScale(size int64) bool {
	const factor = 100                                 // Wh and kWh differ by ten times more; seasons and customers by less
	isTiny := size == 1 && f.Usual > factor/nearFactor // 1 stands for all smaller sizes too
	return f.Usual > 0 && size > 0 && (size/factor > f.Usual || f.Usual/factor > size || isTiny)
}

// Resembles reports whether values of some size are near the confirmed ones.
func (f Form) Resembles(size int64) bool { return !f.IsExceededBy(size) && size*nearFactor >= f.Usual }

// IsExceededBy reports whether values of some size are well above the confirmed ones, as the readings of a register are.
func (f Form) IsExceededBy(size int64) bool { return size/nearFactor > f.Usual }

const nearFactor = 5

// Distance returns the factor between some size and the confirmed one, in either direction.
func (f Form) Distance(size int64) float64 {
	ratio := float64(size+1) / float64(f.Usual+1)
	return max(ratio, 1/ratio)
}

// Line returns the form as a line of a mapping.
func (f Form) Line() doubt.Flag {
	var words []string
	for _, field := range [][2]string{
		{"column", strconv.Itoa(f.Column)},
		{"values", string(f.Values)},
		{"unit", string(f.Unit)},
		{"negative", string(f.Negative)},
		{"direction", string(f.Direction)},
		{"rows", string(f.Rows)},
		{"part", strconv.FormatBool(f.IsPart)},
		{"opening", strconv.Itoa(f.Opening)},
		{"naming", string(f.Naming)},
		{"usual", strconv.FormatInt(f.Usual, 10)},
	} {
		if name, value := field[0], field[1]; !slices.Contains([]string{"", "0", "false"}, value) {
			words = append(words, name+"="+value)
		}
	}
	return doubt.Flag{Name: "form", Value: strings.Join(words, " ")}
}

// ParseForm parses the value of [Form.Line].
func ParseForm(text string) (f Form, err error) {
	for word := range strings.FieldsSeq(text) {
		known := true
		switch name, value, _ := strings.Cut(word, "="); name {
		case "column":
			f.Column, err = strconv.Atoi(value)
		case "opening":
			f.Opening, err = strconv.Atoi(value)
		case "usual":
			f.Usual, err = strconv.ParseInt(value, 10, 64)
		case "values":
			f.Values = Kind(value)
			known = slices.Contains([]Kind{IntervalEnergy, RegisterValue, AveragePower, NoEnergy}, f.Values)
		case "negative":
			f.Negative = Negative(value)
			known = f.Negative == NegativeExport || f.Negative == NegativeZero
		case "unit":
			f.Unit = Unit(value)
		case "direction":
			f.Direction = Direction(value)
		case "rows":
			f.Rows = Direction(value)
		case "part":
			f.IsPart, err = strconv.ParseBool(value)
		case "naming":
			f.Naming = Naming(value)
		default:
			known = false
		}
		if err != nil || !known {
			return f, fmt.Errorf("%.40q is no part of a form", word)
		}
	}
	return f, nil
}
