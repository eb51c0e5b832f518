//go:build system && linux

package crashes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The nodes. The last one replaces the one before.
const (
	nodeA = "node-a"
	nodeB = "node-b"
	nodeC = "node-c"
	nodeD = "node-d"
)

var nodeNames = []string{nodeA, nodeB, nodeC, nodeD}

// Traced nodes take snapshots and shorten their logs all the time. Each restart waits for an election, so the timeout is short.
const (
	tracedFlags  = "--snapshot-threshold 4 --snapshot-interval 100ms --trailing-logs 4 --raft-timeout 1s --rate-limit off"
	restartFlags = "--snapshot-threshold 4 --snapshot-interval 1s --raft-timeout 500ms --rate-limit off"
)

// facts are the things that clients know at one moment.
type facts struct {
	payer    string         // "" before it is registered
	deposits int            // acknowledged ones, of one unit each
	last     client.Outcome // of the last acknowledged command
	join     string         // file of the acknowledged command that replaces a node, or ""
}

// members returns the nodes that remain in the committee.
func (f facts) members() []string {
	if f.join != "" {
		return []string{nodeA, nodeB, nodeD}
	}
	return []string{nodeA, nodeB, nodeC}
}

// A site runs the nodes of a committee from the directories below one root, on addresses of its own.
type site struct {
	t         *testing.T
	committee *trial.Committee
	root      string
	addresses map[string]trial.NodeAddresses
	nodes     map[string]*rig.Process // those that must run
	clients   map[string]*client.Client
	recorder  *recorder // nil unless the nodes are traced
}

func newSite(t *testing.T) *site {
	root, err := filepath.EvalSymlinks(testrun.FastDir(t)) // the tracer sees real paths
	must(t, err)
	free, err := trial.LoopbackAddresses(len(nodeNames))
	must(t, err)
	s := &site{t: t, root: root, addresses: map[string]trial.NodeAddresses{}, nodes: map[string]*rig.Process{}, clients: map[string]*client.Client{}}
	for i, name := range nodeNames {
		s.addresses[name] = free[i]
	}
	return s
}

func (s *site) path(names ...string) string { return filepath.Join(s.root, filepath.Join(names...)) }

// settings returns the flags of a node. They are the same at its first start and at each later one, as in a service.
func (s *site) settings(name string, f facts) []string {
	at := s.addresses[name]
	args := []string{"--dir", s.path(name), "--genesis", s.committee.File, "--peer-listen", at.Peer, "--api-listen", at.API, "--ops-addr", at.Ops}
	for _, other := range nodeNames {
		args = append(args, "--peer", other+"="+s.addresses[other].Peer)
	}
	if name == nodeD {
		args = append(args, "--join", f.join)
	}
	return args
}

func (s *site) start(name string, f facts) {
	args := s.settings(name, f)
	shell := rig.Shell{TB: s.t, Env: []string{"GOMAXPROCS=1"}} // many nodes share few processors
	if s.recorder == nil {
		s.nodes[name] = shell.Start("serve "+restartFlags, args...)
		return
	}
	s.nodes[name] = startTraced(s.t, shell.Command(context.Background(), "serve "+tracedFlags, args...), s.recorder.hold)
}

func (s *site) stop(name string) {
	rig.Stop(s.t, s.release(name))
}

// release returns the process of a node, which may end from now on.
func (s *site) release(name string) *rig.Process {
	p := s.nodes[name]
	delete(s.nodes, name)
	return p
}

func (s *site) kill() {
	for _, p := range s.nodes {
		p.Kill()
	}
	clear(s.nodes)
}

// client returns an admin's client of one node.
func (s *site) client(name string) *client.Client {
	if s.clients[name] == nil {
		api, err := client.Dial(client.Config{
			URLs: []string{"https://" + s.addresses[name].API}, Genesis: s.committee.Genesis, Key: s.committee.Admins[0], NoRetry: true,
		})
		must(s.t, err)
		s.t.Cleanup(api.Close)
		s.clients[name] = api
	}
	return s.clients[name]
}

// await waits for a state. It ends the test as soon as a node has ended.
func (s *site) await(what string, check func(ctx context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Patience)
	defer cancel()
	rig.Await(s.t, what, func() error {
		for _, p := range s.nodes {
			p.MustRun(s.t)
		}
		return check(ctx)
	})
}

func (s *site) awaitReady(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.await(name+" is ready", func(ctx context.Context) error {
			status, err := s.client(name).Status(ctx)
			if err == nil && !status.Ready {
				return fmt.Errorf("it is not: %v", status.Reasons)
			}
			return err
		})
	}
}

// awaitLeaving waits until a replaced node has ended for that reason.
func (s *site) awaitLeaving(p *rig.Process) {
	s.t.Helper()
	_, err := p.Printed("was replaced by " + nodeD)
	must(s.t, err)
	_ = p.Wait(s.t) // its message is the result
}

// submit sends a command of the admins through a node.
func (s *site) submit(name string, payload any) (o client.Outcome) {
	s.t.Helper()
	e, err := s.committee.SignAsAdmins(payload)
	must(s.t, err)
	s.await("a command is accepted", func(ctx context.Context) (err error) {
		o, err = s.client(name).Submit(ctx, e)
		return err
	})
	return o
}

// awaitEqualStates waits until the nodes have applied the same entry. They must have the same digest then.
func (s *site) awaitEqualStates(names []string) {
	s.t.Helper()
	s.await("all nodes are at the same entry", func(ctx context.Context) error {
		var indexes, digests []string
		for _, name := range names {
			d, err := s.client(name).Digest(ctx)
			if err != nil {
				return err
			}
			indexes = append(indexes, fmt.Sprint(d.Index))
			digests = append(digests, d.Digest)
		}
		if len(slices.Compact(indexes)) > 1 {
			return errors.New("they are not")
		}
		if len(slices.Compact(slices.Clone(digests))) > 1 {
			s.t.Fatalf("%v have the digests %v after entry %s", names, digests, indexes[0])
		}
		return nil
	})
}
