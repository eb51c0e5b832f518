package customers

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

const (
	maxAlike    = 3 // houses that one mark names
	leastDigits = 5 // of a number that can identify a house; a shorter one is a count or a running number
	phoneDigits = 9 // at the end of a telephone number, which are the same with and without a country's code
)

// personal has the titles of columns that identify a house however often their cells repeat.
var personal = table.Column{Title: "name", Also: []string{
	"customer", "customer name", "full name", "phone", "phone number", "telephone", "mobile", "national id", "gps", "coordinates",
}}

// placeholders are the normal forms of cells that stand for no value.
var placeholders = []string{"", "a n", "na", "nil", "no", "none", "null", "unknown", "yes"}

// House is the row of a connection in the list for one claim.
type House struct {
	Claim, Meter string
	Cells        []Cell
}

// A trait is a value that two houses should not share.
type trait struct{ title, value string }

// Alike returns a mark for each house that looks like another, by CLAIM/METER. Two houses look alike if all their cells
// are equal, or one cell that identifies a house. A column of villages or tariffs identifies none, since it repeats itself.
func Alike(houses []House) map[string]string {
	identifying := identifyingTitles(houses)
	traits := make([][]trait, len(houses))
	holders := map[string][]House{} // by value
	for i, h := range houses {
		traits[i] = h.traits(identifying)
		for _, t := range traits[i] {
			if list := holders[t.value]; len(list) <= maxAlike && !slices.ContainsFunc(list, h.hasMeterOf) {
				holders[t.value] = append(list, h)
			}
		}
	}
	marks := map[string]string{}
	for i, h := range houses {
		if mark := h.mark(traits[i], holders); mark != "" {
			marks[h.Claim+"/"+h.Meter] = mark
		}
	}
	return marks
}

func (h House) hasMeterOf(other House) bool { return h.Meter == other.Meter }

// mark names the first houses that share a trait with this one.
func (h House) mark(traits []trait, holders map[string][]House) string {
	var clauses []string
	named := []House{h}
	for _, t := range traits {
		for _, other := range holders[t.value] {
			if len(clauses) == maxAlike || slices.ContainsFunc(named, other.hasMeterOf) {
				continue
			}
			name := other.Meter
			if other.Claim != h.Claim {
				name += " of " + other.Claim
			}
			named = append(named, other)
			clauses = append(clauses, name+" ("+t.title+")")
		}
	}
	return strings.Join(clauses, ", ")
}

func (h House) traits(identifying map[string]bool) (traits []trait) {
	var all []string
	for _, c := range h.Cells {
		value := normal(c.Text)
		if slices.Contains(placeholders, value) {
			continue
		}
		all = append(all, value)
		if !identifying[c.Title] || table.IsDate(c.Text) {
			continue
		}
		for _, value := range valuesIn(c.Text) {
			if len(value) >= leastDigits || strings.ContainsFunc(value, unicode.IsLetter) {
				traits = append(traits, trait{c.Title, value})
			}
		}
	}
	if len(all) == 0 {
		return nil
	}
	return slices.Insert(traits, 0, trait{"all cells", "\n" + strings.Join(all, "\n")})
}

// identifyingTitles returns the columns that are personal, or have more than one value for every two houses.
func identifyingTitles(houses []House) map[string]bool {
	values, meters := map[string][]string{}, map[string][]string{} // by title
	for _, h := range houses {
		for _, c := range h.Cells {
			if value := normal(c.Text); !slices.Contains(placeholders, value) {
				values[c.Title] = append(values[c.Title], value)
				meters[c.Title] = append(meters[c.Title], h.Meter)
			}
		}
	}
	identifying := map[string]bool{}
	for title := range values {
		identifying[title] = personal.Has(title) || 2*distinct(values[title]) > distinct(meters[title])
	}
	return identifying
}

func distinct(texts []string) int { return len(slices.Compact(slices.Sorted(slices.Values(texts)))) }

// valuesIn returns the normal form of a cell, or of each telephone number in a list of them.
func valuesIn(text string) (values []string) {
	for _, part := range strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune("/,;", c) }) {
		number := normal(part)
		if !isTelephone(part) || len(number) < phoneDigits {
			return []string{normal(text)}
		}
		values = append(values, number)
	}
	return values
}

// isTelephone reports whether a text has only the characters of such a number. With one point it is a decimal number.
func isTelephone(text string) bool {
	return strings.Trim(text, "0123456789+-()/'. ") == "" && strings.Count(text, ".") != 1
}

// withoutAccent is for decomposed text. The marks of scripts that write vowels with them lie outside this block.
func withoutAccent(c rune) rune {
	if c >= '\u0300' && c <= '\u036f' {
		return -1
	}
	return c
}

// normal returns a cell without letter case, accents, punctuation, the order of a name's parts, and a telephone's prefix.
func normal(text string) string {
	text = strings.Map(withoutAccent, norm.NFD.String(strings.ToLower(cell.Western(text))))
	text = strings.TrimSuffix(text, ".0") // an export took it for a number
	parts := strings.FieldsFunc(text, func(c rune) bool { return !unicode.In(c, unicode.Letter, unicode.Mark, unicode.Digit) })
	if isTelephone(text) {
		digits := strings.Join(parts, "")
		return strings.TrimLeft(digits[max(0, len(digits)-phoneDigits):], "0")
	}
	if !strings.ContainsFunc(text, unicode.IsDigit) {
		slices.Sort(parts)
	}
	return strings.Join(parts, " ")
}
