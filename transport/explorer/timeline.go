package explorer

import (
	"fmt"
	"html"
	"html/template"
	"math"
	"strings"
	"time"
)

const dayMs = 24 * 60 * 60 * 1000

// period is a time with one value.
type period struct {
	from, until int64 // unix ms
	value       float64
}

func (p period) sum() float64 { return p.value }

// band is a time that a chart frames, and names.
type band struct {
	from, until int64
	name        string
}

// timeline draws values that each hold for a period, as steps. A time without a period stays empty, so it differs
// from a value of zero. Timelines with the same ends fit below each other.
type timeline struct {
	from, until, now int64
	periods          []period // in order of time
	bands            []band
	class            string // colour of the area
	label            string // for those who cannot see the chart
	value            func(float64) string
}

// Heights in a timeline: the words of marks stand above the steps, and the days below them.
const timelineTop, timelineBase, timelineHeight = 20.0, 150.0, 174.0

func (t timeline) draw() template.HTML {
	if t.until <= t.from || len(t.periods) == 0 {
		return ""
	}
	top := max(highest(t.periods), 1) // the axis of a chart in which all is zero
	step := ticks(top)[1]
	top = math.Ceil(top/step) * step
	scale := (timelineBase - timelineTop - 6) / top
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="chart axis" role="img" aria-label="%s" height="%.0f">`, html.EscapeString(t.label), timelineHeight)
	line, area := t.paths(scale)
	const stretched = `<svg width="100%%" height="%.0f" viewBox="0 0 1000 %.0[1]f" preserveAspectRatio="none"><path class="%s" d="%s"/></svg>`
	fmt.Fprintf(&b, stretched, timelineHeight, "area "+t.class, area)
	drawAxis(&b, timelineBase, top, scale, t.value)
	t.days(&b)
	fmt.Fprintf(&b, stretched, timelineHeight, "fine", line)
	t.marks(&b)
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers and escaped text
}

// percent is the place of a time between the left and the right edge.
func (t timeline) percent(at int64) float64 {
	return 100 * min(max((float64(at)-float64(t.from))/float64(t.until-t.from), 0), 1)
}

// paths returns the upper edge of the steps, and the area below it.
func (t timeline) paths(scale float64) (line, area string) {
	var edge, below strings.Builder
	for i, p := range t.periods {
		left, right, y := 10*t.percent(p.from), 10*t.percent(p.until), timelineBase-p.value*scale
		if i == 0 || t.periods[i-1].until != p.from {
			fmt.Fprintf(&edge, "M%.1f %.1f", left, y)
			fmt.Fprintf(&below, "M%.1f %.0f", left, timelineBase)
		}
		step := fmt.Sprintf("V%.1fH%.1f", y, right)
		edge.WriteString(step)
		if below.WriteString(step); i+1 == len(t.periods) || t.periods[i+1].from != p.until {
			fmt.Fprintf(&below, "V%.0fZ", timelineBase)
		}
	}
	return edge.String(), below.String()
}

// days draws a line at some round times (UTC), and names them. A phone has room for every other name.
func (t timeline) days(b *strings.Builder) {
	const most = 10
	every := time.Hour.Milliseconds() * 3
	for (t.until-t.from)/every >= most {
		every *= 2
	}
	for n := (t.from + every - 1) / every; n <= t.until/every; n++ {
		x, name, class := t.percent(n*every), "15:04", ""
		if n*every%dayMs == 0 {
			name = "2 Jan"
		}
		if n%2 == 1 {
			class = "odd"
		}
		fmt.Fprintf(b, `<line x1="%.2f%%" x2="%.2[1]f%%" y1="%.0f" y2="%.0f"/>`, x, timelineTop, timelineBase+5)
		if x < 96 { // a name must not leave the page
			fmt.Fprintf(b, `<text class="%s" x="%.2f%%" y="%.0f" text-anchor="middle">%s</text>`, class, x, timelineBase+19, time.UnixMilli(n*every).UTC().Format(name))
		}
	}
}

// marks draws the bands, and a line at the present.
func (t timeline) marks(b *strings.Builder) {
	for _, band := range t.bands {
		if left, right := t.percent(band.from), t.percent(band.until); left < right {
			fmt.Fprintf(b, `<rect class="band" x="%.2f%%" width="%.2f%%" y="%.0f" height="%.0f"/>`, left, right-left, timelineTop, timelineBase-timelineTop)
			markName(b, (left+right)/2, timelineTop+14, band.name)
		}
	}
	if t.from <= t.now && t.now <= t.until {
		x := t.percent(t.now)
		fmt.Fprintf(b, `<line class="now" x1="%.2f%%" x2="%.2[1]f%%" y1="%.0f" y2="%.0f"/>`, x, timelineTop-4, timelineBase)
		markName(b, x, timelineTop-8, "now")
	}
}

// markName writes a word at a place, or beside it if it would leave the chart.
func markName(b *strings.Builder, x, y float64, name string) {
	anchor := "middle"
	if x > 90 {
		anchor = "end"
	}
	fmt.Fprintf(b, `<text class="v" x="%.2f%%" y="%.0f" text-anchor="%s">%s</text>`, x, y, anchor, html.EscapeString(name))
}
