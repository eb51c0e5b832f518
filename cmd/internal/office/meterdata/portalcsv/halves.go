package portalcsv

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// Some programs write 0,412 without quotes into a file with commas between the columns. Each such
// number has two cells. The rows then have one cell more than the header for each column of
// numbers.

// findHalves finds the columns whose numbers have two cells. It reports false if the rows have
// numbers behind the last name that this does not explain.
func (t *table) findHalves(data []record) bool {
	names, width, numbers := filled(t.header), 0, 0
	for _, r := range data {
		if n := filled(r.cells); n > names {
			width = max(width, n)
			numbers += min(1, record{cells: r.cells[names:n]}.count(numberCell))
		}
	}
	if names == 0 || width == 0 {
		return true
	}
	if t.Separator == ',' {
		t.halves = measured(t.header[:names], width-names)
	}
	if len(t.halves) == width-names && !slices.ContainsFunc(data, func(r record) bool {
		return filled(r.cells) == width && len(t.join(slices.Clone(r.cells))) == len(r.cells)
	}) {
		return true
	}
	t.halves = nil
	return numbers == 0 || numbers*2 < len(data) && filled(data[0].cells) <= names
}

// measured returns the columns that can have fractions: those with energy, money or a unit. If no name
// shows it, they are the last ones.
func measured(header []string, count int) (list []int) {
	for i, name := range header {
		l := newLabel(name)
		isNumber := l.is(topicCost) || l.is(topicProduction) || l.is(topicEnergy) || l.is(topicRegister) || l.direction() != "" && !l.is(topicMeter)
		if headerUnit(name).kind != noUnit || isNumber {
			list = append(list, i)
		}
	}
	if len(list) > 0 || count >= len(header) {
		return list
	}
	for i := len(header) - count; i < len(header); i++ {
		list = append(list, i)
	}
	return list
}

// filled returns the number of cells up to the last one with a text.
func filled(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}

// join joins the halves of numbers in a row. It leaves a row as it is if some of its numbers have one
// cell and others two.
func (t *table) join(cells []string) []string {
	if len(t.halves) == 0 || filled(cells) != filled(t.header)+len(t.halves) {
		return cells
	}
	for n, column := range t.halves {
		if whole, fraction := cells[column+n], cells[column+n+1]; strings.Trim(whole, "+-0123456789") != "" || whole == "" || !isFraction(fraction) {
			return cells
		}
	}
	for _, column := range t.halves {
		cells[column] += "," + strings.TrimSpace(cells[column+1])
		cells = slices.Delete(cells, column+1, column+2)
	}
	return cells
}

// isFraction reports whether a cell begins with digits only, as in 412 or 412 kWh.
func isFraction(text string) bool {
	n, ok := splitNumeral(text)
	return ok && n.Sign+n.Exponent == "" && cell.IsDigits(n.Digits)
}
