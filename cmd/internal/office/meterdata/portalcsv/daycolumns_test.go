package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// TestGroupsOfDayColumns reads rows of days with two columns for each hour. The reader must never
// select one of them by itself.
func TestGroupsOfDayColumns(t *testing.T) {
	file := func(prefixes ...string) string {
		header, row := "Date", "2026-09-14"
		for i, prefix := range prefixes {
			for hour := range 24 {
				header += fmt.Sprintf(",%s%d", prefix, hour+1)
				row += fmt.Sprintf(",%g", 0.5*float64(i+1))
			}
		}
		return header + "\n" + row + "\n" + strings.Replace(row, "14", "15", 1) + "\n"
	}
	for _, c := range []struct {
		text, columns, want string
	}{
		{file("H"), "", "meter 24"},
		{file("Import ", "Export "), "", "meter 24; meter-export 48"},
		{file("H", "E"), "", "2 groups of columns have the intervals of a day: answer with --meter-columns 'H[0-9]*' or --meter-columns 'E[0-9]*'"},
		{file("H", "E"), "E[0-9]*", "meter 48"},
		{file("H", "Price "), "", "meter 24"},
	} {
		options := intervals.Options{TZ: time.UTC}
		if c.columns != "" {
			options.MeterColumns = []string{c.columns}
		}
		if got := outcomeOf(c.text, options); got != c.want {
			t.Errorf("%.60s with %q: got %s, want %s", c.text, c.columns, got, c.want)
		}
	}
}
