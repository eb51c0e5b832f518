package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// findHeader finds the first row of data and the names of its columns above it. Portals write
// a title, facts about the customer, and rows of units around the header.
func (t *table) findHeader(sample []record) {
	first := firstData(sample)
	if first < 0 { // No row has data; the errors of the rows say why.
		first = widest(sample) + 1
	}
	t.firstLine = sample[len(sample)-1].line + 1
	width := 0
	if first < len(sample) {
		t.firstLine, width = sample[first].line, len(sample[first].cells)
	}
	above := slices.DeleteFunc(slices.Clone(sample[:first]), record.isBlank)
	if len(above) > 1 && isUnitRow(above[len(above)-1]) {
		t.forms = above[len(above)-1].cells
		above = stackHeader(above[:len(above)-1])
	}
	if len(above) > 0 && isHeader(above[len(above)-1], width) {
		t.header = slices.Clone(above[len(above)-1].cells)
		above = above[:len(above)-1]
	}
	t.before = above
	t.nameless = len(t.header) == 0
	if t.unnamed = !t.findHalves(sample[min(first, len(sample)):]); len(t.halves) > 0 {
		width = len(t.header)
	}
	t.header = append(t.header, make([]string, max(0, width-len(t.header)))...)
	for i, name := range t.header {
		name = strings.TrimSpace(norm.NFC.String(wideBrackets.Replace(name)))
		if form := strings.TrimSpace(cellAt(t.forms, i)); form != "" && headerUnit(name).kind == noUnit {
			name = strings.TrimSpace(name + " (" + strings.Trim(form, "[]()") + ")")
		}
		t.header[i] = name
	}
	if t.nameless {
		t.header = doubt.Nameless(len(t.header))
	}
	t.distinguish()
}

// wideBrackets converts the brackets of East Asian keyboards.
var wideBrackets = strings.NewReplacer("（", "(", "）", ")", "［", "[", "］", "]")

// distinguish makes the names of the columns unique: with the name of their group in the row
// above, else with a number.
func (t *table) distinguish() {
	var groups []string
	if n := len(t.before); n > 0 && t.before[n-1].count(textCell) > 1 {
		groups = t.before[n-1].cells
	}
	all, seen, group := map[string]int{}, map[string]int{}, ""
	for _, name := range t.header {
		all[name]++
	}
	for i, name := range t.header {
		group = cmp.Or(strings.TrimSpace(cellAt(groups, i)), group)
		if name != "" && group != "" && all[name] > 1 {
			name = group + " " + name
		}
		if seen[name]++; name != "" && seen[name] > 1 {
			name = fmt.Sprintf("%s %d", name, seen[name])
		}
		t.header[i] = name
	}
}

// firstData returns the index of the first row with data, or -1. Most files have a time and a
// number in each row. Facts above the header may have both too, but not in the same column as
// the rows after them.
func firstData(sample []record) int {
	found := -1
	for i, r := range sample {
		if r.count(momentCell) == 0 || r.count(numberCell) == 0 {
			continue
		}
		if found < 0 {
			found = i
		}
		if column := firstMoment(r); i+1 < len(sample) && slices.ContainsFunc(sample[i+1:min(i+10, len(sample))], func(next record) bool {
			return firstMoment(next) == column
		}) {
			found = i
			break
		}
	}
	if found < 0 {
		return firstNumbers(sample)
	}
	// Rows above may have a time without a value.
	for column := firstMoment(sample[found]); found > 0 && firstMoment(sample[found-1]) == column; {
		found--
	}
	// So may one whose time has another form. Only the row above it has names.
	if found > 1 && sharesNumber(sample[found-1], sample[found]) && sample[found-2].count(textCell) == len(sample[found].cells) {
		found--
	}
	return found
}

// sharesNumber reports whether two rows have a number in the same column.
func sharesNumber(a, b record) bool {
	for i := range min(len(a.cells), len(b.cells)) {
		if kindOf(a.cells[i]) == numberCell && kindOf(b.cells[i]) == numberCell {
			return true
		}
	}
	return false
}

// widest returns the index of the first row with the most texts.
func widest(sample []record) int {
	best, most := 0, 0
	for i, r := range sample {
		if texts := r.count(textCell); texts > most {
			best, most = i, texts
		}
	}
	return best
}

func firstMoment(r record) int {
	return slices.IndexFunc(r.cells, func(cell string) bool { return kindOf(cell) == momentCell })
}

// firstNumbers returns the index of the first row with a number whose cells have the same kinds
// as those of the next row. It is for files whose times are numbers, or that have none.
func firstNumbers(sample []record) int {
	for i, r := range sample {
		if i > 0 && r.count(numberCell) > 0 && countFunc(sample[i-1].cells, isDated) >= leastTimes {
			return i // The row above names the time of each column.
		}
		if r.count(numberCell) == 0 || i == 0 && len(sample) > 1 && !sameKinds(r, sample[1]) {
			continue
		}
		if i+1 == len(sample) || sameKinds(r, sample[i+1]) || r.count(textCell) == 0 {
			return i
		}
	}
	return -1
}

func sameKinds(a, b record) bool {
	return slices.EqualFunc(a.cells, b.cells, func(x, y string) bool {
		kind, other := kindOf(x), kindOf(y)
		return kind == other || kind == blankCell || other == blankCell
	})
}

// isHeader reports whether a row can name the columns of a table. A title has one cell.
func isHeader(r record, width int) bool {
	filled := countFunc(r.cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
	return filled > 1 || filled == 1 && width < 2 || width == 0
}

// isUnitRow reports whether a row only has units and forms of dates, such as [dd.MM.yyyy];[Wh].
func isUnitRow(r record) bool {
	found := false
	for _, text := range r.cells {
		text = cell.Fold(strings.Trim(strings.TrimSpace(text), "[](){}"))
		switch {
		case text == "":
		case unitOf(text).kind != noUnit:
			found = true
		case !hasPart(text, "yy", "jj", "hh:mm", "aa") && text != "time" && text != "date" && text != "-":
			return false
		}
	}
	return found
}

// dateHint returns the order of dates that the row below the header or a line above it spells
// out, as in dd/mm/yyyy.
func (t *table) dateHint() intervals.DateOrder {
	texts := slices.Clone(t.forms)
	for _, r := range t.before {
		texts = append(texts, r.cells...)
	}
	for _, text := range append(texts, t.header...) {
		text = strings.NewReplacer("-", "/", ".", "/", "t", "d", "j", "d", "g", "d").Replace(cell.Fold(text))
		switch {
		case strings.Contains(text, "yy/mm/dd") && !strings.Contains(text, "yyyy"):
			return intervals.YearFirst
		case strings.Contains(text, "dd/mm"):
			return intervals.DayFirst
		case strings.Contains(text, "mm/dd"):
			return intervals.MonthFirst
		}
	}
	return ""
}
