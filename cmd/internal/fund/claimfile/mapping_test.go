package claimfile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// mapped returns the request with the mapping that a person has confirmed for a sheet.
func (r Request) mapped(t *testing.T, earlier Request, lines string, flags ...doubt.Flag) Request {
	t.Helper()
	file, err := readWith(save(t, "first.csv", lines), earlier, flags)
	if err != nil || len(file.Problems) > 0 {
		t.Fatal(lines, err, file.Problems)
	}
	layout := file.Summary.Layouts[0]
	r.Options.Find = func(headers []string) ([]doubt.Flag, error) {
		if !slices.Equal(headers, layout.Headers) {
			return nil, nil
		}
		return layout.Mapping, nil
	}
	return r
}

func TestAMappingGivesTheTruthOrAQuestion(t *testing.T) {
	random := rand.New(rand.NewPCG(89, 3))
	ids := []string{"m-1", "m-2", "m-3", "m-47001", "m-47002"}
	// month returns the cluster after some months, and the next month's sheet in both kinds.
	month := func(title string, months int) (r Request, sheets map[string]string, truth string) {
		r, sheets = company(), map[string]string{"interval": "Meter," + title + ",Rooms", "register": "Meter," + title + ",Rooms"}
		sum := 0
		for _, id := range ids {
			start, use := months*(30+random.IntN(40)), 30+random.IntN(40)
			r = r.counted(id, uint64(start*kWh))
			sheets["interval"] += fmt.Sprintf("|%s,%d,%d", id, use, 1+random.IntN(4))
			sheets["register"] += fmt.Sprintf("|%s,%d,%d", id, start+use, 1+random.IntN(4))
			sum += use
		}
		return r, sheets, fmt.Sprintf("%d kWh on 5 meters", sum)
	}
	for round := range 40 {
		title := []string{"Matumizi (kWh)", "Consumption to date (kWh)", "Total (kWh)", "Energy (kWh)"}[round%4]
		kind, months := []string{"interval", "register"}[random.IntN(2)], random.IntN(24)
		earlier, sheets, _ := month(title, months)
		flags := []doubt.Flag{{Name: "value-column", Value: title}, {Name: "values", Value: kind}, {Name: "count-from", Value: "cluster"}}
		r, next, truth := month(title, months+1)
		r = r.mapped(t, earlier, sheets[kind], flags...)
		for nextKind, lines := range next {
			file, err := readPath(save(t, "next.csv", lines), r)
			asks := errors.As(err, new(*doubt.Question))
			if got := r.Sum(file); !strings.HasPrefix(got, truth) && (nextKind == kind || !asks && !strings.Contains(got, "the counter falls")) {
				t.Errorf("%s after %s in month %d: %s, %v; want %s\n%s", nextKind, kind, months+2, got, err, truth, lines)
			}
		}
	}
}

func TestAMappingIsFoundUnderTheNextMonthsTitles(t *testing.T) {
	october := company()
	october.Month--
	r := company().mapped(t, october, "Meter,October A (kWh),October B (kWh)|m-1,40,7",
		doubt.Flag{Name: "value-column", Value: "October A (kWh)"}, doubt.Flag{Name: "values", Value: "interval"})
	check(t, r, []example{{"Meter,Nov 2026 A (kWh),Nov 2026 B (kWh)|m-1,45,9", "", "45 kWh"}})
}

func TestAMappingReadsTheNextExport(t *testing.T) {
	hours := func(factor int) string {
		return "Meter,Time,Thamani" + rows(0, 47, func(i int) string {
			return fmt.Sprintf("m-1,2026-11-%02d %02d:00,%d", 1+i/24, i%24, factor*(100+i%4*100))
		})
	}
	r := company().mapped(t, company(), hours(1), doubt.Flag{Name: "unit", Value: "wh"}, doubt.Flag{Name: "value-column", Value: "Thamani"})
	check(t, r, []example{{hours(2), "", "24 kWh on 1 meter"}, {hours(1000), "", "asks: .*when the mapping was confirmed"}})
}

func TestAnUnknownQualifierIsAQuestion(t *testing.T) {
	check(t, company().counted("m-1", 700*kWh), []example{
		{"Meter,Consumption to date (kWh)|m-1,741.5", "", `asks: the word "date".*: 741.5 kWh.*: 41.5 kWh`},
		{"Meter,Consumption (kWh since installation)|m-1,741.5", "", `asks: the word "since"`},
		{"Meter,Consumption 2026 (kWh)|m-1,741.5", "", `asks: the word "2026"`},
		{"Meter,Jahresverbrauch (kWh)|m-1,741.5", "", `asks: the word "jahresverbrauch"`},
		{"Meter,Gesamtverbrauch (kWh)|m-1,741.5", "", `asks: .*: 741.5 kWh.*: 41.5 kWh`},
		{"Meter,Verbrauch gesamt (kWh)|m-1,741.5", "", `asks: .*: 741.5 kWh.*: 41.5 kWh`},
		{"Meter,Consumption Jan-Nov (kWh)|m-1,741.5", "", `asks: .*several months`},
		{"Meter,Gesamtverbrauch (kWh)|m-1,41.5", "", "41.5 kWh"},
		{"Meter,Consumption 1 Jan - 30 Nov (kWh)|m-1,741.5", "", `asks: .*several months`},
		{"Meter,Verbrauch 12 Monate (kWh)|m-1,741.5", "", `asks: the word "monate"`},
		{"Meter,Gesamtverbrauch November (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Istverbrauch (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Stromverbrauch (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Monatsverbrauch (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Consommation mensuelle (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Consumption 26 Oct - 25 Nov (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Monthly consumption (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Energy consumed in November (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Delivered (kWh),Year to date (kWh)|m-1,41.5,439.2", "", `41.5 kWh.*Not read.*Year to date`},
	})
}

func TestAMappingStillComparesASumWithItsParts(t *testing.T) {
	for _, sum := range []string{"Total", "Consumption"} {
		titles := "Meter,Day (kWh),Night (kWh)," + sum + " (kWh)"
		check(t, company().mapped(t, company(), titles+"|m-1,41.5,3,44.5|m-2,12.5,4,16.5"), []example{
			{titles + "|m-1,40,3,43|m-2,12,5,17", "", "60 kWh"},
			{titles + "|m-1,40.1,3.1,43.3|m-2,,,17", "", "60.3 kWh"},
			{titles + "|m-1,40,3,143|m-2,12,5,17", "", "asks"},
		})
	}
}

func TestRoundingExplainsNoWrongTotalInMWh(t *testing.T) {
	const titles = "Meter,Day (MWh),Night (MWh),Total (MWh)"
	check(t, company(), []example{
		{titles + "|m-1,0.0401,0.0031,0.0433", "", "43.3 kWh"},
		{titles + "|m-1,0.0401,0.0031,0.0933", "", "asks"},
	})
}

func TestFlagsWinOverAMapping(t *testing.T) {
	const lines = "Meter,Consumption (kWh),Night (kWh)|m-1,41.5,5|m-2,12.5,7"
	r := company().mapped(t, company(), lines, doubt.Flag{Name: "value-column", Value: "2"}, doubt.Flag{Name: "add-column", Value: "3"})
	check(t, r, []example{
		{lines, "", "66 kWh"},
		{lines, "value-column=2;add-column=3", "66 kWh"},
		{lines, "value-column=2", "54 kWh.*warning: the mapping adds"},
		{lines, "ignore-column=Night (kWh)", "54 kWh"},
		{lines, "value-column=3", "12 kWh"},
	})
}

func TestTheScreenAddsAColumnToThatOfAFlag(t *testing.T) {
	path, r := save(t, "in.csv", "Meter,Consumption (kWh),Night (kWh)|m-1,41.5,5|m-2,12.5,7"), company()
	flags := []doubt.Flag{{Name: "value-column", Value: "2"}}
	file, err := readWith(path, r, flags)
	if err != nil {
		t.Fatal(err)
	}
	screen := doubt.Screen{Layout: file.Summary.Layouts[0]}
	columns, _ := screen.Lines()
	mapping, flags := screen.Changed(doubt.Reply{Changes: map[int]int{2: slices.Index(columns[2].Choices, addedRole.Words)}}, flags)
	r.Options.Find = func([]string) ([]doubt.Flag, error) { return mapping, nil }
	if file, err = readWith(path, r, flags); err != nil || r.Sum(file) != "66 kWh on 2 meters" {
		t.Error(r.Sum(file), err)
	}
}

func TestFallingCountersConfirmNoMapping(t *testing.T) {
	r := company().counted("m-1", 700*kWh)
	for value, want := range map[string]bool{"41.5": false, "741.5": true} {
		file, err := readWith(save(t, "in.csv", "Meter,Matumizi (kWh)|m-1,"+value), r, []doubt.Flag{{Name: "values", Value: "register"}})
		if err != nil || r.IsSound(file) != want {
			t.Errorf("%s: want sound %v: %v", value, want, err)
		}
	}
}
