package lineplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/treasury"
)

// The references of a file, and of its first two transfers.
const (
	file   = "TV-20270105-080000-3F9A"
	first  = file + "-0001"
	second = file + "-0002"
)

func TestARoutineMonthNeedsNoDecision(t *testing.T) {
	c := funded(t)
	c.sent("acme", "700", first)
	c.sent("roofer", "300", second)
	month := camt("5000", "4 +45 B1 payer/city", "5 -700 B2 [payee/acme] "+first, "5 -300 B3 [payee/roofer] "+second,
		"7 +300 B4 [payee/roofer] RETURN "+second, "19 -4.90 B5 Account fee", "19 +0.12 B6 Interest")
	c.record(month)
	c.wantLines(`
		04:+45.00 decided; deposit 45.00 payer/city B1
		05:-300.00 decided; noted_out 300.00 ` + second + `
		05:-700.00 decided; paid 700.00 payee/acme ` + first + `
		07:+300.00 decided; failed 300.00 payee/roofer ` + second + `
		19:+0.12 decided; deposit 0.12 treasury B6
		19:-4.90 decided; debit 4.90 treasury debit 2027-01-19 4.90`)
	c.wantAgreement()
	for _, r := range matching.Match(month, c.ledger()) {
		if r.Outcome != matching.Before {
			t.Errorf("for the older verbs, %s is %v: %s", r.Reference(), r.Outcome, r.Reason)
		}
	}
}

func TestRecordsOfOlderVerbsAreNoted(t *testing.T) {
	c := funded(t)
	paid, failed := c.sent("acme", "700", first), c.sent("roofer", "300", second)
	c.send("ann", "record_payout", &fsm.RecordPayout{Results: []fsm.PayoutResult{
		{Withdrawal: must(envelope.ParseIdentity(paid)), Reference: first, Result: "paid"},
		{Withdrawal: must(envelope.ParseIdentity(failed)), Reference: second, Result: "failed"},
	}})
	c.send("ann", "deposit", &fsm.Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: cents("45"), Reference: "B1"})
	c.send("ann", "deposit", &fsm.Deposit{Account: "treasury", Asset: treasury.Asset, Amount: cents("80"), Reference: "cash box"})
	c.send("ann", "debit", &fsm.Debit{Account: "treasury", Amount: cents("4.90"), Reference: "debit 2027-01-19 4.90", Note: "fee"})
	plan := c.record(camt("5000", "4 +45 B1 payer/city", "5 -700 B2 [payee/acme] "+first, "5 -300 B3 [payee/roofer] "+second,
		"7 +300 B4 [payee/roofer] RETURN "+second, "19 -4.90 B5 Account fee", "19 +80 B6 Cash"))
	if open := plan.Undecided(); len(open) != 1 || open[0].Choices[0].Flags[0].Value != "2027-01-19:+80.00=noted:cash box" {
		t.Fatalf("the lines are%s", c.lines())
	}
	c.decide("decide 2027-01-19:+80.00=noted:cash box")
	if c.wantAgreement(); strings.Count(c.lines(), "; noted_") != 6 || strings.Count(c.lines(), ";") != 6 {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestAHandPaymentHoldsBackItsPayeeUntilItIsDecided(t *testing.T) {
	c := funded(t)
	id := c.approve("roofer", "1240")
	c.record(camt("5000", "19 -1240 B1 Storm damage"), "unfinished "+id)
	c.decide("decide B1="+id[:12], "unfinished "+id)
	c.wantLines(`
		19:-1240.00 undecided holds payee/roofer`)
	c.epochs(4)
	if open := c.decide().Undecided(); len(open) != 1 || open[0].Choices[0].Flags[0].Value != "2027-01-19:-1240.00="+id[:12] {
		t.Fatalf("the lines are%s", c.lines())
	}
	c.decide("decide B1=" + id[:12])
	if c.wantAgreement(); c.withdrawal(id).State != treasury.Paid {
		t.Errorf("the payment is %v", c.withdrawal(id).State)
	}
}

func TestOnlyEvidentFeesAreBookedWithoutADecision(t *testing.T) {
	c := funded(t)
	c.final("acme", "9")
	c.record(camt("5000", "5 -9 B1 Fee", "6 -8 B2 [payee/roofer] Call-out fee", "7 -7 B3 Invoice 14 and fee", "8 -250 B4 Fee", "9 -6 B5 Stuff", "10 -5 B6 Kontoführung"))
	c.wantLines(`
		05:-9.00 undecided
		06:-8.00 undecided holds payee/roofer
		07:-7.00 undecided
		08:-250.00 undecided
		09:-6.00 undecided
		10:-5.00 decided; debit 5.00 treasury debit 2027-01-10 5.00`)
}

func TestAFeeThatTheTreasuryLacksHoldsNothingBack(t *testing.T) {
	c := newCommittee(t)
	c.record(camt("0", "4 +45 B1 payer/city", "5 -4.90 B2 Account fee"))
	c.wantLines(`
		04:+45.00 decided; deposit 45.00 payer/city B1
		05:-4.90 undecided holds treasury`)
	c.decide("decide B2=payer/city")
	c.wantAgreement()
}

func TestInterestPaysAFeeOfItsStatement(t *testing.T) {
	c := newCommittee(t)
	c.record(camt("0", "5 -0.60 B1 Account fee", "5 -9 B2 Card fee", "6 +2 B3 Interest"))
	c.wantLines(`
		05:-0.60 decided; debit 0.60 treasury debit 2027-01-05 0.60
		05:-9.00 undecided holds treasury
		06:+2.00 decided; deposit 2.00 treasury B3`)
	if got := c.balance("treasury"); got != "1.40" {
		t.Errorf("the treasury has %s", got)
	}
}

func TestUndecidedLinesBeyondTheLimitAreCounted(t *testing.T) {
	c := newCommittee(t)
	if plan := c.record(camt("0", "4 +7 B1 Gift")); plan.Excess != 0 {
		t.Errorf("the excess is %d", plan.Excess)
	}
	r := c.request(table("", slices.Repeat([]string{"5 +9 - Member"}, treasury.MaxUndecided+2)...))
	r.BankAccount = "savings"
	if plan := must(Make(r)); plan.Excess != 3 {
		t.Errorf("the excess is %d, want 3", plan.Excess)
	}
}

func TestASecondDebitOfOnePayoutStaysUndecided(t *testing.T) {
	c := funded(t)
	c.sent("acme", "700", first)
	c.record(camt("5000", "5 -700 B1 [payee/acme] "+first))
	c.record(camt("4300", "5 -700 B2 [payee/acme] "+first))
	c.record(camt("3600", "9 +700 B3 [payee/acme] RETURN "+first))
	c.wantLines(`
		05:-700.00 decided; paid 700.00 payee/acme ` + first + `
		05:-700.00:1 undecided holds payee/acme
		09:+700.00 undecided`)
	c.decide("decide B2=noted", "decide B3=noted")
	c.wantAgreement()
}

func TestReturns(t *testing.T) {
	debit, back := "5 -700 B1 [payee/acme] "+first, "7 +700 B2 [payee/acme] RETURN "+first
	t.Run("after it was recorded as paid", func(t *testing.T) {
		c := funded(t)
		c.sent("acme", "700", first)
		c.record(camt("5000", debit))
		c.record(camt("4300", back))
		c.record(camt("5000", "8 +700 B3 [payee/acme] RETURN "+first))
		c.wantLines(`
			05:-700.00 decided; paid 700.00 payee/acme ` + first + `
			07:+700.00 decided; deposit 700.00 treasury return of ` + first + `
			08:+700.00 undecided`)
	})
	t.Run("before its debit is recorded", func(t *testing.T) {
		c := funded(t)
		c.sent("acme", "700", first)
		c.record(camt("4300", back))
		c.record(camt("5000", debit))
		c.wantLines(`
			05:-700.00 decided; noted_out 700.00 ` + first + `
			07:+700.00 decided; failed 700.00 payee/acme ` + first)
		c.wantAgreement()
	})
	t.Run("less a charge", func(t *testing.T) {
		c := funded(t)
		id := c.sent("acme", "700", first)
		c.record(camt("5000", debit, "7 +690 B2 [payee/acme] RETURN "+first))
		c.decide("decide B2=" + id)
		c.wantLines(`
			05:-700.00 decided; noted_out 700.00 ` + first + `
			07:+690.00 decided; failed 700.00 payee/acme ` + first + `; debit 10.00 treasury debit 2027-01-07 10.00`)
		c.wantAgreement()
	})
	t.Run("of a credit, in one file", func(t *testing.T) {
		c := funded(t)
		c.record(camt("5000", "5 +45 B1 payer/city", "6 -45 B2 RETURN payer/city"))
		c.wantLines(`
			05:+45.00 decided; noted_in 45.00
			06:-45.00 decided; noted_out 45.00`)
	})
	t.Run("of a recorded deposit", func(t *testing.T) {
		c := funded(t)
		c.record(camt("5000", "5 +45 B1 payer/city"))
		c.record(camt("5045", "6 -45 B2 RETURN payer/city"))
		c.decide("decide B2=payer/city")
		c.wantLines(`
			05:+45.00 decided; deposit 45.00 payer/city B1
			06:-45.00 decided; debit 45.00 payer/city return of B1`)
	})
}

func TestEachChoiceIsOfferedOnce(t *testing.T) {
	c := funded(t)
	c.sent("acme", "700", first)
	choices := c.record(table("4300", "7 +700 B2 RETURN "+first)).Undecided()[0].Choices
	if strings.Count(fmt.Sprint(choices), "it brings back") != 1 {
		t.Errorf("the choices are %v", choices)
	}
}

func TestOneLineWithSeveralBookings(t *testing.T) {
	c := funded(t)
	c.sent("acme", "100", first)
	c.sent("roofer", "200", second)
	a, b, discounted, inParts := c.final("acme", "700"), c.final("acme", "300"), c.final("roofer", "400"), c.final("roofer", "500")
	c.record(camt("5000", "2 -300 B1 "+file, "3 +45 B2 payer/city + 3 +20 B2 Gift", "4 +90 B3 Sammelgutschrift",
		"15 -1015 B4 [payee/acme] Two invoices", "16 -392 B5 [payee/roofer] Discount", "17 -150 B6 [payee/roofer] Part", "18 -350 B7 [payee/roofer] Rest", "19 +14 B8 Refund"),
		"decide B2=treasury", "decide B3=payer/city:50,payer/town", "decide B4="+a[:8]+","+b, "decide B5="+discounted,
		"decide B6=noted", "decide B7="+inParts+",noted", "decide B8=payee/acme")
	c.wantLines(`
		02:-300.00 decided; paid 100.00 payee/acme ` + first + `; paid 200.00 payee/roofer ` + second + `
		03:+65.00 decided; deposit 45.00 payer/city B2/1; deposit 20.00 treasury B2/2
		04:+90.00 decided; deposit 50.00 payer/city B3; deposit 40.00 payer/town B3/2
		15:-1015.00 decided; paid 700.00 payee/acme transfer 2027-01-15 1015.00; paid 300.00 payee/acme transfer 2027-01-15 1015.00; debit 15.00 treasury debit 2027-01-15 15.00
		16:-392.00 decided; paid 400.00 payee/roofer transfer 2027-01-16 392.00; deposit 8.00 treasury rest of debit 2027-01-16 392.00
		17:-150.00 decided; noted_out 150.00
		18:-350.00 decided; paid 500.00 payee/roofer transfer 2027-01-18 350.00; noted_in 150.00
		19:+14.00 decided; deposit 14.00 treasury refund from payee/acme B8`)
	c.wantAgreement()
}

func TestWrongDecisionsAreRefused(t *testing.T) {
	c := funded(t)
	id := c.final("acme", "700")
	month := camt("5000", "5 -100 B1 Stuff", "6 +45 B2 payer/city", "7 +700 B3 Gift", "8 -1400 B4 Stuff")
	c.record(month)
	for flag, want := range map[string]string{
		"decide 2027-01-05:100=treasury":      "has a line",
		"decide B1=payer/cty":                 "no account",
		"decide B1=city":                      "is no account",
		"decide B1=" + id:                     "differs from the line by 600.00 EUR",
		"decide B1=treasury,payer/city":       "only one of",
		"decide B1=payer/city:1.234,treasury": "decimal",
		"decide B1=noted:nothing":             "no deposit, debit or payout",
		"decide B1=later,treasury":            "alone",
		"decide B2=payer/town":                "--reopen 2027-01-06:+45.00",
		"decide B3=" + id:                     "decide its debit first",
		"decide B3=noted:B2":                  "has the line 2027-01-06:+45.00",
		"decide B4=" + id + "," + id:          "twice",
	} {
		if _, err := Make(c.request(month, flag)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flag, err, want)
		}
	}
	if _, err := Make(c.request(camt("0", "25 +45 B9 payer/city"))); err == nil || !strings.Contains(err.Error(), "future") {
		t.Errorf("a line of next week: %v", err)
	}
}

func TestPostedLinesAreNotPostedAgain(t *testing.T) {
	c := funded(t)
	c.sent("acme", "700", first)
	monday := camt("5000", "5 +45 B1 payer/city", "5 -700 B2 [payee/acme] "+first)
	posted := must(Make(c.request(monday))).Commands[0]
	r := c.request(camt("5000", "5 +45 B1 payer/city", "5 -700 B2 [payee/acme] "+first, "5 +45 B3 payer/city", "5 -700 B4 [payee/acme] "+first))
	r.Posted = []banklines.Posted{{ID: "monday", RecordStatement: &posted}}
	plan := must(Make(r))
	if len(plan.Commands[0].Lines) != 2 || plan.Rows[0].Waits != "monday" || plan.Gaps != nil {
		t.Fatalf("the plan is %+v", plan)
	}
	c.send("ann", "record_statement", &plan.Commands[0]) // the order of approvals does not matter
	c.send("ann", "record_statement", &posted)
	if open := must(Make(c.request(bankstatement.Statement{}))).Undecided(); len(open) != 1 || c.balance("payer/city") != "90.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestADebitHoldsBackAllWhomItMayHavePaid(t *testing.T) {
	for name, tt := range map[string]struct {
		file  bankstatement.Statement
		flags []string
		want  string
	}{
		"put off":                    {camt("5000", "19 -686 B1 [payee/acme] Invoice"), []string{"decide B1=later"}, "payee/acme"},
		"a sum of two":               {camt("5000", "19 -300 B1 [payee/acme] Invoice + 19 -150 B1 [payee/roofer] Invoice"), nil, "payee/acme payee/roofer"},
		"a part without a recipient": {camt("5000", "19 -300 B1 [payee/acme] Invoice + 19 -200 B1 Invoice"), nil, "payee/acme payee/roofer"},
		"an IBAN in the text":        {table("5000", "19 -190 B1 to AT049999900000000001 for May"), nil, "payee/acme"},
		"a name, and another's sum":  {table("5000", "19 -200 B1 Acme Ltd"), nil, "payee/acme payee/roofer"},
	} {
		c := funded(t)
		c.final("acme", "700")
		c.final("roofer", "200")
		if c.record(tt.file, tt.flags...); !strings.HasSuffix(c.lines(), "undecided holds "+tt.want) {
			t.Errorf("%s: the lines are%s", name, c.lines())
		}
	}
}

func TestADecisionHoldsBackAllItsPaymentsUntilTheyAreFinal(t *testing.T) {
	c := funded(t)
	final, approved := c.final("acme", "300"), c.approve("roofer", "200")
	c.record(camt("5000", "19 -500 B1 Two invoices"), "unfinished "+approved, "decide B1="+approved+","+final)
	c.wantLines(`
		19:-500.00 undecided holds payee/roofer payee/acme`)
}

func TestABetterFileNamesTheRecipient(t *testing.T) {
	c := funded(t)
	c.record(table("5000", "19 -686 B1 Invoice"))
	c.record(camt("5000", "19 -686 B1 [payee/acme] Invoice"))
	c.wantLines(`
		19:-686.00 undecided holds payee/acme`)
}

func TestTwoInvoicesInOneDebitAreTheFirstChoice(t *testing.T) {
	c := funded(t)
	c.final("acme", "51")
	c.final("acme", "52")
	choices := c.record(camt("5000", "19 -103 B1 [payee/acme] Two invoices")).Undecided()[0].Choices
	if c.decide("decide " + choices[0].Flags[0].Value); strings.Count(c.lines(), "; paid") != 2 || strings.Contains(fmt.Sprint(choices), ",treasury") {
		t.Errorf("the choices are %v, and the lines%s", choices, c.lines())
	}
}

func TestAnotherDecisionIsNeverIgnored(t *testing.T) {
	c := funded(t)
	month := camt("5000", "5 +500 B1 Sammelgutschrift")
	posted := must(Make(c.request(month, "decide B1=payer/city:300,payer/town"))).Commands[0]
	for _, want := range []string{"command decline monday", "--reopen"} {
		for _, flag := range []string{"decide B1=payer/city:100,payer/town", "decide B1=payer/town", "decide B1=noted"} {
			r := c.request(month, flag)
			r.Posted = []banklines.Posted{{ID: "monday", RecordStatement: &posted}}
			if _, err := Make(r); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", flag, err, want)
			}
		}
		c.record(month, "decide B1=payer/city:300,payer/town")
	}
}

func TestOlderVerbsRecordNoDepositForADecidedLine(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +400 B1 payer/city"), "decide B1=noted")
	results := matching.Match(camt("5000", "5 +400 B1 payer/city", "6 +400 B2 payer/city"), c.ledger())
	if matching.DoubtDecided(results, c.book().Lines); results[0].Outcome != matching.Open || results[1].Outcome != matching.Now {
		t.Errorf("the outcomes are %v and %v", results[0].Outcome, results[1].Outcome)
	}
}
