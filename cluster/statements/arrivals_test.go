package statements

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
)

// Each latency falls into a step that begins at most 1/64 below it.
func TestLatencySteps(t *testing.T) {
	last := uint64(0)
	for ms := uint64(0); ms < 1<<40; ms += 1 + ms/1_000 {
		step := stepOf(ms)
		if least := uint64(latencyOf(step)); least > ms || ms-least > ms/lateSteps || step < last || step > last+1 {
			t.Fatalf("%d ms are in step %d, which begins at %d ms; the step before was %d", ms, step, least, last)
		}
		last = step
	}
}

// The latency runs from the signing, however old the measurements are.
func TestArrivals(t *testing.T) {
	const halfHour = 30 * 60 * 1_000
	x := index(t)
	arrive := func(height uint64, signed int64, readings ...oracle.SubmitReading) {
		t.Helper()
		at := int64(1_700_000_000_000) + int64(height)*1_000
		for i := range readings {
			readings[i].MeasuredAt, readings[i].IssuedAt = at-readings[i].MeasuredAt, at-signed
		}
		if err := x.Write(facts, func(w *Writer, p Position) (Position, error) { return p, w.Arrive(height, at, readings) }); err != nil {
			t.Fatal(err)
		}
	}
	var night []oracle.SubmitReading
	for _, meter := range []string{"barn", "roof"} {
		for i := range int64(48) {
			night = append(night, oracle.SubmitReading{Meter: meter, MeasuredAt: 3_000 + (47-i)*halfHour})
		}
	}
	arrive(11, 300, night...)
	arrive(12, 0)
	arrive(13, -2_000, oracle.SubmitReading{Meter: "roof", MeasuredAt: 5_000}) // a clock that is ahead
	arrive(14, 400, oracle.SubmitReading{Meter: "roof", MeasuredAt: 10_000})
	arrive(25, 7_000, oracle.SubmitReading{Meter: "roof", MeasuredAt: 7 * halfHour})
	for _, c := range []struct {
		first, end uint64
		latency    int64
	}{
		{0, 999, 300}, {1, 2, 300}, {2, 3, 7_000}, {0, 1, -1},
	} {
		if err := x.Read(func(r *Reader) error {
			a, err := r.Arrivals("sunny", c.first, c.end)
			ms, known := a.Latency()
			if !known {
				ms = -1
			}
			if ms > c.latency || ms < c.latency-c.latency/lateSteps {
				t.Errorf("epochs %d up to %d: %+v with a latency of %d ms, want %+v", c.first, c.end, a, ms, c)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
}

// BenchmarkArrivals adds a reading of each of 100,000 meters, sent by gateways with 500 meters each.
func BenchmarkArrivals(b *testing.B) {
	const meters, gateway = 100_000, 500
	x := index(b)
	names := make([]string, meters)
	for i := range names {
		names[i] = fmt.Sprintf("meter-%06d", i)
	}
	at := int64(1_700_000_000_000)
	for b.Loop() {
		at += 30 * 60 * 1_000
		if err := x.Write(facts, func(w *Writer, p Position) (Position, error) {
			for part := range slices.Chunk(names, gateway) {
				readings := make([]oracle.SubmitReading, gateway)
				for i, name := range part {
					readings[i] = oracle.SubmitReading{Meter: name, MeasuredAt: at - 2_000}
				}
				if err := w.Arrive(uint64(at/1_000), at, readings); err != nil {
					return p, err
				}
			}
			return p, nil
		}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/meters, "ns/reading")
}
