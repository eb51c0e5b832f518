package words

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Time writes unix milliseconds in UTC.
func Time(ms int64) string {
	const layout = "2006-01-02 15:04:05"
	t := time.UnixMilli(ms).UTC()
	if ms%1000 != 0 {
		return t.Format(layout+".000") + " UTC"
	}
	return t.Format(layout) + " UTC"
}

// ShortHash is the part of a hash that people compare by eye or aloud.
func ShortHash(hash []byte) string {
	h := fmt.Sprintf("%x", hash[:8])
	return h[0:4] + " " + h[4:8] + " " + h[8:12] + " " + h[12:16]
}

// Line is like [phrase.Escape], for text that must stay on one line.
func Line(text string) string { return phrase.Escape(strings.Join(strings.Fields(text), " ")) }

// name returns an id unchanged and quotes any other text. Strings in a payload are free text
// until the cluster checks them. Without quotes, one could complete the sentence around it or
// control the terminal.
func name(s string) string {
	plain := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._/-%", r)
	}) < 0
	if plain && s != "" {
		return s
	}
	return strconv.QuoteToASCII(s)
}

func names(list []string) []string { return Each(list, name) }

// Each converts every item of a list.
func Each[Item, Out any](list []Item, convert func(Item) Out) (out []Out) {
	for _, item := range list {
		out = append(out, convert(item))
	}
	return out
}

// GroupBy returns the items that have the same key, in the order of the first of each group.
func GroupBy[Item any, Key comparable](list []Item, keyOf func(Item) Key) (groups [][]Item) {
	places := map[Key]int{}
	for _, item := range list {
		key := keyOf(item)
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], item)
	}
	return groups
}

// firstOf writes at most so many items of a list, and then how many more it has.
func firstOf[Item any](list []Item, most int, write func(Item) string) []string {
	if more := len(list) - most; more > 0 {
		return append(Each(list[:most], write), fmt.Sprintf("and %d more", more))
	}
	return Each(list, write)
}

// maxNumbers bounds a list for people.
const maxNumbers = 20

func numbers[N ~uint64](list []N, most int) string {
	return strings.Join(firstOf(list, most, func(n N) string { return fmt.Sprint(uint64(n)) }), ", ")
}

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

// Wrap breaks text at spaces into lines of at most width characters. All lines except the first
// begin with indent. The result ends with a line end.
func Wrap(text string, width int, indent string) string {
	var b strings.Builder
	line := 0
	for i, word := range strings.Fields(text) {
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
