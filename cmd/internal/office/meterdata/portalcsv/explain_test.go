package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// metered returns n hours of one meter, which uses 0.125, 0.43 and 0.245 kWh in turn: 6.4 kWh a day. The pattern has the
// start <, the end >, and in braces the use, its counter, the prepaid credit and sums that follow from it.
func metered(header, pattern string, n int) string {
	kWh := func(wh int) string { return fmt.Sprintf("%.3f", float64(wh)/1000) }
	total, today := 0, 0
	return header + "\n" + rows(n, "2026-11-17 00:00", time.Hour, func(i int, at time.Time) string {
		use := []int{125, 430, 245}[i%3]
		if at.Hour() == 0 {
			today = 0
		}
		total += use
		today += use
		once := func(hour, wh int) string {
			if at.Hour() != hour {
				return ""
			}
			return kWh(wh)
		}
		bought := 0
		if i > 0 && i%20 == 0 {
			bought = 10_000
		}
		return strings.NewReplacer(
			"{bought}", kWh(bought), "{third}", kWh([]int{510, 63, 273}[i%3]),
			"<", at.Format(time.RFC3339), ">", at.Add(time.Hour).Format(time.RFC3339), "{use}", kWh(use), "{Wh}", fmt.Sprint(use),
			"{opening}", kWh(731_040+total-use), "{counter}", kWh(731_040+total), "{whole}", fmt.Sprint((731_040+total)/1000),
			"{evening}", once(23, 731_040+total), "{morning}", once(0, 731_040+total-today+6400), "{today}", kWh(today),
			"{day}", once(0, 6400), "{days}", kWh(6400), "{credit}", kWh(9_000-total+i/20*10_000), "{money}", kWh(900_000-55*total),
			"{high}", kWh(20_000_000+total), "{higher}", kWh(20_000_000+3*total), "{twice}", kWh(2*total),
			"{price}", kWh(31*use), "{other}", kWh(100+i*i*37%410), "{gas}", kWh(52_000+i*i*90), "{sum}", kWh(use+100+i*i*37%410),
		).Replace(pattern)
	})
}

func TestExplainedColumns(t *testing.T) {
	for pattern, reason := range map[string]string{
		"{counter}": "a counter of", "{whole}": "a counter of", "{evening}": "a counter of", "{morning}": "a counter of", "{today}": "a counter of",
		"{day}": "over a longer period", "{days}": "over a longer period", "{credit}": "a balance that falls",
	} {
		for _, header := range []string{"time,Usage (kWh),Ziada (kWh)", "time,Kiasi,Ziada"} {
			file, err := readFile(metered(header, "<,{use},"+pattern, 120), intervals.Options{})
			s := file.Summary
			if err != nil || len(s.Meters) != 1 || s.Meters[0].KWh != "32" || len(s.Ignored) != 1 || !strings.Contains(s.Ignored[0].Reason, reason) {
				t.Errorf("%s with %s: %v, meters %+v, left out %+v; want 32 kWh, and %s", header, pattern, err, s.Meters, s.Ignored, reason)
			}
		}
	}
}

func TestFurtherColumns(t *testing.T) {
	for _, c := range []struct {
		name, header, pattern string
		rows                  int
		want                  string
	}{
		{"a prepaid meter", "ts,meterId,usedKwh,readingKwh,balanceKwh", "<,m7,{use},{counter},{credit}", 3, "m7 0.8"},
		{"a counter and the credit", "Data Time,Meter No,Import (kWh),Remaining (kWh)", "<,m7,{counter},{credit}", 7, "m7 1.6"},
		{"credit in money", "time,meter_serial,usage,account_balance", "<,m7,{use},{money}", 6, "m7 1.6"},
		{"both readings and the use", "time,Previous Reading,Current Reading,Consumption", "<,{opening},{counter},{use}", 3, "Consumption 0.8"},
		{"both readings", "time,Previous Reading,Current Reading", "<,{opening},{counter}", 3, "Current Reading 0.8"},
		{"both readings below unknown titles", "time,Awali,Mwisho", "<,{opening},{counter}", 9, "--value-column Mwisho --opening-column Awali"},
		{"a copy that rises", "time,Today,Kiasi", "<,{other},{other}", 2, "--values interval or --values register"},
		{"a sheet of meters", "time,Amina,Baraka,Chiku", "<,{use},{other},{third}", 3, "Amina 0.8; Baraka 0.485; Chiku 0.846"},
		{"two numbered meters", "time,House 1,House 2", "<,{use},{other}", 3, "House 1 0.8; House 2 0.485"},
		{"whole intervals under an unknown title", "time,Kiasi,Register,unit", "<,{Wh},{counter}e3,Wh", 6, "Kiasi 1.6"},
		{"and beside an end reading", "time,Kiasi,End reading,unit", "<,{Wh},{counter}e3,Wh", 6, "Kiasi 1.6"},
		{"a code beside a register", "time,Msimbo,Register,unit", "<,{Wh}7,{counter},kWh", 6, "Register 1.475"},
		{"a bare counter beside an unknown column", "time,Ada,Counter,unit", "<,{other},{counter},kWh", 6, "--value-column Counter"},
		{"two named meters", "time,barn,roof", "<,{use},{other}", 3, "barn 0.8; roof 0.485"},
		{"an unknown title beside energy", "time,Energy (kWh),Gesi (kWh)", "<,{use},{other}", 24, "answer with"},
		{"a check meter", "time,Main (kWh),Kontrol (kWh),Pampu (kWh)", "<,{use},{use}9,{other}", 24, "--ignore-column"},
		{"a part", "time,Consumption (kWh),of which solar (kWh)", "<,{sum},{other}", 3, "Consumption 1.285"},
		{"a total by its OBIS number", "time,1.8.0 (kWh),1.8.1 (kWh),1.8.2 (kWh)", "<,{sum},{use},{other}", 3, "1.8.1 0.8; 1.8.2 0.485"},
		{"one with a missing part", "time,1.8.0 (kWh),1.8.1 (kWh)", "<,{sum},{use}", 3, "may be a part"},
		{"one of registers", "time,Index 1.8.0,Index 1.8.1,Index 1.8.2", "<,1{counter},{counter},1000", 4, "Index 1.8.1 0.8; Index 1.8.2 0"},
		{"a numbered sum", "time,k1,k2,k3", "<,{use},{other},{sum}", 9, "may be the sum"},
		{"a total register", "time,Total (kWh),T1 (kWh),T2 (kWh)", "<,{higher},{high},{twice}", 9, "T1 2.275; T2 4.55"},
		{"a total register that counts more than its part", "time,Total (kWh),T1 (kWh)", "<,{higher},{high}", 9, "--value-column 'Total (kWh)'"},
		{"rows of a total", "time,meter,kWh", "<,a,{use}\n<,b,{other}\n<,Total,{sum}", 3, "a 0.8; b 0.485"},
		{"rows of an unknown total", "time,meter,kWh", "<,a,{use}\n<,b,{other}\n<,Yote,{sum}", 3, "--meter a --meter b"},
		{"rows of a still register", "time,meter,kWh", "<,a,{use}\n<,b,41.207", 9, `meter "b" never fall`},
		{"rows of quantities", "time,meter,Quantity,Value", "<,a,Energy,{use}\n<,a,Credit left,{credit}", 3, "answer with --type-column Quantity"},
		{"top-ups and the balance", "meter,time,kWh purchased,kWh consumed,kWh balance", "m7,<,{bought},{use},{credit}", 24, "m7 6.4"},
		{"top-ups and the credit", "meter,time,Energy (kWh),Energy purchased (kWh),Credit (kWh)", "m7,<,{use},{bought},{credit}", 24, "m7 6.4"},
		{"top-ups alone", "time,Used (kWh),Purchased (kWh)", "<,{use},{bought}", 24, "may be a part"},
		{"top-ups beside production", "time,Used (kWh),Purchased (kWh),Solar (kWh)", "<,{use},{bought},{other}", 24, "may be a part"},
		{"a Russian unit", "time,\"Энергия, Вт·ч\"", "<,{Wh}", 3, "Энергия, Вт·ч 0.8"},
		{"an unknown unit", "time,Ενέργεια (βατώρες)", "<,{use}", 3, "--unit kwh or --unit wh"},
		{"one with their sum", "time,Amina,Baraka,Jumla", "<,{use},{other},{sum}", 3, "Amina 0.8; Baraka 0.485"},
		{"one with a flat load", "time,Amina,Baraka,Flat", "<,{use},{other},0.12", 3, "Amina 0.8; Baraka 0.485; Flat 0.36"},
		{"a counter of something else", "time,Kiasi,Gesi", "<,{use},{gas}", 24, `"Gesi" may be a counter or a balance beside "Kiasi"`},
		{"a price", "time,Kiasi,Bei", "<,{use},{price}", 24, "may be a multiple of"},
		{"a voltage", "time,Kiasi,Volteji", "<,{use},23{use}", 24, `"Volteji" may be a counter or a balance`},
		{"another unit", "time,Kiasi,Ziada", "<,{use},{other}e3", 24, `"Ziada" has values of another size`},
		{"an unknown column beside a meter", "time,meter,Kiasi,Ziada", "<,m7,{use},{other}", 24, "has an unknown meaning"},
		{"the use, the counter and the credit in rows", "time,meter,type,kWh", "<,m7,Usage,{use}\n<,m7,Kipimo,{counter}\n<,m7,Salio,{credit}", 6, "m7/Usage 1.6"},
		{"rows of another counter", "time,meter,type,kWh", "<,m7,Usage,{use}\n<,m7,Gesi,{gas}", 6, "--meter m7/Usage or --meter m7/Gesi"},
		{"the end before the start", "period_end,power_avg,serial,period_start,site,kilowatt_hours", ">,{Wh},m7,<,s1,{use}", 3, "m7 0.8"},
		{"a site with several meters", "time,site_id,meter_serial,kWh", "<,s1,a,{use}\n<,s1,b,{other}", 3, "a 0.8; b 0.485"},
	} {
		got := outcomeOf(metered(c.header, c.pattern, c.rows), intervals.Options{})
		if isAsked := strings.Contains(got, "answer with") && strings.Contains(got, c.want); got != c.want && !isAsked {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAnOutageDoesNotProveIntervals(t *testing.T) {
	for _, mark := range []string{"0.000", "-1.000"} {
		text := "start,end,Kiasi (kWh)\n" + rows(4, "2026-11-17 00:00", time.Hour, func(i int, at time.Time) string {
			reading := []string{"43.800", mark, "44.679", "45.065"}[i]
			return at.Format(time.RFC3339) + "," + at.Add(time.Hour).Format(time.RFC3339) + "," + reading
		})
		if got := outcomeOf(text, intervals.Options{}); !strings.Contains(got, "--values interval or --values register") {
			t.Errorf("with %s: got %s, want a question", mark, got)
		}
	}
}

func TestEndsBelowUnknownTitles(t *testing.T) {
	for _, pattern := range []string{"<,{use},>,{other}", ">,{use},<,{other}"} {
		file, err := readFile(metered("Saa,Import kWh,Muda,Export kWh", pattern, 3), intervals.Options{})
		from := time.UnixMilli(file.Summary.From).UTC()
		if err != nil || len(file.Series) != 2 || from.Hour() != 0 {
			t.Errorf("%s: %v, %d meters from %v, want two from midnight", pattern, err, len(file.Series), from)
		}
	}
}

func TestEndsAsUnixNumbers(t *testing.T) {
	text := "Muda,Saa,Kiasi\n1794877200,1794873600,0.4\n1794880800,1794877200,0.2\n1794884400,1794880800,0.7\n"
	file, err := readFile(text, intervals.Options{})
	if s := file.Summary; err != nil || len(s.Meters) != 1 || s.Meters[0].KWh != "1.3" || s.From != 1794873600_000 {
		t.Errorf("%v, meters %+v; want 1.3 kWh from the earlier times", err, s.Meters)
	}
}

func TestChanceFitAsksNothing(t *testing.T) {
	text := "time,Shule (kWh),Zahanati (kWh),Kinu (kWh)\n2026-11-17T00:00Z,0.31,0.2,1.7\n2026-11-17T01:00Z,0.18,0.13,0.6\n2026-11-17T02:00Z,0.42,0.37,3.9\n"
	if got, want := outcomeOf(text, intervals.Options{}), "Kinu 6.2; Shule 0.91; Zahanati 0.7"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReasonOfColumnWithoutUnit(t *testing.T) {
	file, err := readFile(metered("time,kilowatt_hours,energy", "<,{use},{counter}", 3), intervals.Options{})
	if left := file.Summary.Ignored; err != nil || len(left) != 1 || !strings.Contains(left[0].Reason, "names no unit") {
		t.Errorf("%v, left out %+v; want the missing unit as the reason", err, left)
	}
}

// TestFlagsOfColumns gives each role to a column that the reader would not recognize.
func TestFlagsOfColumns(t *testing.T) {
	for _, c := range []struct{ text, flags, want string }{
		{metered("a,b,c", "<,{opening},{counter}", 3), "value-column=3 opening-column=2", "c 0.8"},
		{metered("a,b,c", "<,{use},{gas}", 3), "ignore-column=c", "b 0.8"},
		{metered("a,b,c,d", "<,{use},{other},{gas}", 3), "meter-columns=2,3", "b 0.8; c 0.485"},
		{metered("a,b,c,d", "<,kWh,{Wh},Wh", 3), "unit-column=b values=interval", "c 800"},
		{metered("a,b,c", "<,x,{use}\n<,y,{other}", 3), "type-column=b", "x 0.8; y 0.485"},
		{"a,b,c\n2026-11-17 00:00,2026-11-17 02:00,500\n", "tz=UTC end-column=b unit=w", "c 1"},
		{"a,b,c\n2026-11-17,1,0.7\n2026-11-17,2,0.4\n", "tz=UTC clock-column=b", "c 1.1"},
		{"time,Meterstand,Export\n2026-11-17T00:00Z,500,0.21\n2026-11-17T01:00Z,500,0.24\n", "values=register", "Export 0.03; Meterstand 0"},
		{metered("a,kWh", "<,{Wh}%", 3), "unit=kwh", `the column "kWh" has percentages: if they are energy, format its cells as numbers`},
		{metered("a,b", "<,{use}", 3), "ignore-column=9", `no ignored column "9" in the header ["a" "b"]`},
	} {
		var o intervals.Options
		for flag := range strings.FieldsSeq(c.flags) {
			name, value, _ := strings.Cut(flag, "=")
			if err := o.Set(name, value); err != nil {
				t.Fatal(err)
			}
		}
		if got := outcomeOf(c.text, o); got != c.want {
			t.Errorf("%s: got %s, want %s", c.flags, got, c.want)
		}
	}
}
