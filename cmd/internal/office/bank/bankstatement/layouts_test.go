package bankstatement

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// The ways in which an export shows the direction of a movement.
const (
	bySign = iota
	bySuffix
	byColumn
	byColumnAndZero
	byColumnAndMinus
	byKnownWord
	byUnknownWord
	byBalanceAlone
	ways
)

// export is a statement with known movements in a random layout.
type export struct {
	*rand.Rand
	money   phrase.Money
	amounts []int64
	days    []time.Time
	opening int64

	way                          int
	words                        signWords
	failed                       string // the status of a further row that moved no money, or ""
	titles                       string // known, unknown or none
	roles                        []string
	mark, group                  string
	trimmed, arabic, workbook    bool
	forward, totals, newestFirst bool // forward: rows have the balances brought and carried forward
}

// signWords are the words for money in and out, and a title that is known or that says nothing.
type signWords struct{ in, out, title string }

var unknownSigns = []signWords{
	{"Приход", "Расход", "Type"},
	{"Incoming SEPA credit transfer", "Outgoing SEPA credit transfer", "Type"},
	{"Bonifico in entrata", "Bonifico in uscita", "Operazione"},
	{"Przelew przychodzący krajowy", "Przelew wychodzący krajowy", "Operacja"},
	{"Income", "Expense", "Category"},
	{"", "Obciążenie", "Znak"},
	{"C01", "D01", "Clave"},
	{"195", "495", "Code"},
	{"2", "1", "Type"},
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func newExport(seed uint64) *export {
	r := rand.New(rand.NewPCG(seed, 0))
	e := &export{Rand: r, money: oneOf(r, yen, euros, dinars), way: r.IntN(ways), titles: oneOf(r, "known", "unknown", "unknown", "none")}
	e.drawMovements()
	e.mark = oneOf(r, ".", ",")
	e.group = oneOf(r, "", " ", string(rune(cell.OtherMark(e.mark[0]))))
	e.trimmed = r.IntN(4) == 0
	e.workbook = r.IntN(12) == 0
	if e.workbook {
		e.mark = "."
	}
	e.arabic = !e.workbook && r.IntN(10) == 0
	e.totals = r.IntN(4) == 0
	e.newestFirst = r.IntN(3) == 0
	e.roles = []string{"date", "text"}
	switch e.way {
	case byColumn, byColumnAndZero, byColumnAndMinus:
		e.roles = append(e.roles, "out", "in")
	case byKnownWord, byUnknownWord:
		e.roles = append(e.roles, "amount", "sign")
	default:
		e.roles = append(e.roles, "amount")
	}
	if e.way == byBalanceAlone || r.IntN(3) > 0 {
		e.roles = append(e.roles, "balance")
		e.forward = r.IntN(4) == 0
	}
	for _, role := range []string{"row", "code", "number", "empty"} {
		if r.IntN(5) == 0 {
			e.roles = append(e.roles, role)
		}
	}
	e.words = oneOf(r, unknownSigns...)
	if e.way <= byColumnAndMinus && r.IntN(6) == 0 {
		e.roles = append(e.roles, "status")
		e.failed = oneOf(r, "Unsuccessful", "Rechazada", "Avvisad", "Declined")
	}
	if e.titles == "known" && e.way <= byKnownWord && r.IntN(6) == 0 {
		e.roles = append(e.roles, "levy", "gross")
	}
	if e.hasTwin() {
		e.forward = true
	}
	if r.IntN(2) == 0 {
		r.Shuffle(len(e.roles), func(i, j int) { e.roles[i], e.roles[j] = e.roles[j], e.roles[i] })
	}
	return e
}

// hasTwin reports whether another export has the same bytes, so that no reader could tell them apart. Only the
// balances show the signs here, and none stands before the oldest row. In the twin, that row goes the way of all others.
func (e *export) hasTwin() bool {
	if e.way != byBalanceAlone {
		return false
	}
	oldest, later := e.amounts[0], e.amounts[1:]
	goesAlone := !slices.ContainsFunc(later, func(amount int64) bool { return amount > 0 == (oldest > 0) })
	looksLikeCredits := oldest < 0 && (e.titles == "known" || e.opening == -2*oldest)
	looksLikeOneOfTwo := e.has("empty") && len(later) > 0
	return goesAlone && (looksLikeCredits || looksLikeOneOfTwo) || e.looksLikeCreditsBackwards()
}

// looksLikeCreditsBackwards reports whether the rows are equal debits of one day under a known title. Their twin has equal
// credits in the other order.
func (e *export) looksLikeCreditsBackwards() bool {
	debit := min(e.amounts[0], -e.amounts[0])
	later := e.amounts[1:]
	allEqual := len(later) > 0 && slices.Min(later) == debit && slices.Max(later) == debit
	return allEqual && e.titles == "known" && e.days[0].Equal(e.days[len(e.days)-1])
}

// drawMovements prefers what misleads a reader: few rows, one direction, and round or equal amounts.
func (e *export) drawMovements() {
	unit := int64(1)
	for range e.money.Decimals {
		unit *= 10
	}
	step := oneOf(e.Rand, 1, 1, unit, 1000*unit)
	most := oneOf(e.Rand, int64(3), 900, 900_000)
	debits := oneOf(e.Rand, 0, 1, 2, 4) // of four
	perDay := oneOf(e.Rand, 1, 3, 100)
	e.opening = step * e.Int64N(most*3)
	for i := range oneOf(e.Rand, 1, 2, 3, 1+e.IntN(10), 1+e.IntN(100)) {
		amount := step * (1 + e.Int64N(most))
		if e.IntN(4) < debits {
			amount = -amount
		}
		e.amounts = append(e.amounts, amount)
		e.days = append(e.days, time.Date(2026, 8, 13+i/perDay, 0, 0, 0, 0, time.UTC))
	}
}

func (e *export) has(role string) bool { return slices.Contains(e.roles, role) }

func (e *export) number(minor int64) string {
	decimals := int(e.money.Decimals)
	all := fmt.Sprintf("%0*d", decimals+1, max(minor, -minor))
	whole, fraction := all[:len(all)-decimals], all[len(all)-decimals:]
	if !e.workbook {
		for i := len(whole) - 3; i > 0; i -= 3 {
			whole = whole[:i] + e.group + whole[i:]
		}
	}
	if e.trimmed {
		fraction = strings.TrimRight(fraction, "0")
	}
	if fraction != "" {
		whole += e.mark + fraction
	}
	if minor < 0 {
		return "-" + whole
	}
	return whole
}

// cellsOf returns the cells of an amount by their roles.
func (e *export) cellsOf(amount int64) map[string]string {
	direction := 0
	if amount < 0 {
		direction = 1
	}
	size := e.number(max(amount, -amount))
	own, other := []string{"in", "out"}[direction], []string{"out", "in"}[direction]
	switch e.way {
	case bySign:
		return map[string]string{"amount": e.number(amount)}
	case bySuffix:
		return map[string]string{"amount": size + []string{" CR", " DR"}[direction]}
	case byColumn:
		return map[string]string{own: size}
	case byColumnAndZero:
		return map[string]string{own: size, other: "0"}
	case byColumnAndMinus:
		return map[string]string{own: e.number(amount)}
	case byKnownWord:
		return map[string]string{"amount": size, "sign": []string{"C", "D"}[direction]}
	case byUnknownWord:
		return map[string]string{"amount": size, "sign": []string{e.words.in, e.words.out}[direction]}
	}
	return map[string]string{"amount": size}
}

// rows returns the cells of all rows by their roles.
func (e *export) rows() (list []map[string]string) {
	form := oneOf(e.Rand, time.DateOnly, "02.01.2006", "02/01/2006", "02-Jan-2006")
	balance, in, out := e.opening, int64(0), int64(0)
	forward := func(day time.Time) {
		if e.forward {
			list = append(list, map[string]string{"date": day.Format(form), "text": "Перенос сальдо", "balance": e.number(balance)})
		}
	}
	forward(e.days[0])
	for i, amount := range e.amounts {
		balance += amount
		in += max(amount, 0)
		out += max(-amount, 0)
		row := e.cellsOf(amount)
		row["date"] = e.days[i].Format(form)
		row["text"] = fmt.Sprint("payer/city ", i)
		row["balance"] = e.number(balance)
		row["row"] = strconv.Itoa(i + 1)
		row["code"] = fmt.Sprint("TX", e.IntN(1e6))
		row["number"] = strconv.Itoa(1e8 + e.IntN(1e8))
		row["status"] = "Successful"
		levy := max(amount, -amount) / 20
		row["levy"] = e.number(levy)
		row["gross"] = e.number(amount + levy)
		list = append(list, row)
		if i == 0 && e.failed != "" {
			row = e.cellsOf(amount)
			row["date"], row["text"], row["status"] = e.days[i].Format(form), "payer/town 1", e.failed
			list = append(list, row)
		}
	}
	forward(e.days[len(e.days)-1])
	if e.newestFirst {
		slices.Reverse(list)
	}
	if e.totals {
		list = append(list, map[string]string{"date": "Σύνολο", "amount": e.number(in - out), "in": e.number(in), "out": e.number(out)})
	}
	return list
}

var knownTitles = map[string]string{
	"date": "Date", "text": "Description", "amount": "Amount", "in": "Credit", "out": "Debit", "sign": "Type", "balance": "Balance",
	"row": "No.", "code": "Receipt", "number": "Document", "empty": "Extra", "status": "Result", "levy": "Levy", "gross": "Billed",
}

func (e *export) file(t *rapid.T) string {
	titles := make([]string, len(e.roles))
	letters := []rune(oneOf(e.Rand, "бвгджзклмнпрстфх", "βγδζθκλμξπφχψωαε", "日期摘要支出收入余额金账户号码名", "ابتثجحخدذرزسشصضط"))
	sheet := table.Sheet{Rows: [][]string{titles}}
	for i, role := range e.roles {
		if titles[i] = knownTitles[role]; e.titles != "known" {
			titles[i] = string(letters[i : i+3])
		}
		if role == "sign" && e.titles == "known" && e.way == byUnknownWord {
			titles[i] = e.words.title
		}
		if slices.Contains([]string{"amount", "in", "out", "balance", "levy", "gross"}, role) {
			sheet.Numbers = append(sheet.Numbers, titles[i])
		}
	}
	for _, row := range e.rows() {
		var cells []string
		for _, role := range e.roles {
			cells = append(cells, row[role])
		}
		sheet.Rows = append(sheet.Rows, cells)
	}
	if !e.workbook {
		return e.text(sheet.Rows)
	}
	var file strings.Builder
	if err := sheet.Write(&file, "statement.xlsx"); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func (e *export) text(rows [][]string) string {
	if e.titles == "none" {
		rows = rows[1:]
	}
	separator := oneOf(e.Rand, ",", ";", "\t")
	var text strings.Builder
	for _, cells := range rows {
		text.WriteString(`"` + strings.Join(cells, `"`+separator+`"`) + "\"\n")
	}
	if !e.arabic {
		return text.String()
	}
	return strings.Map(func(c rune) rune {
		if c >= '0' && c <= '9' {
			return c - '0' + '٠'
		}
		return c
	}, text.String())
}

// flags returns all that a person who knows the bank could say.
func (e *export) flags() []doubt.Flag {
	var a doubt.Answer
	for i, role := range e.roles {
		if slices.Contains([]string{"row", "code", "number", "empty", "levy", "gross"}, role) {
			role = "ignore"
		}
		a = a.And(role+"-column", strconv.Itoa(i+1))
	}
	switch e.way {
	case byUnknownWord:
		a = a.And("in-word", first(e.words.in, emptyWord)).And("out-word", e.words.out)
	case byBalanceAlone:
		a = a.And("sign-column", strconv.Itoa(1+slices.Index(e.roles, "balance")))
		oldest := cameIn
		if e.amounts[0] < 0 {
			oldest = wentOut
		}
		a = a.And("oldest-row", oldest)
	}
	order := oldestFirst
	if e.newestFirst {
		order = newestFirst
	}
	return slices.Concat(a.And("row-order", order).Flags, markAnswer(&reading{mark: e.mark[0]}).Flags)
}

// isTruth reports whether a statement has the movements of the export, and can be recorded.
func (e *export) isTruth(s Statement) bool {
	var got, want []string
	for _, m := range s.Movements {
		got = append(got, fmt.Sprint(m.Date.Unix(), m.Amount))
	}
	for i, amount := range e.amounts {
		want = append(want, fmt.Sprint(e.days[i].Unix(), amount))
	}
	slices.Sort(got)
	slices.Sort(want)
	return s.Check() == nil && slices.Equal(got, want)
}

// leadsToTruth reports whether some answers to the questions of a file give its movements.
func (e *export) leadsToTruth(file string, given []doubt.Flag, depth int) bool {
	s, err := readWith(file, Options{Money: e.money}, given)
	q, asks := errors.AsType[*doubt.Question](err)
	if !asks || depth == 0 {
		return err == nil && e.isTruth(s)
	}
	return slices.ContainsFunc(q.Answers, func(a doubt.Answer) bool { return e.leadsToTruth(file, slices.Concat(given, a.Flags), depth-1) })
}

// provesItself reports whether known titles, or balances over several days, leave one reading. The decimal mark must not be in doubt.
func (e *export) provesItself() bool {
	showsMark := e.workbook && e.way != bySuffix || e.money.Decimals == 0 || e.money.Decimals == 2 && !e.trimmed
	byTitles := e.titles == "known" && e.way < byUnknownWord && !e.has("levy")
	const enough = 6 // rows, against chance among small amounts
	byBalances := e.has("balance") && len(e.amounts) >= enough && !e.days[0].Equal(e.days[len(e.days)-1])
	hasSigns := e.way == bySuffix || e.way == bySign && slices.Min(e.amounts) < 0
	return showsMark && (byTitles || byBalances && (e.forward || hasSigns))
}

// A table gives its movements or a question, never another sum.
func TestRandomLayouts(t *testing.T) {
	property.CheckCostly(t, 15, func(t *rapid.T) {
		const exports = 5
		seed := rapid.Uint64().Draw(t, "seed")
		for i := range uint64(exports) {
			checkExport(t, newExport(seed*exports+i))
		}
	})
}

func checkExport(t *rapid.T, e *export) {
	file := e.file(t)
	shown := file
	if e.workbook {
		shown = fmt.Sprintf("%+v", *e)
	}
	s, err := readText(file, Options{Money: e.money})
	asks := errors.As(err, new(*doubt.Question))
	switch {
	case !asks && (err != nil || !e.isTruth(s)):
		t.Fatalf("%v is read as %s: %v\n%s", e.amounts, inShort(s), err, shown)
	case asks && e.provesItself():
		t.Fatalf("a needless question: %v\n%s", err, shown)
	case asks && !e.leadsToTruth(file, nil, 4):
		t.Fatalf("no answer gives %v: %v\n%s", e.amounts, err, shown)
	}
	if s, err = readWith(file, Options{Money: e.money}, e.flags()); err != nil || !e.isTruth(s) {
		t.Fatalf("with %s, %v is read as %s: %v\n%s", doubt.Typed(e.flags()), e.amounts, inShort(s), err, shown)
	}
}
