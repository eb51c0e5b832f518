//go:build system

package compat

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
)

// lastOfRules1 is the newest release that knows only rules 1.
const lastOfRules1 = "dbe36273"

const admins = " --key keys/ann.key --key keys/ben.key --yes --submit"

// A committee of the release is upgraded under load, one node after the other, and then activates rules 2 and uses all
// their commands. The gateways, agents and verifiers of the release never change, and nothing is lost.
func TestUpgradeUnderLoad(t *testing.T) {
	t.Parallel()
	released := toolsOf(t, lastOfRules1)
	archive := filepath.Join(t.TempDir(), "world.tar.gz")
	released.script(t, upgradePorts, "world.sh", archive)
	old := openWorld(t, archive, released)
	w := &world{t, old.dir, toolset{program: rig.Program()}}

	nodes := []string{"a", "b", "c"}
	running := old.startNodes(nodes)
	load := startLoad(old)
	load.awaitProgress()
	for i, node := range nodes {
		running[i] = w.upgrade(running[i], node)
		load.awaitProgress()
	}
	w.run(w.tv("rules raise" + admins))
	w.awaitOutput(`"active": 2`, "rules show --json")
	load.awaitProgress()

	w.useAgreements(load)
	w.useCorrections()
	w.usePostQuantumWitness()
	for _, g := range load.gateways {
		g.awaitCount(1, "refused") // for its retired meter
	}
	load.finish()
	w.awaitOutput(`"digests_equal": true`, "status --digests --json")
	w.run(w.tv("backup save backup"))
	cut := load.checkSums(w.path("backup/journal"))
	old.verifySettlements(cut)
	w.verifyWitnessed(old)
	rig.Stop(w.t, running...)
	for _, node := range nodes {
		w.audit(node)
	}
	old.refuses(old.tv("audit --genesis genesis.json --journal a/journal"), "install release v1.1.0")
}

// upgrade stops a node, and starts it with the program of this world.
func (w *world) upgrade(running *rig.Process, node string) *rig.Process {
	w.t.Helper()
	rig.Stop(w.t, running)
	started := w.start(w.serve(node))
	rig.Await(w.t, "all nodes being ready", w.allReady)
	return started
}

// awaitOutput waits until the program prints a text.
func (w *world) awaitOutput(text, words string) {
	w.t.Helper()
	rig.Await(w.t, text+" from "+words, func() error {
		if printed, err := output(w.command(w.tv(words))); !strings.Contains(printed, text) { // conditions give status another exit status
			return errors.Join(err, fmt.Errorf("it printed:\n%s", printed))
		}
		return nil
	})
}

func (w *world) allReady() error {
	printed, _ := output(w.command(w.tv("status --json"))) // conditions give it another status
	if strings.Count(printed, `"ready": true`) != 3 {
		return fmt.Errorf("the status is:\n%s", printed)
	}
	return nil
}

// useAgreements lets each gateway meet a ceiling, a time outside its dates, and a meter's limits.
func (w *world) useAgreements(l *load) {
	amend := func(g *gateway, flags string) {
		w.run(w.tv("agreement set --payer city --provider " + g.provider + " " + flags + admins))
	}
	for _, g := range l.gateways {
		amend(g, "--market energy --from 2020-01-01 --until 2020-12-31 --price 1.00 --ceiling 0.50")
	}
	l.awaitProgress()
	l.between(func(at time.Time) {
		for _, g := range l.gateways {
			amend(g, "--price 1.00 --from "+at.Format(time.RFC3339))
		}
	})
	for _, g := range l.gateways {
		show := "agreement show --json city/" + g.provider
		w.awaitOutput("Units for", show)
		amend(g, "--ceiling 10000.00")
		w.awaitOutput(`"waiting_meters": "0"`, show)
	}
	l.awaitProgress()
	var changed, retired string
	for _, g := range l.gateways {
		changed, retired = changed+" --meter "+g.meters[0], retired+" --meter "+g.meters[1]
	}
	w.run(w.tv("meter set --capacity 20000" + changed + admins))
	w.run(w.tv("meter retire"+retired+admins, "--until", time.Now().Add(30*time.Second).Format(time.RFC3339)))
}

// useCorrections uses the other commands of rules 2, also with a delay.
func (w *world) useCorrections() {
	type withdrawal struct{ ID, State string }
	var requested []withdrawal
	w.ask("treasury withdrawals", &requested)
	requested = slices.DeleteFunc(requested, func(w withdrawal) bool { return w.State != "requested" })
	for _, line := range []string{
		"treasury recall " + requested[0].ID,
		"account set gate-go Go,GB29NWBK60161331926819",
		"treasury payout --to gate-go --amount 0.10 --reference wire-7",
		"treasury debit --account provider/gate-py --amount 0.10 --reference fee-1 --note fee",
		"treasury debit --account provider/gate-js --amount 900.00 --reference fee-2 --note owed",
		"treasury budget set --amount 500.00 --period 1h",
		"auditor remove vera",
		"admin rules --delay 4s",
		"account set gate-py Py,DE89370400440532013000",
	} {
		w.run(w.tv(line + admins))
	}
	w.awaitOutput("DE89", "accounts --json")
}

// checkSums checks in a journal that each unit of the load was settled once, or was outside the dates of its agreement. Only
// retired meters end early. It returns one cut settlement of each kind for each provider.
func (l *load) checkSums(dir string) map[string]string {
	j, err := journal.OpenReadOnly(dir)
	must(l.t, err)
	defer j.Close()
	units, cut := map[string]int64{}, map[string]string{}
	must(l.t, j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		switch _, body, _ := fsm.ParseReceipt(leaf); b := body.(type) { // other leaves have no body
		case *fsm.SettlementReceipt:
			units[b.Meter] += int64(b.Delta)
		case *fsm.NoticeReceipt:
			if b.Event == fsm.NoticeCut {
				units[b.Fact("meter")] += int64(number(l.t, b.Fact("outside")))
				cut[fmt.Sprint(b.Fact("provider"), "-", b.Fact("outside") != "0")] = strings.TrimPrefix(b.Fact("settlement"), "energy/")
			}
		}
		return nil
	}))
	for _, g := range l.gateways {
		want := map[string]int64{}
		for m, stage := range g.stages() {
			if stage != "refused" && stage != "rejected" {
				want[m.Meter] = max(want[m.Meter], int64(number(l.t, m.Register.String())))
			}
		}
		for i, meter := range g.meters {
			if whole := (l.rounds.Load() - 1) * step; units[meter] != want[meter] || (want[meter] < whole) != (i == 1) {
				l.t.Errorf("meter %s counts %d units; its gateway was paid up to %d of %d", meter, units[meter], want[meter], whole)
			}
		}
	}
	if len(cut) != 2*len(l.gateways) {
		l.t.Errorf("each gateway should have met a ceiling and the start of a line: %v", cut)
	}
	return cut
}

// verifySettlements fetches and verifies settlements with their readings, also in both libraries.
func (w *world) verifySettlements(numbers map[string]string) {
	for name, number := range numbers {
		w.run(w.tv("receipt get --market energy --settlement " + number + " --out " + name + ".tlog-proof"))
		w.run(w.tv("receipt get --market energy --whole --walk --settlement " + number + " --out " + name + ".json"))
		w.expect("", w.tv("receipt verify --genesis genesis.json --walk "+name+".json"))
	}
	w.verifyInLibraries("--genesis genesis.json", w.files("gate-*.tlog-proof"))
}
