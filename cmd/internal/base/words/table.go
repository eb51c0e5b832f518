package words

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// gutter is the space between two columns.
const gutter = "  "

// Columns aligns columns of text. The columns listed in right are aligned to the right, for
// amounts. Lines have no trailing spaces.
func Columns(rows [][]string, right ...int) string {
	return align(rows, right, utf8.RuneCountInString)
}

// align is [Columns] with a measure for the cells.
func align(rows [][]string, right []int, measure func(string) int) string {
	widths := columnWidths(rows, measure)
	var b strings.Builder
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			if i > 0 {
				line.WriteString(gutter)
			}
			fill := strings.Repeat(" ", widths[i]-measure(cell))
			if slices.Contains(right, i) {
				line.WriteString(fill + cell)
			} else {
				line.WriteString(cell + fill)
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
	return b.String()
}

func columnWidths(rows [][]string, measure func(string) int) []int {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], measure(cell))
		}
	}
	return widths
}
