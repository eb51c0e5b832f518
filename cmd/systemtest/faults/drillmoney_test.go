//go:build system && linux

package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// town is a small town whose people do everything with the command line. Its epochs last a second.
type town struct {
	*lookout
	agents []*process // of the oracles
	ops    []string   // their addresses
	roof   panel
}

// asWritten replaces no names: the town has those of the runbooks.
var asWritten = strings.NewReplacer()

const (
	voteEpochs = 80 // of the vote that lapses, while one other drill runs
	usualVote  = 30
)

func newTown(t *testing.T) *town {
	t.Helper()
	return newTownOn(newTestbedOn(t, nil, nil, townRules))
}

// townRules changes the genesis for a town.
func townRules(g *genesis.Genesis) {
	g.BlockMs, g.EpochBlocks = 200, 5
	g.Treasury = &genesis.Treasury{GraceEpochs: 600, Brackets: []genesis.Bracket{{
		Quorum: []genesis.Quorum{{House: genesis.Operators, Ppm: 600_000}}, VoteWindowEpochs: usualVote, RollbackWindowEpochs: 1,
	}}}
	row := &g.Markets[0]
	row.ExpiryBlocks, row.DisputeWindowBlocks, row.DisputeEpochs = 80, 900, 1
}

// newTownOn makes a town of a committee with townRules.
func newTownOn(r *testbed) *town {
	r.t.Helper()
	w := &town{lookout: r.lookout(1)}
	policy := w.file("policy.json", `{"rules": [{"market": "energy", "meter": "*"}]}`)
	var err error
	if w.ops, err = trial.FreeAddresses(len(r.committee.Oracles)); err != nil {
		r.t.Fatal(err)
	}
	for i, address := range w.ops {
		w.agents = append(w.agents, r.startAgent(i, policy, "--ops-addr", address))
	}
	w.must("tallyvault key new --genesis genesis.json --principal sunny --role provider --out sunny.key")
	w.must("tallyvault key new --genesis genesis.json --principal city --role payer --out city.key")
	w.asAdmins("tallyvault provider register sunny.json")
	w.asAdmins("tallyvault payer register city.json")
	w.asAdmins("tallyvault deposit --account payer/city --amount 1.00 --reference 'bank 1'")
	for _, meter := range []string{"roof-1", "roof-2"} {
		w.asAdmins("tallyvault meter register --meter " + meter + " --provider sunny --payer city --capacity 5 --interval 30m --counts-from '40h ago'")
	}
	w.roof = panel{"roof-2", 1_000, time.Now().Add(-30 * time.Hour)}
	return w
}

// file writes a file into the directory of the people.
func (l *lookout) file(name, text string) string {
	l.t.Helper()
	path := filepath.Join(l.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		l.t.Fatal(err)
	}
	return path
}

func (l *lookout) asAdmins(command string) string {
	l.t.Helper()
	return l.must(command + " --key ann.key --key ben.key --submit")
}

// propose proposes a payment, opens its vote and lets some admins approve. It returns the id.
func (l *lookout) propose(body string, voters ...string) string {
	l.t.Helper()
	l.file("payment.json", body)
	out := l.must("tallyvault treasury submit payment.json")
	id := regexp.MustCompile(`disbursement ([0-9a-f]{64})`).FindStringSubmatch(out)
	if id == nil {
		l.t.Fatalf("no id in %s", out)
	}
	l.must("tallyvault treasury open " + id[1])
	for _, name := range voters {
		l.must("tallyvault treasury vote " + id[1] + " --verdict approve --key " + name + ".key")
	}
	return id[1]
}

// A small town gets into every trouble about readings and money, one after the other. Each is seen from
// one node, and its runbook ends it.
func TestDrillsMoney(t *testing.T) {
	requireFull(t)
	t.Parallel() // with TestDrillsNodes
	w := newTown(t)
	w.drill("payer emptied", emptyPayer)
	w.drill("dispute left to its deadline", leaveDispute)
	w.drill("meter overloaded", overloadMeter)
	w.drill("capacity too small", enlargePlant)
	w.drill("treasury drained", drainTreasury)
	w.drill("disbursement overdue", payStranger)
	lapsing := w.propose(fmt.Sprintf(`{"title": "Bench", "destination": "provider/sunny", "amount": "10", "vote_window_epochs": "%d"}`, voteEpochs), "ann")
	opened := time.Now()
	w.drill("oracle stopped", w.stopOracle)
	w.drill("vote left to lapse", func(l *lookout) {
		sleep(time.Until(opened.Add(voteEpochs * time.Second * 3 / 4)))
		l.raised("vote_lapsing", lapsing)
		l.follow("treasury.md", "A vote is about to lapse", strings.NewReplacer("ID", lapsing))
		l.cleared("vote_lapsing")
	})
	w.drill("no quorum", w.stopMajority)
	w.drill("other pages", followOthers)
}

// emptyPayer lets the payer owe more than it has.
func emptyPayer(l *lookout) {
	l.t.Helper()
	roof := panel{"roof-1", 1_000, time.Now().Add(-30 * time.Hour)}
	l.send(&roof, 0)
	for range 4 {
		l.send(&roof, 2)
	}
	l.raised("payer_without_money", "city")
	l.follow("treasury.md", "A payer has too little money", asWritten)
	l.cleared("payer_without_money")
}

// leaveDispute opens a dispute that nobody decides in time.
func leaveDispute(l *lookout) {
	l.t.Helper()
	l.must("tallyvault dispute open energy/1 --owed 1 --key city.key")
	l.raised("dispute_overdue", "committee")
	l.follow("disputes.md", "You decide", strings.NewReplacer("energy/5", "energy/1"))
	l.cleared("dispute_overdue")
}

// drainTreasury approves a payment that the treasury cannot afford.
func drainTreasury(l *lookout) {
	l.t.Helper()
	id := l.propose(`{"title": "Inverter", "destination": "provider/sunny", "amount": "400"}`, "ann", "ben")
	l.raised("treasury_without_money", "treasury")
	l.follow("treasury.md", "The treasury lacks money", strings.NewReplacer("ID", id))
	l.cleared("treasury_without_money")
}

// payStranger approves a payment to somebody who is not registered.
func payStranger(l *lookout) {
	l.t.Helper()
	id := l.propose(`{"title": "Cable", "destination": "payee/acme", "payee": "AT61 1904 3002 3457 3201", "amount": "30"}`, "ann", "ben")
	l.raised("disbursement_overdue", id)
	l.follow("treasury.md", "A payment is overdue", strings.NewReplacer("ID", id))
	_, _ = l.shell("tallyvault treasury execute " + id + " --key ben.key") // refused if the cluster was faster
	l.cleared("disbursement_overdue")
}

// followOthers runs the commands of pages for troubles that a healthy committee does not have.
func followOthers(l *lookout) {
	l.t.Helper()
	l.follow("receipts-flatlining.md", "Receipts do not verify", asWritten)
	l.follow("receipts-flatlining.md", "Clear a backlog", asWritten)
	l.follow("energy-stalled.md", "Energy Market Operations", asWritten)
}
