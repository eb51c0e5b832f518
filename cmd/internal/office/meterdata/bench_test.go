package meterdata

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// writeValues writes quarter hours of many meters in local time, and returns the name of the file.
func writeValues(b *testing.B, layout intervals.Layout, meters, rows int) string {
	b.Helper()
	name := filepath.Join(b.TempDir(), "values.csv")
	file, err := os.Create(name)
	if err != nil {
		b.Fatal(err)
	}
	out, random := bufio.NewWriter(file), rand.New(rand.NewPCG(1, 2))
	if layout == intervals.Long {
		fmt.Fprint(out, "meter,time,kWh")
	} else {
		fmt.Fprint(out, "time")
		for m := range meters {
			fmt.Fprintf(out, ",m%d (kWh)", m)
		}
	}
	for row := range rows {
		at := time.Date(2026, 7, 1, 0, 15*row, 0, 0, time.UTC).Format("2006-01-02 15:04")
		for m := range meters {
			if layout == intervals.Long {
				fmt.Fprintf(out, "\nm%d,%s", m, at)
			} else if m == 0 {
				fmt.Fprintf(out, "\n%s", at)
			}
			fmt.Fprintf(out, ",0.%03d", random.IntN(900))
		}
	}
	if err := out.Flush(); err != nil {
		b.Fatal(err)
	}
	if err := file.Close(); err != nil {
		b.Fatal(err)
	}
	return name
}

// BenchmarkMeters reads a month of 100 meters and of ten times as many, and a day of many columns.
func BenchmarkMeters(b *testing.B) {
	const month = 31 * 96
	zone, err := intervals.ParseZone("Europe/Berlin")
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		layout       intervals.Layout
		meters, rows int
	}{
		{intervals.Long, 100, month},
		{intervals.Long, 1000, month},
		{intervals.Wide, 100, month},
		{intervals.Wide, 1000, month},
		{intervals.Wide, 1000, 24},
		{intervals.Wide, 10_000, 24},
	} {
		b.Run(fmt.Sprintf("%s/%dx%d", c.layout, c.meters, c.rows), func(b *testing.B) {
			name := writeValues(b, c.layout, c.meters, c.rows)
			b.ReportAllocs()
			for b.Loop() {
				if f, err := ReadFile(name, Auto, intervals.Options{TZ: zone}); err != nil || f.Summary.Rows != c.meters*c.rows {
					b.Fatal(f.Summary.Rows, err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*c.meters*c.rows), "ns/value")
		})
	}
}
