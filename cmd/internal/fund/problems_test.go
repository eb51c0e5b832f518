package fund

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

var december, january, february = nameOf("2027-12"), nameOf("2028-01"), nameOf("2028-02")

// submitted returns a world in which December is open, with 100 kWh on e-1 and on e-2, and the house h-0.
func submitted(t *testing.T, oracles ...string) *world {
	w := newWorld(t, oracles...)
	w.passUntil(december)
	carryOut(w, "sola", w.submit(december, "Meter,kWh,Connections", "e-1,100,", "e-2,100,", "h-0,,yes"))
	return w
}

func TestProblemsOfSubmit(t *testing.T) {
	w := submitted(t, "vera")
	carryOut(w, "vera", w.sign(december, "e-2 Reason=resubmit"))
	w.passUntil(february)
	for _, c := range []struct{ month, sheet, want string }{
		{"2028-03", "Meter,kWh|e-1,1", "has not ended yet"},
		{"2027-11", "Meter,kWh|e-3,1", "does not count in 2027-11"},
		{"2028-01", "Meter,Date|e-1,2028-01-01", "no column with values"},
		{"2028-01", "Meter,kWh|e-9,1", "line 2: .* is no meter of grant/sola"},
		{"2028-01", "Meter,kWh|e-1,1|e-1,2", "line 3: .*in line 2 too"},
		{"2028-01", "Meter,Delivered|e-1,1", "1 has no unit"},
		{"2028-01", "Meter,kWh,Connections|e-1,1,1", "it has 2 values"},
		{"2028-01", "Meter,Connections|e-1,1", "it counts energy"},
		{"2028-01", "Meter,Month,kWh|e-1,2028-02,1", "its month is 2028-02"},
		{"2028-02", "Meter,Date,kWh|e-1,2028-02-30,1", "no day in 2028-02"},
		{"2028-02", "Meter,kWh|e-1,1", "the agreement changes on 2028-02-16"},
		{"2028-01", "Meter,Register (kWh)|e-1,99", "less than the 100 kWh before"},
		{"2028-01", "Meter,Connections|h-0,1", "a connection is claimed once"},
		{"2028-01", "Meter,kWh|e-1,1786", "allows 1,785.6 kWh in that time"},
		{"2028-01", "Meter,kWh|e-3,2305", "counts it for at most 40"},
		{"2028-01", "Meter,kWh|e-2,1", "was returned to you in 2027-12"},
		{"2027-12", "Meter,kWh|e-1,101", "is decided with 100 kWh"},
	} {
		wantProblem(t, w.submit(nameOf(c.month), strings.Split(c.sheet, "|")...).Findings, c.want)
	}
	carryOut(w, "sola", w.submit(february, "Meter,Date,kWh", "e-1,2028-02-29,1"))
	carryOut(w, "vera", w.sign(february))
	wantProblem(t, w.submit(january, "Meter,kWh", "e-1,1").Findings, "a later month of meter e-1 is decided")
	w.pass(40 * day)
	wantProblem(t, w.submit(december, "Meter,kWh", "e-3,1").Findings, "takes none that is older than")
	wantProblem(t, w.submit(nameOf("2028-03"), "Meter,Register (kWh)", "e-3,1").Findings, "its terms have changed since")
}

// The months before a series can still be claimed, and so can the other markets.
func TestNoClaimUnderAPriceSeries(t *testing.T) {
	w := newWorld(t, "vera")
	market := w.genesis.Markets[slices.IndexFunc(w.genesis.Markets, func(m genesis.Market) bool { return m.Market == "mwh" })]
	market.UnitPrice = 8_000
	w.asAdmin(&fsm.SetMarket{Market: market})
	w.asAdmin(&fsm.SetPrices{PriceSteps: fsm.PriceSteps{Market: "mwh", From: december.Month.End()}, Highest: 100_000})
	w.passUntil(january)
	carryOut(w, "sola", w.submit(december, "Meter,kWh", "e-1,100"))
	wantProblem(t, w.submit(january, "Meter,kWh", "e-1,100").Findings, "line 2: .*market mwh, whose prices vary after 2028-01-01.*send hourly readings")
	carryOut(w, "sola", w.submit(january, "Meter,Connections", "h-0,yes"))
}

// In each history, the plan takes the last value that the rules accept after the verdict, and refuses the next one.
func TestSubmitHasTheBoundsOfTheRules(t *testing.T) {
	for name, c := range map[string]struct {
		before     func(w *world)
		claim      claim.Name
		sheet      string
		most, step int // Wh
		reason     oracle.Reason
	}{
		"capacity":    {func(*world) {}, december, "Meter,Wh|e-1,%d", 1_785_600, 1, oracle.OverCapacity},
		"longest gap": {func(*world) {}, january, "Meter,Wh|e-1,%d", 2_304_000, 1, oracle.OverCapacity},
		"refunded units": {func(w *world) {
			w.passUntil(december)
			carryOut(w, "sola", w.submit(december, "Meter,kWh", "e-1,100"))
			carryOut(w, "vera", w.sign(december))
			w.send("sola", &fsm.Dispute{Market: "mwh", Reason: oracle.FalseReading, Disputes: []fsm.DisputedSettlement{{Settlement: 1, Owed: 60 * kWh}}})
		}, january, "Meter,Wh|e-1,%d", 1_785_600 + 40_000, 1, oracle.OverCapacity},
		"an exchanged device": {func(w *world) {
			w.pass(date("2028-02-21").Sub(w.now))
			w.asAdmin(&fsm.RebaseMeter{Meter: "e-1", MeasuredAt: date("2028-02-20").UnixMilli(), Reason: oracle.RebaseSwap})
		}, february, "Meter,Date,Wh|e-1,2028-02-01,%d", 576_000, 1, oracle.OverCapacity},
		"a decided reading": {func(w *world) {
			w.pass(date("2028-02-17").Sub(w.now))
			reading := fsm.ReadingRow{Meter: "e-1", Register: 50 * kWh, MeasuredAt: date("2028-02-16").UnixMilli()}
			w.send("sola", &fsm.SubmitReadings{Market: "mwh", Readings: []fsm.ReadingRow{reading}})
			carryOut(w, "vera", w.sign(february))
		}, february, "Meter,Date,Wh|e-1,2028-02-29,%d", 50_000, -1, oracle.Decreasing},
	} {
		for _, beyond := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", beyond), func(t *testing.T) {
				w := newWorld(t, "vera")
				c.before(w)
				w.passUntil(c.claim)
				planFor := func(wh int) Plan[*fsm.SubmitReadings] {
					return w.submit(c.claim, strings.Split(fmt.Sprintf(c.sheet, wh), "|")...)
				}
				wantProblem(t, planFor(c.most+c.step).Findings, "line 2: meter e-1")
				plan, want := planFor(c.most), "[]"
				if beyond {
					plan.Payloads[0].Readings[0].Register += uint64(c.step)
					plan.Payloads[0].Readings[0].Quality = &fsm.Quality{ClockSync: "ntp"} // or it would not fit
					want = fmt.Sprintf("[%s, meter e-1: %s]", c.claim, c.reason)
				}
				carryOut(w, "sola", plan)
				before, votes := w.answers(), w.sign(c.claim)
				carryOut(w, "vera", votes)
				if got := fmt.Sprint(SignedBy(before, votes.Payloads).Rejected(w.answers())); got != want {
					t.Errorf("the rules rejected %s, want %s", got, want)
				}
			})
		}
	}
}

func TestWarningsOfSubmit(t *testing.T) {
	w := newWorld(t, "vera")
	w.passUntil(december)
	sheet := w.read(december, "Meter,kWh\ne-1,600\n")
	laterLine := []api.AgreementLine{{Market: "mwh", From: january.Month.End()}}
	for name, c := range map[string]struct {
		change func(a *Answers, mwh *api.Market)
		want   string
	}{
		"usual":                 {func(*Answers, *api.Market) {}, ""},
		"before the first line": {func(a *Answers, _ *api.Market) { a.Agreement.Lines = laterLine }, "outside its dates"},
		"at the market's price": {func(a *Answers, mwh *api.Market) { a.Agreement.Lines, mwh.UnitPrice = laterLine, 1 }, ""},
		"a shorter gap": {func(_ *Answers, mwh *api.Market) {
			mwh.Scheduled = []api.ScheduledMarket{{MarketRow: api.MarketRow{MaxGapMs: (7 * day).Milliseconds()}}}
		}, "It rejects 1 meter"},
	} {
		a := w.answers()
		c.change(&a, &a.Markets[1])
		plan := Submit(a, sheet, december.Month, unlimited)
		_, warning, _ := strings.Cut(fmt.Sprint(plan.Notes), "warning")
		if len(plan.Problems) > 0 || (warning == "") != (c.want == "") || !strings.Contains(warning, c.want) {
			t.Errorf("%s: %+v", name, plan.Findings)
		}
	}
}

func TestSubmitSupersedesOnlyWhatNobodySigned(t *testing.T) {
	w := submitted(t, "vera", "officer")
	plan := w.submit(december, "Meter,kWh", "e-1,90", "e-2,100")
	if rows := plan.Payloads[0].Readings; len(plan.Payloads) != 1 || len(rows) != 1 || rows[0].Supersedes == nil {
		t.Errorf("%+v", rows)
	}
	carryOut(w, "sola", plan)
	carryOut(w, "vera", w.sign(december))
	wantProblem(t, w.submit(december, "Meter,kWh", "e-1,80").Findings, "the verifier has signed that one")
}

func TestProblemsOfVerdicts(t *testing.T) {
	w := submitted(t, "vera", "officer")
	for change, want := range map[string]string{
		"e-1":                          "meter e-1 is missing in the sheet",
		"e-1 Meter=e-2":                "in line 2 too",
		"e-1 Meter=e-9":                "has no meter",
		"e-1 Claim=december":           "is no claim",
		"e-1 Claimed=99":               "its signed readings claim 100 kWh",
		"e-1 Eligible=":                "no value in the column eligible",
		"e-1 Eligible=101":             "claims only 100 kWh",
		"e-1 Eligible=5":               "want not_found",
		"e-1 Eligible=5 Reason=broken": "want not_found",
		"e-1 Reason=sample":            "all its units are eligible",
	} {
		wantProblem(t, w.sign(december, change).Findings, want)
	}
	wantProblem(t, Approve(w.answers(), []claim.Name{december}, "officer", unlimited).Findings, "no verifier has signed meter e-1")

	stale, sheet := w.answers(), w.filled(december, VerdictColumns)
	for i := range stale.Open {
		stale.Open[i].Register, stale.Open[i].ClockSync = new(api.Uint64(7)), "ntp"
	}
	wantProblem(t, Sign(stale, sheet, Sampled{}, "vera", unlimited).Findings, "differ from its row")
	stale.Open = nil
	wantProblem(t, Sign(stale, sheet, Sampled{}, "vera", unlimited).Findings, "has just changed")

	carryOut(w, "vera", w.sign(december, "e-1 Eligible=40 Reason=sample"))
	for _, change := range []string{"e-1 Eligible=39", "e-1 Eligible=41", "e-1 Reason=resubmit"} {
		wantProblem(t, w.sign(december, change).Findings, "signed with 40 kWh eligible, and a verdict is final")
	}
	w.passUntil(january)
	carryOut(w, "sola", w.submit(january, "Meter,kWh", "e-1,1"))
	wantProblem(t, w.sign(january).Findings, "still open for 2027-12")
}

func TestProblemsOfContestsAndDecisions(t *testing.T) {
	w := submitted(t, "vera", "officer")
	wantProblem(t, w.contest(december, "e-1 Contest=x").Findings, "its stage is verifying")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=40 Reason=sample", "h-0 Eligible=0 Reason=not_found"))
	carryOut(w, "officer", Approve(w.answers(), []claim.Name{december}, "officer", unlimited))
	for change, want := range map[string]string{
		"e-1 Contest=no": "no row is marked",
		"e-1 Contest=61": "more than the 60 kWh",
		"e-2 Contest=x":  "no struck units",
	} {
		wantProblem(t, w.contest(december, change).Findings, want)
	}
	carryOut(w, "sola", w.contest(december, "e-1 Contest=50"))
	wantProblem(t, w.contest(december, "e-1 Contest=x").Findings, "a contest cannot be changed")
	for change, want := range map[string]string{
		"e-1 Upheld=":    "has no decision in the column Upheld",
		"e-1 Upheld=51":  "more than the 50 kWh",
		"h-0 Upheld=all": "h-0 has no open contest",
	} {
		wantProblem(t, w.decide(december, change).Findings, want)
	}
	w.release()
	wantProblem(t, w.contest(december, "h-0 Contest=x").Findings, "ended when its money was released")
}
