package oracle

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

// batchMarket settles the readings of an hour together.
func batchMarket() Market {
	m := energy()
	m.Mode, m.BatchIntervalBlocks = ModeBatch, 3_600
	return m
}

// accept submits a reading and has both oracles accept it.
func accept(t *testing.T, s *State, c Clock, meter string, register uint64) []Effect {
	t.Helper()
	n := take(t, s, c, meter, register)
	_, fx := attest(t, s, c, oracleNamed(0), n, n)
	_, more := attest(t, s, c, oracleNamed(1), n, n)
	return append(fx, more...)
}

func TestBatch(t *testing.T) {
	s := world(t, batchMarket(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	expect(t, accept(t, s, at(quarter), "roof", 1_000), "due-settle roof at 4500", "credited 2")
	expect(t, accept(t, s, at(2*quarter), "roof", 1_100), "credited 3")
	if r, m, ok := s.CreditedReading("energy", 2); !ok || r.Identity != identity(2) || m.Span.Readings != 2 || m.Span.Settles != 4_500 {
		t.Errorf("the reading is %+v of %+v, %v", r, m, ok)
	}
	if owed := s.Owed("grid"); owed.Lo != 27 {
		t.Errorf("the payer owes %v", owed)
	}
	requireEqual(t, s, reload(t, s))
	expect(t, s.SettleDue(Clock{Height: 4_499}, "roof"))
	fx := s.SettleDue(Clock{Height: 4_500}, "roof")
	expect(t, fx, "settled 3 delta 1100 gross 27 fee 0 net 27")
	settled := fx[0].(Settled)
	if set := settled.Settlement; set.Count != 2 || set.FromNumber != 2 || set.RemainderAfter != 500 || set.FeeRemainderAfter != 2_700 {
		t.Errorf("the settlement is %+v", set)
	}
	if len(settled.Readings) != 2 || settled.Readings[0].Number != 2 || settled.Readings[1].Accepted != 0b011 {
		t.Errorf("it cites %+v", settled.Readings)
	}
	if owed := s.Owed("grid"); !owed.IsZero() {
		t.Errorf("the payer still owes %v", owed)
	}
	expect(t, s.SettleDue(Clock{Height: 9_000}, "roof"))
	consistent(t, s)
}

// A span has one price, fee, stage and mode, and at most MaxSpan readings.
func TestSpanEnds(t *testing.T) {
	s := world(t, batchMarket(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	accept(t, s, at(quarter), "roof", 1_000)
	m := energy()
	m.FeeBps = 200
	allowed(t, s.ScheduleMarket(m, 1, 0))
	s.BeginEpoch(at(quarter), 1)
	expect(t, accept(t, s, at(2*quarter), "roof", 2_000),
		"settled 2 delta 1000 gross 25 fee 0 net 25", "credited 3", "settled 3 delta 1000 gross 25 fee 0 net 25")

	s = world(t, batchMarket(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	var fx []Effect
	for i := range int64(MaxSpan + 1) {
		fx = accept(t, s, Clock{Now: morning + (i+1)*quarter}, "roof", 0)
	}
	expect(t, fx, "settled 241 delta 0 gross 0 fee 0 net 0", "due-release 1 at 100", "due-settle roof at 3600", "credited 242")
}

func TestSettle(t *testing.T) {
	s := world(t, batchMarket(), 3, "roof", "cellar")
	settle := func(meter string, measuredAt int64) string {
		_, ref := s.Copy().Settle(at(4*quarter), meter, measuredAt)
		if ref == nil {
			return ""
		}
		return ref.Fields[0].Value + " " + ref.Fields[1].Value
	}
	check := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}
	check("no such meter", settle("attic", 0), "unknown attic")
	check("no reading yet", settle("roof", 0), "unknown roof")
	accept(t, s, at(0), "roof", 0)
	check("only a baseline", settle("roof", 0), "already_settled "+i64(morning))
	accept(t, s, at(quarter), "roof", 1_000)
	take(t, s, at(2*quarter), "roof", 2_000)
	check("open", settle("roof", 0), "")
	check("the reading", settle("roof", morning+quarter), "")
	check("the baseline", settle("roof", morning), "already_settled "+i64(morning))
	check("a live reading", settle("roof", morning+2*quarter), "not_due 3")
	check("a reading to come", settle("roof", morning+3*quarter), "unknown roof")
	fx, ref := s.Settle(at(4*quarter), "roof", 0)
	allowed(t, ref)
	expect(t, fx, "settled 2 delta 1000 gross 25 fee 0 net 25")
	check("nothing but live readings", settle("roof", 0), "not_due 3")
	late := Clock{Now: morning + 8*24*hourMs}
	if _, ref := s.Settle(late, "roof", morning+3*quarter); ref == nil || ref.Fields[0].Value != ReasonExpired {
		t.Errorf("a reading that nobody can submit any more: %v", ref)
	}
}

// Holding readings back over a rise of the price earns nothing.
func TestPriceOfMeasurement(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	for epoch, price := range []uint64{40, 30} {
		m := energy()
		m.UnitPrice = price
		allowed(t, s.ScheduleMarket(m, uint64(epoch)+1, uint64(epoch)))
		s.BeginEpoch(at(int64(epoch+1)*hourMs), uint64(epoch)+1)
	}
	for _, step := range []struct {
		at    int64
		price uint64
	}{
		{hourMs / 2, 25},       // before the rise
		{hourMs + quarter, 25}, // the hour had both prices
		{2*hourMs - quarter, 40},
		{2*hourMs + quarter, 30},
		{3 * hourMs, 30},
	} {
		c := at(3 * hourMs)
		r := reading(c, "roof", 0)
		meter, _ := s.Meter("roof")
		r.MeasuredAt, r.Register = morning+step.at, meter.BaseRegister+1_000
		n, _, ref := s.Submit(c, "sun", r, identity(s.LastNumber("energy")+1))
		allowed(t, ref)
		attest(t, s, c, oracleNamed(0), n, n)
		_, fx := attest(t, s, c, oracleNamed(1), n, n)
		if got := fx[1].(Settled).Settlement.UnitPrice; got != step.price {
			t.Errorf("measured %d minutes after the start: price %d, want %d", step.at/60_000, got, step.price)
		}
	}
}

// A market keeps its newest prices. The two oldest become one.
func TestManyPrices(t *testing.T) {
	s := world(t, energy(), 1)
	b := s.book("energy")
	change := func(now int64, price uint64, fee uint32) {
		b.row.UnitPrice, b.row.FeeBps = price, fee
		b.addPrice(now)
		requireEqual(t, s, reload(t, s))
	}
	for i := range int64(MaxPrices + 4) {
		change(1_000*(i+1), uint64(100+i), 100)
		change(1_000*(i+1), uint64(200+i), 100) // another one of the same moment replaces it
	}
	for _, test := range []struct{ from, to, want int64 }{{0, 1, 25}, {5_500, 6_500, 25}, {7_500, 8_500, 206}} {
		if price, _ := worstTerms(b.prices, test.from, test.to); price != uint64(test.want) {
			t.Errorf("from %d to %d the price is %d, want %d", test.from, test.to, price, test.want)
		}
	}
	// Two prices in turn: the merged one equals its neighbour.
	for i := range int64(2 * MaxPrices) {
		change(1_000_000*(i+1), uint64(25+15*(i%2)), 100)
	}
	change(50_000_000, 25, 50)
	if _, fee := worstTerms(b.prices, 49_000_000, 51_000_000); fee != 100 {
		t.Errorf("the fee is %d while it is being lowered", fee)
	}
}

// Units that were counted in a rehearsal are not paid later.
func TestEndOfRehearsal(t *testing.T) {
	m := energy()
	m.Stage = StageRehearsal
	s := world(t, m, 3, "roof")
	accept(t, s, at(0), "roof", 0)
	allowed(t, s.ScheduleMarket(energy(), 1, 0))
	s.BeginEpoch(at(hourMs), 1)
	for i, rehearsal := range []bool{true, false} {
		fx := accept(t, s, at(int64(2+i)*hourMs), "roof", uint64(1+i)*4_000)
		if got := fx[1].(Settled).Settlement.Rehearsal; got != rehearsal {
			t.Errorf("settlement %d is a rehearsal: %v", i+1, got)
		}
	}
	requireEqual(t, s, reload(t, s))
}

// An oracle with little weight cannot exclude units, even if another one rejects them.
func TestWeakExclusion(t *testing.T) {
	s := world(t, energy(), 0, "roof")
	for i, weight := range []uint64{30, 30, 30, 10} {
		allowed(t, s.SetOracleWeight("energy", oracleNamed(i), weight))
	}
	s.BeginEpoch(at(0), 1)
	for i := range 3 {
		if i == 0 {
			take(t, s, at(0), "roof", 0)
		}
		castVote(t, s, at(0), i, 1, true)
	}
	take(t, s, at(quarter), "roof", 2_000)
	castVote(t, s, at(quarter), 0, 2, true)
	castVote(t, s, at(quarter), 1, 2, true)
	castVote(t, s, at(quarter), 2, 2, false)
	expect(t, exclude(t, s, at(quarter), 3, 2, 1<<40), "closed 2 quorum_failed exclusion 60 of 66")
}

// Small readings pay their fee too: the remainder of a fee stays with the meter.
func TestFeeOfSmallReadings(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	var paid, fees uint64
	for i := range uint64(40) {
		fx := accept(t, s, at(int64(i+1)*quarter), "roof", 1_000*(i+1))
		set := fx[1].(Settled).Settlement
		paid, fees = paid+set.Gross.Lo, fees+set.Fee.Lo
	}
	if paid != 1_000 || fees != 10 {
		t.Errorf("%d was paid with fees of %d", paid, fees)
	}
}

// A baseline from before the meter's units count needs oracles that saw the register.
func TestUnobservedBaseline(t *testing.T) {
	for name, test := range map[string]struct {
		measured int64
		seen     []uint64
		want     string
	}{
		"long before":           {-hourMs, nil, "closed 1 rejected unobserved"},
		"seen by one of two":    {-hourMs, []uint64{700}, "closed 1 rejected unobserved"},
		"seen by both":          {-hourMs, []uint64{700, 700}, "closed 1 baseline"},
		"another register seen": {-hourMs, []uint64{9_700, 9_700}, "closed 1 rejected deviation"},
		"an interval before":    {-quarter, nil, "closed 1 baseline"},
	} {
		s := world(t, energy(), 3)
		m := meterNamed("roof")
		m.CountsFrom = morning
		allowed(t, s.AddMeter(m))
		r := reading(at(0), "roof", 700)
		r.MeasuredAt += test.measured
		_, _, ref := s.Submit(at(0), "sun", r, identity(1))
		allowed(t, ref)
		seen := append(test.seen, 0, 0)
		castVote(t, s, at(0), 0, 1, true, seen[:min(1, len(test.seen))]...)
		fx := castVote(t, s, at(0), 1, 1, true, seen[1:max(1, len(test.seen))]...)
		if got := strings.Join(shown(fx), "; "); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

// The capacity of a meter counts for a day without readings, not for a year.
func TestLongGap(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	week := int64(7 * 24 * hourMs)
	expect(t, accept(t, s, at(week), "roof", 24*12_000+1), "closed 2 rejected over_capacity")
	expect(t, accept(t, s, at(week+quarter), "roof", 24*12_000), "credited 3", "settled 3 delta 288000 gross 7200 fee 72 net 7128")
}

func exclude(t *testing.T, s *State, c Clock, oracle int, n, total uint64) []Effect {
	t.Helper()
	_, fx, ref := s.Attest(c, oracleNamed(oracle), Attestation{
		Market: "energy", Ranges: []Range{rangeOf(t, s, n, n)}, Exclusions: []Exclusion{{n, total, ExcludedStep}},
	})
	allowed(t, ref)
	return fx
}

// A jump that oracles exclude is never credited, also not by the readings after it.
func TestExclusion(t *testing.T) {
	s := world(t, energy(), 3, "roof")
	accept(t, s, at(0), "roof", 1_000)
	take(t, s, at(quarter), "roof", 20_000)
	expect(t, exclude(t, s, at(quarter), 0, 2, 18_000))
	fx := exclude(t, s, at(quarter), 1, 2, 18_000)
	expect(t, fx, "credited 2", "settled 2 delta 1000 gross 25 fee 0 net 25")
	if cited := fx[1].(Settled).Readings[0]; cited.Excluded != 18_000 || cited.ExcludedBy != 0b011 || cited.Reason != ExcludedStep {
		t.Errorf("the settlement cites %+v", cited)
	}
	if m, _ := s.Meter("roof"); m.Excluded != 18_000 {
		t.Errorf("the excluded total is %d", m.Excluded)
	}
	requireEqual(t, s, reload(t, s))
	expect(t, accept(t, s, at(2*quarter), "roof", 21_000), "credited 3", "settled 3 delta 1000 gross 25 fee 0 net 25")
	// The register falls back, and the total falls with it.
	expect(t, accept(t, s, at(3*quarter), "roof", 4_000), "credited 4", "settled 4 delta 0 gross 0 fee 0 net 0", "due-release 3 at 2800")
	expect(t, accept(t, s, at(4*quarter), "roof", 2_999), "closed 5 rejected decreasing")
}

// A reading stays open while missing votes could lower its excluded total.
func TestUnclearExclusion(t *testing.T) {
	m := energy()
	m.ExpiryBlocks = 2_000
	s := world(t, m, 3, "roof")
	accept(t, s, at(0), "roof", 0)
	take(t, s, at(quarter), "roof", 2_000)
	attest(t, s, at(quarter), oracleNamed(0), 2, 2)
	expect(t, exclude(t, s, at(quarter), 1, 2, 500))
	if r := mustReading(t, s, 2); r.State != ReadingAccepted || len(r.Exclusions) != 1 {
		t.Errorf("the reading is %+v", r)
	}
	requireEqual(t, s, reload(t, s))
	other := s.Copy()
	_, fx := attest(t, other, at(quarter), oracleNamed(2), 2, 2)
	expect(t, fx, "credited 2", "settled 2 delta 2000 gross 50 fee 0 net 50")
	expect(t, castVote(t, s.Copy(), at(quarter), 2, 2, false), "closed 2 quorum_failed exclusion 1 of 2")
	expect(t, s.Expire(at(900_000+2_000_000), "energy", 2), "closed 2 quorum_failed exclusion 1 of 2")
}

func TestRollBackMarket(t *testing.T) {
	s := world(t, energy(), 1)
	dearer := energy()
	dearer.UnitPrice = 40
	allowed(t, s.ScheduleMarket(dearer, 5, 0))
	price := func() uint64 { m, _ := s.Market("energy"); return m.UnitPrice }

	planned := s.Copy()
	if epoch, ref := planned.RollBackMarket("energy", 5, 3); ref != nil || epoch != 3 {
		t.Errorf("a planned change: %d, %v", epoch, ref)
	}
	planned.BeginEpoch(at(0), 5)
	if m, _ := planned.Market("energy"); m.UnitPrice != 25 {
		t.Error("the cancelled change took effect")
	}

	s.BeginEpoch(at(0), 5)
	_, ref := s.RollBackMarket("energy", 4, 6)
	refused(t, ref, "InvalidTransition reason=not_newest current=5 activation_epoch=4")
	_, ref = s.Copy().RollBackMarket("energy", 5, 5+RollbackEpochs+1)
	refused(t, ref, "InvalidTransition reason=window_over current=30 last_epoch=29")
	_, ref = s.RollBackMarket("gas", 5, 6)
	refused(t, ref, "NotFound kind=market id=gas")
	requireEqual(t, s, reload(t, s))
	allowed(t, s.ScheduleMarket(dearer, 7, 6))
	_, ref = s.RollBackMarket("energy", 5, 6)
	refused(t, ref, "InvalidTransition reason=planned current=6 activation_epoch=7")
	_, ref = s.RollBackMarket("energy", 7, 6)
	allowed(t, ref)
	if epoch, ref := s.RollBackMarket("energy", 5, 6); ref != nil || epoch != 7 || price() != 40 {
		t.Errorf("a valid change: %d, %v, %d", epoch, ref, price())
	}
	s.BeginEpoch(at(hourMs), 7)
	if price() != 25 {
		t.Errorf("the price is %d", price())
	}
}

// Load refuses spans that the rules cannot have made.
func TestLoadSpan(t *testing.T) {
	s := world(t, batchMarket(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	take(t, s, at(quarter), "roof", 1_000)
	exclude(t, s, at(quarter), 0, 2, 300)
	exclude(t, s, at(quarter), 1, 2, 300)
	load := func(span []byte) error {
		loaded := NewState()
		for _, row := range image(s) {
			if row[0] == tagSpan {
				return loaded.Load(span)
			}
			if err := loaded.Load(row); err != nil {
				t.Fatal(err)
			}
		}
		return nil
	}
	rows := image(s)
	good := rows[slices.IndexFunc(rows, func(row []byte) bool { return row[0] == tagSpan })]
	if err := load(good); err != nil {
		t.Fatal(err)
	}
	for i := range good {
		if load(good[:i]) == nil {
			t.Errorf("a span of %d bytes was loaded", i)
		}
	}
	num := func(v uint64) string { return string(binary.BigEndian.AppendUint64(nil, v)) }
	for _, test := range []struct{ old, new, want string }{
		{"\x04roof", "\x04door", "meter door does not exist"},
		{num(morning), num(morning + quarter), "does not lead to the meter's base"},
		{num(1) + num(0), num(9) + num(0), "electorate 9 is missing"},
		{num(2) + identity(2).raw(), num(3) + identity(2).raw(), "reading 3 is live, in another span, or does not exist"},
		{num(0b011) + num(300), num(0b001) + num(300), "reading 2 has no quorum"},
		{num(300) + num(0b011), num(300) + num(0b111), "exclusion without a valid reason"},
		{"\x04step", "\x04leap", "exclusion without a valid reason"},
		{"\x00\x01" + num(2), "\x00\x00" + num(2), "a tail of zeros"},
	} {
		if n := bytes.Count(good, []byte(test.old)); n != 1 {
			t.Fatalf("%q is %d times in %x", test.old, n, good)
		}
		if err := load(bytes.Replace(good, []byte(test.old), []byte(test.new), 1)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q instead of %q: %v, want %q", test.new, test.old, err, test.want)
		}
	}
}

// raw returns the bytes of an identity.
func (id Identity) raw() string { return string(id[:]) }

func TestSettledReadingsLeaveTheirSpan(t *testing.T) {
	s := world(t, batchMarket(), 3, "roof")
	accept(t, s, at(0), "roof", 0)
	accept(t, s, at(quarter), "roof", 1_000)
	s.SettleDue(at(quarter+hourMs), "roof")
	if _, _, found := s.CreditedReading("energy", 2); found || s.book("energy").credited.Len() != 0 {
		t.Error("the settled reading is still in a span")
	}
}
