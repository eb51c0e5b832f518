//go:build system

package cluster

import "testing"

// TestSystemRenumberedMachines moves all nodes to new addresses while they are stopped. They find
// each other again once each node has the addresses of the others.
func TestSystemRenumberedMachines(t *testing.T) {
	c := startOnLoopback(t)
	c.must(c.leader(), c.deposit("before the move"))
	for i := range c.members {
		c.stop(i)
	}
	moved := map[string]string{}
	for i, n := range c.genesis.Nodes {
		c.sockets[i] = listen(t)
		moved[n.Name] = c.sockets[i].Addr().String()
	}
	c.change = func(config *Config) { config.MovedPeers = moved }
	c.startAll()
	c.must(c.leader(), c.deposit("after the move"))
	c.awaitAgreement()
	for _, m := range c.members[0].members.all() {
		if m.PeerAddress == moved[m.Name] {
			t.Errorf("the member row of %s has changed", m.Name)
		}
	}
}
