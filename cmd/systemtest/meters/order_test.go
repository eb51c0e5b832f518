//go:build system

package meters

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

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

	truth[id][5] = 125
	s.write("day.csv", truth.csv(0, 1, nil))
	out, err := s.Command(s.Context(), send).CombinedOutput()
	must(t, err)
	dispute := regexp.MustCompile(`dispute open energy/\d+ --reason not_owed --owed 119.5\b`).Find(out)
	if dispute == nil {
		t.Fatalf("no dispute of 0.5 kWh in:\n%s", out)
	}
	s.Expect(0, string(dispute)+" --key sunny.key --yes")
	importDay(0, 0, "", "has a dispute already")
}
