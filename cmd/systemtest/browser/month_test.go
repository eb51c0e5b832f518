//go:build system

package browser

import (
	"archive/zip"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var fundPicture = flag.String("fund-picture", "", "PNG file for the top of an admin's first page in a fund")

const (
	// contestTime is the only window that the month must meet, with one download and one form. It also waits for its end.
	contestTime = patience - 10*time.Second

	customerName = "Wanjiru"
	companyIBAN  = "AT611904300234573201"
	postedForAll = "Signed. The other admins see it now."
)

// A fundMonth has the people of a fund, and the files that they keep between their tasks.
type fundMonth struct {
	t                           *testing.T
	site                        *site
	month, claimPage            string
	ann, ben, grant, vera, tana newcomer

	samples   string   // the path of the drawn samples
	statement []string // the lines of the bank's statement
}

// TestMonthWithoutATerminal leads from a company's first start to the donor's report. The money, in euros:
//
//	claimed     4 meters of 100 kWh at 0.50, and 2 houses at 100.00             400.00
//	struck      1 of 2 visited meters, and so half of the 2 other meters       -100.00
//	restored    60 kWh of that meter, after a contest                            30.00
//	paid        twice, since the first transfer comes back                      330.00
//	corrected   1 house                                                        -100.00
//	owed                                                                        230.00
func TestMonthWithoutATerminal(t *testing.T) {
	s := newFund(t, "", "--asset-symbol EUR --expiry 14d --dispute-time 1h --dispute-window "+contestTime.String())
	now := time.Now().UTC()
	month := now.AddDate(0, 0, -now.Day()).Format("2006-01")
	m := &fundMonth{
		t: t, site: s, month: month, claimPage: "claims/grant/tana/" + month,
		ann: founderStarts(t, s, "ann"), ben: founderStarts(t, s, "ben"), grant: founderStarts(t, s, "grant"), vera: founderStarts(t, s, "vera"),
		statement: []string{"Date,Reference,Amount"},
	}
	for _, step := range []func(){
		m.addCompany, m.deposit, m.submitWrongFiles, m.submit, m.drawSample, m.verify, m.contest, m.decide,
		m.rotate, m.pay, m.payAgain, m.correct, m.keepBooks, m.report,
	} {
		step()
		for _, n := range []newcomer{m.ann, m.ben, m.grant, m.vera, m.tana} {
			n.leavesNoTrace(customerName)
		}
	}
}

func (m *fundMonth) addCompany() {
	var public string
	m.tana, public = firstStart(m.t, m.site, "tana", "Tana Power Ltd", "provider")
	from := m.month + "-01"
	agreements := fileOfLines(m.t, "agreements.csv",
		"payer,provider,market,from,price,ceiling,key file,account",
		"grant,tana,mwh,"+from+`,0.50/kWh,2000.00,tana.json,"Tana Power Ltd, `+companyIBAN+`"`,
		"grant,tana,connections,"+from+",100.00,2000.00,,")
	meters := []string{
		"meter,market,provider,payer,capacity,interval,decimals,counts from,start,highest",
		"house-1,connections,tana,grant,1,1h,0," + from + ",0,1",
	}
	for _, id := range []string{"m-1", "m-2", "m-3", "m-4"} {
		meters = append(meters, id+",mwh,tana,grant,2kW,1h,6,"+from+",0,")
	}

	m.ann.sees("act", "Your work as ann")
	m.ann.look("month-tasks")
	m.ann.begin("agreements", "sheet", agreements, "named", public, "meters", fileOfLines(m.t, "meters.csv", meters...))
	m.ann.look("month-form")
	commands := m.ann.agrees("agreements", "2,000.00 EUR", "m-4", postedForAll)
	if commands != 1 {
		m.t.Fatalf("%d reviews, want one for the key, the account, the agreement and the meters", commands)
	}
	m.ben.approves("Add provider tana", companyIBAN, "0.50 EUR per kWh", "5 meters")
	m.tana.comeIn()
}

func (m *fundMonth) deposit() {
	m.ann.task("deposit", "account", "payer/grant", "amount", "5000.00", "reference", "tranche 1")
	m.ann.agrees("deposit", "Credit 5,000.00 EUR", postedForAll)
	m.ben.approves("Credit 5,000.00 EUR")
}

// ownSheet writes the company's sheet, with the energy of the second and the fourth meter.
func (m *fundMonth) ownSheet(energyTitle, second, fourth string, more ...string) string {
	rows := append([]string{"m-1,100,", "m-2," + second + ",", "m-3,100,", "m-4," + fourth + ",", "house-1,,1"}, more...)
	lines := []string{"Meter," + energyTitle + ",Connections,Customer"}
	for i, row := range rows {
		lines = append(lines, row+","+customerName+" "+string(rune('A'+i)))
	}
	return fileOfLines(m.t, "results.csv", lines...)
}

func (m *fundMonth) submitWrongFiles() {
	m.tana.task("submit", "month", m.month, "sheet", m.ownSheet("Delivered (kWh)", "-5", "1O0"))
	m.tana.sends("submit", "Nothing was signed.", "Problems of results.csv", "Line 3", "Line 5")
	m.tana.look("month-problems")

	m.tana.begin("submit", "sheet", m.ownSheet("Delivered (kWh)", "100", "100", "house-2,,1"))
	m.tana.sends("submit", "Nothing was signed.", "Line 7", "1 unknown house")
	m.ann.task("meters", "file", m.tana.save())
	m.ann.agrees("meters", "house-2", postedForAll)
	m.ben.approves("house-2")
}

// submit claims 40 kWh too much, and corrects that with the template.
func (m *fundMonth) submit() {
	m.tana.task("template", "month", m.month, "ending", "CSV")
	template := m.tana.fetches("template", "6 meters")
	m.tana.look("month-download")

	m.tana.begin("submit", "sheet", m.ownSheet("Tokens (kWh)", "140", "100", "house-2,,1"))
	m.tana.sends("submit", "Your file leaves a question open.", "Tokens (kWh)")
	m.tana.look("month-doubt")
	m.tana.leavesNoTrace(customerName) // while the program has the file
	m.tana.fill("answer", " ")
	m.tana.sends("answer", layoutTitle, "440 kWh")
	m.tana.look("month-layout")
	m.tana.sends("accept")
	m.tana.look("month-question")
	m.tana.signsAll("submit", accepted, "420.00 EUR claimed")
	if page := m.tana.landed; page != "/claims/grant/tana/"+m.month {
		m.t.Errorf("signing leads to %s, not to the claim", page)
	}

	m.tana.task("submit", "month", m.month, "sheet", editSheet(m.t, template, func(row sheetRow) {
		if strings.HasPrefix(row["Meter"], "house") {
			row["Connections"] = "1"
		} else {
			row["Delivered (kWh)"] = "100"
		}
	}))
	m.tana.agrees("submit", "400 kWh", "2 connections", accepted, "400.00 EUR claimed")
}

func (m *fundMonth) drawSample() {
	customers := []string{"Meter,Name"}
	for i, id := range []string{"m-1", "m-2", "m-3", "m-4", "house-1", "house-2"} {
		customers = append(customers, id+","+customerName+" "+string(rune('A'+i)))
	}
	m.vera.task("request-sample", "month", m.month, "count", "2", "visits", fileOfLines(m.t, "customers.csv", customers...))
	m.vera.agrees("request-sample", "Send this file to the payer.")
	m.grant.task("answer-sample", "sample-answer", m.vera.save())
	m.grant.agrees("answer-sample", "Send this file back")
	m.vera.task("rotate")
	m.vera.sends("rotate", "Draw open ones first.")
	m.vera.task("draw-sample", "sample-drawn", m.grant.save())
	m.vera.agrees("draw-sample", "house-1", "house-2")
	m.samples = m.vera.save()
}

// verify lets the visit of the first drawn meter fail.
func (m *fundMonth) verify() {
	m.vera.begin("visits", "month", m.month, "ending", "CSV") // her computer has the draw
	result := "not_working"
	visited := editSheet(m.t, m.vera.fetches("visits"), func(row sheetRow) {
		includes(m.t, row["Name"], customerName)
		switch {
		case row["Sample"] == "":
		case strings.HasPrefix(row["Meter"], "house"):
			row["Visit"] = "pass"
		default:
			row["Visit"], result = result, "pass"
		}
	})
	m.tana.task("rows", "month", m.month, "ending", "CSV") // before the time to contest begins
	m.vera.begin("sign-sheet", "sheet", visited, "deduct", " ")
	m.vera.agrees("sign-sheet", "100 kWh from 2 other rows", accepted, "100.00 EUR struck out", "300.00 EUR accepted")
}

func (m *fundMonth) contest() {
	rows := m.tana.fetches("rows")
	m.tana.sees("/", "Check what was struck out", "100.00 EUR")
	m.tana.task("contest-sheet", "note", "photos sent", "sheet", editSheet(m.t, rows, func(row sheetRow) {
		if row["Reason"] == "not_working" {
			row["Contest"] = "x"
		}
	}))
	m.tana.agrees("contest-sheet", "photos sent", accepted)
}

// adminsRows downloads the rows of the month as an admin.
func (m *fundMonth) adminsRows() string {
	m.ann.task("rows", "month", m.month, "ending", "CSV")
	return m.ann.fetches("rows")
}

func (m *fundMonth) decide() {
	decided := editSheet(m.t, m.adminsRows(), func(row sheetRow) {
		if row["Reason"] == "not_working" {
			row["Upheld"] = "60"
		}
	})
	m.ann.task("decide-sheet", "sheet", decided, "note", "second visit")
	m.ann.agrees("decide-sheet", "60 kWh", postedForAll)
	m.ben.approves("second visit")
}

// rotate ends the old key at once, so all further pages and downloads of the company need the new one.
func (m *fundMonth) rotate() {
	m.tana.passphrase = "six other words"
	m.tana.task("rotate", "overlap", "immediately", "passphrase", m.tana.passphrase, "passphrase-again", m.tana.passphrase)
	m.tana.agrees("rotate", "gets your new passphrase", accepted, "The old key has expired.", "tana-2.key")
	if outcome := m.tana.reads(); strings.Count(outcome, m.tana.settings) != 1 {
		m.t.Errorf("want only the path of the file that needs a backup:\n%s", outcome)
	}
	m.tana.sees(m.claimPage, "330.00 EUR")
	m.tana.task("rows", "month", m.month)
	m.tana.fetches("rows")
	m.tana.leavesNoTrace(customerName)
	m.tana = m.tana.startAgain("with the permissions of Tana Power Ltd", "This browser can act")
}

func (m *fundMonth) pay() {
	m.ann.sees("/", "The admins can pay 330.00 EUR") // after the time to contest
	m.ann.reads("Left for further claims 4,670.00 EUR", "Left below the ceiling 1,670.00 EUR", "Pay claims")
	m.ann.look("month-now")
	if *fundPicture != "" {
		writePicture(m.t, m.ann.tab, *fundPicture)
	}
	m.ann.begin("pay")
	reference := m.transfer()

	m.ann.task("sepa", "month", m.month, "holder", "Minigrid Fund", "iban", fundIBAN)
	m.ann.enter("main summary", kb.Enter)
	m.ann.fill("not-at-bank", " ") // the list has this transfer
	includes(m.t, textOfFile(m.t, m.ann.fetches("sepa")), `<InstdAmt Ccy="EUR">330.00<`, companyIBAN, reference)
	m.recordPaid(reference)
	m.recordReturn(reference)
}

// transfer sends the open form "pay", and returns the reference of the only transfer in its list.
// Before the approval, ann asks for that list too early, and ben tries to pay a second time.
func (m *fundMonth) transfer(cautions ...string) (reference string) {
	m.ann.agrees("pay", "330.00 EUR", postedForAll)
	m.ann.begin("transfers", "ending", "CSV")
	m.ann.sends("transfers", "There is no download.", "have not approved 330.00 EUR")
	m.ben.sees("/", "Approve or decline")
	if now := m.ben.sees(""); strings.Contains(now, "The admins can pay") {
		m.t.Errorf("a posted payout is listed twice:\n%s", now)
	}
	m.ben.sees(m.claimPage)
	m.ben.begin("pay")
	m.ben.sends("pay", "Nothing was signed.", "Posted before: 1 transfer")

	m.ben.approves(append(cautions, "330.00 EUR")...)
	m.ben.sees("/", "Take the transfer to", "Download the")
	m.ann.begin("transfers")
	list := textOfFile(m.t, m.ann.fetches("transfers"))
	includes(m.t, list, "330.00", "Tana Power Ltd")
	if strings.Count(list, "\n") != 2 {
		m.t.Fatalf("want one transfer:\n%s", list)
	}
	return regexp.MustCompile(`TVC[\w-]+`).FindString(list)
}

// statementWith adds a movement to the bank's statement, and returns the path of the whole file.
func (m *fundMonth) statementWith(text, amount string) string {
	m.statement = append(m.statement, today()+","+text+","+amount)
	return fileOfLines(m.t, "bank.csv", m.statement...)
}

func (m *fundMonth) recordPaid(reference string) {
	m.ann.begin("record-lines", "statement", m.statementWith(reference, "-330.00"), "iban", fundIBAN)
	m.ann.agrees("record-lines", reference, postedForAll)
	m.ben.approves(reference)
	m.tana.sees(m.claimPage, "The bank has paid 330.00 EUR")
}

func (m *fundMonth) recordReturn(reference string) {
	m.ann.task("record-lines", "statement", m.statementWith("Return "+reference, "330.00"), "iban", fundIBAN)
	m.ann.agrees("record-lines", "return of "+reference, postedForAll)
	m.ben.approves("return of " + reference)
}

func (m *fundMonth) payAgain() {
	m.ann.sees(m.claimPage, "330.00 EUR came back")
	m.ann.reads("Payable 330.00 EUR", "Register a bank account")
	m.ann.look("month-claim")
	m.ann.begin("pay")
	m.recordPaid(m.transfer("The part before CAME BACK"))
	m.tana.reads("Part 2", "Paid 330.00 EUR")
}

func (m *fundMonth) correct() {
	corrected := editSheet(m.t, m.adminsRows(), func(row sheetRow) {
		if row["Meter"] == "house-2" {
			row["Eligible"] = "0"
		}
	})
	m.ann.task("correct-sheet", "sheet", corrected, "note", "connected before")
	if question := m.ann.sends("correct-sheet"); strings.Contains(question, "not_working") {
		m.t.Errorf("the question has rows that it does not correct:\n%s", question)
	}
	m.ann.signsAll("correct-sheet", "house-2", "100.00 EUR", postedForAll)
	m.ben.approves("connected before")
}

// provenMonth has texts of the claim's proof.
var provenMonth = []string{
	"this proof is genuine", "grant paid 330.00 EUR", "2 of 4 meters were drawn", "1 of 2 visits failed", "1 partly upheld",
	"Accepted 260 kWh 130.00 EUR", "Owed 1 connection 100.00 EUR", "-01: came back", "-02: paid", "Paid above the owed amount 100.00 EUR",
}

// keepBooks gets the company's proof and statement.
func (m *fundMonth) keepBooks() {
	m.tana.sees(m.claimPage, "230.00 EUR")
	m.tana.reads("Owed 230.00 EUR")
	m.tana.begin("proof", "sample", m.samples)
	proof := textOfFile(m.t, m.tana.fetches("proof"))
	includes(m.t, openFile(m.t, shared.tab(m.t), proof), provenMonth...)

	// The money may have moved on both sides of a month's end.
	var movements string
	delivery, err := time.Parse("2006-01", m.month)
	must(m.t, err)
	for month := delivery.AddDate(0, 1, 0); month.Before(time.Now()); month = month.AddDate(0, 1, 0) {
		m.tana.task("statement", "month", month.Format("2006-01"), "format", "CSV")
		movements += textOfFile(m.t, m.tana.fetches("statement"))
	}
	includes(m.t, movements, ",30.00,330.00,EUR", ",-330.00,0.00,EUR", ",330.00,330.00,EUR,,,,return of TVC", ": 100.00 EUR.")
}

func (m *fundMonth) report() {
	t := m.t
	m.grant.task("results", "from", m.month, "until", m.month, "ending", "CSV")
	results := textOfFile(t, m.grant.fetches("results"))
	includes(t, results, "Net,1,connection,100.00,EUR", "Net,260,kWh,130.00,EUR",
		"Total: Claimed,,,400.00", "Total: Owed,,,230.00", "Total: Paid,,,330.00", "Total: Overpaid,,,100.00")

	m.ann.task("report", "from", m.month, "until", m.month, "sample", m.samples)
	archive, err := zip.OpenReader(m.ann.fetches("report"))
	must(t, err)
	folder := filepath.Join(t.TempDir(), "report")
	must(t, errors.Join(os.CopyFS(folder, archive), archive.Close()))
	for _, file := range archive.File {
		if strings.Contains(textOfFile(t, filepath.Join(folder, file.Name)), customerName) {
			t.Errorf("%s names a customer", file.Name)
		}
	}

	rig.Stop(t, m.site.programs...) // the donor needs no node
	donor := &person{t: t, tab: shared.tab(t)}
	do(t, donor.tab, chromedp.Navigate("file://"+filepath.Join(folder, "index.html")))
	includes(t, donor.sees("", "Tana Power Ltd"), "Net connections 1 connection Net energy 260 kWh Owed 230.00 EUR Paid 330.00 EUR")
	includes(t, donor.follow("a", "genuine, and has all decisions up to"), provenMonth...)
	includes(t, m.site.typed(t, "receipt verify "+folder), "verified", "230.00 EUR owed, 330.00 EUR paid")
}
