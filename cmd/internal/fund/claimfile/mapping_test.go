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
	r := company().mapped(t, company(), hours(1), doubt.Flag{Name: "unit", Value: "wh"})
	check(t, r, []example{{hours(2), "", "24 kWh on 1 meter"}, {hours(1000), "", "asks: .*when the mapping was confirmed"}})
}

func TestAnUnknownQualifierIsAQuestion(t *testing.T) {
	check(t, company().counted("m-1", 700*kWh), []example{
		{"Meter,Consumption to date (kWh)|m-1,741.5", "", `asks: the word "date".*: 741.5 kWh.*: 41.5 kWh`},
		{"Meter,Consumption (kWh since installation)|m-1,741.5", "", `asks: the word "since"`},
		{"Meter,Consumption 2026 (kWh)|m-1,741.5", "", `asks: the word "2026"`},
		{"Meter,Monthly consumption (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Energy consumed in November (kWh)|m-1,741.5", "", "741.5 kWh"},
		{"Meter,Delivered (kWh),Year to date (kWh)|m-1,41.5,439.2", "", `41.5 kWh.*Not read.*Year to date`},
	})
}
