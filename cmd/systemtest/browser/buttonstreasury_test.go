//go:build system

package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// treasuryRules give a vote an hour. A payment below 100.00 is final within seconds. A larger one needs two
// confirmations, and can be taken back for an hour.
const treasuryRules = `{"grace_epochs": "720", "four_eyes_above": "10000", "brackets": [
	{"from_amount": "0", "quorum": [{"house": "operators", "ppm": 600000}],
		"vote_window_epochs": "720", "timelock_epochs": "0", "rollback_window_epochs": "1"},
	{"from_amount": "10000", "quorum": [{"house": "operators", "ppm": 600000}],
		"vote_window_epochs": "720", "timelock_epochs": "0", "rollback_window_epochs": "720"}]}`

func TestButtonsForTheTreasury(t *testing.T) {
	rules := filepath.Join(t.TempDir(), "rules.json")
	must(t, os.WriteFile(rules, []byte(treasuryRules), 0o600))
	fund := newFund(t, "", "--treasury "+rules)
	scene{fund, t}.byAdmins("deposit --account treasury --amount 1000.00 --reference start")
	fund.play(t, "a proposal", proposeAndReject)
	fund.play(t, "a large payment", confirmAndTakeBack)
	fund.play(t, "an invoice", payInvoiceBySEPA)
	fund.play(t, "two instalments", proposeInstalments)
}

// approvedPayment returns the id of a payment that cleo has proposed, and that has its votes.
func (s scene) approvedPayment(flags string) string {
	id := s.find(`disbursement (\w{64})`, s.by("cleo", "treasury submit --open "+flags))
	s.by("ben", "treasury vote --verdict approve "+id)
	s.by("cleo", "treasury vote --verdict approve "+id)
	return id
}

func proposeAndReject(s scene) {
	ann := s.arrives("ann")
	ann.task("propose", "to", "grant", "amount", "12.50", "title", "--yes <b>Cake</b>", "memo", "No. 7", "open", " ")
	ann.signsAlone("propose", `12.50 EUR to payer/grant: "--yes <b>Cake</b>"`)
	page := ann.goesTo("/", "Vote on “--yes <b>Cake</b>”")
	ann.signsAlone("vote-against", "Votes AGAINST")
	s.by("ben", "treasury vote --verdict reject "+filepath.Base(page))
	s.shows("treasury list", "rejected.*Cake")
}

func proposeInstalments(s scene) {
	first := s.approvedPayment("--to grant --amount 30.00 --title Mast --invoice RE-14")
	ann := s.arrives("ann")
	ann.task("propose", "to", "grant", "amount", "20.00", "title", "Rest of the mast", "invoice", "re 014")
	ann.press("propose", "Nothing was signed.", first[:12])
	ann.enter("main summary", kb.Enter)
	ann.fill("besides", first[:12])
	ann.signsAlone("propose", "re 014")
	s.shows("treasury list", "draft.*Rest of the mast")
}

func confirmAndTakeBack(s scene) {
	id := s.approvedPayment("--to grant --amount 500.00 --title Inverter")
	ann := s.arrives("ann")
	page := ann.goesTo("/", "Confirm “Inverter”")
	ann.signsAlone("confirm", id+", and confirms it")
	s.by("ben", "treasury execute "+id)

	ann.sees(page, "Roll it back")
	ann.fill("reason", "never delivered")
	s.decides(ann, "rollback", "Takes back disbursement "+id)
	s.shows("treasury list", "rolled.back.*Inverter")
}

func payInvoiceBySEPA(s scene) {
	s.byAdmins("treasury set-payee acme --address Acme,~" + austrianIBAN)
	page := "payments/" + s.approvedPayment("--to acme --amount 40.00 --title Cable --memo Invoice~17")
	ann := s.arrives("ann")
	ann.sees(page, "Order the transfer to acme")
	ann.seesNoCommand()
	ann.begin("payouts")
	s.decides(ann, "payouts", `40.00 EUR from payee/acme to "Acme, AT61`)
	ann.sees(page, "Approved by ann and ben. Not taken.")
	ann.begin("payouts-sepa", "holder", "Fund", "iban", "DE89370400440532013000")
	s.fileHas(ann.downloads("payouts-sepa"), austrianIBAN, "DE89370400440532013000", `"EUR">40.00<`, "Invoice 17")
	ann.seesNoCommand()

	ann.sees(page, "Taken to the bank by ann.", "Download the file again")
	ann.begin("record-result", "result", "Paid")
	s.decides(ann, "record-result", "paid: 40.00 EUR from payee/acme")
	s.shows("treasury withdrawals", "paid.*Acme")

	reference := s.find(`(TV-[\w-]+)`, ann.sees(page, "arrived."))
	s.byAdmins("deposit --account treasury --amount 40.00 --reference return~of~" + reference)
	ann.sees("transfers", "Returned", "Repeat the payment")
	ann.look("transfers")
	ann.begin("repeat")
	ann.signsAlone("repeat", `40.00 EUR to payee/acme: "Cable"`)
	ann.sees(page, "It is paid again by")
	ann.sees("transfers", "Another payment repeats it.")
	ann.sees("act/new/repeat?repeats="+filepath.Base(page), "Repeat the payment")
	ann.press("repeat", "Nothing was signed.")
}
