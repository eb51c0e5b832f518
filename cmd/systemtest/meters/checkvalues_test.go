//go:build system

package meters

import (
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// checkValuesOfASeries continues in the sandbox of another test.
//
// A day has prices of 20 EUR per MWh until noon, and of 200 after it. Each home delivers 500 Wh in each half hour.
func (s sandbox) checkValuesOfASeries() {
	day := time.Now().UTC().Truncate(time.Hour).Add(-26 * time.Hour)
	at := func(step int) string { return day.Add(time.Duration(step) * 30 * time.Minute).Format(time.RFC3339) }
	// The sandbox's market storage has oracles and no meters, so it can count energy instead.
	s.Expect(0, "market set --market storage --from-start --noun meter --unit MWh --for-series --unit-price 80 --fee-bps 0 --mode batch --batch-interval 3s --dispute-window 7d"+asAdmins)
	s.write("prices.csv", fmt.Sprintf("start,end,price\n%s,%s,20\n%[2]s,%s,200\n", at(0), at(24), at(48)))
	s.Expect(0, "market prices set prices.csv --market storage --highest 4000 --from "+at(0)+asAdmins)

	truth := slices.Repeat([]int{500}, halfHours)
	reported := map[string][]int{
		"honest": truth, "gappy": truth,
		"mover": slices.Concat(slices.Repeat([]int{250}, 24), slices.Repeat([]int{750}, 24)),
		"liar":  slices.Concat(truth[:24], slices.Repeat([]int{750}, 24)),
	}
	meters, registers, grid := "meter,provider,payer,capacity,interval,decimals,start\n", "meter,time,kWh\n", "meter,start,kWh\n"
	for id, list := range reported {
		meters += id + ",sunny,city,20kW,30m,6,0\n"
		registers += fmt.Sprintf("%s,%s,0\n", id, at(0))
		sum := 0
		for step, wh := range list {
			grid += fmt.Sprintf("%s,%s,0.5\n", id, at(step))
			if sum += wh; id != "gappy" || step < 20 || step >= 27 {
				registers += fmt.Sprintf("%s,%s,%d.%03d\n", id, at(step+1), sum/1000, sum%1000)
			}
		}
	}
	s.write("register.csv", meters)
	s.Expect(0, "meter register --market storage --file register.csv --counts-from "+at(0)+asAdmins)
	s.Expect(0, "agreement set --payer city --provider sunny --market storage --ceiling 1000 --from "+at(0)+asAdmins)
	s.write("day.csv", registers)
	s.Expect(0, "energy import day.csv --market storage --tz UTC --values register --accept-gaps --key sunny.key")
	for id := range reported {
		s.Await("explain meter/"+id+" --json --key sunny.key", `settled up to register [^"]*(24|30) kWh\)?\. New readings wait`)
	}
	s.Expect(0, "explain meter/gappy --json --key sunny.key", `"unpriced"`, `"for": "prices"`, `4 kWh.*0\.36 EUR less than at the mean`)
	s.Await("status --json --key sunny.key", `(?s)prices_ended.*meter_has_gaps`)
	s.Expect(0, "explain agreement/city/sunny --json --key city.key", "prices of the market's series", "New readings wait", "gappy got the lowest price")

	s.write("grid.csv", grid)
	s.Expect(1, "oracle check grid.csv --market storage --tz UTC --values interval --key olga.key", `mover .* 1\.0[78] EUR .* surplus`, `gappy .* ok`, `honest .* ok`)
	s.check(0, "--market storage --dispute --yes --key olga.key")
	units := map[string]uint64{}
	for _, d := range s.openDisputes() {
		units[d.Meter+" "+d.Reason] += uint64(d.Units)
	}
	if units["liar false_reading"] != 6000 || units["mover not_owed"] == 0 || units["mover false_reading"] != 0 {
		s.Errorf("disputed units: %v", units)
	}
	if again := s.check(0, "--market storage --key omar.key"); !slices.Equal(again.with("disputed"), []string{"liar", "mover"}) {
		s.Errorf("a second check: %+v", again)
	}
	s.Expect(0, "dispute show storage/1 --key ann.key", `on\s+average`)
	var held []api.Settlement
	s.decode(0, "settlements --market storage --key audrey.key", &held)
	covering := func(meter string, step int) api.Uint64 {
		until := day.Add(time.Duration(step) * 30 * time.Minute).UnixMilli()
		return held[slices.IndexFunc(held, func(set api.Settlement) bool { return set.Meter == meter && set.ToMeasuredAt >= until })].Number
	}
	s.Expect(0, fmt.Sprintf("explain settlement/storage/%d --json --key city.key", covering("gappy", 28)), `per kWh\) on average.*0\.36 EUR less`)
	s.Expect(0, fmt.Sprintf("dispute open storage/%d --worth 0.05 --reason not_owed --yes --key olga.key", covering("honest", halfHours)), `on\s+average`)
	s.Expect(0, "dispute resolve storage/1 --uphold"+asAdmins, `on\s+average`)
}
