package portalcsv

import (
	"slices"
	"strings"
)

// isTitle reports whether a row has one text, such as the title of the table below it.
func isTitle(r record) bool { return r.count(textCell) == 1 && r.count(blankCell) == len(r.cells)-1 }

// titleOf returns the text of the last title.
func titleOf(before []record) string {
	for _, r := range slices.Backward(before) {
		if isTitle(r) {
			return strings.TrimSpace(strings.Join(r.cells, ""))
		}
	}
	return ""
}

// takeMeter reports whether the lines above a header name the meter of the rows below it. Each part
// or table may have its own.
func (l *layout) takeMeter(before []record) bool {
	number := meterAbove(before)
	if number == "" || l.meter == "" {
		return false
	}
	l.meter = number
	return true
}

// beginTable reads the lines above a header that the file repeats. Some portals write a table for
// each meter or direction, below each other. The title of the first one only counts if others
// follow.
func (c *collector) beginTable() error {
	titles := c.titles
	c.titles = nil
	if len(titles) == 0 || c.section != "" || c.layout.takeMeter(titles) {
		return nil
	}
	c.section = titleOf(titles)
	return c.nameFirstTable(titleOf(c.table.before))
}

// nameFirstTable gives the first title to the values so far.
func (c *collector) nameFirstTable(title string) error {
	meaning := c.describe(title)
	for key, s := range c.byKey {
		if key.category != "" || key.part != c.part || title == "" {
			continue
		}
		delete(c.byKey, key)
		if meaning.reason != "" {
			c.streams = slices.DeleteFunc(c.streams, func(other *stream) bool { return other == s })
			if err := c.b.Ignore(title, meaning.reason, len(s.entries)); err != nil {
				return err
			}
			continue
		}
		key.category = title
		c.byKey[key] = s
		s.category, s.direction = title, meaning.direction
	}
	return nil
}

// skipTitles counts lines without a header below them as problems.
func (c *collector) skipTitles() error {
	for _, r := range c.titles {
		if err := c.b.Skip(r.line, "", errMoment); err != nil {
			return err
		}
	}
	c.titles = nil
	return nil
}

// sectionOf returns the direction that a header gives to the rows below it, or "". Some portals
// write a table for the energy from the grid and one for the energy into it, below each other.
// Their headers differ in the name of the time: "Energy Delivered time period".
func (c *collector) sectionOf(cells []string) string {
	times := max(c.layout.start, c.layout.end)
	if times == none || len(cells) < len(c.table.header) {
		return ""
	}
	for i, name := range c.table.header {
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
