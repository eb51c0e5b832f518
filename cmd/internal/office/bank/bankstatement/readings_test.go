package bankstatement

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	dinars = phrase.Money{Symbol: "KWD", Decimals: 3}
	yen    = phrase.Money{Symbol: "JPY"}
)

// flagsOf reads flags whose values have no spaces.
func flagsOf(typed string) (list []doubt.Flag) {
	for pair := range slices.Chunk(strings.Fields(typed), 2) {
		list = append(list, doubt.Flag{Name: strings.TrimPrefix(pair[0], "--"), Value: pair[1]})
	}
	return list
}

func readWith(text string, o Options, flags []doubt.Flag) (Statement, error) {
	o, err := o.With(flags)
	if err != nil {
		return Statement{}, err
	}
	return readText(text, o)
}

// outcome returns the movements of a table, or its question with the distinct results of the answers, or its refusal.
func outcome(text string, o Options, flags []doubt.Flag) string {
	s, err := readWith(text, o, flags)
	q, asks := errors.AsType[*doubt.Question](err)
	switch {
	case err == nil:
		return inShort(s)
	case !asks:
		return "refused: " + err.Error()
	}
	var results []string
	for _, a := range q.Answers {
		if len(a.Flags) > 0 {
			results = append(results, outcome(text, o, slices.Concat(flags, a.Flags)))
		}
	}
	return "(" + strings.Join(filled(results...), " or ") + ")"
}

type tableTest struct {
	text, flags string
	money       phrase.Money
	want        string
}

func runTables(t *testing.T, tests map[string]tableTest) {
	t.Helper()
	for name, test := range tests {
		got := outcome(test.text, Options{Money: test.money}, flagsOf(test.flags))
		if got != test.want && (!strings.HasPrefix(test.want, "refused") || !strings.HasPrefix(got, test.want)) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, test.want)
		}
	}
}

// The movements and balances of most tables below.
const (
	inAndOut = "12-13 80000; 12-14 -3050"
	proven   = inAndOut + "; 20000 to 96950"
)

func TestTheDecimalMarkIsProvenOrAsked(t *testing.T) {
	runTables(t, map[string]tableTest{
		"a bare 0 and balances": {
			text: "Date,Debit,Credit,Balance\n2026-12-13,0,320.125,420.125\n2026-12-14,1.500,0,418.625\n", money: dinars,
			want: "(12-13 320125; 12-14 -1500; 100000 to 418625 or 12-13 320125000; 12-14 -1500000; 100000000 to 418625000)",
		},
		"a zero with decimals":      {text: "Date,Debit,Credit\n2026-12-13,0.000,320.125\n", money: dinars, want: "12-13 320125"},
		"a whole number of dinars":  {text: "Date,Amount\n2026-12-13,320.125\n2026-12-14,-5\n", money: dinars, want: "(12-13 320125; 12-14 -5000 or 12-13 320125000; 12-14 -5000)"},
		"the same with balances":    {text: "Date,Amount,Balance\n2026-12-13,20.125,20.125\n2026-12-14,-5,15.125\n", money: dinars, want: "12-13 20125; 12-14 -5000; 0 to 15125"},
		"a balance with both marks": {text: "Date;Amount;Balance\n2026-12-13;320,125;1.320,125\n", money: dinars, want: "12-13 320125; 1000000 to 1320125"},
		"the Arabic decimal mark":   {text: "Date,Amount\n2026-12-13,٣٢٠٫١٢٥\n", money: dinars, want: "12-13 320125"},
		"whole thousands":           {text: "Date;Amount\n2026-12-13;40,000\n", want: "(12-13 4000000 or 12-13 4000)"},
		"these beside a bare 0":     {text: "Date;Debit;Credit\n2026-12-13;0;40,000\n", want: "(12-13 4000000 or 12-13 4000)"},
		"more digits than cents":    {text: "Date;Amount\n2026-12-13;40,000\n2026-12-14;-1,125\n", want: "12-13 4000000; 12-14 -112500"},
		"money without decimals":    {text: "Date;Amount\n2026-12-13;40.000\n", money: yen, want: "12-13 40000"},
		"an opening balance":        {text: "Opening balance;5.50\nDate;Amount\n2026-12-13;40,000\n", want: "12-13 4000000; 550 to 4000550"},
		"a flag against the file":   {text: "Date;Amount\n2026-12-13;7.50\n2026-12-14;1.000\n", flags: "--decimal comma", want: "refused: its amounts have the decimal mark"},
		"a workbook's noise":        {text: "Date;Amount\n2026-12-13;0.100000000000023 ¤\n", want: "12-13 10"},
	})
}

func TestTheDirectionIsProvenOrAsked(t *testing.T) {
	const either = "(12-13 80000 or 12-13 -80000)"
	runTables(t, map[string]tableTest{
		"DR and CR":                          {text: "Date,Text,DR,CR\n2026-12-13,a 1,800.00,\n", want: "12-13 -80000"},
		"only a column for debits":           {text: "Date,Text,Debit\n2026-12-13,a 1,800.00\n", want: "12-13 -80000"},
		"one of two unknown columns":         {text: "Date,Text,Ut,Inn\n2026-12-13,a 1,800.00,\n", want: either},
		"the same beside a balance":          {text: "Date,Text,Ut,Inn,Balance\n2026-12-13,a 1,800.00,,900.00\n", want: "(12-13 80000; 10000 to 90000 or 12-13 -80000; 170000 to 90000)"},
		"two debits and the balance":         {text: "Date,Ut,Inn,Rest\n2026-12-13,800.00,,900.00\n2026-12-14,1.00,,899.00\n", want: "12-13 -80000; 12-14 -100; 170000 to 89900"},
		"a refund among the debits":          {text: "Date,Ut,Inn\n2026-12-13,8.00,\n2026-12-14,-1.00,\n", want: "(12-13 800; 12-14 -100 or 12-13 -800; 12-14 100)"},
		"a credit that looks like a balance": {text: "Date,Debit,Credit\n2026-12-13,0,5.00\n2026-12-14,5.00,0\n", want: "12-13 500; 12-14 -500"},
		"later credits prove no oldest row": {
			text: "Dag,Tal,Rest\n2026-12-13,8.00,9.00\n2026-12-14,2.00,11.00\n",
			want: "(12-13 800; 12-14 200; 100 to 1100 or 12-13 -800; 12-14 200; 1700 to 1100)",
		},
		"the first money on the account":  {text: "Dag,Tal,Rest\n2026-12-13,8.00,8.00\n2026-12-14,2.00,10.00\n", want: "12-13 800; 12-14 200; 0 to 1000"},
		"two titles with the word amount": {text: "Date,Betrag Ab,Betrag Zu\n2026-12-13,800.00,0.00\n", want: either},
		"a second column of signs":        {text: "Date,Balance,D/C,Amount,D/C\n2026-12-13,1000.00,C,800.00,C\n2026-12-14,969.50,C,30.50,D\n", want: proven},
		"two words for the sign":          {text: "Date,Text,Amount,Slag\n2026-12-13,a 1,800.00,Ut av\n", want: either},
		"a sender":                        {text: "Date,Text,Amount,Sender\n2026-12-13,a 1,800.00,Ann\n", want: "12-13 80000"},
		"no titles":                       {text: "2026-12-13,a 1,800.00,\n", want: either},
		"no titles, but signs":            {text: "2026-12-13,a 1,800.00\n2026-12-14,b 2,-30.50\n", want: inAndOut},
		"a column that never changes":     {text: "Dag,Tal\n2026-12-13,-8.00\n2026-12-14,-8.00\n", want: "(12-13 -800; 12-14 -800)"},
		"two unknown columns":             {text: "Date,Ut,Inn\n2026-12-13,,800.00\n2026-12-14,30.50,\n", flags: "--in-column inn", want: "(12-13 80000; line 3: its amount cannot be read or " + inAndOut + ")"},
		"one named, one full of zeros":    {text: "Date,Debit,Credit\n2026-12-13,0.00,800.00\n2026-12-14,30.50,0.00\n", flags: "--amount-column credit", want: "(12-13 80000 or " + inAndOut + ")"},
		"a lone unknown word":             {text: "Date,Text,Amount,Slag\n2026-12-13,a 1,800.00,Uttag\n", want: either},
		"the same with a balance":         {text: "Date,Type,Amount,Balance\n2026-12-13,Uttag,8.00,9.00\n", want: "(12-13 800; 100 to 900 or 12-13 -800; 1700 to 900)"},
		"a means of payment":              {text: "Date,Type,Amount\n2026-12-13,Transfer,800.00\n", want: "12-13 80000"},
		"a category":                      {text: "Date,Text,Category,Amount\n2026-12-13,payer/city,Grants,800.00\n", want: "12-13 80000"},
		"the category of a card":          {text: "Date,Text,Amount,Category\n2026-12-13,CAR WASH,27.00,Automotive\n", want: "(12-13 2700 or 12-13 -2700)"},
		"a word for debits only":          {text: "Date,Amount,D/C\n2026-12-13,800.00,\n2026-12-14,30.50,D\n", want: "(" + inAndOut + " or 12-13 -80000; 12-14 -3050)"},
		"one unknown word among known":    {text: "Date,Amount,D/C\n2026-12-13,8.00,C\n2026-12-14,1.00,RC\n", want: "(12-13 800; 12-14 100 or 12-13 800; 12-14 -100)"},
		"the word for money in":           {text: "Date,Amount,Was\n2026-12-13,800.00,Plus\n2026-12-14,30.50,Minus\n", flags: "--in-word PLUS", want: inAndOut},
		"codes for the sign":              {text: "Date,Amount,K\n2026-12-13,800.00,2\n2026-12-14,30.50,1\n", flags: "--sign-column k --in-word 2 --out-word 1", want: inAndOut},
		"a word that is missing":          {text: "Date,Amount,Was\n2026-12-13,800.00,Plus\n", flags: "--in-word ein", want: "refused: no column has the word"},
		"words that balances explain": {
			text: "Date,Amount,Slag,Balance\n2026-12-12,5.00,Ut,200.00\n2026-12-13,800.00,Inn,1000.00\n2026-12-14,30.50,Ut,969.50\n",
			want: "12-12 -500; " + inAndOut + "; 20500 to 96950",
		},
		"signs only in the balance": {
			text: "Date,Amount,Balance\n2026-12-13,800.00,1000.00\n2026-12-14,30.50,969.50\n",
			want: "(" + proven + " or 12-13 -80000; 12-14 -3050; 180000 to 96950)",
		},
		"the same from an opening balance": {text: "Date,Amount,Balance\n2026-12-12,,200.00\n2026-12-13,800.00,1000.00\n2026-12-14,30.50,969.50\n", want: proven},
		"titles against balances": {
			text: "Date,Debit,Credit,Balance\n2026-12-13,800.00,,1000.00\n2026-12-14,,30.50,969.50\n",
			want: "(12-13 -80000; 12-14 3050; a gap; 180000 to 96950 or " + proven + ")",
		},
		"flags against balances": {
			text: "Dag,A,B,C\n2026-12-13,800.00,,1000.00\n2026-12-14,,30.50,969.50\n", flags: "--in-column b --out-column a",
			want: `refused: the balances in the column "c" fit another reading, --in-column a --out-column b`,
		},
	})
}

func TestFeesAreProvenOrAsked(t *testing.T) {
	const fees = "Date,Amount,Fee\n2026-12-13,5.00,1.00\n2026-12-14,-7.00,1.00\n"
	const onTop = "12-13 400; 12-14 -700; 12-14 -100"
	runTables(t, map[string]tableTest{
		"no balance":            {text: fees, want: "(" + onTop + " or 12-13 500; 12-14 -700)"},
		"the released flag":     {text: fees, flags: "--out-column fee", want: onTop},
		"an unknown title":      {text: strings.Replace(fees, "Fee", "Avgift", 1), flags: "--fee-column avgift", want: onTop},
		"the same with balance": {text: "Dag,A,B,C\n2026-12-13,5.00,1.00,14.00\n2026-12-14,-7.00,1.00,6.00\n", want: onTop + "; 1000 to 600"},
	})
}

func TestBalancesAndTotalsAreKnownByArithmetic(t *testing.T) {
	const rows, balanced = "2026-12-13,a 1,800.00\n2026-12-14,b 2,-30.50\n", "2026-12-13,a 1,800.00,1000.00\n2026-12-14,b 2,-30.50,969.50\n"
	const titles, pair = "Date,Text,Amount\n", "Date,Text,Debit,Credit\n2026-12-13,a 1,,800.00\n2026-12-14,b 2,30.50,\n"
	runTables(t, map[string]tableTest{
		"rows with only a balance":        {text: "Date,Text,Amount,Rest\n2026-12-01,Overført,,200.00\n" + balanced + "2026-12-31,Videre,,969.50\n", want: proven},
		"the same without days":           {text: "Date,Text,Ut,Inn,Rest\n,Overført,,,200.00\n2026-12-13,a 1,800.00,,-600.00\n", want: "12-13 -80000; 20000 to -60000"},
		"a lost amount in the oldest row": {text: "Date,Text,Amount,Balance\n2026-12-01,payer/city,,200.00\n" + balanced, want: inAndOut + "; line 2: its amount cannot be read; 20000 to 96950"},
		"the only credit is damaged":      {text: "Date,Debit,Credit\n2026-12-13,0,n/a\n2026-12-14,30.50,0\n", want: "12-14 -3050; line 2: its amount cannot be read"},
		"the same under other titles": {
			text: "Date,Text,Ut,Inn,Balance\n2026-12-13,grant,,#REF!,1000.00\n2026-12-14,rent,30.50,,969.50\n", flags: "--out-column ut",
			want: "12-14 -3050; line 2: its amount cannot be read; 100000 to 96950",
		},
		"an account that is emptied": {
			text: "Dag,A,B\n2026-12-13,,3.00\n2026-12-14,-3.00,0.00\n",
			want: "(12-13 300; 12-14 -300 or 12-14 -300; 300 to 0)",
		},
		"a lost amount":            {text: "Date,Text,Amount,Balance\n" + balanced + "2026-12-15,c 3,,900.00\n", want: inAndOut + "; a gap; 20000 to 90000"},
		"another kind of balance":  {text: "Date,Text,Amount,Rest\n" + balanced + ",Disponibelt,,500.00\n", want: proven},
		"balances in both columns": {text: "Date,Text,Amount,Rest\n2026-12-01,Overført,200.00,200.00\n" + balanced + "2026-12-31,Videre,969.50,969.50\n", want: proven},
		"balances as amounts": {
			text: titles + "2026-12-01,Overført,200.00\n" + rows + "2026-12-31,Videre,969.50\n",
			want: "(12-01 20000; " + inAndOut + "; 12-31 96950 or " + proven + " or 12-01 20000; " + inAndOut + ")",
		},
		"round amounts that add up": {text: titles + "2026-12-13,gift,1.00\n2026-12-14,grant,2.00\n2026-12-15,refund,3.00\n", want: "12-13 100; 12-14 200; 12-15 300"},
		"round balances": {
			text: titles + "2026-12-13,Saldo inn,1.00\n2026-12-14,grant,2.00\n2026-12-15,Saldo ut,3.00\n",
			want: "(12-13 100; 12-14 200; 12-15 300 or 12-14 200; 100 to 300)",
		},
		"an opening balance as an amount":   {text: "Date,Text,Amount,Rest\n2026-12-01,Overført,200.00,\n" + balanced, want: "(12-01 20000; " + inAndOut + "; 0 to 96950 or " + proven + ")"},
		"a flag for balances that are none": {text: titles + rows, flags: "--end-rows balances", want: "a gap; 80000 to -3050"},
		"the total of one row":              {text: "Date,Text,Debit,Credit\n2026-12-13,a 1,,800.00\n,Yhteensä,0.00,800.00\n", want: "12-13 80000"},
		"a total in any wording":            {text: titles + rows + "Итого,,769.50\n", want: inAndOut},
		"the same among the texts":          {text: titles + rows + ",合计,769.50\n", want: inAndOut},
		"totals of two columns":             {text: pair + ",Yhteensä,30.50,800.00\n", want: inAndOut},
		"the same with a day":               {text: pair + "2026-12-31,Yhteensä,30.50,800.00\n", want: inAndOut},
		"a total with a day":                {text: titles + rows + "2026-12-31,Total,769.50\n", want: inAndOut},
		"a filling station":                 {text: titles + rows + "2026-12-31,Total,-60.00\n", want: inAndOut + "; 12-31 -6000"},
		"a wrong total":                     {text: titles + rows + "Total,,869.50\n", want: inAndOut + "; a gap"},
		"a wrong one in other words":        {text: titles + rows + "Итого,,869.50\n", want: inAndOut + "; line 4: it has no day: if it is no movement, add --ignore-line 4"},
		"a total of something else":         {text: titles + rows + "Total fees,,0.50\n", want: inAndOut},
		"a payment without its day":         {text: titles + "2026-12-13,rent,8.00\n,rent,8.00\n", want: "12-13 800; line 3: it has no day: if it is no movement, add --ignore-line 3"},
		"a line that is left out":           {text: titles + rows + "Printed 31.12.\n", flags: "--ignore-line 4", want: inAndOut},
		"a total shows the column":          {text: "Dag,A,B\n2026-12-13,800.00,1.10\n2026-12-14,-30.50,1.20\nYhteensä,769.50,\n", want: inAndOut},
	})
}

func TestOtherScriptsAndSpellings(t *testing.T) {
	tests := map[string]tableTest{
		"Arabic":   {text: "\u200fالتاريخ,البيان,مدين,دائن,الرصيد\n\u200f٢٠٢٦/١٢/١٣,منحة ١,,٨٠٠٫٠٠,١٬٠٠٠٫٠٠\n\u200f٢٠٢٦/١٢/١٤,رسوم ٢,\u200e٣٠٫٥٠,,٩٦٩٫٥٠\n", want: proven},
		"Cyrillic": {text: "Остаток на;01.12.2026;200,00\nДата;Назначение;Сумма;Остаток\n13.12.2026 г.;грант 1;800,00;1 000,00\n14.12.2026 г.;плата 2;-30,50;969,50\n", want: proven},
		"Greek":    {text: "Ημερομηνία;Περιγραφή;Χρέωση;Πίστωση\n13/12/2026;α 1;;800,00\n14/12/2026;β 2;30,50;\n", flags: "--in-column ΠΊΣΤΩΣΗ --out-column 3", want: inAndOut},
		"Chinese": {
			text:  "日期,摘要,支出,收入,余额\n2026年12月14日,费 2,30.50元,,969.50元\n2026年12月13日,款 1,,800.00元,1000.00元\n",
			money: phrase.Money{Symbol: "CNY", Decimals: 2}, want: proven,
		},
		"the local sign of the currency": {text: "Date;Amount\n2026-12-13;800,00 kr\n2026-12-14;-kr. 30,50\n", money: phrase.Money{Symbol: "SEK", Decimals: 2}, want: inAndOut},
		"a word for the currency":        {text: "Date;Amount;Currency\n2026-12-13;800,00 يورو;يورو\n2026-12-14;-30,50;يورو\n", flags: "--currency-word يورو", want: inAndOut},
		"titles with digits":             {text: "Tag;REF1;Betrag;TXT 2\n13.12.2026;a;800,00;\n14.12.2026;b;-30,50;\n", want: inAndOut},
		"MT940 without a type": {
			text: ":20:1\n:25:1\n:60F:C261212EUR200,\n:61:261213C800,//A\n:61:2612141214DR30,50\n:62F:C261214EUR969,50\n", want: proven,
		},
	}
	for _, form := range []string{
		"'%d/12/2026", `="2026-12-%d"`, "2026.12.%d.", "2026. 12. %d. 10:00", "202612%d093000", "2026-Dec-%d", "Dec %d, 2026 9:30 AM",
		"Mon, %d Dec 2026", "%dth December 2026", "%d de diciembre de 2026", "09:30 %d.12.2026", "%d122026", "%d декабря 2026 г.", "%d Δεκ 2026", "%d ديسمبر 2026",
	} {
		text := fmt.Sprintf("Date;Amount\n"+form+";800.00\n"+form+";-30.50\n", 13, 14)
		tests[form] = tableTest{text: text, want: inAndOut}
	}
	runTables(t, tests)
}

func TestEachRoleHasAFlag(t *testing.T) {
	const text = "2026-12-01;2026-12-13;R1;Ann;grant 7;note 1;800,00;ok1;EUR;1000,00\n" +
		"2026-12-01;2026-12-14;R2;Ben;rent 8;note 2;9,00;no1;EUR;1000,00\n"
	flags := flagsOf("--date-column 2 --reference-column 3 --party-column 4 --text-column 5 --amount-column 7 " +
		"--status-column 8 --booked-word ok1 --unbooked-word no1 --currency-column 9 --balance-column 10")
	s, err := readWith(text, Options{}, flags)
	if got := inFull(s.Movements); err != nil || got != "26-12-13 80000 [R1] party=Ann text=grant 7" || len(s.Unbooked) != 1 || s.Closing.Int64() != 100000 {
		t.Errorf("%s, %s, %v", got, inShort(s), err)
	}
}

func TestAQuestionShowsBothSums(t *testing.T) {
	read := func(flags []doubt.Flag) (Statement, error) {
		return readWith("Date,Ut,Inn\n2026-12-13,800.00,\n", Options{}, flags)
	}
	reader := doubt.Reader[Statement]{Read: read, Sum: func(s Statement) string { return s.Sums(euros) }}
	_, _, err := doubt.Resolve(reader, func(*doubt.Question) (doubt.Answer, bool) { return doubt.Answer{}, false })
	const want = "\n  with --amount-column ut: 800.00 EUR in, 0.00 EUR out\n  with --out-column ut: 0.00 EUR in, 800.00 EUR out"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Error(err)
	}
}

func TestSavedAnswersReadTheNextFileOrRefuseIt(t *testing.T) {
	const pair, words = "Dag,Ut,Inn\n2026-11-13,5.00,\n2026-11-14,,6.00\n", "Date,Amount,Slag\n2026-11-13,5.00,Inn\n"
	for name, test := range map[string]struct{ first, flags, next, want string }{
		"columns in another order": {pair, "--out-column 2 --in-column 3", "Dag,Inn,Ut\n2026-12-13,800.00,\n", "12-13 80000"},
		"the decimal mark":         {pair, "--out-column ut --in-column inn", "Dag;Ut;Inn\n2026-12-13;;40,000\n", "12-13 4000000"},
		"another decimal mark":     {pair, "--out-column ut --in-column inn", "Dag;Ut;Inn\n2026-12-13;;4,50\n", "refused: its amounts have"},
		"a missing column":         {pair, "--out-column ut --in-column inn", "Dag,Ut\n2026-12-13,8.00\n", `refused: there is no column "inn"`},
		"other balances":           {pair, "--out-column ut --in-column inn", "Dag,Ut,Inn,X\n2026-12-13,8.00,,9.00\n2026-12-14,,2.00,7.00\n", "refused: the balances"},
		"a new word":               {words, "--in-word inn", "Date,Amount,Slag\n2026-12-13,8.00,Ny\n", "(12-13 800 or 12-13 -800)"},
		"a new column":             {"2026-11-13,a 1,5.00\n", "--out-column 3", "2026-12-13,a 1,7.00,5.00\n", "refused: the saved format is for a table with 3 columns"},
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
}

func TestMarksIdentifyARow(t *testing.T) {
	const text = "No,Receipt,Time,Text,Amount\n1,QX81,12/13/2026 1:05:09 PM,a 1,8.00\n2,QX99,12/13/2026 12:06 AM,b2 c,8.00\n"
	s, err := readText(text, Options{})
	if err != nil || len(s.Movements) != 2 {
		t.Fatal(inShort(s), err)
	}
	a, b := s.Movements[0], s.Movements[1]
	if got := fmt.Sprint(a.Marks, b.Marks, a.References, a.Unsigned, " ", a.Layout); got != "[QX81 13:05:09] [QX99 00:06] [] true amount|no|receipt|text|time" {
		t.Error(got)
	}
}

func TestAWideTableNeedsAFlag(t *testing.T) {
	text := "2026-12-13" + strings.Repeat(",1.50", mostGuesses) + ",800.00\n"
	if _, err := readText(text, Options{}); err == nil || !strings.Contains(err.Error(), "--amount-column TITLE") {
		t.Error(err)
	}
	if got := outcome(text, Options{}, flagsOf(fmt.Sprint("--amount-column ", mostGuesses+2))); got != "12-13 80000" {
		t.Error(got)
	}
}
