package dsmr

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

func read(text string, strict bool) (intervals.File, error) {
	b, err := intervals.NewBuilder(intervals.Options{Strict: strict})
	if err != nil {
		return intervals.File{}, err
	}
	l := NewLog(b)
	if err := errors.Join(l.Read("", strings.NewReader(text)), l.Finish()); err != nil {
		return intervals.File{}, err
	}
	return b.Build()
}

// telegramOf returns a telegram without a CRC.
func telegramOf(at string, objects ...string) string {
	return "/KFM5KAIFA-METER\n\n1-3:0.2.8(42)\n0-0:1.0.0(" + at + ")\n0-0:96.1.1(4B3033)\n" + strings.Join(objects, "\n") + "\n!\n"
}

// registers returns the lines of a Dutch meter.
func registers(drawn1, drawn2, fed1, fed2 string) string {
	return "1-0:1.8.1(" + drawn1 + "*kWh)\n1-0:1.8.2(" + drawn2 + "*kWh)\n1-0:2.8.1(" + fed1 + "*kWh)\n1-0:2.8.2(" + fed2 + "*kWh)"
}

func TestRead(t *testing.T) {
	first := telegramOf("260901120000S", registers("001581.123", "001435.706", "000010.000", "000020.000"))
	for _, c := range []struct {
		name, text string
		meters     string // name, values, kWh
		errors     string // how they begin
		ignored    string
	}{
		{
			name: "two tariffs and both directions",
			text: first + telegramOf("260901130000S", registers("001581.223", "001435.906", "000010.000", "000021.500")) +
				telegramOf("260901140000S", registers("001582.000", "001436.000", "000010.001", "000021.500")),
			meters: "K03/export 2 1.501; K03/import 2 1.171",
		},
		{
			name:   "nothing is fed in, and telegrams in another order",
			text:   telegramOf("260901130000S", registers("2", "0", "0", "0")) + telegramOf("260901120000S", registers("1", "0", "0", "0")),
			meters: "K03/import 1 1",
		},
		{
			name: "totals, with and without tariffs",
			text: telegramOf("260101120000W", "1-0:1.8.0(00003668.743*kWh)", "1-0:1.8.1(00001737.629*kWh)", "1-0:1.8.2(00001931.114*kWh)", "1-0:2.8.0(1000*Wh)") +
				telegramOf("260101130000W", "1-0:1.8.0(00003669.743*kWh)", "1-0:1.8.1(00001738.629*kWh)", "1-0:1.8.2(00001931.114*kWh)", "1-0:2.8.0(1250*Wh)"),
			meters: "K03/export 1 0.25; K03/import 1 1",
		},
		{
			name: "gas, heat and another electricity meter",
			text: telegramOf("260901120000S", registers("1", "0", "0", "0"), "0-1:24.2.1(260901120000S)(00981.443*m3)", "0-2:24.2.1(260901120000S)(12.785*GJ)") +
				telegramOf("260901130000S", registers("2", "0", "0", "0"), "0-1:24.3.0(161107190000)(00)(60)(1)(0-1:24.2.1)(m3)\n(00001.001)", "0-4:24.2.1(260901120000S)(000.001*kWh)"),
			meters:  "K03/import 1 1",
			ignored: "gas or water meter on channel 1 2, heat meter on channel 2 1, electricity meter on channel 4 1",
		},
		{
			name: "a log that begins and ends within a telegram",
			text: "1-0:1.8.2(001435.706*kWh)\n!1234\n" + telegramOf("260901120000S", registers("1", "0", "0", "0")) + "/KFM5\n1-0:1.8.1(7*kWh)\n" +
				telegramOf("260901130000S", registers("2", "0", "0", "0")) + "/KFM5\n0-0:1.0.0(26",
			meters: "K03/import 1 1",
			errors: "line 13: the telegram is incomplete: another one begins in line 15; line 25: the telegram is incomplete: the file ends",
		},
		{
			name: "unusable telegrams",
			text: telegramOf("260901120000S", registers("1", "0", "0", "0")) + telegramOf("000101000000W", registers("1", "0", "0", "0")) + telegramOf("26090112S", registers("1", "0", "0", "0")) +
				telegramOf("260901120001S") + telegramOf("260901120002S", registers("1", "x", "0", "0")) + telegramOf("260901130000S", registers("2", "0", "0", "0")),
			meters: "K03/import 1 1",
			errors: `line 11: time "000101000000W": the clock; line 21: time "26090112S"; line 31: the telegram has no register; line 38: register 1.8.2: "x*kWh"`,
		},
		{
			name: "a meter that was reset",
			text: telegramOf("260901120000S", registers("1", "0", "0", "0")) + telegramOf("260901130000S", registers("2", "0", "0", "0")) + telegramOf("260901140000S", registers("0.5", "0", "0", "0")) +
				telegramOf("260901150000S", registers("1", "0", "0", "0")),
			meters: "K03/import 2 1.5",
			errors: `line 30, meter "K03/import": the register fell from 2 to 0.5 kWh`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			file, err := read(strings.ReplaceAll(c.text, "\n", "\r\n"), false)
			if err != nil {
				t.Fatal(err)
			}
			var meters, ignored []string
			for _, m := range file.Summary.Meters {
				meters = append(meters, fmt.Sprintf("%s %d %s", m.Name, m.Rows, m.KWh))
			}
			for _, i := range file.Summary.Ignored {
				ignored = append(ignored, fmt.Sprintf("%s %d", i.Name, i.Values))
			}
			if got := strings.Join(meters, "; "); got != c.meters {
				t.Errorf("got %s, want %s", got, c.meters)
			}
			if got := strings.Join(ignored, ", "); got != c.ignored {
				t.Errorf("ignored %s, want %s", got, c.ignored)
			}
			want := strings.Split(c.errors, "; ")
			for i, e := range file.Summary.Errors {
				if i >= len(want) || !strings.HasPrefix(e.Error(), want[i]) {
					t.Errorf("error %d: %s", i, e)
				}
			}
			if _, err := read(c.text, true); (err != nil) != (c.errors != "") || c.errors != "" && file.Summary.Skipped != len(want) {
				t.Errorf("%d errors; strict: %v", file.Summary.Skipped, err)
			}
		})
	}
}

// TestChecksum uses a telegram with a CRC computed by another program, stored with both kinds
// of line breaks.
func TestChecksum(t *testing.T) {
	text := "/TST5\\SAMPLE-1\r\n\r\n0-0:1.0.0(260901120000S)\r\n0-0:96.1.1(53414D504C45)\r\n1-0:1.8.1(000123.456*kWh)\r\n!"
	next := strings.NewReplacer("1200", "1300", "123.456", "124.456").Replace(text) + "\r\n"
	for name, c := range map[string]struct {
		text string
		good bool
	}{
		"as sent":           {text + "6F8D\r\n", true},
		"other line breaks": {strings.ReplaceAll(text+"6F8D\r\n", "\r\n", "\n"), true},
		"CRC-16/X-25":       {text + "F1C1\r\n", true},
		"damaged":           {strings.Replace(text, "456", "457", 1) + "6F8D\r\n", false},
		"no number":         {text + "GG\r\n", false},
	} {
		file, err := read(c.text+next, false)
		if c.good && (err != nil || file.Summary.Meters[0].KWh != "1") || !c.good && err == nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestDenseLog reads two hours of telegrams every ten seconds, over the end of summer time.
func TestDenseLog(t *testing.T) {
	var text strings.Builder
	begin := time.Date(2026, 10, 25, 0, 7, 3, 0, time.UTC)
	for i := range 721 {
		at := begin.Add(time.Duration(i) * 10 * time.Second)
		local, letter := at.Add(2*time.Hour), "S"
		if at.Hour() >= 1 {
			local, letter = at.Add(time.Hour), "W"
		}
		text.WriteString(telegramOf(local.Format("060102150405")+letter, registers(fmt.Sprintf("%d.%03d", 5+i/1000, i%1000), "0", "0", "0")))
	}
	file, err := read(text.String(), true)
	if err != nil {
		t.Fatal(err)
	}
	if readings, isRegister, err := file.Series[0].Readings(3); err != nil || !isRegister || readings[0].Register != 5000 || readings[720].Register != 5720 {
		t.Errorf("readings %v, %v", isRegister, err)
	}
	m := file.Summary.Meters[0]
	if m.KWh != "0.72" || m.Rows != 720 || m.GapCount != 0 || m.From != begin.UnixMilli() || m.To != begin.Add(2*time.Hour).UnixMilli() {
		t.Errorf("%+v", m)
	}
}

func TestReadRefuses(t *testing.T) {
	one := telegramOf("260901120000S", registers("1", "0", "0", "0"))
	for name, c := range map[string]struct{ text, want string }{
		"an empty file":   {"", "no value in the file"},
		"one telegram":    {one, "energy is the difference of two telegrams"},
		"one time":        {one + one, "energy is the difference of two telegrams"},
		"no time":         {strings.ReplaceAll(one+one, "0-0:1.0.0", "0-0:9.9.9"), "the telegram has no time (0-0:1.0.0)"},
		"an endless line": {one + strings.Repeat("3", intervals.MaxLineBytes+10), "a line is longer than"},
	} {
		if _, err := read(c.text, false); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want an error with %q", name, err, c.want)
		}
	}
}

// FuzzRead reads any text. The result must be an error, or meters whose times increase and
// whose registers never decrease.
func FuzzRead(f *testing.F) {
	f.Add(telegramOf("260901120000S", registers("1", "0", "0", "0")) + telegramOf("260901120010S", registers("2", "0", "5", "0")))
	f.Add(telegramOf("260901120000S", "1-0:1.8.0(1*Wh)") + "/A\n!12AB\n")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := read(text, false)
		if err != nil {
			return
		}
		for _, s := range file.Series {
			points, err := s.Points(3)
			if err != nil || len(points) < 2 {
				t.Fatalf("%d points of %s: %v", len(points), s.Name, err)
			}
			for i := 1; i < len(points); i++ {
				if points[i].MeasuredAt <= points[i-1].MeasuredAt || points[i].Register < points[i-1].Register {
					t.Fatalf("%+v comes after %+v", points[i], points[i-1])
				}
			}
		}
	})
}
