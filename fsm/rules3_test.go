package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// settled returns a world under rules 2 in which city and sunny have an agreement. Meter m-1 has so many released
// settlements, each of 1,000 units and a gross of 100.
func settled(t testing.TB, settlements int) *rig {
	r := world2(t, func(g *genesis.Genesis) { g.Markets[0].DisputeWindowBlocks = 2 })
	r.must(r.threshold(&SetAgreement{
		Payer: "city", Provider: "sunny", Version: 1, Lines: []AgreementLine{{Market: "energy", From: 1, UnitPrice: new(uint64(100))}},
	}))
	for i := range settlements + 1 {
		r.credit("m-1", uint64(i)*1_000, r.now-int64(settlements+4-i)*hour/8)
	}
	r.pass(3)
	return r
}

// correctable is [settled] under rules 3.
func correctable(t testing.TB, settlements int) *rig {
	r := settled(t, settlements)
	r.activate(rules3)
	return r
}

// credit sends a reading of one of sunny's meters, which two oracles accept.
func (r *rig) credit(meter string, register uint64, measuredAt int64) {
	r.must(r.sign("sunny", r.reading(meter, register, measuredAt)))
	n := r.m.state.oracle.LastNumber("energy")
	r.must(r.sign("oracle-a", r.attestation(n, n)), r.sign("oracle-b", r.attestation(n, n)))
}

// correction returns the next correction of city and sunny. It takes one minor unit from each of the first settlements.
func (r *rig) correction(rows int) *Correct {
	a, _ := r.m.state.oracle.Agreement("city", "sunny")
	b := &Correct{Payer: "city", Provider: "sunny", Number: a.Corrections + 1, Note: "no such house"}
	for i := range uint64(rows) {
		b.Rows = append(b.Rows, CorrectionRow{Meter: "m-1", Settlement: i + 1, Units: 10, Amount: amount(1)})
	}
	return b
}

// withdrawAll leaves sunny without money, so that her corrections stay owed.
func (r *rig) withdrawAll() {
	r.must(r.sign("sunny", &Withdraw{Amount: amount(r.balance("provider/sunny")), Payee: "IBAN"}))
}

// Under rules 2 a leader refuses the command. If it logs one, every node refuses the entry like an older program.
func TestRules2RefuseCorrect(t *testing.T) {
	r := settled(t, 1)
	c := r.threshold(r.correction(1))
	const want = "NotActivated (rules 3, active 2, release v1.2.0)"
	for _, got := range []*Refusal{r.m.View().Check(c), r.try(c).Refusal} {
		if got == nil || got.Error() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	e := &Entry{Number: r.m.Number() + 1, At: r.now, Commands: []*Command{c}}
	newer, older := r.twin(), r.twin()
	result := newer.Apply(e.Encode(), e)
	if !result.Refused || !bytes.Equal(result.Leaves[0], older.Apply(e.Encode(), nil).Leaves[0]) {
		t.Errorf("in the log: %+v", result)
	}
	if newer.View().Digest() != older.View().Digest() {
		t.Error("it leads to another state than in an older program")
	}
}

// The activation changes only the row of the rules, also with an agreement, an owed debit and a waiting command.
func TestActivationOfRules3KeepsAllRows(t *testing.T) {
	r := settled(t, 1)
	r.must(
		r.threshold(&Debit{Account: "payer/village", Amount: amount(5), Reference: "fee 1", Note: "owed"}),
		r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}),
		r.threshold(&SetAccount{Principal: "city", Address: cityIBAN}),
	)
	before := rowsOfState(r.m.state)
	r.activate(rules3)
	after := rowsOfState(r.m.state)
	if before[0][0] != rowRules || before[0] == after[0] || !slices.Equal(before[1:], after[1:]) {
		t.Error("the activation has changed other rows than that of the rules")
	}
}

// Each refusal has its reason and changes nothing, also if only the last row is wrong. The trial foresees it.
func TestRefusalsOfCorrect(t *testing.T) {
	for delay := range uint64(2) {
		r := correctable(t, 3)
		r.credit("m-1", 4_000, r.now) // settlement 4 is held
		r.must(r.threshold(&Debit{Account: "treasury", Amount: amount(1), Reference: "CORRECTION  energy/3", Note: "a fee"}))
		r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: delay}))
		before := rowsOfState(r.m.state)
		for _, c := range correctionRefusals {
			b := r.correction(2)
			c.change(b, &b.Rows[1])
			command := r.threshold(b)
			tried := r.try(command)
			o := r.send(command)[0]
			if got := summary(o.Refusal); got != c.want || summary(tried.Refusal) != c.want || len(o.Record()) > 1_000 {
				t.Errorf("delay %d: got %q, and in the trial %v; want %q", delay, got, tried.Refusal, c.want)
			}
			if len(r.last.Receipts) > 0 || !slices.Equal(before, rowsOfState(r.m.state)) {
				t.Fatalf("delay %d: a command that is refused with %s has an effect", delay, c.want)
			}
		}
	}
}

var correctionRefusals = []struct {
	change func(b *Correct, last *CorrectionRow)
	want   string
}{
	{func(b *Correct, _ *CorrectionRow) { b.Payer = strings.Repeat("a", 50_000) }, "MalformedPayload payer malformed_id"},
	{func(b *Correct, _ *CorrectionRow) { b.Provider = "Sunny" }, "MalformedPayload provider malformed_id"},
	{func(b *Correct, _ *CorrectionRow) { b.Payer = "village" }, "NotFound agreement"},
	{func(b *Correct, _ *CorrectionRow) { b.Number = 0 }, "MalformedPayload number out_of_range"},
	{func(b *Correct, _ *CorrectionRow) { b.Number = 2 }, "InvalidTransition changed_since 0"},
	{func(b *Correct, _ *CorrectionRow) { b.Note = "" }, "MalformedPayload note out_of_range"},
	{func(b *Correct, _ *CorrectionRow) { b.Note = "two\nlines" }, "MalformedPayload note out_of_range"},
	{func(b *Correct, _ *CorrectionRow) { b.Note = strings.Repeat("n", maxReason+1) }, "MalformedPayload note out_of_range"},
	{func(b *Correct, _ *CorrectionRow) { b.Rows = nil }, "LimitExceeded correction_rows"},
	{func(b *Correct, _ *CorrectionRow) { b.Rows = slices.Repeat(b.Rows[:1], oracle.MaxCorrectionRows+1) }, "LimitExceeded correction_rows"},
	{func(_ *Correct, r *CorrectionRow) { r.Meter = strings.Repeat("a", 50_000) }, "MalformedPayload meter malformed_id"},
	{func(_ *Correct, r *CorrectionRow) { r.Meter = "m-9" }, "NotFound meter"},
	{func(_ *Correct, r *CorrectionRow) { r.Meter = "m-2" }, "MeterMismatch other_pair"},
	{func(_ *Correct, r *CorrectionRow) { r.Settlement = 0 }, "MalformedPayload settlement out_of_range"},
	{func(_ *Correct, r *CorrectionRow) { r.Settlement = 1 }, "MalformedPayload settlement twice"},
	{func(_ *Correct, r *CorrectionRow) { r.Settlement = 4 }, "SettlementConflict still_open"},
	{func(_ *Correct, r *CorrectionRow) { r.Settlement = 5 }, "SettlementConflict not_settled"},
	{func(_ *Correct, r *CorrectionRow) { r.Units = 0 }, "MalformedPayload units out_of_range"},
	{func(_ *Correct, r *CorrectionRow) { r.Amount = Amount{} }, "MalformedPayload amount out_of_range"},
	{func(_ *Correct, r *CorrectionRow) { r.Amount = uint128.Max }, "MalformedPayload amount out_of_range"},
	{func(_ *Correct, r *CorrectionRow) { r.Amount = amount(400) }, "InvalidTransition above_used"},
	{
		func(b *Correct, _ *CorrectionRow) { b.Rows = append(b.Rows, CorrectionRow{"m-1", 3, 1, amount(1)}) },
		"InvalidTransition used", // a debit has the reference of the third dispute
	},
}

// Each market numbers its own disputes, and its settlements are others than those of another market.
func TestCorrectionOfTwoMarkets(t *testing.T) {
	r := correctable(t, 2)
	market, house := r.genesis.Markets[0], newMeter("house")
	market.Market, house.Market = "homes", new("homes")
	house.Start, house.CountsFrom = new(uint64(0)), new(r.now-hour)
	r.must(r.threshold(&SetMarket{Market: market}), r.threshold(&SetMeters{Meters: []MeterChange{house}}))
	r.must(r.threshold(&SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: "homes", Oracle: "oracle-a", Weight: 1}}))
	r.pass(int(r.genesis.EpochBlocks))
	reading := r.reading("house", 1_000, r.now)
	reading.Market = "homes"
	id := r.must(r.sign("sunny", reading))[0].ID
	r.must(r.sign("oracle-a", &Attest{Market: "homes", Ranges: []AttestedRange{{1, 1, sha256.Sum256(id[:])}}}))
	r.pass(3)
	r.withdrawAll()

	b := r.correction(2)
	b.Rows = slices.Insert(b.Rows, 1, CorrectionRow{"house", 1, 10, amount(1)})
	r.must(r.threshold(b))
	var references []string
	for p := range restore(t, r, r.m.View()).View().Book().OwedPayouts {
		references = append(references, fmt.Sprint(p.Reference, " of settlement ", p.Correction.Settlement))
	}
	want := []string{"correction energy/1 of settlement 1", "correction energy/2 of settlement 2", "correction homes/1 of settlement 1"}
	if !slices.Equal(references, want) {
		t.Errorf("owed are %q", references)
	}
}

// The longest command is accepted, until half of all owed payouts are used. The others remain for debits and recoveries.
func TestLimitsOfCorrections(t *testing.T) {
	r := correctable(t, oracle.MaxCorrectionRows)
	long := newMeter("m" + strings.Repeat("9", 63))
	r.must(r.threshold(&SetMeters{Meters: []MeterChange{long}}))
	r.withdrawAll()
	for range treasury.MaxOwedWithCorrections / oracle.MaxCorrectionRows {
		b := r.correction(oracle.MaxCorrectionRows)
		b.Note = strings.Repeat("n", maxReason)
		for i := range b.Rows {
			b.Rows[i].Meter, b.Rows[i].Units = long.Meter, math.MaxUint64
		}
		c := r.threshold(b)
		o := r.must(c)[0]
		checkLeaves(t, r.last)
		if want := 1 + len(b.Rows); c.Work() != want || len(o.Receipts) != want || len(o.Record()) > proof.MaxLeaf {
			t.Fatalf("%d units of work, %d receipts, an outcome of %d bytes", c.Work(), len(o.Receipts), len(o.Record()))
		}
	}
	if got := summary(r.send(r.threshold(r.correction(1)))[0].Refusal); got != "LimitExceeded owed_payouts" {
		t.Errorf("one more row: %s", got)
	}
	r.must(r.threshold(&Debit{Account: "payer/village", Amount: amount(1), Reference: "fee", Note: "owed"}))
	r.m = restore(t, r, r.m.View())

	// Collecting takes several entries, and goes on after a restart.
	paid := r.balance("payer/city")
	r.must(r.threshold(&Recall{Withdrawals: [][32]byte{r.findWithdrawal(treasury.Requested)}}))
	if !r.last.DueLeft {
		t.Error("one entry has collected all rows")
	}
	for r.last.DueLeft {
		r.m = restore(t, r, r.m.View())
		r.tick()
	}
	if got := r.balance("payer/city") - paid; got != treasury.MaxOwedWithCorrections || !r.m.View().Book().Owed("provider/sunny").IsZero() {
		t.Errorf("the payer got %d, and %v are still owed", got, r.m.View().Book().Owed("provider/sunny"))
	}
}

// The receipts of a row state its tail, and are found by all that it names. A debit with its reference has no tail.
func TestReceiptsOfACorrection(t *testing.T) {
	r := correctable(t, 1)
	r.must(r.threshold(r.correction(1)))
	notice, opened := r.last.Receipts[0], r.last.Receipts[1]
	want := treasury.Correction{Payer: "city", Market: "energy", Meter: "m-1", Settlement: 1, Dispute: 1, Units: 10}
	if got, ok := notice.Body.(*NoticeReceipt).Correction(); !ok || got != want {
		t.Errorf("the notice has the tail %+v", got)
	}
	subjects := mapped(notice.Refs, func(ref Ref) string { return ref.Key })
	if !slices.Equal(subjects, []string{
		"agreement city/sunny", "meter m-1", "settlement energy/1", "account provider/sunny", "reference correction energy/1",
	}) {
		t.Errorf("the notice is found by %q", subjects)
	}
	if !opened.Body.(*DisputeReceipt).IsCorrection() || !slices.Equal(opened.Refs, []Ref{{RefDispute, "energy/1"}, {RefSettlement, "energy/1"}}) {
		t.Errorf("the dispute is %+v", opened)
	}
	if oracle.ValidID(CorrectionOpener) {
		t.Error("a principal could open disputes that look like corrections")
	}

	r.must(r.threshold(&Debit{Account: "provider/sunny", Amount: amount(500), Reference: want.Reference(), Note: "no such house"}))
	owed, _ := r.m.View().Book().OwedPayout(want.Reference())
	if _, ok := r.last.Receipts[0].Body.(*NoticeReceipt).Correction(); ok || owed.IsCorrection() || owed.Amount != amount(500) {
		t.Errorf("a debit is taken for a correction: %+v", owed)
	}
}

// A snapshot is refused if dropping one of its rows would fail, or if its rules have no corrections.
func TestInconsistentCorrectionsAreRefused(t *testing.T) {
	r := correctable(t, 1)
	r.withdrawAll()
	r.must(r.threshold(r.correction(1)))
	row, _ := r.m.View().Book().OwedPayout("correction energy/1")
	for want, change := range map[string]func(*state){
		"its agreement does not count it": func(s *state) { s.oracle.DropCorrection("city", "sunny", amount(1)) },
		"has corrections under rules 2":   func(s *state) { s.useRules(activeRules{number: rules2, release: "v1.1.0"}) },
		"has the number of another dispute": func(s *state) {
			row.Correction.Dispute++
			row.Reference = row.Correction.Reference()
			s.book.OweCorrections(treasuryClock(s), []treasury.LostPayout{row})
		},
	} {
		v := r.twin().View()
		change(v.state)
		var image bytes.Buffer
		if err := v.WriteSnapshot(&image, v.state.digest()); err != nil {
			t.Fatal(err)
		}
		if _, _, err := ReadSnapshot(r.genesis, &image); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestExtremeCorrections(t *testing.T) {
	r := correctable(t, 2)
	r.withdrawAll()
	r.must(r.threshold(r.correction(1)))
	r.checkExtremes(t, []*Command{
		r.threshold(r.correction(2)),
		r.threshold(&RecordPayout{Reference: "correction energy/1", Result: "failed", PaymentTerms: PaymentTerms{"provider/sunny", amount(1), ""}}),
		r.threshold(&Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: amount(2), Reference: "repaid"}),
	})
}

func TestCheckFormNamesTheRowOfACorrection(t *testing.T) {
	b := &Correct{Payer: "city", Provider: "sunny", Number: 1, Note: "why", Rows: []CorrectionRow{{"m-1", 1, 1, amount(1)}, {"m-1", 2, 1, amount(1)}}}
	if flaw := CheckForm(b, nil); flaw != nil {
		t.Errorf("a valid command: %v", flaw)
	}
	b.Rows[1].Amount = uint128.Max
	if flaw := CheckForm(b, nil); flaw == nil || flaw.Row != 2 || flaw.Field("field") != "amount" || b.Total() != uint128.Max {
		t.Errorf("an amount that is too high: %+v, in all %v", flaw, b.Total())
	}
}
