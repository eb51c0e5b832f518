//go:build system

package meters

import (
	"fmt"
	"slices"
	"testing"
)

// One of two inverters is missing for a day, which is released before the meter catches up in one jump.
func TestConfirmedCatchUpIsClaimedOnce(t *testing.T) {
	t.Parallel()
	const id, noon = "home-0000", halfHours + 24
	truth := homes{id: slices.Repeat([]uint64{4000}, days*halfHours)}
	reported := homes{id: slices.Concat(slices.Repeat([]uint64{2000}, halfHours), truth[id][halfHours:])}
	reported[id][noon] += halfHours * 2000
	s := newSandbox(t)
	s.Expect(0, "market set --from-start --mode batch --batch-interval 2s --dispute-window 1s --dispute-bond 1000"+asAdmins)
	s.register(truth)
	s.deliver(reported, 0)
	s.Await("settlements --key audrey.key --json", `^\[\]`)
	s.Expect(0, "market set --dispute-window 7d"+asAdmins)
	s.Await("market show energy --key audrey.key --json", `(?s)"dispute_window_blocks": "604800".*"scheduled": \[\]`)
	s.deliver(reported, 1)

	const check = "oracle check grid.csv --tz UTC --values interval "
	s.write("grid.csv", truth.csv(0, days, nil))
	s.Expect(1, check+"--key olga.key", `25.00 EUR .* excluded\n`, "confirms 100 kWh", "Not claimed")
	s.Expect(1, check+"--dispute --yes --key sunny.key", "InsufficientFunds", "Ask an oracle")
	s.Expect(1, check+"--dispute --yes --key city.key", "would make you pay at once")
	for _, key := range []string{"olga.key", "olga.key", "omar.key"} {
		s.check(0, "--dispute --yes --key "+key)
	}
	open := s.openDisputes()
	if len(open) != 1 || open[0].Units != 100_000 || open[0].Bond != "0" {
		t.Fatalf("want one claim of the catch-up and of its half hour: %+v", open)
	}
	s.Expect(0, fmt.Sprint("dispute resolve --uphold energy/", open[0].Number, asAdmins))
	if r := s.check(0, "--dispute --yes --key olga.key"); len(r.with("claimed")) != 1 || len(s.openDisputes()) > 0 {
		t.Errorf("after the decision: %+v", r)
	}
}
