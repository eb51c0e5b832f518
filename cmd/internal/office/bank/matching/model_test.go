package matching

import (
	"archive/zip"
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

var (
	banks     = flag.Uint64("banks", testrun.Size[uint64](15, 400), "simulate so many banks")
	firstBank = flag.Uint64("seed", 0, "begin with this one")
)

// A payment is a transaction of the model, in cents.
type payment struct {
	amount, sent           int64 // booked, and before a charge
	currency               string
	reference, order, text string
	account                string // whose money it is
	iban                   string // of the recipient of a debit, or ""
}

// An entry is what changes the balance.
type entry struct {
	day       int
	reference string
	reversal  bool
	parts     []payment
}

func (e entry) sum() (cents int64) {
	for _, p := range e.parts {
		cents += p.amount
	}
	return cents
}

// A bank is the history of an account, with the truth about it.
type bank struct {
	*rand.Rand
	entries []entry
	payouts []*Record
	arrived map[*Record]bool
	late    bool // it takes bookings back on later days
	count   int
}

const days = 12

func newBank(seed uint64) *bank {
	b := &bank{Rand: rand.New(rand.NewPCG(seed, 0)), arrived: map[*Record]bool{}, late: seed%2 == 1}
	for day := 1; day <= days; day++ {
		for range b.IntN(4) {
			b.book(day)
		}
	}
	slices.SortStableFunc(b.entries, func(x, y entry) int { return x.day - y.day })
	return b
}

func (b *bank) reference(kind string) string {
	b.count++
	return fmt.Sprintf("%s%04d", kind, b.count)
}

// transferReference returns the reference of the next transfer, on any way to pay.
func (b *bank) transferReference() string {
	n := len(b.payouts)
	return []string{
		payouts.Reference("TV-20261201-080000-3F9A", n), payouts.Reference("TV2612013F9A", n), ofClaim("sun", n+1), fmt.Sprintf("sun for November, part %02d", n),
	}[b.IntN(4)]
}

// payment draws from few amounts and payers, so that equal ones are frequent.
func (b *bank) payment() payment {
	p := payment{amount: 1000 * (1 + b.Int64N(4)), account: []string{"payer/city", "payer/town"}[b.IntN(2)], currency: "EUR"}
	if p.text, p.sent = p.account+" "+b.reference("invoice "), p.amount; b.IntN(2) == 0 {
		p.reference = b.reference("T")
	}
	return p
}

func (b *bank) add(day int, reversal bool, parts ...payment) {
	b.entries = append(b.entries, entry{day, b.reference("E"), reversal, parts})
}

func (b *bank) book(day int) {
	p, later := b.payment(), day
	if b.late {
		later = min(days, day+b.IntN(3))
	}
	opposite := func(p payment) payment {
		p.amount, p.reference = -p.amount, ""
		return p
	}
	switch kind := b.IntN(12); kind {
	case 0:
		p.amount -= 150 // a charge
		b.add(day, false, p)
	case 1:
		p.sent, p.currency = p.amount+77, "USD"
		b.add(day, false, p)
	case 2:
		b.add(day, false, p, b.payment(), b.payment())
	case 3, 4:
		b.add(day, false, p)
		if b.add(later, true, opposite(p)); kind == 4 {
			b.add(later, false, opposite(opposite(p)))
		}
	case 5:
		p.reference = ""
		b.entries = append(b.entries, entry{day, "STANDING", false, []payment{p}})
	case 6:
		b.add(day, false, payment{amount: -490, sent: 490, currency: "EUR", text: "account fee"})
	case 7, 8, 9:
		out := payout(b.transferReference(), "sent", p.amount/100)
		p = payment{amount: -p.amount, sent: p.amount, currency: "EUR", order: out.Reference}
		b.payouts, b.arrived[out] = append(b.payouts, out), kind != 8
		if b.add(day, false, p); kind > 7 {
			b.add(later, true, opposite(p))
		}
		if kind == 9 {
			b.add(later, false, p)
		}
	default:
		b.add(day, false, p)
	}
}

func cents(n int64) string { return euros.Plain(fmt.Sprint(max(n, -n))) }

// sign returns one of two words.
func sign(n int64, credit, debit string) string {
	if n < 0 {
		return debit
	}
	return credit
}

// balance returns that before a day.
func balance(list []entry, day int) (sum int64) {
	for _, e := range list {
		if e.day < day {
			sum += e.sum()
		}
	}
	return sum
}

func within(list []entry, from, to int) []entry {
	return slices.DeleteFunc(slices.Clone(list), func(e entry) bool { return e.day < from || e.day > to })
}

func camt(all []entry, from, to int, kind string, details bool) string {
	var b strings.Builder
	page := map[string]string{"052": "Rpt", "053": "Stmt", "054": "Ntfctn"}[kind]
	fmt.Fprintf(&b, "<Document><%s><Id>1</Id>", page)
	for name, end := range map[string][2]int{"OPBD": {from, from}, "CLBD": {to + 1, to}} {
		if n := balance(all, end[0]); kind != "054" {
			fmt.Fprintf(&b, `<Bal><Tp><CdOrPrtry><Cd>%s</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">%s</Amt><CdtDbtInd>%s</CdtDbtInd><Dt><Dt>%s</Dt></Dt></Bal>`, name, cents(n), sign(n, "CRDT", "DBIT"), day(december(end[1])))
		}
	}
	for _, e := range within(all, from, to) {
		if kind == "054" && len(e.parts) == 1 && e.parts[0].reference != "" {
			e.reference = ""
		}
		fmt.Fprintf(&b, `<Ntry><Amt Ccy="EUR">%s</Amt><CdtDbtInd>%s</CdtDbtInd><RvslInd>%v</RvslInd><Sts>BOOK</Sts><BookgDt><Dt>%s</Dt></BookgDt><AcctSvcrRef>%s</AcctSvcrRef><NtryDtls>`,
			cents(e.sum()), sign(e.sum(), "CRDT", "DBIT"), e.reversal, day(december(e.day)), e.reference)
		if len(e.parts) > 1 && !details {
			fmt.Fprintf(&b, "<Btch><NbOfTxs>%d</NbOfTxs></Btch>", len(e.parts))
			e.parts = nil
		}
		for _, p := range e.parts {
			fmt.Fprintf(&b, `<TxDtls><Refs><AcctSvcrRef>%s</AcctSvcrRef><EndToEndId>%s</EndToEndId></Refs><Amt Ccy="%s">%s</Amt>`, p.reference, p.order, p.currency, cents(p.sent))
			if p.iban != "" {
				fmt.Fprintf(&b, "<RltdPties><CdtrAcct><Id><IBAN>%s</IBAN></Id></CdtrAcct></RltdPties>", p.iban)
			}
			fmt.Fprintf(&b, "<RmtInf><Ustrd>%s</Ustrd></RmtInf></TxDtls>", p.text)
		}
		b.WriteString("</NtryDtls></Ntry>")
	}
	return b.String() + "</" + page + "></Document>"
}

// text returns what a format without details says of an entry.
func (e entry) text() string {
	if len(e.parts) > 1 && slices.ContainsFunc(e.parts, func(p payment) bool { return p.account != e.parts[0].account }) {
		return "3 payments"
	}
	return e.parts[0].text + e.parts[0].order
}

func mt940(all []entry, from, to int) string {
	amount := func(n int64) string { return strings.Replace(cents(n), ".", ",", 1) }
	opening, closing := balance(all, from), balance(all, to+1)
	text := fmt.Sprintf(":20:1\n:25:1\n:60F:%s2612%02dEUR%s\n", sign(opening, "C", "D"), from, amount(opening))
	for _, e := range within(all, from, to) {
		mark := sign(e.sum(), "C", "D")
		if e.reversal {
			mark = sign(e.sum(), "RD", "RC")
		}
		order, details := cmp.Or(e.parts[0].order, "NONREF"), e.text()
		if order != "NONREF" && from%2 == 0 { // this bank keeps nothing but the short field
			details = "transfer"
		}
		text += fmt.Sprintf(":61:2612%02d%s%sNTRF%.16s//%s\n:86:%s\n", e.day, mark, amount(e.sum()), order, e.reference, details)
	}
	return text + fmt.Sprintf(":62F:%s2612%02dEUR%s\n-\n", sign(closing, "C", "D"), to, amount(closing))
}

// csv has rows that moved no money, or moved it in another currency.
func csv(all []entry, from, to int, references bool) string {
	text := fmt.Sprintf("Date;Description;Amount;Currency;State;Transaction ID\n%[1]s;payer/city;10.00;USD;COMPLETED;\n%[1]s;payer/town;20.00;EUR;REVERTED;\n", day(december(from)))
	for _, e := range within(all, from, to) {
		if !references {
			e.reference = ""
		}
		text += fmt.Sprintf("%s;%s%s;%s%s;EUR;COMPLETED;%s\n", day(december(e.day)), map[bool]string{true: "Reversal "}[e.reversal], e.text(), sign(e.sum(), "", "-"), cents(e.sum()), e.reference)
	}
	return text
}

// file returns some days in any format, or an archive of two such files.
func (b *bank) file(t *testing.T, packed bool) string {
	from := 1 + b.IntN(days)
	to := min(days, from+b.IntN(6))
	switch kind := b.IntN(7); {
	case kind < 3:
		return camt(b.entries, from, to, []string{"052", "053", "054"}[kind], kind == 2 || b.IntN(2) == 0)
	case kind == 3:
		return mt940(b.entries, from, to)
	case kind < 6 || packed:
		return csv(b.entries, from, to, kind == 4)
	}
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	for _, name := range []string{"one", "other"} {
		if w, err := archive.Create(name); err == nil {
			_, _ = w.Write([]byte(b.file(t, true)))
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return content.String()
}

// TestModel gives the files of a bank to a ledger: overlapping ones, in any format and order, and each twice. The
// ledger never has more than the bank, and the whole statement names every difference.
func TestModel(t *testing.T) {
	recorded := 0
	for seed := *firstBank; seed < *firstBank+*banks; seed++ {
		b := newBank(seed)
		l := ledgerOf(slices.Clone(b.payouts))
		give := func(file string) []*Result {
			s, err := bankstatement.Parse([]byte(file), bankstatement.Options{Money: euros})
			if err != nil && strings.Contains(err.Error(), "take the files of one kind") {
				return nil
			}
			if err != nil || s.Check() != nil {
				t.Fatalf("seed %d: %v, %v\n%s", seed, err, s.Check(), file)
			}
			results := Match(s, l)
			record(&l, results)
			if problem := b.compare(l, results); problem != "" {
				t.Fatalf("seed %d: %s\n%s", seed, problem, listing(l, results))
			}
			return results
		}
		if typed := b.entries[b.IntN(len(b.entries))]; !b.late && len(typed.parts) > 1 && typed.text() != "3 payments" {
			for i, p := range typed.parts { // somebody has typed the payments of a sum
				l.Records = append(l.Records, with(deposit(fmt.Sprint("typed ", i), p.account, 0), func(r *Record) { r.Amount.SetInt64(p.amount) }))
			}
		}
		var files []string
		for range 5 {
			files = append(files, b.file(t, false))
		}
		files = append(files, files...)
		b.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
		for _, file := range files {
			give(file)
		}
		whole := camt(b.entries, 1, days, "053", true)
		give(whole)
		results := give(whole)
		if problem := b.differences(l, results); problem != "" {
			t.Fatalf("seed %d: %s\n%s", seed, problem, listing(l, results))
		}
		recorded += len(l.Records) - len(b.payouts)
	}
	if least := 8 * int(*banks); recorded < least {
		t.Errorf("%d deposits were recorded, want at least %d", recorded, least)
	}
}

func listing(l Ledger, results []*Result) (text string) {
	for _, r := range l.Records {
		text += fmt.Sprintf("%s %s %v %s\n", r.Reference, r.Account, r.Amount, r.State)
	}
	for _, r := range results {
		text += fmt.Sprintf("%s %v %q: %v\n", day(r.Date), r.Amount, r.Texts, r)
	}
	return text
}

// compare checks the ledger after a file. If a booking is taken back on a later day, a file without that day cannot show it.
func (b *bank) compare(l Ledger, results []*Result) string {
	left, references := map[string]int{}, map[string]bool{}
	money := map[string]int64{}
	for _, e := range b.entries {
		if len(e.parts) > 1 && e.text() != "3 payments" { // it can be recorded as a whole
			left[fmt.Sprint(e.parts[0].account, e.sum())]++
		}
		for _, p := range e.parts {
			if p.amount > 0 || !b.late {
				money[p.account] += p.amount
			}
			if key := fmt.Sprint(p.account, max(p.amount, -p.amount)); p.amount > 0 {
				left[key]++
			} else if !b.late {
				left[key]--
			}
		}
	}
	for _, r := range l.Records {
		key := fmt.Sprint(r.Account, r.Amount)
		if r.State == Deposited {
			money[r.Account] -= r.Amount.Int64()
		}
		switch {
		case references[normal(r.Reference)]:
			return "the reference " + r.Reference + " is used twice"
		case r.State == Deposited && (left[key] == 0 || money[r.Account] < 0):
			return "the bank never had the deposit " + r.Reference
		case r.State != Deposited && !b.late && !r.underWay() && r.Booked() != b.arrived[r]:
			return "the payout " + r.Reference + " is not " + r.State
		}
		left[key]--
		references[normal(r.Reference)] = true
	}
	if i := slices.IndexFunc(results, func(r *Result) bool { return r.Outcome < Now || r.Outcome > Open || r.Reason == "" }); i >= 0 {
		return fmt.Sprintf("movement %d has no outcome", i)
	}
	return ""
}

// differences checks that the ledger differs from the bank by no more than the movements that need a decision.
func (b *bank) differences(l Ledger, results []*Result) string {
	ahead, named := map[string]int64{}, map[string]*[2]int64{"payer/city": {}, "payer/town": {}}
	for _, e := range b.entries {
		for _, p := range e.parts {
			ahead[p.account] -= p.amount
		}
	}
	open := map[string]bool{}
	for _, r := range results {
		if r.Outcome == Now {
			return "the second reading records something"
		}
		if n := r.Amount.Int64(); r.Outcome == Open && r.account != "" {
			named[r.account][0], named[r.account][1] = named[r.account][0]-max(n, 0), named[r.account][1]-min(n, 0)
		}
		open[r.Order] = open[r.Order] || r.Outcome == Open
	}
	for _, r := range l.Records {
		if r.State == Deposited {
			ahead[r.Account] += r.Amount.Int64()
		} else if (r.underWay() || r.Booked() != b.arrived[r]) && !open[r.Reference] {
			return "nothing names that " + r.Reference + " is " + r.State
		}
	}
	for account, bounds := range named {
		if ahead[account] < bounds[0] || ahead[account] > bounds[1] {
			return fmt.Sprintf("%s has %d more than at the bank, and %v is named", account, ahead[account], *bounds)
		}
	}
	sum := new(big.Int)
	for _, s := range SumsOf(results) {
		in, _ := new(big.Int).SetString(s.In, 10)
		out, _ := new(big.Int).SetString(s.Out, 10)
		sum.Add(sum, in).Add(sum, out)
	}
	if sum.Int64() != balance(b.entries, days+1) {
		return fmt.Sprintf("the four sums give %v", sum)
	}
	return ""
}
