package lineplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
)

type files = []bankstatement.Statement

// Each history of the bank comes in files that repeat, overlap and continue each other.
func TestALineCountsOnce(t *testing.T) {
	fee := func(day, n int) string { return fmt.Sprintf("%d -4.90 F%d Account fee", day, n) }
	out, back := func(n int) string { return fmt.Sprintf("5 -70 X%d Rent", n) }, "5 +70 Y1 Rent back"
	for name, tt := range map[string]struct {
		files files
		want  int
	}{
		"another format":                    {files{camt("5000", fee(5, 1), fee(5, 2)), table("5000", fee(5, 1), fee(5, 2))}, 2},
		"a table first":                     {files{table("5000", fee(5, 1), fee(5, 2)), camt("5000", fee(5, 1), fee(5, 2))}, 2},
		"a file continues a day":            {files{camt("5000", fee(5, 1)), camt("4995.10", fee(5, 2))}, 2},
		"a table continues a day":           {files{table("5000", fee(5, 1)), table("4995.10", fee(5, 2))}, 2},
		"a table continues another format":  {files{camt("5000", fee(5, 1)), table("4995.10", fee(5, 2))}, 2},
		"the earlier part comes later":      {files{table("4995.10", fee(5, 2)), table("5000", fee(5, 1))}, 2},
		"they overlap in the middle":        {files{table("5000", fee(5, 1), fee(5, 2)), camt("4995.10", fee(5, 2), fee(5, 3))}, 3},
		"the middle comes last":             {files{camt("5000", fee(5, 1)), camt("4990.20", fee(5, 3)), table("4995.10", fee(5, 2))}, 3},
		"one reference for equal payments":  {files{camt("5000", fee(5, 1)), camt("4995.10", fee(5, 1))}, 2},
		"another order within the day":      {files{camt("5000", fee(5, 1), out(1)), table("5000", out(1), fee(5, 1))}, 2},
		"and that in a file of its own":     {files{camt("5000", out(1), back), camt("5000", out(2))}, 3},
		"a whole day without balances":      {files{camt("5000", fee(5, 1)), table("", fee(4, 0), fee(5, 1), fee(6, 2))}, 3},
		"the same table without balances":   {files{table("", fee(5, 1)), table("", fee(5, 1), fee(5, 2))}, 2},
		"other codes in tables of one kind": {files{table("", "5 -70 X Rent 202701"), table("", "5 -70 X Rent 202702")}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := funded(t)
			for _, file := range slices.Concat(tt.files, tt.files) {
				c.record(file)
			}
			if got := len(c.book().Lines) - 1; got != tt.want {
				t.Errorf("%d lines, want %d:%s", got, tt.want, c.lines())
			}
		})
	}
}

func TestEqualLinesWithoutEvidenceAreAQuestion(t *testing.T) {
	for answer, want := range map[string]int{EqualSame: 1, EqualNew: 2} {
		c := funded(t)
		c.record(camt("5000", "5 -4.90 F1 Account fee"))
		file := table("", "5 -4.90 F1 Account fee")
		_, err := Make(c.request(file))
		if q, asks := errors.AsType[*doubt.Question](err); !asks || !strings.Contains(q.Error(), "--equal-lines "+answer) {
			t.Fatalf("the error is %v", err)
		}
		if c.record(file, "equal-lines "+answer); len(c.book().Lines)-1 != want {
			t.Errorf("with %s, the lines are%s", answer, c.lines())
		}
	}
}

func TestAMissingStatementIsAGapUntilItComes(t *testing.T) {
	c := funded(t)
	if plan := c.record(camt("4990", "9 -4.90 F2 Account fee")); len(plan.Gaps) != 1 || plan.Gaps[0].Missing.Int64() != -1000 {
		t.Errorf("the gaps are %v", plan.Gaps)
	}
	if plan := c.record(camt("5000", "5 -10 F1 Account fee")); len(plan.Gaps) != 0 {
		t.Errorf("the gaps are %v", plan.Gaps)
	}
	c.wantAgreement()
}

func TestOneEntryUnderTwoDaysIsFoundAndVoided(t *testing.T) {
	c := funded(t)
	c.record(table("5000", "3 -1 A Fee", "5 +45 B payer/city", "9 -2 C Fee"))
	plan := c.record(camt("5000", "3 -1 A Fee", "6 +45 B payer/city", "9 -2 C Fee"))
	if len(plan.Gaps) != 1 || len(plan.Surplus) != 1 || plan.Surplus[0].Day != "2027-01-05" {
		t.Fatalf("the gaps are %v, and the surplus %v", plan.Gaps, plan.Surplus)
	}
	c.decide("void 2027-01-05:45")
	c.record(table("5000", "3 -1 A Fee", "5 +45 B payer/city", "9 -2 C Fee"))
	if c.wantAgreement(); c.balance("payer/city") != "45.00" {
		t.Errorf("city has %s", c.balance("payer/city"))
	}
}

func TestATrueLineCountsBesideAVoidOne(t *testing.T) {
	c := funded(t)
	c.record(camt("900", "5 +45 W1 payer/town"))
	c.decide("void W1")
	c.record(camt("5000", "5 +45 B1 payer/city"))
	c.wantLines(`
		05:+45.00 void; noted_in 45.00 payer/town W1; debit 45.00 payer/town return of W1
		05:+45.00:1 decided; deposit 45.00 payer/city B1`)
	c.wantAgreement()
}

func TestANotificationOnlySuppliesParts(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +75 S1 Sammelgutschrift"))
	plan := c.record(camt("", "5 +45 N1 payer/city", "5 +30 N2 payer/town", "6 +9 N3 payer/city"))
	c.wantLines(`
		05:+75.00 decided; deposit 45.00 payer/city N1; deposit 30.00 payer/town N2`)
	if len(plan.Notified) != 1 || plan.Notified[0].Day != "2027-01-06" {
		t.Errorf("only notified: %v", plan.Notified)
	}
}

func TestALongStatementTakesSeveralCommands(t *testing.T) {
	c := funded(t)
	rows := make([]string, 900)
	for i := range rows {
		rows[i] = fmt.Sprintf("%d +45 B%d payer/city %s", 2+i/100, i+1, strings.Repeat("ü", i%200))
	}
	plan := c.record(camt("5000", rows...))
	if last := plan.Commands[len(plan.Commands)-1]; len(plan.Commands) < 3 || last.Closing == nil || plan.Commands[0].Closing != nil || c.balance("payer/city") != "40500.00" {
		t.Errorf("%d commands give city %s", len(plan.Commands), c.balance("payer/city"))
	}
	c.wantAgreement()
}
