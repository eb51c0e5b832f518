//go:build system

package compat

import (
	"encoding/xml"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
)

// An upgradedPayer is the world of world.sh, with today's program and with those of the release that wrote it.
type upgradedPayer struct {
	*world
	old *world
}

// A committee of the last release with rules 3 is upgraded under load, with a pay run in each of its stages. It
// activates the newest rules and finishes them. The bank pays each withdrawal once, and the programs of the release go on working.
func TestUpgradeDuringAPayRun(t *testing.T) {
	t.Parallel()
	p := openPayer(t)
	nodes := []string{"a", "b", "c"}
	running := p.old.startNodes(nodes)
	raiseToNewest(p.old, 3)
	load := startLoad(p.old)
	load.awaitProgress()
	approved, posted := p.beginPayRuns()

	for i, node := range nodes {
		running[i] = p.upgrade(running[i], node)
		load.awaitProgress()
	}
	raiseToNewest(p.world, fsm.NewestRules().Number)
	load.awaitProgress()
	p.finishPayRuns(approved, posted)
	p.payWithTheRelease()

	load.finish()
	for _, g := range load.gateways {
		if n := g.count("refused rejected"); n > 0 {
			t.Errorf("the gateway in %s has lost %d measurements", g.language, n)
		}
	}
	p.awaitOutput(`"digests_equal": true`, "status --digests --json")
	rig.Stop(t, running...)
	for _, node := range nodes {
		p.audit(node)
	}
	p.old.refuses(p.old.tv("audit --genesis genesis.json --journal a/journal"), "install release v1.4.0")
}

func openPayer(t *testing.T) upgradedPayer {
	released := toolsOf(t, lastOfRules3)
	archive := filepath.Join(t.TempDir(), "world.tar.gz")
	released.script(t, payRunPorts, "world.sh", archive)
	old := openWorld(t, archive, released)
	return upgradedPayer{&world{t, old.dir, toolset{program: rig.Program()}}, old}
}

// raiseToNewest activates the newest rules of a program, which have this number. It waits until each node follows them.
func raiseToNewest(w *world, number uint32) {
	rig.Await(w.t, "the decision for the newest rules", func() error {
		_, err := output(w.command(w.tv("rules raise --newest" + admins)))
		return err
	})
	for node := 1; node <= 3; node++ {
		w.awaitOutput(fmt.Sprintf(`"active": %d`, number), fmt.Sprint("rules show --json --api https://127.0.0.1:", payRunPorts+10+node))
	}
}

// A payRun has the IDs of its file and of the command that records its references.
type payRun struct{ file, command string }

// beginPayRuns leaves three runs open. The file of the first is at the bank, the second is approved and has no file, and
// the third is only posted.
func (p upgradedPayer) beginPayRuns() (approved, posted payRun) {
	p.old.run(p.old.tv("treasury payouts --format sepa --out 1.xml" + admins)) // the world has a withdrawal of 2.00
	p.old.withdraw("3.00")
	approved = p.old.postPayRun()
	p.old.run(p.old.tv("command approve --key keys/ben.key --yes", approved.command))
	p.old.withdraw("4.00")
	return approved, p.old.postPayRun()
}

func (w *world) postPayRun() payRun {
	text, err := w.command(w.tv("treasury payouts --key keys/ann.key --yes --post")).CombinedOutput()
	file := regexp.MustCompile(`--again (TV-\S+)`).FindSubmatch(text)
	command := regexp.MustCompile(`command approve ([0-9a-f]+)`).FindSubmatch(text)
	if err != nil || file == nil || command == nil {
		w.t.Fatalf("no pay run was posted: %v\n%s", err, text)
	}
	return payRun{string(file[1]), string(command[1])}
}

func (w *world) withdraw(amount string) {
	w.run(w.tv("treasury withdraw --key keys/city.key --yes --amount "+amount, "--payee", "City Example, AT61 1904 3002 3457 3201"))
}

// finishPayRuns writes the two missing files with today's program, and records the statement of all three.
func (p upgradedPayer) finishPayRuns(approved, posted payRun) {
	p.run(p.tv("command approve --key keys/ben.key --yes", posted.command))
	p.expect("may be older than protocol version 4", p.tv("treasury payouts --format sepa --key keys/ann.key --yes --out 2.xml --again", approved.file))
	p.run(p.tv("treasury payouts --format sepa --key keys/ben.key --yes --out 3.xml --again", posted.file))
	p.refuses(p.tv("treasury payouts --format sepa --key keys/ben.key --yes --out twice.xml --again", approved.file), "--take-from ann")
	if exists(p.path("twice.xml")) {
		p.t.Error("a second admin got a file with transfers that are taken")
	}

	p.writeStatement("bank.csv", []string{"2.00", "3.00", "4.00"}, "1.xml", "2.xml", "3.xml")
	p.run(p.tv("treasury record-statement bank.csv" + admins))
	p.checkAllPaid(4)
}

// payWithTheRelease lets the release's CLI pay a further withdrawal, and its verifiers check all payouts.
func (p upgradedPayer) payWithTheRelease() {
	p.old.withdraw("5.00")
	p.old.run(p.old.tv("treasury payouts --format sepa --out 4.xml" + admins))
	p.writeStatement("later.csv", []string{"5.00"}, "4.xml")
	p.old.run(p.old.tv("treasury record-payout --statement later.csv --wait-final" + admins))
	for _, id := range p.old.checkAllPaid(5) {
		p.old.run(p.old.tv("receipt get --out payout-"+id+".tlog-proof --withdrawal", id))
		p.old.expect("", p.old.tv("receipt verify --genesis genesis.json payout-"+id+".tlog-proof"))
	}
	p.old.verifyInLibraries("--genesis genesis.json", p.files("payout-*.tlog-proof"))
	p.old.run(p.old.tv("treasury export --format csv --out books.csv"))
}

// writeStatement plays a bank that executes SEPA files. They must have transfers of exactly these amounts.
func (w *world) writeStatement(name string, amounts []string, files ...string) {
	w.t.Helper()
	statement, paid := "Date,Reference,Amount\n", map[string]int{}
	for _, file := range files {
		var document struct {
			Transfers []struct {
				Reference string `xml:"PmtId>EndToEndId"`
				Amount    string `xml:"Amt>InstdAmt"`
			} `xml:"CstmrCdtTrfInitn>PmtInf>CdtTrfTxInf"`
		}
		must(w.t, xml.Unmarshal(read(w.t, w.path(file)), &document))
		for _, transfer := range document.Transfers {
			statement += fmt.Sprintf("%s,%s,-%s\n", time.Now().UTC().Format(time.DateOnly), transfer.Reference, transfer.Amount)
			paid[transfer.Amount]++
		}
	}
	if !slices.Equal(sortedKeys(paid), amounts) || slices.Max(slices.Collect(maps.Values(paid))) > 1 {
		w.t.Fatalf("want one transfer of each of %v, but the bank has paid:\n%s", amounts, statement)
	}
	write(w.t, w.path(name), []byte(statement))
}

// checkAllPaid checks that there are so many withdrawals, all of them paid. It returns their IDs.
func (w *world) checkAllPaid(count int) (ids []string) {
	w.t.Helper()
	var withdrawals []struct{ ID, State string }
	w.ask("treasury withdrawals", &withdrawals)
	for _, withdrawal := range withdrawals {
		if withdrawal.State == "paid" {
			ids = append(ids, withdrawal.ID)
		}
	}
	if len(ids) != count || len(withdrawals) != count {
		w.t.Errorf("want %d withdrawals that are all paid, got %+v", count, withdrawals)
	}
	return ids
}
