//go:build system && linux

package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	market       = "energy"
	readyWithin  = 60 * time.Second
	answerWithin = 2 * time.Second // for a status request
	stopWithin   = 30 * time.Second
)

// testbed is a committee whose nodes are processes.
type testbed struct {
	t         *testing.T
	dir       string
	program   string // under test
	committee *trial.Committee
	nodes     []*node
	watchers  []*client.Client
	random    *rand.Rand
	network   *network         // nil on the loopback device
	disks     map[string]*disk // by the node's directory; nil without file systems of their own
}

// size is the number of nodes in most committees.
const size = 3

// node is one seat of the committee, with its current process.
type node struct {
	trial.Seat
	*process
	testbed   *testbed
	falsified bool // its journal is, so that an audit must find that
}

func newTestbed(t *testing.T) *testbed {
	t.Helper()
	return newTestbedOn(t, nil, nil)
}

// newTestbedOn makes a testbed. If dir is set, it returns each node's directory, on a disk of its own.
// If on is set, the nodes are in that network. The functions in change may alter the
// genesis, which has one market.
func newTestbedOn(t *testing.T, dir func(dir string, node int) string, on *network, change ...func(*genesis.Genesis)) *testbed {
	t.Helper()
	return newTestbedOf(t, size, dir, on, change...)
}

// newTestbedOf does the same with any number of nodes. On a network there are as many as usual.
func newTestbedOf(t *testing.T, size int, dir func(dir string, node int) string, on *network, change ...func(*genesis.Genesis)) *testbed {
	t.Helper()
	seed := testrun.Seed(t)
	r := &testbed{t: t, dir: t.TempDir(), program: programOf(t), random: rand.New(rand.NewPCG(seed, 1)), network: on}
	places, err := trial.LoopbackAddresses(size)
	if err != nil {
		t.Fatal(err)
	}
	if on != nil {
		on.random = rand.New(rand.NewPCG(seed, 3))
		on.assignAddresses(places)
	}
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		t.Fatal(err)
	}
	g.Asset = genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2} // as the runbooks write amounts
	g.Markets = g.Markets[:1]                                         // energy
	row := &g.Markets[0]
	row.MaxPendingPerMeter, row.MaxLiveReadings = oracle.MaxPendingPerMeter, oracle.MaxLiveReadings
	row.Mode, row.BatchIntervalBlocks = oracle.ModeRealTime, 0 // settlements within the test
	for _, f := range change {
		f(&g)
	}
	plan := trial.Config{Name: "faults", Dir: r.dir, Nodes: places, Genesis: g, Oracles: 3}
	if dir != nil {
		plan.NodeDir = func(node int) string { return dir(r.dir, node) }
	}
	r.committee, err = trial.NewCommittee(plan)
	if err != nil {
		t.Fatal(err)
	}
	for i, seat := range r.committee.Seats {
		n := &node{Seat: seat, testbed: r}
		n.process = newProcess(t, filepath.Join(r.dir, n.Name+".log"),
			r.program, "serve", "--dir", n.Dir, "--genesis", r.committee.File, "--ops-addr", n.Ops,
			"--rate-limit", "off", "--checks-per-second", "1000000", "--connections-per-address", "1024")
		if on != nil {
			n.wrapper = on.enterCommand(i)
		}
		n.environment = []string{"TALLYVAULT_WRONG_CLOCK=" + n.clockFile()}
		if dir != nil {
			n.environment = append(n.environment, rig.RealSpace)
		}
		r.nodes = append(r.nodes, n)
	}
	if r.watchers, err = r.committee.NodeClients(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.cleanUp)
	for _, n := range r.nodes {
		n.start()
	}
	r.ready()
	r.activateRules()
	return r
}

// activateRules ends the founding, as the admins of a new cluster do.
func (r *testbed) activateRules() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	if err := r.committee.ActivateRules(ctx, r.watchers[0]); err != nil {
		r.t.Fatal(err)
	}
}

// cleanUp also ends the nodes that have joined during a subtest.
func (r *testbed) cleanUp() {
	for _, n := range r.nodes {
		n.cleanUp(r.t)
	}
	for _, w := range r.watchers {
		w.Close()
	}
}

// clockFile has the error of the node's clock in milliseconds. Only a program built with
// the tag wrongclock reads it.
func (n *node) clockFile() string { return filepath.Join(n.testbed.dir, n.Name+".clock") }

// stopAll stops all nodes in order.
func (r *testbed) stopAll() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range r.nodes {
		if err := n.awaitExit(stopWithin); err != nil {
			r.t.Errorf("%s did not stop in order: %v", n.Name, err)
		}
	}
}

// status returns a node's own status.
func (r *testbed) status(i int) (api.Status, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
	defer cancel()
	return r.watchers[i].Status(ctx)
}

// ready waits until all nodes serve.
func (r *testbed) ready() {
	r.t.Helper()
	for i, n := range r.nodes {
		rig.AwaitWithin(r.t, readyWithin, n.Name+" gets ready", func() error {
			n.MustRun(r.t)
			s, err := r.status(i)
			if err == nil && !s.Ready {
				err = fmt.Errorf("not ready: %v", s.Reasons)
			}
			return err
		})
	}
}

// leader waits for a leader and returns it.
func (r *testbed) leader() *node {
	r.t.Helper()
	return r.leaderAmong(r.nodes)
}

// leaderAmong waits until one of these nodes leads, and returns it. The others may be paused or stopped.
func (r *testbed) leaderAmong(nodes []*node) *node {
	r.t.Helper()
	var found *node
	rig.AwaitWithin(r.t, readyWithin, "somebody leads", func() error {
		for _, n := range nodes {
			if s, err := r.status(slices.Index(r.nodes, n)); err == nil && s.Role == "leader" && s.Ready {
				found = n
				return nil
			}
		}
		return errors.New("nobody does")
	})
	return found
}

// runTallyvault runs the program. The test fails if the program does.
func (r *testbed) runTallyvault(args ...string) string {
	r.t.Helper()
	cmd := exec.Command(r.program, args...)
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		r.t.Errorf("tallyvault %s: %v\n%s%s", strings.Join(args, " "), err, out, &complaint)
	}
	return string(out)
}
