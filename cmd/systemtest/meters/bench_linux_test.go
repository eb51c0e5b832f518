//go:build system

package meters

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const fleet = 1000

// BenchmarkGateway sends one message a second for each of 1,000 meters with an interval of a minute, for five minutes.
func BenchmarkGateway(b *testing.B) {
	const seconds = 300
	mosquitto, s := newBroker(b), newSandbox(b)
	registered, listed := "meter,provider,payer,capacity,interval,decimals,start\n", "meter,topic\n"
	for i := range fleet {
		registered += fmt.Sprintf("m-%d,sunny,city,20,1m,3,0\n", i)
		listed += fmt.Sprintf("m-%d,tele/m-%[1]d/SENSOR\n", i)
	}
	s.write("register.csv", registered)
	s.write("meters.csv", listed)
	s.Expect(0, "meter register --file register.csv"+asAdmins)
	gateway := s.Start("energy gateway --file meters.csv --field ENERGY.Total --unit Wh --key sunny.key --ops-addr 127.0.0.1:0 --source mqtt://" + mosquitto.plain)
	ops := strings.TrimPrefix(await(b, gateway, `ops http://\S+`), "ops ")
	await(b, gateway, "connected to the source")
	sent := 0
	for b.Loop() {
		end := sent + seconds*fleet
		for range wait.Ticks(b.Context(), time.Second) {
			for i := range fleet {
				mosquitto.client.Publish(fmt.Sprintf("tele/m-%d/SENSOR", i), 0, false, fmt.Sprintf(
					`{"Time":"2026-11-23T10:00:00","ENERGY":{"Total":%d,"Yesterday":1.2,"Today":0.4,"Power":450,"Factor":0.98,"Voltage":231,"Current":1.95}}`, sent/fleet)).Wait()
			}
			if sent += fleet; sent == end {
				break
			}
		}
	}
	rig.Await(b, "all messages and readings", func() error {
		if got, readings := metric(b, ops, values), metric(b, ops, stored); got != sent || metric(b, ops, settled) != readings {
			return fmt.Errorf("%d of %d messages have arrived, and %d of %d readings are settled", got, sent, metric(b, ops, settled), readings)
		}
		return nil
	})
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", gateway.Pid()))
	must(b, err)
	peakKiB, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(b, err)
	peakMB := peakKiB * 1024 / 1e6
	if b.ReportMetric(peakMB, "peak-MB"); peakMB >= 100 {
		b.Errorf("the gateway took %.0f MB, want under 100", peakMB)
	}
	b.ReportMetric(float64(metric(b, ops, "process_cpu_seconds_total")), "cpu-s")
	b.ReportMetric(float64(metric(b, ops, settled)), "settled")
}

// BenchmarkCheck checks three days of half hours of 1,000 meters, which are settled by the day.
func BenchmarkCheck(b *testing.B) {
	truth := generatedHomes(fleet)
	reported, inflated := threeInflated(truth)
	s := newSandbox(b)
	s.holdForAWeek("--mode batch --batch-interval 20s")
	s.register(truth)
	for day := range days {
		s.deliver(reported, day)
	}
	b.Run("three too high", func(b *testing.B) {
		s.write("grid.csv", truth.csv(0, days, nil))
		for b.Loop() {
			if got := s.check(1, "--key olga.key").with("surplus"); !slices.Equal(got, inflated) {
				b.Fatal(got)
			}
		}
	})
	b.Run("all too high", func(b *testing.B) {
		s.write("grid.csv", truth.csv(0, days, func(_ string, _ int, row []string) []string { return []string{row[0], row[1], "0.01", row[3]} }))
		for b.Loop() {
			if got := s.check(1, "--key olga.key").with("surplus"); len(got) != fleet {
				b.Fatal(len(got))
			}
		}
	})
}
