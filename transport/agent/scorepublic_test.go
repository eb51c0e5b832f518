package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/testrun/curves"
)

func faultsPolicy(t *testing.T) Policy { return shipped(t, "oracle_policy_faults.json").policy }

// Nothing is excluded from a year of 17 roofs, or from eight weeks of 30 houses.
func TestScoreUntouchedData(t *testing.T) {
	var meters, readings int
	var total, paid float64
	play := func(c curves.Curve, interval int64) {
		tr := newTrial(t, c)
		tr.interval = interval
		tr.down(0, end, 2)
		b := tr.play(t)
		tr.all().check(t, b)
		if excluded := b.meter().Excluded; excluded > 0 {
			t.Errorf("meter %d: %d Wh are excluded", meters, excluded)
		}
		meters, readings, total, paid = meters+1, readings+len(c.True)-1, total+c.Total(), paid+b.paid()
	}
	header, rows := curves.Table(t, "citylearn", "citylearn2022_17homes_hourly_solar_w_per_kw.csv")
	for column := slices.Index(header, "B01"); column < len(header); column += testrun.Size(6, 1) {
		play(curves.Of(len(rows)-1, 5000, true, func(i int) float64 { return 5 * curves.Number(t, rows[i+1][column]) }), hourMs)
	}
	_, rows = curves.Table(t, "sgsc", "sgsc_30_households_2013-09-09_8weeks.csv")
	houses := map[string][]float64{}
	for _, row := range rows {
		houses[row[0]] = append(houses[row[0]], 1000*curves.Number(t, row[4]))
	}
	for _, wh := range houses {
		play(curves.Of(len(wh), 10_000, false, func(i int) float64 { return wh[i] }), hourMs/2)
	}
	t.Logf("%d meters, %d readings: %.0f of %.0f kWh paid", meters, readings, paid/1000, total/1000)
}

// The authors of pvanalytics have labelled the stuck values of an inverter. The example faults keeps them out.
func TestScoreLabelledStuckValues(t *testing.T) {
	_, rows := curves.Table(t, "pv", "ac_power_inv_2173_stale_data.csv")
	shown := func(i int) float64 { return max(0, curves.Number(t, rows[i][1])) * 2500 }
	tr := newTrial(t, curves.Of(len(rows), 10_000, true, func(i int) float64 {
		if rows[i][2] == "True" {
			return 0
		}
		return shown(i)
	}))
	tr.ShowSteps(func(i int) float64 { return shown(i - 1) })
	tr.start, tr.rule = at(t, "2010-12-29T14:00:00Z"), faultsPolicy(t).Rules[0]
	b, stuck := tr.play(t), tr.Shown[len(rows)]-tr.Total()
	t.Logf("%.1f of %.1f kWh paid; %.1f %% of %.1f stuck kWh kept out", b.paid()/1000, tr.Total()/1000, 100-100*(b.paid()-tr.Total())/stuck, stuck/1000)
	tr.off(0, 0.06*stuck).check(t, b)
}

func TestDeadArraysAreNoticed(t *testing.T) {
	run := NewDryRun(faultsPolicy(t), nil)
	run.Run(plants(t))
	var noticed []string
	for _, n := range run.Counts() {
		t.Logf("%s: %d of %d rejected: %v", n.Meter, n.Reject, n.Readings, n.Reasons)
		if n.Rule == 0 {
			t.Errorf("no rule matches %s", n.Meter)
		}
		if n.Reject*10 > n.Readings {
			noticed = append(noticed, n.Meter)
			t.Logf("   %s: %s", moment(n.FirstMeasuredAt), n.FirstExplanation)
		}
	}
	for i, name := range []string{"b14", "b15"} {
		if i >= len(noticed) || !strings.HasSuffix(noticed[i], name) || len(noticed) != 2 {
			t.Fatalf("more than a tenth was rejected of %v, want b14 and b15", noticed)
		}
	}
}

// plants returns a year of hourly registers of 17 plants. B14 is partly dead, and B15 almost
// entirely.
func plants(t *testing.T) (past []PastReading) {
	_, nominal := curves.Table(t, "citylearn", "nominal_pv_kw.csv")
	kw := map[string]float64{}
	for _, row := range nominal {
		kw[row[0]] = curves.Number(t, row[1])
	}
	header, rows := curves.Table(t, "citylearn", "citylearn2022_17homes_hourly_solar_w_per_kw.csv")
	// Hour 24 of 31 July, a Sunday, in Pacific standard time.
	start := at(t, "2016-07-31T23:00:00-08:00")
	for i := slices.Index(header, "B01"); i < len(header); i++ {
		plant, sum := kw[header[i]], 0.0
		meter := fmt.Sprintf("pv-%gkw-%s", plant, strings.ToLower(header[i]))
		for hour := -1; hour < len(rows); hour++ {
			if hour >= 0 {
				sum += curves.Number(t, rows[hour][i]) * plant
			}
			past = append(past, PastReading{Reading: Reading{
				Market: "energy", Meter: meter, Register: Register{uint64(sum), start + int64(hour+1)*hourMs},
				Facts: Facts{Capacity: uint64(plant * 1000), Unit: 1000, IntervalMs: hourMs},
			}})
		}
	}
	return past
}
