//go:build system

package compat

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

// lastOfRules2 is the newest release that knows only rules 1 and 2.
const lastOfRules2 = "65fe5e51"

const (
	asCompany  = " --key keys/sola.key --yes"
	asVerifier = " --key keys/vera.key --yes"
)

// An upgradedFund is the world of claims.sh, with today's program and with those of the release that wrote it.
type upgradedFund struct {
	*world
	old *world
	// The release has paid the claim of the first month, and left that of the second open. The others have none yet.
	paid, open, third, fourth string
}

// A fund of the release is upgraded node by node, activates rules 3, and corrects a claim that the release has paid.
// The programs of the release go on working, also after the events that they do not know.
func TestUpgradeOfAFund(t *testing.T) {
	t.Parallel()
	f := openFund(t)
	nodes := []string{"a", "b", "c"}
	running := f.old.startNodes(nodes)
	load := startLoad(f.old)
	load.awaitProgress()
	before := f.old.shownAmounts(f.paid, f.open)

	f.writeSheet(f.paid, "correction.csv", "house-2", "not_found")
	for i, node := range nodes {
		f.refuses(f.tv("claim correct correction.csv"+admins), "needs protocol version 3", "Upgrade the nodes")
		running[i] = f.upgrade(running[i], node)
		load.awaitProgress()
	}
	running[0] = f.goBackAndForth(running[0], nodes[0])
	f.run(f.tv("rules raise" + admins))
	f.awaitOutput(`"active": 3`, "rules show --json")
	if after := f.old.shownAmounts(f.paid, f.open); !slices.Equal(before, after) {
		t.Errorf("the claims had the amounts %+v, and now have %+v", before, after)
	}

	f.correctGateways(load)
	load.awaitProgress()
	load.finish()
	for _, g := range load.gateways {
		if n := g.count("refused rejected"); n > 0 {
			t.Errorf("the gateway in %s has lost %d measurements", g.language, n)
		}
	}
	f.correctPaidClaim()
	f.returnTransfer()
	f.repairHouse()
	f.checkReleasedBooks()

	f.awaitOutput(`"digests_equal": true`, "status --digests --json")
	f.run(f.tv("backup save backup"))
	rig.Stop(t, running...)
	for _, node := range nodes {
		f.audit(node)
	}
	f.old.refuses(f.old.tv("audit --genesis genesis.json --journal backup/journal"), "install release v1.2.0")
}

func openFund(t *testing.T) *upgradedFund {
	released := toolsOf(t, lastOfRules2)
	archive := filepath.Join(t.TempDir(), "claims.tar.gz")
	released.script(t, claimPorts, "claims.sh", archive)
	old := openWorld(t, archive, released)
	months := lines(string(read(t, old.path("fund/months.txt"))))
	return &upgradedFund{
		world: &world{t, old.dir, toolset{program: rig.Program()}}, old: old,
		paid: months[0], open: months[1], third: months[2], fourth: months[3],
	}
}

// goBackAndForth returns an upgraded node to the release as the runbook says, and upgrades it again.
func (f *upgradedFund) goBackAndForth(running *rig.Process, node string) *rig.Process {
	rig.Stop(f.t, running)
	released := f.start(f.old.serve(node))
	rig.Await(f.t, "all nodes being ready", f.allReady)
	f.awaitOutput(`"digests_equal": true`, "status --digests --json")
	return f.upgrade(released, node)
}

// correctGateways takes one settlement back from each gateway that runs. It then reads receipts about a settlement
// that it has forgotten.
func (f *upgradedFund) correctGateways(l *load) {
	for _, g := range l.gateways {
		s := f.releasedSettlement(g.provider)
		var draft map[string]any
		must(f.t, json.Unmarshal([]byte(f.run(f.tv("command template correct"))), &draft))
		payload := draft["payload"].(map[string]any)
		payload["payer"], payload["provider"] = s.Payer, s.Provider
		payload["number"] = "1"
		payload["note"] = "counted twice"
		payload["rows"] = []any{map[string]any{"meter": s.Meter, "settlement": s.Number, "units": s.Delta, "amount": s.Gross}}
		write(f.t, f.path("draft.json"), encode(draft))
		f.run(f.tv("sign draft.json" + admins))
		f.old.awaitOutput(`"refund": "`+s.Gross+`"`, "dispute list --market energy --ended --json --key keys/"+g.provider+".key")
	}
}

// releasedSettlement waits for a settlement of a provider, and then for its release.
func (f *upgradedFund) releasedSettlement(provider string) (found api.Settlement) {
	rig.Await(f.t, "a released settlement of "+provider, func() error {
		var held []api.Settlement
		f.ask("settlements --market energy --key keys/"+provider+".key", &held)
		switch {
		case found.Number == 0 && len(held) > 0:
			found = held[0]
		case found.Number > 0 && (len(held) == 0 || held[0].Number > found.Number):
			return nil
		}
		return fmt.Errorf("waiting for settlement %d", found.Number)
	})
	return found
}

// correctPaidClaim takes a house back. The release shows that as contested, and as refunded once the open claim covers it.
func (f *upgradedFund) correctPaidClaim() {
	f.run(f.tv("claim correct correction.csv --note missing --wait-final" + admins))
	want := api.ClaimAmounts{Claimed: "108000", Struck: "35000", Accepted: "73000", Contested: "35000", Released: "73000", Paid: "73000"}
	f.awaitReleasedProof(f.paid, want)

	f.old.run(f.old.tv("claim sign fund/open-sheet.csv" + asVerifier))
	want.Contested, want.Refunded = "", "35000"
	f.awaitReleasedProof(f.paid, want)
	for _, w := range []*world{f.old, f.world} {
		w.expect(`730\.00`, w.tv("receipt verify fund/paid-proof.json --genesis genesis.json"))
	}

	// Today's proof has more receipts than the release asks for. Its verifier must not refuse them.
	f.run(f.tv("claim proof --out new-proof " + claimOf(f.paid)))
	if got := f.verified("new-proof.json").Amounts; got.Corrected != "35000" || got.Owed != "38000" {
		f.t.Errorf("today's proof has %+v, want 350.00 corrected and 380.00 owed", got)
	}
	if got := f.old.verified("new-proof.json").Amounts; got.Refunded != "35000" {
		f.t.Errorf("the release finds %+v in today's proof, want 350.00 refunded", got)
	}
}

// returnTransfer pays what the correction has left of the open claim. The release does not see a transfer that came back.
func (f *upgradedFund) returnTransfer() {
	f.awaitOutput(`"payable": "1200"`, "claim show --json "+claimOf(f.open))
	f.run(f.tv("claim pay --out transfers.csv --month " + f.open + admins))
	reference, _, _ := strings.Cut(lines(string(read(f.t, f.path("transfers.csv"))))[1], ",")
	today := time.Now().UTC().Format(time.DateOnly)
	write(f.t, f.path("bank.csv"), []byte("Date,Reference,Amount\n"+today+","+reference+",-12.00\n"))
	f.run(f.tv("treasury record-payout --statement bank.csv --wait-final" + admins))
	want := api.ClaimAmounts{Claimed: "36200", Accepted: "36200", Released: "36200", Paid: "1200"}
	f.awaitReleasedProof(f.open, want)
	f.old.walk(reference)

	f.run(f.tv("deposit --account provider/sola --amount 12.00 --wait-final"+admins, "--reference", "return of "+reference))
	want.Paid = ""
	if proven := f.awaitReleasedProof(f.open, want); len(proven.Payments) > 0 {
		f.t.Errorf("the release sees the payments %+v", proven.Payments)
	}
	f.awaitOutput(`"payable": "1200"`, "claim show --json "+claimOf(f.open))
}

// repairHouse claims the house again that the release has struck. The released verifier signs it as zero, and skips a
// row whose register does not fit its units. In the month after, today's verifier accepts the house.
func (f *upgradedFund) repairHouse() {
	write(f.t, f.path("results.csv"), []byte("Meter,Delivered (kWh),Connections\n001,8,\nhouse-3,,1\n"))
	f.run(f.tv("claim submit results.csv --month " + f.third + asCompany))
	f.old.run(f.old.tv("mwh submit-reading --meter m-002 --register-units 117000 --clock-sync claim --meter-status units.4000",
		"--measured-at", f.fourth+"-01T00:00:00Z", "--key", "keys/sola.key"))
	f.old.awaitOutput(`"returned": "1"`, "claim show --json "+claimOf(f.third))
	f.old.run(f.old.tv("claim sheet --out third.csv --key keys/vera.key --month " + f.third))
	f.old.run(f.old.tv("claim sign third.csv" + asVerifier))
	f.awaitReleasedProof(f.third, api.ClaimAmounts{Claimed: "100", Accepted: "100", Released: "100"})
	var open []api.Reading
	if f.ask("oracle readings --market mwh", &open); len(open) != 1 || open[0].Meter != "m-002" {
		f.t.Errorf("open are %+v, want only the returned row", open)
	}

	write(f.t, f.path("results.csv"), []byte("Meter,Delivered (kWh),Connections\nhouse-3,,1\n001,0,\n"))
	f.run(f.tv("claim submit results.csv --month " + f.fourth + asCompany))
	f.run(f.tv("claim sample --count 1 --all-rows --out fourth.json --key keys/vera.key " + claimOf(f.fourth)))
	f.old.run(f.old.tv("claim sample fourth.json --key keys/grant.key"))
	f.run(f.tv("claim sample fourth.json --key keys/vera.key"))
	f.run(f.tv("claim sheet --out fourth.csv --key keys/vera.key --month " + f.fourth))
	f.run(f.tv("claim sign fourth.csv" + asVerifier))
	proven := f.awaitReleasedProof(f.fourth, api.ClaimAmounts{Struck: "-35000", Accepted: "35000", Released: "35000"})
	if r := proven.Results[0]; r.Struck.Units != "-1" || r.Accepted.Units != "1" {
		f.t.Errorf("the release proves %+v, want one house accepted and -1 struck", r)
	}
}

// checkReleasedBooks reads the books with the release. Its export fails unless the receipts add up to the ledger.
func (f *upgradedFund) checkReleasedBooks() {
	old := f.old
	old.expect(`350\.00`, old.tv("treasury export --format hledger"))
	for account, closing := range map[string]string{"sola": "36300", "grant": "390700"} {
		var statement struct{ Closing struct{ Total string } }
		if old.ask("statement --from 2020-01-01 "+account, &statement); statement.Closing.Total != closing {
			f.t.Errorf("the statement of %s closes with %+v, want %s", account, statement, closing)
		}
	}
	old.expect("", old.tv("dispute show connections/1"))
	old.expect("", old.tv("receipt get --market connections --dispute 1 --out dispute.tlog-proof"))
	old.expect("", old.tv("receipt verify dispute.tlog-proof --genesis genesis.json"))
	old.verifyInLibraries("--genesis genesis.json", []string{"dispute.tlog-proof"})
	reference, _, _ := strings.Cut(lines(string(read(f.t, f.path("fund/transfers.csv"))))[1], ",")
	old.walk(reference) // it has the corrected settlement
}

// walk collects and verifies the evidence of a bank transfer.
func (w *world) walk(reference string) {
	w.t.Helper()
	w.expect("", w.tv("receipt get --walk", "--out", reference+".json", "--withdrawal", reference))
	w.expect("", w.tv("receipt verify --genesis genesis.json --walk", reference+".json"))
}

func claimOf(month string) string { return "grant/sola/" + month }

// shownAmounts returns the amounts that "claim show" prints.
func (w *world) shownAmounts(months ...string) (all []api.ClaimAmounts) {
	w.t.Helper()
	for _, month := range months {
		var shown api.Claim
		w.ask("claim show "+claimOf(month), &shown)
		if shown.Amounts.Claimed == "" {
			w.t.Fatalf("the claim of %s has no amounts", month)
		}
		all = append(all, shown.Amounts)
	}
	return all
}

// verified returns the claim of a proof, which the verifier must accept.
func (w *world) verified(proof string) api.Claim {
	w.t.Helper()
	var report struct{ Claim api.Claim }
	w.ask("receipt verify --genesis genesis.json "+proof, &report)
	return report.Claim
}

// awaitReleasedProof waits until the release proves these amounts of a claim. Absent ones are zero. No proof on the
// way may be refused.
func (f *upgradedFund) awaitReleasedProof(month string, want api.ClaimAmounts) (proven api.Claim) {
	f.t.Helper()
	rig.Await(f.t, fmt.Sprintf("a proof of %s with %+v", month, want), func() error {
		f.old.run(f.old.tv("claim proof", "--out", "proof-"+month, claimOf(month)))
		proven = f.old.verified("proof-" + month + ".json")
		got := proven.Amounts
		for _, amount := range []*string{
			&got.Claimed, &got.Open, &got.Struck, &got.Beyond, &got.Accepted, &got.Contested, &got.Refunded, &got.Unfunded,
			&got.Held, &got.Released, &got.Paid,
		} {
			if *amount == "0" {
				*amount = ""
			}
		}
		if got != want {
			return fmt.Errorf("it has %+v", got)
		}
		return nil
	})
	return proven
}

// writeSheet writes the sheet of a month, in which one meter has nothing eligible.
func (f *upgradedFund) writeSheet(month, name, meter, reason string) {
	f.run(f.tv("claim sheet --key keys/ann.key --month " + month + " --out " + name))
	rows, err := csv.NewReader(bytes.NewReader(read(f.t, f.path(name)))).ReadAll()
	must(f.t, err)
	column := func(title string) int { return slices.Index(rows[0], title) }
	for _, row := range rows {
		if row[column("Meter")] == meter {
			row[column("Eligible")], row[column("Reason")] = "0", reason
		}
	}
	var text bytes.Buffer
	must(f.t, csv.NewWriter(&text).WriteAll(rows))
	write(f.t, f.path(name), text.Bytes())
}
