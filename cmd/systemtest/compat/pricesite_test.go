//go:build system

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

var (
	priceOracles   = []string{"olga", "omar", "otto"}
	priceProviders = []string{"sunny", "importer", "frost", "swap", "mover"}
)

// priceSite is a committee of three nodes with three agents. Its shell has today's program.
type priceSite struct {
	rig.Shell
	t       *testing.T
	clients rig.Shell // has the program of agents and verifiers
	gateway string    // the program of the example gateway
	dirs    []string
	nodes   []*rig.Process
	agents  []*rig.Process
}

// newPriceSite bootstraps the committee with the programs of a commit.
func newPriceSite(t *testing.T, tools toolset) *priceSite {
	dir := t.TempDir()
	s := &priceSite{t: t, gateway: tools.gateway, dirs: []string{"a", "b", "c"}}
	s.Shell = rig.Shell{TB: t, Dir: dir, Env: []string{"TALLYVAULT_SETTINGS_DIR=" + filepath.Join(dir, "settings")}}
	s.clients = s.Shell
	s.clients.Program = tools.program
	must(t, os.Mkdir(filepath.Join(dir, "keys"), 0o700))
	create := "genesis create --name prices --profile demo --admin-threshold 2 --out genesis.json"
	for _, node := range s.dirs {
		s.clients.InitNode("node-"+node, node, "--recovery-sheet keys/"+node+".sheet")
		create += " --node " + node + "/node.json"
	}
	roles := map[string][]string{"admin": {"ann", "ben", "cleo"}, "oracle": priceOracles, "provider": priceProviders, "payer": {"city"}}
	for role, names := range roles {
		for _, name := range names {
			s.clients.Expect(0, fmt.Sprintf("key new --principal %s --role %s --out keys/%[1]s.key", name, role))
			create += " --principal keys/" + name + ".json"
		}
	}
	s.clients.Expect(0, create+" --oracle-weight olga=1 --oracle-weight omar=1 --oracle-weight otto=1")
	for _, node := range s.dirs {
		s.clients.Expect(0, "genesis sign --yes genesis.json --dir "+node)
	}
	s.clients.Expect(0, "use --genesis genesis.json --key keys/ann.key")
	for _, node := range s.dirs {
		s.nodes = append(s.nodes, s.clients.Serve(node, "--rate-limit off --genesis genesis.json"))
	}
	s.awaitNodes()
	s.raiseRules(s.clients)
	s.clients.Expect(0, "deposit --account payer/city --amount 1000.00 --reference first"+admins)
	s.write("policy.json", `{"rules": [{"market": "energy", "meter": "*", "max_register_step": "1000000"},
		{"market": "compute", "meter": "*", "max_register_step": "1000000"}]}`)
	return s
}

func (s *priceSite) write(name, text string) { write(s.t, filepath.Join(s.Dir, name), []byte(text)) }

// decode runs a line with --json, and decodes its result. It returns the exit status.
func (s *priceSite) decode(line string, into any) int {
	s.Helper()
	cmd := s.Command(s.Context(), line+" --json")
	text, failure := output(cmd)
	if err := json.Unmarshal([]byte(text), into); err != nil {
		s.Fatalf("%s: %v: %v", line, err, failure)
	}
	return cmd.ProcessState.ExitCode()
}

// awaitText waits until a line prints a pattern, whatever its exit status.
func (s *priceSite) awaitText(line, pattern string) {
	s.Helper()
	rig.Await(s, line, func() error {
		text, _ := s.Try(line)
		return rig.Lacks(text, pattern)
	})
}

func (s *priceSite) awaitNodes() { s.awaitText("status --json", `(?s)("ready": true.*){3}`) }

// raiseRules activates the latest protocol version of a program.
func (s *priceSite) raiseRules(program rig.Shell) {
	program.Await("rules raise --newest"+admins, "")
	rig.Await(s, "the activation", func() error {
		text, _ := program.Try("rules show --json")
		var rules struct {
			Active int
			Nodes  []struct{ Known int }
		}
		if err := json.Unmarshal([]byte(text), &rules); err != nil || rules.Active != rules.Nodes[0].Known {
			return fmt.Errorf("rules show prints %s", text)
		}
		return nil
	})
}

func (s *priceSite) startAgents() {
	s.agents = nil
	for _, oracle := range priceOracles {
		s.agents = append(s.agents, s.clients.Start("oracle agent --vote-at-once --policy policy.json --key keys/"+oracle+".key"))
	}
}

// restartNodes restarts one node after the other, with today's program.
func (s *priceSite) restartNodes() {
	for i, node := range s.dirs {
		rig.Stop(s, s.nodes[i])
		s.nodes[i] = s.Serve(node, "--rate-limit off")
		s.awaitNodes()
	}
}

// recover lets three new nodes continue the journal in a second era.
func (s *priceSite) recover() {
	s.Expect(0, "deposit --account treasury --amount 1.00 --reference last --wait-final"+admins)
	rig.Stop(s, s.nodes...)
	s.Expect(0, "recover start start --journal a --journal b --journal c")
	s.dirs, s.nodes = []string{"d", "e", "f"}, nil
	var url string
	for _, node := range s.dirs {
		url = "https://" + s.InitNode("node-"+node, node, "--recovery-sheet keys/"+node+".sheet").API
	}
	s.Expect(0, "recover plan --start start --node d/node.json --node e/node.json --node f/node.json --seat node-a --seat node-b --reason test --out era.json")
	for _, signer := range []string{"--dir d", "--dir e", "--dir f", "--sheet keys/a.sheet --old-node a", "--sheet keys/b.sheet --old-node b"} {
		s.Expect(0, "recover sign era.json --start start --yes "+signer)
	}
	for _, node := range s.dirs {
		s.nodes = append(s.nodes, s.Serve(node, "--rate-limit off --genesis genesis.json --recovery era.json --recovery-start start"))
	}
	s.Await("genesis follow --genesis genesis.json --api "+url, "")
	s.awaitNodes()
	s.Await("treasury unpause --scope all"+admins, "")
}

// startGateway starts a provider's gateway with some measurements, each a line "meter,register,time".
func (s *priceSite) startGateway(market, provider string, measurements []string) *rig.Process {
	cmd := command(s.Dir, s.gateway, "--market", market, "--provider", provider, "--key", "keys/"+provider+".key", "--outbox", market+"-"+provider+".outbox")
	cmd.Stdin = strings.NewReader(strings.Join(measurements, "\n") + "\n")
	return rig.Start(s, cmd)
}

// awaitMeters waits until a condition holds for each meter of a market.
func (s *priceSite) awaitMeters(market, what string, holds func(api.Meter) bool) {
	s.Helper()
	rig.Await(s, "each meter "+what, func() error {
		var meters []api.Meter
		s.decode("meter list --market "+market, &meters)
		for _, m := range meters {
			if !holds(m) {
				return fmt.Errorf("meter %s has the base %+v and %d open readings", m.Meter, m.Base, m.Pending)
			}
		}
		return nil
	})
}

func (s *priceSite) awaitCredited(market string, until time.Time) {
	s.Helper()
	s.awaitMeters(market, "being credited until "+until.String(), func(m api.Meter) bool { return m.Base.MeasuredAt == until.UnixMilli() })
}

func (s *priceSite) awaitPending(market string) {
	s.Helper()
	s.awaitMeters(market, "having open readings", func(m api.Meter) bool { return m.Pending > 0 })
}
