//go:build system

package scripts

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
)

const asFile = " --format sepa --holder Fund --iban DE89370400440532013000"

var companyIBANs = map[string]string{"sola": "AT611904300234573201", "kivu": "AT483200000012345864", "mwanga": "DE02120300000000202051"}

// payableFund has three companies, each with a payable claim of 10.00 EUR. It also returns their month.
func payableFund(t *testing.T) (*fund, string) {
	f, month := newFund(t, "", "--dispute-window 1s --asset-symbol EUR"), monthAgo(1)
	agreements, meters := []string{agreementTitles}, []string{meterTitles}
	for name, iban := range companyIBANs {
		f.run("key new --principal %s --role provider --out %[1]s.key", name)
		agreements = append(agreements, fmt.Sprintf("grant|%s|mwh|%s-01||100.00|none|%[1]s.json|%[1]s Ltd, %[3]s", name, month, iban))
		meters = append(meters, energyMeter(name+"-1", name, month+"-01"))
	}
	f.write("agreements.csv", agreements...)
	f.write("meters.csv", meters...)
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 1000.00 --reference tranche-1" + desk)
	for name := range companyIBANs {
		f.write("in.csv", "Meter|kWh", name+"-1|100")
		f.run("claim submit in.csv --key %s.key --yes --month %s", name, month)
		f.run("claim sheet grant/%s/%s --out %[1]s.csv --key vera.key", name, month)
		f.run("claim sign %s.csv --key vera.key --yes", name)
	}
	f.await(`(?s)(payable.*){3}`, "claim list --key ann.key")
	return f, month
}

// vetoWaiting stops the one command that waits for the admins' delay.
func (f *fund) vetoWaiting() {
	var rules struct{ Waiting []struct{ ID string } }
	f.ask("admin rules --key ann.key", &rules)
	f.run("command veto %s --reason test --key ben.key --yes", rules.Waiting[0].ID)
}

// The verbs hold the same transfers back and name the same facts, before a signature and when they write.
func TestObstaclesOfAllVerbs(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	f.run("treasury withdraw --amount 10.00 --key mwanga.key --yes")
	f.run("admin rules --delay 1h" + desk)
	ways := map[string]string{
		"sola":   "claim pay --out t.csv grant/sola/" + month,
		"kivu":   "treasury payout --to kivu --amount 10.00 --reference kivu-1",
		"mwanga": "treasury payouts --by-hand",
	}
	for name, pay := range ways {
		f.run("treasury debit --account provider/%s --amount 10.00 --reference by-hand --note paid"+desk, name)
		f.expect(1, pay+desk, "debit")
		f.vetoWaiting()
		f.run("account set %s GB29NWBK60161331926819"+desk, name)
		f.expect(1, pay+desk, "loses this bank account", "command veto")
		f.vetoWaiting()
		f.run("provider suspend %s --reason test"+desk, name)
	}
	f.expect(0, "treasury withdrawals --key ann.key", "requested")
	f.run("treasury pause --scope all --reason test --key ben.key --yes")
	f.expect(0, "treasury payouts --key ann.key", "payments are paused", "SUSPENDED")
	for _, pay := range ways {
		f.expect(1, pay+desk, "paused")
	}
	f.run("treasury unpause --scope all" + desk)
	for _, pay := range ways {
		f.expect(0, pay+desk, "SUSPENDED")
	}

	f.run("account set sola GB29NWBK60161331926819" + desk)
	f.expect(1, "claim pay --key ann.key --out late.csv --month "+month, "NOT in the file: 10.00 EUR from provider/sola.*loses this bank account")
	for _, name := range []string{"late.csv", "t.csv.command"} {
		if _, err := os.Stat(f.path(name)); err == nil {
			t.Errorf("%s exists", name)
		}
	}
}

func TestAClaimIsInOneBankFile(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	sola, kivu := "grant/sola/"+month, "grant/kivu/"+month
	write := "claim pay --key ann.key" + asFile + " --out "

	// Nothing is recorded that the bank would refuse.
	f.expect(1, "claim pay "+sola+" "+kivu+" --out first.xml --format sepa --holder Fund --iban GB29NWBK60161331926819"+desk, "--holder-address")
	f.run("claim pay %s %s --post --yes --key ann.key --key ben.key", sola, kivu)
	f.expect(0, write+"first.xml "+sola+" "+kivu, "2 transfers")
	first := sepa.ID(f.file("first.xml"))
	f.expect(0, "treasury payouts --key ann.key --format csv --out first.csv --again "+first, "0 transfers", "which is in the SEPA file")
	f.expect(1, write+"part.xml "+sola, "into the SEPA file "+first)

	f.run("claim pay --month %s --post --yes --key ann.key --key ben.key", month)
	f.expect(1, write+"second.xml --month "+month, "NOT in the file: .* of "+kivu, "--again "+first)
	f.expect(0, "claim pay --key ann.key --out all.csv --month "+month, "0 transfers", "in the SEPA file "+first)
	second := f.file("second.xml")
	if sepa.ID(second) == first || bytes.Count(second, []byte("<EndToEndId>")) != 1 || !bytes.Contains(second, []byte(companyIBANs["mwanga"])) {
		t.Errorf("the second file is\n%s", second)
	}

	paid := f.claim(sola).Payments[0]
	f.run("treasury record-payout %s --reference %s --result failed"+desk, paid.Withdrawal, paid.Reference)
	f.expect(1, "treasury payouts --key ben.key --out again.xml --again "+first+asFile, "has this file already", "--not-at-bank")
	f.put("rejected.xml", `<Document><CstmrPmtStsRpt><OrgnlGrpInfAndSts><OrgnlMsgId>`+first+
		`</OrgnlMsgId><GrpSts>RJCT</GrpSts></OrgnlGrpInfAndSts></CstmrPmtStsRpt></Document>`, 0o600)
	f.expect(0, "treasury record-payout --statement rejected.xml"+desk, "failed: the bank has rejected it")

	// Repeated transfers have a file of their own, also for claim pay.
	f.run("treasury payouts --retry --out third.xml" + asFile + desk)
	f.run("%s", write+"same.xml "+sola+" "+kivu)
	if id := sepa.ID(f.file("same.xml")); id != sepa.ID(f.file("third.xml")) {
		t.Errorf("a repeated transfer is also in the file %s", id)
	}
}

func TestDocumentsOfAMixedMonth(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	sola, kivu := "grant/sola/"+month, "grant/kivu/"+month
	file, list := "claim pay --key ann.key"+asFile+" --out ", "claim pay --key ann.key --month "+month+" --out "
	f.run("account set mwanga cash" + desk)
	f.run("claim pay --month %s --post --yes --key ann.key --key ben.key", month)

	f.expect(0, list+"all.csv", "3 transfers", "other computers", "that SEPA can make")
	f.expect(1, file+"sola.xml "+sola, "into a list", "--not-at-bank")
	f.expect(0, file+"sola.xml --not-at-bank "+sola, "1 transfer")
	f.expect(1, file+"sola.xml --not-at-bank "+kivu+" "+sola, "exists already")
	id := sepa.ID(f.file("sola.xml"))
	f.expect(0, file+"same.xml "+sola, id+": 1 transfer", "has written the SEPA file "+id+" before")
	f.expect(0, "claim pay --key ann.key --format sepa --holder Fund --iban NL91ABNA0417164300 --out elsewhere.xml "+sola, "may not notice a duplicate")
	f.expect(1, file+"month.xml --month "+month, "into the SEPA file "+id)
	f.expect(0, list+"rest.csv", "2 transfers", "which is in the SEPA file "+id)

	// Another computer gives the same claim the same ID, and keeps the manual transfer out of the month's file.
	f.env = append(f.env, "STATE_DIRECTORY="+f.path("other"))
	f.expect(0, file+"other.xml "+sola, id+": 1 transfer")
	f.expect(1, file+"month.xml --not-at-bank --month "+month, "2 transfers", "claim pay grant/mwanga/")
	f.expect(0, list+"manual.csv", "1 transfer")

	f.env = append(f.env, "STATE_DIRECTORY="+f.path("all.csv"))
	f.expect(0, file+"unsaved.xml "+sola, id+": 1 transfer", "cannot remember")
	f.put("bank.csv", "Date,Description,Amount\n"+time.Now().UTC().Format(time.DateOnly)+","+id+",-10.00\n", 0o600)
	f.expect(0, "treasury record-payout --statement bank.csv"+desk, "paid: 10.00 EUR from provider/sola", "recorded 1")
	f.expect(1, file+"late.xml --month "+month, "has this file already")
	f.env = append(f.env, "STATE_DIRECTORY="+f.path("other"))
	f.expect(1, file+"late.xml --not-at-bank "+kivu, "has this file already")
}

func TestAnInterruptedClaimPayContinues(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	f.run("claim pay grant/sola/%s --share 90 --post --yes --key ann.key --key ben.key", month)
	reference := strings.Replace(f.claim("grant/sola/" + month).Payments[0].Reference, "-01", "-02", 1)
	f.run("treasury payout --to sola --amount 1.00 --reference %s --key ann.key --key ben.key --yes --out t.csv.command", reference)
	f.expect(1, "claim pay --out t.csv grant/kivu/"+month+desk, "not among those of this run")
	f.expect(1, "claim pay --out t.csv --part 2 --share 9 grant/sola/"+month+desk, "not among those of this run")
	f.expect(1, "treasury payouts --by-hand --format csv --out t.csv"+desk, "not among those of this run")
	f.expect(1, "claim pay --out t.csv --month "+month+desk, "not among those of this run") // it lacks --part 2
	f.run("submit t.csv.command --key ann.key")
	f.expect(1, "claim pay --out t.csv --month "+month+desk, "Continuing with", "Not in the list", "provider/kivu.*the interrupted run did not have it")
	if rows := f.read("t.csv"); len(rows) != 2 || rows[1][0] != reference {
		t.Errorf("the list is %q", rows)
	}
	f.expect(0, "claim pay --out rest.csv --rows-per-command 1 --month "+month+desk, "2 transfers")
}

// A recovery loses a payment on each way. The statement brings each back, so none is made again.
func TestLostPaymentsOfAllVerbs(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	f.run("deposit --account payer/grant --amount 1.00 --reference tranche-2 --wait-final" + desk)
	f.run("backup save saved --key ann.key")
	f.run("claim pay grant/sola/%s --out claim.csv"+desk, month)
	f.run("treasury payout --to kivu --amount 10.00 --reference kivu-1" + desk)
	f.run("treasury withdraw --amount 10.00 --key mwanga.key --yes")
	f.run("treasury payouts --by-hand --format csv --out withdrawal.csv" + desk)
	statement := "Date,End to end ID,Description,IBAN,Amount\n"
	for _, row := range [][]string{f.read("claim.csv")[1], f.read("withdrawal.csv")[1], {"kivu-1", "10.00", "", "", companyIBANs["kivu"], "November"}} {
		statement += fmt.Sprintf("%s,%s,%s,%s,-%s\n", time.Now().UTC().Format(time.DateOnly), row[0], row[5], row[4], row[1])
	}
	f.put("bank.csv", statement, 0o600)

	f.stopNodes()
	f.run("recover start start --journal saved")
	var api string
	for _, name := range []string{"d", "e", "f"} {
		api = f.shell().InitNode(name, name, "").API
	}
	f.run("recover plan --start start --node d/node.json --node e/node.json --node f/node.json --seat fund --seat agency --reason lost --out era.json")
	for _, dir := range []string{"d", "e", "f"} {
		f.run("recover sign era.json --start start --dir %s --yes", dir)
	}
	for _, old := range []string{"fund", "agency"} {
		f.run("recover sign era.json --start start --sheet %s.sheet --disk-is-gone --yes", old)
	}
	for _, name := range []string{"d", "e", "f"} {
		f.nodes = append(f.nodes, f.shell().Serve(name, "--recovery era.json --recovery-start start"))
	}
	f.await("is now of era 1", "genesis follow --api https://"+api)
	f.await(`(?s)(payable.*){3}`, "claim list --key ann.key")

	record := "treasury record-payout --statement bank.csv --all-lost" + desk
	said := f.expect(1, record, "recorded 2", "--lost provider/kivu --amount 10.00")
	reference := regexp.MustCompile(`--lost provider/kivu .* --reference '?([^']+?)'? --result`).FindStringSubmatch(said)[1]
	f.run("treasury record-payout --lost provider/kivu --amount 10.00 --payee %s --reference %s"+desk, companyIBANs["kivu"], reference)
	f.expect(0, record, "nothing to record")
	f.run("treasury unpause --scope all" + desk)
	f.expect(0, "claim pay --out again.csv --month "+month+desk, "The bank has paid 10.00", "there is no list")
}

// Another run has paid the claim meanwhile, and has written its transfer.
func TestAnOvertakenClaimPayWritesNothing(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	sola := "grant/sola/" + month
	reference := payoutsReference.FindString(f.run("claim pay %s --check --key ann.key", sola))
	f.run("treasury payout --to sola --amount 10.00 --reference %s --key ann.key --key ben.key --yes --out a.csv.command", reference)
	f.run("claim pay %s --out b.csv"+desk, sola)
	f.expect(1, "claim pay "+sola+" --out a.csv"+desk, "recorded already")
	for _, name := range []string{"a.csv", "a.csv.command"} {
		if _, err := os.Stat(f.path(name)); err == nil {
			t.Errorf("%s exists", name)
		}
	}
}

var payoutsReference = regexp.MustCompile(`TVC[0-9A-F]{12}-01`)

// A file that lacked a held transfer would repeat the others when it is written again.
func TestAFileWaitsForItsHeldTransfer(t *testing.T) {
	t.Parallel()
	f, _ := payableFund(t)
	f.expect(0, "treasury payout --to sola --amount 1.00 --reference extra --check --key ann.key", "CAUTION: .* has the money of claim grant/sola/")
	f.run("treasury withdraw --amount 10.00 --key sola.key --yes")
	f.run("treasury withdraw --amount 10.00 --key kivu.key --yes")
	id := regexp.MustCompile(`--again (\S+)`).FindStringSubmatch(f.run("treasury payouts --post --yes --key ann.key --key ben.key"))[1]
	f.run("admin rules --delay 1h" + desk)
	f.run("account set sola GB29NWBK60161331926819" + desk)
	write := "treasury payouts --key ann.key --out file.xml --again " + id + asFile
	out := f.expect(1, write, "loses this bank account", "nothing was written", "--again "+id)
	if _, err := os.Stat(f.path("file.xml")); err == nil {
		t.Fatal("the file is written without the held transfer")
	}
	f.run("%s", regexp.MustCompile(`treasury record-payout \S+ --reference \S+ --result failed`).FindString(out)+desk)
	f.expect(1, write, "has this file already", "--not-at-bank")
	f.run("treasury recall %s"+desk, regexp.MustCompile(`record-payout (\S+)`).FindStringSubmatch(out)[1])
	f.expect(0, write+" --not-at-bank", "which is closed", "1 transfer, 10.00 EUR")
	if file := f.file("file.xml"); sepa.ID(file) == id || bytes.Contains(file, []byte(companyIBANs["sola"])) {
		t.Errorf("the file is\n%s", file)
	}
	rest := sepa.ID(f.file("file.xml"))
	f.expect(0, "treasury payouts --key ann.key --again "+rest+asFile, rest+": 1 transfer")
}
