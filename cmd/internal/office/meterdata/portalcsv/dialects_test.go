package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// dialect is a random form of a file.
type dialect struct {
	separator, decimal, thousands string
	dates                         string // layout of package time
	unit                          string
	places                        int // of the values
}

func drawDialect(t *rapid.T) dialect {
	d := dialect{separator: ",", decimal: "."}
	if rapid.Bool().Draw(t, "semicolons") {
		d.separator, d.decimal = ";", ","
	}
	d.thousands = rapid.SampledFrom([]string{"", " ", map[string]string{".": ",", ",": "."}[d.decimal]}).Draw(t, "thousands")
	d.dates = rapid.SampledFrom([]string{"2006-01-02 15:04", "02.01.2006 15:04", "02/01/2006 15:04:05", "01/02/2006 3:04 PM", "2 Jan 2006 15:04"}).Draw(t, "dates")
	d.unit = rapid.SampledFrom([]string{"kWh", "Wh"}).Draw(t, "unit")
	if d.unit == "kWh" {
		d.places = 3
	}
	return d
}

// number writes a number of Wh.
func (d dialect) number(wh int) string {
	text := fmt.Sprintf("%0*d", d.places+1, max(wh, -wh))
	whole, fraction := text[:len(text)-d.places], text[len(text)-d.places:]
	groups := ""
	for ; len(whole) > 3 && d.thousands != ""; whole = whole[:len(whole)-3] {
		groups = d.thousands + whole[len(whole)-3:] + groups
	}
	text = whole + groups
	if fraction != "" {
		text += d.decimal + fraction
	}
	if wh < 0 {
		text = "-" + text
	}
	if strings.Contains(text, d.separator) {
		text = `"` + text + `"`
	}
	return text
}

// TestAnyDialect writes the same energy in random forms, as intervals, net values or readings of a
// register. The sum must always be right.
func TestAnyDialect(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d := drawDialect(t)
		kind := rapid.SampledFrom([]string{"interval", "net", "register"}).Draw(t, "kind")
		register := rapid.IntRange(1_000_000, 9_000_000).Draw(t, "register")
		at := time.Date(2026, 9, rapid.IntRange(13, 28).Draw(t, "day"), 0, 0, 0, 0, time.UTC)
		drawn, exported := 0, 0
		text := strings.Join([]string{"Meter ID", "Time", "Energy (" + d.unit + ")"}, d.separator) + "\n"
		for hour := range 24 {
			wh := rapid.IntRange(50, 3000).Draw(t, "wh")
			value := wh
			switch {
			case kind == "register":
				value = register
				register += wh
				if hour == 23 {
					wh = 0 // The last reading ends the last interval.
				}
			case kind == "net" && hour > 8 && hour < 16:
				value, exported, wh = -wh, exported+wh, 0
			}
			drawn += wh
			text += strings.Join([]string{"M1", at.Add(time.Duration(hour) * time.Hour).Format(d.dates), d.number(value)}, d.separator) + "\n"
		}
		file, err := readFile(text, intervals.Options{TZ: time.UTC})
		if err != nil || file.Summary.Skipped > 0 {
			t.Fatalf("%v %v\n%s", err, file.Summary.Errors, text)
		}
		want := map[string]int{"M1": drawn, "M1-export": exported}
		for _, m := range file.Summary.Meters {
			if m.Total != uint64(want[m.Name]) {
				t.Fatalf("%s has %d Wh, want %d\n%s", m.Name, m.Total, want[m.Name], text)
			}
			delete(want, m.Name)
		}
		if len(want) > 1 || want["M1-export"] > 0 {
			t.Fatalf("no meter for %v\n%s", want, text)
		}
	})
}
