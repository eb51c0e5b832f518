package oracle

import (
	"errors"
	"slices"
	"testing"
)

// unchanged compares the result of an operation with a refusal. After a refusal the state must be the same.
func unchanged(t *testing.T, s *State, want string, operation func() *Refusal) {
	t.Helper()
	before := rows(s)
	refused(t, operation(), want)
	if want != "" && rows(s) != before {
		t.Errorf("%s has changed the state", want)
	}
}

// disputable returns a world whose settlement 1 is funded, credits 1,000 units and excludes 18,000.
func disputable(t *testing.T) *State {
	t.Helper()
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 1_000)
	take(t, s, at(quarter), "roof", 20_000)
	exclude(t, s, at(quarter), 0, 2, 18_000)
	exclude(t, s, at(quarter), 1, 2, 18_000)
	s.StartDisputeWindow("energy", 1, at(quarter))
	return s
}

func objection(opener, reason string, owed uint64) Objection {
	return Objection{Market: "energy", Settlement: 1, Opener: opener, Reason: reason, Owed: owed}
}

// object checks an objection, and opens its dispute if want is empty. It returns the dispute's number.
func object(t *testing.T, s *State, o Objection, want string) uint64 {
	t.Helper()
	var d Dispute
	unchanged(t, s, want, func() (ref *Refusal) {
		if d, ref = s.PrepareDispute(at(quarter), o, 0); ref == nil {
			d, _ = s.OpenDispute(at(quarter), d)
		}
		return ref
	})
	return d.Number
}

func TestObjectionRefusals(t *testing.T) {
	const outOfRange = "MalformedPayload field=owed reason=out_of_range settlement=1 credited=1000"
	s := disputable(t)
	object(t, s, Objection{Market: "gas", Settlement: 1}, "NotFound kind=market id=gas")
	object(t, s, Objection{Market: "energy", Settlement: 2}, "SettlementConflict reason=unknown settlement=2")
	object(t, s, objection("grid", "dear", 0), "MalformedPayload field=reason reason=unsupported")
	object(t, s, objection("grid", NotOwed, 1_000), outOfRange)
	object(t, s, objection("grid", NotOwed, 1_001), outOfRange)
	object(t, s, objection("sun", WronglyExcluded, 999), outOfRange)
	object(t, s, objection("sun", WronglyExcluded, 19_001), outOfRange+" excluded=18000")
	object(t, s.Copy(), objection("sun", WronglyExcluded, 19_000), "")

	first := object(t, s, objection("grid", NotOwed, 600), "")
	object(t, s, objection("grid", NotOwed, 600), "SettlementConflict reason=disputed settlement=1 undisputed=600")
	s.Resolve(at(quarter), "energy", Verdict{Number: first})
	object(t, s, objection("grid", NotOwed, 399), "SettlementConflict reason=found_owed settlement=1 owed=400")
	object(t, s, objection("grid", NotOwed, 400), "")

	object(t, s, objection("grid", WronglyExcluded, 1_500), "") // an admission, so settlement 2 restores the units
	object(t, s, objection("sun", WronglyExcluded, 1_500), "SettlementConflict reason=disputed settlement=1 undisputed=17500")
	object(t, s, Objection{Market: "energy", Settlement: 2, Reason: NotOwed}, "SettlementConflict reason=restored settlement=2")
	consistent(t, s)
}

// Oracles can lower the excluded total later. The units that this credits cannot be claimed again.
func TestObjectionToCreditedUnits(t *testing.T) {
	s := disputable(t)
	take(t, s, at(2*quarter), "roof", 20_000)
	exclude(t, s, at(2*quarter), 0, 3, 17_000)
	exclude(t, s, at(2*quarter), 1, 3, 17_000)
	object(t, s, objection("sun", WronglyExcluded, 18_001), "SettlementConflict reason=credited settlement=1 excluded=17000")
	object(t, s, objection("sun", WronglyExcluded, 18_000), "")
}

func TestOpenDisputesAreLimited(t *testing.T) {
	const full = "LimitExceeded limit=open_disputes max=1024"
	s := disputable(t)
	for i := range uint64(MaxOpenDisputes) {
		d, ref := s.PrepareDispute(at(quarter), objection("sun", WronglyExcluded, 1_001+i), 0)
		allowed(t, ref)
		s.OpenDispute(at(quarter), d)
	}
	next := objection("sun", WronglyExcluded, 5_000)
	object(t, s, next, full)
	object(t, s, objection("grid", NotOwed, 0), "") // each principal has its own limit

	s.EndDispute(at(quarter), "energy", MaxOpenDisputes)
	_, ref := s.PrepareDispute(at(quarter), next, 1) // as the second dispute of a command
	refused(t, ref, full)
	object(t, s, next, "")
}

func TestAgreementsOfASettlementAreLimited(t *testing.T) {
	const full = "LimitExceeded limit=agreements_per_settlement max=8"
	s := disputable(t)
	open := object(t, s, objection("grid", NotOwed, 999), "")
	for i := range uint64(MaxAgreements) {
		refused(t, s.CheckAgree("sun", "energy", open), "")
		object(t, s, objection("sun", NotOwed, 998-i), "")
	}
	object(t, s, objection("sun", NotOwed, 0), full)
	refused(t, s.CheckAgree("sun", "energy", open), full)
	refused(t, s.CheckVerdict("energy", Verdict{Number: open, Upheld: 1}), "") // the admins can still decide
}

func TestAgreeAndVerdictRefusals(t *testing.T) {
	s := disputable(t)
	fewer := object(t, s, objection("grid", NotOwed, 600), "")
	more := object(t, s, objection("sun", WronglyExcluded, 1_500), "")
	refused(t, s.CheckAgree("sun", "energy", 3), "NotFound kind=dispute id=energy/3")
	refused(t, s.CheckAgree("moon", "energy", fewer), "NotFound kind=dispute id=energy/1")
	refused(t, s.CheckAgree("grid", "energy", fewer), "InvalidTransition dispute=energy/1 current=agreed allowed=none")
	refused(t, s.CheckAgree("sun", "energy", more), "InvalidTransition dispute=energy/2 current=agreed allowed=none")
	refused(t, s.CheckAgree("grid", "energy", more), "")
	for verdict, want := range map[Verdict]string{
		{Number: 3}:                              "NotFound kind=dispute id=energy/3",
		{Number: fewer, Upheld: 400}:             "",
		{Number: fewer, Upheld: 401}:             "MalformedPayload field=upheld reason=out_of_range dispute=energy/1 disputed=400",
		{Number: fewer, Reason: FalseReading}:    "",
		{Number: fewer, Reason: WronglyExcluded}: "MalformedPayload field=reason reason=unsupported dispute=energy/1",
		{Number: more, Reason: WronglyExcluded}:  "",
		{Number: more, Reason: NotOwed}:          "MalformedPayload field=reason reason=unsupported dispute=energy/2",
	} {
		refused(t, s.CheckVerdict("energy", verdict), want)
	}
}

// Settlements 1 and 2 have left the state, and 3 is open. Each has a gross of 20.
func TestCorrectionRefusals(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, noCeiling, line(0, 0, 20)), "roof")
	foreign := meterNamed("barn")
	foreign.Payer = "town"
	allowed(t, s.AddMeter(foreign))
	for n := range uint64(3) {
		accept(t, s, at(int64(n+1)*hourMs), "roof", (n+1)*1_000)
	}
	for n := range uint64(2) {
		s.StartDisputeWindow("energy", n+1, at(3*hourMs))
		s.Release("energy", n+1)
	}
	outOfRange := func(field string) string { return "MalformedPayload field=" + field + " reason=out_of_range" }
	const twice = "MalformedPayload field=settlement reason=twice settlement=energy/1"
	for _, tt := range []struct {
		change func(c *Correction)
		want   string
	}{
		{func(*Correction) {}, ""},
		{func(c *Correction) { c.Payer = "Grid" }, "MalformedPayload field=payer reason=malformed_id"},
		{func(c *Correction) { c.Provider = "" }, "MalformedPayload field=provider reason=malformed_id"},
		{func(c *Correction) { c.Payer = "town" }, "NotFound kind=agreement id=town/sun"},
		{func(c *Correction) { c.Number = 0 }, outOfRange("number")},
		{func(c *Correction) { c.Number = 2 }, "InvalidTransition reason=changed_since current=0 allowed=1"},
		{func(c *Correction) { c.Rows = nil }, "LimitExceeded limit=correction_rows max=256"},
		{func(c *Correction) { c.Rows = slices.Repeat(c.Rows[:1], MaxCorrectionRows+1) }, "LimitExceeded limit=correction_rows max=256"},
		{func(c *Correction) { c.Rows = slices.Repeat(c.Rows[:1], MaxCorrectionRows) }, twice},
		{func(c *Correction) { c.Rows[1].Meter = "Roof" }, "MalformedPayload field=meter reason=malformed_id"},
		{func(c *Correction) { c.Rows[1].Meter = "door" }, "NotFound kind=meter id=door"},
		{func(c *Correction) { c.Rows[1].Meter = "barn" }, "MeterMismatch meter=barn reason=other_pair"},
		{func(c *Correction) { c.Rows[1].Settlement = 0 }, outOfRange("settlement")},
		{func(c *Correction) { c.Rows[1].Settlement = 3 }, "SettlementConflict reason=still_open settlement=energy/3"},
		{func(c *Correction) { c.Rows[1].Settlement = 4 }, "SettlementConflict reason=not_settled settlement=energy/4 last=3"},
		{func(c *Correction) { c.Rows[1].Units = 0 }, outOfRange("units")},
		{func(c *Correction) { c.Rows[1].Amount = Amount{} }, outOfRange("amount")},
		{func(c *Correction) { c.Rows[1].Amount = maxCeiling }, outOfRange("amount")},
		{func(c *Correction) { c.Rows[1].Amount = Amount{Lo: 41} }, "InvalidTransition reason=above_used amount=61 used=60"},
	} {
		c := Correction{"grid", "sun", 1, []CorrectionRow{{"roof", 1, 1, Amount{Lo: 20}}, {"roof", 2, 1, Amount{Lo: 40}}}}
		tt.change(&c)
		unchanged(t, s, tt.want, func() *Refusal { _, ref := s.PrepareCorrection(c); return ref })
	}
}

func TestExclusionRefusals(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	take(t, s, at(0), "roof", 1_000)
	for want, a := range map[string]Attestation{
		"MalformedPayload field=exclusions reason=outside_ranges": {Exclusions: []Exclusion{{2, 10, ExcludedStep}}},
		"MalformedPayload field=exclusions reason=rejected":       {Exclusions: []Exclusion{{1, 10, ExcludedStep}}, Rejects: []uint64{1}},
	} {
		a.Market, a.Ranges = "energy", []Range{rangeOf(t, s, 1, 1)}
		unchanged(t, s, want, func() *Refusal { _, _, ref := s.Attest(at(0), oracleNamed(0), a); return ref })
	}
}

// A reading needs half an interval to the meter's base, and to the live readings before and after it.
func TestSpacingOfReadings(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	take(t, s, at(hourMs), "roof", 1_000)
	for _, tt := range []struct{ other, direction int64 }{{0, 1}, {hourMs, -1}, {hourMs, 1}} {
		far := at(tt.other + tt.direction*quarter/2)
		near := reading(Clock{Now: far.Now - tt.direction}, "roof", 500)
		near.IssuedAt = at(2 * hourMs).Now
		want := "SettlementConflict reason=too_close measured_at=" + i64(near.MeasuredAt) + " other=" + i64(morning+tt.other) + " interval_ms=900000"
		unchanged(t, s, want, func() *Refusal { _, _, ref := s.Submit(at(2*hourMs), "sun", near, identity(3)); return ref })
		take(t, s.Copy(), far, "roof", 500)
	}
}

func TestCheckSource(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	refused(t, s.CheckSource("sun", reading(at(0), "roof", 1)), "")
	refused(t, s.CheckSource("moon", reading(at(0), "roof", 1)), "MeterMismatch reason=not_own_meter meter=roof provider=moon")
}

// An image cannot have more markets or providers than commands can add.
func TestLoadKeepsToLimits(t *testing.T) {
	s := NewState()
	for i := range uint64(MaxMarkets) {
		m := energy()
		m.ID = "a" + u64(i)
		allowed(t, s.AddMarket(m))
	}
	for i := range uint64(MaxProviders) {
		allowed(t, s.AddProvider("a"+u64(i)))
	}
	var got []string
	for _, row := range image(world(t, energy(), 0)) {
		if ref, is := errors.AsType[*Refusal](s.Load(row)); is {
			got = append(got, ref.Error())
		}
	}
	want := []string{"LimitExceeded limit=markets max=" + u64(MaxMarkets), "LimitExceeded limit=providers max=" + u64(MaxProviders)}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
