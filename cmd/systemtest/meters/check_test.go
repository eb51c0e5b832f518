//go:build system

package meters

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/testrun/curves"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	halfHours = 48
	days      = 3
)

// homes has the Wh of each half hour of three days, by meter.
type homes map[string][]uint64

// firstDay is the start of three days that ended at least three days ago.
var firstDay = time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -2*days)

func generatedHomes(n int) homes {
	h := homes{}
	for i := range n {
		id := fmt.Sprintf("home-%04d", i)
		for step := range days * halfHours {
			h[id] = append(h[id], uint64(40+(step*37+i*101)%450))
		}
	}
	return h
}

// publicHomes returns the first three days of each household of the Smart Grid Smart City trial.
func publicHomes(t testing.TB) homes {
	_, rows := curves.Table(t, "sgsc", "sgsc_30_households_2013-09-09_8weeks.csv")
	h := homes{}
	for _, row := range rows {
		if id := "m-" + row[0]; len(h[id]) < days*halfHours {
			h[id] = append(h[id], uint64(math.Round(1000*curves.Number(t, row[4]))))
		}
	}
	return h
}

// csv returns the values from one day up to another. edit may change the cells of a row, or drop it.
func (h homes) csv(from, to int, edit func(id string, step int, row []string) []string) string {
	var text strings.Builder
	text.WriteString("meter,start,kWh,quality\n")
	for _, id := range slices.Sorted(maps.Keys(h)) {
		for step := from * halfHours; step < to*halfHours; step++ {
			row := []string{id, firstDay.Add(time.Duration(step) * 30 * time.Minute).Format(time.RFC3339), unit.Plain(h[id][step], 3), "actual"}
			if edit != nil {
				row = edit(id, step, row)
			}
			if row != nil {
				text.WriteString(strings.Join(row, ",") + "\n")
			}
		}
	}
	return text.String()
}

func (h homes) sum(id string) (wh uint64) {
	for _, value := range h[id] {
		wh += value
	}
	return wh
}

func (s sandbox) register(h homes) {
	s.Helper()
	list := "meter,provider,payer,capacity,interval,decimals,start\n"
	for id := range h {
		list += id + ",sunny,city,20,30m,3,0\n"
	}
	s.write("register.csv", list)
	s.Expect(0, "meter register --file register.csv --counts-from "+firstDay.Format(time.RFC3339)+asAdmins)
}

// deliver imports one day, and waits until all of it is settled.
func (s sandbox) deliver(h homes, day int) {
	s.Helper()
	s.write("day.csv", h.csv(day, day+1, nil))
	if out, err := s.Command(s.Context(), "energy import day.csv --tz UTC --values interval --key sunny.key").CombinedOutput(); err != nil {
		s.Fatalf("import: %v\n%s", err, out)
	}
	end := firstDay.AddDate(0, 0, day+1).UnixMilli()
	rig.Await(s, "the settlements of the day", func() error {
		var meters []api.Meter
		s.decode(0, "meter list --key audrey.key", &meters)
		for _, m := range meters {
			if h[m.Meter] != nil && (m.Base.MeasuredAt != end || m.Span != nil) {
				return fmt.Errorf("meter %s is not settled", m.Meter)
			}
		}
		return nil
	})
}

type checkReport struct {
	Meters []struct {
		Meter, Result string
		SettledKWh    string `json:"settled_kwh"`
		MeasuredKWh   string `json:"measured_kwh"`
		AtStake       string `json:"at_stake"`
		Deadline      int64
	}
}

// with returns the meters that have a result.
func (r checkReport) with(result string) (ids []string) {
	for _, m := range r.Meters {
		if m.Result == result {
			ids = append(ids, m.Meter)
		}
	}
	return ids
}

func (s sandbox) check(status int, flags string) (r checkReport) {
	s.Helper()
	s.decode(status, "oracle check grid.csv --tz UTC --values interval "+flags, &r)
	return r
}

func (s sandbox) openDisputes() (list []api.Dispute) {
	s.Helper()
	s.decode(0, "dispute list --key audrey.key", &list)
	return list
}

// threeInflated returns what the providers report, and the meters that are 10 % too high.
func threeInflated(truth homes) (reported homes, inflated []string) {
	ids := slices.Sorted(maps.Keys(truth))
	inflated = []string{ids[3], ids[14], ids[25]}
	reported = maps.Clone(truth)
	for _, id := range inflated {
		reported[id] = slices.Clone(truth[id])
		for i, wh := range truth[id] {
			reported[id][i] = (wh*11 + 5) / 10
		}
	}
	return reported, inflated
}

func TestExactlyTheInflatedHomesAreDisputed(t *testing.T) {
	t.Parallel()
	truth := generatedHomes(30)
	if os.Getenv("TALLYVAULT_TESTDATA") != "" {
		truth = publicHomes(t)
	}
	reported, inflated := threeInflated(truth)
	s := newSandbox(t)
	// The full run also waits for the release.
	s.Expect(0, "market set --from-start --mode batch --batch-interval 3s --dispute-window "+testrun.Size("7d", "90s")+asAdmins)
	s.register(truth)
	for day := range days {
		s.deliver(reported, day)
	}

	// Gaps and estimates of zero make no surplus, and neither does a file of one day.
	honest := slices.Sorted(maps.Keys(truth))[:2]
	s.write("grid.csv", reported.csv(0, days, func(id string, step int, row []string) []string {
		switch isEvening := step >= 30 && step < 46; {
		case isEvening && id == honest[0]:
			return nil
		case isEvening && id == honest[1]:
			row[2], row[3] = "0", "estimated"
		}
		return row
	}))
	if r := s.check(1, "--dispute --yes --key olga.key"); !slices.Equal(r.with("partial"), honest) || len(r.with("ok")) != 28 {
		t.Fatalf("with a gap and estimates: %+v", r)
	}
	s.write("grid.csv", reported.csv(1, 2, nil))
	s.check(0, "--dispute --yes --key olga.key")

	s.write("grid.csv", truth.csv(0, days, nil))
	s.Expect(1, "oracle check grid.csv --tz UTC --values interval --key olga.key", inflated[0]+` .* EUR +\d{4}-.* surplus\n`, "Pass --dispute")
	s.Expect(1, "oracle check grid.csv --tz UTC --values interval --dispute --key olga.key", "not signed")
	if open := s.openDisputes(); len(open) > 0 {
		t.Fatalf("disputes without consent: %+v", open)
	}
	first := s.check(0, "--dispute --yes --key olga.key")
	for _, m := range first.Meters {
		if m.SettledKWh != unit.Plain(reported.sum(m.Meter), 3) || m.MeasuredKWh != unit.Plain(truth.sum(m.Meter), 3) || m.Deadline < time.Now().UnixMilli() {
			t.Errorf("%+v, want %d Wh settled and %d measured", m, reported.sum(m.Meter), truth.sum(m.Meter))
		}
	}
	open := s.openDisputes()
	disputed, names := map[string]bool{}, ""
	for _, d := range open {
		disputed[d.Meter], names = true, fmt.Sprintf("%s energy/%d", names, d.Number)
	}
	if got := slices.Sorted(maps.Keys(disputed)); !slices.Equal(got, inflated) || !slices.Equal(first.with("surplus"), inflated) {
		t.Fatalf("disputed: %v, want %v", got, inflated)
	}

	// A second oracle has a file that is 1 Wh lower each day.
	s.write("grid.csv", truth.csv(0, days, func(id string, step int, row []string) []string {
		if step%halfHours == 0 {
			row[2] = unit.Plain(max(truth[id][step], 1)-1, 3)
		}
		return row
	}))
	for _, key := range []string{"olga.key", "omar.key"} {
		if again := s.check(0, "--dispute --yes --key "+key); !slices.Equal(again.with("disputed"), inflated) || len(s.openDisputes()) != len(open) {
			t.Fatalf("a repeat with %s: %+v", key, again)
		}
	}
	s.Expect(0, "dispute resolve --uphold"+names+asAdmins)
	s.check(0, "--dispute --yes --key olga.key")
	if left := s.openDisputes(); len(left) > 0 {
		t.Fatalf("after the decision: %+v", left)
	}
	s.expectPayment(truth, inflated)
}

// expectPayment checks that each meter earns the price of its true energy, to within a cent for each settlement.
func (s sandbox) expectPayment(truth homes, inflated []string) {
	cents := func(text string) int {
		n, err := strconv.Atoi(cmp.Or(text, "0"))
		must(s, err)
		return n
	}
	earned, count, net := map[string]int{}, map[string]int{}, 0
	for _, set := range s.settlements() {
		earned[set.Meter] += cents(set.Gross) - cents(set.Refunded)
		count[set.Meter]++
		net += cents(set.ToRelease)
	}
	for id := range truth {
		want := int(truth.sum(id) * 25 / 1000)
		if max(earned[id]-want, want-earned[id]) > count[id] {
			s.Errorf("meter %s earns %d cents, want %d", id, earned[id], want)
		}
		if slices.Contains(inflated, id) {
			s.Logf("meter %s earns %d cents for %d Wh, which are worth %d", id, earned[id], truth.sum(id), want)
		}
	}
	if testrun.Full() {
		rig.AwaitWithin(s, 3*time.Minute, "the release", func() error {
			var providers []struct{ Standing api.Provider }
			s.decode(0, "provider list --key audrey.key", &providers)
			return rig.Lacks(providers[0].Standing.Available, fmt.Sprintf("^%d$", net))
		})
	}
}

// A meter that was stuck for an evening catches up on the next day, when the first one is released already.
func TestCatchUpAfterAReleaseIsNoSurplus(t *testing.T) {
	t.Parallel()
	truth := generatedHomes(1)
	stuck := slices.Clone(truth["home-0000"])
	for step := 36; step < halfHours; step++ {
		stuck[halfHours], stuck[step] = stuck[halfHours]+stuck[step], 0
	}
	reported := homes{"home-0000": stuck}
	s := newSandbox(t)
	s.Expect(0, "market set --from-start --mode batch --batch-interval 2s --dispute-window 1s"+asAdmins)
	s.register(truth)
	s.deliver(reported, 0)
	s.Await("settlements --key audrey.key --json", `^\[\]`)
	s.write("grid.csv", truth.csv(0, days, nil))
	s.Expect(1, "oracle check grid.csv --tz UTC --values interval --key olga.key", "no held settlement", "longer dispute window")

	s.Expect(0, "market set --dispute-window 7d"+asAdmins)
	s.Await("market show energy --key audrey.key --json", `(?s)"dispute_window_blocks": "604800".*"scheduled": \[\]`)
	s.deliver(reported, 1)
	if r := s.check(0, "--dispute --yes --key olga.key"); len(r.with("ok")) != 1 || r.Meters[0].SettledKWh == r.Meters[0].MeasuredKWh {
		t.Errorf("%+v", r)
	}
	s.write("grid.csv", truth.csv(1, days, nil))
	if r := s.check(1, "--key olga.key"); len(r.with("surplus")) != 1 {
		t.Errorf("a file without the first day cannot show the shortfall, but: %+v", r)
	}
	s.checkValuesOfASeries()
}
