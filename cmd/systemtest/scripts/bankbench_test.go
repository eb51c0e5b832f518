//go:build system

package scripts

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

const monthLines = 2_000

// BenchmarkBankMonth measures the recording of a statement, from the first admin's command to the second admin's
// approval. Run it with -benchtime 1x.
func BenchmarkBankMonth(b *testing.B) {
	b.Setenv("GOGC", "") // as for users
	for _, month := range []struct {
		name      string
		statement func(*fund) string
	}{{"mixed", mixedMonth}, {"equal_deposits", equalLines("payer/grant", "10.00")}, {"equal_fees", equalLines("Account fee", "-0.20")}} {
		b.Run(month.name, func(b *testing.B) {
			f := newFund(b, "--with-payer p0 --with-payer p1 --with-payer p2 --with-payer p3 --with-payer p4", "")
			f.run("rules raise --newest" + desk)
			f.await("follows rules 4", "rules show --key ann.key")
			f.run("deposit --account treasury --amount 1000.00 --reference start" + desk)
			f.must(os.WriteFile(f.path("month"), []byte(month.statement(f)), 0o600))
			const record = "treasury record-statement month --iban DE89370400440532013000 --key ann.key --post --yes"
			b.ResetTimer()
			posted := f.run(record)
			b.ReportMetric(b.Elapsed().Seconds(), "s/post")
			_, batch, _ := strings.Cut(posted, "with one question")
			f.approve(batch)
			b.StopTimer()
			b.ReportMetric(b.Elapsed().Seconds(), "s/month")
			began := time.Now()
			again := f.expect(0, record, "nothing new to record", "recorded before +2,000")
			b.ReportMetric(time.Since(began).Seconds(), "s/again")
			if strings.Contains(again, "not approved yet") {
				b.Errorf("one approval has left commands:\n%s", again)
			}
		})
	}
}

// equalLines returns a table without references or balances, whose rows are all the same.
func equalLines(text, amount string) func(*fund) string {
	return func(*fund) string {
		return "Date,Details,Amount\n" + strings.Repeat(monthAgo(1)+"-15,"+text+","+amount+"\n", monthLines)
	}
}

// mixedMonth sends 300 transfers, and returns a camt.053 that has them after 300 fees and 1,400 deposits.
func mixedMonth(f *fund) string {
	for payer := range 5 {
		f.run("deposit --account payer/p%d --amount 9000.00 --reference start-%[1]d"+desk, payer)
		for i := range 60 {
			f.run("treasury withdraw --amount 5%d.%02d --payee account~%[1]d --key p%[1]d.key --yes", payer, i)
		}
	}
	f.run("treasury payouts --by-hand --format csv --out transfers.csv" + desk)
	var entries []string
	add := func(day, direction, amount, text string) {
		entries = append(entries, fmt.Sprintf(`<Ntry><Amt Ccy="USD">%s</Amt><CdtDbtInd>%s</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>%s</Dt></BookgDt>
<AcctSvcrRef>B%d</AcctSvcrRef><NtryDtls><TxDtls><RmtInf><Ustrd>%s</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>`, amount, direction, day, len(entries), text))
	}
	for i := range 1_700 {
		if day := fmt.Sprintf("%s-%02d", monthAgo(1), 1+i/61); i%17 < 3 {
			add(day, "DBIT", "0.20", "Account fee")
		} else {
			add(day, "CRDT", fmt.Sprintf("%d.00", 10+i%40), fmt.Sprint("payer/p", i%5))
		}
	}
	for _, transfer := range f.read("transfers.csv")[1:] {
		add(time.Now().UTC().Format(time.DateOnly), "DBIT", transfer[1], transfer[0])
	}
	return `<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>` + strings.Join(entries, "\n") + "</Stmt></BkToCstmrStmt></Document>"
}
