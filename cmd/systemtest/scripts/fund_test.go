//go:build system

package scripts

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A company computes what it must be paid, as its spreadsheet would: each meter's Wh so far, at its price, rounded down.
type company struct {
	name        string
	centsPerMWh int
	centsAHouse int
	eligibleWh  [300]int
	houses      int
	paid        int // cents
}

// deliver writes the sheet of a month, and returns the verifier's changes and the cents that are due.
func (c *company) deliver(f *fund, month int) (changes []string, cents int) {
	lines := []string{"Meter|Customer|Delivered (kWh)|Connections"}
	for i := range c.eligibleWh {
		id, wh := fmt.Sprintf("%s-%04d", c.name, i), 5_000+(i*7_919+month*104_729+c.centsPerMWh)%40_000
		lines = append(lines, fmt.Sprintf("%s|Amina Okello|%d.%03d0|", id, wh/1000, wh%1000))
		if (i+month)%97 == 0 {
			wh = wh / 2000 * 1000
			changes = append(changes, fmt.Sprintf("%s Eligible=%d Reason=not_working", id, wh/1000))
		}
		c.eligibleWh[i] += wh
		cents += c.eligibleWh[i] * c.centsPerMWh / 1_000_000
	}
	for range 4 {
		lines = append(lines, fmt.Sprintf("%s-house-%d|Amina Okello||1", c.name, c.houses))
		c.houses++
	}
	f.write(c.name+".xlsx", lines...)
	cents += c.houses*c.centsAHouse - c.paid
	c.paid += cents
	return changes, cents
}

// Three months in a row give the cents of an independent computation, within the promised number of commands.
func TestThreeMonthsOfAFund(t *testing.T) {
	t.Parallel()
	f := newFund(t, "", "--dispute-window 1s")
	companies := []*company{{name: "sola", centsPerMWh: 12_500, centsAHouse: 35_000}, {name: "kivu", centsPerMWh: 15_130, centsAHouse: 40_000}, {name: "mwanga", centsPerMWh: 8_120, centsAHouse: 42_500}}
	agreements, meters, from := []string{agreementTitles}, []string{meterTitles}, monthAgo(3)+"-01"
	for _, c := range companies {
		f.run("key new --principal %s --role provider --out %[1]s.key", c.name)
		agreements = append(agreements, fmt.Sprintf("grant|%s|mwh|%s||%d.%02d|50000.00|%[1]s.json|%[1]s Ltd, account 1", c.name, from, c.centsPerMWh/100, c.centsPerMWh%100),
			fmt.Sprintf("grant|%s|connections|%s||%d.00|50000.00||", c.name, from, c.centsAHouse/100))
		for i := range c.eligibleWh {
			if meters = append(meters, energyMeter(fmt.Sprintf("%s-%04d", c.name, i), c.name, from)); i < 20 {
				meters = append(meters, house(fmt.Sprintf("%s-house-%d", c.name, i), c.name, from))
			}
		}
	}
	f.write("agreements.csv", agreements...)
	f.write("meters.csv", meters...)
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 150000.00 --reference tranche-1" + desk)
	f.await(`claim_overdue`, "status --key ann.key --json")

	for n, most := range []int{26, 10, 10} {
		month, due, changes := monthAgo(3-n), map[string]int{}, []string{}
		for _, c := range companies {
			more, cents := c.deliver(f, n)
			changes, due[c.name] = append(changes, more...), cents
			f.run("claim submit %s.xlsx --month %s --key %[1]s.key --yes", c.name, month)
		}
		f.run("claim sheet --month %s --out check-%[1]s.xlsx --key vera.key", month)
		f.fill("check-"+month+".xlsx", "checked.xlsx", changes...)
		f.run("claim sign checked.xlsx --key vera.key --yes")
		f.await(`(?s)payable.*payable.*payable`, "claim list --key ann.key --month "+month)
		f.run("claim pay --month %s --out transfers-%[1]s.csv"+desk, month)
		f.bankPays("transfers-" + month + ".csv")
		if n == 0 { // a verdict that strikes rows out is no claim for a later month
			f.await(`(?s)(has sent no claim.*){3}`, "status --key ann.key --json")
		}
		f.run("claim proof grant/sola/%s --out sola-%[1]s --key ann.key", month)
		f.expect(0, "receipt verify sola-"+month+".html", ": verified", "Struck out: not working", "signature was verified for 304")
		if t.Logf("month %d took %d commands", n+1, f.typed); f.typed > most {
			t.Errorf("want at most %d commands", most)
		}
		f.typed = 0
		for name, cents := range due {
			if c := f.claim("grant/" + name + "/" + month); c.Stage != api.ClaimPaid || c.Amounts.Paid != strconv.Itoa(cents) || c.Days() == "" {
				t.Errorf("want %d cents paid: %+v", cents, c)
			}
		}
		f.sameAsProof("grant/sola/"+month, "sola-"+month+".json")
	}
	f.run("rules raise --newest" + desk) // those months needed only rules 2
	f.await(`"conditions": \[(\s*\]|(\s*\{\s*"condition": "(payer_low|backup_old)"[^}]*\},?)+\s*\])`, "status --key ann.key --json")
	f.hasNoCustomer("fund")
}

// sameAsProof checks that the receipts of a proof give the figures that the node states.
func (f *fund) sameAsProof(name, file string) {
	f.Helper()
	var proven claimproof.Report
	f.ask("receipt verify "+file, &proven)
	if c := f.claim(name); fmt.Sprint(c.Amounts, c.Results, c.Payments) != fmt.Sprint(proven.Claim.Amounts, proven.Claim.Results, proven.Claim.Payments) {
		f.Errorf("the node states\n%+v\nand the proof\n%+v", c, proven.Claim)
	}
}

// smallFund has one company with three meters and a house. In the middle of the month before the last, its price of
// energy rises, and that of houses ends.
func smallFund(t *testing.T, people, flags, ceiling string) *fund {
	f, month := newFund(t, people, flags), monthAgo(2)
	f.run("key new --principal sola --role provider --out sola.key")
	f.write("agreements.csv", agreementTitles, fmt.Sprintf("grant|sola|mwh|%s-01|%s-15|100.00|%s|sola.json|Sola Ltd, DE89370400440532013000", monthAgo(3), month, ceiling),
		fmt.Sprintf("grant|sola|mwh|%s-16||200.00|%s||", month, ceiling), fmt.Sprintf("grant|sola|connections|%s-01|%s-15|50.00|%s||", monthAgo(3), month, ceiling))
	from := monthAgo(3) + "-01"
	f.write("meters.csv", meterTitles, energyMeter("m-000123", "sola", from), energyMeter("m-12345678901234567890", "sola", from), energyMeter("roof", "sola", from), house("house", "sola", from))
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 1000.00 --reference tranche-1" + desk)
	return f
}

// Each mistake is named before anybody signs, and each verb can be run again.
func TestMistakesInAClaim(t *testing.T) {
	t.Parallel()
	f, month := smallFund(t, "--with-oracle officer", "--dispute-window 1h", "none"), monthAgo(3)
	name, submit, titles := "grant/sola/"+month, "claim submit in.csv --key sola.key --yes --month "+month, "Meter|kWh|Connections"
	f.write("in.csv", titles, "123|1|", "1.23457E+19|1|", "roof|9000|", "house|1|", "000123||")
	f.expect(1, submit, "line 2: .*dropped the zeros of m-000123", "line 3: .*rounded it", "line 4: .*its capacity allows", "line 5: .*counts connection, not kWh", "line 6: .*it has 0 values", "Nothing was signed")
	f.write("in.csv", "Meter|Delivered", "roof|5", "roof|6")
	f.expect(1, submit, "5 has no unit")
	f.write("in.csv", titles, "roof|5|", "roof|6|", "house||2")
	f.expect(1, submit, "line 3: .*in line 2 too", "a connection is claimed once")
	f.write("in.csv", "Meter|Date|Register (kWh)", "roof|"+month+"-05|100", "roof|"+month+"-10|200", "roof|"+month+"-20|20")
	f.expect(1, submit, "line 4: meter roof shows 20 kWh, less than the 200 kWh before")
	f.write("in.csv", "Meter|Month|kWh", "000123|"+month+"|1", "roof|"+monthAgo(2)+"|1")
	f.expect(1, submit, "in.csv:\n  line 3: meter roof: its month is")
	f.expect(1, "claim submit in.csv --key sola.key --yes --month "+monthAgo(-1), "has not ended yet")
	f.expect(1, "claim submit in.csv --key vera.key --yes --month "+month, "only the provider submits")
	f.write("in.csv", titles, "000123|10|", "12345678901234567890|20|", "roof|3|", "house||yes")
	f.run("%s", submit)
	f.write("in.csv", titles, "000123|10|", "12345678901234567890|20|", "roof|30|", "house||yes")
	f.expect(0, submit, "unchanged: 3 meters", "56.00 USD claimed")
	f.expect(0, submit, "unchanged: 4 meters")
	f.write("in.csv", titles, "000123|10|")
	f.expect(0, submit, "still claimed: 3 meters")

	f.run("claim sample %s --count 2 --out sample.json --key vera.key", name)
	f.run("claim sample %s --count 3 --out second.json --key vera.key", name)
	f.expect(0, "key rotate --check --key vera.key", "warning: only your present key can draw a sample")
	f.expect(1, "claim sample sample.json --key sola.key", "only the payer answers")
	f.expect(1, "claim sheet "+name+" --sample sample.json --out x.csv --key vera.key", "not drawn yet")
	f.run("claim sample sample.json --key grant.key")
	f.expect(1, "claim sample second.json --key grant.key", "answered another request")
	f.expect(1, "claim sample sample.json --key officer.key", "another key has requested")
	if drawn, again := f.run("claim sample sample.json --key vera.key"), f.run("claim sample sample.json"); drawn != again {
		t.Errorf("the draws differ:\n%s%s", drawn, again)
	}

	f.run("claim sheet %s --sample sample.json --out check.csv --key vera.key", name)
	rows, sign := f.read("check.csv"), "claim sign v.csv --key vera.key --yes"
	f.save("v.csv", [][]string{rows[0], rows[1], rows[2], rows[2], rows[3]})
	f.expect(1, sign, "line 4: meter m-000123 is in line 3 too", "meter roof is missing")
	f.fill("check.csv", "v.csv", "roof Claimed=31", "m-000123 Eligible=11", "house Eligible=0", "m-12345678901234567890 Reason=duplicate")
	f.expect(1, sign, "roof has 31 kWh in the column Claimed, but its signed readings claim 30 kWh", "claims only 10 kWh", "want not_found", "all its units are eligible")
	f.expect(1, "claim approve --key officer.key --yes "+name, "no verifier has signed")
	f.fill("check.csv", "v.csv", "roof Eligible=10 Reason=not_working", "house Eligible=0 Reason=not_found", "m-000123 Reason=resubmit")
	f.expect(0, sign, "returned to the provider: 1 row", "wait for the verdict of officer")
	f.expect(0, sign, "0 of its 4 rows to sign")
	f.expect(1, "claim pay --out t.csv "+name+desk, "not paid", "wait for the verdict")
	f.expect(0, "claim approve --key officer.key --yes "+name, "52.00 USD struck out", "sola must send 1 row again")
	f.fill("check.csv", "v.csv", "roof Eligible=5 Reason=not_working", "house Eligible=0 Reason=not_found")
	f.expect(1, sign, "a verdict is final")
	f.fill("check.csv", "v.csv", "house Eligible=0 Reason=not_found")
	f.expect(1, sign, "roof is signed with 10 kWh eligible")
	f.write("in.csv", "Meter|Date|kWh", "000123|"+monthAgo(2)+"-01|1")
	f.expect(1, "claim submit in.csv --key sola.key --yes --month "+monthAgo(2), "was returned to you in "+month)
	f.write("in.csv", titles, "000123|9|", "roof|31|")
	f.expect(1, submit, "roof is decided with 30 kWh")
	f.write("in.csv", titles, "000123|9|", "roof|30|")
	f.run("%s", submit)
	f.run("claim sample %s --count 1 --out third.json --key vera.key", name)
	f.expect(1, "claim sample third.json --key grant.key", "its readings have changed since")
	f.run("claim sample third.json --redraw --key grant.key")
	f.expect(0, "claim sample third.json --key vera.key", "This was draw 2")
	f.run("claim sheet %s --out v2.csv --key vera.key", name)
	f.run("claim sign v2.csv --key vera.key --yes")
	f.run("claim approve --key officer.key --yes --month %s", month)

	f.run("claim sheet %s --out struck.xlsx --key sola.key", name)
	f.fill("struck.xlsx", "c.xlsx", "roof Contest=21", "m-000123 Contest=x")
	f.expect(1, "claim contest c.xlsx --key sola.key --yes", "more than the 20 kWh", "m-000123 has no struck units")
	f.fill("struck.xlsx", "d.xlsx", "roof Upheld=all")
	f.expect(1, "claim decide d.xlsx"+desk, "roof has no open contest")
	f.fill("struck.xlsx", "c.xlsx", "roof Contest=15", "house Contest=x")
	f.expect(0, "claim contest c.xlsx --note photos --key sola.key --yes", "decide 2 disputes about 51.50 USD")
	f.expect(0, "claim contest c.xlsx --key sola.key --yes", "contested before")
	f.fill("struck.xlsx", "c.xlsx", "roof Contest=x")
	f.expect(1, "claim contest c.xlsx --key sola.key --yes", "a contest cannot be changed")
	f.run("claim sheet %s --out open.xlsx --key ann.key", name)
	f.fill("open.xlsx", "d.xlsx", "roof Upheld=16")
	f.expect(1, "claim decide d.xlsx"+desk, `\Atallyvault claim decide`, "more than the 15 kWh", "house is contested, and has no decision")
	f.fill("open.xlsx", "d.xlsx", "roof Upheld=5", "house Upheld=all")
	f.expect(0, "claim decide d.xlsx"+desk, `meter roof of sola: sola disputes 15 kWh for 1.50 USD, and is right about 5 kWh. The opener says: "photos"`)
	f.expect(0, "explain --key ann.key "+name, "claim\\s+show\\s+"+name)
	f.expect(0, "claim decide d.xlsx"+desk, "nothing to sign")
	f.await(`Released +50\.50 USD`, "claim show --key grant.key "+name)
	f.expect(0, "claim show --key grant.key "+name, `Struck out: not working +15 kWh +1\.50 USD`, `Held +3\.90 USD`)

	f.expect(1, "claim pay --out t.csv "+name+desk, "The money is held", "--part 1 pays the 50.50 USD")
	f.run("claim pay --part 1 --out t.csv %s"+desk, name)
	f.expect(0, "claim pay --part 1 --out t.csv "+name+desk, "has this content already")
	f.expect(1, "claim pay --part 1 --format sepa --holder Fund --iban AT611904300234573201 --out t.xml --key ann.key "+name, "SEPA transfers euros only")
	f.expect(1, "claim proof --out p --key grant.key "+name, "may not read the bank transfers")
	f.expect(0, "claim proof --out p --sample sample.json --key sola.key "+name, "not complete")
	f.expect(0, "receipt verify p.json", "1 partly upheld, 1 upheld", "2 of 4 meters, drawn by oracle vera", "1 reading came later", "not confirmed by the bank")
	f.sameAsProof(name, "p.json")
	f.expect(0, "receipt verify --walk p.json", ": verified")
	f.expect(2, "receipt verify p.json p.html", "one file at a time")
	piped := f.command(t.Context(), "receipt verify /dev/stdin")
	piped.Stdin = bytes.NewReader(f.file("p.json"))
	f.must(piped.Run())
	for _, change := range [][2]string{{`\"gross\":\"200\"`, `\"gross\":\"900\"`}, {`"count":2`, `"count":1`}, {month + `","units`, monthAgo(2) + `","units`}} {
		f.must(os.WriteFile(f.path("forged.json"), bytes.Replace(f.file("p.json"), []byte(change[0]), []byte(change[1]), 1), 0o600))
		f.expect(1, "receipt verify forged.json", "REFUSED")
	}
}

// Units above the ceiling stay in the month of their delivery, and no reading covers two prices.
func TestClaimsAboveACeiling(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1s --asset-symbol EUR", "5.00")
	month := func(ago int, lines ...string) string {
		name := "grant/sola/" + monthAgo(ago)
		f.write("in.csv", lines...)
		f.run("claim submit in.csv --key sola.key --yes --month %s", monthAgo(ago))
		f.run("claim sheet %s --out %d.csv --key vera.key", name, ago)
		return name
	}
	first := month(3, "Meter|Register (MWh)", "roof|0.08")
	f.write("in.csv", "Meter|kWh", "000123|40")
	f.expect(1, "claim submit in.csv --key sola.key --yes --month "+monthAgo(2), "the agreement changes on "+monthAgo(2)+"-16", "Add the column Date")
	second := month(2, "Meter|Date|kWh", "000123|"+monthAgo(2)+"-15|10", "000123|"+monthAgo(2)+"-16|30", "roof|"+monthAgo(2)+"-01|0")
	f.expect(1, "claim sign 2.csv --key vera.key --yes", "must be decided first")
	f.expect(0, "claim sign 3.csv --key vera.key --yes", "8.00 EUR claimed, 0.00 EUR struck out, 2.99 EUR beyond the agreement, 5.00 EUR accepted")
	f.fill("2.csv", "v.csv", "m-000123 Eligible=20 Reason=sample")
	f.expect(0, "claim sign v.csv --key vera.key --yes", "7.00 EUR claimed, 3.50 EUR struck out, 3.4. EUR beyond the agreement, 0.00 EUR accepted")
	f.run("agreement set --payer grant --provider sola --ceiling 100.00" + desk)
	third := month(1, "Meter|kWh", "000123|1")
	f.expect(0, "claim sign 1.csv --key vera.key --yes", "5.20 EUR accepted")
	f.await(`(?s)payable.*closed.*payable`, "claim list --key ann.key")
	f.expect(0, "claim show --key vera.key "+third, `Claimed +1 kWh +0.20`, `Added from earlier months +49\.[89]\d* kWh`)
	f.expect(0, "claim list --key ann.key", `all months +15\.20 +3\.50 +1\.[45]\d +0\.00 +10\.20 `) // waiting units keep their lowest price

	pay := "claim pay --format sepa --holder Fund --iban AT611904300234573201 --out bank.xml --key ann.key " + strings.Join([]string{first, second, third}, " ")
	f.expect(1, pay, "have not approved")
	f.run("claim pay --post --yes --key ann.key --key ben.key %s %s %s", first, second, third)
	f.expect(0, pay, "2 transfers")
	if !bytes.Contains(f.file("bank.xml"), []byte("<CtrlSum>10.20<")) {
		t.Errorf("the file for the bank is\n%s", f.file("bank.xml"))
	}
	f.run("%s", strings.Replace(pay, "bank.xml", "again.xml", 1))
	if id := regexp.MustCompile("<MsgId>[^<]+"); !bytes.Equal(id.Find(f.file("bank.xml")), id.Find(f.file("again.xml"))) {
		t.Error("the same transfers have another id, so the bank would make them twice")
	}
	f.expect(0, "claim pay --post --yes --key ann.key "+first, "Nothing is to be signed")
	for i, name := range []string{first, second, third} {
		f.run("claim proof %s --out %d --key ann.key", name, i)
		f.sameAsProof(name, fmt.Sprint(i, ".json"))
	}
	f.expect(0, "receipt verify 0.json", "Agreement: version 1,")
}

// Skipped months, changed prices and earlier withdrawals do not change the payment for a later month.
func TestClaimsAfterOtherMonths(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1s", "none")
	month := func(ago int, lines ...string) string {
		name := "grant/sola/" + monthAgo(ago)
		f.write("in.csv", lines...)
		f.run("claim submit in.csv --key sola.key --yes --month %s", monthAgo(ago))
		f.run("claim sheet %s --out %d.csv --key vera.key", name, ago)
		f.fill(fmt.Sprint(ago, ".csv"), "v.csv", "roof Eligible=90 Reason=sample")
		f.run("claim sign v.csv --key vera.key --yes")
		f.await("The admins can pay", "claim show --key ann.key "+name)
		return name
	}
	first := month(3, "Meter|kWh", "roof|100")
	f.expect(0, "treasury withdraw --amount 9.00 --key sola.key --yes", "missing in its results")

	// The price has doubled since the last readings, and houses are no longer paid.
	f.write("in.csv", "Meter|Register (kWh)", "roof|200")
	f.expect(1, "claim submit in.csv --key sola.key --yes --month "+monthAgo(1), "its terms have changed since")
	f.write("in.csv", "Meter|Connections", "house|1")
	f.expect(0, "claim submit in.csv --key sola.key --yes --month "+monthAgo(1), "outside its dates", "0.00 USD claimed")
	third := month(1, "Meter|kWh", "roof|100", "000123|10")
	f.expect(0, "claim show --key ann.key "+third, `Claimed +110 kWh +22\.00`, `Beyond the agreement +1 connection`, "can pay 20.00 USD")
	f.expect(0, "claim pay --out none.csv "+first+desk, "9.00 USD of its money went another way", "there is no list")
	f.expect(0, "claim pay --out t.csv "+third+desk, "20.00 USD, with reference")
	f.run("claim proof %s --out p --key ann.key", third)
	f.sameAsProof(third, "p.json")

	sent := f.claim(third).Payments[0]
	f.run("treasury record-payout %s --reference %s --result failed"+desk, sent.Withdrawal, sent.Reference)
	f.expect(1, "claim pay --out again.csv "+third+desk, "a transfer has failed", "--retry")
}

// A rehearsal has all figures, and pays nothing.
func TestClaimInARehearsal(t *testing.T) {
	t.Parallel()
	f, name := smallFund(t, "", "--dispute-window 1s --stage rehearsal", "5.00"), "grant/sola/"+monthAgo(3)
	f.write("in.csv", "Meter|kWh|Connections", "roof|80|", "house||1")
	f.expect(0, "claim submit in.csv --key sola.key --yes --month "+monthAgo(3), "is a rehearsal there")
	f.run("claim sheet %s --out check.csv --key vera.key", name)
	f.expect(0, "claim sign check.csv --key vera.key --yes", "58.00 USD accepted")
	f.await("It was a rehearsal", "claim show --key ann.key "+name)
	f.expect(0, "claim pay --out t.csv "+name+desk, "there is no list")
	f.run("claim list --out results.csv --key ann.key")
	if got := string(f.file("results.csv")); !strings.Contains(got, "mwh,Accepted,80,kWh,8.00,USD") || !strings.Contains(got, "Paid,,,0.00") || !strings.Contains(got, "(rehearsal)") {
		t.Errorf("the results are\n%s", got)
	}
}

// A verb that is killed at any moment can be run again.
func TestKilledVerbsContinue(t *testing.T) {
	t.Parallel()
	f, name := largeFund(t, 2_000), "grant/sola/"+monthAgo(1)
	interrupted := func(line string) {
		for wait := 50 * time.Millisecond; ; wait += wait / 2 {
			cmd := f.command(t.Context(), line)
			f.must(cmd.Start())
			kill := time.AfterFunc(wait, func() { _ = cmd.Process.Kill() })
			if err := cmd.Wait(); kill.Stop() && err == nil {
				return
			}
			if wait > rig.Patience {
				f.run("%s", line)
			}
		}
	}
	interrupted("claim submit in.csv --key sola.key --yes --month " + monthAgo(1))
	f.run("claim sheet %s --out check.csv --key vera.key", name)
	f.fill("check.csv", "v.csv", "sola-0 Eligible=0 Reason=not_found", "sola-1999 Eligible=4 Reason=not_found")
	interrupted("claim sign v.csv --key vera.key --yes")
	f.await("The admins can pay", "claim show --key ann.key "+name)
	interrupted("claim pay --out t.csv " + name + desk)
	if c := f.claim(name); c.Amounts.Struck != "160" || len(c.Payments) != 1 || c.Payments[0].Amount != "199840" || len(f.read("t.csv")) != 2 {
		t.Errorf("%+v\n%s", c, f.file("t.csv"))
	}
}

// largeFund has one company, and its sheet with 10 kWh for each meter.
func largeFund(t testing.TB, rows int) *fund {
	f, from := newFund(t, "", "--dispute-window 1s"), monthAgo(1)+"-01"
	f.run("key new --principal sola --role provider --out sola.key")
	f.write("agreements.csv", agreementTitles, "grant|sola|mwh|"+from+"||100.00|none|sola.json|Sola Ltd, account 1")
	meters, results := []string{meterTitles}, []string{"Meter|kWh"}
	for i := range rows {
		meters, results = append(meters, energyMeter(fmt.Sprint("sola-", i), "sola", from)), append(results, fmt.Sprint("sola-", i, "|10"))
	}
	f.write("meters.csv", meters...)
	f.write("in.csv", results...)
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 100000.00 --reference tranche-1" + desk)
	return f
}

// BenchmarkClaim measures the four verbs of one claim. Run it with -benchtime 1x.
func BenchmarkClaim(b *testing.B) {
	b.Setenv("GOGC", "") // as for users
	for _, rows := range []int{1_000, 10_000} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			f, name := largeFund(b, rows), "grant/sola/"+monthAgo(1)
			b.ResetTimer()
			for _, line := range []string{
				"submit in.csv --key sola.key --yes --month " + monthAgo(1), "sheet --out check.xlsx --key vera.key " + name,
				"sign check.xlsx --key vera.key --yes", "proof --out p --key ann.key " + name,
			} {
				if strings.HasPrefix(line, "proof") {
					b.StopTimer()
					f.await("The admins can pay", "claim show --key ann.key "+name)
					b.StartTimer()
				}
				began := time.Now()
				f.run("claim %s", line)
				b.ReportMetric(time.Since(began).Seconds(), "s/"+strings.Fields(line)[0])
			}
			b.StopTimer()
			f.expect(0, "receipt verify p.json", "all decisions up to")
			b.ReportMetric(float64(len(f.file("p.json")))/1e6, "MB/proof")
		})
	}
}

func TestDemoOfAFund(t *testing.T) {
	t.Parallel()
	f := &fund{TB: t, dir: t.TempDir()}
	f.expect(2, "demo --fund --pv 3", "omit --pv")
	f.expect(0, "demo --fund --dir demo", `grant/mwanga/\S+ +5,139\.65 +0\.00 +637\.09 .* 4,500\.00 .* paid`, "kivu-proof.json: verified", "1 dismissed, 1 upheld")
	t.Run("events", func(t *testing.T) { checkEvents(t, &fund{TB: t, dir: f.path("demo")}) })
}
