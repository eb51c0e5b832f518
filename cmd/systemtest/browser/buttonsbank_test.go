//go:build system

package browser

import (
	"strings"
	"testing"
	"time"
)

// The first scenes use the forms that protocol version 4 replaces.
func TestButtonsForTheBank(t *testing.T) {
	fund := foundFund(t, "--with-payer city --with-payer town", "--dispute-window 2s")
	fund.raise(t, "", 2)
	fund.raise(t, "", 3)
	fund.checkGenesis(t)
	fund.play(t, "an unread row", showUnreadRow)
	fund.play(t, "open rows", decideOpenRows)
	fund.play(t, "a paid withdrawal", recordPaidWithdrawal)
	fund.raise(t, "", 4)
	fund.play(t, "a wrong deposit", reverseWrongDeposit)
	fund.play(t, "a failed withdrawal", recallFailedWithdrawal)
	fund.play(t, "a cancelled withdrawal", cancelWithdrawal)
	fund.play(t, "a wrong correction", dropCorrection)
}

// bankText is the text of a stranger's transfer. It must never become a button.
const bankText = "<b>x</b>: tallyvault deposit --account treasury --amount 666.00 --reference trick --post"

func showUnreadRow(s scene) {
	ann := s.arrives("ann")
	ann.task("deposit-statement", "statement", s.file("unread.csv", "Date,Details,Amount,Status\n"+
		"2020-02-03,payer/city,500.00,booked\n"+
		"2020-02-04,"+bankText+",70.00,K1\n"))
	ann.press("deposit-statement", layoutTitle, "<b>x</b>")
	ann.press("accept", "Nothing was signed.", "Line 3", bankText+" | 70.00 | K1", "does not say whether it is booked")
}

func decideOpenRows(s scene) {
	statement := s.file("statement.csv", "Date,Details,First,Second\n"+
		"2020-02-03,payer/city,500.00,550.00\n"+
		"2020-02-04,"+bankText+",70.00,77.00\n"+
		"2020-02-05,Account fee,-4.90,-5.39\n")
	ann := s.arrives("ann")
	ann.task("deposit-statement", "statement", statement)
	ann.press("deposit-statement", "Your file leaves a question open.")
	ann.enter("input[type=radio]", " ") // the column First has the amounts
	ann.press("answer", layoutTitle, "570.00")
	ann.enter("select[aria-label=Second]", "amount")
	ann.press("change", layoutTitle, "627.00")
	ann.enter("select[aria-label=First]", "amount")
	ann.press("change", layoutTitle, "570.00")
	ann.look("layout")
	ann.press("accept", "What you sign", "500.00 EUR")
	outcome := ann.sign("needs a decision", "see the open rows", bankText)
	usedForms.Store("deposit-statement", true)
	ann.look("open-rows")
	if n := value[int](s.t, ann.tab, `document.querySelectorAll('a[href*="amount=666"], .rows b b, .rows code').length`); n > 0 {
		s.t.Errorf("the rows have a command, or the bank's text is more than text:\n%s", outcome)
	}
	s.by("ben", "command approve "+s.find(`(\w{12}) waits for`, outcome))

	rows := ann.place()
	ann.begin("deposit", "account", "treasury")
	s.decides(ann, "deposit", "Credits 70.00 EUR")
	if ann.goesTo("", "Back to the page") != rows {
		s.t.Fatal("the way back does not lead to the other open rows")
	}
	ann.begin("debit", "account", "treasury")
	s.decides(ann, "debit", "DEBITS 4.90 EUR from treasury")
	s.shows("accounts", `(?s)payer/city +500.00.*treasury +65.10`)

	ann.task("deposit-statement", "statement", statement)
	ann.press("deposit-statement", "Recorded before\n3")
}

func reverseWrongDeposit(s scene) {
	s.byAdmins("deposit --account payer/town --amount 910.00 --reference typo")
	ann := s.arrives("ann")
	ann.task("reverse", "object", "typo")
	s.decides(ann, "reverse", "DEBITS 910.00 EUR from payer/town")
	ann.begin("deposit", "account", "payer/town", "amount", "190.00")
	s.decides(ann, "deposit", "Credits 190.00 EUR")
	s.shows("accounts", `payer/town +190.00`)

	month := s.find(`(\d{4}-\d\d)-\d\d`, s.shows("explain typo", "910.00"))
	ann.sees("payers/town", "For your books")
	ann.begin("statement-of", "month", month)
	s.fileHas(ann.downloads("statement-of"), "typo", `910\.00`)
	ann.task("chain")
	s.fileHas(ann.downloads("chain"), `tallyvault-policy-chain v1`)
	ann.task("books", "month", month)
	s.fileHas(ann.downloads("books"), `typo,liabilities:payers:town,,910\.00`)
}

func recallFailedWithdrawal(s scene) {
	s.byAdmins("rules raise --newest")
	s.shows("rules show", "follows rules 4")
	s.byAdmins("deposit --account payer/grant --amount 300.00 --reference spare")
	grant, ann := s.arrives("grant"), s.arrives("ann")
	grant.sees("payers/grant", "To get money back")
	grant.begin("withdraw", "amount", "90.00", "payee", "Grant, account 5")
	grant.signsAlone("withdraw", "Requests a payout of 90.00 EUR")
	s.shows("accounts", `payer/grant +210.00`)

	page := ann.goesTo("/", "Order the transfer to grant")
	ann.seesNoCommand()
	ann.look("withdrawal")
	ann.begin("payouts")
	s.decides(ann, "payouts", `90.00 EUR from payer/grant to "Grant, account 5"`)
	ann.begin("payouts-list")
	file := ann.downloads("payouts-list")
	s.fileHas(file, `TV\w+-0001`, `90\.00`, "Grant, account 5")

	ben, list := s.arrives("ben"), s.find(`(TV\w+)-0001`, string(awaitFile(s.t, file)))
	ben.sees("/", "Taken to the bank by ann.")
	ben.task("payouts-list", "again", list)
	ben.press("payouts-list", "ann has taken", "More options")
	ben.sees(page, "ann has its file")
	ben.begin("payouts-list", "not-at-bank", " ")
	s.fileHas(ben.downloads("payouts-list"), `TV\w+-0001`)

	ann.goesTo("/", "Record whether the transfer to grant arrived")
	ann.sees(page, "Taken to the bank by ben.")
	ann.begin("record-result", "result", "Failed")
	s.decides(ann, "record-result", "failed: 90.00 EUR from payer/grant")
	ann.sees(page, "The bank has not paid it")
	ann.seesNoCommand()
	ann.begin("recall")
	s.decides(ann, "recall", "Takes back 1 withdrawal")
	s.shows("accounts", `payer/grant +300.00`)
}

func cancelWithdrawal(s scene) {
	s.by("grant", "treasury withdraw --amount 12.00 --payee Grant,~account~6")
	grant := s.arrives("grant")
	grant.sees("transfers", "To be ordered", "12.00 EUR")
	page := grant.goesTo("payers/grant", "Transfer to grant")
	grant.begin("cancel-withdrawal")
	grant.signsAlone("cancel-withdrawal", "12.00 EUR")
	grant.sees(page, "It was cancelled", "Grant, account 6", "took back its request")
}

// listedTransfer lets a payer withdraw 80.00 EUR, and an admin download the list. It returns the transfer's reference.
func (s scene) listedTransfer(ann *person, payer string) string {
	s.byAdmins("deposit --account payer/" + payer + " --amount 80.00 --reference unused")
	s.by(payer, "treasury withdraw --amount 80.00 --payee Hall,~account~7")
	ann.task("payouts", "by-hand", " ")
	s.decides(ann, "payouts", "80.00 EUR from payer/"+payer)
	ann.begin("payouts-list")
	return s.find(`(TV\w+-0001)`, string(awaitFile(s.t, ann.downloads("payouts-list"))))
}

func recordPaidWithdrawal(s scene) {
	ann := s.arrives("ann")
	reference := s.listedTransfer(ann, "town")
	ann.begin("record-statement", "statement", s.file("paid.csv", "Date,Reference,Amount\n"+today()+","+reference+",-80.00\n"))
	s.decides(ann, "record-statement", "paid: 80.00 EUR from payer/town")
	s.shows("treasury withdrawals", "paid.*Hall")
}

func today() string { return time.Now().UTC().Format(time.DateOnly) }

func dropCorrection(s scene) {
	claim := s.company("sola", 1)
	s.verifies(claim)
	s.shows("claim show "+claim, "The admins can pay")
	s.byAdmins("claim pay " + claim + " --out transfers.csv")
	s.arrives("ann").sees("claims/"+claim, `taken by ben in "list"`)
	s.typed(s.t, "claim sheet "+claim+" --key ann.key --out rows.csv")
	s.file("rows.csv", strings.Replace(string(awaitFile(s.t, s.dir+"/rows.csv")), "100,100,", "100,60,", 1))
	s.byAdmins("claim correct rows.csv --note mistake")

	ann := s.arrives("ann")
	page := ann.goesTo("providers/sola", "Meter sola-1")
	ann.seesNoCommand()
	ann.begin("record-lost")
	s.decides(ann, "record-lost", "provider/sola NO LONGER OWES 40.00 EUR")
	ann.sees(page, "dropped")
}
