package statement

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// agreements shows how much of each agreement is used at present.
func (d Data) agreements() table {
	t := table{Title: "Agreements now", Head: []string{"agreement", "ceiling", "used", "remaining", "waiting", "ends"}, Sums: []int{1, 2, 3, 4}}
	for _, a := range d.Agreements {
		row := []string{a.Name(), "none", d.Money.Number(a.Used), "-", d.Money.Number(a.Waiting), "never"}
		if a.Ceiling != "" {
			row[1], row[3] = d.Money.Number(a.Ceiling), d.Money.Number(a.Remaining)
		}
		if a.Ends != 0 && a.Ends%(24*time.Hour).Milliseconds() == 0 { // the last day, as people type it
			row[5] = time.UnixMilli(a.Ends - 1).UTC().Format(time.DateOnly)
		} else if a.Ends != 0 {
			row[5] = words.Time(a.Ends)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// cuts shows the units of a month that agreements have taken out of the settlements.
func (d Data) cuts() table {
	t := table{Title: "Cut by agreements", Head: []string{"meter", "outside the dates", "waiting above the ceiling", "lost in a rebase"}, Sums: []int{1, 2, 3}}
	for _, m := range d.Meters {
		row := []string{m.Meter}
		for _, units := range []string{m.Outside, m.Waiting, m.Lost} {
			if units == "" {
				row = append(row, "-")
			} else {
				row = append(row, units+" "+m.Unit+unit.Beside(unit.InKWh(units, m.Unit)))
			}
		}
		if m.Outside+m.Waiting+m.Lost != "" {
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

func (d Data) notices() table {
	t := table{Title: "Notices, which moved no money", Head: []string{"date", "event", "receipt", "details"}, Sums: []int{2}}
	for _, n := range d.Notices {
		t.Rows = append(t.Rows, []string{time.UnixMilli(n.At).UTC().Format(time.DateOnly), n.Event, fmt.Sprint(uint64(n.Leaf)), n.Text})
	}
	return t
}
