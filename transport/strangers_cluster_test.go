//go:build system

package transport_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/client"
)

// from returns a dialer whose connections come from a given loopback address.
func from(address string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
}

// webFrom is like insecure, for requests from a given loopback address.
func webFrom(t *testing.T, address string) *http.Client {
	testrun.NeedsManyHosts(t)
	web := insecure(t)
	web.Transport.(*http.Transport).DialContext = from(address).DialContext
	return web
}

// sum adds up the series of a counter or gauge, or those with a given label value.
func sum(t testing.TB, registry *prometheus.Registry, name, label string) (total float64) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			match := label == ""
			for _, l := range m.Label {
				match = match || l.GetValue() == label
			}
			if f.GetName() == name && match {
				total += m.Counter.GetValue() + m.Gauge.GetValue()
			}
		}
	}
	return total
}

// Three strangers hold all connections, event streams and memory for request bodies that
// they can get. A provider still submits readings and follows events, and another stranger
// can still read.
func TestSystemStrangersDoNotCloseTheAPI(t *testing.T) {
	c := start(t, nil)
	c.World()
	h := c.another(t, transport.Config{
		Limits: transport.Limits{
			Connections: 64, ConnectionsPerAddress: 24, Streams: 16, StreamsPerAddress: 8, ChecksPerSecond: 1e6, ChecksBurst: 1e6,
		},
		ReadHeaderTimeout: patience,
	}, func(srv *transport.Server) { srv.SetBodyMemory(8<<20, 4<<20) })
	address := strings.TrimPrefix(h.url, "https://")
	hold := func(stranger, request string) {
		dialer := tls.Dialer{NetDialer: from(stranger), Config: &tls.Config{InsecureSkipVerify: true}}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil {
			return // turned away
		}
		t.Cleanup(func() { conn.Close() })
		_, _ = io.WriteString(conn, request)
	}
	const (
		stream = "GET /v1/events HTTP/1.1\r\nHost: x\r\n\r\n"
		upload = "POST /v1/commands:batch HTTP/1.1\r\nHost: x\r\nContent-Length: 4000000\r\n\r\n"
	)
	strangers := []string{"127.0.0.11", "127.0.0.12", "127.0.0.13"}
	for _, stranger := range strangers {
		for range 8 {
			hold(stranger, stream)
			hold(stranger, upload)
		}
	}
	// A greedy stranger gets nothing more.
	greedy := &story{threeNodes: c, web: webFrom(t, strangers[2])}
	c.Until("the streams to be used up", func() bool {
		return sum(t, h.registry, "tallyvault_event_streams", "") >= 10
	})
	c.Until("the memory to be used up", func() bool {
		response, _ := greedy.do(t, "POST", h.url+"/v1/commands:batch", "", make([]byte, 1<<20))
		return response.StatusCode == http.StatusServiceUnavailable
	})
	for range 24 {
		hold(strangers[0], "GET /")
		hold(strangers[1], "GET /")
	}
	if sum(t, h.registry, "tallyvault_http_connections_turned_away_total", "")+sum(t, h.registry, "tallyvault_http_connections_replaced_total", "") == 0 {
		t.Fatal("the strangers have not reached the limit of connections")
	}

	provider, err := client.Dial(client.Config{Genesis: c.Genesis, Key: c.Key("sunny"), URLs: []string{h.url}})
	if err != nil {
		t.Fatal(err)
	}
	defer provider.Close()
	for i := range uint64(5) {
		if _, err := provider.Submit(c.Context(), c.Reading(i+1, i+1, base.Add(time.Duration(i)*time.Minute))); err != nil {
			t.Errorf("reading %d: %v", i+1, err)
		}
	}
	honest := &story{threeNodes: c, web: insecure(t)}
	events := honest.listenTo(t, h.events()+"?after=0", honest.token(t, "sunny"), "")
	events.until("a reading", func(e streamBlock) bool { return e.Event == "reading_accepted" })
	newcomer := &story{threeNodes: c, web: webFrom(t, "127.0.0.20")}
	if response, text := newcomer.do(t, "GET", h.url+"/v1/nodes", "", nil); response.StatusCode != http.StatusOK {
		t.Errorf("another stranger: %d %s", response.StatusCode, text)
	}
	if response, text := newcomer.do(t, "POST", h.url+"/v1/commands", "", c.Reading(6, 6, base.Add(time.Hour)).JSON()); response.StatusCode != http.StatusOK {
		t.Errorf("a command from a new address: %d %s", response.StatusCode, text)
	}
}

// A person with many keys gets one share of the reserve, so others can still follow events.
func TestSystemKeysOfOnePersonShareTheReserve(t *testing.T) {
	c := start(t, nil)
	h := c.another(t, transport.Config{Limits: transport.Limits{Streams: 8, StreamsPerAddress: 4}}, nil)
	keys := []string{"ada", "ada 2", "ada 3"}
	for _, name := range keys[1:] {
		key := keyOf(name)
		possession := genesis.Possession{Cluster: c.Genesis.Cluster, Principal: "ada", Role: genesis.RoleAuditor, Key: publicOf(key)}
		c.Threshold(&fsm.RegisterKey{Principal: "ada", PublicKey: publicOf(key), Proof: possession.Prove(key)})
		c.people[name] = key
		c.Until("the new key", func() bool {
			_, known := c.Nodes[0].Cluster.View().Key(c.Signer(name).KeyID())
			return known
		})
	}
	held := 0
	for i, name := range keys {
		s := &story{threeNodes: c, web: webFrom(t, fmt.Sprintf("127.0.0.%d", 31+i))}
		for s.listenTo(t, h.events(), s.token(t, name), "").response.StatusCode == http.StatusOK {
			held++
		}
	}
	if held != 7 { // six outside the reserve, and one of the two within
		t.Errorf("one person holds %d streams", held)
	}
	admin := &story{threeNodes: c, web: insecure(t)}
	if status := admin.listenTo(t, h.events(), admin.token(t, "alice"), "").response.StatusCode; status != http.StatusOK {
		t.Errorf("an admin gets status %d", status)
	}
}

// A follower applies a registration after the leader has answered. It must not call the new key unknown meanwhile.
func TestSystemNewKeyReadsAtOnce(t *testing.T) {
	c := start(t, nil)
	for i := range 4 {
		name := fmt.Sprint("reader-", i)
		key := keyOf(name)
		c.people[name] = key
		follower := c.Client(name, (c.Leader()+1+i%2)%len(c.Nodes))
		if _, err := follower.Genesis(c.Context()); err != nil { // opens the connection
			t.Fatal(err)
		}
		possession := genesis.Possession{Cluster: c.Genesis.Cluster, Principal: name, Role: genesis.RoleAuditor, Key: publicOf(key)}
		c.Threshold(&fsm.RegisterPrincipal{Principal: name, Role: genesis.RoleAuditor, PublicKey: publicOf(key), Proof: possession.Prove(key)})
		if _, err := follower.Status(c.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
