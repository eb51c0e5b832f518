package explorer

import (
	"fmt"
	"html"
	"html/template"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// delivery is the section of a page with the last thirty days.
type delivery struct {
	energy
	Rejected string // how many readings earned nothing, or ""
}

// delivered describes a count. The days of settlement add the readings that earned nothing.
func delivered(count energy, settled api.MarketDays) delivery {
	out, rejected := delivery{energy: count}, uint64(0)
	for _, d := range settled.Days {
		rejected += uint64(d.Rejected)
	}
	if rejected > 0 {
		out.Rejected = phrase.Count(rejected, "reading")
	}
	return out
}

// A headline is the figure of one day or month.
type headline struct {
	When string
	figure
}

// Headline returns yesterday, or else the newest day or month with a figure, or else nil.
func (s energySeries) Headline() *headline {
	ago := 1
	for next := 0; !s.figure(s.day(ago)).Some && next < chartDays; next++ {
		ago = next
	}
	if shown := s.figure(s.day(ago)); shown.Some {
		return &headline{s.dayName(ago), shown}
	}
	for _, m := range slices.Backward(s.Months) {
		if first, err := time.Parse(monthLayout, m.Period); err == nil {
			return &headline{"in " + first.Format("January 2006"), s.figure(m)}
		}
	}
	return nil
}

// dayName names a day. If the settled readings of a meter end within it, it says when.
func (s energySeries) dayName(ago int) string {
	date := s.today.AddDate(0, 0, -ago)
	name := "on " + date.Format("2 January")
	switch ago {
	case 0:
		return "today so far"
	case 1:
		name = "yesterday"
	}
	if until := time.UnixMilli(s.Until); zone.Date(until, s.in).Equal(date) {
		name += " until " + until.In(s.in).Format("15:04")
	}
	return name
}

// axisUnitLetters is the length of a unit for which the axis of a chart has room.
const axisUnitLetters = 4

// Chart draws the units of each day. It is empty if there are none.
func (s energySeries) Chart() template.HTML {
	list := s.dayBars(chartDays, unitsOf)
	return bars(list, 120, "Delivered on each of the last 30 days, in "+s.Unit, func(n float64) string {
		label := phrase.Quantity(strconv.FormatFloat(n, 'f', -1, 64), s.Unit)
		if counted := s.Unit[strings.LastIndex(s.Unit, " ")+1:]; len(counted) > axisUnitLetters {
			return strings.TrimSuffix(label, " "+counted) // the figures above the chart name it
		}
		return label
	})
}

func unitsOf(p api.DeliveredPeriod) string { return p.Units }

// dayBars returns a bar for each of the last days, the oldest first.
func (s energySeries) dayBars(count int, value func(api.DeliveredPeriod) string) (list []bar) {
	for ago := count - 1; ago >= 0; ago-- {
		date, day := s.today.AddDate(0, 0, -ago), s.day(ago)
		b := bar{name: date.Format("2 Jan"), title: date.Format("2 January") + ": nothing", class: "s4", value: float(value(day))}
		if shown := s.figure(day); shown.Some {
			b.title = date.Format("2 January") + ": " + shown.Units + ", " + shown.Worth
		}
		if ago == 0 {
			b.class = "s1" // not over yet
		}
		list = append(list, b)
	}
	return list
}

// Prices draws the money of each day.
func (s energySeries) Prices() template.HTML {
	return bars(s.dayBars(chartDays, s.money), 70, "What it was worth on each of these days", s.frame.axis)
}

// axis writes minor units at the axis of a chart.
func (f frame) axis(minor float64) string {
	whole, _ := big.NewFloat(minor).Int(nil)
	return strings.TrimSuffix(f.money.Number(whole.String()), "."+strings.Repeat("0", int(f.money.Decimals)))
}

// sparks draws the last seven days of a meter without an axis. A day without units on which readings were rejected has an
// outline.
func (s energySeries) sparks(settled []api.MarketDay) template.HTML {
	list := s.dayBars(weekDays, unitsOf)
	top := highest(list)
	if top == 0 {
		return ""
	}
	var said []string
	for i := range list {
		day, words := s.day(weekDays-1-i), "nothing"
		switch {
		case list[i].value > 0:
			words, list[i].class = phrase.Quantity(day.Units, s.Unit), "s4"
		case slices.ContainsFunc(settled, func(d api.MarketDay) bool { return d.Day == day.Period && d.Rejected > 0 }):
			words, list[i] = "nothing counted", bar{class: "sx", value: top / 3}
		}
		said = append(said, words)
	}
	return sparks(list, 28, "The last 7 days: "+strings.Join(said, ", "))
}

// sparks draws small bars without an axis, for a cell of a table.
func sparks(list []bar, height float64, label string) template.HTML {
	top := highest(list)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="chart" role="img" aria-label="%s" height="%.0f">`, html.EscapeString(label), height)
	for i, r := range list {
		if r.value > 0 {
			y := r.value / top * (height - 2)
			fmt.Fprintf(&b, `<rect class="%s" x="%.1f%%" width="%.1f%%" y="%.1f" height="%.1f"/>`,
				r.class, (float64(i)+.1)/float64(len(list))*100, 80/float64(len(list)), height-1-y, y)
		}
	}
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers and escaped text
}
