package crosscheck

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func claimsOf(c Comparison) (text string) {
	for _, d := range c.Claims {
		text += fmt.Sprintf("%d claims %d, owed %d; ", d.Settlement, d.Units, d.Owed)
	}
	if c.Unclaimable > 0 {
		text += fmt.Sprintf("unclaimable %d; ", c.Unclaimable)
	}
	return text
}

func claimOnSecondDay(status, endedBy string, units, upheld api.Uint64) func([]settlement) {
	return func(s []settlement) {
		s[1].addDispute(api.Dispute{Reason: oracle.WronglyExcluded, Status: status, EndedBy: endedBy, Units: units, Upheld: upheld})
	}
}

func TestClaims(t *testing.T) {
	const all = "2 claims 12000, owed 36000; "
	halved, caughtUp := []uint64{12000, 24000, 24000}, []uint64{0, 12000}
	release := func(s []settlement) { s[0].held, s[0].claimable = false, false }
	for _, c := range []struct {
		name            string
		units, excluded []uint64 // of each day; the file has three days of 24,000
		statuses        map[int]string
		change          func(s []settlement)
		want            string
	}{
		{name: "an inverter catches up", units: halved, excluded: caughtUp, want: all},
		{name: "after a release", units: halved, excluded: caughtUp, change: release, want: all},
		{name: "within the percentage", units: []uint64{23500, 24000}, excluded: []uint64{0, 500}, want: "2 claims 500, owed 24500; "},
		{name: "below the least units", units: []uint64{23900, 24000}, excluded: []uint64{0, 100}},
		{name: "with a false jump", units: halved, excluded: []uint64{0, 90000}, want: all},
		{name: "in two steps", units: halved, excluded: []uint64{0, 7000, 7000}, want: "2 claims 7000, owed 31000; 3 claims 5000, owed 29000; "},
		{name: "a false jump", units: []uint64{24000, 24000}, excluded: caughtUp},
		{name: "a false jump of a meter that is 1 % low", units: []uint64{23760, 23760}, excluded: caughtUp},
		{name: "a shortfall after the jump", units: []uint64{24000, 24000, 12000}, excluded: caughtUp},
		{name: "made up later", units: []uint64{12000, 24000, 36000}, excluded: caughtUp},
		{name: "made up behind a gap", units: []uint64{12000, 24000, 36000}, excluded: caughtUp, statuses: map[int]string{60: "gap"}},
		{name: "an estimated shortfall", units: halved, excluded: caughtUp, statuses: map[int]string{5: "estimated"}},
		{name: "beyond the file", units: []uint64{12000, 24000, 24000, 0}, excluded: []uint64{0, 0, 0, 12000}},
		{name: "cut by an agreement", units: halved, excluded: caughtUp, change: func(s []settlement) { s[0].cut = 12000 }},
		{name: "refunded", units: []uint64{24000, 24000}, excluded: caughtUp, change: func(s []settlement) { s[0].disputed = 12000 }},
		{name: "lowered by oracles", units: []uint64{12000, 24000, 24000, 36000}, excluded: caughtUp, change: func(s []settlement) { s[3].lowered = 12000 }},
		{name: "used by a released exclusion", units: halved, excluded: []uint64{12000, 12000}, change: release},
		{name: "claimed with another settlement", units: halved, excluded: []uint64{12000, 12000}, change: claimOnSecondDay(fsm.DisputeOpen, "", 12000, 0)},
		{name: "claimed", units: halved, excluded: caughtUp, change: claimOnSecondDay(fsm.DisputeOpen, "", 12000, 0)},
		{name: "partly claimed", units: halved, excluded: caughtUp, change: claimOnSecondDay(fsm.DisputeOpen, "", 2000, 0), want: "2 claims 10000, owed 36000; "},
		{name: "restored", units: halved, excluded: caughtUp, change: claimOnSecondDay(fsm.DisputeUpheld, oracle.ByDecision, 12000, 12000)},
		{name: "denied", units: halved, excluded: caughtUp, change: claimOnSecondDay(fsm.DisputeUpheld, oracle.ByDecision, 12000, 2000), want: "unclaimable 10000; "},
		{name: "never decided", units: halved, excluded: caughtUp, change: claimOnSecondDay(fsm.DisputeDismissed, oracle.BySilence, 12000, 0), want: all},
	} {
		settlements := daily(c.units...)
		for i, units := range c.excluded {
			settlements[i].excluded, settlements[i].claimable = units, true
		}
		if c.change != nil {
			c.change(settlements)
		}
		if got := claimsOf(compare(settlements, fileOf(slices.Repeat([]uint64{1000}, 72), c.statuses, false), nil, usual)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRestoredUnitsDoNotLowerTheTotal(t *testing.T) {
	units := new(api.Uint64(400))
	if s, err := settlementOf(api.Settlement{Delta: units, UnitPrice: units, Restores: 1, ExcludedBefore: 400}); err != nil || s.lowered != 0 {
		t.Errorf("%+v, %v", s, err)
	}
}

// A meter holds energy back and catches up at will, and has false jumps. Settlements end at any minute, and the file has hours.
func TestNoClaimPaysMoreThanTheTruth(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const minutes = 12 * 60
		perMinute := rapid.SliceOfN(rapid.Uint64Range(0, capacity/60), minutes, minutes).Draw(t, "Wh")
		hours := make([]uint64, minutes/60)
		for i, wh := range perMinute {
			hours[i/60] += wh
		}
		cuts := slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.IntRange(0, minutes), 2, 12, rapid.ID).Draw(t, "cuts")))
		settlements, file := daily(make([]uint64, len(cuts)-1)...), fileOf(hours, nil, false)
		var unpaid uint64
		for i := range settlements {
			for _, wh := range perMinute[cuts[i]:cuts[i+1]] {
				unpaid += wh
			}
			s := &settlements[i]
			s.from, s.to, s.claimable = int64(cuts[i])*60_000, int64(cuts[i+1])*60_000, true
			s.units, s.excluded = rapid.Uint64Range(0, unpaid).Draw(t, "units"), rapid.Uint64Range(0, 2*capacity).Draw(t, "excluded")
			unpaid -= s.units
		}
		for _, d := range compare(settlements, file, nil, usual).Claims {
			s := &settlements[d.Settlement-1]
			if d.Units > unpaid || d.Units > s.excluded {
				t.Fatalf("%+v, but %d Wh are unpaid and %d excluded", d, unpaid, s.excluded)
			}
			s.claimed, unpaid = d.Units, unpaid-d.Units
		}
		if second := compare(settlements, file, nil, usual); len(second.Claims) > 0 {
			t.Fatalf("a second check claims again: %s", claimsOf(second))
		}
	})
}
