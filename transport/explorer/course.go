package explorer

import (
	"html/template"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// longestMark bounds the titles in the chart. A longer one is on the page of payments.
const longestMark = 40

// courseClasses are the colours of free, reserved, held and leaving money.
var courseClasses = []string{"s1", "s2", "s3", "s4"}

// course draws the treasury's money over time: only what is free, or all of it.
func (v *visit) course(f frame, height float64, all bool) template.HTML {
	past := read(v, api.GetTreasuryCourse, stale())
	if len(past.Moments) == 0 {
		return ""
	}
	first, last := past.Moments[0], past.Moments[len(past.Moments)-1]
	chart := areas{
		classes: courseClasses[:1], until: past.Now, height: height, width: 650, value: f.axis,
		label: "Free money of the treasury over " + phrase.Rounded(past.Now-first.At) + ": " + f.Amount(first.Free) + " at first, " + f.Amount(last.Free) + " now",
	}
	if all {
		chart.classes, chart.width = courseClasses, 1050
		chart.label += ". Above it: reserved, held and leaving money; the figures beside the chart are those of now"
	}
	paid := map[string]bool{} // the others are still here, or came back
	for _, m := range past.Moments {
		paid[m.Disbursement] = m.Step == api.MoneyPaid || m.Step == api.MoneyFinal
	}
	for _, m := range past.Moments {
		l := level{at: m.At, parts: []float64{float(m.Free), float(m.Reserved), float(m.Held), float(m.Leaving)}[:len(chart.classes)]}
		if m.Step == api.MoneyReserved && paid[m.Disbursement] {
			l.size, l.mark = float(m.Amount), "−"+f.short(m.Amount)
			if len(m.Title) <= longestMark {
				l.mark += " " + m.Title
			}
		}
		chart.levels = append(chart.levels, l)
	}
	return chart.draw()
}

// float converts minor units for a chart.
func float(minor string) float64 {
	n, ok := new(big.Float).SetString(minor)
	if !ok {
		return 0
	}
	out, _ := n.Float64()
	return out
}

// short writes an amount inside a chart, where whole amounts have no cents.
func (f frame) short(minor string) string { return f.axis(float(minor)) + " " + f.money.Symbol }
