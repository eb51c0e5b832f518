package agent

import (
	"encoding/csv"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// table reads a CSV file of the public test data, without its header.
func table(t *testing.T, path ...string) (header []string, rows [][]string) {
	t.Helper()
	dir := os.Getenv("TALLYVAULT_TESTDATA")
	if dir == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA names no directory of public meter data")
	}
	file, err := os.Open(filepath.Join(append([]string{dir}, path...)...))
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

func number(t *testing.T, text string) float64 {
	t.Helper()
	if text == "" {
		return 0
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func faultsPolicy(t *testing.T) Policy {
	t.Helper()
	p, err := ReadPolicy("../../deploy/examples/oracle_policy_faults.json")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// found counts a policy's results on labelled readings. A reading after a fault is
// sound itself, but the quantity since the last plausible register is not, since
// registers are cumulative.
type found struct{ faults, noticed, wake, false, sound int }

func (f found) String() string {
	rejected := f.noticed + f.wake + f.false
	return fmt.Sprintf("%d of %d labelled readings rejected (recall %.3f), %d in their wake, %d others of %d (precision %.3f)",
		f.noticed, f.faults, float64(f.noticed)/float64(f.faults), f.wake, f.false, f.sound, float64(f.noticed+f.wake)/float64(max(1, rejected)))
}

// inverter evaluates a file of labelled power values as the meter of a 10 kW plant.
// Wrong values stay in the register.
func inverter(t *testing.T, file, meter string) (found, map[Reason]int) {
	_, rows := table(t, "pv", file)
	run := NewDryRun(faultsPolicy(t), nil)
	var f found
	var faulty []int64 // times of the labelled readings
	sum, base := 0.0, 1e6
	for _, row := range rows {
		start, err := time.Parse("2006-01-02 15:04:05-07:00", row[0])
		if err != nil {
			t.Fatal(err)
		}
		if row[1] == "" {
			continue // a gap: the next reading covers it
		}
		value := number(t, row[1])
		if math.Abs(value) < 1e-4 {
			value = 0 // below the inverter's resolution
		}
		sum += value * 10_000 / 4
		end := start.UnixMilli() + quarter
		label := strings.EqualFold(row[2], "true")
		if label {
			f.faults++
			faulty = append(faulty, end)
		}
		v := run.Add(Reading{Market: "energy", Meter: meter, Register: Register{uint64(base + sum), end}}, OutcomeUnknown)
		rejects := v.Vote == Reject || v.Jump > 0
		covers := v.Earlier != nil && slices.ContainsFunc(faulty, func(at int64) bool { return at > v.Earlier.MeasuredAt && at <= end })
		switch {
		case label && rejects:
			f.noticed++
		case rejects && covers:
			f.wake++
		case rejects:
			f.false++
			t.Logf("   %s: %s", row[0], v.Explanation)
		}
		if !label {
			f.sound++
		}
	}
	return f, run.Counts()[0].Reasons
}

func TestLabelledFaultsOfInverters(t *testing.T) {
	for _, tt := range []struct {
		file, meter string
		recall      float64
		falsely     int
	}{
		{"ac_power_inv_2173_stale_data.csv", "pv-10kw-2173", 0.9, 3},
		{"ac_power_inv_7539_outliers.csv", "clip-10kw-7539", 1, 12},
	} {
		f, reasons := inverter(t, tt.file, tt.meter)
		t.Logf("%s: %s; %v", tt.file, f, reasons)
		if f.faults == 0 || float64(f.noticed)/float64(f.faults) < tt.recall || f.false > tt.falsely {
			t.Errorf("%s: %s", tt.file, f)
		}
	}
}

// plants returns a year of hourly registers of 17 plants. B14 is partly dead, and B15 almost
// entirely.
func plants(t *testing.T) (past []PastReading) {
	_, nominal := table(t, "citylearn", "nominal_pv_kw.csv")
	kw := map[string]float64{}
	for _, row := range nominal {
		kw[row[0]] = number(t, row[1])
	}
	header, rows := table(t, "citylearn", "citylearn2022_17homes_hourly_solar_w_per_kw.csv")
	// Hour 24 of 31 July, a Sunday, in Pacific standard time.
	start := at(t, "2016-07-31T23:00:00-08:00")
	for i := slices.Index(header, "B01"); i < len(header); i++ {
		plant, sum := kw[header[i]], 0.0
		meter := fmt.Sprintf("pv-%gkw-%s", plant, strings.ToLower(header[i]))
		for hour := -1; hour < len(rows); hour++ {
			if hour >= 0 {
				sum += number(t, rows[hour][i]) * plant
			}
			past = append(past, PastReading{Reading: Reading{
				Market: "energy", Meter: meter, Register: Register{uint64(sum), start + int64(hour+1)*hourMs},
				Facts: Facts{Capacity: uint64(plant * 1000), Unit: 1000, IntervalMs: hourMs},
			}})
		}
	}
	return past
}
