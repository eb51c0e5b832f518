//go:build system

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

const bothAdmins = " --key ann.key --key ben.key --submit --yes"

// rotation is a committee at work whose keys are all exchanged. Each key file keeps its name, and the first key is
// then in NAME-old.key.
type rotation struct {
	*lookout
	services map[string]*process // by the name of their key file
	gateways []*roof
	rotated  []string
}

// Every admin, oracle, provider, payer, auditor and gateway gets a new key, and every founding node is replaced at
// a new address, while gateways deliver readings. No program is told any address. Nothing is lost.
func TestEveryKeyIsRotatedUnderLoad(t *testing.T) {
	parallelIfShort(t)
	r := newRotation(t)
	r.awaitProgress()
	r.must("tallyvault receipt get " + r.settlements()[0].Data.Leaf + " --out before.tlog-proof")

	for _, admin := range []string{"ann", "ben", "cleo"} {
		r.rotate(admin)
	}
	r.useNewAdminKey()
	r.replaceNode(2, "node-d")
	r.rotateOracle("olga", "oracle-1")
	r.rotate("sunny")
	r.replaceNode(1, "node-e")
	r.rotateOracle("omar", "oracle-2")
	r.rotate("city")
	r.replaceNode(0, "node-f")

	// These have run through all three changes. After their restart they know the members only from their memory.
	r.rotateOracle("otto", "oracle-3")
	r.rotate("audrey")
	for _, g := range r.gateways {
		r.rotate(g.name)
	}
	r.awaitProgress()

	r.checkNothingIsLost()
	r.checkKeys()
	r.checkOldReceipt()
	r.must("tallyvault treasury withdraw --amount 0.01 --payee 'Sunny, AT61 1904 3002 3457 3201' --key sunny.key --yes")
	r.checkDigests()
	r.audit(func(string) error { return nil })
}

func newRotation(t *testing.T) *rotation {
	t.Helper()
	bed := newTestbedOn(t, nil, nil, func(g *genesis.Genesis) { g.Markets[0].DisputeWindowBlocks = 3 })
	r := &rotation{lookout: bed.desk(0), services: map[string]*process{}}
	r.writeKey(r.path("cleo.key"), r.committee.Admins[2])
	for _, who := range [][2]string{{"sunny", "provider"}, {"city", "payer"}, {"audrey", "auditor"}} {
		r.must(fmt.Sprintf("tallyvault key new --principal %s --role %s --genesis genesis.json --out %[1]s.key", who[0], who[1]))
		r.must(fmt.Sprintf("tallyvault %s register %s.json", who[1], who[0]) + bothAdmins)
	}
	r.must("tallyvault deposit --account payer/city --amount 100000.00 --reference bank-1" + bothAdmins)

	policy := r.file("policy.json", `{"default": "abstain", "rules": [{"market": "energy", "meter": "*"}]}`)
	for i, name := range []string{"olga", "omar", "otto"} {
		r.writeKey(r.path(name+".key"), r.committee.Oracles[i])
		r.startService(name, r.program, "oracle", "agent", "--policy", policy, "--decision-log", r.path(name+".decisions"))
	}
	r.startService("audrey", r.program, "watch", "--events", "--only", "settlement.held", "--position", r.path("position"),
		"--exec", "cat >>"+r.path("events"))
	r.startGateways()
	return r
}

func (r *rotation) path(name string) string { return filepath.Join(r.dir, name) }

// startService starts a program with only the genesis and its key, as on a machine of its own.
func (r *rotation) startService(name string, line ...string) *process {
	line = slices.Concat(line, []string{"--genesis", r.committee.File, "--key", r.path(name + ".key")})
	p := newProcess(r.t, r.path(name+".log"), line...)
	p.environment = []string{"STATE_DIRECTORY=" + r.path(name+".state"), "PYTHONDONTWRITEBYTECODE=1"}
	p.endWith(r.t)
	p.start()
	r.services[name] = p
	return p
}

func (r *rotation) stopService(name string) {
	r.t.Helper()
	if service := r.services[name]; service.Running() {
		service.signal(syscall.SIGTERM)
		_ = service.awaitExit(stopWithin) // a gateway with open readings ends with another status than 0
	}
}

// rotate exchanges a key as its owner would. A service gets the new one within the overlap, and the old one is
// revoked then. A person's old key ends at once.
func (r *rotation) rotate(name string) {
	r.t.Helper()
	r.rotated = append(r.rotated, name)
	service := r.services[name]
	gateway := slices.IndexFunc(r.gateways, func(g *roof) bool { return g.name == name })
	exchange := fmt.Sprintf("tallyvault key rotate --key %[1]s.key --new-key %[1]s-new.key --yes --wait-final %%s\n"+
		"mv %[1]s.key %[1]s-old.key; mv %[1]s-new.key %[1]s.key", name)
	if service == nil && gateway < 0 {
		r.must(fmt.Sprintf(exchange, "--overlap 0s"))
		return
	}
	r.must(fmt.Sprintf(exchange, ""))
	if service != nil {
		service.MustRun(r.t)
		r.stopService(name)
		service.start()
	} else {
		r.gateways[gateway].restart()
	}
	r.must(fmt.Sprintf("tallyvault key revoke %[1]s-old.key --key %[1]s.key --yes", name))
}

// rotateOracle also waits for a vote with the new key, because the quorum would not miss one agent.
func (r *rotation) rotateOracle(name, principal string) {
	r.t.Helper()
	r.rotate(name)
	votes := func() api.Uint64 {
		record, err := r.watchers[0].OracleRecord(r.t.Context(), principal)
		if err != nil {
			r.t.Fatal(err)
		}
		return record.Markets[0].InTime + record.Markets[0].Late
	}
	r.awaitProgress() // so that no vote of the old key is still to be counted
	before := votes()
	rig.AwaitWithin(r.t, decideWithin, principal+" votes with its new key", func() error {
		if votes() == before {
			return errors.New("it has not voted")
		}
		return nil
	})
}

// useNewAdminKey gives the test's own clients the key that the first admin has now.
func (r *rotation) useNewAdminKey() {
	r.t.Helper()
	key, err := keytext.ReadSigningKey(r.path("ann.key"))
	if err != nil {
		r.t.Fatal(err)
	}
	r.committee.Admins[0] = key
	for _, w := range r.watchers {
		w.Close()
	}
	if r.watchers, err = r.committee.NodeClients(); err != nil {
		r.t.Fatal(err)
	}
}

// replaceNode replaces a running node by the runbook, and waits until it has ended by itself.
func (r *rotation) replaceNode(i int, name string) {
	r.t.Helper()
	old := r.nodes[i]
	old.endWith(r.t)
	r.node = (i + 1) % size // it signs, and from the second change on it is no founder
	r.replaceBy(i, name)
	if err := old.awaitExit(readyWithin); old.Running() {
		r.t.Fatalf("%s has not ended: %v", old.Name, err)
	}
	r.awaitProgress()
}

// A settlement is an event that watch has delivered.
type settlement struct {
	ID   string
	Data struct {
		Leaf    string
		Receipt struct {
			Meter string
			Delta uint64 `json:",string"`
		}
	}
}

// settlements returns each delivered event once.
func (r *rotation) settlements() (all []settlement) {
	r.t.Helper()
	text, err := os.ReadFile(r.path("events"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		r.t.Error(err) // not Fatal: the gateways' goroutines call this too
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var s settlement
		if json.Unmarshal([]byte(line), &s) == nil && !seen[s.ID] { // the last line may be incomplete
			seen[s.ID] = true
			all = append(all, s)
		}
	}
	return all
}

// settledUnits returns the units that watch has reported, by meter.
func (r *rotation) settledUnits() map[string]uint64 {
	r.t.Helper()
	units := map[string]uint64{}
	for _, s := range r.settlements() {
		units[s.Data.Receipt.Meter] += s.Data.Receipt.Delta
	}
	return units
}

// awaitSettled waits until watch has reported as many units as each gateway has measured by now. It returns the units by meter.
func (r *rotation) awaitSettled() map[string]uint64 {
	r.t.Helper()
	want := map[string]uint64{}
	for _, g := range r.gateways {
		want[g.meter()] = max(g.units(), step)
	}
	var settled map[string]uint64
	rig.AwaitWithin(r.t, decideWithin, "all measured units are settled", func() error {
		settled = r.settledUnits()
		for _, p := range r.services {
			p.MustRun(r.t)
		}
		for meter, units := range want {
			if settled[meter] < units {
				return fmt.Errorf("%s has %d of %d", meter, settled[meter], units)
			}
		}
		return nil
	})
	return settled
}

// awaitProgress shows that all gateways, enough agents and watch work now.
func (r *rotation) awaitProgress() {
	r.t.Helper()
	for _, g := range r.gateways {
		g.measure()
	}
	r.awaitSettled()
}

// checkNothingIsLost ends the load. Each unit is then settled once, and each measurement is accepted once.
func (r *rotation) checkNothingIsLost() {
	r.t.Helper()
	for _, g := range r.gateways {
		g.stopMeasuring()
	}
	settled := r.awaitSettled()
	measurements := 0
	for _, g := range r.gateways {
		if settled[g.meter()] != g.units() {
			r.t.Errorf("%s has measured %d units, and %d are settled", g.name, g.units(), settled[g.meter()])
		}
		rig.AwaitWithin(r.t, decideWithin, g.name+" knows that all is paid", g.allPaid)
		measurements += g.count
	}
	if accepted := (&drill{testbed: r.testbed}).accepted(); accepted != measurements {
		r.t.Errorf("%d readings are accepted, and %d were measured", accepted, measurements)
	}
	r.t.Logf("%d readings of %d gateways", measurements, len(r.gateways))
}

// checkKeys shows that no first key works any more, and that no gateway has gained rights.
func (r *rotation) checkKeys() {
	r.t.Helper()
	for _, name := range r.rotated {
		if out, err := r.shell("tallyvault key list --key " + name + "-old.key"); err == nil || !strings.Contains(out, "KeyRevoked") {
			r.t.Errorf("the first key of %s: %v\n%s", name, err, out)
		}
	}
	for _, g := range r.gateways {
		out, err := r.shell("tallyvault treasury withdraw --amount 0.01 --payee 'Sunny, AT61 1904 3002 3457 3201' --yes --key " + g.name + ".key")
		if err == nil || !strings.Contains(out, "Unauthorized") {
			r.t.Errorf("the new key of the gateway %s withdraws: %v\n%s", g.name, err, out)
		}
	}
}

// checkOldReceipt verifies the receipt from before with the first genesis, alone and with today's chain.
func (r *rotation) checkOldReceipt() {
	r.t.Helper()
	settled := r.settlements()
	r.must("tallyvault receipt get " + settled[len(settled)-1].Data.Leaf + " --out after.tlog-proof")
	r.must("tallyvault policy get --chain --out chain.json")
	for files, want := range map[string]string{
		"before.tlog-proof": "1 verified, 0 refused",
		"before.tlog-proof after.tlog-proof --policy-chain chain.json": "2 verified, 0 refused",
	} {
		if out := r.must("tallyvault receipt verify --genesis " + r.committee.File + " " + files); !strings.Contains(out, want) {
			r.t.Errorf("receipt verify %s:\n%s", files, out)
		}
	}
}
