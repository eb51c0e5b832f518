package bankstatement

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// withColumns returns a table of 800.00 and 30.50 without signs, with further cells.
func withColumns(titles, first, second string) string {
	return "Date,Description,Amount," + titles + "\n2026-12-13,payer/city,800.00," + first + "\n2026-12-14,payer/town,30.50," + second + "\n"
}

const ownIBAN, cityIBAN, townIBAN = "DE89370400440532013000", "AT611904300234573201", "NL91ABNA0417164300"

// requireAnswer fails unless a table is a question, and some answers give a result.
func requireAnswer(t *testing.T, text string, o Options, want string) {
	t.Helper()
	got := outcome(text, o, nil)
	results := strings.Split(strings.NewReplacer("(", "", ")", "").Replace(got), " or ")
	if !strings.HasPrefix(got, "(") || !hasWord(results, fold(want)) {
		t.Errorf("%sis read as %s\nwant a question with %s", text, got, want)
	}
}

func TestAColumnThatDividesTheRowsIsAQuestion(t *testing.T) {
	for _, cells := range [][3]string{
		{"Type", "Incoming transfer", "Outgoing transfer"},
		{"Type", "Transfer in", "Transfer out"},
		{"Type", "Bonifico", "Bonifico in uscita"},
		{"Category", "Income", "Expense"},
		{"Kategori", "Inntekt", "Utgift"},
		{"Operacja", "Przelew przychodzący krajowy", "Przelew wychodzący krajowy"},
		{"Znak", "", "Obciążenie"},
		{"Booking text", "Gutschrift", "Lastschrift"},
		{"Clave", "C01", "D01"},
		{"Clave", "195", "495"},
		{"区分", "1", "2"},
		{"From,To", "City,Fund", "Fund,Town"},
		{"Payer,Payee", "City,Fund", "Fund,Town"},
		{"Od,Do", cityIBAN + "," + ownIBAN, ownIBAN + "," + townIBAN},
	} {
		requireAnswer(t, withColumns(cells[0], cells[1], cells[2]), Options{}, inAndOut)
	}
	requireAnswer(t, "Date,Text,Amount,Sender account\n2026-12-13,a 1,8.00,"+ownIBAN+"\n", Options{Account: ownIBAN}, "12-13 -800")
	requireAnswer(t, "Date,Text,Outgoing amount\n2026-12-13,a 1,8.00\n", Options{}, "12-13 -800")
	for _, titles := range []string{"Amount (-),Amount (+)", "Betrag -,Notiz", "Amount,Amount"} {
		requireAnswer(t, "Date,Text,"+titles+"\n2026-12-13,a 1,8.00,\n", Options{}, "12-13 -800")
	}
	const rising = "Date,Text,Amount,Type,Balance\n2026-12-11,a,1.00,Aa,9.00\n2026-12-12,b,2.00,Bb,11.00\n" +
		"2026-12-13,c,3.00,Cc,8.00\n2026-12-14,d,4.00,Dd,4.00\n"
	requireAnswer(t, rising, Options{}, "12-11 100; 12-12 200; 12-13 -300; 12-14 -400; 800 to 400")
}

func TestHarmlessColumnsAreNoQuestion(t *testing.T) {
	tests := map[string]tableTest{
		"codes for credits": {
			text: "Date,Type,Amount,Balance\n2026-12-13,BGC,8.00,9.00\n2026-12-14,FPI,1.00,10.00\n", want: "12-13 800; 12-14 100; 100 to 1000",
		},
		"words in a title of amounts": {text: "Date,Transaction amount in EUR\n2026-12-13,8.00\n", want: "12-13 800"},
		"an empty specific symbol":    {text: "Datum;KS;SS;Amount;Text\n13.12.2026;0308;;8,00;a 1\n", want: "12-13 800"},
	}
	for _, cells := range [][3]string{
		{"Currency,Original currency", "EUR,EUR", "EUR,CHF"},
		{"Remitter", "Acme", "Bolt"},
		{"Namn", "City", "City"},
		{"Mode", "NEFT", "IMPS"},
		{"Kategorie", "Einnahmen", "Einnahmen"},
		{"Type", "Incoming transfer", "Deposit"},
		{"From,To", "City,Fund", "Town,Fund"},
		{"Beleg", "17", "31"},
		{"Comment", "thanks", ""},
		{"Month", "December", "December"},
		{"Kvitto", "QX81723", "QX99120"},
		{"Faktura", "INV-17", "INV-31"},
		{"Klockan", "09:30", "10:15"},
	} {
		tests[cells[0]] = tableTest{text: withColumns(cells[0], cells[1], cells[2]), want: "12-13 80000; 12-14 3050"}
	}
	runTables(t, tests)
}

func TestManyReadingsBecomeSeveralShortQuestions(t *testing.T) {
	const text = "Date,Text,Qa,Qb,Qc,Qd,Qe\n2026-12-13,a 1,800.00,7.13,aa,dd,gg\n2026-12-14,b 2,30.50,91.07,bb,ee,hh\n"
	for _, flags := range []string{"", "--amount-column qa", "--amount-column qa --sign-column qd"} {
		_, err := readWith(text, Options{}, flagsOf(flags))
		if q, asks := errors.AsType[*doubt.Question](err); !asks || len(q.Answers) > 2*fewAnswers {
			t.Errorf("with %q: %v", flags, err)
		}
	}
	requireAnswer(t, text, Options{}, inAndOut)
}

func TestARowThatFailedIsNoMoney(t *testing.T) {
	const want = "12-13 80000; line 3 is not booked"
	pair := func(title, first, second string) string {
		return "Date,Description,Debit,Credit," + title + "\n2026-12-13,payer/city,,800.00," + first + "\n2026-12-14,payer/town,,30.50," + second + "\n"
	}
	runTables(t, map[string]tableTest{
		"English":                    {text: pair("Result", "Successful", "Unsuccessful"), want: want},
		"Spanish":                    {text: withColumns("Situación", "Realizada", "Rechazada"), want: want},
		"Swedish":                    {text: pair("Läge", "Utförd", "Avvisad"), want: want},
		"cleared":                    {text: pair("Cleared", "Yes", "Yes"), want: "12-13 80000; 12-14 3050"},
		"a remark that is no status": {text: pair("Remarks", "", "Reserved seats"), want: "12-13 80000; 12-14 3050"},
		"balances that prove the rows": {
			text: "Date,Amount,Result,Balance\n2026-12-13,800.00,Aa,1000.00\n2026-12-14,-30.50,Bb,969.50\n", want: proven,
		},
	})
	requireAnswer(t, pair("Cleared", "Yes", "No"), Options{}, want)
	requireAnswer(t, pair("Remarks", "", "Failed - invalid account"), Options{}, want)
	requireAnswer(t, withColumns("Holat", "Bajarildi", "Rad etildi"), Options{}, want)
	requireAnswer(t, pair("Holat", "Bajarildi", "Rad etildi")+"2026-12-15,fee,1.00,,Bajarildi\n", Options{}, "12-13 80000; 12-15 -100; line 3 is not booked")
}

func TestAMarkBelowATitleOfFailureIsAQuestion(t *testing.T) {
	one := func(title, cell string) string {
		return "Date,Description,Debit,Credit," + title + "\n2026-12-13,payer/city,,800.00," + cell + "\n"
	}
	for _, cells := range [][3]string{
		{"Pending", "false", "true"},
		{"Cancelled", "No", "Yes"},
		{"Is void", "0", "1"},
		{"Failure reason", "", "The account has been closed"},
		{"Error code", "", "AC04"},
	} {
		booked := one(cells[0], cells[1])
		runTables(t, map[string]tableTest{cells[0]: {text: booked, want: "12-13 80000"}})
		both := booked + "2026-12-14,payer/town,,30.50," + cells[2] + "\n"
		requireAnswer(t, both, Options{}, "12-13 80000; 12-14 3050")
		if got := outcome(both, Options{}, nil); strings.Count(got, "80000") != 2 || strings.Count(got, "3050") != 1 {
			t.Errorf("%sis read as %s, want an answer without line 3", both, got)
		}
		requireAnswer(t, one(cells[0], cells[2]), Options{}, "12-13 80000")
	}
}

func TestAMarkOnlyAtCreditsIsAQuestion(t *testing.T) {
	const question = "(12-13 80000; 12-14 3050 or " + inAndOut + ")"
	runTables(t, map[string]tableTest{
		"CR":            {text: "Date,Amount\n2026-12-13,800.00 CR\n2026-12-14,30.50\n", want: question},
		"a plus":        {text: "Date,Amount\n2026-12-13,+800.00\n2026-12-14,30.50\n", want: question},
		"unknown title": {text: "Dag,Qq\n2026-12-13,800.00 CR\n2026-12-14,30.50\n", want: question},
		"all have it":   {text: "Date,Amount\n2026-12-13,+800.00\n2026-12-14,+30.50\n", want: "12-13 80000; 12-14 3050"},
		"balances": {
			text: "Date,Amount,Balance\n2026-12-13,+800.00,1000.00\n2026-12-14,30.50,1030.50\n", want: "12-13 80000; 12-14 3050; 20000 to 103050",
		},
	})
}

func TestFurtherNamesOfABalanceAreNoMoney(t *testing.T) {
	for _, name := range []string{"Balance Forward", "Balance b/d", "BALANCE B/FWD", "Saldovortrag"} {
		text := "Date,Text,Debit,Credit,Balance\n2026-12-01," + name + ",,200.00,200.00\n" +
			"2026-12-13,a 1,,800.00,1000.00\n2026-12-14,b 2,30.50,,969.50\n"
		runTables(t, map[string]tableTest{name: {text: text, want: proven}})
	}
}

func TestAnAmountAfterAChargeIsASecondReading(t *testing.T) {
	const either = "(12-13 78000; 12-14 3000 or 12-13 80000; 12-14 3050)"
	runTables(t, map[string]tableTest{
		"a title":         {text: withColumns("Net amount", "780.00", "30.00"), want: either},
		"a difference":    {text: withColumns("MDR,Kvar", "20.00,780.00", "0.50,30.00"), want: either},
		"a little less":   {text: withColumns("Kvar", "780.00", "30.00"), want: either},
		"two columns":     {text: "Date,Debit,Credit,Levy,Net\n2026-12-13,,5.00,1.00,4.00\n", want: "(12-13 400 or 12-13 500)"},
		"no charge":       {text: withColumns("Net amount", "800.00", "30.50"), want: "12-13 80000; 12-14 3050"},
		"what was sent":   {text: withColumns("Original amount", "780.00", "30.00"), want: "12-13 80000; 12-14 3050"},
		"balances decide": {text: withColumns("Net,Balance", "780.00,900.00", "30.00,930.50"), want: "12-13 80000; 12-14 3050; 10000 to 93050"},
	})
}

func TestAScaleInATitleIsUnderstoodOrRefused(t *testing.T) {
	runTables(t, map[string]tableTest{
		"cents":              {text: "Date,Amount (cents)\n2026-12-13,80000\n2026-12-14,-3050\n", want: inAndOut},
		"minor units":        {text: "Date,amount_minor\n2026-12-13,1250\n", money: dinars, want: "12-13 1250"},
		"both units":         {text: "Date,Amount (euros and cents)\n2026-12-13,800\n", want: "12-13 80000"},
		"fractions of cents": {text: "Date,Amount (cents)\n2026-12-13,800.50\n", want: "refused: the header"},
		"thousands":          {text: "Date,Debit ('000),Credit ('000)\n2026-12-13,,8\n", want: "refused: the header"},
	})
}

func TestASavedFormatHidesNoNewWordOrCharge(t *testing.T) {
	const either = "(12-13 80000; 12-14 -3050 or "
	for name, test := range map[string]struct{ first, flags, next, want string }{
		"the same word":  {withColumns("Type", "Inn", "Inn"), "--ignore-column type", withColumns("Type", "Inn", "Inn"), "12-13 80000; 12-14 3050"},
		"a debit":        {withColumns("Type", "Inn", "Inn"), "--ignore-column type", withColumns("Type", "Inn", "DEBIT"), either},
		"another word":   {withColumns("Type", "Inn", "Inn"), "--ignore-column type", withColumns("Type", "Inn", "Ut"), either},
		"a first charge": {withColumns("Net", "800.00", "30.50"), "", withColumns("Net", "780.00", "30.50"), "(12-13 78000"},
		"a known charge": {withColumns("Net", "790.00", "30.00"), "--amount-column net", withColumns("Net", "780.00", "30.50"), "12-13 78000"},
	} {
		s, err := readWith(test.first, Options{}, flagsOf(test.flags))
		if err != nil {
			t.Fatal(name, err)
		}
		saved, err := ParseAnswers(FormatAnswers(s.Answers))
		if got := outcome(test.next, saved, nil); err != nil || !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: %s, %v\nwant %s", name, got, err, test.want)
		}
	}
	s, err := readWith("Date,Amount\n2026-12-13,8.00\n,1.00\n", Options{}, flagsOf("--ignore-line 3"))
	if got := doubt.Typed(s.Layouts[0].Unsaved); err != nil || got != "--ignore-line 3" {
		t.Errorf("not saved: %q, %v", got, err)
	}
}

func TestSummariesBelowTheMovements(t *testing.T) {
	const one = "Date,Text,Debit,Credit,Balance\n2026-12-13,a 1,,800.00,1000.00\n"
	const two = one + "2026-12-14,b 2,30.50,,969.50\n"
	const footer = "Opening,,Debits,Credits,Closing\n200.00,,30.50,800.00,969.50\n,,Dr Count,Cr Count,\n,,3,4,\nPrinted: 31-Dec-2026 03:07,,,,\n"
	turnover := func(opening, closing string) string {
		rows := "Konto;Dag;Text;Summa;D/K\n@;01.12.2026;%s;200,00;K\n@;13.12.2026;a 1;800,00;K\n@;14.12.2026;b 2;30,50;D\n" +
			"@;31.12.2026;Käive;30,50;D\n@;31.12.2026;Käive;800,00;K\n@;31.12.2026;%s;969,50;K\n"
		return fmt.Sprintf(rows, opening, closing)
	}
	runTables(t, map[string]tableTest{
		"a footer":            {text: two + footer, want: proven},
		"one of one movement": {text: one + "200.00,,0.00,800.00,1000.00\n", want: "12-13 80000; 20000 to 100000"},
		"a damaged day":       {text: two + "Dec,c 3,9.50,,960.00\n", want: inAndOut + "; line 4: it has no day: if it is no movement, add --ignore-line 4; 20000 to 96950"},
		"a row that is cut":   {text: two + "2026-12,c 3,9.50\n", want: inAndOut + "; line 4: its date cannot be read; 20000 to 96950"},
		"turnover with days":  {text: strings.ReplaceAll(turnover("Algsaldo", "Lõppsaldo"), "@", ownIBAN), want: proven},
		"the same with names": {text: strings.ReplaceAll(turnover("Opening balance", "Closing balance"), "@", ""), want: proven},
	})
	s, err := readText("Date,Amount,Balance\n2026-12-13,8.00,19.00\n2026-12-13,-2.00,19.00\n2026-12-14,1.00,20.00\n", Options{})
	if err != nil || !strings.Contains(fmt.Sprint(s.Check()), "--ignore-column balance") {
		t.Error(s.Check(), err)
	}
}

func TestUnknownCurrencyWordsAndNumberedDaysHaveAWayIn(t *testing.T) {
	runTables(t, map[string]tableTest{
		"a word before the amount": {text: "Date;Text;Amount\n2026-12-13;a 1;KD 1,750.250\n", money: dinars, want: "(12-13 1750250)"},
		"a word with a point":      {text: "Date;Amount\n2026-12-13;1,750.250 د.ك\n", flags: "--currency-word د.ك.", money: dinars, want: "12-13 1750250"},
		"six digits":               {text: "Text;Date;Amount\na 1;261213;120112\n", money: yen, want: "(12-26 120112 or 12-13 120112)"},
		"serial numbers":           {text: "Date;Amount\n46369;800.00\n46370;-30.50\n", want: "(" + inAndOut + ")"},
	})
}
