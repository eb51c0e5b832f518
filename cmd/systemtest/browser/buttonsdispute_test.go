//go:build system

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

func TestButtonsForDisputes(t *testing.T) {
	fund := newFund(t, "--with-oracle otto", "--quorum-ppm 1000000 --dispute-window 1h --dispute-time 1h")
	fund.play(t, "a second verifier", repeatVerdicts)
	fund.play(t, "the parties agree", disputeAndAgree)
	fund.play(t, "the admins decide", disputeAndDecide)
	fund.play(t, "a provider disputes", disputeAsProvider)
}

// heldClaim returns the name of a new company's claim that both verifiers have accepted.
func (s scene) heldClaim(company string, meters int) string {
	claim := s.company(company, meters)
	s.verifies(claim)
	s.by("otto", "claim approve "+claim)
	s.shows("claim show "+claim, "held")
	return claim
}

func repeatVerdicts(s scene) {
	claim := s.company("kivu", 1)
	otto := s.arrives("otto")
	otto.goesTo("/", "Claim "+claim)
	s.by("vera", "claim sign "+otto.downloads("xlsx", ".xlsx"))
	otto.goesTo("", "Back to the page")
	otto.enter("#sheet summary", kb.Enter)
	otto.signsAlone("approve-claim", "Votes on 1 reading of market mwh: accepts all")
	s.shows("claim show "+claim, "held")
}

func disputeAndAgree(s scene) {
	s.heldClaim("sola", 1)
	grant, sola := s.arrives("grant"), s.arrives("sola")
	grant.goesTo("meters/sola-1", "100.00 EUR")
	grant.begin("dispute", "owed", "70 kWh", "note", "ten days dark")
	grant.signsAlone("dispute", "only 70,000 register units are owed")

	sola.sees("/", "Answer the dispute of grant")
	sola.follow(`a[href*="/disputes/"]`, "ten days dark")
	page := sola.place()
	sola.signsAlone("agree", `"ten days dark" (dispute`)
	sola.sees(page, "Provider and payer agreed", "Back to the payer\n30.00 EUR")
}

func disputeAsProvider(s scene) {
	claim := s.company("mara", 1)
	reading := s.find(`"number": "(\d+)"`, s.shows("oracle readings --market mwh --json", "mara-1"))
	s.by("vera", "oracle attest --market mwh --from "+reading+" --to "+reading+" --exclude "+reading+":40kWh:no_evidence")
	s.by("otto", "claim approve "+claim)
	s.shows("claim show "+claim, "held")

	mara := s.arrives("mara")
	page := mara.goesTo("meters/mara-1", "60.00 EUR")
	mara.begin("dispute-excluded", "owed", "80")
	mara.press("dispute-excluded", "has no unit")
	mara.fill("owed", "101 kWh")
	mara.press("dispute-excluded", "can be at most 100 kWh")
	mara.sees(page, "60 kWh")
	mara.begin("dispute-excluded", "note", "all was delivered")
	mara.signsAlone("dispute-excluded", "100 kWh")

	mara.sees(page, "60 kWh", "40 kWh")
	mara.begin("dispute-own", "owed", "50 kWh")
	mara.signsAlone("dispute-own", "costs you the difference")
	mara.sees("providers/mara", "still owes 50.00 EUR")
}

// disputeAndDecide begins with a correction, whose rows lead to disputes while their money is held.
func disputeAndDecide(s scene) {
	claim := s.heldClaim("tana", 2)
	ann := s.arrives("ann")
	ann.sees("claims/"+claim, "The sheet")
	sheet := strings.ReplaceAll(string(awaitFile(s.t, ann.downloads("csv"))), "100,100,", "100,60,")
	ann.task("correct-sheet", "sheet", s.file("lower.csv", sheet), "note", "audit")
	ann.press("correct-sheet", "so dispute it")
	ann.seesNoCommand()
	for _, row := range []string{"first", "last"} {
		ann.follow(".rows tr:" + row + `-child a[href*="/new/dispute?"]`)
		ann.signsAlone("dispute", "only 60,000 register units are owed")
		ann.goesTo("", "Back to the page")
	}

	ann.sees("/", "Meter tana-1, 40 kWh", "Meter tana-2, 40 kWh", "40.00 EUR")
	page := ann.goesTo("/", "Decide the dispute of ann")
	ann.enter("main summary", kb.Enter)
	ann.fill("upheld", "15 kWh")
	s.decides(ann, "uphold-part", "the opener is right about 15 kWh")
	ann.sees(page, "right about 15 kWh, a part of the disputed 40.00 EUR", "The admins decided", "Back to the payer\n15.00 EUR")

	page = ann.goesTo("/", "Decide the dispute of ann")
	ann.fill("note", "the meter was right")
	s.decides(ann, "dismiss", "is dismissed")
	if shown := ann.sees(page, "ann was not right about 40.00 EUR", "the meter was right"); strings.Contains(shown, "stays held") {
		s.t.Errorf("a dispute that has ended holds no money:\n%s", shown)
	}
}
