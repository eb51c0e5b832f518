package table

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

const decimalFlag = "decimal"

// marks has the values of that flag.
var marks = map[string]rune{"point": '.', "comma": ','}

// usualMarks has the decimal mark that goes with a separator of cells.
var usualMarks = map[rune]rune{',': '.', ';': ','}

var errMixed = errors.New("the column has decimal points and decimal commas: write all its numbers in one way")

// SplitUnit separates a number in any spelling from the unit after it. It returns false for other cells.
func SplitUnit(text string) (number, unit string, ok bool) {
	n, ok := cell.Number(text)
	if !ok || n.Before != "" {
		return text, "", false
	}
	number, unit = n.Sign+n.Digits, n.After
	if n.Exponent != "" {
		number += "e" + n.Exponent
	}
	if rest, isText := strings.CutPrefix(" "+unit, asText); isText {
		number, unit = number+asText, strings.TrimSpace(rest)
	}
	if first, _ := utf8.DecodeRuneInString(unit); unit != "" && first != '/' && !unicode.In(first, unicode.Letter, unicode.Sc) {
		return text, "", false
	}
	return number, unit, true
}

// bareNumber returns a number that has no words beside it. A list has none below zero, except for the noise
// of a formula, such as -2.8E-14.
func bareNumber(text string) (cell.Numeral, bool) {
	n, ok := cell.Number(strings.TrimSuffix(text, asText))
	return n, ok && n.Before+n.After == "" && (n.Sign != "-" || n.Exponent != "")
}

// isNumber reports whether a cell has only a number with a decimal point, or a whole one.
func isNumber(text string) bool {
	n, ok := bareNumber(text)
	_, withPoint := n.Plain('.')
	return ok && withPoint
}

// markOf returns the decimal mark that a number proves, or 0. open reports a number such as 1,250, whose value
// depends on the mark.
func markOf(text string) (mark rune, open bool) {
	n, ok := bareNumber(text)
	shown, open := n.Mark()
	if !ok || shown == 0 || n.Exponent != "" {
		return 0, false
	}
	if _, valid := n.Plain(shown); open || !valid {
		return 0, open
	}
	return rune(shown), false
}

// plain rewrites a number as 1234.5. The mark is for an open one. Other cells stay as they are.
func plain(text string, mark rune) string {
	n, ok := bareNumber(text)
	if own, open := n.Mark(); !open {
		mark = rune(cmp.Or(own, '.'))
	}
	digits, valid := n.Plain(byte(mark))
	const longestExponent = len("-99")
	if !ok || !valid || len(n.Exponent) > longestExponent {
		return text
	}
	if n.Exponent == "" {
		return digits
	}
	value, err := strconv.ParseFloat(n.Sign+digits+"e"+n.Exponent, 64)
	if err != nil {
		return text
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

// evidence is what the numbers of a column show of their decimal mark.
type evidence struct {
	mark    rune  // that some cell proves, or 0
	line    int   // of the first such cell
	grouped bool  // a cell can only have thousands, such as 1.250,5
	open    []Row // each with the one cell whose value depends on the mark
}

func (l List) evidenceIn(column int) (e evidence, err error) {
	for _, r := range l.Rows {
		cell := r.Cells[column]
		mark, open := markOf(cell)
		switch {
		case open:
			e.open = append(e.open, Row{r.Line, []string{cell}})
		case mark == 0:
		case e.mark != 0 && mark != e.mark:
			return e, fmt.Errorf("line %d: %w", r.Line, errMixed)
		default:
			e.mark = mark
			e.line = r.Line
			e.grouped = e.grouped || strings.Count(cell, ".")+strings.Count(cell, ",") > 1
		}
	}
	return e, nil
}

// allHave reports whether a mark leaves all open numbers without thousands.
func (e evidence) allHave(mark rune) bool {
	return !slices.ContainsFunc(e.open, func(r Row) bool { return !strings.ContainsRune(r.Cells[0], mark) })
}

// SettleNumbers rewrites the numbers of a column as 1234.5. Other cells stay as they are. If the
// list does not prove the decimal mark of a number such as 1,250, the error is a [doubt.Question].
func (l List) SettleNumbers(column int) error {
	e, err := l.evidenceIn(column)
	if err != nil {
		return err
	}
	mark := e.mark
	if len(e.open) > 0 {
		if mark, err = l.markFor(column, e); err != nil {
			return err
		}
	}
	for _, r := range l.Rows {
		r.Cells[column] = plain(r.Cells[column], mark)
	}
	return nil
}

// markFor returns the decimal mark of the open numbers in a column.
func (l List) markFor(column int, e evidence) (rune, error) {
	given, proven := marks[l.decimal], l.provenMark(e)
	switch {
	case given != 0 && proven != 0 && given != proven:
		return 0, fmt.Errorf("line %d has another decimal mark than --%s %s: correct the number, or leave the flag out", e.line, decimalFlag, l.decimal)
	case given != 0:
		return given, nil
	case proven != 0:
		return proven, nil
	}
	if mark := l.markOfTotals(column); mark != 0 {
		return mark, nil
	}
	if usual := usualMarks[l.separator]; e.mark == 0 && l.suits(column, usual, e) {
		return usual, nil
	}
	first := e.open[0]
	return 0, doubt.Ask(fmt.Sprintf("line %d: %q may have decimals or thousands", first.Line, strings.TrimSuffix(first.Cells[0], asText)),
		doubt.With(decimalFlag, "point").Means("1,250.5"), doubt.With(decimalFlag, "comma").Means("1.250,5"))
}

// provenMark returns the mark that the other cells of a column prove for its open numbers, or 0. Against the usual mark
// of the file, thousands need a cell that can only have them: a person may have typed into the file of a program.
func (l List) provenMark(e evidence) rune {
	if slices.ContainsFunc(e.open, func(r Row) bool { return strings.HasSuffix(r.Cells[0], asText) }) {
		return 0
	}
	if e.mark == usualMarks[l.separator] || e.grouped || e.allHave(e.mark) {
		return e.mark
	}
	return 0
}

// suits reports whether the usual mark of the file holds for a column that proves none. No other quantity may have
// the other mark. Thousands also need a quantity that has the usual one.
func (l List) suits(column int, usual rune, e evidence) bool {
	hasDecimals := func(r Row) bool { return strings.ContainsRune(r.Cells[0], usual) }
	if usual == 0 || slices.Contains(l.coarse, l.Places[column]) && slices.ContainsFunc(e.open, hasDecimals) {
		return false
	}
	confirmed := false
	for _, place := range l.numbers {
		for _, r := range l.Whole {
			number, _, _ := SplitUnit(r.Cell(place))
			mark, _ := markOf(number)
			if mark != 0 && mark != usual {
				return false
			}
			confirmed = confirmed || mark != 0
		}
	}
	return confirmed || e.allHave(usual)
}
