package oracle

import (
	"encoding/csv"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// solarYear has a price for each hour, and the register of a roof at the start of each hour.
type solarYear struct {
	steps     []uint64 // cents for a MWh
	registers []uint64
}

// newSolarYear spreads some Wh over the hours, in proportion to the sun. Only a negative price gives a step of zero.
func newSolarYear(exchange, sun []int64, wh uint64) (y solarYear) {
	sums := []uint64{0}
	for hour, price := range exchange {
		step := uint64(max(price, 1))
		if price < 0 {
			step = 0
		}
		y.steps, sums = append(y.steps, step), append(sums, sums[hour]+uint64(sun[hour]))
	}
	for _, sum := range sums {
		y.registers = append(y.registers, sum*wh/sums[len(sums)-1])
	}
	return y
}

func (y solarYear) days() int { return len(y.steps) / 24 }

// every returns readings with a period, each some ms late.
func (y solarYear) every(period, late int64) (readings []measurement) {
	for ms := period + late; ms <= int64(len(y.steps))*hourMs; ms += period {
		register := y.registers[ms/hourMs]
		if into := uint64(ms % hourMs); into > 0 {
			register += (y.registers[ms/hourMs+1] - register) * into / hourMs
		}
		readings = append(readings, measurement{ms, register})
	}
	return readings
}

// yearHistory is one way to read and pay the roof.
type yearHistory struct {
	readings []measurement
	start    int64 // of the series, in whole hours after the morning
	agreed   uint64
	feeBps   uint32
}

func (y solarYear) histories() map[string]yearHistory {
	all, updatedHourly := y.every(quarter, 0), y.every(quarter, 0)
	for i, r := range updatedHourly {
		updatedHourly[i].register = y.registers[r.ms/hourMs]
	}
	silent := slices.DeleteFunc(slices.Clone(all), func(r measurement) bool { return r.ms%(7*dayMs) > 8*hourMs && r.ms%(7*dayMs) < 16*hourMs })
	return map[string]yearHistory{
		"quarter_hours":    {readings: all},
		"late_217s":        {readings: y.every(quarter, 217_000)},
		"hourly_at_30":     {readings: y.every(hourMs, 2*quarter)},
		"daily":            {readings: y.every(dayMs, 0)},
		"silent_weekly":    {readings: silent},
		"updates_hourly":   {readings: updatedHourly},
		"fixed_price":      {readings: all, agreed: 7_860},
		"flat_first_month": {readings: all, start: 31 * 24},
		"fee":              {readings: all, feeBps: 100},
	}
}

// paid returns the provider's cents of each day under the rules. Two oracles keep the series a day ahead.
func (y solarYear) paid(t *testing.T, h yearHistory) []uint64 {
	m := spot()
	m.FeeBps = h.feeBps
	s := roof(t, m)
	allowed(t, setPrices(s, at(0), quarters(morning+h.start*hourMs)))
	if h.agreed > 0 {
		lines := []Line{{"energy", morning, 0, true, h.agreed}}
		allowed(t, s.SetAgreement(at(0), Agreement{Payer: "grid", Provider: "sun", Version: 1, Ceilings: []Ceiling{{}}, Lines: lines}))
	}
	cents, readings := make([]uint64, y.days()), h.readings
	for day := range int64(y.days()) {
		if hour := day * 24; hour >= h.start {
			for o := range 2 {
				allowed(t, votePrices(s, at(day*dayMs), o, evenSteps(morning+day*dayMs, hourMs, y.steps[hour:hour+24]...)))
			}
		}
		var fx []Effect
		for ; len(readings) > 0 && readings[0].ms <= (day+1)*dayMs; readings = readings[1:] {
			fx = append(fx, deliver(t, s, readings[0].ms, readings[0].register)...)
		}
		last, ref := s.Settle(at((day+1)*dayMs), "roof", 0)
		allowed(t, ref)
		for _, f := range effectsOf[Settled](append(fx, last...)) {
			cents[day] += f.Settlement.Net.Lo
		}
	}
	return cents
}

// calculated returns the same cents without any code of the rules.
func (y solarYear) calculated(h yearHistory) []uint64 {
	units, value := make([]uint64, y.days()), make([]uint64, y.days())
	var base measurement
	for _, r := range h.readings {
		grown := r.register - base.register
		if grown*10*hourMs > 12*10_000*uint64(r.ms-base.ms) {
			continue // above the capacity: a later reading has these units
		}
		day := (r.ms - 1) / dayMs
		units[day] += grown
		value[day] += grown * y.priceOf(h, base.ms, r.ms)
		base = r
	}
	cents := make([]uint64, y.days())
	var rest, feeRest uint64
	for day := range cents {
		rest += value[day] / max(units[day], 1) * units[day]
		feeRest += rest / 1_000_000 * uint64(h.feeBps)
		cents[day] = rest/1_000_000 - feeRest/10_000
		rest, feeRest = rest%1_000_000, feeRest%10_000
	}
	return cents
}

func (y solarYear) priceOf(h yearHistory, from, to int64) uint64 {
	sum, lowest := uint64(0), uint64(math.MaxUint64)
	for hour := from / hourMs; hour*hourMs < to; hour++ {
		price := y.steps[hour]
		if hour < h.start {
			price = 6_000
		}
		if h.agreed > 0 && price > 0 {
			price = h.agreed
		}
		sum += price * uint64(min(to, (hour+1)*hourMs)-max(from, hour*hourMs))
		lowest = min(lowest, price)
	}
	if to-from > 90*minuteMs {
		return lowest
	}
	return sum / uint64(to-from)
}

func TestSeriesPaysAGeneratedMonth(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var exchange, sun []int64
	for hour := range int64(40 * 24) {
		fromNoon := hour%24 - 12
		light := max(0, 36-fromNoon*fromNoon) * (50 + r.Int64N(50))
		exchange, sun = append(exchange, 9_000+r.Int64N(6_000)-4*light), append(sun, light)
	}
	y := newSolarYear(exchange, sun, 1_500_000)
	for name, h := range y.histories() {
		got, want := y.paid(t, h), y.calculated(h)
		if !slices.Equal(got, want) || slices.Max(want) == 0 {
			t.Errorf("%s: the days pay %v, want %v", name, got, want)
		}
	}
}

// The expected cents come from a calculator in Python that is kept with the data.
func TestSeriesPaysThePublicYear(t *testing.T) {
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public prices")
	}
	var exchange, sun []int64
	for _, row := range readTable(t, filepath.Join(folder, "prices", "year.csv"))[1:] {
		exchange, sun = append(exchange, scaled(t, row[1], 100)), append(sun, scaled(t, row[2], 10))
	}
	y := newSolarYear(exchange, sun, 10_000_000)
	histories, expected := y.histories(), readTable(t, filepath.Join(folder, "prices", "expected.csv"))
	if len(expected[0]) != 1+len(histories) || y.days() != 365 {
		t.Fatalf("the data has %d days and the columns %v", y.days(), expected[0])
	}
	for i, name := range expected[0][1:] {
		for day, cents := range y.paid(t, histories[name]) {
			if want := expected[1+day][1+i]; strconv.FormatUint(cents, 10) != want {
				t.Fatalf("%s, day %d: %d cents, want %s", name, day, cents, want)
			}
		}
	}
}

func readTable(t *testing.T, path string) [][]string {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	table, err := csv.NewReader(file).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func scaled(t *testing.T, text string, factor float64) int64 {
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return int64(math.Round(number * factor))
}
