package agent

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

// BenchmarkEvaluator reports the time for a reading and the memory for a meter. Each of the meters sends
// some readings, and its base follows each one or none.
func BenchmarkEvaluator(b *testing.B) {
	p, err := ReadPolicy("../../deploy/examples/oracle_policy.json")
	if err != nil {
		b.Fatal(err)
	}
	for _, load := range []struct {
		name, prefix     string
		meters, readings int
		backlog          bool
	}{
		{"new meters", "home", 100_000, 2, false},
		{"houses", "home", 100_000, 96, false},
		{"roofs", "pv", 100_000, 96, false},
		{"a week of roofs", "pv", 1000, 7 * 96, false},
		{"backlogs of roofs", "pv", 1000, 256, true},
	} {
		b.Run(load.name, func(b *testing.B) {
			names := make([]string, load.meters)
			for i := range names {
				names[i] = fmt.Sprint(load.prefix, "-", i)
			}
			before := liveHeap()
			var e *Evaluator
			for b.Loop() {
				e = NewEvaluator(p, nil)
				evaluateDays(e, names, load.readings, load.backlog)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*load.meters*load.readings), "ns/reading")
			b.ReportMetric(float64(liveHeap()-before)/float64(load.meters), "B/meter")
			runtime.KeepAlive(e)
		})
	}
}

func evaluateDays(e *Evaluator, meters []string, readings int, backlog bool) {
	start := time.Date(2026, 8, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	c := Reading{Market: "energy", Facts: Facts{Capacity: 5000, Unit: 1000, IntervalMs: quarter, SkewMs: 5 * minuteMs, MaxGapMs: 7 * dayMs}}
	c.Register = Register{1_000_001, start}
	for i := range readings {
		if i == 0 || !backlog {
			c.Base, c.AcceptedAt = new(c.Register), c.MeasuredAt+7*dayMs
		}
		fromNoon := i%96 - 48
		c.Register = Register{c.Value + uint64(max(0, 1000-2*fromNoon*fromNoon)), c.MeasuredAt + quarter}
		for _, c.Meter = range meters {
			e.Decide(c)
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
