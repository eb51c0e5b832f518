package status

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
	"github.com/tallyvault/tallyvault/internal/testrun/touchkey"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A farNode serves the reads of a poll behind a link, in a bubble.
type farNode struct {
	name string
	link *slowlink.Link

	mu         sync.Mutex
	conditions []api.Condition
	posted     []api.PendingCommand
	faults     map[string]http.HandlerFunc // by path
	requests   []string
}

func (n *farNode) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// fail gives a path another answer. Without one, the path works again.
func (n *farNode) fail(path string, answer http.HandlerFunc) {
	n.change(func() { n.faults[path] = answer })
}

func (n *farNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	healthy := answered(n.name, 3, nil)
	healthy.Status.Clock = time.Now().UnixMilli()
	healthy.members[n.name[len(n.name)-1]-'a'].This = true
	var fault http.HandlerFunc
	var answer any
	n.change(func() {
		n.requests = append(n.requests, r.URL.Path)
		fault = n.faults[r.URL.Path]
		answer = map[string]any{
			"/v1/nodes":            api.Nodes{Nodes: healthy.members},
			"/v1/status":           healthy.Status,
			"/v1/conditions":       api.Conditions{Conditions: n.conditions},
			string(api.GetPending): api.PendingCommands{Reader: "ben", MaySign: true, Commands: n.posted},
			string(api.GetDigest):  api.Digest{Index: 100, Digest: "d1"},
		}[r.URL.Path]
	})
	if fault != nil {
		fault(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(answer) // the client may have gone
}

func refusing(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code": %q, "cause": "It is refused.", "detail": "It is refused."}`, code)
	}
}

func never(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// faults are the ways in which a read can fail.
var faults = map[string]http.HandlerFunc{
	"busy":    refusing(http.StatusServiceUnavailable, "Unavailable"),
	"limited": refusing(http.StatusTooManyRequests, "RateLimited"),
	"silent":  never,
	"garbled": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") },
}

// farCommittee returns a poller for three nodes, each behind its own link.
func farCommittee(t *testing.T, shape slowlink.Shape) (*statusPoller, []*farNode) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, 32))
	names := []string{"node-a", "node-b", "node-c"}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: names, NotAfter: time.Now().AddDate(1, 0, 0)}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, _ := x509.ParseCertificate(raw)
	authorities := x509.NewCertPool()
	authorities.AddCert(certificate)
	p := &statusPoller{timeout: time.Minute, withInbox: true}
	var nodes []*farNode
	for _, name := range names {
		n := &farNode{name: name, link: slowlink.New(shape), faults: map[string]http.HandlerFunc{}}
		listener := new(memnet.Network).Listen()
		server := &http.Server{Handler: n, TLSConfig: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: key}}}}
		go func() { _ = server.ServeTLS(listener, "", "") }()
		connections := &client.Connections{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return n.link.Dial(ctx, func(ctx context.Context) (net.Conn, error) {
				return listener.DialInMemory(ctx, listener.Addr().String())
			})
		}}
		c, err := client.Dial(client.Config{URLs: []string{"https://" + name}, CA: authorities, Connections: connections, NoRetry: true, Cluster: "00", Signer: key})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			connections.Close()
			n.link.Cut()
			_ = server.Close()
			_ = wait.Sleep(context.Background(), time.Minute) // for the bytes on the link
		})
		nodes = append(nodes, n)
		p.nodes = append(p.nodes, &nodeStatus{URL: "https://" + name, Node: name, node: c})
	}
	return p, nodes
}

var (
	lowMoney    = api.Condition{Condition: "payer_low", Object: "harbour", Since: 1, Sentence: "The money of harbour ends soon."}
	longCommand = api.PendingCommand{
		ID: strings.Repeat("5a", 32), Name: "deposit", Size: 300_000, Required: 2, ExpiresAt: 1 << 50, PayloadType: "application/vnd.tallyvault.deposit.v1+json",
		Signed: []api.Approval{{Principal: "ann", Signature: api.Signature{KeyID: strings.Repeat("00", 16), Sig: strings.Repeat("A", 86) + "=="}}},
	}
)

// A poll takes two round trips to connect and one for all reads. Later polls leave out the list of members.
func TestAPollTakesOneRoundTrip(t *testing.T) {
	for _, trip := range []time.Duration{600 * time.Millisecond, 4 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			p, nodes := farCommittee(t, slowlink.Shape{RoundTrip: trip})
			nodes[1].change(func() {
				nodes[1].conditions, nodes[1].posted = []api.Condition{lowMoney}, []api.PendingCommand{longCommand}
			})
			for _, want := range []struct{ trips, requests int }{{3, 4}, {1, 3}} {
				began := time.Now()
				out := p.poll(t.Context())
				if took := time.Since(began); took != time.Duration(want.trips)*trip || len(nodes[0].requests) != want.requests {
					t.Errorf("%s: %s for %v, want %+v", trip, took, nodes[0].requests, want)
				}
				if len(out.Conditions) != 1 || len(out.own()) != 1 || out.failure(false) != nil {
					t.Errorf("%s:\n%s", trip, out.screen(time.Now(), terminal.None))
				}
				if clock := p.nodes[0]; *clock.ClockMs != 0 || clock.ClockOffMs != trip.Milliseconds()/2+1 {
					t.Errorf("%s: the clock is off by %d ±%d ms", trip, *clock.ClockMs, clock.ClockOffMs)
				}
				nodes[0].requests = nil
			}
		})
	}
}

// Each read fails in turn, in each way, at one node and at all.
func TestAFailedReadIsAGap(t *testing.T) {
	paths := map[string]string{
		readMembers: "/v1/nodes", readStatus: "/v1/status", readConditions: "/v1/conditions", readInbox: string(api.GetPending), readDigest: string(api.GetDigest),
	}
	for read, path := range paths {
		for name, fault := range faults {
			for _, failing := range []int{1, 3} {
				t.Run(fmt.Sprint(read, " ", name, " ", failing), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						p, nodes := farCommittee(t, slowlink.Shape{})
						for _, n := range nodes[:failing] {
							n.fail(path, fault)
						}
						out := p.poll(t.Context())
						if read == readDigest {
							out = p.withDigests(t.Context())
						}
						checkGap(t, out, read, failing == len(nodes))
					})
				})
			}
		}
	}
}

func checkGap(t *testing.T, out clusterStatus, read string, everywhere bool) {
	t.Helper()
	screen := strings.Join(strings.Fields(out.screen(time.Now(), terminal.None)), " ")
	text, _ := json.Marshal(out)
	wanted := []string{`"unknown":[{"read":"` + read, "could not read " + readWords[read] + " from node-a", "Next: tallyvault "}
	forbidden := []string{`"conditions":[]`, `"digests_equal"`, "states of the nodes are equal", "do not become final"}
	switch {
	case read == readInbox:
		forbidden = append(forbidden, `"to_sign":0`)
	case read == readConditions && everywhere:
		forbidden = append(forbidden, "finalises yes", `"finalises":true`, "may fail")
	}
	for _, want := range wanted {
		if !strings.Contains(screen+string(text), want) {
			t.Errorf("no %q in\n%s\n%s", want, screen, text)
		}
	}
	for _, wrong := range forbidden {
		if strings.Contains(screen+string(text), wrong) {
			t.Errorf("%q in\n%s\n%s", wrong, screen, text)
		}
	}
	if out.failure(false) == nil {
		t.Error("the exit status is 0")
	}
}

// Most keys may not read the inbox. That is no gap, and a watch does not ask again at each look.
func TestARefusedInboxIsNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, nodes := farCommittee(t, slowlink.Shape{})
		for _, n := range nodes {
			n.fail(string(api.GetPending), refusing(http.StatusForbidden, "Unauthorized"))
		}
		for range 2 {
			nodes[0].requests = nil
			if out := p.poll(t.Context()); len(out.Conditions) > 0 || out.ToSign == nil || out.failure(false) != nil {
				t.Error(out.screen(time.Now(), terminal.None))
			}
		}
		if slices.Contains(nodes[0].requests, string(api.GetPending)) {
			t.Errorf("the second poll requests %v", nodes[0].requests)
		}
	})
}

// sendFor returns an answer that moves at 40 kbit/s for a time.
func sendFor(length time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for end := time.Now().Add(length); time.Now().Before(end) && wait.Sleep(r.Context(), time.Second) == nil; {
			fmt.Fprint(w, strings.Repeat(" ", 5000))
			_ = http.NewResponseController(w).Flush()
		}
		fmt.Fprint(w, "{}")
	}
}

func TestHowLongOneNodeDelaysAPoll(t *testing.T) {
	for name, c := range map[string]struct {
		timeout, took time.Duration
		answer        http.HandlerFunc
		complete      bool
	}{
		"silent":                    {time.Minute, 5 * time.Second, never, false},
		"silent, with a long time":  {2 * time.Minute, 10 * time.Second, never, false},
		"silent, with a short time": {time.Second, time.Second, never, false},
		"a long answer that moves":  {time.Minute, 40 * time.Second, sendFor(40 * time.Second), true},
		"an answer that has no end": {time.Minute, time.Minute, sendFor(time.Hour), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, nodes := farCommittee(t, slowlink.Shape{})
			p.timeout = c.timeout
			nodes[2].fail("/v1/conditions", c.answer)
			began := time.Now()
			p.poll(t.Context())
			if took := time.Since(began); took.Round(time.Second) != c.took || p.nodes[2].complete() != c.complete {
				t.Errorf("%s: %s, %+v", name, took, p.nodes[2].Unknown)
			}
		})
	}
}

// looks returns the events of some looks of a watch.
func looks(t *testing.T, p *statusPoller, seen conditionSet, count int) (events string) {
	for range count {
		out := p.poll(t.Context())
		out.Conditions = append(out.Conditions, out.toReport()...)
		for _, e := range seen.next(out.committeeStatus) {
			events += e.Event + " " + e.Condition.Condition + ", "
		}
	}
	return events
}

// Only node-b has a condition and a command. They end only when its reads show that.
func TestWatchClearsNothingThatItCannotRead(t *testing.T) {
	for _, c := range []struct{ path, meanwhile, afterwards string }{
		{"/v1/conditions", "raised not_read, cleared approval_missing, ", "cleared not_read, cleared payer_low, "},
		{string(api.GetPending), "raised not_read, cleared payer_low, ", "cleared approval_missing, cleared not_read, "},
		{"/v1/status", "raised not_read, ", "cleared approval_missing, cleared not_read, cleared payer_low, "},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, nodes := farCommittee(t, slowlink.Shape{})
			b, seen := nodes[1], conditionSet{}
			b.change(func() { b.conditions, b.posted = []api.Condition{lowMoney}, []api.PendingCommand{longCommand} })
			if got := looks(t, p, seen, 1); got != "raised payer_low, raised approval_missing, " {
				t.Fatal(got)
			}
			b.change(func() { b.conditions, b.posted = nil, nil })
			b.fail(c.path, faults["busy"])
			if got := looks(t, p, seen, 2*clearedAfter); got != c.meanwhile {
				t.Errorf("without %s: %s", c.path, got)
			}
			b.fail(c.path, nil)
			if got := looks(t, p, seen, clearedAfter); got != c.afterwards {
				t.Errorf("with %s again: %s", c.path, got)
			}
		})
	}
}

// A router forgets the connections to one node or to all. The next look has the news, and no alarm.
func TestWatchConnectsAgain(t *testing.T) {
	for _, frozen := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			p, nodes := farCommittee(t, slowlink.Shape{RoundTrip: 300 * time.Millisecond})
			seen := conditionSet{}
			looks(t, p, seen, 1)
			for _, n := range nodes[:frozen] {
				n.link.Freeze()
			}
			nodes[0].change(func() { nodes[0].posted = []api.PendingCommand{longCommand} })
			began := time.Now()
			if got := looks(t, p, seen, 1); got != "raised approval_missing, " || time.Since(began) > 25*time.Second {
				t.Errorf("%d frozen: %q after %s", frozen, got, time.Since(began))
			}
		})
	}
}

// A node that is down may have commands that the others lack.
func TestToSignIsIncompleteWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := farCommittee(t, slowlink.Shape{})
		all := p.poll(t.Context())
		if all.ToSignIncomplete {
			t.Error("incomplete with all nodes")
		}
		all.Nodes[2] = &nodeStatus{URL: all.Nodes[2].URL, Error: "no answer"}
		text, _ := json.Marshal(clusterOf(all.Nodes, true))
		if !strings.Contains(string(text), `"to_sign":0,"to_sign_incomplete":true`) {
			t.Errorf("%s", text)
		}
	})
}

// A poll begins only with a token, so that a signer's failure never looks like silent nodes.
func TestPollWaitsForItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := &touchkey.Key{PrivateKey: ed25519.NewKeyFromSeed(make([]byte, 32)), Declines: 2}
		node, err := client.Dial(client.Config{URLs: []string{"https://127.0.0.1:1"}, Cluster: "00", Signer: key}) // it makes no request
		if err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		poller := &statusPoller{c: cli.NewContext(&cli.App{ErrWriter: &said}, nil, nil), nodes: []*nodeStatus{{node: node}}}
		if poller.awaitToken(t.Context()); key.Touches != 3 || strings.Count(said.String(), "Nothing is watched now: signing an access token: declined") != 2 {
			t.Errorf("%d touches, and it said: %s", key.Touches, &said)
		}
	})
}
