package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// busyBank adds a take and a line in each state, after busyTreasury. They hold back none of its withdrawals.
func (r *rig) busyBank() {
	void := creditLine(77)
	void.Void = true
	r.must(r.sign("bob", &TakeTransfers{Document: "file 1", References: []string{"wire 1"}}))
	r.must(r.statement(debitLine(33), debitLine(44, booking("debit", 44, "old fee")), void))
}

// oneOfEachOfRules4 returns commands with every member and every kind of booking. All are accepted in a busy rig.
func (r *rig) oneOfEachOfRules4() []*Command {
	sent, requested := r.findWithdrawal(treasury.Sent), r.findWithdrawal(treasury.Requested)
	byHand := debitLine(215, r.resultOf("paid", requested, "by hand"), booking("debit", 15, "charge"))
	byHand.ID, byHand.Format, byHand.Balance, byHand.Text, byHand.Accounts = "B1", "camt.053", "-15", "Sunny", []string{"provider/sunny"}
	void := debitLine(44, booking("noted_out", 44, "old fee"), booking("deposit", 44, "return of old fee"))
	void.Seen, void.Void, void.Bookings[0].Account = 1, true, "treasury"
	return []*Command{
		r.sign("alice", &TakeTransfers{Document: "file 2", Replaces: &Take{"bob", "file 1"}, References: []string{"wire 1"}}),
		r.threshold(&RecordStatement{
			BankAccount: giro, Opening: &BankBalance{bankDay, "200"}, Lines: []StatementLine{byHand, debitLine(100)}, Closing: &BankBalance{bankDay, "-115"},
		}),
		r.statement(creditLine(105, r.resultOf("failed", sent, "wire 1"), booking("noted_in", 5, ""))),
		r.statement(void),
	}
}

func TestRules3RefuseTakesAndStatements(t *testing.T) {
	r := world(t)
	r.activate(rules3)
	for _, c := range []*Command{r.sign("alice", &TakeTransfers{Document: "file", References: []string{"wire 1"}}), r.statement(debitLine(5))} {
		if got := r.m.View().Check(c); got == nil || got.Error() != "NotActivated (rules 4, active 3, release v1.4.0)" {
			t.Errorf("%s at the leader: %v", c.Name(), got)
		}
		e := &Entry{Number: r.m.Number() + 1, At: r.now, Commands: []*Command{c}}
		newer, older := r.twin(), r.twin()
		result := newer.Apply(e.Encode(), e)
		if !result.Refused || !bytes.Equal(result.Leaves[0], older.Apply(e.Encode(), nil).Leaves[0]) {
			t.Errorf("%s in the log: %+v", c.Name(), result)
		}
		if newer.View().Digest() != older.View().Digest() {
			t.Errorf("%s leads to another state than in an older program", c.Name())
		}
	}
}

// Withdrawals and waiting commands have new tails. Without takes and lines, all rows but that of the rules keep the
// bytes that v1.3.0 wrote, through the activation and through the old commands after it.
func TestRules4KeepTheRowsOfRules3(t *testing.T) {
	const released = "625fd3ae6d6801de988563c6fa901ec020fe1e6fca5017cf712e0232e37bbe22"
	for _, rules := range []uint32{rules3, rules4} {
		r := world(t)
		r.activate(rules3)
		r.busyTreasury()
		r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}))
		vetoed := r.must(r.threshold(&Debit{Account: "treasury", Amount: amount(5), Reference: "fee 1", Note: "a fee"}))[0].ID
		later := []*Command{
			r.sign("carol", &Veto{Disbursement: vetoed, Reason: "no"}),
			r.threshold(&Debit{Account: "treasury", Amount: amount(6), Reference: "fee 2", Note: "a fee"}),
			r.threshold(&Payout{Withdrawal: r.findWithdrawal(treasury.Requested), Reference: "wire 2"}),
		}
		r.activate(rules)
		r.must(later...)
		if got := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(rowsOfState(r.m.state)[1:], "")))); got != released {
			t.Errorf("under rules %d the rows have the hash %s", rules, got)
		}
	}
}

func TestLinesUnderOlderRulesAreRefused(t *testing.T) {
	r := busy(t)
	v := r.twin().View()
	v.state.useRules(activeRules{number: rules3, release: "v1.2.0"})
	var image bytes.Buffer
	if err := v.WriteSnapshot(&image, v.state.digest()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadSnapshot(r.genesis, &image); err == nil || !strings.Contains(err.Error(), "has lines of the bank") {
		t.Errorf("got %v", err)
	}
}

// refusesWhole checks that a command is refused and changes nothing.
func (r *rig) refusesWhole(want string, c *Command) {
	r.t.Helper()
	before := rowsOfState(r.m.state)
	o := r.send(c)[0]
	if got := summary(o.Refusal); got != want || len(o.Record()) > 1_000 || o.RefusedLines() != nil {
		r.t.Errorf("got %q in %d bytes, want %q", got, len(o.Record()), want)
	}
	if len(r.last.Receipts) > 0 || !slices.Equal(before, rowsOfState(r.m.state)) {
		r.t.Fatalf("a command that is refused with %s has an effect", want)
	}
}

func TestRefusalsOfTakeTransfers(t *testing.T) {
	r := busy(t)
	long := strings.Repeat("a", maxReference+1)
	for _, c := range []struct {
		document   string
		references []string
		want       string
	}{
		{"file", nil, "LimitExceeded references"},
		{"file", slices.Repeat([]string{"wire 1"}, MaxPayouts+1), "LimitExceeded references"},
		{"", []string{"wire 1"}, "MalformedPayload document out_of_range"},
		{long, []string{"wire 1"}, "MalformedPayload document out_of_range"},
		{"Wpłata", []string{"wire 1"}, "MalformedPayload document out_of_range"},
		{"file", []string{"wire 1", long}, "MalformedPayload reference out_of_range"},
		{"file", []string{"wire 9"}, "NotFound payout"},
		{"file", []string{"wire 1"}, "InvalidTransition taken"},
	} {
		b := &TakeTransfers{Document: c.document, References: c.references}
		r.refusesWhole(c.want, r.sign("alice", b))
		if needsState := c.want == "NotFound payout" || c.want == "InvalidTransition taken"; needsState != (CheckForm(b, nil) == nil) {
			t.Errorf("%s: the check of the form gives %v", c.want, CheckForm(b, nil))
		}
	}
}

// A flaw refuses the whole statement, also if only its last line has it. The signer's check names that line.
func TestFlawsOfAStatement(t *testing.T) {
	r := busy(t)
	for _, c := range statementFlaws {
		b := &RecordStatement{BankAccount: giro, Lines: []StatementLine{creditLine(9, booking("deposit", 9, "in")), debitLine(5, booking("debit", 5, "out"))}}
		c.change(b, &b.Lines[1], &b.Lines[1].Bookings[0])
		r.refusesWhole(c.want, r.threshold(b))
		if flaw := CheckForm(b, nil); flaw == nil || (c.line > 0 && flaw.Row != c.line) {
			t.Errorf("%s: the check of the form gives %+v", c.want, flaw)
		}
	}
}

var statementFlaws = []struct {
	change func(b *RecordStatement, last *StatementLine, k *Booking)
	line   int
	want   string
}{
	{func(b *RecordStatement, _ *StatementLine, _ *Booking) { b.BankAccount = "" }, 0, "MalformedPayload bank_account " + treasury.ReasonCharacters},
	{func(b *RecordStatement, _ *StatementLine, _ *Booking) { b.BankAccount = "--" }, 0, "MalformedPayload bank_account " + treasury.ReasonCharacters},
	{func(b *RecordStatement, _ *StatementLine, _ *Booking) { b.Opening = &BankBalance{"2025-02-29", "0"} }, 0, "MalformedPayload day out_of_range"},
	{func(b *RecordStatement, _ *StatementLine, _ *Booking) { b.Closing = &BankBalance{bankDay, "1.50"} }, 0, "MalformedPayload balance out_of_range"},
	{func(b *RecordStatement, _ *StatementLine, _ *Booking) { b.Closing = &BankBalance{bankDay, ""} }, 0, "MalformedPayload balance out_of_range"},
	{func(b *RecordStatement, l *StatementLine, _ *Booking) { *l = creditLine(9) }, 2, "MalformedPayload lines twice"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Day = "1.11.2025" }, 2, "MalformedPayload day out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Amount = Amount{} }, 2, "InvalidTarget " + treasury.ReasonAmount},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Credit = true }, 2, "MalformedPayload bookings other_sum"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Void = true }, 2, "MalformedPayload bookings other_sum"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.ID = strings.Repeat("a", maxReference+1) }, 2, "MalformedPayload id out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Format = strings.Repeat("a", maxFormat+1) }, 2, "MalformedPayload format out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Text = strings.Repeat("a", maxReason+1) }, 2, "MalformedPayload text out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Text = "two\nlines" }, 2, "MalformedPayload text out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) {
		l.Accounts = []string{strings.Repeat("a", 50_000)}
	}, 2, "MalformedPayload accounts out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Balance = "-0" }, 2, "MalformedPayload balance out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Balance = "07" }, 2, "MalformedPayload balance out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Balance = "1-1" }, 2, "MalformedPayload balance out_of_range"},
	{func(_ *RecordStatement, l *StatementLine, _ *Booking) { l.Balance = strings.Repeat("9", 40) }, 2, "MalformedPayload balance out_of_range"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Kind = "fee" }, 0, "MalformedPayload kind unsupported"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Amount = uint128.Max }, 2, "InvalidTarget " + treasury.ReasonAmount},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Kind = "paid" }, 2, "MalformedPayload withdrawal unsupported"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Withdrawal[0] = 1 }, 2, "MalformedPayload withdrawal unsupported"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Kind, k.Reference = "noted_out", "" }, 2, "MalformedPayload reference out_of_range"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Account = "" }, 2, "MalformedPayload account out_of_range"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Account = strings.Repeat("a", 50_000) }, 2, "MalformedPayload account out_of_range"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Reference = "" }, 2, "MalformedPayload reference out_of_range"},
	{func(_ *RecordStatement, _ *StatementLine, k *Booking) { k.Reference = "Wpłata" }, 2, "MalformedPayload reference " + treasury.ReasonCharacters},
}

// The rig begins on 24 November 2025.
func TestDaysAheadAreRefused(t *testing.T) {
	r := bankWorld(t)
	on := func(day string) []*RecordStatement {
		return []*RecordStatement{
			{BankAccount: giro, Lines: []StatementLine{{Day: day, Amount: amount(5)}, debitLine(5)}},
			{BankAccount: giro, Opening: &BankBalance{day, "0"}},
			{BankAccount: giro, Closing: &BankBalance{day, "0"}},
		}
	}
	for _, b := range on("2025-11-27") {
		r.refusesWhole("MalformedPayload day out_of_range", r.threshold(b))
	}
	for _, b := range on("2025-11-26") {
		r.must(r.threshold(b))
	}
}

// Keys that are new from a recovery cannot book anything at once.
func TestStatementWaitsForTheHoldOfARecovery(t *testing.T) {
	r := bankWorld(t)
	r.pass(1)
	r.begin(r.nextEra(func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("carol", "carol 2")} }))
	r.tick()
	r.refusesWhole("Paused", r.statement(debitLine(5)))
	r.pass(int(r.genesis.RecoveryPause()))
	r.must(r.statement(debitLine(5)))
}

// A refused line stops no other one. If it is new, it is stored as undecided, and otherwise it stays as it is.
// None of its bookings counts, and the trial foresees all that.
func TestRefusalsOfOneLine(t *testing.T) {
	r := busy(t)
	sent, requested := r.findWithdrawal(treasury.Sent), r.findWithdrawal(treasury.Requested)
	with := func(k Booking, change func(*Booking)) Booking {
		change(&k)
		return k
	}
	deposit, debit, paid := booking("deposit", 5, "in"), booking("debit", 5, "out"), r.resultOf("paid", sent, "wire 1")
	for number, c := range []struct {
		booking Booking
		want    string
	}{
		{with(deposit, func(k *Booking) { k.Reference = "BANK 1" }), "InvalidTransition deposited"},
		{with(deposit, func(k *Booking) { k.Account = "payer/nobody" }), "InvalidTarget unknown_account"},
		{with(deposit, func(k *Booking) { k.Account = "treasury/held" }), "InvalidTarget held"},
		{with(debit, func(k *Booking) { k.Reference = "wire 1" }), "InvalidTransition used"},
		{with(debit, func(k *Booking) { k.Account = "payee/acme" }), "InvalidTarget not_spendable"},
		{with(paid, func(k *Booking) { k.Account = "payer/city" }), "InvalidTarget other_terms"},
		{with(paid, func(k *Booking) { k.Amount = amount(99) }), "InvalidTarget other_terms"},
		{with(paid, func(k *Booking) { k.Withdrawal[0]++ }), "NotFound withdrawal"},
		{with(paid, func(k *Booking) { k.Reference = "wire 2" }), "InvalidTransition other_reference"},
		{r.resultOf("failed", requested, "wire 2"), "InvalidTransition requested"},
		{booking("noted_out", 5, "old fee"), "InvalidTransition has_line"},
	} {
		l := creditLine(1_000, booking("deposit", 1_000, "first part"), c.booking)
		if l.Number = uint32(number); treasury.BookingKind(c.booking.Kind).IsCredit() {
			l.Amount = l.Amount.Add(c.booking.Amount)
		} else {
			l.Amount = l.Amount.Sub(c.booking.Amount)
		}
		for l.Seen = range uint32(2) {
			r.refusesLine(c.want, l)
			if n := r.storedLine(l); n.State != treasury.LineUndecided || n.Revision != 1 || len(n.Bookings) > 0 {
				t.Errorf("%s, after revision %d: the line is %+v", c.want, l.Seen, n)
			}
		}
	}

	void := creditLine(6, booking("noted_in", 6, ""), booking("debit", 6, "wire 1"))
	void.Void = true
	ahead := creditLine(6)
	ahead.Seen = 1
	r.refusesLine("InvalidTransition used", void)
	r.refusesLine("InvalidTransition other_revision", ahead)
	r.refusesLine("InvalidTransition other_revision", debitLine(44))
	prints(t, "0 decided", r.storedLine(void).Revision, r.storedLine(debitLine(44)).State)
}

// refusesLine sends a line before a deposit of 1, which must be all that is booked.
func (r *rig) refusesLine(want string, l StatementLine) {
	r.t.Helper()
	other := creditLine(1, booking("deposit", 1, fmt.Sprint("other ", r.salt)))
	other.Number = uint32(r.salt)
	c, before := r.statement(l, other), r.bankBalance()
	tried := r.try(c)
	refused := r.must(c)[0].RefusedLines()
	if len(refused) != 1 || fmt.Sprint(refused[0].Code, " ", refused[0].Reason, refused[0].Positions) != want+"[0]" {
		r.t.Errorf("got %+v, want %q", refused, want)
	}
	if len(tried.Rows) != 1 || summary(tried.Rows[0].Refusal) != want {
		r.t.Errorf("the trial gives %+v, want %q", tried, want)
	}
	if booked := r.bankBalance() - before; booked != 1 {
		r.t.Errorf("%s: %d are booked", want, booked)
	}
}

// The debits of a statement have no command of their own, and the trial must find each of them.
func TestTrialAfterTheDelayOfAStatement(t *testing.T) {
	r := busy(t)
	r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}))
	all := r.balance("payer/city")
	line := debitLine(all+5, booking("debit", 5, "fee"), Booking{Kind: "debit", Amount: amount(all), Reference: "by hand", Account: "payer/city"})
	pay := r.threshold(&Payout{Reference: "wire 9", PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}})
	check := func(what, want string, commands ...*Command) {
		t.Helper()
		trial := r.m.Trial(r.now)
		after := trial.AfterDelay(commands)
		var now, later Tried
		for _, c := range commands {
			now, later = trial.Apply(c), after.Apply(c)
		}
		if now.Refusal != nil || summary(later.Refusal) != want || len(now.Rows)+len(later.Rows) > 0 {
			t.Errorf("%s: %+v, then %+v", what, now, later)
		}
		if left := after.state.balance("payer/city"); !left.IsZero() || after.HasWaiting() {
			t.Errorf("%s: the payer keeps %v, and a command waits: %v", what, left, after.HasWaiting())
		}
	}
	check("behind a statement of the same list", "InsufficientFunds", r.statement(line), pay)
	r.must(r.statement(line))
	digest := r.m.View().Digest()
	check("behind waiting debits", "InsufficientFunds", pay)
	line.Seen = 1
	check("a statement that replaces them", "accepted", r.statement(line))
	if r.m.View().Digest() != digest {
		t.Error("the trials have changed the state")
	}
}

// TestExtremePayloads has these commands without a delay.
func TestExtremeTakesAndStatements(t *testing.T) {
	r := busy(t)
	r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}))
	r.checkExtremes(t, r.oneOfEachOfRules4())
}
