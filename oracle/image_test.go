package oracle

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/tlog"
)

// reload loads the image of a state into a new one.
func reload(t interface{ Fatal(...any) }, s *State) *State {
	out := NewState()
	s.Image(func(row []byte) {
		if err := out.Load(row); err != nil {
			t.Fatal(err)
		}
	})
	consistent(t, out)
	return out
}

// requireEqual compares two states by their images and by the results of all
// queries. A value missing from the image would be equal in both images.
func requireEqual(t interface {
	Fatal(...any)
	Fatalf(string, ...any)
}, a, b *State,
) {
	if rows(a) != rows(b) {
		t.Fatalf("images differ:\n%s\n%s", rows(a), rows(b))
	}
	if x, y := describeState(a), describeState(b); x != y {
		t.Fatalf("answers differ:\n%s\n%s", x, y)
	}
}

// describeState returns the results of all queries as one string.
func describeState(s *State) string {
	var b strings.Builder
	line := func(v any) { fmt.Fprintf(&b, "%+v\n", v) }
	s.Markets(func(m Market) bool {
		line(m)
		s.Scheduled(m.ID, func(epoch uint64, m Market) bool {
			line(epoch)
			line(m)
			return true
		})
		line(s.Weights(m.ID))
		newest, _ := s.Electorate(m.ID, 0)
		for back := range min(newest.Number, 20) {
			e, ok := s.Electorate(m.ID, newest.Number-back)
			line(ok)
			line(e)
		}
		line(s.LastNumber(m.ID))
		line(s.LastSettlement(m.ID))
		s.LiveReadings(m.ID, 0, func(r Reading) bool {
			line(r)
			return true
		})
		s.Settlements(m.ID, 0, func(set Settlement) bool {
			line(set)
			return true
		})
		return true
	})
	s.Providers("", func(p Provider) bool {
		line(p)
		return true
	})
	s.Meters("", func(m Meter) bool {
		line(m)
		s.LiveReadingsOfMeter(m.ID, 0, func(r Reading) bool {
			line(r.Number)
			return true
		})
		return true
	})
	s.Agreements("", "", func(a Agreement) bool {
		line(a)
		s.WaitingMeters(a.Payer, a.Provider, func(m Meter) bool {
			line(m.ID)
			return true
		})
		return true
	})
	return b.String()
}

// populated returns a small state with rows in every table.
func populated(t testing.TB) *State {
	t.Helper()
	s := world(t, energy(), 3, "cellar", "roof")
	take(t, s, at(0), "roof", 100)
	attest(t, s, at(0), oracleNamed(0), 1, 1)
	attest(t, s, at(0), oracleNamed(1), 1, 1)
	take(t, s, at(hourMs), "roof", 8_110)
	attest(t, s, at(hourMs), oracleNamed(0), 2, 2)
	attest(t, s, at(hourMs), oracleNamed(1), 2, 2)
	allowed(t, s.AddProvider("moon"))
	allowed(t, s.SetProviderActive("moon", false))
	allowed(t, s.SetOracleWeight("energy", oracleNamed(2), 7))
	s.BeginEpoch(at(0), 1)
	take(t, s, at(2*hourMs), "roof", 9_000)
	take(t, s, at(3*hourMs), "roof", 9_900)
	for _, rejects := range [][]uint64{nil, {3}} {
		_, _, ref := s.Attest(at(3*hourMs), oracleNamed(1), Attestation{
			Market: "energy", Ranges: []Range{rangeOf(t, s, 3, 3)}, Rejects: rejects, Values: []Value{{3, 9_001}},
		})
		allowed(t, ref)
	}
	attest(t, s, at(3*hourMs), oracleNamed(2), 4, 4)
	water := energy()
	water.ID, water.Unit, water.Stage = "water", "m3", StageRehearsal
	allowed(t, s.AddMarket(water))
	water.UnitPrice = 3
	allowed(t, s.ScheduleMarket(water, 9, 1))
	consistent(t, s)
	return s
}

func TestImageAgain(t *testing.T) { requireEqual(t, populated(t), reload(t, populated(t))) }

// TestImageGolden pins the bytes of rows of every table.
func TestImageGolden(t *testing.T) {
	text := func(s string) string { return fmt.Sprintf("%02x%x", len(s), s) }
	u64 := func(v uint64) string { return fmt.Sprintf("%016x", v) }
	u32 := func(v uint32) string { return fmt.Sprintf("%08x", v) }
	energyKey, id2 := text("energy"), identity(2)
	root2 := tlog.RecordHash(id2[:])
	terms := func(unit string, price uint64, stage string) string {
		return text("electricity") + text(unit) + u64(price) + text("BLOCK") + u32(100) + u64(300_000) + u64(7*24*hourMs) + u64(24*hourMs) +
			u32(50_000) + u32(660_000) + u64(100_000) + u64(100) + u64(0) + u64(10) + u32(3) + u32(10_000) + u32(1_000) + u32(MaxLiveReadings) + text(ModeRealTime) + text(stage)
	}
	none := strings.Repeat(u64(0), 4)
	history := u64(0) + u64(0) + "00" + "01" + u64(0) + u64(25) + u32(100) // no change, and one price
	want := []string{
		"01" + energyKey + terms("kWh", 25, "live") + u64(2) + u64(4) + u64(1) + u64(0) + history,
		"01" + text("water") + terms("m3", 25, "rehearsal") + u64(0) + u64(0) + u64(0) + u64(0) + history,
		"02" + text("water") + u64(9) + terms("m3", 3, "rehearsal"),
		"03" + energyKey + text("oracle00") + u64(1),
		"03" + energyKey + text("oracle01") + u64(1),
		"03" + energyKey + text("oracle02") + u64(7),
		"04" + energyKey + u64(2) + u64(1) + u32(660_000) + "03" + text("oracle00") + u64(1) + text("oracle01") + u64(1) + text("oracle02") + u64(7),
		"05" + text("moon") + "00" + none + none + u64(0),
		"05" + text("sun") + "01" + u64(0) + u64(million) + u64(3*million) + u64(million) + u64(0) + u64(million) + u64(0) + u64(million) + u64(0),
		"06" + text("cellar") + energyKey + text("sun") + text("grid") + u64(10_000) + u64(quarter) + u64(0) + "03" + "00" + u64(0) + u64(0) + u64(0) + u64(0) + u32(0) + strings.Repeat(u64(0), 5) + u32(0) + "00",
		"06" + text("roof") + energyKey + text("sun") + text("grid") + u64(10_000) + u64(quarter) + u64(0) + "03" + "01" + u64(8_110) + u64(0) + u64(morning+hourMs) + u64(250) + u32(0) + u64(0) + u64(morning) + strings.Repeat(u64(0), 3) + u32(0) + "00",
		"07" + energyKey + u64(1) + "04" + identity(1).String() + id2.String() + identity(3).String() + identity(4).String() + u64(0),
		"08" + energyKey + u64(3) + identity(3).String() + text("roof") + u64(9_000) + u64(morning+2*hourMs) + u64(morning+2*hourMs) +
			u64(morning+2*hourMs) + u64(7_200) + u64(107_200) + u64(2) + text("synced") + text("ok") + u64(0b010) + u64(0) + "00" + u64(0b010) + "01" + "01" + u64(9_001) + "00",
		"08" + energyKey + u64(4) + identity(4).String() + text("roof") + u64(9_900) + u64(morning+3*hourMs) + u64(morning+3*hourMs) +
			u64(morning+3*hourMs) + u64(10_800) + u64(110_800) + u64(2) + text("synced") + text("ok") + u64(0b100) + u64(0) + "01" + u64(0) + "00" + "00",
		"09" + energyKey + u64(1) + text("roof") + text("sun") + text("grid") + text("BLOCK") + hex.EncodeToString(root2[:]) +
			u64(1) + u64(2) + u64(2) + u64(100) + u64(8_110) + u64(8_010) + u64(0) + u64(0) + u64(morning) + u64(morning+hourMs) + u64(25) + u64(0) + u64(250) +
			u64(3_600) + u64(0) + u64(0) + u64(200) + u64(0) + u64(2) + u64(0) + u64(198) + "03" + u32(100) + u32(0) + u32(0) + "00" +
			strings.Repeat("00", 2*5*8+8+8+4+1+1+1+8), // nothing is disputed
		"0b" + energyKey + text("oracle00") + u64(2) + u64(0) + u64(0) + u64(1) + u64(0) + u64(2) + u64(0),
		"0b" + energyKey + text("oracle01") + u64(2) + u64(0) + u64(0) + u64(1) + u64(1) + u64(3) + u64(10_800),
		"0b" + energyKey + text("oracle02") + u64(1) + u64(0) + u64(0) + u64(2) + u64(0) + u64(4) + u64(0),
	}
	got := image(populated(t))
	if len(got) != len(want) {
		t.Fatalf("%d rows, want %d", len(got), len(want))
	}
	for i, row := range got {
		if hex.EncodeToString(row) != want[i] {
			t.Errorf("row %d is\n%x, want\n%s", i, row, want[i])
		}
	}
}

// TestImageSeesEverything changes one value at a time and requires a different
// image.
func TestImageSeesEverything(t *testing.T) {
	base := populated(t)
	seen := map[string]string{rows(base): "nothing"}
	for name, change := range map[string]func(s *State){
		"weight":     func(s *State) { s.SetOracleWeight("energy", oracleNamed(0), 2) },
		"active":     func(s *State) { s.SetProviderActive("moon", true) },
		"provider":   func(s *State) { s.AddProvider("star") },
		"meter":      func(s *State) { s.AddMeter(meterNamed("attic")) },
		"scheduled":  func(s *State) { s.ScheduleMarket(energy(), 99, 1) },
		"activated":  func(s *State) { s.BeginEpoch(at(0), 9) },
		"vote":       func(s *State) { attest(t, s, at(4*hourMs), oracleNamed(0), 3, 3) },
		"other vote": func(s *State) { castVote(t, s, at(4*hourMs), 0, 3, false) },
		"value":      func(s *State) { castVote(t, s, at(4*hourMs), 0, 3, true, 1) },
		"contra":     func(s *State) { castVote(t, s, at(4*hourMs), 2, 4, false) },
		"expired":    func(s *State) { s.Expire(at(4*hourMs), "energy", 3) },
		"funded":     func(s *State) { s.StartDisputeWindow("energy", 1, at(4*hourMs)) },
		"released":   func(s *State) { s.StartDisputeWindow("energy", 1, at(0)); s.Release("energy", 1) },
		"reading":    func(s *State) { take(t, s, at(4*hourMs), "cellar", 1) },
		"balance":    func(s *State) { m, _ := s.meters.Get("roof"); m.remainder++; s.meters.Set("roof", m) },
	} {
		s := base.Copy()
		change(s)
		if other, ok := seen[rows(s)]; ok {
			t.Errorf("%s looks like %s", name, other)
		}
		seen[rows(s)] = name
	}
}

// A digest visits every row, so a row must not allocate.
func TestImageAllocations(t *testing.T) {
	s := world(t, energy(), 1, fleet(1_000)...)
	for i := range 3_000 {
		take(t, s, at(quarter*int64(i/1_000)), fmt.Sprintf("site-%06d.main", i%1_000), uint64(i))
	}
	attest(t, s, at(hourMs), oracleNamed(0), 1, 1_000)
	attest(t, s, at(hourMs), oracleNamed(0), 1_001, 2_000)
	if n := testing.AllocsPerRun(1, func() { s.Image(func([]byte) {}) }); n > 100 {
		t.Errorf("an image of 1,000 meters, readings and settlements allocates %v times", n)
	}
}
