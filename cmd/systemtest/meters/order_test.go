//go:build system

package meters

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The oracles reject the reading that adds a late day, and the next file takes its time.
func TestFailedAdditionIsNamed(t *testing.T) {
	t.Parallel()
	const id = "home-0000"
	truth := homes{id: slices.Repeat([]uint64{625}, (days+1)*halfHours)}
	s := newSandbox(t)
	s.register(truth)
	s.deliver(truth, 0)
	s.deliver(truth, 2)
	late := firstDay.AddDate(0, 0, 1).UnixMilli()
	status := "only." + strconv.FormatInt(late, 36) + ".1ffuo0.n5c"
	at := firstDay.AddDate(0, 0, days).Add(30 * time.Minute).Format(time.RFC3339)
	s.Expect(0, "energy submit-reading --meter "+id+" --register 90 --measured-at "+at+" --meter-status "+status+" --key sunny.key")
	s.Await("meter show "+id+" --key sunny.key --json", `"pending": 0`)
	s.write("day.csv", truth.csv(days, days+1, nil))
	s.Expect(1, "energy import day.csv --tz UTC --values interval --key sunny.key", "no later one includes it")
}

// The second day arrives last, and the first one again with lower values. Credited readings wait for their settlement.
func TestLateFileIsPaidOnce(t *testing.T) {
	t.Parallel()
	const id, send = "home-0000", "energy import day.csv --tz UTC --values interval --key sunny.key"
	truth := homes{id: slices.Repeat([]uint64{625}, (days+1)*halfHours)}
	s := newSandbox(t)
	s.holdForAWeek("--mode batch --batch-interval 24h")
	s.register(truth)
	importDay := func(status, day int, flags string, patterns ...string) {
		t.Helper()
		s.write("day.csv", truth.csv(day, day+1, nil))
		s.Expect(status, send+flags, patterns...)
		s.Await("meter show "+id+" --key sunny.key --json", `"pending": 0`)
	}
	importDay(0, 0, "")
	importDay(0, 2, "", "warning: meter home-0000 has no values from")
	importDay(1, 1, "", "the file has 30 kWh and the cluster 0 kWh", "--add-missing")
	importDay(0, 1, " --add-missing", "1 readings received", "30 kWh from .* are added")
	importDay(0, 1, " --add-missing", "0 readings received")
	importDay(0, 3, "", "1.875 kWh from .* are added")
	s.Expect(0, "settle "+id+" --key sunny.key --yes")
	for day := range days + 1 {
		importDay(0, day, " --add-missing", "0 readings received")
	}
	rig.Await(t, "the settlement of four days", func() error { return rig.Lacks(fmt.Sprint(*s.settlements()[0].Delta), "^120000$") })

	s.write("grid.csv", truth.csv(0, days+1, nil))
	s.Expect(0, "oracle check grid.csv --tz UTC --values interval --key olga.key", ` ok\n`)

	warnings := func(wh uint64) string {
		truth[id][5] = wh
		s.write("day.csv", truth.csv(0, 1, nil))
		out, err := s.Command(s.Context(), send).CombinedOutput()
		must(t, err)
		return string(out)
	}
	for _, c := range []struct {
		wh   uint64
		owed string
	}{{125, "119.5"}, {25, "119.4"}} {
		out := warnings(c.wh)
		dispute := regexp.MustCompile(`(dispute open energy/\d+ --reason not_owed) --note '(.*)' --owed ` + c.owed + `\s`).FindStringSubmatch(out)
		if dispute == nil {
			t.Fatalf("no dispute that leaves %s kWh in:\n%s", c.owed, out)
		}
		if out, err := s.Command(s.Context(), dispute[1]+" --key sunny.key --yes --owed "+c.owed, "--note", dispute[2]).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if out := warnings(c.wh); strings.Contains(out, "too much") {
			t.Errorf("after the dispute:\n%s", out)
		}
	}
	truth[id][5] = 325
	importDay(1, 0, "", "add the missing 0.3 kWh")
}
