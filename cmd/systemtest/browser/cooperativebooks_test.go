//go:build system

package browser

import (
	"fmt"
	"time"
)

// The terms of the cooperative. All quantities are multiples of 10 kWh, so no fee is rounded.
const (
	centsPerKWh = 30
	feePercent  = 1
)

// energyBooks are the test's own sums.
type energyBooks struct {
	today time.Time // its beginning, in the readers' zone
	rows  []energyRow
}

// An energyRow has kWh that count, or refunded ones below zero.
type energyRow struct {
	meter   string
	daysAgo int
	kWh     int
}

// zoneAtNoon returns a zone other than UTC in which no day ends during the test.
func zoneAtNoon(now time.Time) (name string, zone *time.Location) {
	hours := 12 - now.UTC().Hour()
	if hours == 0 {
		hours = 1
	}
	name = fmt.Sprintf("Etc/GMT%+d", -hours) // these names have the opposite sign
	return name, time.FixedZone(name, hours*3600)
}

// at returns an hour of an earlier day.
func (b *energyBooks) at(daysAgo, hour int) time.Time {
	return b.today.AddDate(0, 0, -daysAgo).Add(time.Duration(hour) * time.Hour)
}

func (b *energyBooks) add(meter string, daysAgo, kWh int) {
	b.rows = append(b.rows, energyRow{meter, daysAgo, kWh})
}

// sum adds up the rows that pass all filters.
func (b *energyBooks) sum(filters ...func(energyRow) bool) (total energy) {
	for _, row := range b.rows {
		passes := true
		for _, filter := range filters {
			passes = passes && filter(row)
		}
		if passes {
			total += energy(row.kWh)
		}
	}
	return total
}

func ofMeter(meter string) func(energyRow) bool {
	return func(row energyRow) bool { return row.meter == meter }
}

func onDay(daysAgo int) func(energyRow) bool {
	return func(row energyRow) bool { return row.daysAgo == daysAgo }
}

func (b *energyBooks) inThisMonth(row energyRow) bool { return row.daysAgo < b.today.Day() }

// energy is a number of kWh.
type energy int

func (e energy) String() string { return fmt.Sprintf("%d kWh", int(e)) }
func (e energy) gross() cents   { return cents(e) * centsPerKWh }
func (e energy) fee() cents     { return e.gross() * feePercent / 100 }
func (e energy) net() cents     { return e.gross() - e.fee() }

type cents int

func (c cents) plain() string  { return fmt.Sprintf("%d.%02d", c/100, c%100) }
func (c cents) String() string { return c.plain() + " EUR" }
