package words

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// gutter is the space between two columns.
const gutter = "  "

// Columns aligns columns of text. The columns listed in right are aligned to the right, for
// amounts. Lines have no trailing spaces.
func Columns(rows [][]string, right ...int) string {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			if i > 0 {
				line.WriteString(gutter)
			}
			fill := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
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

// unbroken matches a word, or a command up to the end of its clause: a line break would cut it for one who copies it.
var unbroken = regexp.MustCompile(`\(?tallyvault(?: (?:'[^'\n]*'|[.,;:]*[^\s.,;:(])+)+\S*|\S+`)

// Wrap breaks text at spaces into lines of at most width characters. All lines except the first
// begin with indent. The result ends with a line end.
func Wrap(text string, width int, indent string) string {
	var b strings.Builder
	line := 0
	for i, word := range unbroken.FindAllString(text, -1) {
		n := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case line+1+n > width:
			b.WriteString("\n" + indent)
			line = utf8.RuneCountInString(indent)
		default:
			b.WriteString(" ")
			line++
		}
		b.WriteString(word)
		line += n
	}
	return b.String() + "\n"
}
