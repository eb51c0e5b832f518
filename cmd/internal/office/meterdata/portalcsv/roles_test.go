package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// patterned returns a file with a row for each of n hours. In the pattern, T is the time, V a value of 0.5 or 0.3, and R a
// register that rises by 0.02.
func patterned(header, pattern string, n int) string {
	return header + "\n" + rows(n, "2026-11-17 00:00", time.Hour, func(i int, at time.Time) string {
		return strings.NewReplacer("T", at.Format("2006-01-02 15:04"), "V", []string{"0.5", "0.3"}[i%2], "R", fmt.Sprintf("%.2f", 0.31+0.02*float64(i))).Replace(pattern)
	})
}

// sideBySide has two days by the hour and by the day, each with 19.2 kWh.
func sideBySide(header string, daysLeft bool) string {
	return header + "\n" + rows(48, "2026-11-17 00:00", time.Hour, func(i int, at time.Time) string {
		hours, days := "a1;"+at.Format("2006-01-02 15:04;")+[]string{"0.5", "0.3"}[i%2], ";;"
		if i < 2 {
			days = fmt.Sprintf("b2;2026-11-%d;9.6", 17+i)
		}
		if daysLeft {
			hours, days = days, hours
		}
		return hours + ";" + days
	})
}

func TestEveryColumnCounts(t *testing.T) {
	const twice = "Meter;Time;kWh;Meter;Time;kWh"
	quarters := "time,Usage,Units,Interval,Usage,Units,Interval\n" + rows(8, "2026-11-17 00:00", 15*time.Minute, func(i int, at time.Time) string {
		return at.Format("2006-01-02 15:04,") + []string{"1.0,kwh,60min", "-,-,-"}[min(i%4, 1)] + []string{",200,wh,15min", ",300,wh,15min"}[i%2]
	})
	for _, c := range []struct {
		name, text string
		options    intervals.Options
		want       string
	}{
		{"a register that stands still", patterned("time,Import kWh,Export kWh", "T,12.406,R", 8), intervals.Options{}, "never change: they may be energy of intervals, or the readings of a register"},
		{"the same with the answer", patterned("time,Import kWh,Export kWh", "T,12.406,R", 8), intervals.Options{Values: intervals.RegisterValue}, "Export kWh 0.14; Import kWh 0"},
		{"a low one beside intervals", patterned("time,Import kWh,Export kWh", "T,V,1.37", 8), intervals.Options{}, `"Export kWh" never change`},
		{"a lamp beside a house", patterned("time,House 1 (kWh),House 2 (kWh)", "T,V,0.04", 8), intervals.Options{}, "House 1 3.2; House 2 0.32"},
		{"steady use beside its register", patterned("time,Usage kWh,Meterstand kWh", "T,0.02,R", 8), intervals.Options{}, "Usage kWh 0.16"},
		{"such a register alone", patterned("time,Export kWh", "T,312.5", 24), intervals.Options{}, "--values interval or --values register"},
		{"one that moves once", strings.Replace(patterned("time,Export kWh", "T,1.5", 24), "1.5", "1.0", 12), intervals.Options{}, "--values interval or --values register"},
		{"a small steady load", patterned("time,Usage kWh", "T,0.5", 24), intervals.Options{}, "Usage kWh 12"},
		{"the factor of a transformer", patterned("Zeit,Zählerstand (kWh),Wandlerfaktor", "T,R,40", 8), intervals.Options{}, `"Wandlerfaktor" has a factor such as 40`},
		{"the factor 1", patterned("time,kWh,Multiplier", "T,V,1", 4), intervals.Options{}, "kWh 1.6"},
		{"nothing fed in", patterned("time,Import kWh,Export kWh", "T,V,0", 4), intervals.Options{}, "Export kWh 0; Import kWh 1.6"},

		{"two tables", sideBySide(twice, false), intervals.Options{}, "beside each other, and one import reads one of them: answer with --value-column kWh or --value-column 'kWh 2'"},
		{"the left one", sideBySide(twice, false), intervals.Options{ValueColumn: "kWh"}, "a1 19.2"},
		{"the right one", sideBySide(twice, false), intervals.Options{ValueColumn: "kWh 2", Values: intervals.IntervalEnergy}, "b2 19.2"},
		{"the longer one on the right", sideBySide(twice, true), intervals.Options{ValueColumn: "kWh 2"}, "a1 19.2"},
		{"both", sideBySide(twice, true), intervals.Options{MeterColumns: []string{"kWh*"}}, "one import reads one of them"},
		{"tables with other titles", sideBySide("Meter;Hour;Usage (kWh);Device;Day;Daily usage (kWh)", false), intervals.Options{}, "one import reads one of them"},
		{"the same times again", patterned("time,Import kWh,time,Export kWh", "T,V,T,V", 4), intervals.Options{}, "Export kWh 1.6; Import kWh 1.6"},
		{"the same table again", patterned("time,kWh,,time,kWh", "T,V,,T,V", 4), intervals.Options{}, "answer with --value-column kWh or --value-column 'kWh 2'"},
		{"the same energy in Wh", patterned("time,kWh,Wh", "T,V,V00e3", 4), intervals.Options{}, "Wh 1.6"},
		{"a table for each meter", "Meter: A1\n" + patterned("Start,Energy (kWh)", "T,V", 2) + "Meter: B2\nStart,Energy (kWh)\n2026-11-18 00:00,2\n2026-11-18 01:00,1\n", intervals.Options{}, "Meter: A1 0.8; Meter: B2 3"},
		{"the time of a change", patterned("time,kWh,updated,cost", "T,V,2026-12-01 08:00,V", 4), intervals.Options{}, "kWh 1.6"},

		{"hours and quarters", quarters, intervals.Options{}, "Usage 2 2"},
		{"the quarters with their unit", quarters, intervals.Options{ValueColumn: "Usage 2"}, "Usage 2 2"},
		{"units before their values", patterned("time,Unit,Import,Unit,Export", "T,kWh,V,Wh,V", 4), intervals.Options{}, "Export 0.0016; Import 1.6"},
		{"cubic metres", patterned("time,Usage,Unit", "T,V,m3", 4), intervals.Options{}, "no energy in the file: Usage: a volume"},
		{"cubic metres under any title", patterned("time,Usage,x", "T,V,m³", 4), intervals.Options{}, "a volume"},
		{"therms", patterned("time,UOM,Usage", "T,therms,V", 4), intervals.Options{}, "gas or heat"},
		{"an unknown unit", patterned("time,Usage,Unit", "T,V,barrels", 4), intervals.Options{}, `the column "Unit" has no known unit`},
		{"a flat", patterned("time,Usage,Unit", "T,V,flat-1", 4), intervals.Options{MeterColumn: "Unit"}, "flat-1 1.6"},
		{"the unit of the cost", patterned("time,Usage,Cost,Unit", "T,V,V,USD", 4), intervals.Options{}, "Usage 1.6"},
		{"the unit of the temperature", patterned("time,Usage (kWh),Temperature,Unit", "T,V,V,°C", 4), intervals.Options{}, "Usage 1.6"},
		{"gas in every row", patterned("time,Type,Usage", "T,Natural gas,V", 4), intervals.Options{}, "no energy in the file: Natural gas: gas"},
		{"the status W", patterned("Zeit,Einspeisung (kWh),Status", "T,V,W", 4), intervals.Options{}, "Einspeisung 1.6"},
		{"another unit in a column", patterned("time,Usage (kWh),Unit", "T,V,Wh", 4), intervals.Options{}, `names another unit than "Wh"`},
		{"another unit in the cells", patterned("time,Usage (kWh)", "T,V Wh", 4), intervals.Options{}, `names another unit than "wh"`},
		{"that with its answer", patterned("time,Usage (kWh)", "T,V Wh", 4), intervals.Options{Unit: intervals.Wh}, "Usage 0.0016"},
		{"days as numbers", "Start,kWh\n46343,0.5\n46343.0416666667,0.25\n", intervals.Options{}, "kWh 0.75"},
		{"phase A", patterned("time,Active energy Wh (A),Current (A)", "T,V,V", 4), intervals.Options{}, "Active energy Wh 0.0016"},
		{"many meters", patterned("time,m999 (kWh),m1000 (kWh)", "T,V,V", 4), intervals.Options{}, "m1000 1.6; m999 1.6"},
		{"dates as headings", "Date;W\n18/11/2026;\n00:00:00;435\n23:30:00;341\n23:00:00;721\n22:30:00;254\n", intervals.Options{}, "a date has a row of its own"},
	} {
		c.options.TZ = time.UTC
		if got := outcomeOf(c.text, c.options); !strings.Contains(got, c.want) || strings.Contains(got, "not used") {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRoles(t *testing.T) {
	file, err := readFile(patterned("meter,time,Usage,Unit,Status,Cost,Note,Empty", "a,T,V,kWh,ok,V,hello,", 4), intervals.Options{TZ: time.UTC})
	want := "[{meter meter} {time time} {Usage energy} {Unit unit} {Status quality} {Cost ignored} {Note ignored}]"
	if got := fmt.Sprint(file.Summary.Columns); got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestRowsThatAreLeftOutHaveTheirEnergy(t *testing.T) {
	file, err := readFile(patterned("time,a (Wh),b (Wh)", "T,V,V", 4)+"2026-11-31 00:00,400,100\n2026-11-17 01:00,700,\n2026-11-17 04:00,1,1\n", intervals.Options{TZ: time.UTC})
	if got := file.Summary.Errors; err != nil || len(got) != 2 || got[0].Energy != "0.5 kWh" || got[1].Energy != "0.7 kWh" {
		t.Errorf("got %#v, %v", got, err)
	}
}
