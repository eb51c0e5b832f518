package lineplan

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/treasury"
)

func TestAFileThatEndsBeforeAStoredLineDoesNotRepeatIt(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 -4.90 F1 Account fee"))
	c.record(camt("4985.30", "5 -4.90 F4 Account fee"))
	if c.record(camt("5000", "5 -4.90 F1 Account fee", "5 -4.90 F2 Account fee")); len(c.book().Lines)-1 != 3 {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestTheQuestionNamesAllLinesInDoubt(t *testing.T) {
	c := funded(t)
	c.record(table("", "5 -4.90 F1 Account fee", "5 -70 X1 Rent"))
	_, err := Make(c.request(camt("4995.10", "5 -70 X1 Rent", "5 -4.90 F2 Account fee")))
	for _, want := range []string{"05:-4.90", "05:-70.00", "whole days"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}

// The balances of such a day fit two transfers as well as one.
func TestATransferAndItsReturnOnOneDayNeedReferences(t *testing.T) {
	const out, back = "5 -70 X1 Rent", "5 +70 Y1 Rent back"
	for name, tt := range map[string]struct {
		first, second bankstatement.Statement
		answer        string
		want          int
	}{
		"a balance that comes again":  {table("5000", out), table("4930", back, out), EqualNew, 3},
		"the second transfer alone":   {camt("5000", out, back), table("5000", out), EqualNew, 3},
		"a day that ends as it began": {camt("5000", out, back), table("5000", out, back), EqualSame, 2},
	} {
		c := funded(t)
		c.record(tt.first)
		if _, err := Make(c.request(tt.second)); !errors.As(err, new(*doubt.Question)) {
			t.Errorf("%s: the error is %v", name, err)
		}
		if c.record(tt.second, "equal-lines "+tt.answer); len(c.book().Lines)-1 != tt.want {
			t.Errorf("%s: the lines are%s", name, c.lines())
		}
	}
}

func TestAMissingReferenceIsNoOtherReference(t *testing.T) {
	mt940 := func(reference string) bankstatement.Statement {
		return parse(":20:S\n:25:" + giro + "\n:60F:C270105EUR5000,00\n:61:2701050105D70,00NTRFNONREF" + reference +
			"\n:86:Rent\n:61:2701050105C70,00NTRFNONREF\n:86:Rent back\n:62F:C270105EUR5000,00\n-")
	}
	c := funded(t)
	c.record(mt940("//X1"))
	if plan, err := Make(c.request(mt940(""))); !errors.As(err, new(*doubt.Question)) {
		t.Errorf("the plan is %+v, %v", plan.Commands, err)
	}
}

func TestEqualDepositsInAnotherOrderReachTheirPayers(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +45 B1 payer/city"))
	if c.record(table("5000", "5 +45 B2 payer/town", "5 +45 B1 payer/city")); c.balance("payer/city") != "45.00" || c.balance("payer/town") != "45.00" {
		t.Errorf("the lines are%s", c.lines())
	}
}

func TestALineStaysUndecidedIfAnEqualOneMayBeIt(t *testing.T) {
	c := funded(t)
	c.record(camt("5000", "5 +45 B1 Advance payer/city"), "decide B1=treasury")
	plan := c.record(table("5000", "5 +45 B2 Gift", "5 +45 B1 Advance payer/city"))
	if open := plan.Undecided(); len(open) != 1 || open[0].Line.Evidence.Text != "one of: Advance payer/city or Gift" {
		t.Errorf("the lines are%s", c.lines())
	}
}

// A piecedDay has the rows of one day of the bank, and the lines that its pieces have given so far.
type piecedDay struct {
	rows     []string
	recorded map[string]bool
	book     banklines.Book
	story    string
}

// A day comes in pieces of any format and order. Each row must get one line, or the plan must ask.
func TestPiecesOfADay(t *testing.T) {
	kinds := []string{"-4.90 R%d Account fee", "-4.90 R%d Account fee", "+45 R%d payer/city", "+45 R%d payer/town", "-70 R%[1]d Order 2027%[1]d"}
	random, files, asked := rand.New(rand.NewPCG(testrun.Seed(t), 0)), 0, 0
	for range testrun.Size(100, 3000) {
		d := piecedDay{recorded: map[string]bool{}}
		for i := range 2 + random.IntN(7) {
			d.rows = append(d.rows, "5 "+fmt.Sprintf(kinds[random.IntN(len(kinds))], 10000+i))
		}
		if at := random.IntN(2 * len(d.rows)); at < len(d.rows) { // a transfer is repeated only once its return is recorded
			d.rows[at] = "5 +70 R1 Back"
			d.record(t, random.IntN(at+1), at+1, random)
		}
		for range 4 {
			from := random.IntN(len(d.rows))
			if files++; d.record(t, from, from+1+random.IntN(len(d.rows)-from), random) {
				asked++
			}
		}
	}
	if t.Logf("%d of %d files need an answer", asked, files); asked > files/2 {
		t.Error("that is too many")
	}
}

// record records some rows, unless they need an answer. It reports whether they do.
func (d *piecedDay) record(t *testing.T, from, to int, random *rand.Rand) (asks bool) {
	opening, rows, write := big.NewInt(500000), slices.Clone(d.rows[from:to]), camt
	for _, row := range d.rows[:from] {
		opening.Add(opening, parseRow(row).amount)
	}
	kind := []string{"camt", "table", "shuffled table"}[random.IntN(3)]
	if kind != "camt" {
		write = table
	}
	if kind == "shuffled table" {
		random.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	}
	d.story += fmt.Sprintf("\n%s from %s: %q", kind, opening, rows)
	plan, err := Make(d.request(write(euros.Plain(opening.String()), rows...)))
	if _, asks = errors.AsType[*doubt.Question](err); asks {
		d.story += " asks"
		return true
	}
	for _, b := range must(plan, err).Commands {
		d.book = d.book.After(&b)
	}
	for _, row := range rows {
		d.recorded[row] = true
	}
	d.check(t)
	return false
}

func (d *piecedDay) request(s bankstatement.Statement) Request {
	ledger := matching.Ledger{Money: euros, Now: s.Until, Accounts: []string{"payer/city", "payer/town"}}
	return Request{BankAccount: giro, Statement: s, Book: d.book, Ledger: ledger}
}

// check requires a line for each recorded row, and no deposit that the rows lack.
func (d *piecedDay) check(t *testing.T) {
	lines, deposits := map[string]int{}, map[string]int{}
	for row := range d.recorded {
		lines[parseRow(row).amount.String()]++
		deposits[parseRow(row).text]++
	}
	for _, n := range d.book.Lines {
		lines[banklines.Signed(n).String()]--
		if len(n.Bookings) > 0 && n.Bookings[0].Kind == treasury.BookDeposit {
			if deposits[string(n.Bookings[0].Account)]--; deposits[string(n.Bookings[0].Account)] < 0 {
				t.Fatalf("%s gets too much of %q:%s", n.Bookings[0].Account, d.rows, d.story)
			}
		}
	}
	for amount, missing := range lines {
		if missing != 0 {
			t.Fatalf("%d lines of %s are missing of %q:%s", missing, amount, d.rows, d.story)
		}
	}
}
