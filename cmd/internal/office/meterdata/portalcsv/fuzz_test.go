package portalcsv

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

var idForm = regexp.MustCompile(`^[a-z][a-z0-9._-]{0,63}$`)

// checkPoints checks the promises of the package for any points.
func checkPoints(t *testing.T, points []intervals.Point) {
	t.Helper()
	last := map[string]intervals.Point{}
	for i, point := range points {
		if !idForm.MatchString(point.Meter) {
			t.Fatalf("invalid meter id %q", point.Meter)
		}
		if i > 0 && point.MeasuredAt < points[i-1].MeasuredAt {
			t.Fatalf("point %d is before point %d", i, i-1)
		}
		before, known := last[point.Meter]
		switch {
		case !known && point.Register != 0:
			t.Fatalf("the baseline of %s is %d", point.Meter, point.Register)
		case known && point.MeasuredAt <= before.MeasuredAt:
			t.Fatalf("%s has two points at or before %d", point.Meter, point.MeasuredAt)
		case known && point.Register < before.Register:
			t.Fatalf("the register of %s runs backwards at %d", point.Meter, point.MeasuredAt)
		}
		last[point.Meter] = point
	}
}

// FuzzRead reads any bytes with various options. The result must be an error, or valid
// points that agree with the summary.
func FuzzRead(f *testing.F) {
	sydney, err := intervals.ParseZone("Australia/Sydney")
	if err != nil {
		f.Fatal(err)
	}
	start := time.Date(2022, 1, 1, 0, 0, 0, 0, time.UTC)
	variants := []intervals.Options{
		{TZ: sydney},
		{TZ: sydney, Unit: intervals.W, Interval: 15 * time.Minute, Decimals: 9},
		{Unit: intervals.Wh, Decimals: intervals.WholeKWh, Start: start, Interval: time.Hour},
		{TZ: sydney, MeterColumn: "a", TimeColumn: "b", ValueColumn: "c", Interval: time.Hour, Limit: intervals.Limit{Meters: 2, RowsPerMeter: 3}},
		{MeterColumns: []string{"B*"}, Strict: true},
	}
	for i, text := range []string{
		"customer_id,reading_datetime,general_supply_kwh\n1,2013-10-06 02:00:00,1.372\n1,2013-10-06 02:00:00,0.552\n1,2013-10-06 02:30:00,1e-07\n",
		"from,B01,B02\n2013-04-07 02:00,2.2,1\n2013-04-07 02:00,3,1\n",
		"row,B01,B02\n0,2.2,1e-07\n1,,9e18\n",
		"a,b,c\nx,2022-01-01T00:00:00Z,1\ny,2022-01-01T00:30:00Z,\"1\"\n",
		"timestamp,B\n2022-01-01T00:00:00+01:00,-1\n2022-01-01T00:00:00.001+01:00,1\n",
	} {
		f.Add([]byte(text), uint8(i))
	}
	for i, c := range allPortals() {
		if len(c.text) < 5000 {
			f.Add([]byte(c.text), uint8(i))
		}
	}
	f.Fuzz(func(t *testing.T, text []byte, variant uint8) {
		points, summary, err := readAll(bytes.NewReader(text), variants[int(variant)%len(variants)])
		if err != nil {
			return
		}
		checkPoints(t, points)
		if len(points) == 0 || len(points) != summary.Rows+len(summary.Meters) {
			t.Fatalf("%d points from %d rows and %d meters", len(points), summary.Rows, len(summary.Meters))
		}
		last := map[string]uint64{}
		for _, point := range points {
			last[point.Meter] = point.Register
		}
		for _, meter := range summary.Meters {
			if last[meter.ID] != meter.Total {
				t.Fatalf("the summary has %d for %s, the points have %d", meter.Total, meter.ID, last[meter.ID])
			}
		}
		if points[0].MeasuredAt != summary.From || points[len(points)-1].MeasuredAt != summary.To {
			t.Fatalf("the summary covers %d to %d, unlike the points", summary.From, summary.To)
		}
	})
}

// TestDamagedFiles reads files with random damage. The result must be an error, or valid points.
func TestDamagedFiles(t *testing.T) {
	const seed = 7
	random := rand.New(rand.NewPCG(seed, seed))
	for _, c := range allPortals() {
		if len(c.text) > 5000 {
			continue
		}
		for range testrun.Size(2, 8) {
			text := []byte(c.text)
			for range 1 + random.IntN(3) {
				from := random.IntN(len(text))
				to := min(from+random.IntN(12), len(text))
				switch random.IntN(4) {
				case 0:
					text = slices.Delete(text, from, to)
				case 1:
					text = slices.Insert(text, random.IntN(len(text)), slices.Clone(text[from:to])...)
				case 2:
					text[from] = ",;.:\"\n-+eE0 \t/\x00\xff%h"[random.IntN(18)]
				case 3:
					text = text[:max(1, from)]
				}
				if len(text) == 0 {
					text = []byte("x")
				}
			}
			c.options.TZ = time.UTC
			points, _, err := readAll(bytes.NewReader(text), c.options)
			if err == nil {
				checkPoints(t, points)
			}
		}
	}
}
