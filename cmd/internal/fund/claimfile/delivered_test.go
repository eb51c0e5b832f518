package claimfile

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// formsOf returns a sheet of the month, one of days and an export of hours, each with 2.2 kWh under a title.
func formsOf(title string) []string {
	return []string{
		"Meter,Rooms," + title + "|m-1,3,1.7|m-2,2,0.5",
		"Meter,Date," + title + rows(0, 7, func(i int) string { return fmt.Sprintf("m-1,%.10s,%.2f", hour(24*i), use(i)) }),
		"Meter,Time," + title + rows(0, 7, func(i int) string { return fmt.Sprintf("m-1,%s,%.2f", hour(i), use(i)) }),
	}
}

func TestAnUnknownOnlyColumnIsAQuestion(t *testing.T) {
	for _, title := range []string{
		"Available (kWh)", "Unused energy (kWh)", "Units left (kWh)", "Deliverable (kWh)", "Stromguthaben (kWh)", "Generated (kWh)", "Salio (kWh)",
	} {
		for _, lines := range formsOf(title) {
			check(t, company(), []example{{lines, "", "asks: .*with --(value-column|values interval).*: 2.2 kWh"}})
		}
	}
	check(t, company(), []example{
		{"Meter,Available (kWh)|m-1,30", "", `asks: the header "Available .kWh." is not known.*--value-column 'Available .kWh.': 30 kWh`},
		{"Meter,Available November (kWh)|m-1,30", "", "asks: the header .* is not known"},
		{"Meter,Kontostand (kWh)|m-1,30", "", "asks: the header .* is not known"},
		{"Meter,Available (kWh),Connections|m-1,30,|h-1,,1", "", "asks: the header .* is not known"},
		{"Meter,Matumizi (kWh)|m-1,30", "values=interval", "30 kWh"},
	})
}

func TestAKnownOnlyColumnNeedsNoFlag(t *testing.T) {
	for _, title := range []string{
		"Delivered (kWh)", "kWh", "Energy supplied (kWh)", "kilowatt_hours", "Active import (kWh)", "Netzbezug (kWh)", "Consumo (kWh)", "Énergie livrée (kWh)",
	} {
		for _, lines := range formsOf(title) {
			check(t, company(), []example{{lines, "", "2.2 kWh"}})
		}
	}
	for _, title := range []string{"Closing reading (kWh)", "Zählerstand (kWh)"} {
		check(t, company().counted("m-1", 10*kWh), []example{{"Meter," + title + "|m-1,30", "count-from=cluster", "20 kWh"}})
	}
}

func TestAMappingConfirmsAnUnknownOnlyColumn(t *testing.T) {
	for _, lines := range formsOf("Matumizi (kWh)") {
		r := company().mapped(t, company(), lines, doubt.Flag{Name: "value-column", Value: "Matumizi (kWh)"})
		check(t, r, []example{{lines, "", "2.2 kWh"}})
	}
}

func TestDailyEnergyMayFall(t *testing.T) {
	days := "Meter,Date,Energy (kWh)" + rows(1, 6, func(d int) string { return fmt.Sprintf("m-1,2026-11-%02d,%d.5", d, 9-d) })
	check(t, company(), []example{{days, "", "36 kWh"}})
}
