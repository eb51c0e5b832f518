package importer

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const hourMs = 3_600_000

var spotRoof = api.Meter{Meter: "roof", Payer: "city", Provider: "sunny", Unit: "MWh", Decimals: 6, Capacity: 10_000, IntervalMs: hourMs}

func spotMarket(pricedHours int64) api.Market {
	row := api.MarketRow{Market: "spot", Unit: "MWh", UnitPrice: 99_999, MaxGapMs: 24 * hourMs, MaxReadingAgeMs: 48 * hourMs}
	return api.Market{MarketRow: row, Series: &api.SeriesSummary{Start: hourMs, PricedUntil: pricedHours * hourMs}}
}

// planOf returns a plan from hour 1 on, for pairs of an hour and a register.
func planOf(pairs ...int64) intake.Plan {
	p := intake.Plan{Mark: &narrow.Mark{MeasuredAt: hourMs}}
	for i := 0; i < len(pairs); i += 2 {
		p.Readings = append(p.Readings, intake.Reading{MeasuredAt: pairs[i] * hourMs, Register: uint64(pairs[i+1])})
	}
	return p
}

func TestImportStopsWhereThePricesEnd(t *testing.T) {
	var file imported
	long, short, priced := planOf(2, 10, 3, 20, 5, 30, 6, 40), planOf(4, 10), planOf(3, 10)
	for _, p := range []*intake.Plan{&long, &short, &priced} {
		file.cutAtPrices(p, spotMarket(3))
	}
	if len(long.Readings) != 2 || len(short.Readings) != 0 || len(priced.Readings) != 1 {
		t.Errorf("sent: %v, %v, %v", long.Readings, short.Readings, priced.Readings)
	}
	const want = "market spot has prices until 1970-01-01 03:00:00 UTC. Not sent yet: 3 readings of 2 meters."
	if wrong := file.wrong(); len(wrong) != 1 || !strings.HasPrefix(wrong[0], want) || !strings.HasSuffix(wrong[0], "before 1970-01-03 04:00:00 UTC") {
		t.Errorf("%q", wrong)
	}
}

func TestEnergyAboveTheCapacityIsNotLeftToALaterReading(t *testing.T) {
	p, flat := planOf(2, 5000, 3, 30_000, 4, 31_000, 5, 32_000), spotMarket(9)
	flat.Series = nil
	if left := cutAtCapacity(&p, spotRoof, flat); left != nil || len(p.Readings) != 4 {
		t.Errorf("without a series: %q, %v", left, p.Readings)
	}
	if left := cutAtCapacity(&p, spotRoof, spotMarket(9)); len(left) != 1 || !strings.Contains(left[0], "Not sent: 3 readings") || len(p.Readings) != 1 {
		t.Errorf("with a series: %q, %v", left, p.Readings)
	}
}

func TestGapsAreNamedWithTheirMoney(t *testing.T) {
	steps := []oracle.Step{{Until: 3 * hourMs, UnitPrice: 10_000}, {Until: 4 * hourMs, UnitPrice: 2000}, {Until: 9 * hourMs, UnitPrice: 10_000}}
	spot := prices{market: spotMarket(9), series: oracle.Series{Start: hourMs, Steps: steps}, money: phrase.Money{Symbol: "EUR", Decimals: 2}}
	check := func(p intake.Plan, accepted bool) string {
		m := importedMeter{Meter: "roof", meter: spotRoof}
		spot.checkGaps(&m, &p, accepted)
		return fmt.Sprintf("%d sent; warned %s; failed %s", len(p.Readings), m.Warnings, m.LeftOut)
	}
	// Only the second reading is a gap: the third has one price.
	gapped, old := planOf(2, 5000, 4, 15_000, 8, 20_000), planOf(4, 15_000, 5, 20_000)
	old.TooOld = 2
	for want, got := range map[string]string{
		`^1 sent; warned \[\]; .*10 kWh in 1 reading .*pays 0.20 EUR instead of 0.60 EUR.*not sent: 2 readings.*--accept-gaps.*too old at 1970-01-03 02:00.*readings at 1970-01-03 04:00`: check(gapped, false),
		`^3 sent; warned .*pays 0.20 EUR instead of 0.60 EUR.*; failed \[\]`: check(gapped, true),
		`^3 sent; warned .*pays 0.02 EUR instead of 0.06 EUR.*; failed \[\]`: check(planOf(2, 5000, 4, 6000, 5, 9000), false),
		`^2 sent; warned .*import files sooner\]; failed \[\]`:               check(old, false),
		`^2 sent; warned .*pays 0.00 EUR instead of 0.00 EUR.*; failed \[\]`: check(planOf(2, 5000, 4, 5003), false),
		`^3 sent; warned \[\]; failed \[\]`:                                  check(planOf(2, 5000, 5, 5000, 6, 6000), false),
	} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s, want %s", got, want)
		}
	}

	spot.agreements = []api.Agreement{{Payer: "city", Provider: "sunny", Lines: []api.AgreementLine{{Market: "spot", From: 1, UnitPrice: new(api.Uint64(7000))}}}}
	if got := check(gapped, false); got != "3 sent; warned []; failed []" {
		t.Errorf("at an agreed price: %s", got)
	}
	if got := spot.worth(spotRoof, intake.Difference{From: 2 * hourMs, To: 4 * hourMs, Units: 10_000}); got != "0.70 EUR" {
		t.Errorf("missing energy at an agreed price is worth %s", got)
	}
}
