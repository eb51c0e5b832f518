//go:build system

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// Today's program opens all that a release stored, finds the same facts, and goes on working with it.
// The worlds of all releases have the same ports, so only the two kinds run side by side.
func TestStoredData(t *testing.T) {
	t.Parallel()
	tools := today(t)
	for kind, check := range map[string]func(t *testing.T, commit string){
		"world": func(t *testing.T, commit string) { checkWorld(openWorld(t, worldOf(commit), tools), commit) },
		"eras":  func(t *testing.T, commit string) { checkEras(openWorld(t, erasOf(commit), tools), commit) },
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			for _, commit := range compatibleReleases(t) {
				t.Run(commit, func(t *testing.T) { check(t, commit) })
			}
		})
	}
}

// startStored starts nodes that were stopped long ago. Those of the oldest release get no flag, and wait 30 s for their clocks.
// The wait does not depend on the release, so the others confirm the time.
func (w *world) startStored(nodes []string, commit string) []*rig.Process {
	w.t.Helper()
	if commit == compatibleReleases(w.t)[0] {
		return w.startNodes(nodes)
	}
	return w.startNodes(nodes, "--confirm-time", time.Now().Format(time.RFC3339))
}

func checkWorld(w *world, commit string) {
	hasFund := !isStoredWhole(commit)
	nodes := []string{"a", "b", "c"}
	w.checkFiles()
	w.checkReceipts()
	if hasFund {
		w.checkFundFiles(nodes)
	}
	for _, node := range nodes {
		w.audit(node)
	}

	running := w.startStored(nodes, commit)
	w.checkFacts()
	w.payOneMoreReading()
	w.sendOutboxes()
	w.submitCommands()
	if hasFund {
		w.continueFund()
	}
	w.expect("", w.tv("mirror mirror"))
	w.finish(nodes, running)
}

func checkEras(w *world, commit string) {
	const witnessed = " --policy-chain receipts/chain.json --witnesses receipts/witnesses"
	nodes := []string{"d", "e", "g"}
	w.checkSealed(nodes, commit)
	w.checkFiles()
	w.expect("", w.tv("receipt verify receipts/second-era.tlog-proof"+witnessed))
	w.expect("", w.tv("receipt verify receipts --policy-chain receipts/chain.json"))
	w.verifyInLibraries("--genesis genesis.json --chain "+w.bareChain("receipts/chain.json"), w.files("receipts/*.tlog-proof"))
	var inJournals []int
	for _, node := range nodes {
		inJournals = append(inJournals, number(w.t, w.auditKilled(node).Balances[payer]))
	}
	w.refuses(w.serve("f"), "replaced")

	witness := w.start(w.serve("w", "--witness-for", "witnessed.policy"))
	running := w.startStored(nodes, commit)
	w.checkFacts()
	if got, want := w.balance(), slices.Max(inJournals)+777; got != want {
		w.t.Errorf("the payer has %d, want %d: the last deposit, of 777, is only in Raft's log", got, want)
	}
	w.payOneMoreReading()
	w.expect("", w.tv("receipt verify new.tlog-proof"+witnessed))
	if isStoredWhole(commit) {
		w.expect("", w.tv("receipt get --market energy --reading 1000 --out sealed.tlog-proof"))
		w.expect("", w.tv("receipt verify receipts/sealed.tlog-proof sealed.tlog-proof"+witnessed))
	}
	w.sendOutboxes()
	w.finish(nodes, append(running, witness))
}

// checkSealed checks that the nodes have a sealed segment, or else audits the backup in which their release has sealed one.
func (w *world) checkSealed(nodes []string, commit string) {
	if !isStoredWhole(commit) {
		nodes = []string{"sealed"}
		dir := w.path("sealed")
		must(w.t, os.Mkdir(dir, 0o700))
		must(w.t, untar(bytes.NewReader(patched(w.t, erasOf(longJournal), sealedOf(commit))), dir))
		for _, change := range replay(w.t, dir) {
			w.t.Error("the backup with a sealed segment:", change)
		}
	}
	for _, node := range nodes {
		if len(w.files(node+"/journal/leaves/*.sealed")) == 0 {
			w.t.Errorf("%s has no sealed segment", node)
		}
	}
}

// checkFiles reads the files that need no running node.
func (w *world) checkFiles() {
	w.expect("", w.tv("genesis verify genesis.json"))
	w.expect("Frozen Fund", w.tv("use"))
	w.expect(`"kwh": "5"`, w.tv("energy import inputs/roof-2.csv --format frozen --dry-run --json"))
	for _, key := range append(w.files("keys/*.key"), w.files("keys/*.json")...) {
		w.expect("", w.tv("key show --passphrase-file keys/passphrase", key))
	}
	w.checkOutboxes()
	w.expect("", w.tv("backup verify backup --full --genesis genesis.json"))
	w.expect("", w.tv("oracle policy check agent/policy.json"))
	w.expect("meter go-1, register 3000", w.tv("oracle explain --decision-log agent/decisions"))
}

func (w *world) checkOutboxes() {
	for _, language := range languages {
		if got, want := w.fates(language, "outboxes/"+language), "closed released stored"; got != want {
			w.t.Errorf("the outbox for %s has the readings %q, want %q", language, got, want)
		}
	}
}

// checkReceipts verifies the receipts of a world with one era, in every way.
func (w *world) checkReceipts() {
	proofs := w.files("receipts/*.tlog-proof")
	all := fmt.Sprintf(`"verified": %d,`, len(proofs))
	w.expect(all, w.tv("receipt verify receipts --json --genesis genesis.json"))
	w.expect(all, w.tv("receipt verify receipts --json --policy receipts/policy"))
	w.expect(all, w.tv("receipt verify receipts --json --genesis genesis.json --policy-chain receipts/chain.json"))
	w.expect("", w.tv("receipt verify receipts/reading.html --genesis genesis.json"))
	w.expect("", w.tv("receipt verify --walk receipts/walk.json --genesis genesis.json"))
	w.verifyInLibraries("--genesis genesis.json", proofs)
	w.verifyInLibraries("--genesis genesis.json --chain "+w.bareChain("receipts/chain.json"), proofs)
	w.verifyInLibraries("--policy receipts/policy", proofs)
}

func (w *world) verifyInLibraries(trust string, proofs []string) {
	w.t.Helper()
	for _, language := range languages {
		w.expect("", w.library(language, slices.Concat([]string{"verify"}, strings.Fields(trust), proofs)...))
	}
}

// bareChain copies the chain from a file of "policy get --chain", because the libraries of dbe36273 read
// only that member. It returns the name of the copy.
func (w *world) bareChain(name string) string {
	var saved struct{ Chain string }
	must(w.t, json.Unmarshal(read(w.t, w.path(name)), &saved))
	write(w.t, w.path("bare-chain"), []byte(saved.Chain))
	return "bare-chain"
}

type auditResult struct {
	Leaves   int
	Balances map[string]string
}

func (w *world) audit(node string) (result auditResult) {
	w.t.Helper()
	w.ask("audit --genesis genesis.json --journal "+node+"/journal", &result)
	return result
}

// auditKilled audits the directory of a killed node. If the node had published a checkpoint since its last mark, the audit
// reports that the journal ends too early. Nothing else may be wrong.
func (w *world) auditKilled(node string) auditResult {
	w.t.Helper()
	var result struct {
		auditResult
		Checkpoint int
		Conserved  bool
		Alarms     []any
		Mismatch   struct{ Leaf int }
	}
	text, err := w.command(w.tv("audit --json --genesis genesis.json --journal " + node + "/journal")).Output()
	must(w.t, json.Unmarshal(text, &result))
	endsEarly := result.Leaves < result.Checkpoint && result.Mismatch.Leaf == result.Leaves
	if (err != nil) != endsEarly || !result.Conserved || len(result.Alarms) > 0 {
		w.t.Fatalf("the audit of %s: %v\n%s", node, err, text)
	}
	return result.auditResult
}

const payer = "payer/city"

func (w *world) balance() int {
	w.t.Helper()
	var accounts []struct{ Account, Balance string }
	w.ask("accounts", &accounts)
	for _, a := range accounts {
		if a.Account == payer {
			return number(w.t, a.Balance)
		}
	}
	w.t.Fatal("there is no account", payer)
	return 0
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	must(t, err)
	return n
}

// payOneMoreReading needs a rotated key, and the vote of the agent with its old log. The receipt
// is then in new.tlog-proof.
func (w *world) payOneMoreReading() {
	before := w.balance()
	agent := w.start(w.tv("oracle agent --key keys/omar.key --policy agent/policy.json --decision-log agent/decisions"))
	w.run(w.tv("energy submit-reading --key keys/windy-2.key --meter mill-1 --register 54.000"))
	var open []struct{ Number string }
	if w.ask("oracle readings --market energy", &open); len(open) != 1 {
		w.t.Fatalf("%d readings are open, want only the new one", len(open))
	}
	w.run(w.tv("oracle attest --key keys/olga.key --market energy --yes", "--from", open[0].Number, "--to", open[0].Number))
	rig.Await(w.t, "the payment of 4 kWh at 0.25", func() error {
		if after := w.balance(); after != before-100 {
			return fmt.Errorf("the payer had %d and has %d; the agent printed:\n%s", before, after, agent.Output())
		}
		return nil
	})
	rig.Stop(w.t, agent)
	w.run(w.tv("receipt get --market energy --out new.tlog-proof --reading", open[0].Number))
	w.expect("", w.tv("receipt verify new.tlog-proof --policy receipts/policy"))
	w.refuses(w.tv("energy submit-reading --key keys/windy.key --meter mill-1 --register 55.000"), "KeyRevoked")
}

// sendOutboxes sends the one measurement in each outbox that no node has seen. No market accepts one
// that is older than ten years. From then on, the nodes must refuse it for its age only.
func (w *world) sendOutboxes() {
	for language, key := range map[string]string{"python": "keys/gate-py.key", "node": "keys/gate-js.key"} {
		outbox := "outboxes/" + language
		printed, _ := w.command(w.library(language, "send", "--outbox", outbox, "--genesis", "genesis.json", "--key", key, "--for", "60")).CombinedOutput()
		// In a new era, an outbox follows the payment of its second reading again.
		sent := []string{"closed released accepted", "closed settled accepted"}
		tooOld := strings.Contains(w.run(w.library(language, "show", "--json", "--outbox", outbox)), "too_old")
		if got := w.fates(language, outbox); !slices.Contains(sent, got) && !tooOld {
			w.t.Errorf("after sending, the outbox for %s has the readings %q:\n%s", language, got, printed)
		}
	}
	gateway := w.start(append([]string{w.gateway}, strings.Fields("--genesis genesis.json --key keys/gate-go.key --provider gate-go --outbox outboxes/go")...))
	rig.Await(w.t, "the reading in the outbox for Go", func() error {
		if !regexp.MustCompile(`"register":4000.*("stage":"accepted"|too_old)`).MatchString(gateway.Output()) {
			return fmt.Errorf("the gateway printed:\n%s", gateway.Output())
		}
		return nil
	})
	rig.Stop(w.t, gateway)
}

// submitCommands completes stored commands. They are valid for 30 days at most. From then on, they must
// still be read, and be refused for their age only.
func (w *world) submitCommands() {
	for _, words := range []string{
		"sign commands/unsigned.json --key keys/ann.key --key keys/ben.key --yes --submit",
		"sign commands/half-signed.json --key keys/ben.key --yes --submit",
		"submit commands/signed.json",
	} {
		if text, err := w.command(w.tv(words)).CombinedOutput(); err != nil && !regexp.MustCompile(`\b[Ee]xpired\b`).Match(text) {
			w.t.Errorf("%s: %v\n%s", words, err, text)
		}
	}
}

// finish lets the backup grow, stops all processes, and audits old and new records together.
func (w *world) finish(nodes []string, running []*rig.Process) {
	before := w.audit("backup").Leaves
	w.run(w.tv("backup save backup"))
	rig.Stop(w.t, running...)
	if after := w.audit("backup").Leaves; after <= before {
		w.t.Errorf("the backup had %d leaves, and has %d", before, after)
	}
	w.audit(nodes[0])
}
