package pages

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// A form is a kind of value that differs between two runs of a page.
type form struct {
	find       *regexp.Regexp    // its group is an example on a page
	accepts    func(string) bool // a further condition for examples, or nil
	value      string            // the pattern of an actual value
	sameLength bool              // value is one character, and the example gives their number
	reused     bool              // later commands may contain the example
}

// shortestID is the least number of digits of an id.
const shortestID = 8

const (
	duration = `\d+(?:\.\d+)? ?(?:ms|s|min|h|seconds?|minutes?|hours?|days?|blocks?)\b`
	month    = `(?:January|February|March|April|May|June|July|August|September|October|November|December)`
	// Positions in log and journal depend on the number of blocks that have passed.
	position      = `\b(?:entry|height|epoch|term|[Ll]eaf|[Rr]eceipt) `
	positionField = `"(?:\w+_)?(?:index|entry|height|epoch|term|leaf|leaves|size)": ?"?`
)

// forms lists all that may differ from the page. Of two forms that overlap, the earlier one counts.
var forms = []form{
	behind(`\b`, `\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?`),
	behind(`\b`, `\d{4}-\d\d-\d\d\b`),
	behind(`\b`, `\d\d:\d\d:\d\d(?:\.\d+)?`),
	behind(`\b`, month+` \d{4}\b`),
	behind(`\b`, `(?:1[7-9]|2\d)\d{8}(?:\d{3}){0,3}\b`), // Unix time
	behind(`\b(?:in|about) `, duration+`(?: `+duration+`)?`),
	behind(`\b`, duration+` ago\b`),
	behind(`\bcosigned by `, `node-\w(?:, node-\w)+`),
	behind(`\bleaf `, `\d+ of \d+`),
	behind(`\breceipts at `, `\d+(?:, \d+)*`),
	behind(position, `\d+(?:,\d{3})*\b`),
	behind(positionField, `\d+\b`),
	behind(`\b`, `[0-9a-f]{4}(?: [0-9a-f]{4}){3}\b`), // a short hash
	{find: regexp.MustCompile(`\b(?:pid|process|kill|kill -9) (\d+)\b`), value: `\d+`, reused: true},
	{find: regexp.MustCompile(`\b([0-9a-f]+)\b`), accepts: isID, value: `[0-9a-f]`, sameLength: true, reused: true},
	{find: regexp.MustCompile(`([\w+/-]{20,}=*)`), accepts: isBase64, value: `[\w+/-]{20,}=*`, reused: true},
}

// behind returns the form of a value that follows some fixed text.
func behind(before, value string) form {
	return form{find: regexp.MustCompile(before + "(" + value + ")"), value: value}
}

// formOf returns the form that a page describes by a regular expression.
func formOf(expression string) (form, error) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return form{}, err
	}
	if parsed.MaxCap() == 0 {
		return formOf("(" + expression + ")")
	}
	for _, part := range append([]*syntax.Regexp{parsed}, parsed.Sub...) {
		if part.Op == syntax.OpCapture && parsed.MaxCap() == 1 {
			return form{find: regexp.MustCompile(expression), value: part.Sub[0].String(), reused: true}, nil
		}
	}
	return form{}, fmt.Errorf("%s may have one group, within no other; write the others as (?:...)", expression)
}

func (f form) patternOf(example string) string {
	if f.sameLength {
		return strings.Repeat(f.value, len(example))
	}
	return f.value
}

const digits = "0123456789"

// isID reports whether a word is hexadecimal, and cannot be an amount.
func isID(word string) bool {
	return len(word) >= shortestID && strings.Trim(word, digits+"abcdef") == "" && strings.Trim(word, digits) != ""
}

// isBase64 tells random text from long names and paths, which have few capitals or no small letters.
func isBase64(word string) bool {
	capitals := 0
	for _, r := range word {
		if 'A' <= r && r <= 'Z' {
			capitals++
		}
	}
	return capitals > len(word)/5 && word != strings.ToUpper(word)
}

// A value is the place of an example in a text.
type value struct {
	begin, end int
	form       form
}

// valuesIn returns the examples of a text, in their order.
func valuesIn(text string, all []form) []value {
	var found []value
	for _, f := range all {
		for _, at := range f.find.FindAllStringSubmatchIndex(text, -1) {
			v := value{begin: at[2], end: at[3], form: f}
			if v.begin == v.end || slices.ContainsFunc(found, v.overlaps) {
				continue
			}
			if f.accepts == nil || f.accepts(text[v.begin:v.end]) {
				found = append(found, v)
			}
		}
	}
	slices.SortFunc(found, func(a, b value) int { return a.begin - b.begin })
	return found
}

func (v value) overlaps(other value) bool { return v.begin < other.end && other.begin < v.end }
