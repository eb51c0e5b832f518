//go:build system

package scripts

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimreport"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A fund's proofs and its report are sealed, also without one node and in a new era.
func TestSealedProofs(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1s", "none")
	paid := f.sendAndFill(monthAgo(3), []string{"roof|" + monthAgo(3) + "-20|100", "000123|" + monthAgo(3) + "-20|50"}, "roof Eligible=60 Reason=not_working")
	f.run("claim sign v.csv --key vera.key --yes")
	f.await("The admins can pay", "claim show --key ann.key "+paid)
	f.expect(0, "claim proof --out unpaid --key grant.key "+paid, "all decisions up to")
	f.run("claim pay %s --out transfers.csv"+desk, paid)
	f.bankPays("transfers.csv")
	f.expect(0, "claim proof --out first --key sola.key "+paid, "11.00 USD paid", "all decisions up to")

	f.checkLabels()
	f.checkWhoGetsASeal(paid)
	f.checkReport()
	f.sealWithoutANode(paid)
	f.sealInANewEra(paid)
}

// changed writes a copy of a file in which a text is replaced.
func (f *fund) changed(from, to, old, replacement string) {
	f.Helper()
	text := string(f.file(from))
	if !strings.Contains(text, old) {
		f.Fatalf("%s lacks %s", from, old)
	}
	f.put(to, strings.Replace(text, old, replacement, 1), 0o600)
}

func (f *fund) checkLabels() {
	f.expect(0, "receipt verify first.html", `: verified\nIt has all decisions up to 20`, "names and text are unchecked")
	f.changed("first.html", "changed.html", `\"MWh\"`, `\"GWh\"`)
	f.expect(1, "receipt verify changed.html", `REFUSED: somebody changed a unit: .*mwh GWh`)
	f.changed("changed.html", "changed.html", `\"seals\"`, `\"removed\"`)
	f.expect(0, "receipt verify changed.html", "completeness not shown", `ANOTHER UNIT than the genesis: market mwh in "GWh"`, `Accepted +110 kWh`)
	f.changed("first.html", "changed.html", `"decimals":2`, `"decimals":0,"Decimals":2`)
	f.expect(1, "receipt verify changed.html", "REFUSED: it shows money with 0 decimals")
	f.changed("first.html", "changed.html", `"symbol":"USD"`, `"symbol":"GBP"`)
	f.expect(0, "receipt verify changed.html", `ANOTHER CURRENCY than the genesis: "1.00 GBP" for "1.00 USD"`)
}

// checkWhoGetsASeal asks one node directly. The payer and the verifier may read the claim, but not its transfer.
func (f *fund) checkWhoGetsASeal(name string) {
	var file claimproof.File
	f.must(json.Unmarshal(f.file("first.json"), &file))
	lines := strings.Split(file.Checkpoint, "\n")
	g, err := genesis.Parse(f.file("genesis.json"))
	f.must(err)
	address := g.Nodes[0].APIAddress
	route := fmt.Sprintf("%s/v1/claims/%s/seal?size=%s&root=%s", address, name, lines[1], lines[2]) // unescaped, as in the reference
	for person, mayRead := range map[string]bool{"ann": true, "sola": true, "grant": false, "vera": false} {
		if got := f.getAs(person, route); strings.Contains(got, file.Seals[0].Leaves) != mayRead || strings.Contains(got, "NotFound") == mayRead {
			f.Errorf("%s gets %s", person, got)
		}
	}
	f.expect(1, "claim proof --out denied --key grant.key "+name, "your key may not read the bank transfers")
	f.expect(0, "claim proof --out lone --key ann.key --api "+address+" "+name, "needs the seals of 2 nodes, and got 1. Omit --api")
	f.expect(0, "receipt verify lone.json", ": verified", "completeness not shown")
}

// getAs returns the body of a node's response to a person.
func (f *fund) getAs(person, address string) string {
	request, err := http.NewRequestWithContext(f.Context(), http.MethodGet, address, nil)
	f.must(err)
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(f.run("token --key %s.key", person)))
	own := http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := own.RoundTrip(request)
	f.must(err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	f.must(err)
	return string(body)
}

func (f *fund) checkReport() {
	period := fmt.Sprintf("--from %s --until %s --key ann.key", monthAgo(3), monthAgo(1))
	open := f.sendAndFill(monthAgo(1), []string{"roof|" + monthAgo(1) + "-20|30", "000123|" + monthAgo(1) + "-20|5"}, "m-000123 Reason=resubmit")
	f.expect(1, "claim proof --out report "+period, `omits 1 claim without a verdict.*\n +`+open)
	f.expect(0, "receipt verify report", "LEFT OUT, .*: "+open)
	f.run("claim sign v.csv --key vera.key --yes")
	f.expect(0, "claim proof --out report "+period, "2 claims, 17.00 USD owed, 11.00 USD paid; all decisions up to")
	f.expect(0, "receipt verify report", "report: verified", `In all +140 kWh +17\.00 USD +11\.00 USD`,
		`no settlement for 1 meter \(m-000123\)`, "cannot show that no further claim exists")
	f.expect(2, "receipt verify report/index.html", "pass its folder")
	f.expect(1, "claim proof --out report --key ann.key --month "+monthAgo(3), "is no part of this report")

	last, earlier := "copy/"+claimreport.FileName(open), "report/"+claimreport.FileName("grant/sola/"+monthAgo(3))
	for want, alter := range map[string]func(){
		`it shows "140 MWh" for "all net mwh"`: func() { f.changed("copy/index.html", "copy/index.html", "140 kWh", "140 MWh") },
		"whose proof is not in the folder":     func() { f.tool("rm", last+".json", last+".html") },
		"a different proof of claim":           func() { f.tool("cp", "unpaid.json", "copy") },
		"it is the proof of another claim":     func() { f.tool("cp", "first.html", last+".html") },
		"corrupt or truncated":                 func() { f.put(last+".html", "<html>All is well.", 0o600) },
	} {
		f.must(os.CopyFS(f.path("copy"), os.DirFS(f.path("report"))))
		alter()
		f.expect(1, "receipt verify copy", "REFUSED", want)
		f.must(os.RemoveAll(f.path("copy")))
	}
	f.tool("cp", "lone.json", earlier+".json")
	f.tool("cp", "lone.html", earlier+".html")
	f.expect(0, "receipt verify report", "the proofs do NOT show that", "paid; completeness not shown")
}

// sealWithoutANode also needs the seal of a node that has to make its index again.
func (f *fund) sealWithoutANode(name string) {
	rig.Stop(f, f.nodes[0])
	rig.Stop(f, f.nodes[1])
	f.must(os.Remove(f.path("agency/statements.db")))
	f.nodes[1] = f.serve("agency")
	f.run("deposit --account payer/grant --amount 1.00 --reference tranche-2 --wait-final --timeout 3m" + desk)
	f.expect(0, "claim proof --out late --key ann.key "+name, "sealed by agency and verifier")
}

// sealInANewEra recovers from the node that stopped first, which loses the checkpoint of the last proof.
func (f *fund) sealInANewEra(name string) {
	f.stopNodes()
	f.run("recover start start --journal fund")
	nodes, addresses := []string{"d", "e", "f"}, []string{}
	for _, node := range nodes {
		addresses = append(addresses, f.initNode(node, "--recovery-sheet "+node+".sheet").API)
	}
	f.run("recover plan --start start --node d/node.json --node e/node.json --node f/node.json --seat agency --seat verifier --reason fire --out era.json")
	for _, node := range nodes {
		f.run("recover sign era.json --start start --dir %s --yes", node)
	}
	for _, node := range []string{"agency", "verifier"} {
		f.run("recover sign era.json --start start --sheet %s.sheet --disk-is-gone --yes", node)
	}
	for _, node := range nodes {
		f.shell().Serve(node, "--recovery era.json --recovery-start start")
	}
	f.run("genesis follow --era era.json --yes")
	for _, address := range addresses {
		f.await(`"stage": "paid"`, "claim show --json --key ann.key --api https://"+address+" "+name)
	}
	f.expect(0, "claim proof --out recovered --key ann.key "+name, "sealed by [de]")
	f.run("policy get --chain --out chain.json")
	for file, want := range map[string]string{
		"recovered": "all decisions up to", "first": "all decisions up to", "late": "completeness not shown: a recovery may have lost",
	} {
		f.expect(0, "receipt verify --policy-chain chain.json "+file+".json", "11.00 USD paid", want)
	}
}
