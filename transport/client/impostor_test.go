package client_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func nodeKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// foundedAt returns a genesis of node-a, node-b and node-c with their API addresses.
func foundedAt(t *testing.T, addresses []string) *genesis.Signed {
	t.Helper()
	public := func(name string) [32]byte { return [32]byte(nodeKey(name).Public().(ed25519.PublicKey)) }
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold, g.Markets = "impostors", 1_764_000_000_000, 1, g.Markets[:1]
	for i, address := range addresses {
		name := fmt.Sprintf("node-%c", 'a'+i)
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: public(name), CosignerKey: public(name + " cosigner"), SealingKey: public(name + " sealing"),
			RecoveryKey: public(name + " recovery"),
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 1+i), APIAddress: address,
		})
	}
	for name, role := range map[string]string{"alice": genesis.RoleAdmin, "olga": genesis.RoleOracle} {
		p := genesis.Possession{Principal: name, Role: role, Key: public(name)}
		g.Principals = append(g.Principals, genesis.Principal{Principal: name, Role: role, PublicKey: p.Key, Proof: p.Prove(nodeKey(name))})
	}
	g.OracleWeights = []genesis.OracleWeight{{Market: g.Markets[0].Market, Oracle: "olga", Weight: 1}}
	signed, err := genesis.Assemble(rand.Reader, g)
	if err != nil {
		t.Fatal(err)
	}
	return signed
}

// certificateOf makes a self-signed certificate with a new key.
func certificateOf(t *testing.T, name string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key, Leaf: leaf}
}

// founded starts three servers, at the addresses that the genesis gives to node-a, node-b and node-c. Each
// server has the TLS key of one of the named nodes, which may be an impostor. It refuses every command.
func founded(t *testing.T, answering ...string) (g *genesis.Signed, urls []string) {
	t.Helper()
	return foundedWith(t, func(http.ResponseWriter, *http.Request) {}, answering...)
}

// foundedWith is founded with a handler that sees each request first.
func foundedWith(t *testing.T, first http.HandlerFunc, answering ...string) (g *genesis.Signed, urls []string) {
	t.Helper()
	certificates := map[string]tls.Certificate{}
	refuse := answerCommands(func(string) api.BatchLine { return api.BatchLine{Problem: &api.Problem{Code: "Expired"}} })
	for _, name := range answering {
		if _, known := certificates[name]; !known {
			certificates[name] = certificateOf(t, name)
		}
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close") // so that a load balancer can choose another node
			first(w, r)
			switch r.URL.Path {
			case "/v1/nodes":
				pins := api.NewPins(g.Cluster, name, []api.Pin{api.PinOf(certificates[name].Leaf)}, time.Now()).Sign(nodeKey(name))
				fmt.Fprintf(w, `{"nodes":[{"node":%q,"this":true,"pins":%s}]}`, name, pins.JSON())
			case "/v1/policy":
				fmt.Fprint(w, `{"chain":"tallyvault-policy-chain v1\n"}`)
			case "/v1/status":
				fmt.Fprintf(w, `{"node":%q}`, name)
			default:
				refuse(w, r)
			}
		}))
		server.TLS = &tls.Config{Certificates: []tls.Certificate{certificates[name]}}
		server.Config.ErrorLog = log.New(io.Discard, "", 0) // the client ends handshakes with impostors
		server.StartTLS()
		t.Cleanup(server.Close)
		urls = append(urls, server.URL)
	}
	g = foundedAt(t, urls)
	return g, urls
}

// aliases returns other names for the same servers, which the genesis does not know.
func aliases(urls []string) (out []string) {
	for _, u := range urls {
		out = append(out, strings.Replace(u, "127.0.0.1", "localhost", 1))
	}
	return out
}

func dialed(t *testing.T, g *genesis.Signed, urls ...string) *client.Client {
	t.Helper()
	c, err := client.Dial(client.Config{URLs: urls, Genesis: g, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// The operator of one node redirects the traffic to all of them. Its TLS key opens only the address of its
// own node, and its answers count once, wherever they come from.
func TestOneNodeAnswersForItselfOnly(t *testing.T) {
	for _, tt := range []struct {
		name      string
		answering []string
		aliases   bool
		confirmed bool   // whether two nodes refuse a command
		nodes     string // that answer when each is requested after the others
	}{
		{"three nodes", []string{"node-a", "node-b", "node-c"}, false, true, "node-a node-b node-c"},
		{"an impostor everywhere", []string{"node-c", "node-c", "node-c"}, false, false, "node-c"},
		{"an impostor of one node", []string{"node-c", "node-b", "node-c"}, false, true, "node-b node-c"},
		{"other names of three nodes", []string{"node-a", "node-b", "node-c"}, true, true, "node-a node-b node-c"},
		{"other names that all lead to one node", []string{"node-c", "node-c", "node-c"}, true, false, "node-c"},
	} {
		g, urls := founded(t, tt.answering...)
		if tt.aliases {
			urls = aliases(urls)
		}
		c := dialed(t, g, urls...)
		_, err := c.Submit(t.Context(), oneReading(t))
		if refusal, refused := errors.AsType[*client.Refused](err); !refused || refusal.Unconfirmed == tt.confirmed {
			t.Errorf("%s: a refusal: %+v", tt.name, err)
		}
		var nodes []string
		for {
			var status api.Status
			node, err := c.GetFrom(t.Context(), "/v1/status", nil, &status, nodes...)
			if node == "" {
				if !errors.Is(err, client.ErrUnavailable) {
					t.Errorf("%s: %v", tt.name, err)
				}
				break
			}
			nodes = append(nodes, node)
		}
		if slices.Sort(nodes); strings.Join(nodes, " ") != tt.nodes {
			t.Errorf("%s: %v answered, want %s", tt.name, nodes, tt.nodes)
		}
	}
}

// The address of a load balancer belongs to no node. Each connection may lead to another one.
func TestLoadBalancer(t *testing.T) {
	g, urls := founded(t, "node-a", "node-b", "node-c")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { listener.Close(); running.Wait() })
	running.Go(func() {
		for i := 0; ; i++ {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", strings.TrimPrefix(urls[i%len(urls)], "https://"))
			if err != nil {
				in.Close()
				continue
			}
			for _, pair := range [][2]net.Conn{{in, out}, {out, in}} {
				running.Go(func() {
					_, _ = io.Copy(pair[0], pair[1])
					pair[0].Close()
				})
			}
		}
	})
	c := dialed(t, g, "https://"+listener.Addr().String())
	for range 9 {
		if _, err := c.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
