//go:build system

package transport_test

import (
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// move replaces node i by one at a new address, and waits until all nodes can prove that. Like the runbook, it also
// waits for Raft's configuration, before which no other node may stop.
func (c *threeNodes) move(i int, name string) {
	c.t.Helper()
	changes := c.Nodes[(i+1)%3].Cluster.PolicyChanges()
	old := c.Nodes[i].Name
	c.Stop(i)
	c.replaceAt(i, name, listen(c.t))
	clear(c.clients) // they have the old address
	c.Until("the change being proven", func() bool {
		return !slices.ContainsFunc(c.Nodes[:], func(n *oneNode) bool {
			steps, _, err := n.Cluster.PolicyChain()
			return err != nil || len(steps) <= changes
		})
	})
	c.Until("Raft's configuration following", func() bool {
		return c.Logged(`step="add voter" node=`+name) && c.Logged("step=remove node="+old)
	})
}

func (c *threeNodes) follower(config client.Config) *client.Client {
	c.t.Helper()
	config.Genesis, config.Key = c.Genesis, c.Key("alice")
	cl, err := client.Dial(config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(cl.Close)
	return cl
}

func memberNames(cl *client.Client) string {
	var names []string
	for _, m := range cl.Members() {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestSystemClientsFollowTheCommittee(t *testing.T) {
	c := start(t, nil)
	c.World()
	founders := []string{c.Nodes[0].URL, c.Nodes[1].URL, c.Nodes[2].URL}
	file := filepath.Join(t.TempDir(), "chain")
	asleep := c.follower(client.Config{ChainFile: file, NoRetry: true})
	given := c.follower(client.Config{URLs: founders, NoRetry: true})

	// The listener's filter hides the changes, and the waiter gets no reading.
	listener := c.follower(client.Config{})
	heard := make(chan error, 1)
	go func() {
		for _, err := range listener.Follow(t.Context(), client.EventFilter{Kinds: []string{api.EventAccepted}}, 0) {
			heard <- err
			return
		}
	}()
	waiter := c.follower(client.Config{})
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		for t.Context().Err() == nil && memberNames(waiter) != "node-d node-e node-f" {
			_, _ = client.Read(t.Context(), waiter, api.GetReadings, url.Values{"market": {energy}, "wait": {"30"}})
		}
	}()

	// Each run of a program makes one request, which the first node of the genesis answers as long as it is there.
	for _, step := range []struct {
		seat          int
		name, members string
	}{{2, "node-d", "node-a node-b node-d"}, {1, "node-e", "node-a node-d node-e"}, {0, "node-f", "node-d node-e node-f"}} {
		c.move(step.seat, step.name)
		run := c.follower(client.Config{ChainFile: file})
		if _, err := run.Status(c.Context()); err != nil || memberNames(run) != step.members {
			t.Fatalf("after %s joined, a run knows %s: %v", step.name, memberNames(run), err)
		}
		c.Until("the listener and the waiter knowing "+step.name, func() bool {
			return memberNames(listener) == step.members && memberNames(waiter) == step.members
		})
	}
	<-waited

	if _, err := c.Client("").Submit(c.Context(), c.Reading(1, 1000, c.now())); err != nil {
		t.Fatal(err)
	}
	if err := <-heard; err != nil {
		t.Errorf("the listener: %v", err)
	}
	if answers, err := client.ReadFromTwo(c.Context(), asleep, api.GetStatus, nil); err != nil || answers[0].Node == answers[1].Node {
		t.Errorf("a client that shares the file, and has slept through all changes: %+v, %v", answers, err)
	}
	if _, err := given.Status(c.Context()); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("a client that was given the founders' addresses: %v", err)
	}
	if _, err := c.follower(client.Config{NoRetry: true}).Status(c.Context()); !errors.As(err, new(*client.NoMemberError)) {
		t.Errorf("a new client: %v", err)
	}

	// One address is enough, and a posted command then reaches all nodes.
	late := c.follower(client.Config{Via: []string{c.Nodes[1].URL}, NoRetry: true})
	deposit := &fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "late"}
	e, err := c.Signer("alice").BuildThreshold(deposit, [16]byte{1}, c.now(), patience)
	if err != nil {
		t.Fatal(err)
	}
	if posted, err := late.Post(c.Context(), e); err != nil || posted.Kept != 3 || len(posted.Failed) > 0 {
		t.Errorf("with one address: %+v, %v", posted, err)
	}
}
