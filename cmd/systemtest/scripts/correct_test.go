//go:build system

package scripts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/oracle"
)

// fundOfHouses returns a fund under rules 2 in which sola has so many houses at 350.00, from two months ago.
func fundOfHouses(t *testing.T, houses int) *fund {
	f := newFund(t, "", "--dispute-window 1s --max-reading-age 120d")
	from := monthAgo(2) + "-01"
	f.run("key new --principal sola --role provider --out sola.key")
	f.write("agreements.csv", agreementTitles, "grant|sola|connections|"+from+"||350.00|none|sola.json|Sola Ltd, account 1")
	meters := []string{meterTitles}
	for i := range houses {
		meters = append(meters, house(fmt.Sprint("h-", i+1), "sola", from))
	}
	f.write("meters.csv", meters...)
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.run("deposit --account payer/grant --amount 99000.00 --reference tranche-1" + desk)
	return f
}

// paidHouses returns such a fund that has paid for three houses.
func paidHouses(t *testing.T) (f *fund, name string) {
	f = fundOfHouses(t, 4)
	name = f.claimHouses(monthAgo(2), "h-1|1", "h-2|1", "h-3|1")
	f.await("payable", "claim show --key ann.key "+name)
	f.run("claim pay %s --out transfers.csv"+desk, name)
	f.bankPays("transfers.csv")
	return f, name
}

// claimHouses has sola submit a month, and vera accept all of it.
func (f *fund) claimHouses(month string, rows ...string) (name string) {
	name = "grant/sola/" + month
	f.write("in.csv", append([]string{"Meter|Connections"}, rows...)...)
	f.run("claim submit in.csv --key sola.key --yes --month %s", month)
	f.run("claim sheet %s --out %s.csv --key vera.key", name, month)
	f.run("claim sign %s.csv --key vera.key --yes", month)
	return name
}

func (f *fund) activateCorrections() {
	f.run("rules raise --newest --wait-final" + desk)
	f.await("follows rules 4", "rules show --key ann.key")
}

// approve signs the command that an output has posted.
func (f *fund) approve(posted string, patterns ...string) {
	f.Helper()
	f.expect(0, "command approve "+postedID.FindStringSubmatch(posted)[1]+" --key ben.key --yes", patterns...)
}

// On a terminal, the admins of a fund under rules 2 are offered the activation first. The correction goes on after it.
func TestCorrectOffersTheActivation(t *testing.T) {
	t.Parallel()
	f, _ := paidHouses(t)
	f.fill(monthAgo(2)+".csv", "visits.csv", "h-1 Eligible=0 Reason=not_found")
	f.await("3 nodes know rules 3", "rules show --key ann.key")
	term := rig.StartInTerminal(t, f.command(t.Context(), "claim correct visits.csv --key ann.key --key ben.key --submit"))
	for _, question := range []string{`Its\s+activation\s+comes\s+first.*Activate protocol version 3`, `accepted: raise_rules.*Claw back 350.00 USD from sola`} {
		awaitScreen(t, term, `(?s)`+question+`.*\[yes/no\]`)
		term.Type(t, "yes\n")
	}
	f.must(term.Wait(t))
	f.await(`used +700\.00`, "agreement show grant/sola --key ann.key")
}

// Three paid houses do not exist. The admins drop one row as a mistake, later income covers one, and sola repays the last.
func TestCorrectAPaidClaim(t *testing.T) {
	t.Parallel()
	f, name := paidHouses(t)
	f.put("events.txt", "", 0o600)
	f.background("watch --events --only claim --key grant.key --exec", `echo "$EVENT $CLAIM" >>events.txt`)
	f.fill(monthAgo(2)+".csv", "visits.csv", "h-1 Eligible=0 Reason=not_found", "h-2 Eligible=0", "h-3 Eligible=0")
	f.expect(1, "claim correct visits.csv"+desk, "needs protocol version 3", "rules raise")
	f.activateCorrections()

	posted := f.run("claim correct visits.csv --post --yes --key ann.key")
	f.checkForgedCorrection()
	f.approve(posted, "Claim "+name+" loses 1,050.00 USD", "meter h-2: 1 connection", "lacks 1,050.00 USD")
	f.expect(0, "claim correct visits.csv"+desk, "nothing to sign")
	f.expect(0, "agreement show grant/sola --key sola.key", `used +0\.00`, `corrected +1,050\.00`)
	f.checkOwedCorrections()

	explained := strings.Join(strings.Fields(f.run("explain dispute/connections/3 --key ann.key")), " ")
	drop := regexp.MustCompile(`tallyvault (treasury record-payout .*?)--reference '(.*?)'(.*?--post)`).FindStringSubmatch(explained)
	dropped, err := f.shell().Command(t.Context(), drop[1]+drop[3]+" --yes --key ann.key --reference", drop[2]).CombinedOutput()
	f.must(err)
	f.approve(string(dropped), "drops the correction of meter h-3")
	later := f.claimHouses(monthAgo(1), "h-4|1")
	f.await("paid that back", "explain dispute/connections/1 --key grant.key")
	f.run("deposit --account provider/sola --amount 350.00 --reference repaid-1" + desk)
	f.await("paid that back", "explain dispute/connections/2 --key grant.key")

	if a, b := f.claim(name), f.claim(later); a.Amounts.Owed != "35000" || a.Amounts.Corrected != "70000" || b.Amounts.Owed != "35000" {
		t.Errorf("the claims are %+v and %+v", a.Amounts, b.Amounts)
	}
	f.expect(0, "agreement show grant/sola --key sola.key", `used +700\.00`)
	f.checkCollectedCorrections(name)
	rig.Await(f, "the events", func() error {
		return rig.Lacks(string(f.file("events.txt")), "claim.corrected "+name, "claim.correction_dropped "+name, "claim.repaid "+name)
	})
}

// checkForgedCorrection changes the amount in a file. Nobody signs it, although the rules would accept it.
func (f *fund) checkForgedCorrection() {
	f.run("claim correct visits.csv --out right.json --key ann.key --yes")
	var file struct {
		PayloadType string `json:"payloadType"`
		Payload     []byte `json:"payload"`
		Signatures  []any  `json:"signatures"`
	}
	f.must(json.Unmarshal(f.file("right.json"), &file))
	file.Payload = bytes.Replace(file.Payload, []byte(`"35000"`), []byte(`"34999"`), 1)
	file.Signatures = []any{}
	forged, err := json.Marshal(file)
	f.must(err)
	f.put("unsigned.json", string(forged), 0o600)
	f.expect(1, "sign unsigned.json --key ann.key --key ben.key --yes --submit", "held back", "still has 1 connection for 350.00 USD")
}

// checkOwedCorrections reads three owed rows. None is a bank transfer.
func (f *fund) checkOwedCorrections() {
	f.expect(0, "statement --key sola.key", `owed to grant +350\.00`)
	f.expect(0, "statement --key grant.key", `to come back +350\.00`)
	f.expect(0, "treasury export --format hledger --key ann.key", "owes 350.00 USD to payer/grant for a correction of meter h-1")
	f.expect(0, "treasury balance --key ann.key", "Owed for corrections")
	f.await("sola owes 1,050.00 USD for corrections", "status --key ann.key")
	for _, line := range []string{"treasury withdrawals", "treasury payouts", "treasury reconcile bank.csv"} {
		if out := f.run("%s --key ann.key", line); strings.Contains(out, "correction") {
			f.Errorf("%s takes a correction for a bank transfer:\n%s", line, out)
		}
	}
}

// checkCollectedCorrections compares statements, books, the bank, a walk, the proof and the audit.
func (f *fund) checkCollectedCorrections(name string) {
	f.expect(0, "statement --format csv --key sola.key", `refund.*correction connections/1.*-350\.00|refund.*-350\.00.*correction connections/1`)
	f.expect(0, "statement --format json --key grant.key", `"reason": ?"refund",\s*"movements": ?"2",\s*"in": ?"70000"`)
	f.expect(0, "treasury export --format hledger --key ann.key", `meter h-2, paid back to grant\n.*providers:sola +350\.00 USD\n.*payers:grant +-350\.00 USD`)
	f.expect(0, "treasury export --format csv --balances --key ann.key --month "+thisMonth.String(), `payers:grant.*98300\.00`)

	today := time.Now().UTC().Format(time.DateOnly)
	lines := fmt.Sprintf("%s%s,tranche-1,99000.00\n%[2]s,repaid-1,350.00\n", f.file("bank.csv"), today)
	f.must(os.WriteFile(f.path("all.csv"), []byte(lines), 0o600))
	f.expect(0, "treasury reconcile all.csv --key ann.key", "3 of 3 movements", "books end with 98,300.00 USD")

	f.run("receipt get --settlement 1 --market connections --walk --notices --out walk.json --key sola.key")
	f.expect(0, "receipt verify walk.json --walk", "Corrections took back 350.00 USD")
	f.run("receipt get --dispute 1 --market connections --out paid.tlog-proof --key sola.key")
	f.expect(0, "receipt verify paid.tlog-proof", "sola paid 350.00 USD back to grant")
	f.run("claim proof %s --out proof --key ann.key", name)
	f.expect(0, "receipt verify proof.json", `Recovered +700\.00`)
	f.expect(0, "claim list --key ann.key", `STAGE +RECOVERED`, `paid +700\.00`)
	node := firstGroup(`api (https://\S+)`, f.nodes[0].Output())
	f.run("audit --key ann.key --journal %s", node)
}

// Commands are posted at one time and approved at another, and the last signer's review decides.
func TestCorrectionsThatWait(t *testing.T) {
	t.Parallel()
	const houses = oracle.MaxCorrectionRows + 4
	f := fundOfHouses(t, houses)
	f.activateCorrections()
	var rows, struck []string
	for i := range houses {
		rows = append(rows, fmt.Sprintf("h-%d|1", i+1))
		struck = append(struck, fmt.Sprintf("h-%d Eligible=0", i+1))
	}
	f.await("payable", "claim show --key ann.key "+f.claimHouses(monthAgo(2), rows...))
	f.run("treasury withdraw --amount 91000.00 --key sola.key --yes")
	post := func(changes ...string) string {
		f.fill(monthAgo(2)+".csv", "visits.csv", changes...)
		return f.run("claim correct visits.csv --post --yes --key ann.key")
	}
	refuse := func(id string, patterns ...string) {
		f.expect(1, "command approve --key ben.key --yes "+id, patterns...)
	}

	out := post(struck[:houses-2]...)
	f.must(rig.Lacks(out, "withdrawal of 91,000.00 USD is requested", "treasury recall [0-9a-f]{64}"))
	ids := postedID.FindAllStringSubmatch(out, -1) // of two commands, and of both together
	refuse(ids[1][1], "correction 1 must take effect first")
	f.run("command approve %s --key ben.key --yes", ids[2][1])
	f.expect(0, "agreement show grant/sola --key ann.key", `used +700\.00`)

	f.run("admin rules --delay 1h" + desk)
	first := post(struck[houses-2])
	second := post(struck[houses-1])
	f.must(rig.Lacks(second, "only one of the two can take effect"))
	f.approve(first, "NOT IN EFFECT YET")
	refuse(postedID.FindStringSubmatch(second)[1], "replaces the waiting command", "lacks its units of meter h-259")
	f.approve(post(struck[houses-1]), "Corrects 2 released settlements")
	f.expect(0, "explain agreement/grant/sola --key grant.key", `owes\s+700\.00\s+USD\s+back`)
}

// A sheet is posted as two commands, and then takes effect as one. The second posted command now has the next number.
func TestASheetThatIsSplitTwiceCountsOnce(t *testing.T) {
	t.Parallel()
	f, month := smallFund(t, "", "--dispute-window 1s", "none"), monthAgo(3)
	name := "grant/sola/" + month
	f.activateCorrections()
	f.write("in.csv", "Meter|kWh", "roof|30", "m-000123|30")
	f.run("claim submit in.csv --key sola.key --yes --month %s", month)
	f.run("claim sheet %s --out check.csv --key vera.key", name)
	f.run("claim sign check.csv --key vera.key --yes")
	f.await("payable", "claim list --key ann.key")

	f.fill("check.csv", "visits.csv", "roof Eligible=20", "m-000123 Eligible=20")
	posted := f.run("claim correct visits.csv --rows-per-command 1 --post --yes --key ann.key")
	ids := postedID.FindAllStringSubmatch(posted, -1) // of two commands, and of both together
	f.expect(0, "command pending --key ben.key", "(?ms)^"+ids[0][1]+".*^"+ids[1][1])
	f.run("claim correct visits.csv --wait-final" + desk)
	for _, id := range []string{ids[2][1], ids[1][1]} {
		f.expect(1, "command approve --key ben.key --yes "+id, "corrected after this command was planned")
	}
	f.expect(0, "agreement show grant/sola --key ann.key", `corrected +2\.00`)
	f.run("command decline %s --reason done --key ann.key", ids[0][1])
	f.expect(1, "command approve --key ben.key --yes "+ids[2][1], "the rest may wait under a new one")

	// A new plan knows the first correction.
	f.fill("check.csv", "visits.csv", "roof Eligible=10")
	f.run("claim correct visits.csv" + desk)
	f.expect(0, "agreement show grant/sola --key ann.key", `corrected +3\.00`)
}
