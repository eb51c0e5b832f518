package cluster

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func TestDeprecatedNames(t *testing.T) {
	skipIfShort(t)
	c := startOnLoopback(t)
	i := c.leader()
	deposit := c.deposit("first")
	size := c.must(i, deposit)[0].Outcome.Receipts[0] + 1 // the tree may have later leaves, which no cut covers yet
	n := c.members[i]
	c.awaitFinal(i, size)
	if n.CheckpointAt() == 0 || n.Scannable() < size {
		t.Errorf("the checkpoint is from %d, and %d of %d leaves can be scanned", n.CheckpointAt(), n.Scannable(), size)
	}
	scan, err := n.Scan(0)
	if err != nil {
		t.Fatal(err)
	}
	if err := scan.To(size, func(s Scanned) (bool, error) { return s.Leaf < 1, nil }); err != nil || scan.Next() != 2 {
		t.Errorf("the scan stops at %d, %v", scan.Next(), err)
	}
	if started, found := Examine(c.nodeDir(i), c.genesis, c.genesis.Nodes[i].Name, c.keys[i].cosigner); !started || len(found) > 0 {
		t.Errorf("started %v, found %v", started, found)
	}
	if base, err := snapshot.OfGenesis(c.genesis); err != nil || base.View.Height() != 0 {
		t.Errorf("the base of genesis: %v", err)
	}

	registry := prometheus.NewRegistry()
	market, err := metrics.NewMarket(registry, false)
	if err != nil {
		t.Fatal(err)
	}
	node, err := metrics.NewNode(registry, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	market.DoorRefused(deposit, &fsm.Refusal{Code: fsm.SignatureInvalid}, n.View())
	node.ClockAhead(-2 * time.Second)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var ahead, counted float64
	for _, f := range families {
		for _, m := range f.GetMetric() {
			counted += m.GetCounter().GetValue()
			if f.GetName() == "tallyvault_clock_ahead_seconds" {
				ahead = m.GetGauge().GetValue()
			}
		}
	}
	if ahead != -2 || counted == 0 {
		t.Errorf("the clock is %v s ahead, and %v refusals are counted", ahead, counted)
	}
}

func TestDeprecatedJoinCommand(t *testing.T) {
	command := fsm.ReplaceNode{Node: genesis.NodeStatement{Payload: []byte("node")}}
	command.Cluster[0] = 7
	if cluster, newcomer := (&Join{Command: command}).admission(); cluster != command.Cluster || string(newcomer.Node.Payload) != "node" {
		t.Errorf("cluster %x admits %+v", cluster, newcomer)
	}
}
