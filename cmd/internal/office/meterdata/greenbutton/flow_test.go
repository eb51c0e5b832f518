package greenbutton

import (
	"fmt"
	"strings"
	"testing"
)

// TestDirections reads the ways in which utilities write the direction of energy, and readings
// that are no electricity.
func TestDirections(t *testing.T) {
	forward, reverse, net := wh, replaced(wh, "Direction>1<", "Direction>19<"), replaced(wh, "Direction>1<", "Direction>4<")
	unknown := replaced(wh, "Direction>1<", "Direction>0<")
	// reading returns a MeterReading with its type and values.
	reading := func(id, fields string, values ...string) string {
		var list []string
		for i, v := range values {
			list = append(list, valued(i, v, ""))
		}
		return metered(id, id) + typed(id, fields) + blocked(id, list...)
	}
	for name, c := range map[string]struct {
		entries []string
		meters  string
		ignored string // part of the reason
		skipped int
	}{
		"reverse flow with a sign":            {[]string{reading("1", forward, "9600", "8100"), reading("3", reverse, "-11000", "-0", "-29520")}, "m-01-1-import 17.7; m-01-3-export 40.52", "", 0},
		"reverse flow without":                {[]string{reading("3", reverse, "11000", "0", "29520")}, "m-01-3-export 40.52", "", 0},
		"reverse flow with a wrong sign":      {[]string{reading("3", reverse, "-11000", "7", "-29520")}, "m-01-3-export 40.52", "", 1},
		"reverse flow with a correction":      {[]string{reading("3", reverse, "11000", "-7", "29520")}, "m-01-3-export 40.52", "", 1},
		"net values":                          {[]string{reading("1", net, "500", "-200", "0", "-50")}, "m-01-1-export 0.25; m-01-1-import 0.5", "", 0},
		"net values of a home without plant":  {[]string{reading("1", net, "500", "200")}, "m-01-1-import 0.7", "", 0},
		"net values beside both directions":   {[]string{reading("1", net, "500", "-200"), reading("2", forward, "600", "0"), reading("3", reverse, "100", "200")}, "m-01-2-import 0.6; m-01-3-export 0.3", "difference of other readings, such as 01/3/export", 0},
		"forward flow with a sign":            {[]string{reading("1", forward, "500", "-200", "", "-50")}, "m-01-1-export 0.25; m-01-1-import 0.5", "", 0},
		"the same energy in reverse flow":     {[]string{reading("1", forward, "500", "-200"), reading("3", reverse, "0", "200")}, "m-01-1-import 0.5; m-01-3-export 0.2", "", 1},
		"an unknown direction with a sign":    {[]string{reading("1", unknown, "500", "-200")}, "m-01-1 0.5; m-01-1-export 0.2", "", 0},
		"registers beside intervals":          {[]string{reading("1", forward, "500"), reading("2", replaced(forward, "Behaviour>4<", "Behaviour>3<"), "12")}, "m-01-1-import 0.5", "accumulationBehaviour 3", 0},
		"registers alone":                     {[]string{reading("1", reverse, "500"), reading("2", replaced(forward, "Behaviour>4<", "Behaviour>3<"), "12")}, "m-01-1-export 0.5", "", 1},
		"no links":                            {[]string{unlinked(forward, valued(0, "250", "")), unlinked(reverse, valued(0, "400", "")), unlinked(forward, valued(1, "1", ""))}, "energy-export 0.4; energy-import 0.251", "", 0},
		"money":                               {[]string{reading("1", forward, "500"), reading("2", forward+"<kind>3</kind>", "12")}, "m-01-1-import 0.5", "kind 3 (currency)", 0},
		"gas in watt-hours":                   {[]string{reading("1", forward, "500"), reading("2", forward+"<commodity>7</commodity>", "12")}, "m-01-1-import 0.5", "natural gas", 0},
		"gas in therms":                       {[]string{reading("1", forward+"<kind>12</kind><commodity>1</commodity>", "500"), reading("2", replaced(forward, ">72<", ">169<"), "12")}, "m-01-1-import 0.5", "uom 169 (therm)", 0},
		"a usage point of water":              {[]string{reading("1", forward, "500"), replaced(reading("2", forward, "12"), "UsagePoint/01", "UsagePoint/02"), entry("<UsagePoint><ServiceCategory><kind>2</kind></ServiceCategory></UsagePoint>", "/espi/RetailCustomer/9/UsagePoint/02", "")}, "m-01-1-import 0.5", "service 2 (water)", 0},
		"two usage points and two multiplers": {[]string{reading("1", replaced(forward, "Multiplier>0<", "Multiplier>3<"), "5"), replaced(reading("1", replaced(forward, "Multiplier>0<", "Multiplier>-3<"), "5000"), "UsagePoint/01", "UsagePoint/02", "ReadingType/1", "ReadingType/2")}, "m-01-1-import 5; m-02-1-import 0.005", "", 0},
	} {
		file, err := read(feedOf(c.entries...), false)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var meters []string
		for _, m := range file.Summary.Meters {
			meters = append(meters, m.ID+" "+m.KWh)
		}
		if got := strings.Join(meters, "; "); got != c.meters || file.Summary.Skipped != c.skipped {
			t.Errorf("%s: got %s and %d skipped, want %s and %d: %v", name, got, file.Summary.Skipped, c.meters, c.skipped, file.Summary.Errors)
		}
		if ignored := fmt.Sprint(file.Summary.Ignored); !strings.Contains(ignored, c.ignored) || (c.ignored == "") != (len(file.Summary.Ignored) == 0) {
			t.Errorf("%s: ignored %s, want %q", name, ignored, c.ignored)
		}
	}
}

// unlinked returns a ReadingType and a block without any link between them.
func unlinked(fields, reading string) string {
	return "<entry><content><ReadingType>" + fields + "</ReadingType></content></entry><entry><content><IntervalBlock>" + reading + "</IntervalBlock></content></entry>"
}

// TestSummaries reads the same energy in quarter hours and in hours. The hours begin earlier.
func TestSummaries(t *testing.T) {
	hour := func(at int, value string) string {
		return strings.Replace(valued(4*at, value, ""), ">900<", ">3600<", 1)
	}
	quarters := []string{valued(4, "10", ""), valued(5, "20", ""), valued(6, "30", ""), valued(7, "40", ""), valued(8, "5", "")}
	hours := replaced(wh, "Multiplier>0<", "Multiplier>1<") // 10 Wh
	for _, c := range []struct {
		hours []string
		want  string // kWh of each meter
	}{
		{[]string{hour(0, "7"), hour(1, "10"), hour(3, "8")}, "0.255"}, // 0.07 + 0.105 + 0.08
		{[]string{hour(0, "7"), hour(1, "30")}, "0.105 0.37"},          // another quantity
		{[]string{hour(3, "7"), hour(4, "3")}, "0.105 0.1"},            // at another time
	} {
		file, err := read(feedOf(metered("2", "2"), typed("2", hours), blocked("2", c.hours...), metered("1", "1"), typed("1", wh), blocked("1", quarters...)), true)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range file.Summary.Meters {
			got = append(got, m.KWh)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("got %s, want %s: %+v", got, c.want, file.Summary)
		}
	}
}
