package explorer

import (
	"fmt"
	"html"
	"html/template"
	"math"
	"strings"
)

// Charts have no viewBox: x is in percent and y in pixels, so text keeps its size at any width. The
// label says what the chart shows, for those who cannot see it.

// tally draws n of m nodes, votes or signatures as strokes. The slash says that they are enough.
func tally(done []bool, enough bool, label string) template.HTML {
	const height, gap = 56.0, 20.0
	var b strings.Builder
	width := gap * float64(len(done)+1)
	fmt.Fprintf(&b, `<svg class="tally" role="img" aria-label="%s" width="%.0f" height="%.0f">`, html.EscapeString(label), width, height)
	for i, ok := range done {
		off := ""
		if !ok {
			off = ` class="off"`
		}
		fmt.Fprintf(&b, `<path%s d="M%.0f 7V49"/>`, off, gap*float64(i+1))
	}
	if enough {
		fmt.Fprintf(&b, `<path d="M7 41L%.0f 15"/>`, width-7)
	}
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers, and the escaped label
}

// bar is one bar of a chart.
type bar struct {
	name  string // below the bar
	title string // shown when the reader points at it
	class string // its colour
	value float64
	above []bar // further parts, from the bottom up; only their class and value count
}

func (b bar) sum() float64 {
	sum := b.value
	for _, part := range b.above {
		sum += part.value
	}
	return sum
}

// bars draws one bar for each equal time. value writes the numbers of the axis.
func bars(list []bar, height float64, label string, value func(float64) string) template.HTML {
	top := highest(list)
	if top == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="chart axis" role="img" aria-label="%s" height="%.0f">`, html.EscapeString(label), height+24)
	scale := (height - 6) / top
	drawAxis(&b, height, top, scale, value)
	n := float64(len(list))
	every := (len(list) + 5) / 6 // names that fit side by side
	for i, r := range list {
		fmt.Fprintf(&b, `<g><title>%s</title>`, html.EscapeString(r.title))
		x, y := (float64(i)+.16)/n*100, height
		for _, part := range append([]bar{r}, r.above...) {
			if part.value <= 0 {
				continue
			}
			y -= part.value * scale
			fmt.Fprintf(&b, `<rect class="%s" x="%.2f%%" width="%.2f%%" y="%.1f" height="%.1f"/>`, part.class, x, 68/n, y, part.value*scale)
		}
		b.WriteString("</g>")
		switch {
		case every > 1 && i == len(list)-1: // a name is wider than its bar, and must not leave the page
			fmt.Fprintf(&b, `<text x="100%%" y="%.0f" text-anchor="end">%s</text>`, height+18, html.EscapeString(r.name))
		case (len(list)-1-i)%every == 0:
			fmt.Fprintf(&b, `<text x="%.2f%%" y="%.0f" text-anchor="middle">%s</text>`, (float64(i)+.5)/n*100, height+18, html.EscapeString(r.name))
		}
	}
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers and escaped text
}

// highest returns the greatest sum of some bars or levels.
func highest[T interface{ sum() float64 }](list []T) (top float64) {
	for _, item := range list {
		top = math.Max(top, item.sum())
	}
	return top
}

// drawAxis draws the lines of round values, and writes these beside them.
func drawAxis(b *strings.Builder, height, top, scale float64, value func(float64) string) {
	for _, at := range ticks(top) {
		y := height - at*scale
		fmt.Fprintf(b, `<line x1="0" x2="100%%" y1="%.1f" y2="%.1f"/><text x="-10" y="%.1f" text-anchor="end">%s</text>`, y, y, y+4, html.EscapeString(value(at)))
	}
}

// ticks returns up to three round values of an axis, from 0.
func ticks(top float64) []float64 {
	unit := math.Pow(10, math.Floor(math.Log10(top)))
	for _, step := range []float64{unit / 2, unit, 2 * unit, 5 * unit} {
		if top/step < 3 {
			out := []float64{0}
			for at := step; at <= top; at += step {
				out = append(out, at)
			}
			return out
		}
	}
	return []float64{0}
}
