package oracle

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// agreement returns terms of the pair grid and sun.
func agreement(version, ceiling uint64, lines ...Line) Agreement {
	a := Agreement{Payer: "grid", Provider: "sun", Version: version, Lines: lines, Ceilings: []Ceiling{{}}}
	if ceiling != noCeiling {
		a.Ceilings[0] = Ceiling{Limited: true, Amount: Amount{Lo: ceiling}}
	}
	return a
}

// line returns a line of the market energy. Its times are hours after the morning, and until 0 means no end.
func line(from, until int64, price uint64) Line {
	l := Line{Market: "energy", From: morning + from*hourMs, Priced: true, UnitPrice: price}
	if until != 0 {
		l.Until = morning + until*hourMs
	}
	return l
}

// agreedWorld returns a state of rules 2 with an agreement, and with meters whose baseline in the morning is zero.
func agreedWorld(t *testing.T, m Market, a Agreement, meters ...string) *State {
	t.Helper()
	s := world(t, m, 3, meters...)
	s.UseRules(2)
	allowed(t, s.SetAgreement(at(0), a))
	for _, id := range meters {
		accept(t, s, at(0), id, 0)
	}
	return s
}

// admit ends a dispute about a settlement at once, because the party that it costs money opens it.
func admit(t *testing.T, s *State, c Clock, settlement, owed uint64, reason string) []Effect {
	t.Helper()
	o := Objection{Market: "energy", Settlement: settlement, Opener: "sun", Reason: reason, Owed: owed}
	if reason == WronglyExcluded {
		o.Opener = "grid"
	}
	d, ref := s.PrepareDispute(c, o, 0)
	allowed(t, ref)
	_, fx := s.OpenDispute(c, d)
	return fx
}

// TestAgreementExample is the example of the package documentation.
func TestAgreementExample(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, 100, line(0, 3, 20)), "roof")
	expect(t, accept(t, s, at(2*hourMs), "roof", 4_000), "credited 2", "settled 2 delta 4000 gross 80 fee 0 net 80")
	expect(t, accept(t, s, at(4*hourMs), "roof", 8_000),
		"credited 3", "settled 3 delta 1049 gross 20 fee 1 net 19", "cut 2 outside 2000 lost 0 waiting 951 used 100")
	allowed(t, s.SetAgreement(at(5*hourMs), agreement(2, 200, line(0, 3, 20))))
	expect(t, accept(t, s, at(6*hourMs), "roof", 8_000), "settled 4 delta 951 gross 20 fee 0 net 20", "credited 4")
}

// A false reading that fills the ceiling costs neither its own meter nor another one any true unit.
func TestFalseReadingAtTheCeiling(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, 400, line(0, 0, 1_000)), "cellar", "roof")
	expect(t, accept(t, s, at(hourMs), "roof", 1_000), "credited 3", "settled 3 delta 400 gross 400 fee 4 net 396", "cut 1 outside 0 lost 0 waiting 600 used 400")
	expect(t, accept(t, s, at(hourMs), "cellar", 100),
		"credited 4", "settled 4 delta 0 gross 0 fee 0 net 0", "due-release 2 at 3700", "cut 2 outside 0 lost 0 waiting 100 used 400")
	expect(t, admit(t, s, at(hourMs), 1, 0, FalseReading), "dispute 1 ended by agreement")
	expect(t, accept(t, s, at(2*hourMs), "cellar", 100), "settled 5 delta 100 gross 100 fee 1 net 99", "credited 5")
	expect(t, accept(t, s, at(2*hourMs), "roof", 250), "settled 6 delta 250 gross 250 fee 2 net 248", "credited 6")
}

// Waiting units stay under the ceiling if an amendment removes the lines of their market.
func TestWaitingUnitsWithoutALine(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, 0, line(0, 0, 1_000)), "roof")
	accept(t, s, at(hourMs), "roof", 500)
	allowed(t, s.SetAgreement(at(hourMs), agreement(2, 100, line(9, 0, 1_000))))
	expect(t, accept(t, s, at(2*hourMs), "roof", 900),
		"settled 3 delta 100 gross 100 fee 1 net 99", "credited 3", "settled 3 delta 400 gross 10 fee 0 net 10", "cut 3 outside 0 lost 0 waiting 400 used 100")
}

// The largest units, prices and ceilings do not overflow.
func TestLargestAgreement(t *testing.T) {
	for decimals, want := range map[uint8]uint64{0: 1 << 36, 6: (1 << 36) * 1_000_000, 9: math.MaxUint64} {
		a := agreement(1, 0, line(0, 0, maxUnitPrice))
		a.Ceilings[0].Amount = maxCeiling
		s, m := agreedWorld(t, energy(), a), meterNamed("roof")
		m.Capacity, m.Decimals = math.MaxUint64, decimals
		allowed(t, s.AddMeter(m))
		accept(t, s, at(0), "roof", 0)
		accept(t, s, at(hourMs), "roof", math.MaxUint64)
		set, _ := s.Settlement("energy", 1)
		if m, _ = s.Meter("roof"); set.Delta != want || m.Waiting != math.MaxUint64-want {
			t.Errorf("with %d decimals %d units are paid and %d wait, want %d paid", decimals, set.Delta, m.Waiting, want)
		}
		requireEqual(t, s, reload(t, s))
	}
}

func TestAgreementRefusals(t *testing.T) {
	hourly := func(n int64) (lines []Line) {
		for i := range n {
			lines = append(lines, line(i, i+1, 20))
		}
		return lines
	}
	outOfRange := func(field string) string { return "MalformedPayload field=" + field + " reason=out_of_range" }
	for _, tt := range []struct {
		name string
		edit func(a *Agreement)
		want string
	}{
		{"payer", func(a *Agreement) { a.Payer = "Grid" }, "MalformedPayload field=payer reason=malformed_id"},
		{"provider id", func(a *Agreement) { a.Provider = "" }, "MalformedPayload field=provider reason=malformed_id"},
		{"provider", func(a *Agreement) { a.Provider = "moon" }, "NotFound kind=provider id=moon"},
		{"version 0", func(a *Agreement) { a.Version = 0 }, outOfRange("version")},
		{"same version", func(a *Agreement) { a.Version = 1 }, "InvalidTransition reason=changed_since current=1 allowed=2"},
		{"later version", func(a *Agreement) { a.Version = 3 }, "InvalidTransition reason=changed_since current=1 allowed=2"},
		{"new pair", func(a *Agreement) { a.Payer = "fund" }, "InvalidTransition reason=changed_since current=0 allowed=1"},
		{"no lines", func(a *Agreement) { a.Lines = nil }, "LimitExceeded limit=lines max=64"},
		{"most lines", func(a *Agreement) { a.Lines = hourly(MaxLines) }, ""},
		{"too many lines", func(a *Agreement) { a.Lines = hourly(MaxLines + 1) }, "LimitExceeded limit=lines max=64"},
		{"no ceilings", func(a *Agreement) { a.Ceilings = nil }, outOfRange("ceiling")},
		{"highest ceiling", func(a *Agreement) { a.Ceilings[0].Amount = maxCeiling }, ""},
		{"higher ceiling", func(a *Agreement) { a.Ceilings[0].Amount = maxCeiling.Add64(1) }, outOfRange("ceiling")},
		{"amount without a limit", func(a *Agreement) { a.Ceilings[0].Limited = false }, outOfRange("ceiling")},
		{"market id", func(a *Agreement) { a.Lines[0].Market = "9" }, "MalformedPayload field=market reason=malformed_id"},
		{"market", func(a *Agreement) { a.Lines[0].Market = "water" }, "NotFound kind=market id=water"},
		{"negative from", func(a *Agreement) { a.Lines[0].From = -1 }, outOfRange("from")},
		{"late from", func(a *Agreement) { a.Lines[0].From = maxUnixMs }, outOfRange("from")},
		{"no time", func(a *Agreement) { a.Lines[0].Until = morning }, outOfRange("until")},
		{"negative until", func(a *Agreement) { a.Lines[0].Until = -1 }, outOfRange("until")},
		{"late until", func(a *Agreement) { a.Lines[0].Until = maxUnixMs + 1 }, outOfRange("until")},
		{"all time", func(a *Agreement) { a.Lines[0].From, a.Lines[0].Until = 0, maxUnixMs }, ""},
		{"high price", func(a *Agreement) { a.Lines[0].UnitPrice = maxUnitPrice + 1 }, outOfRange("unit_price")},
		{"two prices", func(a *Agreement) { a.Lines[0].Priced = false }, outOfRange("unit_price")},
		{"neighbours", func(a *Agreement) { a.Lines = []Line{line(2, 0, 9), line(0, 2, 9)} }, ""},
		{"overlap", func(a *Agreement) { a.Lines = []Line{line(1, 0, 9), line(0, 2, 9)} }, "MalformedPayload field=lines reason=overlap market=energy"},
		{"after no end", func(a *Agreement) { a.Lines = []Line{line(0, 0, 9), line(5, 6, 9)} }, "MalformedPayload field=lines reason=overlap market=energy"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := agreedWorld(t, energy(), agreement(1, 100, line(0, 0, 20)))
			a, before := agreement(2, 100, line(0, 0, 20)), rows(s)
			tt.edit(&a)
			if refused(t, s.SetAgreement(at(hourMs), a), tt.want); (rows(s) == before) != (tt.want != "") {
				t.Error("the state must change exactly if the terms are accepted")
			}
			requireEqual(t, s, reload(t, s))
		})
	}
}

// The amendments come at hour 4. The agreement has price 20 from hour 0 to 8, and the market has 25.
func TestBackdated(t *testing.T) {
	backdated := func(after int64, was, is int) string {
		return fmt.Sprintf("InvalidTransition reason=backdated market=energy after=%d current=%d unit_price=%d", morning+after, was, is)
	}
	for _, tt := range []struct {
		name  string
		lines []Line
		want  string
	}{
		{"ends now", []Line{line(0, 4, 20)}, ""},
		{"ended just before", []Line{{Market: "energy", From: morning, Until: morning + 4*hourMs - 1, Priced: true, UnitPrice: 20}}, backdated(4*hourMs-1, 20, 0)},
		{"lower from now on", []Line{line(0, 4, 20), line(4, 0, 1)}, ""},
		{"lower", []Line{line(0, 8, 19)}, backdated(0, 20, 19)},
		{"higher", []Line{line(0, 8, 21)}, ""},
		{"the market's higher price", []Line{{Market: "energy", From: morning}}, ""},
		{"begins later", []Line{line(2, 8, 20)}, ""},
		{"begins earlier", []Line{line(-1, 8, 20)}, backdated(-hourMs, 25, 20)},
		{"a gap", []Line{line(0, 1, 20), line(2, 8, 20)}, backdated(hourMs, 20, 0)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := agreedWorld(t, energy(), agreement(1, noCeiling, line(0, 8, 20)), "roof")
			allowed(t, s.Copy().SetAgreement(at(4*hourMs), agreement(2, noCeiling, tt.lines...))) // nothing is used yet
			accept(t, s, at(hourMs), "roof", 1_000)
			refused(t, s.SetAgreement(at(4*hourMs), agreement(2, noCeiling, tt.lines...)), tt.want)
		})
	}
}

func TestCeilingsLimit(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, 1_000, line(0, 0, 20)), "roof")
	accept(t, s, at(hourMs), "roof", 1_000)
	amend := func(hour int64, ceiling uint64) (kept []string) {
		a, _ := s.Agreement("grid", "sun")
		allowed(t, s.SetAgreement(at(hour*hourMs), agreement(a.Version+1, ceiling, a.Lines...)))
		requireEqual(t, s, reload(t, s))
		a, _ = s.Agreement("grid", "sun")
		for _, c := range a.Ceilings {
			kept = append(kept, fmt.Sprint(max(c.Since-morning, 0)/hourMs, ":", c.Amount))
		}
		return kept
	}
	for hour := int64(1); hour < MaxCeilings; hour++ {
		if kept := amend(hour, 1_000-uint64(hour)); len(kept) != int(hour)+1 {
			t.Fatalf("after %d lower ceilings the row keeps %v", hour, kept)
		}
	}
	if kept := amend(20, 900); len(kept) != MaxCeilings || kept[0] != "0:1000" || kept[1] != "2:998" || kept[MaxCeilings-1] != "20:900" {
		t.Errorf("with one too many the row keeps %v", kept)
	}
	if kept := amend(21, 997); !slices.Equal(kept, []string{"0:1000", "2:998", "3:997"}) {
		t.Errorf("after a higher ceiling the row keeps %v", kept)
	}
}

func TestAgreementRowsLimit(t *testing.T) {
	s, a := world(t, energy(), 1), agreement(1, noCeiling, line(0, 0, 20))
	for i := range MaxAgreementRows {
		a.Payer = fmt.Sprintf("grid%05d", i)
		allowed(t, s.SetAgreement(at(0), a))
	}
	a.Version = 2
	allowed(t, s.SetAgreement(at(0), a))
	a.Payer, a.Version = "late", 1
	refused(t, s.SetAgreement(at(0), a), "LimitExceeded limit=agreements max=65536")
	var c coder
	c.Begin(tagAgreement)
	c.agreement(&a)
	if err := s.Load(c.Row()); err == nil || !strings.Contains(err.Error(), "too many agreements") {
		t.Errorf("loading one more: %v", err)
	}
}

func TestAgreementsInOrder(t *testing.T) {
	s, a := world(t, energy(), 1), agreement(1, noCeiling, line(0, 0, 20))
	allowed(t, s.AddProvider("sun2"))
	all := []string{"grid/sun", "grid/sun2", "grid-b/sun", "grida/sun"}
	for _, pair := range slices.Backward(all) {
		a.Payer, a.Provider, _ = strings.Cut(pair, "/")
		allowed(t, s.SetAgreement(at(0), a))
	}
	for i, after := range append([]string{"/"}, all...) {
		var got []string
		payer, provider, _ := strings.Cut(after, "/")
		s.Agreements(payer, provider, func(a Agreement) bool { got = append(got, a.Payer+"/"+a.Provider); return true })
		if !slices.Equal(got, all[i:]) {
			t.Errorf("after %s come %v, want %v", after, got, all[i:])
		}
	}
	requireEqual(t, s, reload(t, s))
}

// Restored units are cut at the ceiling of their time. The others wait, or are lost if the meter was rebased.
func TestRestoredUnitsAtTheCeiling(t *testing.T) {
	s := agreedWorld(t, energy(), agreement(1, 500, line(0, 0, 1_000)), "roof")
	take(t, s, at(hourMs), "roof", 700)
	exclude(t, s, at(hourMs), 0, 2, 300)
	exclude(t, s, at(hourMs), 1, 2, 300)
	c := at(2 * hourMs)
	allowed(t, s.SetAgreement(c, agreement(2, 400, line(0, 0, 1_000))))
	const ended, restored = "dispute 1 ended by agreement", "settled 2 delta 100 gross 100 fee 1 net 99"
	expect(t, admit(t, s.Copy(), c, 1, 700, WronglyExcluded), ended, restored, "cut 1 outside 0 lost 0 waiting 200 used 500")
	allowed(t, rebase(s, "roof", 0, c.Now, RebaseSwap))
	expect(t, admit(t, s, c, 1, 700, WronglyExcluded), ended, restored, "cut 1 outside 0 lost 200 waiting 0 used 500")
}

func TestLineAt(t *testing.T) {
	lines := []Line{
		{Market: "a", From: 10, Until: 20, Priced: true, UnitPrice: 5},
		{Market: "a", From: 20, Until: 30},
		{Market: "a", From: 40, Until: 50, Priced: true, UnitPrice: 7},
		{Market: "b", From: 10, Priced: true, UnitPrice: 9},
	}
	const ofMarket = 3
	for _, c := range []struct {
		market    string
		at, until int64
		price     uint64
		covered   bool
	}{
		{"a", 10, 10, ofMarket, false},
		{"a", 11, 20, 5, true},
		{"a", 20, 20, 5, true},
		{"a", 21, 30, ofMarket, true},
		{"a", 40, 40, 0, false},
		{"a", 41, 50, 7, true},
		{"a", 51, 0, 0, false},
		{"b", 1 << 50, 0, 9, true},
		{"c", 15, 0, ofMarket, false},
	} {
		if l, covered := LineAt(lines, c.market, c.at); l.Price(ofMarket) != c.price || l.Until != c.until || covered != c.covered {
			t.Errorf("market %s at %d: %+v, covered %v", c.market, c.at, l, covered)
		}
	}
}
