package meterdata

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// energyOf returns the sums of a file's meters, or the error.
func energyOf(t *testing.T, text string, o intervals.Options) string {
	t.Helper()
	file, err := ReadFile(writeFile(t, text), Auto, o)
	if err != nil {
		return err.Error()
	}
	var said []string
	for _, m := range file.Summary.Meters {
		said = append(said, m.KWh+" kWh from "+time.UnixMilli(m.From).UTC().Format("01-02 15:04"))
	}
	return fmt.Sprintf("%s; %d not used; %s", strings.Join(said, ", "), file.Summary.Skipped, file.Summary.Notes)
}

func workbookOf(t *testing.T, names ...string) string {
	t.Helper()
	at := func(day, hour int) time.Time { return time.Date(2026, 11, day, hour, 0, 0, 0, time.UTC) }
	sheets := map[string][][]any{
		"Info":   {{"Customer", 4711}, {"Created", at(20, 9)}},
		"Hours":  {{"Our meter"}, {}, {"Start", "Wh", "Note"}, {at(17, 0), 1.234}, {at(17, 1), 950}, {at(17, 2), 800, "x"}},
		"More":   {{"Start", "Wh", "Note"}, {at(17, 3), 100}, {at(17, 4), 50}},
		"One":    {{"Start", "Wh"}, {at(18, 0), 5}},
		"Import": {{"Start", "kWh"}, {at(17, 0), 2}, {at(17, 1), 1}},
		"Export": {{"Start", "kWh"}, {at(18, 0), 0.2}, {at(18, 1), 0.1}},
		"Remark": {{"Start", "kWh"}, {at(17, 0), 2}, {at(17, 1), 1, "checked"}},
		"Days":   {{"Day", "kWh"}, {at(17, 0), 1.75}, {at(18, 0), 0.5}},
	}
	book := excelize.NewFile()
	for _, name := range names {
		if _, err := book.NewSheet(name); err != nil {
			t.Fatal(err)
		}
		for i, row := range sheets[name] {
			if err := book.SetSheetRow(name, fmt.Sprint("A", i+1), &row); err != nil {
				t.Fatal(err)
			}
		}
	}
	file, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestWorkbooks(t *testing.T) {
	for _, c := range []struct {
		file   string
		sheets []string
		want   string
	}{
		{workbookOf(t, "Hours"), nil, "1.751234 kWh from 11-17 00:00; 0 not used; []"},
		{zipOf(t, "a.xlsx", workbookOf(t, "Hours")), nil, "1.751234 kWh"},
		{workbookOf(t, "Info", "Hours"), nil, "1.751234 kWh from 11-17 00:00; 0 not used; [Info was left out: it is a sheet without readings]"},
		{workbookOf(t, "Hours", "Days"), nil, "several sheets have readings, maybe of the same energy: answer with --worksheet Hours or --worksheet Days or --worksheet '*'"},
		{workbookOf(t, "Hours", "Days"), []string{"days"}, "2.25 kWh from 11-17 00:00; 0 not used; [Sheet1 was left out: it is a sheet that --worksheet does not name Hours was"},
		{workbookOf(t, "Info", "Hours", "More"), []string{"*"}, "1.901234 kWh from 11-17 00:00; 0 not used"},
		{workbookOf(t, "Hours"), []string{"Day"}, `--worksheet "Day": the workbook has the sheets ["Sheet1" "Hours"]`},
		{workbookOf(t, "Hours", "One"), nil, "several sheets have readings"},
		{workbookOf(t, "Import", "Export"), []string{"*"}, "0.3 kWh from 11-18 00:00, 3 kWh from 11-17 00:00; 0 not used"},
		{workbookOf(t, "Remark"), nil, "3 kWh from 11-17 00:00; 0 not used"},
		{workbookOf(t), nil, "the file is empty"},
	} {
		if got := energyOf(t, c.file, intervals.Options{TZ: time.UTC, Sheets: c.sheets}); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestFormsOfFiles(t *testing.T) {
	wide := func(text string) string {
		text, err := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for text, want := range map[string]string{
		wide("Zeit;kWh\r\n17.11.2026 00:00;0,5\r\n17.11.2026 01:00;0,25\r\n"):    "0.75 kWh",
		wide(nemDay("20240101", "1,2,3,4")):                                      "10 kWh",
		"\ufeff" + strings.ReplaceAll(nemDay("20240101", "1,2,3,4"), "\n", "\r"): "10 kWh",
		`{"values": [{"date": "2026-11-17 10:00:00", "value": 400}]}`:            "the file is a JSON file: download the readings as",
	} {
		if got := energyOf(t, text, intervals.Options{TZ: time.UTC}); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestTheLaterVersionOfADayCounts(t *testing.T) {
	file := func(days ...string) string {
		return "100,NEM12,1,a,b\n200,N1,E1,,E1,,,kWh,360\n300,20261201," + strings.Join(days, "\n300,20261201,") + "\n900\n"
	}
	const estimate, actual, corrected = "9,9,9,9,E52,,,20261130120000", "1,1,1,1,A,,,20261202060000", "2,2,2,2,F14,,,202612030600"
	for text, want := range map[string]string{
		file(estimate, actual):                                                   "4 kWh from 11-30 14:00; 0 not used; [The latest version of a day counts",
		file(corrected, estimate, actual):                                        "8 kWh from 11-30 14:00; 0 not used",
		file("9,9,9,9,E52", "1,1,1,1,A"):                                         "4 kWh from 11-30 14:00; 0 not used",
		file("9,9,9,9,A", "1,1,1,1,A"):                                           "36 kWh from 11-30 14:00; 1 not used",
		file(actual, "0,0,0,0,N,,,20261203060000"):                               "4 kWh from 11-30 14:00; 1 not used",
		file(actual, "9,9,9,9,E52,,,20261203060000"):                             "4 kWh from 11-30 14:00; 1 not used",
		file(actual + "\n200,N1,E1,,E1,,NEW,kWh,360\n300,20261201," + corrected): "4 kWh from 11-30 14:00; 1 not used",
		zipOf(t, "a.csv", file(estimate), "b.csv", file(actual)):                 "4 kWh from 11-30 14:00; 0 not used",
	} {
		if got := energyOf(t, text, intervals.Options{}); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestTelegramsUseTheZone(t *testing.T) {
	helsinki, err := intervals.ParseZone("Europe/Helsinki")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		zone         *time.Location
		letter, want string
	}{{nil, "S", "10:00"}, {nil, "W", "11:00"}, {helsinki, "S", "09:00"}, {helsinki, "W", "10:00"}} {
		log := fmt.Sprintf("/X\n\n0-0:1.0.0(260701120000%s)\n1-0:1.8.0(1.000*kWh)\n!\n/X\n\n0-0:1.0.0(260701130000%[1]s)\n1-0:1.8.0(1.500*kWh)\n!\n", c.letter)
		if got := energyOf(t, log, intervals.Options{TZ: c.zone}); !strings.HasPrefix(got, "0.5 kWh from 07-01 "+c.want) {
			t.Errorf("%v, %s: %s", c.zone, c.letter, got)
		}
	}
}

func TestATelegramWithoutATariffIsNotUsed(t *testing.T) {
	const both = "/X\n\n0-0:1.0.0(2607011%d0000S)\n1-0:1.8.1(1.000*kWh)\n1-0:1.8.2(5%[1]d.000*kWh)\n!\n"
	log := "/X\n\n0-0:1.0.0(260701100000S)\n1-0:1.8.1(1.000*kWh)\n!\n" + fmt.Sprintf(both, 1) + fmt.Sprintf(both, 2)
	if got := energyOf(t, log, intervals.Options{}); !strings.HasPrefix(got, "1 kWh from 07-01 09:00; 1 not used") {
		t.Error(got)
	}
}
