package explorer

import (
	"cmp"
	"fmt"
	"html"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/span"
)

// level has the heights of all areas of a chart, from a time on.
type level struct {
	at    int64 // unix ms
	parts []float64
	mark  string  // words for a large change
	size  float64 // of that change
}

func (l level) sum() (total float64) {
	for _, p := range l.parts {
		total += p
	}
	return total
}

// areas draws amounts that change at certain times, one on top of the other. Equal widths are equal times.
type areas struct {
	classes []string // colours, from the bottom up
	levels  []level  // the oldest first
	until   int64
	height  float64
	width   float64              // in pixels, as far as the words of changes assume it
	label   string               // for those who cannot see the chart
	value   func(float64) string // writes the numbers of the axis
}

// flat reports whether nothing has moved that a reader could see.
func (a areas) flat() bool {
	if len(a.levels) == 0 || a.until <= a.levels[0].at {
		return true
	}
	least, most := slices.Clone(a.levels[0].parts), slices.Clone(a.levels[0].parts)
	top := highest(a.levels)
	for _, l := range a.levels {
		for i, v := range l.parts {
			least[i], most[i] = math.Min(least[i], v), math.Max(most[i], v)
		}
	}
	for i := range least {
		if most[i]-least[i] > top/100 {
			return false
		}
	}
	return true
}

// draw returns the chart, or "" if it would be a plain block.
func (a areas) draw() template.HTML {
	if a.flat() {
		return ""
	}
	top := highest(a.levels)
	scale := (a.height - 6) / top
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="chart axis" role="img" aria-label="%s" height="%.0f">`, html.EscapeString(a.label), a.height+22)
	fmt.Fprintf(&b, `<svg width="100%%" height="%.0f" viewBox="0 0 1000 %.0f" preserveAspectRatio="none">`, a.height, a.height)
	for i := len(a.classes) - 1; i >= 0; i-- {
		line := a.line(i, scale)
		fmt.Fprintf(&b, `<path class="area %s" d="%sV%.0fH0Z"/>`, a.classes[i], line, a.height)
		if i == 0 {
			fmt.Fprintf(&b, `<path d="%s"/>`, line)
		}
	}
	b.WriteString("</svg>")
	drawAxis(&b, a.height, top, scale, a.value)
	a.marks(&b, scale, top)
	a.times(&b)
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers and escaped text
}

// share is the place of a time between the left and the right edge, from 0 to 1.
func (a areas) share(at int64) float64 {
	return float64(at-a.levels[0].at) / float64(a.until-a.levels[0].at)
}

// line is the upper edge of the area with a number, and of those below it.
func (a areas) line(number int, scale float64) string {
	var b strings.Builder
	last := ""
	for i, l := range a.levels {
		y := fmt.Sprintf("%.1f", a.height-level{parts: l.parts[:number+1]}.sum()*scale)
		switch {
		case i == 0:
			b.WriteString("M0 " + y)
		case y != last:
			fmt.Fprintf(&b, "H%.1fV%s", 1000*a.share(l.at), y)
		}
		last = y
	}
	b.WriteString("H1000")
	return b.String()
}

// mark is where the words of a change are: from and to are shares of the width.
type mark struct{ from, to, y float64 }

func (m mark) covers(other mark) bool {
	return m.from < other.to && other.from < m.to && math.Abs(m.y-other.y) < 15
}

// marks writes the words of the largest changes below the first line, where there is room for them. A phone
// has none.
func (a areas) marks(b *strings.Builder, scale, top float64) {
	const most, letter = 4, 6.8
	large := slices.DeleteFunc(slices.Clone(a.levels), func(l level) bool { return l.mark == "" || l.size < top/25 })
	slices.SortStableFunc(large, func(x, y level) int { return cmp.Compare(y.size, x.size) })
	var chosen []mark
	for _, l := range large {
		x, long := a.share(l.at), float64(len([]rune(l.mark)))*letter/a.width
		at, anchor := mark{from: x, to: x + long}, "start"
		switch {
		case x > .7:
			at, anchor = mark{from: x - long, to: x}, "end"
		case x > .3:
			at, anchor = mark{from: x - long/2, to: x + long/2}, "middle"
		}
		at.y = a.height - a.least(at.from, at.to)*scale + 15
		if len(chosen) == most || at.y > a.height-5 || slices.ContainsFunc(chosen, at.covers) {
			continue
		}
		chosen = append(chosen, at)
		fmt.Fprintf(b, `<text class="odd" x="%.1f%%" y="%.1f" text-anchor="%s">%s</text>`, x*100, at.y, anchor, html.EscapeString(l.mark))
	}
}

// least returns the lowest value of the first area between two places.
func (a areas) least(from, to float64) float64 {
	least := math.Inf(1)
	for i, l := range a.levels {
		if a.share(l.at) <= to && (i+1 == len(a.levels) || a.share(a.levels[i+1].at) >= from) {
			least = math.Min(least, l.parts[0])
		}
	}
	return least
}

// times writes up to five days below the chart. A short time has no days, so its words say how long it is.
func (a areas) times(b *strings.Builder) {
	y, from := a.height+17, a.levels[0].at
	days := (a.until - from) / (24 * time.Hour).Milliseconds()
	fmt.Fprintf(b, `<text x="100%%" y="%.0f" text-anchor="end">now</text>`, y)
	if days < 3 {
		fmt.Fprintf(b, `<text y="%.0f">%s ago</text>`, y, html.EscapeString(span.Rounded(a.until-from)))
		return
	}
	every := (days + 4) / 5
	first := time.UnixMilli(from).UTC().Truncate(24*time.Hour).AddDate(0, 0, 1)
	class := "" // a phone has room for every other one
	for day := first; a.share(day.UnixMilli()) < .93; day = day.AddDate(0, 0, int(every)) {
		x, anchor := a.share(day.UnixMilli())*100, "middle"
		if x < 3 {
			anchor = "start"
		}
		fmt.Fprintf(b, `<text%s x="%.1f%%" y="%.0f" text-anchor="%s">%s</text>`, class, x, y, anchor, day.Format("2 Jan"))
		class = map[string]string{"": ` class="odd"`}[class]
	}
}
