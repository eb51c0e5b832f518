package explorer

import (
	"fmt"
	"html"
	"html/template"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// delivery is what a market or meter delivered in the last thirty days, in figures and as charts.
type delivery struct {
	Day           string // the last whole day, or today if there is none before
	Units, Worth  string
	Whole         *delivery // the thirty days, if there are several with deliveries
	Rejected      string    // how many readings earned nothing, or ""
	Chart, Prices template.HTML
}

// delivered describes the days of a market or meter. It returns nil if there are none.
func (f frame) delivered(days api.MarketDays) *delivery {
	if len(days.Days) == 0 {
		return nil
	}
	today := f.now.UTC()
	byDay, rejected := map[string]api.MarketDay{}, uint64(0)
	out := delivery{Day: "yesterday"}
	for _, d := range days.Days {
		byDay[d.Day] = d
		rejected += uint64(d.Rejected)
	}
	if rejected > 0 {
		out.Rejected = phrase.Count(rejected, "reading")
	}
	shown, known := byDay[today.AddDate(0, 0, -1).Format(time.DateOnly)]
	if !known {
		shown, out.Day = days.Days[len(days.Days)-1], "on "+days.Days[len(days.Days)-1].Day
		if shown.Day == today.Format(time.DateOnly) {
			out.Day = "today until now"
		}
	}
	out.Units, out.Worth = f.Measured(shown.Units, days.Unit), f.Amount(shown.Gross)
	if len(days.Days) < 2 {
		return &out // one bar says less than its figure
	}
	units, worth := sumOf(days.Days)
	out.Whole = &delivery{Units: f.Measured(units, days.Unit), Worth: f.Amount(worth)}
	out.Chart, out.Prices = f.dayCharts(days.Unit, byDay)
	return &out
}

// dayCharts draws the units and the money of each day.
func (f frame) dayCharts(unit string, byDay map[string]api.MarketDay) (units, prices template.HTML) {
	var delivered, worth []bar
	for i := chartDays - 1; i >= 0; i-- {
		day, class := f.now.UTC().AddDate(0, 0, -i), "s4"
		if i == 0 {
			class = "s1" // not over yet
		}
		d := byDay[day.Format(time.DateOnly)]
		title := day.Format("2 January") + ": nothing"
		if d.Day != "" {
			title = day.Format("2 January") + ": " + phrase.Quantity(d.Units, unit) + ", " + f.Amount(d.Gross)
		}
		delivered = append(delivered, bar{title: title, class: class, value: float(d.Units)})
		worth = append(worth, bar{name: day.Format("2 Jan"), title: title, class: class, value: float(d.Gross)})
	}
	units = bars(delivered, 120, "Delivered on each of the last 30 days, in "+unit, func(n float64) string {
		return phrase.Quantity(strconv.FormatFloat(n, 'f', -1, 64), unit)
	})
	return units, bars(worth, 70, "What it was worth on each of these days", f.axis)
}

// axis writes minor units at the axis of a chart.
func (f frame) axis(minor float64) string {
	whole, _ := big.NewFloat(minor).Int(nil)
	return strings.TrimSuffix(f.money.Number(whole.String()), "."+strings.Repeat("0", int(f.money.Decimals)))
}

// week draws the last seven days of a meter without an axis. A day on which all readings earned nothing has an
// outline.
func (f frame) week(days api.MarketDays) template.HTML {
	byDay, top := map[string]api.MarketDay{}, 0.0
	for _, d := range days.Days {
		byDay[d.Day] = d
		top = max(top, float(d.Units))
	}
	if top == 0 {
		return ""
	}
	var list []bar
	said := []string{}
	for i := 6; i >= 0; i-- {
		d := byDay[f.now.UTC().AddDate(0, 0, -i).Format(time.DateOnly)]
		day := bar{title: "nothing", class: "s4", value: float(d.Units)}
		switch {
		case day.value > 0:
			day.title = phrase.Quantity(d.Units, days.Unit)
		case d.Rejected > 0:
			day = bar{title: "nothing counted", class: "sx", value: top / 3}
		}
		said, list = append(said, day.title), append(list, day)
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
