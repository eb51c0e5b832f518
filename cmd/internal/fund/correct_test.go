package fund

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// correctionFacts gives the planner all receipts of the journal.
func (w *world) correctionFacts() CorrectionFacts {
	facts := CorrectionFacts{Agreements: []api.Agreement{w.answers().Agreement}, Delayed: w.View().AdminRules().DelayEpochs > 0}
	for _, leaf := range w.Leaves {
		if _, body, err := fsm.ParseReceipt(leaf); err == nil {
			facts.Receipts = append(facts.Receipts, body)
		}
	}
	for _, d := range w.View().Delayed() {
		facts.Waiting = append(facts.Waiting, d.Command)
	}
	return facts
}

func (w *world) correct(n claim.Name, most int, changes ...string) Plan[*fsm.Correct] {
	return Correct(w.answers(), w.filled(n, CorrectionColumns, changes...), "", w.correctionFacts(), most)
}

// settle submits a month, and signs it with some changes of the verifier.
func (w *world) settle(month string, lines []string, verdicts ...string) claim.Name {
	w.t.Helper()
	n := nameOf(month)
	w.passUntil(n)
	carryOut(w, "sola", w.submit(n, append([]string{"Meter,Date,kWh,Connections"}, lines...)...))
	carryOut(w, "vera", w.sign(n, verdicts...))
	return n
}

// wantCorrected carries out a sheet, checks the cents that are corrected in all, and runs the sheet again.
func (w *world) wantCorrected(cents int, n claim.Name, changes ...string) {
	w.t.Helper()
	plan := w.correct(n, unlimited, changes...)
	carryOut(w, "ann", plan)
	if got := w.answers().Agreement.Corrected; got != strconv.Itoa(cents) || len(plan.Left) > 0 {
		w.t.Fatalf("%q corrects %s cents in all, want %d: %+v", changes, got, cents, plan)
	}
	wantNothing(w.t, w.correct(n, unlimited, changes...))
}

func wantText(t *testing.T, texts []string, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(strings.Join(texts, "\n")) {
		t.Errorf("got %q, want %q", texts, pattern)
	}
}

func TestCorrectAPaidClaim(t *testing.T) {
	w := newWorld(t, "vera")
	n := w.settle("2027-12", []string{"h-1,2027-12-15,,1", "h-2,2027-12-15,,1", "e-1,2027-12-15,100,"}, "e-1 Eligible=90 Reason=sample")
	w.release()
	w.pay(n)
	wantNothing(t, w.correct(n, unlimited))
	if note := w.correct(n, unlimited, "h-2 Eligible=0 Reason=not_found", "e-1 Eligible=1 Reason=Amina").Payloads[0].Note; note != "not_found" {
		t.Errorf("the journal gets the note %q", note)
	}
	w.wantCorrected(5_000, n, "h-2 Eligible=0 Reason=not_found")
	w.wantCorrected(5_100, n, "h-2 Eligible=0", "e-1 Eligible=80")
	w.wantCorrected(5_400, n, "e-1 Eligible=50")
	if used := w.answers().Agreement.Used; used != "5500" {
		t.Errorf("%s cents are used, want those of one house and 50 kWh", used)
	}
	wantText(t, w.correct(n, unlimited, "e-1 Eligible=80").Notes, "take 30 kWh more than this sheet")
	wantProblem(t, w.correct(n, unlimited, "e-1 Eligible=95").Findings, "its verdict accepts only 90 kWh")
	wantProblem(t, w.correct(n, unlimited, "h-1 Reason=duplicate").Findings, "lower Eligible")
	wantProblem(t, w.correct(n, unlimited, "h-1 Eligible=").Findings, "no value in the column")

	w.asAdmin(&fsm.RecordPayout{Result: "failed", Reference: "correction connections/1", PaymentTerms: fsm.PaymentTerms{Account: "provider/sola", Amount: fsm.Amount{Lo: 5_000}}})
	w.wantCorrected(5_400, n, "h-2 Eligible=0") // a dropped row can be corrected anew
}

func TestRecoveredMoneyOfAClaim(t *testing.T) {
	w := newWorld(t, "vera")
	n := w.settle("2027-12", []string{"h-1,2027-12-15,,1", "h-2,2027-12-15,,1"})
	w.release()
	w.pay(n)
	w.wantCorrected(10_000, n, "h-1 Eligible=0", "h-2 Eligible=0")
	for _, want := range []string{"0", "5000", "10000", "10000"} {
		if got := w.claim(n).Amounts.Recovered; got != want {
			t.Fatalf("%q cents are recovered, want %s", got, want)
		}
		w.asAdmin(&fsm.Deposit{Account: "provider/sola", Asset: w.genesis.Markets[0].Asset, Amount: fsm.Amount{Lo: 5_000}, Reference: w.now.String()})
		w.release()
	}
}

func TestCorrectNamesTheStepForUnreleasedMoney(t *testing.T) {
	w := newWorld(t, "vera")
	n := nameOf("2027-12")
	w.passUntil(n)
	carryOut(w, "sola", w.submit(n, "Meter,kWh", "e-1,100"))
	wantText(t, w.correct(n, unlimited, "e-1 Eligible=60").Left, "no verdict yet")
	carryOut(w, "vera", w.sign(n))
	held := w.correct(n, unlimited, "e-1 Eligible=60")
	wantNothing(t, held)
	wantText(t, held.Left, `tallyvault dispute open mwh/1 --owed 60kWh --reason not_owed$`)

	w.send("grant", &fsm.Dispute{Market: "mwh", Reason: oracle.NotOwed, Disputes: []fsm.DisputedSettlement{{Settlement: 1, Owed: 60 * kWh}}})
	disputed := w.correct(n, unlimited, "e-1 Eligible=60")
	wantNothing(t, disputed)
	wantText(t, disputed.Left, "dispute mwh/1 is not decided.*claim decide")
	wantText(t, w.decide(n).Notes, "dispute mwh/1 has no decision.*Write all, none or a number")
	w.release()
	wantText(t, w.correct(n, unlimited, "e-1 Eligible=50").Left, "its settlement has not ended")
	w.asAdmin(&fsm.Resolve{Market: "mwh", Resolutions: []fsm.Resolution{{Dispute: 1, Upheld: 40 * kWh}}})
	w.wantCorrected(100, n, "e-1 Eligible=50") // the refund has taken the other 40 kWh
	row := SheetOf(w.answers(), []claim.Name{n}, nil, phrase.Money{Decimals: 2}).Rows[1]
	if got := strings.Join(row[len(row)-2:], " "); got != "50 5.00" || row[5] != "100" {
		t.Errorf("the sheet has %q", row)
	}
}

func TestCorrectTwoPricesAndRestoredUnits(t *testing.T) {
	w := newWorld(t, "vera")
	w.settle("2027-12", []string{"e-1,2027-12-15,0.0700,"}) // the meter carries 0.7 of a cent
	w.settle("2028-01", []string{"e-1,2028-01-15,0,"})
	n := w.settle("2028-02", []string{"e-1,2028-02-10,100.0500,", "e-1,2028-02-20,300.1500,", "e-2,2028-02-10,100,", "e-2,2028-02-20,0,"}, "e-2 Eligible=40 Reason=sample")
	carryOut(w, "sola", w.contest(n, "e-2 Contest=30"))
	carryOut(w, "ann", w.decide(n, "e-2 Upheld=all"))
	w.release()
	wantText(t, w.correct(n, unlimited, "e-2 Eligible=40").Notes, "exactly the 30 kWh that a contest has restored")
	// A verdict for half would have settled 0.7 + 500.25 cents, and then 0.2 + 3,001.5 with the fraction that was carried.
	w.wantCorrected(7_004-3_501, n, "e-1 Eligible=200.1")
	w.wantCorrected(7_004, n, "e-1 Eligible=0")
	w.wantCorrected(7_004+700, n, "e-2 Eligible=0")
	if used := w.answers().Agreement.Used; used != "0" {
		t.Errorf("%s cents are used after all was taken back", used)
	}
}

// Units above the ceiling are paid with a later claim, and are taken back there. That claim's own units stay.
func TestCorrectUnitsThatWaited(t *testing.T) {
	w := newWorld(t, "vera")
	w.agree(&fsm.Amount{Lo: 700})
	first := w.settle("2027-12", []string{"e-1,2027-12-15,100,"})
	w.release()
	wantText(t, w.correct(first, unlimited, "e-1 Eligible=0").Notes, "false units above the ceiling")
	w.agree(nil)
	second := w.settle("2028-01", []string{"e-1,2028-01-15,50,"})
	w.release()
	w.wantCorrected(100, second, "e-1 Eligible=40")
	w.wantCorrected(1_100, first, "e-1 Eligible=0")
	w.wantCorrected(1_500, second, "e-1 Eligible=0")
}

// One settlement credits the waiting units of two months, and its receipts do not say whose units a correction took.
func TestCorrectMonthsThatWaitedTogether(t *testing.T) {
	w := newWorld(t, "vera")
	w.agree(&fsm.Amount{Lo: 100})
	first := w.settle("2027-12", []string{"e-1,2027-12-15,110,"})
	second := w.settle("2028-01", []string{"e-1,2028-01-15,100,"})
	w.agree(nil)
	w.settle("2028-02", []string{"e-1,2028-02-15,0,"})
	w.release()
	plan := w.correct(first, unlimited, "e-1 Eligible=0")
	carryOut(w, "ann", plan)
	if corrected := w.answers().Agreement.Corrected; corrected != "1100" || len(plan.Left) > 0 {
		t.Fatalf("%s cents are corrected by %+v", corrected, plan)
	}

	// The first month is missing, or has its verdict as a new sheet shows it.
	stale := w.filled(first, CorrectionColumns)
	stale.Rows = append(stale.Rows, w.filled(second, CorrectionColumns, "e-1 Eligible=0").Rows...)
	for _, sheet := range []Sheet{w.filled(second, CorrectionColumns, "e-1 Eligible=0"), stale} {
		plan = Correct(w.answers(), sheet, "", w.correctionFacts(), unlimited)
		wantNothing(t, plan)
		wantText(t, plan.Left, "were clawed back before.*If it was for grant/sola/2027-12, write one sheet with both claims, and lower Eligible in both")
	}

	both := w.filled(first, CorrectionColumns, "e-1 Eligible=0")
	both.Rows = append(both.Rows, w.filled(second, CorrectionColumns, "e-1 Eligible=0").Rows...)
	plan = Correct(w.answers(), both, "", w.correctionFacts(), unlimited)
	carryOut(w, "ann", plan)
	if a := w.answers().Agreement; a.Used != "0" || len(plan.Left)+len(plan.Notes) > 0 {
		t.Errorf("%s cents stay used after %+v", a.Used, plan)
	}
}

func houses(n int, format string) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf(format, i))
	}
	return lines
}

func TestCorrectInSeveralCommands(t *testing.T) {
	w := newWorld(t, "vera")
	n := w.settle("2027-12", houses(5, "h-%d,2027-12-15,,1"))
	w.release()
	plan := w.correct(n, 2, houses(5, "h-%d Eligible=0")...)
	carryOut(w, "ann", plan)
	if a := w.answers().Agreement; a.Corrections != 3 || a.Used != "0" {
		t.Errorf("five rows in commands of two: %+v", a)
	}
}

func TestCorrectIncludesTheWaitingRows(t *testing.T) {
	w := newWorld(t, "vera")
	n := w.settle("2027-12", append(houses(3, "h-%d,2027-12-15,,1"), "e-1,2027-12-15,100,"))
	w.release()
	w.asAdmin(&fsm.SetAdminRules{Threshold: 1, DelayEpochs: 1})
	carryOut(w, "ann", w.correct(n, 3, "h-0 Eligible=0 Reason=duplicate", "e-1 Eligible=90"))
	wantNothing(t, w.correct(n, 3, "h-0 Eligible=0", "e-1 Eligible=90"))

	more := []string{"e-1 Eligible=70", "h-1 Eligible=0 Reason=not_found", "h-2 Eligible=0"}
	plan := w.correct(n, 3, more...)
	wantText(t, plan.Notes, "replaces the waiting command [0-9a-f]{12}, and includes its 2 rows")
	wantText(t, append(plan.Left, plan.Payloads[0].Note), "no room is left for 1 row.*\nduplicate; not_found")
	carryOut(w, "ann", plan)
	if full := w.correct(n, 3, more...); len(full.Payloads) > 0 || len(full.Left) != 1 {
		t.Errorf("a full command is replaced by the same: %+v", full)
	}
	for len(w.View().Delayed()) > 0 {
		w.release()
	}
	if got := w.answers().Agreement.Corrected; got != "10300" {
		t.Errorf("%s cents are corrected, want two houses and 30 kWh", got)
	}
	if rest := w.correct(n, 3, more...); len(rest.Left) > 0 || rest.Payloads[0].Number != 2 || len(rest.Payloads[0].Rows) != 1 {
		t.Errorf("the rest is %+v", rest)
	}
}

// oneRow plans a sheet for a claim with one row of 100 kWh, whose receipts are given.
func oneRow(eligible string, receipts ...any) Plan[*fsm.Correct] {
	n := nameOf("2027-12")
	results := api.ClaimResults{Market: "mwh", Unit: "MWh", Claimed: api.ClaimPart{Units: "0.1"}}
	a := Answers{Rows: map[claim.Name][]api.ClaimRow{n: {{Meter: "e-1", Decimals: 6, Stage: api.ClaimClosed, ClaimResults: results}}}}
	var file bytes.Buffer
	fmt.Fprintf(&file, "Claim,Meter,Unit,Claimed,Eligible\n%s,e-1,kWh,100,%s\n", n, eligible)
	facts := CorrectionFacts{Receipts: receipts, Agreements: []api.Agreement{{Payer: "grant", Provider: "sola"}}}
	return Correct(a, must(ReadSheet("in.csv", file.Bytes(), CorrectionColumns, table.ListOptions{})), "", facts, unlimited)
}

func TestCorrectSettlementsWithoutMoney(t *testing.T) {
	settlement := func(status string, kWhs uint64) *fsm.SettlementReceipt {
		return &fsm.SettlementReceipt{
			Market: "mwh", Settlement: 1, Status: status, Payer: "grant", Provider: "sola", Meter: "e-1", ToMeasuredAt: nameOf("2027-12").Month.End(),
			Delta: kWhs * kWh, Decimals: 6, UnitPrice: 10_000, Gross: fsm.Amount{Lo: 10 * kWhs},
		}
	}
	release := &fsm.ReleaseReceipt{Market: "mwh", Settlement: 1}
	rehearsed := oneRow("0", settlement(fsm.StatusRehearsal, 100), release)
	wantNothing(t, rehearsed)
	wantText(t, rehearsed.Notes, "a rehearsal moved no money")
	wantText(t, oneRow("0", settlement(fsm.StatusReceivable, 100)).Left, "dispute open mwh/1 --owed 0kWh ")

	cut := &fsm.NoticeReceipt{Event: fsm.NoticeCut, Facts: []fsm.Field{{Name: "settlement", Value: "mwh/1"}, {Name: "outside", Value: "30000"}}}
	if row := oneRow("80", settlement(fsm.StatusHeld, 70), cut, release).Payloads[0].Rows[0]; row.Units != 14*kWh || row.Amount.Lo != 140 {
		t.Errorf("30 of 100 kWh lie outside the agreement, and 20 are false: %+v", row)
	}
	if plan := oneRow("0"); len(plan.Problems) == 0 {
		t.Errorf("a row without receipts plans %+v", plan)
	}
}
