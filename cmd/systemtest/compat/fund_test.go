//go:build system

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The checks in this file are for the part of a world that fund.sh has written. They take their months
// from the world, so they do not depend on today's date.

const backupIdentity = " --identity keys/backup.identity --genesis genesis.json"

// checkFundFiles reads the files that need no running node.
func (w *world) checkFundFiles(nodes []string) {
	for _, node := range nodes {
		if len(w.files(node+"/raft/snapshots/*/image-*")) == 0 {
			w.t.Errorf("node %s has no snapshot with an image beside it", node)
		}
	}
	for _, proof := range []string{"fund/paid-proof.json", "fund/paid-proof.html"} {
		w.expect(`375\.00`, w.tv("receipt verify --genesis genesis.json", proof))
	}
	w.expect("", w.tv("backup verify encrypted --full"+backupIdentity))
	w.expect("", w.tv("recover start start --journal encrypted"+backupIdentity))
}

// continueFund pays the open claim, and continues the events, the audit and the encrypted backup.
func (w *world) continueFund() {
	var claims struct{ Paid, Open string }
	must(w.t, json.Unmarshal(read(w.t, w.path("fund/claims.json")), &claims))
	w.expect(`"active": 2`, w.tv("rules show --json"))
	w.expect("", w.tv("agreement set fund/agreements.csv --meters fund/meters.csv --check"))
	w.signClaim(claims.Open)

	w.run(w.tv("claim pay --out transfers.csv"+admins, claims.Paid, claims.Open))
	transfers := lines(string(read(w.t, w.path("transfers.csv"))))[1:]
	if len(transfers) != 1 || !strings.Contains(transfers[0], ",360.00,") {
		w.t.Errorf("want one transfer of 360.00, and none for the paid claim: %q", transfers)
	}
	w.run(w.tv("claim proof --sample fund/paid-sample.json --out new-proof", claims.Paid))
	w.expect(`375\.00`, w.tv("receipt verify new-proof.json --genesis genesis.json"))

	w.continueEvents(claims.Open)
	nodeA := fmt.Sprint("https://127.0.0.1:", worldPorts+11)
	w.expect(`"resumed": *[1-9]`, w.tv("audit --genesis genesis.json --state audit.state --json --journal", nodeA))
	w.run(w.tv("backup save encrypted --recipient keys/backup.recipients"))
	w.expect("", w.tv("backup verify encrypted --full"+backupIdentity))
}

// signClaim uses the stored sample and sheets. The payer's stored answer prevents a second sample.
// Up to v1.1.1 it is beside her key, and later in her settings.
func (w *world) signClaim(claim string) {
	w.expect("", w.tv("claim sample fund/open-sample.json"))
	w.run(w.tv("claim sample --count 3 --out second-sample.json --key keys/olga.key", claim))
	w.refuses(w.tv("claim sample second-sample.json --key keys/grant.key"), `grant\.key\.samples|samples/\w+/answers`)
	w.expect("", w.tv("claim sign fund/open-sheet.xlsx --key keys/olga.key --check"))
	w.run(w.tv("claim sign fund/open-sheet.csv --key keys/olga.key --yes"))
	w.awaitOutput(`"stage": "payable"`, "claim show --json "+claim)
}

// continueEvents checks that watch delivers the payment of a claim, and no event that it has delivered before.
func (w *world) continueEvents(claim string) {
	watch := w.start(w.tv("watch --events --only claim --position watch.position --exec", "cat >>fund/events.jsonl"))
	sent := regexp.MustCompile(`"claim\.sent".*` + claim)
	rig.Await(w.t, "the event of the payment", func() error {
		watch.MustRun(w.t)
		events, err := os.ReadFile(w.path("fund/events.jsonl"))
		if err == nil && !sent.Match(events) {
			return fmt.Errorf("the events are:\n%s", events)
		}
		return err
	})
	rig.Stop(w.t, watch)
	delivered := map[string]bool{}
	for _, line := range lines(string(read(w.t, w.path("fund/events.jsonl")))) {
		var event struct{ ID string }
		must(w.t, json.Unmarshal([]byte(line), &event))
		if delivered[event.ID] {
			w.t.Errorf("watch has repeated an event: %s", line)
		}
		delivered[event.ID] = true
	}
}
