package lineplan

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func TestADepositIsCorrectedTwice(t *testing.T) {
	c := funded(t)
	month := camt("5000", "5 +45 B1 payer/city")
	c.record(month)
	c.decide("reopen B1")
	c.record(month) // the file does not overrule the admins
	c.wantLines(`
		05:+45.00 undecided; noted_in 45.00 payer/city B1; debit 45.00 payer/city return of B1`)
	c.decide("decide B1=payer/town")
	c.decide("reopen B1", "decide B1=treasury")
	if c.wantAgreement(); c.balance("payer/city") != "0.00" || c.balance("payer/town") != "0.00" || !strings.Contains(c.lines(), "treasury correction of correction of B1") {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestAReopenedLineKeepsWhatIsDecidedAgain(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	c.record(camt("5000", "4 +50 B0 payer/city", "15 -715 B1 [payee/acme] Invoice"), "decide B1="+id)
	c.decide("reopen B1", "decide B1="+id+",payer/city")
	if c.wantAgreement(); c.balance("payer/city") != "35.00" || c.balance("treasury") != "4300.00" || strings.Contains(c.lines(), "return of transfer") {
		t.Errorf("the lines are%s", c.lines())
	}
	c.decide("void B1") // what it has kept is still its own
	if c.balance("payer/city") != "50.00" || c.balance("treasury") != "5000.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestAWrongPaymentIsBookedAsReturned(t *testing.T) {
	c := funded(t)
	wrong, right := c.final("acme", "700"), c.final("roofer", "700")
	c.record(camt("5000", "15 -700 B1 Invoice"), "decide B1="+wrong)
	c.decide("reopen B1", "decide B1="+right)
	if c.wantAgreement(); c.withdrawal(right).State != treasury.Paid || !strings.Contains(c.lines(), "deposit 700.00 treasury return of transfer") {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestAReturnThatWasNoneHoldsBackTheRetry(t *testing.T) {
	c := funded(t)
	id := c.sent("acme", "700", first)
	c.record(camt("5000", "5 -700 B1 [payee/acme] "+first, "19 +700 B2 Gift"), "decide B2="+id)
	c.decide("reopen B2", "decide B2=treasury")
	c.wantLines(`
		05:-700.00 undecided holds payee/acme
		19:+700.00 decided; deposit 700.00 treasury B2`)
	c.decide("decide B1=" + id)
	if c.wantAgreement(); c.withdrawal(id).State != treasury.Paid {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestARecordOfAnOlderVerbOnlyLosesItsLine(t *testing.T) {
	c := funded(t)
	c.send("ann", "deposit", &fsm.Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: cents("45"), Reference: "B1"})
	c.record(camt("5000", "19 +45 B1 payer/city"))
	c.decide("reopen B1")
	if c.lines() != "\n19:+45.00 undecided" || c.balance("payer/city") != "45.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestAVetoedDebitWaitsForADecision(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	c.send("ann", "set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 2})
	month := camt("5000", "15 -715 B1 [payee/acme] Invoice", "16 -4.90 B2 Account fee", "16 +20 B3 payer/city")
	c.record(month, "decide B1="+id)
	if _, err := Make(c.request(bankstatement.Statement{}, "reopen B2")); err == nil || !strings.Contains(err.Error(), "veto") {
		t.Errorf("reopening a line whose debit waits: %v", err)
	}
	for _, d := range c.machine.View().Delayed() {
		c.send("ben", "veto", &fsm.Veto{Disbursement: d.Command.Identity(), Reason: "what is it?"})
	}
	if open := c.record(month).Undecided(); len(open) != 2 {
		t.Fatalf("the lines are%s", c.lines())
	}
	c.decide("decide B1=payer/city", "decide B2=treasury")
	c.epochs(3)
	if c.wantAgreement(); c.balance("payer/city") != "5.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestADepositThatTheBankTookBackIsNotReversedTwice(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +45 B1 payer/city"))
	c.record(camt("5045", "6 -45 B2 RETURN payer/city"), "decide B2=payer/city")
	if _, err := Make(c.request(bankstatement.Statement{}, "void B1")); err == nil || !strings.Contains(err.Error(), "2027-01-06:-45.00") {
		t.Fatalf("the error is %v", err)
	}
	c.decide("void B2")
	c.decide("void B1")
	if c.balance("payer/city") != "0.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestALineIsReopenedBesideATypedDeposit(t *testing.T) {
	c := funded(t)
	c.send("ann", "deposit", &fsm.Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: cents("900"), Reference: "start"})
	c.record(camt("5000", "19 +250 B1 payer/city"))
	c.decide("reopen B1", "decide B1=treasury")
	if c.balance("payer/city") != "900.00" || c.balance("treasury") != "5250.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestALinePaysItsPaymentAgainAfterAMistakenVoid(t *testing.T) {
	c := funded(t)
	id := c.sent("acme", "100", first)
	month := camt("5000", "5 -100 B1 [payee/acme] "+first)
	c.record(month)
	c.decide("void B1")
	c.decide("reopen B1")
	choice := c.record(month).Undecided()[0].Choices[0].Flags[0].Value
	if choice != "2027-01-05:-100.00="+id[:12] {
		t.Fatalf("the first choice is %s", choice)
	}
	c.decide("decide " + choice)
	if c.wantAgreement(); !strings.HasSuffix(c.lines(), "debit 100.00 treasury return of return of "+first) {
		t.Errorf("the lines are%s", c.lines())
	}
	c.decide("reopen B1")
	c.decide("decide " + choice)
	c.wantAgreement()
}

// Two accounts must never have the money of one line.
func TestACorrectionWaitsForItsReversal(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +500 B1 payer/city"))
	c.send("ann", "set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 2})
	refuses := func(want string, flags ...string) {
		t.Helper()
		if _, err := Make(c.request(bankstatement.Statement{}, flags...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", flags, err, want)
		}
	}
	refuses("only --reopen now", "reopen B1", "decide B1=payer/town")
	c.decide("reopen B1")
	refuses("still waits", "decide B1=payer/town")
	c.send("ben", "veto", &fsm.Veto{Disbursement: c.machine.View().Delayed()[0].Command.Identity(), Reason: "it was right"})
	refuses("add --reopen", "decide B1=payer/town")
	c.decide("decide B1=payer/city")
	if c.wantAgreement(); c.balance("payer/city") != "500.00" {
		t.Errorf("after the veto, the lines are%s", c.lines())
	}
	c.decide("reopen B1")
	c.epochs(3)
	c.decide("decide B1=payer/town")
	if c.wantAgreement(); c.balance("payer/city") != "0.00" || c.balance("payer/town") != "500.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func (c *committee) wantHeldBack(account, amount string, want bool) {
	c.t.Helper()
	if _, held := c.machine.View().Book().HeldBackBy(treasury.AccountID(account), cents(amount)); held != want {
		c.t.Errorf("%s to %s is held back: %t. The lines are%s", amount, account, held, c.lines())
	}
}

func TestAVetoedRestHoldsBackTheRecipientAndBothAmounts(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	c.final("acme", "60")
	c.send("ann", "set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 2})
	c.record(camt("5000", "19 -760 B1 [payee/acme] Invoices"))
	c.decide("decide B1=" + id)
	c.wantHeldBack("payee/acme", "60", false)
	c.send("ben", "veto", &fsm.Veto{Disbursement: c.machine.View().Delayed()[0].Command.Identity(), Reason: "no fee"})
	c.wantHeldBack("payee/acme", "61", true)
	c.wantHeldBack("payee/roofer", "60", true)
	c.wantHeldBack("payee/roofer", "760", true)
	c.wantHeldBack("payee/roofer", "700", false)
	want := "it holds back all transfers of payee/acme, and of this amount, and of its unexplained 60.00 EUR"
	if got := words.LineHold(euros, c.decide().Undecided()[0].Line); got != want {
		t.Errorf("the admins read %q, want %q", got, want)
	}
}

// The payment may be recalled while the line waits for its signature, and be proposed again with a reminder fee.
func TestARefusedLineKeepsTheRecipientThatTheBankHasNamed(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	posted := must(Make(c.request(camt("5000", "19 -700 B1 [payee/acme] Invoice"), "decide B1="+id))).Commands[0]
	n := posted.Lines[0].Line(giro)
	if refused := n.Undecided(); !refused.HoldsBack("payee/acme", cents("705")) {
		t.Errorf("if it is refused, the line names %v", refused.Accounts)
	}
}

func TestAReopenedDebitHoldsBackItsAmountAgain(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	c.final("roofer", "700")
	c.record(table("5000", "19 -700 B1 Invoice"), "decide 2027-01-19:-700.00="+id)
	c.wantHeldBack("payee/roofer", "700", false)
	c.decide("reopen 2027-01-19:-700.00")
	c.wantHeldBack("payee/roofer", "700", true)
	c.wantHeldBack("payee/roofer", "699", false)
}

// The review gives this advice if the rest of a debit has the amount of a new invoice.
func TestAReopenedDebitHoldsBackThePayeeThatTheAdminNames(t *testing.T) {
	for _, delay := range []uint64{0, 2} {
		c := funded(t)
		id := c.final("acme", "600")
		c.record(table("5000", "19 -950 B1 Invoices"), "decide 2027-01-19:-950.00="+id+",treasury")
		if delay > 0 {
			c.send("ann", "set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: delay})
		}
		refuses := func(want string, flags ...string) {
			t.Helper()
			if _, err := Make(c.request(bankstatement.Statement{}, flags...)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q gives %v, want %q", flags, err, want)
			}
		}
		refuses("set-payee", "reopen 2027-01-19:-950.00", "decide 2027-01-19:-950.00=payee/new")
		c.decide("reopen 2027-01-19:-950.00", "decide 2027-01-19:-950.00=payee/roofer")
		c.wantHeldBack("payee/roofer", "350", true)

		rest := c.final("roofer", "350")
		refuses("add ,"+id[:12], "decide 2027-01-19:-950.00="+rest)
		c.decide("decide 2027-01-19:-950.00=" + id + "," + rest)
		if c.epochs(3); len(c.decide().Undecided()) > 0 {
			t.Errorf("with a delay of %d, the lines are%s", delay, c.lines())
		}
		c.wantAgreement()
	}
}

func TestARestIsComparedWithThePaymentThatWasTakenBack(t *testing.T) {
	for name, test := range map[string]struct{ first, second, added, want string }{
		"it is as small as a charge": {"50", "900", "", "as before it was reopened"},
		"there is a charge too":      {"50", "895", "", "as before it was reopened"},
		"the admin calls it a loss":  {"50", "900", ",treasury", ""},
		"it does not fit":            {"600", "450", "", "by 500.00 EUR. Add the account"},
		"it had a discount":          {"50", "905", "", "as before it was reopened"},
		"a large one had a discount": {"600", "360", "", "as before it was reopened"},
		"only a charge is left":      {"600", "945", "", ""},
	} {
		for _, runs := range []int{1, 2} {
			c := funded(t)
			first, second := c.final("acme", test.first), c.final("roofer", test.second)
			c.record(table("5000", "19 -950 B1 Invoices"), "decide 2027-01-19:-950.00="+first+",treasury")
			flags := []string{"reopen 2027-01-19:-950.00", "decide 2027-01-19:-950.00=" + second + test.added}
			if runs == 2 {
				c.decide(flags[0])
				flags = flags[1:]
			}
			_, err := Make(c.request(bankstatement.Statement{}, flags...))
			if (err == nil) != (test.want == "") || (err != nil && !strings.Contains(err.Error(), test.want)) {
				t.Errorf("%s, in %d runs: got %v, want %q", name, runs, err, test.want)
			}
		}
	}
}

func TestABetterFileAddsTheRealRecipient(t *testing.T) {
	c := funded(t)
	c.final("acme", "20")
	c.final("roofer", "700")
	c.record(table("5000", "20 -686 B2 Acme Ltd"))
	c.wantHeldBack("payee/roofer", "700", false)
	better := camt("5000", "20 -686 B2 [payee/roofer] Acme Ltd")
	c.record(better)
	c.wantHeldBack("payee/roofer", "700", true)
	if again := c.record(better); len(again.Commands) > 0 {
		t.Errorf("the same file changes %+v", again.Commands)
	}
}
