//go:build system

package scripts

import (
	"encoding/csv"
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

var (
	goLive     = flag.Bool("go-live", false, "run the drills in which honest clusters become ready")
	gateReport = flag.String("gate-report", "", "report of the gate that has tested the program; without it, its three rows stay grey")
)

func beginGoLive(t *testing.T) {
	if !*goLive {
		t.Skip("only with -go-live: make gate STEPS=readiness")
	}
	t.Parallel()
}

// rows waits until the rows are as wanted, each written as "ID STATE TEXT". All others must be green.
func (f *fund) rows(want ...string) (r readiness.Result) {
	f.Helper()
	line := "readiness --json --key ann.key --gate-report " + *gateReport
	if *gateReport == "" {
		line, want = "readiness --json --key ann.key", append(want, "gate grey ", "drills grey ", "dashboards grey ")
	}
	rig.Await(f, "the rows of readiness", func() error {
		out, _ := f.command(f.Context(), line).Output()
		r = readiness.Result{}
		f.must(json.Unmarshal(out, &r))
		wrong := slices.IndexFunc(r.Rows, func(row readiness.Judged) bool {
			expected := []string{row.ID, "green", ""}
			if i := slices.IndexFunc(want, func(w string) bool { return strings.HasPrefix(w, row.ID+" ") }); i >= 0 {
				expected = strings.SplitN(want[i], " ", 3)
			}
			return string(row.State) != expected[1] || !strings.Contains(row.Figure+" "+row.Reason, expected[2])
		})
		if wrong >= 0 {
			return fmt.Errorf("want %q, got %+v\n%s", want, r.Rows[wrong], r.Text(terminal.None))
		}
		return nil
	})
	f.Logf("NOTICED %s %q", r.Summary, want)
	return r
}

// ready waits until every row is green, some of them with a text.
func (f *fund) ready(want ...string) {
	f.Helper()
	if r := f.rows(want...); r.Ready != (*gateReport != "") {
		f.Fatal(r.Text(terminal.None))
	}
}

const (
	drillDays   = 17 // the governor needs 16
	drillMeters = 8  // of each kind
)

// publicTable reads a file of the public data.
func publicTable(t *testing.T, name string) [][]string {
	dir := os.Getenv("TALLYVAULT_TESTDATA")
	if dir == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public data; no real households went live")
	}
	text, err := os.ReadFile(filepath.Join(dir, name))
	rows, failed := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return rows[1:]
}

// realMeters returns the Wh of each half-hour of households without a gap, and of each hour of solar roofs with 4 kW. The
// roofs have the days in which the two weeks that the governor compares differ most.
func realMeters(t *testing.T) (homes, roofs [][]int) {
	wh := func(text string, factor float64) int {
		value, _ := strconv.ParseFloat(text, 64)
		return int(value*factor + 0.5)
	}
	rows := publicTable(t, "sgsc/sgsc_30_households_2013-09-09_8weeks.csv")
	for first := 0; len(homes) < drillMeters; first++ {
		days := rows[first : first+drillDays*48]
		if days[0][1] != rows[0][1] || days[len(days)-1][1] != rows[len(days)-1][1] { // those of the first household have no gap
			continue
		}
		var home []int
		for _, row := range days {
			home = append(home, wh(row[4], 1_000))
		}
		homes = append(homes, home)
	}
	rows = publicTable(t, "citylearn/citylearn2022_17homes_hourly_solar_w_per_kw.csv")
	week := func(day int) (sum int) {
		for _, row := range rows[day*24 : (day+7)*24] {
			sum += wh(row[5], 4)
		}
		return sum
	}
	worst := 0
	for day := range len(rows)/24 - drillDays {
		if week(day+8)-week(day+1) < week(worst+8)-week(worst+1) {
			worst = day
		}
	}
	if fall := 100 - 100*week(worst+8)/week(worst+1); fall < 20 {
		t.Fatalf("the weather changes the volume by only %d %%", fall)
	}
	roofs = make([][]int, drillMeters)
	for _, row := range rows[worst*24 : (worst+drillDays)*24] {
		for i := range roofs {
			roofs[i] = append(roofs[i], wh(row[5+i], 4))
		}
	}
	return homes, roofs
}

// deliverReal registers meters, and imports all of their intervals but the last one. Gateways send that, which ends at end.
func (f *fund) deliverReal(provider string, meters [][]int, interval time.Duration, end time.Time) {
	count, names := len(meters[0]), []string{}
	start := end.Add(-time.Duration(count) * interval).UTC().Format(time.RFC3339)
	list, rows := []string{"meter|market|provider|payer|capacity|interval|decimals|counts from"}, make([][]string, count-1)
	for i, values := range meters {
		names = append(names, fmt.Sprint(provider, "-", i))
		list = append(list, fmt.Sprintf("%s|energy|%s|grant|20kW|%s|3|%s", names[i], provider, interval, start))
		for n := range rows {
			rows[n] = append(rows[n], strconv.Itoa(values[n]))
		}
	}
	f.write(provider+"-meters.csv", list...)
	f.save(provider+".csv", append([][]string{names}, rows...))
	f.run("key new --principal %s --role provider --out %[1]s.key", provider)
	f.run("provider register %s.json"+desk, provider)
	f.run("meter register --file %s-meters.csv"+desk, provider)
	f.run("energy import %s.csv --layout wide --values interval --unit wh --interval %s --start %s --key %[1]s.key", provider, interval, start)
	for i, values := range meters {
		total := 0
		for _, value := range values {
			total += value
		}
		f.run("energy submit-reading --meter %s --register %s --measured-at %s --key %s.key",
			names[i], big.NewRat(int64(total), 1_000).FloatString(3), end.UTC().Format(time.RFC3339), provider)
	}
}

// Real households and solar roofs rehearse for 17 days. Files bring their past, and gateways that are some seconds late their present.
func TestTownGoesLive(t *testing.T) {
	beginGoLive(t)
	homes, roofs := realMeters(t)
	f := &fund{TB: t, dir: t.TempDir()}
	f.foundAs("", "--oracle-weight vera=1 --stage rehearsal --expiry 10m --max-pending-per-meter 1000")
	f.run("deposit --account treasury --amount 1.00 --reference first" + desk)
	f.ready("providers green does not apply", "markets green does not apply", "economics green does not apply", "governor green does not apply")

	f.put("policy.json", `{"rules": [{"market": "energy", "meter": "*"}]}`, 0o600)
	f.background("oracle agent --key vera.key --policy policy.json --decision-log vera.decisions")
	end := time.Now().Add(-10 * time.Second).Truncate(time.Second)
	f.deliverReal("homes", homes, 30*time.Minute, end)
	f.deliverReal("roofs", roofs, time.Hour, end)
	f.expect(1, "treasury export --key homes.key")
	f.ready("providers green 2 of 2 providers, 0 silent meters", "governor green 1 steady in rehearsal", "violations green homes tried treasury-export")

	f.until("an epoch has ended with all readings, and none late", func() bool {
		var services []api.ProviderService
		f.ask("provider service --key ann.key", &services)
		return slices.EqualFunc(services, []api.Uint64{48 * drillMeters, 24 * drillMeters}, func(s api.ProviderService, want api.Uint64) bool {
			return s.Expected == want && s.Delivered == want && s.LateMeters == 0
		})
	})
}

// A fund rehearses for three months. In the second, the price of one company is a fifth higher.
func TestFundGoesLive(t *testing.T) {
	beginGoLive(t)
	f := newFund(t, "", "--stage rehearsal")
	from, second := monthAgo(3)+"-01", monthAgo(2)+"-01"
	last := time.UnixMilli((thisMonth - 3).End() - 1).UTC().Format(time.DateOnly)
	f.run("key new --principal sola --role provider --out sola.key")
	f.write("agreements.csv", agreementTitles, "grant|sola|mwh|"+from+"|"+last+"|100.00|50000.00|sola.json|Sola Ltd, account 1",
		"grant|sola|mwh|"+second+"||120.00|50000.00||", "grant|sola|connections|"+from+"||350.00|50000.00||")
	f.write("meters.csv", meterTitles, energyMeter("sola-1", "sola", from), energyMeter("sola-2", "sola", from), house("sola-house", "sola", from))
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.expect(0, "governor status --key ann.key", `mwh \(rehearsal\): not known yet. There are no two recent months`) // before an epoch ends
	claim := func(ago, kWh int) {
		f.write("claim.csv", "Meter|Delivered (kWh)", fmt.Sprint("sola-1|", kWh), fmt.Sprint("sola-2|", 2*kWh))
		f.run("claim submit claim.csv --month %s --key sola.key --yes", monthAgo(ago))
		f.run("claim sheet --month %s --out check-%[1]s.csv --key vera.key", monthAgo(ago))
		f.fill("check-"+monthAgo(ago)+".csv", "checked.csv")
		f.run("claim sign checked.csv --key vera.key --yes")
	}
	f.rows("providers red The deadline has passed for the claim grant/sola/", "markets grey No claim was decided",
		"economics grey no two recent months", "governor grey That takes two months of mwh.")

	claim(3, 300)
	claim(2, 100)
	f.until("the dearer month is red", func() bool {
		out, _ := f.command(f.Context(), "readiness --skip-replay --key ann.key").Output()
		text := strings.Join(strings.Fields(string(out)), " ")
		return strings.Contains(text, "Against the month before: price +20.0 %.") && strings.Contains(text, "Not steady: mwh (price +20.0 %).")
	})
	f.expect(0, "governor status --key ann.key", `rose\s+from\s+100.00\s+USD\s+to\s+120.00\s+USD`)

	claim(1, 250)
	f.ready("providers green 1 of 1 provider, 0 silent meters, 0 missing claims", "governor green 1 steady in rehearsal, 0 not; too few months to judge connections", "markets green in connections")
}
