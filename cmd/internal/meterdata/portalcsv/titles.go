package portalcsv

import (
	"slices"
	"strings"
)

// isTitle reports whether a row has one text, such as the title of the table below it.
func isTitle(r record) bool {
	filled := 0
	for _, text := range r.cells {
		if !isMissing(strings.TrimSpace(text)) {
			filled++
		}
	}
	return filled == 1 && r.count(textCell) == 1
}

// titleOf returns the text of the last title.
func titleOf(before []record) string {
	for i := len(before) - 1; i >= 0; i-- {
		if isTitle(before[i]) {
			return strings.TrimSpace(strings.Join(before[i].cells, ""))
		}
	}
	return ""
}

// beginPart reads the lines above the first header of a part. Each part may have its own meter.
func (c *collector) beginPart(t *table) {
	c.firstTitle = titleOf(t.before)
	if number := meterAbove(t.before); number != "" && c.layout.meter != "" {
		c.layout.meter = number
	}
}

// beginTable reads the lines above a header that the file repeats. Some portals write a table for
// each meter or direction, below each other. The title of the first one only counts if others
// follow.
func (c *collector) beginTable() error {
	titles := c.titles
	c.titles = nil
	if len(titles) == 0 || c.section != "" {
		return nil
	}
	if number := meterAbove(titles); number != "" && c.layout.meter != "" {
		c.layout.meter = number
		return nil
	}
	c.section = titleOf(titles)
	return c.nameFirstTable()
}

// nameFirstTable gives the first title to the values so far.
func (c *collector) nameFirstTable() error {
	meaning := c.describe(c.firstTitle)
	for key, s := range c.byKey {
		if key.category != "" || key.part != c.part || c.firstTitle == "" {
			continue
		}
		delete(c.byKey, key)
		if meaning.reason != "" {
			c.streams = slices.DeleteFunc(c.streams, func(other *stream) bool { return other == s })
			if err := c.b.Ignore(c.firstTitle, meaning.reason, len(s.entries)); err != nil {
				return err
			}
			continue
		}
		key.category = c.firstTitle
		c.byKey[key] = s
		s.category, s.direction = c.firstTitle, meaning.direction
	}
	return nil
}

// skipTitles counts lines without a header below them as problems.
func (c *collector) skipTitles() error {
	titles := c.titles
	c.titles = nil
	for _, r := range titles {
		if err := c.b.Skip(r.line, "", errMoment); err != nil {
			return err
		}
	}
	return nil
}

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
