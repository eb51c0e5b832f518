package oracle

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// connection registers a meter that is paid once.
func connection(id string) MeterChange {
	return MeterChange{
		ID: id, Market: new("energy"), Provider: new("sun"), Payer: new("grid"), Decimals: new(uint8(0)), Start: new(uint64(0)),
		Capacity: new(uint64(1)), IntervalMs: new(int64(quarter)), Highest: new(uint64(1)),
	}
}

func TestConnectionIsPaidOnce(t *testing.T) {
	s := world(t, energy(), 3)
	allowed(t, s.SetMeter(at(0), connection("hut")))
	expect(t, accept(t, s, at(hourMs), "hut", 1), "credited 1", "settled 1 delta 1 gross 25 fee 0 net 25")
	expect(t, accept(t, s, at(2*hourMs), "hut", 1), "credited 2", "settled 2 delta 0 gross 0 fee 0 net 0", "due-release 2 at 7300")
	_, _, ref := s.Submit(at(3*hourMs), "sun", reading(at(3*hourMs), "hut", 2), identity(3))
	refused(t, ref, "SettlementConflict reason=above_highest register=2 highest=1")
}

func TestRetiredMeter(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	take(t, s, at(hourMs), "roof", 1_000)
	take(t, s, at(2*hourMs), "roof", 2_000)
	c := at(3 * hourMs)
	allowed(t, s.SetMeter(c, MeterChange{ID: "roof", Until: new(int64(morning + hourMs))}))
	attest(t, s, c, oracleNamed(0), 2, 3)
	_, fx := attest(t, s, c, oracleNamed(1), 2, 3)
	expect(t, fx, "credited 2", "settled 2 delta 1000 gross 25 fee 0 net 25", "closed 3 rejected retired")
	const retired = "SettlementConflict reason=retired measured_at=1700010800000 until=1700003600000"
	_, _, ref := s.Submit(c, "sun", reading(c, "roof", 3_000), identity(4))
	refused(t, ref, retired)
	refused(t, rebase(s, "roof", 0, c.Now, RebaseSwap), retired)
	allowed(t, s.SetMeter(c, MeterChange{ID: "roof", Until: new(int64(0))}))
	expect(t, accept(t, s, c, "roof", 3_000), "credited 4", "settled 4 delta 2000 gross 50 fee 0 net 50")
}

// A live reading closes by the meter's present row, whether or not the state was loaded meanwhile.
func TestLiveReadingFollowsTheChangedMeter(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	take(t, s, at(0), "roof", 1_000)
	allowed(t, s.SetMeter(at(0), MeterChange{ID: "roof", Capacity: new(uint64(100))}))
	for _, s := range []*State{reload(t, s), s} {
		castVote(t, s, at(0), 0, 1, true, 1_050)
		expect(t, castVote(t, s, at(0), 1, 1, true, 1_050), "closed 1 rejected deviation")
	}
}

func TestSetMeterRefusals(t *testing.T) {
	without := func(edit func(*MeterChange)) MeterChange { ch := connection("new"); edit(&ch); return ch }
	missing := func(field string) string { return "MalformedPayload field=" + field + " reason=missing" }
	outOfRange := func(field string) string { return "MalformedPayload field=" + field + " reason=out_of_range" }
	fixed := func(field string) string { return "InvalidTransition reason=fixed field=" + field }
	base := world(t, energy(), 3, "based", "busy", "idle")
	water := energy()
	water.ID = "water"
	allowed(t, base.AddMarket(water))
	allowed(t, base.AddProvider("moon"))
	allowed(t, base.SetMeter(at(0), connection("fresh")))
	allowed(t, base.SetMeter(at(0), connection("paid")))
	accept(t, base, at(0), "based", 7)
	accept(t, base, at(hourMs), "paid", 1)
	take(t, base, at(hourMs), "busy", 1)
	for i, tt := range []struct {
		change MeterChange
		want   string
	}{
		{without(func(ch *MeterChange) { ch.Market = nil }), missing("market")},
		{without(func(ch *MeterChange) { ch.Provider = nil }), missing("provider")},
		{without(func(ch *MeterChange) { ch.Payer = nil }), missing("payer")},
		{without(func(ch *MeterChange) { ch.Decimals = nil }), missing("decimals")},
		{without(func(ch *MeterChange) { ch.Capacity = nil }), missing("capacity")},
		{without(func(ch *MeterChange) { ch.IntervalMs = nil }), missing("interval_ms")},
		{without(func(ch *MeterChange) { ch.Start, ch.Highest = nil, nil }), ""},
		{connection("New"), "MalformedPayload field=meter reason=malformed_id"},
		{MeterChange{ID: "idle", Market: new("gas")}, "NotFound kind=market id=gas"},
		{MeterChange{ID: "idle", Provider: new("star")}, "NotFound kind=provider id=star"},
		{MeterChange{ID: "idle", Payer: new("")}, "MalformedPayload field=payer reason=malformed_id"},
		{MeterChange{ID: "idle", Decimals: new(uint8(10))}, outOfRange("decimals")},
		{MeterChange{ID: "idle", Capacity: new(uint64(0))}, outOfRange("capacity")},
		{MeterChange{ID: "idle", IntervalMs: new(int64(0))}, outOfRange("interval_ms")},
		{MeterChange{ID: "idle", Until: new(int64(-1))}, outOfRange("until")},
		{MeterChange{ID: "idle", Until: new(int64(maxUnixMs + 1))}, outOfRange("until")},
		{MeterChange{ID: "idle", CountsFrom: new(int64(-1))}, outOfRange("counts_from")},
		{MeterChange{ID: "idle", CountsFrom: new(int64(morning + hourMs + 1))}, outOfRange("counts_from")},
		{MeterChange{ID: "idle", CountsFrom: new(int64(morning + hourMs)), Market: new("water"), Start: new(uint64(5))}, ""},
		{MeterChange{ID: "fresh", Provider: new("moon"), Start: new(uint64(0))}, ""},
		{MeterChange{ID: "fresh", Until: new(int64(morning - 1))}, "SettlementConflict reason=closed until=1699999999999 closed_until=1700000000000"},
		{MeterChange{ID: "busy", Payer: new("fund")}, "SettlementConflict reason=pending_readings pending=1"},
		{MeterChange{ID: "busy", Payer: new("grid"), Capacity: new(uint64(5))}, ""},
		{MeterChange{ID: "based", Payer: new("fund")}, fixed("payer")},
		{MeterChange{ID: "paid", Market: new("water")}, fixed("market")},
		{MeterChange{ID: "paid", Provider: new("moon")}, fixed("provider")},
		{MeterChange{ID: "paid", Decimals: new(uint8(3))}, fixed("decimals")},
		{MeterChange{ID: "paid", CountsFrom: new(int64(5))}, fixed("counts_from")},
		{MeterChange{ID: "paid", Start: new(uint64(0))}, fixed("start")},
		{MeterChange{ID: "paid", Start: new(uint64(1))}, fixed("start")},
		{MeterChange{ID: "paid", Until: new(int64(morning + hourMs)), Highest: new(uint64(0)), IntervalMs: new(int64(hourMs))}, ""},
	} {
		t.Run(fmt.Sprint(i, " ", tt.change.ID), func(t *testing.T) {
			s := base.Copy()
			if refused(t, s.SetMeter(at(hourMs), tt.change), tt.want); (rows(s) == rows(base)) != (tt.want != "") {
				t.Error("the state must change exactly if the change is accepted")
			}
			requireEqual(t, s, reload(t, s))
		})
	}
	refused(t, MeterChange{ID: "roof"}.Validate(), "")
	refused(t, MeterChange{ID: "roof", Decimals: new(uint8(10))}.Validate(), outOfRange("decimals"))
}

func TestFirstPrice(t *testing.T) {
	for _, m := range []Market{energy(), batchMarket()} {
		s := world(t, m, 3, "roof")
		accept(t, s, at(0), "roof", 0)
		m.UnitPrice = 3
		allowed(t, s.ScheduleMarket(m, 1, 0))
		allowed(t, s.ScheduleMarket(m, 9, 0))
		s.BeginEpoch(at(hourMs), 1)
		m.UnitPrice = 12
		refused(t, s.ScheduleMarket(m, 0, 1), "InvalidTransition reason=not_in_the_future current=1 activation_epoch=0")
		s.UseRules(2)
		allowed(t, s.ScheduleMarket(m, 0, 1))
		_, ref := s.RollBackMarket("energy", 0, 1)
		refused(t, ref, "InvalidTransition reason=not_newest current=0 activation_epoch=0")
		if s.HasCredited("energy") || len(s.book("energy").scheduled) != 1 {
			t.Error("a baseline counts as credited, or the scheduled row is gone")
		}
		accept(t, s, at(2*hourMs), "roof", 1_000)
		refused(t, s.ScheduleMarket(m, 0, 1), "InvalidTransition reason=credited market=energy")
		s.SettleDue(at(9*hourMs), "roof")
		if set, _ := s.Settlement("energy", 1); !set.Gross.Equals64(12) || !s.HasCredited("energy") {
			t.Errorf("in mode %s a kWh costs %v", m.Mode, set.Gross)
		}
	}
}

func TestReasonsOfRules2(t *testing.T) {
	for _, reason := range []string{"not_found", "not_working", "duplicate", "ineligible", "no_evidence", "sample"} {
		s := world(t, energy(), 3, "roof")
		take(t, s, at(0), "roof", 9)
		a := Attestation{Market: "energy", Ranges: []Range{rangeOf(t, s, 1, 1)}, Exclusions: []Exclusion{{1, 5, reason}}}
		refused(t, s.CheckAttestation(oracleNamed(0), a), "MalformedPayload field=exclusions reason=unsupported")
		s.UseRules(2)
		_, _, ref := s.Copy().Attest(at(0), oracleNamed(0), a)
		allowed(t, ref)
	}
}

// heldWorld returns a state with a settlement whose window of 100 ends at height 3,700, and with a dispute about
// a part of it that ends at 3,750.
func heldWorld(t *testing.T) *State {
	t.Helper()
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	take(t, s, at(hourMs), "roof", 9_000)
	exclude(t, s, at(hourMs), 0, 2, 1_000)
	exclude(t, s, at(hourMs), 1, 2, 1_000)
	expect(t, s.StartDisputeWindow("energy", 1, at(hourMs)), "due-release 1 at 3700")
	d, ref := s.PrepareDispute(at(hourMs), Objection{Market: "energy", Settlement: 1, Opener: "grid", Reason: NotOwed, Owed: 7_000, Overdue: 3_650}, 0)
	allowed(t, ref)
	s.OpenDispute(at(hourMs), d)
	return s
}

func TestWindowsAfterARecovery(t *testing.T) {
	paused := func(height uint64) Clock { return Clock{Height: height, Recovered: height} }
	resumed := func(height uint64) Clock { return Clock{Height: height, Recovered: 3_780} }
	object := func(s *State, c Clock) *Refusal {
		_, ref := s.PrepareDispute(c, Objection{Market: "energy", Settlement: 1, Opener: "grid", Reason: NotOwed}, 0)
		return ref
	}
	s := heldWorld(t)
	refused(t, object(s, Clock{Height: 3_700}), "SettlementConflict reason=released settlement=1 release_height=3700")
	allowed(t, object(s, paused(3_700)))
	expect(t, s.ReleaseDue(paused(3_700), "energy", 1), "due-release 1 at 3800")
	expect(t, s.EndDispute(paused(3_750), "energy", 1), "due-dispute 1 at 3850")
	s = reload(t, s)
	expect(t, s.ReleaseDue(resumed(3_800), "energy", 1), "due-release 1 at 3880")
	expect(t, s.EndDispute(resumed(3_850), "energy", 1), "due-dispute 1 at 3880")
	if d, _ := s.Dispute("energy", 1); d.Ends != 3_880 {
		t.Errorf("the dispute ends at %d", d.Ends)
	}
	allowed(t, object(s, resumed(3_879)))
	refused(t, object(s, resumed(3_880)), "SettlementConflict reason=released settlement=1 release_height=3880")
	expect(t, s.ReleaseDue(resumed(3_880), "energy", 1), "released 1")
	expect(t, s.EndDispute(resumed(3_880), "energy", 1), "dispute 1 ended by silence")

	// A window that ends later than that of the recovery stays as it is.
	expect(t, heldWorld(t).ReleaseDue(Clock{Height: 3_700, Recovered: 3_600}, "energy", 1), "released 1")

	// Decisions and restored units do not wait, and a released settlement stays released.
	s = heldWorld(t)
	expect(t, admit(t, s, paused(3_610), 1, 9_000, WronglyExcluded), "dispute 2 ended by agreement", "settled 2 delta 1000 gross 25 fee 0 net 25")
	expect(t, s.StartDisputeWindow("energy", 2, paused(3_610)), "due-release 2 at 3610")
	expect(t, s.ReleaseDue(paused(3_610), "energy", 2), "released 2")
	expect(t, s.ReleaseDue(Clock{Height: 3_700}, "energy", 1), "released 1")
	expect(t, s.ReleaseDue(paused(3_710), "energy", 1))
	refused(t, object(s, paused(3_710)), "SettlementConflict reason=released settlement=1 release_height=3700")
	expect(t, s.Resolve(paused(3_710), "energy", Verdict{Number: 1}), "dispute 1 ended by decision")
}

// populatedByRules2 returns a state with every tail and an agreement: cellar has an open span, hut is fresh, and
// roof has a settlement and waiting units.
func populatedByRules2(t testing.TB) *State {
	t.Helper()
	s := world(t, batchMarket(), 1, "cellar", "roof")
	allowed(t, s.SetAgreement(at(0), agreement(1, 100, line(0, 3, 20), Line{Market: "energy", From: morning + 5*hourMs})))
	for i, register := range []uint64{0, 0, 1_000, 9_000} {
		c := at(int64(i/2) * hourMs)
		n := take(t, s, c, []string{"cellar", "roof"}[i%2], register)
		attest(t, s, c, oracleNamed(0), n, n)
	}
	a, _ := s.Agreement("grid", "sun")
	a = agreement(2, 70, a.Lines...)
	a.Document[0] = 0xd0
	allowed(t, s.SetAgreement(at(2*hourMs), a))
	hut := connection("hut")
	hut.Until = new(int64(morning + 9*hourMs))
	allowed(t, s.SetMeter(at(0), hut))
	return s
}

// The rows of populatedByRules2 that have bytes of rules 2.
const (
	rowOfHut        = 5
	rowOfRoof       = 6
	rowOfSettlement = 8
	rowOfSpan       = 9
	rowOfAgreement  = 11
)

// TestImageOfRules2 pins the bytes of the tails and of an agreement. A tail of zeros is refused.
func TestImageOfRules2(t *testing.T) {
	u64 := func(v uint64) string { return fmt.Sprintf("%016x", v) }
	text := func(s string) string { return fmt.Sprintf("%02x%x", len(s), s) }
	good := image(populatedByRules2(t))
	want := "0d" + text("grid") + text("sun") + u64(2) + "d0" + strings.Repeat("00", 31) + u64(0) + u64(100) +
		"02" + text("energy") + u64(morning) + u64(morning+3*hourMs) + "01" + u64(20) + text("energy") + u64(morning+5*hourMs) + u64(0) + "00" + u64(0) +
		"02" + u64(0) + "01" + u64(0) + u64(100) + u64(morning+2*hourMs) + "01" + u64(0) + u64(70)
	if got := fmt.Sprintf("%x", good[rowOfAgreement]); got != want {
		t.Errorf("the agreement is\n%s, want\n%s", got, want)
	}
	for i, tail := range map[int]string{
		rowOfHut: u64(morning+9*hourMs) + u64(1) + "0100", rowOfRoof: u64(0) + u64(0) + "0001", rowOfSettlement: "01", rowOfSpan: "01",
	} {
		body := len(good[i]) - len(tail)/2
		if got := fmt.Sprintf("%x", good[i][body:]); got != tail {
			t.Errorf("row %d ends with %s, want %s", i, got, tail)
		}
		damaged := slices.Clone(good)
		damaged[i] = append(bytes.Clone(good[i][:body]), make([]byte, len(tail)/2)...)
		if err := loadAll(damaged); err == nil || !strings.Contains(err.Error(), "a tail of zeros") {
			t.Errorf("row %d with a tail of zeros: %v", i, err)
		}
		if damaged[i] = good[i][:body]; loadAll(damaged) != nil {
			t.Errorf("row %d without its tail: %v", i, loadAll(damaged))
		}
	}
}

func loadAll(rows [][]byte) error {
	s := NewState()
	for _, row := range rows {
		if err := s.Load(row); err != nil {
			return err
		}
	}
	return s.CheckConsistency()
}

// TestLoadRefusalsOfRules2 writes values into the tables that no call would write, and loads their image.
func TestLoadRefusalsOfRules2(t *testing.T) {
	meter := func(id string, edit func(m *meterRow)) func(*State) {
		return func(s *State) { m, _ := s.meters.Get(id); edit(&m); s.meters.Set(id, m) }
	}
	agreed := func(edit func(a *Agreement)) func(*State) {
		return func(s *State) {
			a, _ := s.Agreement("grid", "sun")
			edit(&a)
			s.agreements.Set(pairKey("grid", "sun"), a)
		}
	}
	const used, impossible, ceilings = "is missing, or has used less", "are impossible", "ceilings are out of order"
	for i, tt := range []struct {
		damage func(*State)
		want   string
	}{
		{agreed(func(a *Agreement) { a.Used.Lo-- }), used},
		{agreed(func(a *Agreement) { a.Payer = "fund" }), used},
		{meter("hut", func(m *meterRow) {
			m.spec.payer, m.fresh, m.refund = "fund", false, refund{units: 1, waiting: true}
		}), "agreement of fund and sun " + used},
		{agreed(func(a *Agreement) { a.Provider = "moon" }), "NotFound kind=provider"},
		{agreed(func(a *Agreement) { a.Version = 0 }), "field=version"},
		{agreed(func(a *Agreement) { slices.Reverse(a.Lines) }), "lines are out of order"},
		{agreed(func(a *Agreement) { a.Lines[0].Until = 0 }), "reason=overlap"},
		{agreed(func(a *Agreement) { a.Lines = slices.Repeat(a.Lines[:1], MaxLines+1) }), "a list of 65 exceeds"},
		{agreed(func(a *Agreement) { a.Ceilings = nil }), "field=ceiling"},
		{agreed(func(a *Agreement) { a.Ceilings = make([]Ceiling, MaxCeilings+1) }), "a list of 17 exceeds"},
		{agreed(func(a *Agreement) { a.Ceilings[0].Limited = false }), "field=ceiling"},
		{agreed(func(a *Agreement) { a.Ceilings[0].Since = 1 }), ceilings},
		{agreed(func(a *Agreement) { a.Ceilings[1].Since = 0 }), ceilings},
		{agreed(func(a *Agreement) { a.Ceilings[1].Amount = a.Ceilings[0].Amount }), ceilings},
		{meter("hut", func(m *meterRow) { m.spec.until = morning - 1 }), impossible},
		{meter("hut", func(m *meterRow) { m.spec.until = -1 }), "field=until"},
		{meter("hut", func(m *meterRow) { m.refund.waiting = true }), "its refund is out of range"},
		{meter("roof", func(m *meterRow) { m.fresh = true }), impossible},
		{meter("roof", func(m *meterRow) { m.refund.rehearsal = true }), impossible},
	} {
		s := populatedByRules2(t)
		tt.damage(s)
		if err := loadAll(image(s)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("case %d: got %v, want %q", i, err, tt.want)
		}
	}
}
