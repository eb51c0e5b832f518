//go:build system

package scripts

import "fmt"

// contestedRows is how many rows of a far fund's claim are struck, contested, decided and corrected.
const contestedRows = 200

// contestSetup has a second oracle, and leaves time for a contest.
var contestSetup = farSetup{people: "--with-oracle officer", disputeWindow: "1h"}

// contestedMonth measures the verbs of a claim that a quiet month lacks.
func (f *farFund) contestedMonth() {
	claim := "grant/sola/" + monthAgo(1)
	f.activateCorrections()
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 100000.00 --reference tranche-1" + desk)
	f.run("claim submit in.csv --key sola.key --yes --month %s", monthAgo(1))

	f.verb("sample request", "claim sample --count 20 --out sample.json --key vera.key "+claim)
	f.verb("sample answer", "claim sample sample.json --key grant.key")
	f.run("claim sample sample.json --key vera.key") // it needs no node

	// A kWh costs 0.125 USD, so these numbers of units are whole cents.
	f.fillContested(claim, "vera", "Eligible=0 Reason=not_working")
	f.run("claim sign filled.csv --key vera.key --yes")
	f.verb("claim approve", "claim approve --key officer.key --yes "+claim, "struck out")

	f.fillContested(claim, "sola", "Contest=8")
	f.verb("claim contest", "claim contest filled.csv --key sola.key --yes", `200 disputes about 200\.00 USD`)

	f.fillContested(claim, "ann", "Upheld=4")
	f.postAndApprove("decide", "claim decide filled.csv --post", "")
	f.await(`Released +100\.00`, "claim show --key ann.key "+claim)

	f.fillContested(claim, "ann", "Eligible=2")
	f.links.awaitFinal() // or the check of the receipts would poll
	f.postAndApprove("correct", "claim correct filled.csv --post", "")
	f.expect(0, "agreement show grant/sola --key sola.key", `corrected +50\.00`)
	f.verb("claim list", "claim list --key ann.key", "sola")
}

// fillContested writes a person's sheet to filled.csv, with the same cells in all contested rows.
// These rows are spread over the claim.
func (f *farFund) fillContested(claim, person, cells string) {
	sheet := fmt.Sprintf("sheet-%d.csv", f.typed)
	f.run("claim sheet %s --out %s --key %s.key", claim, sheet, person)
	var changes []string
	for row := 0; row < claimRows; row += claimRows / contestedRows {
		changes = append(changes, farMeter(row)+" "+cells)
	}
	f.fill(sheet, "filled.csv", changes...)
}
