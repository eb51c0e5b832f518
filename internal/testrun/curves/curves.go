// Package curves provides the true and the shown registers of meters with faults, for tests that
// compare the energy that is paid with the energy that was delivered.
package curves

import (
	"encoding/csv"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Positions in a curve. It begins at local midnight, and has a register for each quarter of an hour.
const (
	Hour = 4
	Day  = 24 * Hour
	Week = 7 * Day
	Noon = 2*Day + 12*Hour // of the third day
	End  = math.MaxInt
)

// Curve holds the Wh that a meter has delivered and shown since its first reading.
type Curve struct {
	Roof        bool
	Watts       uint64    // the capacity
	True, Shown []float64 // a shown NaN is not sent
}

// Of returns the curve of a sound meter that delivers wh(i) in each of some steps.
func Of(steps int, watts uint64, roof bool, wh func(i int) float64) Curve {
	c := Curve{Roof: roof, Watts: watts, True: []float64{0}}
	for i := range steps {
		c.True = append(c.True, c.True[i]+wh(i))
	}
	c.Shown = slices.Clone(c.True)
	return c
}

// Generated returns a week of a roof in summer, in a northern summer and in winter, a week of a house,
// and 20 days of a mill at 90 % of its capacity.
func Generated(seed uint64) map[string]Curve {
	random := rand.New(rand.NewPCG(seed, 1))
	roof := func(daylight, peakWh float64) Curve {
		sky := 1.0
		return Of(Week, 5000, true, func(i int) float64 {
			sky = min(1, max(0.4, sky+(random.Float64()-0.5)/4))
			fromNoon := (float64(i%Day)+0.5)/Hour - 12
			sun := max(0, math.Cos(fromNoon/daylight*math.Pi))
			return peakWh * sky * math.Pow(sun, 1.5)
		})
	}
	return map[string]Curve{
		"summer": roof(14, 1100),
		"north":  roof(17, 1000),
		"winter": roof(9, 900),
		"house":  Of(Week, 10_000, false, func(int) float64 { return 30 + 700*math.Pow(random.Float64(), 6) }),
		"mill":   Of(20*Day, 10_000, false, func(int) float64 { return 2240 + 20*random.Float64() }),
	}
}

// Public returns the two roofs and the house from public data, or skips the test.
func Public(t testing.TB) map[string]Curve {
	_, winter := Table(t, "pv", "ac_power_inv_2173.csv")
	_, summer := Table(t, "citylearn", "citylearn2022_17homes_hourly_solar_w_per_kw.csv")
	_, house := Table(t, "sgsc", "sgsc_30_households_2013-09-09_8weeks.csv")
	first := slices.IndexFunc(winter, func(row []string) bool { return strings.HasPrefix(row[0], "2011-01-19 00:15") })
	return map[string]Curve{
		"summer": Of(Week, 5000, true, func(i int) float64 {
			hour, part := (i+2)/Hour, float64((i+2)%Hour)/Hour
			return (Number(t, summer[hour][5])*(1-part) + Number(t, summer[hour+1][5])*part) * 1.25
		}),
		"winter": Of(Week, 5000, true, func(i int) float64 { return max(0, Number(t, winter[first+i][1])) * 1250 }),
		"house":  Of(Week, 10_000, false, func(i int) float64 { return Number(t, house[i/2][4]) * 500 }),
	}
}

// Table reads a CSV file of the public data, or skips the test.
func Table(t testing.TB, folder, name string) (header []string, rows [][]string) {
	t.Helper()
	dir := os.Getenv("TALLYVAULT_TESTDATA")
	if dir == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA names no directory of public meter data")
	}
	file, err := os.Open(filepath.Join(dir, folder, name))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	all, err := csv.NewReader(file).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return all[0], all[1:]
}

// Number reads a cell of a table. An empty one is zero.
func Number(t testing.TB, cell string) float64 {
	f, err := strconv.ParseFloat(cell, 64)
	if err != nil && cell != "" {
		t.Fatal(err)
	}
	return f
}

// Total returns the true Wh of the whole curve.
func (c *Curve) Total() float64 { return c.True[len(c.True)-1] }

// Step returns the true Wh of the step that ends at a position.
func (c *Curve) Step(i int) float64 { return c.True[i] - c.True[i-1] }

// Show replaces the shown registers from one position until before another. Copies of the curve keep theirs.
func (c *Curve) Show(from, to int, wh func(i int) float64) {
	c.Shown = slices.Clone(c.Shown)
	for i := from; i < min(to, len(c.Shown)); i++ {
		c.Shown[i] = wh(i)
	}
}

// ShowSteps replaces the shown Wh of each step.
func (c *Curve) ShowSteps(wh func(i int) float64) {
	c.Show(1, End, func(i int) float64 { return c.Shown[i-1] + wh(i) })
}

// Add shows false Wh for some time.
func (c *Curve) Add(from, to int, wh float64) {
	c.Show(from, to, func(i int) float64 { return c.Shown[i] + wh })
}

// Silence sends nothing for some time.
func (c *Curve) Silence(from, to int) { c.Add(from, to, math.NaN()) }

// Freeze repeats a register for some time.
func (c *Curve) Freeze(from, to int) { c.Show(from, to, func(int) float64 { return c.Shown[from] }) }

// UpdateEvery repeats each register for some steps.
func (c *Curve) UpdateEvery(steps int) {
	c.Show(0, End, func(i int) float64 { return c.True[i/steps*steps] })
}

// Stick repeats a step for a day.
func (c *Curve) Stick(at int) {
	c.ShowSteps(func(i int) float64 {
		if i > at && i <= at+Day {
			return c.Step(at)
		}
		return c.Step(i)
	})
}

// Deliver changes the true Wh of each step, and shows them.
func (c *Curve) Deliver(change func(wh float64) float64) {
	c.ShowSteps(func(i int) float64 { return change(c.Step(i)) })
	c.True = c.Shown
}
