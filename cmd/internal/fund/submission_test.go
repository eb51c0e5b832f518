package fund

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	delivered   = "Meter,kWh"
	registers   = "Meter,Register (kWh)"
	daily       = "Meter,Date,Register (kWh)"
	ranges      = "Meter,Previous register (kWh),Register (kWh)"
	connections = "Meter,Connections"
)

// sendSheet sends a sheet once its month has ended, and checks that a second run sends nothing. It returns the notes.
func (w *world) sendSheet(n claim.Name, lines ...string) Findings {
	w.t.Helper()
	if w.now.UnixMilli() < n.Month.End() {
		w.passUntil(n)
	}
	plan := w.submit(n, lines...)
	carryOut(w, "sola", plan)
	wantNothing(w.t, w.submit(n, lines...))
	return plan.Findings
}

// settleMonth sends a sheet and has all of it accepted. The same sheet then sends nothing.
func (w *world) settleMonth(n claim.Name, lines ...string) Findings {
	w.t.Helper()
	f := w.sendSheet(n, lines...)
	carryOut(w, "vera", w.sign(n))
	wantNothing(w.t, w.submit(n, lines...))
	return f
}

// concede lets the company dispute its own settlement, which is upheld at once.
func (w *world) concede(market, reason string, settlement, owed uint64) {
	w.t.Helper()
	w.send("sola", &fsm.Dispute{Market: market, Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: settlement, Owed: owed}}})
}

func (w *world) wantUsed(cents string) {
	w.t.Helper()
	if used := w.answers().Agreement.Used; used != cents {
		w.t.Fatalf("%s cents are used, want %s", used, cents)
	}
}

func wantNote(t *testing.T, f Findings, pattern string) {
	t.Helper()
	if got := fmt.Sprint(f.Notes); !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("the notes are %s, want %q", got, pattern)
	}
}

// withoutWords returns a plan as the released programs make it.
func withoutWords(p Plan[*fsm.SubmitReadings]) Plan[*fsm.SubmitReadings] {
	for _, b := range p.Payloads {
		b.Quality = fsm.Quality{}
		for i := range b.Readings {
			b.Readings[i].Quality = nil
		}
	}
	return p
}

func TestEachReadingStatesItsUnits(t *testing.T) {
	w := newWorld(t, "vera")
	w.settleMonth(january, delivered, "e-1,5")
	w.sendSheet(february, "Meter,Date,kWh", "e-1,2028-02-15,10", "e-1,2028-02-16,30", "e-2,2028-02-16,30")
	var got []string
	for _, r := range w.answers().Open {
		got = append(got, fmt.Sprint(r.Meter, " ", *r.Register, " ", r.ClockSync, " ", r.MeterStatus))
	}
	want := "[e-1 15000 claim units.10000 e-1 45000 claim units.30000 e-2 0 claim units.0 e-2 30000 claim units.30000]"
	if fmt.Sprint(got) != want {
		t.Errorf("%v", got)
	}
}

// The words of a reading count towards the bytes of its command.
func TestCommandsWithStatedUnitsFit(t *testing.T) {
	w := newWorld(t, "vera")
	lines := []string{"Meter,Wh"}
	for batch := range 6 {
		var meters []fsm.MeterChange
		for i := range 100 {
			id := fmt.Sprintf("long-%055d", 100*batch+i)
			lines = append(lines, fmt.Sprint(id, ",", 1_000_000+len(lines)))
			meters = append(meters, fsm.MeterChange{
				Meter: id, Market: new("mwh"), Provider: new("sola"), Payer: new("grant"), Decimals: new(uint8(6)), Capacity: new(uint64(2 * kWh)),
				CountsFrom: new(w.now.UnixMilli() - time.Hour.Milliseconds()), Start: new(uint64(0)), IntervalMs: new(time.Hour.Milliseconds()),
			})
		}
		w.asAdmin(&fsm.SetMeters{Meters: meters})
	}
	w.passUntil(december)
	sheet := w.read(december, strings.Join(lines, "\n")+"\n")
	carryOut(w, "sola", Submit(w.answers(), sheet, december.Month, unlimited))
	if c := w.claim(december); c.Rows != 600 {
		t.Errorf("%d rows", c.Rows)
	}
}

func TestTheSameFileSupersedesARowThatNoLongerFits(t *testing.T) {
	for _, sheets := range [][]string{{delivered, "e-1,300", "e-1,40"}, {registers, "e-1,300", "e-1,340"}} {
		t.Run(sheets[0], func(t *testing.T) {
			w := newWorld(t, "vera")
			w.settleMonth(december, sheets[0], sheets[1])
			w.sendSheet(january, sheets[0], sheets[2])
			w.concede("mwh", oracle.FalseReading, 1, 100*kWh)
			wantNote(t, w.settleMonth(january, sheets[0], sheets[2]), "Returned, and sent again: 1 meter, such as e-1")
			w.wantUsed("1400")
		})
	}
}

func TestAReturnedRowLosesItsVotes(t *testing.T) {
	w := newWorld(t, "vera", "officer")
	w.sendSheet(december, delivered, "e-1,300")
	carryOut(w, "vera", w.sign(december))
	carryOut(w, "officer", Approve(w.answers(), []claim.Name{december}, "officer", unlimited))
	w.sendSheet(january, delivered, "e-1,40")
	carryOut(w, "vera", w.sign(january))
	w.concede("mwh", oracle.FalseReading, 1, 100*kWh)
	wantNote(t, w.settleMonth(january, delivered, "e-1,40"), "Their votes are dropped")
	carryOut(w, "officer", Approve(w.answers(), []claim.Name{january}, "officer", unlimited))
	w.wantUsed("1400")
}

func TestARowWithoutAQuorumIsSentAgain(t *testing.T) {
	w := submitted(t, "vera")
	a := w.answers()
	a.Rows[december][0].Stage = "returned"
	sheet := w.read(december, "Meter,kWh\ne-1,100\ne-2,100\n")
	plan := Submit(a, sheet, december.Month, unlimited)
	carryOut(w, "sola", plan)
	if rows := plan.Payloads[0].Readings; len(rows) != 1 || rows[0].Supersedes == nil || rows[0].Register != 100*kWh {
		t.Errorf("%+v", rows)
	}
}

// returnFirst rejects the first reading of the energy market alone, which leaves the state as its expiry does.
func (w *world) returnFirst() {
	first := w.answers().Open[:1]
	parts := must(claimcheck.SplitVotes(fsm.Attest{Market: "mwh", Rejects: []uint64{uint64(first[0].Number)}}, first, unlimited))
	w.send("vera", &parts[0])
}

func TestAMonthComesAgainBelowAnOpenOne(t *testing.T) {
	for _, released := range []bool{false, true} {
		w := newWorld(t, "vera")
		w.sendSheet(december, delivered, "e-1,100")
		w.passUntil(january)
		plan := w.submit(january, delivered, "e-1,40")
		if released {
			plan = withoutWords(plan)
		}
		carryOut(w, "sola", plan)
		w.returnFirst()
		wantProblem(t, w.submit(january, delivered, "e-1,40").Findings, "was returned to you in 2027-12")
		w.settleMonth(december, delivered, "e-1,100")
		wantNothing(t, w.submit(january, delivered, "e-1,40"))
		carryOut(w, "vera", w.sign(january))
		if first, second := w.claim(december).Amounts.Accepted, w.claim(january).Amounts.Accepted; first != "1000" || second != "400" {
			t.Errorf("released %v: %s and %s cents", released, first, second)
		}
	}
}

func TestRowsOfReleasedProgramsWereSentBefore(t *testing.T) {
	w := newWorld(t, "vera")
	w.passUntil(january)
	lines := []string{"Meter,kWh,Register (kWh),Connections", "e-1,100,,", "e-2,,70,", "h-0,,,1"}
	carryOut(w, "sola", withoutWords(w.submit(january, lines...)))
	again := w.submit(january, lines...)
	wantNothing(t, again)
	wantNote(t, again.Findings, "Sent before, and unchanged: 3 meters")
	wantProblem(t, w.submit(december, delivered, "e-1,5").Findings, "a later month that builds on this one")
}

func TestASkippedMonthIsNamed(t *testing.T) {
	for _, c := range []struct{ title, late, next, note string }{
		{delivered, "e-1,400", "e-1,80", "2027-12 is not claimed for 1 meter, such as e-1, and the verdict on 2028-01 closes it"},
		{registers, "e-1,400", "e-1,480", "2027-12 is not claimed for 1 meter, such as e-1, so its units are part of these registers"},
	} {
		w := newWorld(t, "vera")
		wantNote(t, w.sendSheet(january, c.title, c.next), c.note)
		wantNote(t, w.sign(january).Findings, "2027-12 is not claimed for 1 meter, such as e-1, and this verdict closes it")
		wantNote(t, w.settleMonth(december, c.title, c.late), "Send that month's file again")
		w.settleMonth(january, c.title, c.next)
		if first, second := w.claim(december).Amounts.Accepted, w.claim(january).Amounts.Accepted; first != "4000" || second != "800" {
			t.Errorf("%s: %s and %s cents", c.title, first, second)
		}
	}
}

func TestUnitsOfAClosedMonthJoinTheNextClaim(t *testing.T) {
	w := newWorld(t, "vera")
	w.settleMonth(january, delivered, "e-1,80")
	wantProblem(t, w.submit(december, delivered, "e-1,400").Findings, "column Delivered of the next claim")
	w.settleMonth(february, "Meter,Date,kWh", "e-1,2028-02-15,480")
	w.wantUsed("5600")
}

func TestAHouseCountsOnce(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendSheet(december, connections, "h-0,1", "h-1,1", "h-2,1", "h-3,1")
	carryOut(w, "vera", w.sign(december, "h-0 Eligible=0 Reason=not_working"))
	w.concede("connections", oracle.NotOwed, 3, 0)
	w.concede("connections", oracle.FalseReading, 4, 0)
	w.passUntil(january)
	for _, counted := range []string{"h-1,1", "h-2,1"} {
		wantProblem(t, w.submit(january, connections, counted).Findings, "a connection is claimed once")
	}
	wantNote(t, w.submit(january, connections, "h-3,1").Findings, "a false reading has clawed back units from 1 meter, such as h-3")
	wantNote(t, w.sendSheet(january, connections, "h-0,1"), "claimed again for a new verdict: 1 meter, such as h-0")
	if r := w.answers().Open[0]; *r.Register != 1 || r.MeterStatus != "units.1" {
		t.Errorf("%+v", r)
	}
	w.passUntil(february)
	wantProblem(t, w.submit(february, connections, "h-0,1").Findings, "a connection is claimed once")
}

func TestForfeitedUnitsCanBeClaimedAgain(t *testing.T) {
	w := newWorld(t, "vera")
	w.agree(&fsm.Amount{Lo: 1_000})
	w.settleMonth(december, delivered, "e-1,300") // 200 kWh wait
	w.concede("mwh", oracle.FalseReading, 1, 90*kWh)
	w.agree(nil)
	w.settleMonth(january, delivered, "e-1,240")
	w.wantUsed("3300")
}

// A register that went on counting includes the refunded units, and one that was mistyped does not.
func TestRegistersAfterAFalseReading(t *testing.T) {
	refunded := func(reason string) *world {
		w := newWorld(t, "vera")
		w.settleMonth(december, registers, "e-1,300")
		w.concede("mwh", reason, 1, 100*kWh)
		w.passUntil(january)
		return w
	}
	w := refunded(oracle.NotOwed)
	w.settleMonth(january, registers, "e-1,340")
	w.wantUsed("1400")

	w = refunded(oracle.FalseReading)
	w.settleMonth(january, registers, "e-1,140")
	w.wantUsed("1400")

	w = refunded(oracle.FalseReading)
	wantProblem(t, w.submit(january, registers, "e-1,340").Findings, "240 kWh with them, and 40 kWh without. Add the column Previous register")
	w.settleMonth(january, ranges, "e-1,300,340")
	w.wantUsed("1400")
	w.passUntil(february)
	next := []string{daily, "e-1,2028-02-15,380", "e-1,2028-02-29,380"}
	wantProblem(t, w.submit(february, next...).Findings, "240 kWh with them, and 40 kWh without")
	w.asAdmin(&fsm.RebaseMeter{Meter: "e-1", Register: 340 * kWh, MeasuredAt: january.Month.End(), Reason: oracle.RebaseSwap})
	w.settleMonth(february, next...)
	w.wantUsed("1800")
}

func TestRangesCountNoUnitsTwice(t *testing.T) {
	const dated = "Meter,Date,Previous register (kWh),Register (kWh)"
	w := newWorld(t, "vera")
	w.passUntil(december)
	for _, lines := range [][]string{
		{dated, "e-1,2027-12-10,0,100", "e-1,2027-12-20,0,200", "e-1,2027-12-28,0,300"},
		{dated, "e-1,2027-12-10,,100", "e-1,2027-12-20,0,200"},
		{ranges, "e-1,0,150", "e-1,0,160"},
		{ranges, "e-1,0,150", "e-1,20,60"},
		{ranges, "e-1,20,60", "e-1,0,150"},
		{ranges, "e-1,0,150", "e-1,100,200"},
	} {
		wantProblem(t, w.submit(december, lines...).Findings, "overlaps that of line 2")
	}
	wantProblem(t, w.submit(december, ranges, "e-1,0,10", "e-1,20,30", "e-1,40,50").Findings, "continues no other row")
	w.settleMonth(december, ranges, "e-1,60,100", "e-1,0,20", "e-1,20,60")
	w.wantUsed("1000")

	w.passUntil(january)
	wantProblem(t, w.submit(january, ranges, "e-1,0,100").Findings, "has counted up to 100 kWh already")
	wantProblem(t, w.submit(january, ranges, "e-1,0,100", "e-1,100,130").Findings, "has counted up to 100 kWh already")
	wantNote(t, w.submit(january, ranges, "e-1,0,130").Findings, "claimed TWICE")
	wantNote(t, w.settleMonth(january, ranges, "e-1,100,120", "e-1,0,110"), "an old and a new device.*claimed TWICE")
	w.wantUsed("2300")
}

func TestRegistersDoNotClaimStruckUnitsAgain(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendSheet(december, registers, "e-1,300")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=100 Reason=sample"))
	w.settleMonth(january, registers, "e-1,340")
	w.wantUsed("1400")
	wantProblem(t, w.submit(january, registers, "e-1,341").Findings, "is decided with 40 kWh, and the file has 41 kWh")
}

// The old device counts 20 kWh in January, from 100 on, and the new one 30.
func TestAMonthWithAnExchange(t *testing.T) {
	exchangedAt := date("2028-01-15").Add(10 * time.Hour).UnixMilli()
	exchange := func(w *world, register uint64, at int64) {
		w.asAdmin(&fsm.RebaseMeter{Meter: "e-1", Register: register * kWh, MeasuredAt: at, Reason: oracle.RebaseSwap})
	}
	bothDevices := []string{ranges, "e-1,100,120", "e-1,0,30"}
	for name, c := range map[string]struct {
		lastReading, exchanged bool
		first                  uint64
		lines                  []string
	}{
		"delivered":                 {true, true, 0, []string{delivered, "e-1,50"}},
		"delivered, a used device":  {true, true, 500, []string{delivered, "e-1,50"}},
		"the new register":          {true, true, 0, []string{registers, "e-1,30"}},
		"a used device's register":  {true, true, 500, []string{registers, "e-1,530"}},
		"registers of both":         {true, true, 0, []string{daily, "e-1,2028-01-14,119", "e-1,2028-01-15,120", "e-1,2028-01-31,30"}},
		"ranges of both":            {true, true, 0, bothDevices},
		"delivered, nothing before": {false, true, 0, []string{delivered, "e-1,50"}},
		"ranges, nothing before":    {false, true, 0, bothDevices},
		"delivered, claimed first":  {false, false, 0, []string{delivered, "e-1,50"}},
		"ranges, claimed first":     {false, false, 0, bothDevices},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "vera")
			w.settleMonth(december, registers, "e-1,100")
			w.passUntil(january)
			if c.lastReading {
				w.send("sola", &fsm.SubmitReadings{Market: "mwh", Readings: []fsm.ReadingRow{{Meter: "e-1", Register: 120 * kWh, MeasuredAt: exchangedAt}}})
				carryOut(w, "vera", w.sign(january))
			}
			if c.exchanged {
				exchange(w, c.first, exchangedAt)
			}
			if !c.lastReading {
				wantProblem(t, w.submit(january, registers, "e-1,30").Findings, "old device would be lost|If the device was replaced")
			}
			w.settleMonth(january, c.lines...)
			w.wantUsed("1500")
			if !c.lastReading {
				exchange(w, 30, january.Month.End())
			}
			w.settleMonth(february, daily, fmt.Sprint("e-1,2028-02-15,", c.first+40), fmt.Sprint("e-1,2028-02-29,", c.first+40))
			w.wantUsed("1600")
		})
	}
}

func TestARegisterIsNeededAtEachBoundary(t *testing.T) {
	w := newWorld(t, "vera")
	w.settleMonth(january, registers, "e-1,0")
	w.passUntil(february)
	for _, rows := range []string{"e-1,2028-02-29,150", "e-1,2028-02-14,100|e-1,2028-02-29,150", "e-1,2028-02-10,100"} {
		wantProblem(t, w.submit(february, strings.Split(daily+"|"+rows, "|")...).Findings, "Add a row with its register at the end of 2028-02-15")
	}
	if plan := w.submit(february, daily, "e-1,2028-02-10,100", "e-1,2028-02-20,100"); len(plan.Problems) > 0 {
		t.Errorf("the counter stood still: %v", plan.Problems)
	}
	w.settleMonth(february, daily, "e-1,2028-02-15,100", "e-1,2028-02-29,150")
	w.wantUsed("2000")
}

// An agreement pays 0.10 in January until the 15th, and 0.20 from then to the month's end, by the days of another zone.
func TestBoundariesInAnotherZone(t *testing.T) {
	sheets := map[string][]string{
		"delivered": {"Meter,Date,kWh", "e-1,2028-01-01,1", "e-1,2028-01-15,2", "e-1,2028-01-16,4", "e-1,2028-01-31,8"},
		"registers": {daily, "e-1,2028-01-01,1", "e-1,2028-01-15,3", "e-1,2028-01-16,7", "e-1,2028-01-31,15"},
	}
	for _, zone := range []time.Duration{0, 3 * time.Hour, 12 * time.Hour, -5 * time.Hour, 10 * time.Minute, -10 * time.Minute} {
		for name, lines := range sheets {
			t.Run(fmt.Sprint(name, " ", zone), func(t *testing.T) {
				w := newWorld(t, "vera")
				at := func(day string) int64 { return date(day).Add(-zone).UnixMilli() }
				w.asAdmin(&fsm.SetAgreement{Payer: "grant", Provider: "sola", Version: 2, Lines: []fsm.AgreementLine{
					{Market: "mwh", From: at("2028-01-01"), Until: at("2028-01-16"), UnitPrice: new(uint64(10_000))},
					{Market: "mwh", From: at("2028-01-16"), Until: at("2028-02-01"), UnitPrice: new(uint64(20_000))},
				}})
				w.settleMonth(december, delivered, "e-1,0")
				if f := w.settleMonth(january, lines...); strings.Contains(fmt.Sprint(f.Notes), "warning") {
					t.Errorf("%q", f.Notes)
				}
				w.settleMonth(february, delivered, "e-1,16")
				w.wantUsed("270")
			})
		}
	}
}

func TestTheSheetOfUnknownHouses(t *testing.T) {
	w := newWorld(t, "vera")
	w.passUntil(january)
	file := "Meter,Customer,kWh,Connections\nh-0,a,,1\nHouse 17,b,,yes\n=cmd|x,c,,1\nhouse 17,d,,1\nh-99,e,,0\ne-9,f,5,\n1.2E+19,g,,1\n"
	var out bytes.Buffer
	s := NewHouses(w.answers(), w.read(january, file), january.Month)
	s.Unmarked = true
	if err := s.CSV(&out); err != nil {
		t.Fatal(err)
	}
	const terms = ",connections,sola,grant,1,1h,0,2028-01-01,0,1\n"
	want := "meter,market,provider,payer,capacity,interval,decimals,counts from,start,highest\nhouse-17" + terms + "m--cmd-x" + terms
	if out.String() != want {
		t.Errorf("%s", &out)
	}
}

// The price doubles on 2028-02-16. One value cannot have both prices.
func TestAnExportIsDividedAtEachBoundary(t *testing.T) {
	const periods = "Meter,From,To,Delivered (kWh)"
	w := newWorld(t, "vera")
	w.passUntil(february)
	wantProblem(t, w.submit(february, periods, "e-1,2028-02-01,2028-02-20,30", "e-1,2028-02-21,2028-02-29,10").Findings, "within the days of one value")
	w.settleMonth(february, periods, "e-1,2028-02-01,2028-02-15,30", "e-1,2028-02-16,2028-02-29,10")
	w.wantUsed("500")
}
