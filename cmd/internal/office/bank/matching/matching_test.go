package matching

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

func december(n int) time.Time { return time.Date(2026, 12, n, 0, 0, 0, 0, time.UTC) }

type movement = bankstatement.Movement

// on returns a movement of whole euros. Each detail is a text, or begins with a key such as "ref=".
func on(day int, amount int64, details ...string) movement {
	m := movement{Date: december(day), Amount: big.NewInt(100 * amount)}
	for _, detail := range details {
		switch key, value, _ := strings.Cut(detail, "="); key {
		case "ref":
			m.References = append(m.References, value)
		case "order":
			m.Order = value
		case "file":
			m.File, m.Batch = value, true
		case "back":
			m.Reversal, m.Returned = true, value
		case "sent":
			m.Sent, _ = new(big.Int).SetString(value+"00", 10)
		case "iban":
			m.IBAN = value
		case "party":
			m.Party = value
		case "copies":
			m.Copies = 1
		case "plain":
			m.Plain = true
		case "unsigned":
			m.Unsigned = true
		case "marks":
			m.Marks = strings.Fields(value)
		case "layout":
			m.Layout = value
		case "hold":
			m.Hold = &bankstatement.Hold{Meaning: value, BeforeDebit: value != "BLCK"}
			m.Problem = value
		case "problem":
			m.Problem = value
		default:
			m.Text = detail
		}
	}
	m.Texts = append([]string{m.Text, m.Order, m.File}, m.References...)
	return m
}

// partsOf makes movements the parts of an entry.
func partsOf(entry string, parts ...movement) []movement {
	sum := &bankstatement.Sum{References: []string{entry}, Amount: bankstatement.Statement{Movements: parts}.Total()}
	for i := range parts {
		parts[i].Sum, parts[i].References = sum, append(parts[i].References, fmt.Sprintf("%s/%d", entry, i+1))
	}
	return parts
}

// deposit and payout return records of the 24th.
func deposit(reference, account string, amount int64) *Record {
	return &Record{Reference: reference, Account: account, Party: account, Amount: big.NewInt(100 * amount), State: Deposited, At: december(24), Receipt: "9"}
}

func payout(reference, state string, amount int64) *Record {
	return &Record{Reference: reference, Account: "provider/sun", Party: "Sun", Amount: big.NewInt(-100 * amount), State: state, At: december(24), Withdrawal: "a48b"}
}

func with(r *Record, change func(*Record)) *Record {
	change(r)
	return r
}

func ledgerOf(records []*Record) Ledger {
	accounts := []string{"payer/city", "payer/town", "provider/sun-coop", "provider/sun-coop.north", "provider/sun_east", "provider/sun"}
	return withClaims(Ledger{Money: euros, Now: december(26), Records: records, Accounts: accounts})
}

func statementOf(list []movement) (s bankstatement.Statement) {
	for _, m := range list {
		if m.Amount.Sign() == 0 {
			s.Rejections = append(s.Rejections, m)
		} else {
			s.Movements = append(s.Movements, m)
		}
	}
	return s
}

func (r *Result) String() string {
	text := map[Outcome]string{Now: "now", Before: "before", Foreign: "foreign", Open: "open"}[r.Outcome] + ":"
	if r.Deposit != nil {
		return fmt.Sprintf("%s %s %q", text, r.Deposit.Account, r.Deposit.Reference)
	}
	for _, c := range r.Changes {
		text += fmt.Sprintf(" %s is %s;", c.Payout.Reference, c.State)
	}
	return text + " " + r.Reason + " -> " + r.Next
}

// record does what the commands do with the results.
func record(l *Ledger, results []*Result) {
	for _, r := range results {
		if r.Outcome != Now {
			continue
		}
		if d := r.Deposit; d != nil {
			d.At, l.Records = l.Now, append(l.Records, d)
		}
		for _, c := range r.Changes {
			c.Payout.State, c.Payout.At = c.State.String(), l.Now
		}
	}
}

// A comparison has, for each movement, its outcome and a part of what follows.
type comparison struct {
	records   []*Record
	movements []movement
	want      []string
}

// check also reads each file a second time: what was recorded is known then, and nothing else has changed.
func check(t *testing.T, tests map[string]comparison) {
	t.Helper()
	for name, test := range tests {
		l := ledgerOf(test.records)
		results := Match(statementOf(test.movements), l)
		for i, r := range results {
			outcome, rest, _ := strings.Cut(test.want[i], ":")
			if !strings.HasPrefix(r.String(), outcome+":") || !strings.Contains(r.String(), strings.TrimSpace(rest)) || r.Outcome != Now && (r.Deposit != nil || r.Changes != nil) {
				t.Errorf("%s, movement %d: %v\nwant %s", name, i+1, r, test.want[i])
			}
		}
		record(&l, results)
		for i, r := range Match(statementOf(test.movements), l) {
			if first := results[i].Outcome; r.Outcome != first && first != Now || first == Now && r.Outcome != Before {
				t.Errorf("%s, movement %d the second time: %v", name, i+1, r)
			}
		}
	}
}

type (
	records = []*Record
	moves   = []movement
	wants   = []string
)

func TestAccounts(t *testing.T) {
	tests := map[string]comparison{}
	for text, want := range map[string]string{
		"payer/city December":                      `now: payer/city "$(id)"`,
		"Strom provider/sun-coop.north.":           "now: provider/sun-coop.north",
		"PAYER/TOWN":                               "now: payer/town",
		"payer/city, Brückenweg refund":            "now: payer/city",
		"provider/sun coop":                        "open: can mean provider/sun or provider/sun-coop",
		"provider/sun east 12":                     "open: can mean provider/sun or provider/sun_east",
		"payer/cit":                                `open: "payer/cit", which does not exist`,
		"payer/city.north":                         `open: "payer/city.north", which does not exist`,
		"payer/city payer/town":                    "open: names payer/city and payer/town",
		"ОПЛАТАPAYER/CITYЗА ДЕКАБРЬ":               "now: payer/city",
		"دفعة\u200fpayer/\u200ecity\u200eDecember": "now: payer/city",
		"دفعةpayer/city٥٠٠":                        "now: payer/city",
		"付款ＰＡＹＥＲ／ＴＯＷＮ十二月":                          "now: payer/town",
		"付款payer/city１２月":                          "now: payer/city",
		"PAYER/CİTY":                               "now: payer/city",
		"payer/ci\u200bty":                         "now: payer/city",
		"payer/cityé":                              `open: "payer/cityé...", which does not exist`,
		"payer/city\u0301":                         "open: which does not exist",
		"provider/sun\u200e-coop":                  "now: provider/sun-coop",
		"provider/sun－ｃｏｏｐ":                        "now: provider/sun-coop",
		"PROVIDER/SUN-СООР":                        "open: can mean provider/sun or provider/sun-coop",
		"ｐａｙｅｒ／ｔｏｗｎ payer/city":                    "open: names payer/town and payer/city",
		"xpayer/city":                              "open: names no account such as payer/city -> tallyvault deposit --account ACCOUNT --amount 1.00 --reference '$(id)'",
		"TV-20261223-221530-3F9A-0001 payer/city":  "open: came back",
	} {
		tests[text] = comparison{nil, moves{on(23, 1, text, "ref=$(id)")}, wants{want}}
	}
	check(t, tests)
}

func TestDeposits(t *testing.T) {
	const city, town = "payer/city", "payer/town"
	old := func(r *Record) { r.At = december(2) }
	waits := func(r *Record) { r.Waits = "9f3a" }
	sum := on(23, 30, "ref=E1", "file=")
	check(t, map[string]comparison{
		"the transaction's reference": {nil, moves{on(23, 5, city, "ref=T1", "ref=E1")}, wants{`now: "T1"`}},
		"that of its entry":           {records{deposit("e1", city, 5)}, moves{on(23, 5, "December", "ref=T1", "ref=E1")}, wants{"before: for payer/city"}},
		"that of its place":           {records{deposit("E1/2", city, 20)}, partsOf("E1", on(23, 10, city, "ref=T1"), on(23, 20, city, "ref=T2")), wants{`now: "T1"`, "before:"}},
		"parts in another order":      {records{deposit("E1/1", city, 10), deposit("E1/2", town, 20)}, partsOf("E1", on(23, 20, town), on(23, 10, city)), wants{"before:", "before:"}},
		"a sum after its parts":       {records{deposit("E1/1", city, 10), deposit("E1/2", town, 20)}, moves{sum}, wants{"before: as its 2 parts"}},
		"after parts of their own":    {records{deposit("T1", city, 10), deposit("T2", town, 20)}, moves{sum}, wants{"open: perhaps its parts are recorded"}},
		"after one of its parts":      {records{deposit("E1/1", city, 10)}, moves{sum}, wants{"open: its reference \"E1/1\" was recorded with another amount or account, 10.00 EUR for payer/city: if that is wrong, see \"Correct a deposit\" in runbooks/accounting.md -> download"}},
		"parts after their sum":       {records{deposit("E1", city, 30)}, partsOf("E1", on(23, 10, city), on(23, 20, city)), wants{"before:", "before:"}},
		"a row after its parts":       {records{deposit("T1", city, 10), deposit("T2", city, 20)}, moves{on(23, 30, city, "ref=E1", "plain")}, wants{"open: perhaps its parts are recorded"}},
		"parts after a typed sum":     {records{deposit("bank 19", city, 30)}, partsOf("E1", on(23, 10, city), on(23, 20, town)), wants{"open: as a part of its sum", "open: as a part of its sum"}},
		"typed before a charge":       {records{deposit("bank 19", city, 2000)}, moves{on(23, 1985, city, "ref=E1", "sent=2000")}, wants{"open: before a charge"}},
		"a value date":                {records{deposit("2026-12-18 5.00 payer/city", city, 5)}, moves{on(22, 5, city, "ref=B1")}, wants{"open: perhaps it is recorded"}},
		"a reference two days later":  {records{deposit("STO", city, 5)}, moves{on(26, 5, city, "ref=STO")}, wants{"open: the bank may use it again"}},
		"next summer":                 {nil, moves{on(200, 5, city, "ref=B1")}, wants{"open: in the future"}},
		"the treasury's, by its day":  {records{deposit("2026-12-23 5.00 treasury", "treasury", 5)}, moves{on(23, 5, "gift")}, wants{"before:"}},
		"one payer's parts":           {records{deposit("bank 19", city, 10)}, partsOf("E1", on(23, 10, city), on(23, 20, city)), wants{"open: perhaps", "open: same reference or sum"}},
		"a row after two others":      {records{deposit("2026-12-22 10.00 payer/city", city, 10), deposit("2026-12-22 20.00 payer/city", city, 20)}, moves{on(23, 30, city, "plain")}, wants{"now:"}},
		"a sum alone":                 {nil, moves{on(23, 30, city, "ref=E1", "file=")}, wants{"open: download the notification"}},
		"the amount before a charge":  {records{deposit("E1", city, 1000)}, moves{on(23, 985, city, "ref=E1")}, wants{"open: another amount or account, 1,000.00 EUR"}},
		"that was corrected":          {records{deposit("E1", city, 1000), payout("return of E1", "paid", 1000)}, moves{on(23, 985, city, "ref=E1")}, wants{`now: "E1 2026-12-23"`}},
		"a reference of another":      {records{deposit("1", town, 5)}, moves{on(23, 5, city, "ref=1")}, wants{"open: if it is other money: tallyvault deposit --account payer/city --amount 5.00 --reference '1 2026-12-23'"}},
		"which was decided":           {records{deposit("1", town, 5), deposit("1 2026-12-23", city, 5)}, moves{on(23, 5, city, "ref=1")}, wants{"before:"}},
		"a standing order":            {records{with(deposit("STO", city, 5), old)}, moves{on(23, 5, city, "ref=STO")}, wants{"open: before the bank booked this"}},
		"with its first payment":      {records{with(deposit("STO", city, 5), old)}, moves{on(1, 5, city, "ref=STO"), on(23, 5, city, "ref=STO")}, wants{"before:", `now: "STO 2026-12-23"`}},
		"and a spare deposit":         {records{deposit("STO", city, 5), deposit("2026-12-01 5.00 payer/city", city, 5)}, moves{on(1, 5, city, "ref=STO"), on(23, 5, city, "ref=STO")}, wants{"before:", "open: perhaps"}},
		"in another format":           {records{deposit("STO", city, 5), deposit("2026-12-01 5.00 payer/city", city, 5)}, moves{on(1, 5, city, "ref=STO"), on(23, 5, city)}, wants{"before:", "open: perhaps"}},
		"one reference three times":   {nil, moves{on(1, 5, city, "ref=STO"), on(23, 5, city, "ref=STO"), on(23, 5, city, "ref=STO")}, wants{`now: "STO"`, `now: "STO 2026-12-23"`, `now: "STO 2026-12-23 #2"`}},
		"a day to come":               {nil, moves{on(31, 5, city, "ref=B1")}, wants{`now: "B1 2026-12-31"`}},
		"no reference":                {nil, moves{on(23, 5, city), on(23, 5, city)}, wants{`now: "2026-12-23 5.00 payer/city"`, `now: "2026-12-23 5.00 payer/city #2"`}},
		"one in another alphabet":     {nil, moves{on(23, 5, city, "ref=№1")}, wants{`now: "%E2%84%961"`}},
		"that an older release read":  {records{deposit("2026-12-23 5.00 payer/city", city, 5)}, moves{on(23, 5, city, "ref=№1")}, wants{"before:"}},
		"that a text has":             {records{deposit("%D1%81%D1%87%D1%91%D1%82 7", city, 5)}, moves{on(23, 5, "СЧЁТ 7")}, wants{"before:"}},
		"none, a week later":          {records{deposit("2026-12-16 5.00 payer/city", city, 5)}, moves{on(23, 5, city)}, wants{"now:"}},
		"one in another format":       {records{deposit("2026-12-22 5.00 payer/city", city, 5)}, moves{on(23, 5, city, "ref=B1")}, wants{"open: perhaps it is recorded"}},
		"day and month swapped":       {records{deposit("2026-03-12 5.00 payer/city", city, 5)}, moves{on(3, 5, city)}, wants{"open: perhaps it is recorded"}},
		"typed by hand":               {records{deposit("bank 19", city, 5)}, moves{on(22, 5, city, "ref=B1"), on(23, 5, city, "ref=B2"), on(23, 5, town, "ref=B3")}, wants{`open: "bank 19"`, `open: "bank 19"`, "now:"}},
		"for the treasury":            {records{deposit("bank 19", "treasury", 5)}, moves{on(23, 5, "contribution", "ref=B1")}, wants{`open: for treasury, with the reference "bank 19"`}},
		"with the payer's text":       {records{deposit("RE-77", city, 5), deposit("RE-78", city, 5)}, moves{on(23, 5, "payer/city RE-77"), on(23, 5, "payer/city RE-78", "ref=B1")}, wants{"before:", `open: its text has the reference "RE-78"`}},
		"and the amount before a fee": {records{deposit("RE-77", city, 100)}, moves{on(23, 98, "payer/city RE-77", "ref=B1")}, wants{`open: another amount for "RE-77"`}},
		"the same amount long before": {records{with(deposit("bank 1", city, 5), old)}, moves{on(23, 5, city, "ref=B1")}, wants{"now:"}},
		"waiting":                     {records{with(deposit("B1", city, 5), waits)}, moves{on(23, 5, city, "ref=B1")}, wants{"before: tallyvault command approve 9f3a"}},
		"waiting for somebody else":   {records{with(deposit("B1", town, 5), waits)}, moves{on(23, 5, city, "ref=B1")}, wants{"open: tallyvault command decline 9f3a"}},
		"a fee":                       {nil, moves{on(23, -5, "account fee")}, wants{"foreign: no payout has its reference"}},
	})
}

func TestReversals(t *testing.T) {
	const city, town = "payer/city", "payer/town"
	first, back, again := on(22, 5, city, "ref=E1"), on(23, -5, city, "ref=E2", "back"), on(23, 5, city, "ref=E3")
	bare := on(23, -5, "ref=E2", "back")
	check(t, map[string]comparison{
		"taken back":             {nil, moves{first, back}, wants{"foreign: took it back on 2026-12-23", "foreign:"}},
		"and booked again":       {nil, moves{first, back, again}, wants{"foreign:", "foreign:", `now: "E3"`}},
		"with one reference":     {nil, moves{first, on(22, -5, city, "ref=E1", "back"), on(23, 5, city, "ref=E1")}, wants{"foreign:", "foreign:", `now: "E1"`}},
		"with none":              {nil, moves{on(23, 5, city), on(23, -5, "Storno payer/city"), on(23, 5, city)}, wants{"foreign:", "foreign:", "now:"}},
		"of another payer":       {nil, moves{first, on(22, 5, town, "ref=X"), back}, wants{"foreign:", "now: payer/town", "foreign:"}},
		"without details":        {nil, moves{first, bare}, wants{"foreign:", "foreign:"}},
		"of one of two":          {nil, moves{first, on(22, 5, town, "ref=X"), bare}, wants{"open: may belong to the reversal", "open:", "open: does not say which"}},
		"in part":                {nil, moves{first, on(23, -2, city, "back")}, wants{"open: may belong to the reversal", "open:"}},
		"of a sum":               {nil, append(partsOf("E1", on(22, 2, city), on(22, 3, town)), bare), wants{"open:", "open:", "open:"}},
		"of a deposit":           {records{deposit("E1", city, 5)}, moves{back}, wants{`open: took back the deposit "E1" of payer/city -> tallyvault deposit reverse E1 --post`}},
		"in the same file":       {records{deposit("E1", city, 5)}, moves{first, back, again}, wants{"before:", `open: took back the deposit "E1"`, "open:"}},
		"that was typed":         {records{deposit("bank 19", city, 5)}, moves{first, back}, wants{`open: "bank 19"`, `open: took back the deposit "bank 19"`}},
		"that waits":             {records{with(deposit("E1", city, 5), func(r *Record) { r.Waits = "9f3a" })}, moves{back}, wants{"open: tallyvault command decline 9f3a"}},
		"that is corrected":      {records{deposit("E1", city, 5), payout("return of E1", "paid", 5)}, moves{first, back, again}, wants{"before:", "before: corrected", "now:"}},
		"on the next day":        {records{deposit("E1", city, 5), payout("return of E1", "paid", 5)}, moves{back}, wants{"before: corrected"}},
		"corrected in part":      {records{deposit("bank 18", city, 5), payout("return of bank 18", "paid", 4)}, moves{on(23, -4, "BANK 18 returned")}, wants{"before: corrected"}},
		"by its reference alone": {nil, moves{on(22, 5, city, "ref=T12345"), on(23, -5, "see above", "ref=T12345")}, wants{"foreign:", "foreign:"}},
		"in other words":         {nil, moves{first, on(23, -5, "Korrektur")}, wants{"open:", "open:"}},
		"with a fee":             {nil, moves{first, on(23, -6, "Chargeback payer/city")}, wants{"open: may belong to the reversal", "open:"}},
		"of one of two copies":   {nil, moves{on(22, 5, city, "ref=E1", "copies"), back}, wants{"open: booked it again", "open:"}},
		"half corrected":         {records{deposit("E1", city, 5), payout("return of E1", "paid", 3), payout("return of E1, part 2", "sent", 2)}, moves{back}, wants{"open: of which 3.00 EUR are corrected -> tallyvault treasury record-payout a48b --reference 'return of E1, part 2' --result paid"}},
		"corrected in two parts": {records{deposit("E1", city, 5), payout("return of E1", "paid", 3), payout("return of E1, part 2", "paid", 2)}, moves{back}, wants{"before:"}},
		"of one like a part":     {records{deposit("T1", city, 5), deposit("T2", city, 7)}, moves{back, on(24, 12, city, "ref=E9", "plain")}, wants{"open:", "open: perhaps its parts"}},
		"perhaps of a part":      {nil, append(partsOf("E1", on(22, 5, "payer/city one"), on(22, 7, "payer/city two")), back), wants{"open:", "open:", "open: does not say which"}},
		"of nothing known":       {nil, moves{back}, wants{"open: neither in this file nor in the books"}},
		"before its credit":      {nil, moves{back, again}, wants{"open:", "open:"}},
		"of a fee":               {nil, moves{on(22, -5, "fee"), on(23, 5, "back")}, wants{"foreign:", "foreign: takes back the debit"}},
		"of an unknown payout":   {nil, moves{on(23, 5, city, "back=AC04")}, wants{"open: a transfer came back (AC04), and the bank does not say which one"}},
		"another amount":         {nil, moves{first, on(23, -4, "rent")}, wants{"now:", "foreign:"}},
	})
}

func TestPayouts(t *testing.T) {
	const file = "TV-20261223-221530-3F9A"
	const one, two = file + "-0001", file + "-0002"
	in := func(state string) records { return records{payout(one, state, 40)} }
	both := func() records { return records{payout(one, "sent", 40), payout(two, "sent", 60)} }
	out, returned, reversal := on(24, -40, "order="+one, "ref=E1"), on(25, 40, "order="+one, "back=AC04"), on(24, 40, "order="+one, "back")
	rejected := on(0, 0, "order="+one, "back=AC01")
	check(t, map[string]comparison{
		"paid":                         {in("sent"), moves{out}, wants{"now: " + one + " is paid;"}},
		"in a text":                    {records{payout("TV2612233F9A-0001", "sent", 40), payout("TV2612233F9A-0002", "sent", 40)}, moves{on(24, -40, "ACH tv2612233f9a0002 Acme")}, wants{"now: TV2612233F9A-0002 is paid;"}},
		"came back":                    {in("sent"), moves{out, returned}, wants{"now:", "now: is failed; the payout came back (AC04)"}},
		"listed the other way":         {in("sent"), moves{on(24, 40, "order="+one, "back=AC04"), out}, wants{"now: is failed;", "now:"}},
		"booked again":                 {in("sent"), moves{out, reversal, out}, wants{"foreign:", "foreign:", "now: is paid;"}},
		"again on the next day":        {in("sent"), moves{reversal, on(25, -40, "order="+one)}, wants{"foreign:", "now: is paid;"}},
		"perhaps booked again":         {in("sent"), moves{reversal, out}, wants{"open:", "open:"}},
		"debited twice":                {in("sent"), moves{out, out}, wants{"open: needs a decision first", "open: twice"}},
		"another amount":               {in("sent"), moves{on(24, -42, "order="+one)}, wants{"open: as a fee: tallyvault treasury record-payout a48b --reference " + one + " --result paid"}},
		"back, less a fee":             {in("sent"), moves{out, on(25, 38, "order="+one, "back=AC04")}, wants{"open:", "open: another amount"}},
		"paid with a fee":              {in("paid"), moves{on(24, -42, "order="+one)}, wants{"before: the other -2.00 EUR are a fee"}},
		"failed with a fee":            {in("failed"), moves{out, on(25, 38, "order="+one, "back=AC04")}, wants{"before:", "before: the other -2.00 EUR are a fee"}},
		"less a fee, no reference":     {in("sent"), moves{out, on(25, 38, "fund: payout of sun")}, wants{"open:", "open: perhaps it is the payout"}},
		"a file without signs":         {in("sent"), moves{on(24, 40, one+" fund: payout of sun", "unsigned")}, wants{"open: does not show whether money came in"}},
		"back by the bank's reference": {in("sent"), moves{out, on(24, 40, "see above", "ref=E1")}, wants{"open:", "open:"}},
		"one of two copies back":       {in("sent"), moves{on(24, -40, "order="+one, "copies"), reversal}, wants{"open: booked it again", "open:"}},
		"a sum without its name":       {both(), moves{on(24, -100, "collective")}, wants{"open: the sum of the payouts of " + file}},
		"a result that waits":          {records{with(in("sent")[0], func(r *Record) { r.Proposals = []Proposal{{"9f3a", "paid"}} })}, moves{out}, wants{"before: approve 9f3a"}},
		"another one":                  {records{with(in("sent")[0], func(r *Record) { r.Proposals = []Proposal{{"9f3a", "failed"}} })}, moves{out}, wants{"open: decline 9f3a"}},
		"back without a mark":          {in("sent"), moves{out, on(25, 40, "order="+one)}, wants{"now:", "now: is failed;"}},
		"back without reference":       {in("sent"), moves{out, on(25, 40, "back=AC04")}, wants{"open:", "open: perhaps it is the payout"}},
		"out without reference":        {in("sent"), moves{on(24, -40, "Sun")}, wants{"open: --result paid"}},
		"a sum":                        {both(), moves{on(24, -100, "file="+file)}, wants{"now: " + one + " is paid; " + two + " is paid;"}},
		"a sum and a return":           {both(), moves{on(24, -100, "file="+file), returned}, wants{"now: " + two + " is paid;", "now: " + one + " is failed;"}},
		"a sum and a rejection":        {both(), moves{on(24, -60, "file="+file), rejected}, wants{"now: " + two + " is paid;", "now: " + one + " is failed;"}},
		"a rejected file":              {both(), moves{on(0, 0, "file="+file, "back=AM04")}, wants{"now: " + one + " is failed; " + two + " is failed;"}},
		"a file that came twice":       {both(), moves{on(0, 0, "file="+file, "back=DU01", "problem=it may have paid the first one")}, wants{"open: may have paid"}},
		"rejected and debited":         {in("sent"), moves{out, rejected}, wants{"open:", "open: has debited it too"}},
		"rejected after all":           {in("paid"), moves{rejected}, wants{"open: recorded as paid"}},
		"paid long before":             {in("paid"), moves{on(28, -40, "order="+one)}, wants{"open: paid twice"}},
		"back after it was paid":       {in("paid"), moves{out, returned}, wants{"before:", "open: --account provider/sun --amount 40.00 --reference 'return of " + one + "'"}},
		"and deposited":                {append(in("paid"), deposit("return of "+one, "provider/sun", 40)), moves{out, returned}, wants{"before:", "before:"}},
		"back less a charge":           {in("paid"), moves{out, on(25, 37, "RETURN "+one)}, wants{"before:", "open: 3.00 EUR less than was paid -> tallyvault deposit --account provider/sun --amount 37.00 --reference 'return of " + one + "'"}},
		"and that deposited":           {append(in("paid"), deposit("return of "+one, "provider/sun", 37)), moves{out, on(25, 37, "RETURN "+one)}, wants{"before:", "before:"}},
		"recorded as failed":           {in("failed"), moves{out}, wants{"open: it must come back"}},
		"paid again":                   {records{with(payout(one, "failed", 40), func(r *Record) { r.Repeated = "wire 9" })}, moves{out}, wants{"before: paid again with the reference wire 9"}},
		"owed":                         {in("owed"), moves{out}, wants{"before: provider/sun owes it"}},
		"lost in a recovery":           {in("unknown"), moves{returned, on(25, -40, "order=TV-20261225-080000-AAAA-0001")}, wants{"open: may have repeated it", "open: no record of it"}},
		"a reference that begins":      {records{payout("wire 7", "paid", 9)}, moves{on(24, -8, "wire 70")}, wants{"foreign:"}},
	})
}

func TestReferencesInTexts(t *testing.T) {
	x := new(matcher).indexOf(records{deposit("bank 21", "", 1), deposit("bank 22", "", 1), deposit("bank 23", "", 1), deposit("2", "", 1), deposit("x", "", 1)})
	found, _ := x.find([]string{"bank21 bank-22 ba nk23 boxes 2026, bank 211"})
	if len(found) != 3 || found[0].Reference != "bank 21" || found[2].Reference != "bank 23" {
		t.Errorf("found %d: %+v", len(found), found)
	}
}

// BenchmarkStatement reads and matches a file with 20,000 entries, of which none or all are recorded. A tenth are debits.
func BenchmarkStatement(b *testing.B) {
	for _, amounts := range []int64{1, 20_000} {
		var list []entry
		for i := range int64(20_000) {
			p := payment{amount: 100 + i%amounts, text: fmt.Sprint("payer/city invoice ", i)}
			if i%10 == 9 {
				p.amount, p.text = -p.amount, fmt.Sprint("rent ", i)
			}
			list = append(list, entry{day: 1 + int(i/1000), reference: fmt.Sprintf("BK%08d", i), parts: []payment{p}})
		}
		file, l := []byte(camt(list, 1, 20, "053", true)), ledgerOf(nil)
		for _, name := range []string{"new", "recorded"} {
			var results []*Result
			b.Run(fmt.Sprintf("%d amounts/%s", amounts, name), func(b *testing.B) {
				for b.Loop() {
					s, err := bankstatement.Parse(file, bankstatement.Options{Money: euros})
					if results = Match(s, l); err != nil || len(results) != len(list) {
						b.Fatal(len(results), err)
					}
				}
			})
			record(&l, results)
		}
	}
}
