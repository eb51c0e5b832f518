package portalcsv

import (
	"slices"
	"strings"
)

// sectionOf returns the direction that a header gives to the rows below it, or "". Some portals
// write a table for the energy from the grid and one for the energy into it, below each other.
// Their headers differ in the name of the time: "Energy Delivered time period".
func (c *collector) sectionOf(cells []string) string {
	times := max(c.layout.start, c.layout.end)
	if times == none || len(cells) < len(c.header) {
		return ""
	}
	for i, name := range c.header {
		if i != times && !strings.HasPrefix(name, strings.TrimSpace(cells[i])) {
			return ""
		}
	}
	l := newLabel(cells[times])
	if !slices.ContainsFunc(l.words, func(word string) bool { return slices.Contains(sectionWords, word) }) {
		return ""
	}
	return string(l.direction())
}

var sectionWords = []string{"delivered", "received", "import", "imported", "export", "exported"}
