//go:build system

package transport_test

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// putBehind makes a principal's client in a bubble use a link.
func (c *threeNodes) putBehind(t *testing.T, who string, shape slowlink.Shape) {
	link := slowlink.New(shape)
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := link.Dial(ctx, func(ctx context.Context) (net.Conn, error) { return c.memory.DialInMemory(ctx, address) })
		if err != nil {
			return nil, err
		}
		return memnet.WithSendQueue(conn), nil
	}
	config := client.Config{Genesis: c.Genesis, Key: c.people[who], Connections: &client.Connections{DialContext: dial}}
	for _, n := range c.Nodes {
		config.URLs = append(config.URLs, n.URL)
	}
	cl, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(config.Connections.Close)
	t.Cleanup(cl.Close)
	c.clients[who+"[0 1 2]"] = cl
}

// Two near oracles decide each reading before the third one has heard of it. That one is not silent, also if a reading
// comes and goes between two of its requests. It is silent once its agent has stopped.
func TestSystemFarAgentIsNotSilent(t *testing.T) {
	realTime := func(g *genesis.Genesis) { g.Markets[0].Mode = oracle.ModeRealTime }
	new(threeNodes).inBubble(t, realTime, func(t *testing.T, s *story) {
		c := s.threeNodes
		for _, near := range []string{"", "ada", "oracle-a", "oracle-b"} {
			c.putBehind(t, near, slowlink.Shape{RoundTrip: 2 * time.Millisecond})
		}
		c.putBehind(t, "oracle-c", slowlink.Shape{RoundTrip: 600 * time.Millisecond, BitsPerSecond: 1_000_000})
		c.World()
		r := runner{t, c}
		r.start("oracle-a", 0)
		r.start("oracle-b", 0)
		stopFar := r.start("oracle-c", 0)
		sent, began := uint64(0), time.Now()
		send := func() {
			sent++
			if _, err := c.Client("").Submit(t.Context(), c.Reading(sent, 5_000+sent, began.Add(time.Duration(sent)*time.Second))); err != nil {
				t.Fatal(err)
			}
		}
		silentWithin := func(seconds int) bool {
			for range seconds {
				<-time.After(time.Second)
				found, err := client.Read(t.Context(), c.Client("ada"), api.GetConditions, nil)
				if err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(found.Conditions, func(c api.Condition) bool { return c.Condition == "oracle_silent" }) {
					return true
				}
			}
			return false
		}
		<-time.After(8 * time.Second)
		for i := range testrun.Size(2, 24) {
			send()
			<-time.After(time.Duration((27+i*11)%35) * 100 * time.Millisecond) // each moment of the far agent's work
			send()
			if silentWithin(12) {
				t.Fatalf("the far oracle is silent after reading %d", sent)
			}
			if record, _ := c.Nodes[0].Cluster.View().Oracle().OracleRecord(energy, "oracle-c"); record.Highest != sent {
				t.Fatalf("the far oracle has voted on reading %d, and the newest one is %d", record.Highest, sent)
			}
		}
		stopFar()
		send()
		if !silentWithin(8) {
			t.Error("a stopped oracle is not silent")
		}
	})
}
