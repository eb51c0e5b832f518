//go:build system

package transport_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Every acknowledged reading is stored exactly once, although the leader stops in the
// middle and comes back later.
func TestSystemSubmitOutlivesTheLeader(t *testing.T) {
	c := start(t, nil)
	c.World()
	const commands = 60
	envelopes := make([]envelope.Envelope, commands)
	for i := range envelopes {
		envelopes[i] = c.Reading(uint64(i+1), uint64(1000+i), base.Add(time.Duration(i)*time.Second))
	}
	leader := c.Leader()
	submit := func(e envelope.Envelope) client.Outcome {
		o, err := c.Client("").Submit(c.Context(), e)
		if err != nil {
			t.Fatalf("%s: %v", e.Identity(), err)
		}
		return o
	}
	numbers := map[string]string{}
	for i, e := range envelopes {
		if i == commands/3 {
			c.Stop(leader)
			takePortOf(t, c.Genesis.Nodes[leader].PeerAddress) // the restart below must work all the same
		}
		numbers[submit(e).Result["number"]] = e.Identity().String()
	}
	c.Restart(leader)
	if len(numbers) != commands {
		t.Errorf("%d numbers for %d readings", len(numbers), commands)
	}
	// Sending everything again changes nothing, also at the node that was stopped.
	c.Until("the restarted node being ready", func() bool { return c.Nodes[leader].Cluster.Ready() == nil })
	for i, r := range c.Client("", leader).SubmitBatch(c.Context(), envelopes) {
		if r.Err != nil || numbers[r.Outcome.Result["number"]] != envelopes[i].Identity().String() {
			t.Errorf("resend %d: %+v, %v", i, r.Outcome, r.Err)
		}
	}
}

// A batch returns one result per command, in order, including refusals.
func TestSystemSubmitBatch(t *testing.T) {
	c := start(t, nil)
	c.World()
	var envelopes []envelope.Envelope
	for i := range client.MaxBatch + 100 { // more than one request can contain
		e := c.Reading(uint64(i+1), uint64(1000+i), base.Add(time.Duration(i)*time.Second))
		if i%50 == 7 {
			e.Signatures[0].Sig[3] ^= 1
		}
		envelopes = append(envelopes, e)
	}
	// The nonces of commands that were refused before they were logged stay unused, which
	// is allowed.
	for i, r := range c.Client("sunny").SubmitBatch(c.Context(), envelopes) {
		switch {
		case i%50 == 7:
			var refused *client.Refused
			if !errors.As(r.Err, &refused) || refused.Code != "SignatureInvalid" || refused.Logged {
				t.Fatalf("%d: %v", i, r.Err)
			}
		case r.Err != nil && !client.IsCode(r.Err, "LimitExceeded"):
			t.Fatalf("%d: %v", i, r.Err)
		case r.Outcome.ID != envelopes[i].Identity().String():
			t.Fatalf("%d: answered about %s", i, r.Outcome.ID)
		}
	}
}

// Unreachable URLs only cost time. If all are unreachable, nothing was sent.
func TestSystemDeadNodes(t *testing.T) {
	c := start(t, nil)
	c.World()
	dead := listen(t)
	deadURL := "https://" + dead.Addr().String()
	dead.Close()
	half, err := client.Dial(client.Config{URLs: []string{deadURL, c.Nodes[1].URL}, Genesis: c.Genesis})
	if err != nil {
		t.Fatal(err)
	}
	defer half.Close()
	if _, err := half.Submit(c.Context(), c.Reading(1, 1, base)); err != nil {
		t.Error(err)
	}
	all, err := client.Dial(client.Config{URLs: []string{deadURL}, Genesis: c.Genesis})
	if err != nil {
		t.Fatal(err)
	}
	defer all.Close()
	ctx, cancel := context.WithTimeout(c.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := all.Submit(ctx, c.Reading(2, 2, base.Add(time.Hour))); !errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknown) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
	for _, r := range all.SubmitBatch(ctx, []envelope.Envelope{c.Reading(2, 2, base.Add(time.Hour))}) {
		if !errors.Is(r.Err, client.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", r.Err)
		}
	}
}

// A node that accepts a command and then sends no answer leaves the outcome unknown.
func TestSystemSilentNodeLeavesTheOutcomeUnknown(t *testing.T) {
	c := start(t, nil)
	c.World()
	// A relay in front of a real node, which stops forwarding answers.
	mute := relay(t, strings.TrimPrefix(c.Nodes[0].URL, "https://"))
	cl, err := client.Dial(client.Config{URLs: []string{"https://" + mute.address}, Genesis: c.Genesis, Timeout: testrun.Deadline(time.Second)})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := cl.Submit(c.Context(), c.Reading(1, 1, base)); err != nil {
		t.Fatal(err) // the client now has pins and a connection
	}
	mute.silence()
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	// The caller's time begins when the command is on its way.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteRequest: func(httptrace.WroteRequestInfo) { time.AfterFunc(1500*time.Millisecond, cancel) },
	})
	e := c.Reading(2, 2, base.Add(time.Hour))
	if _, err := cl.Submit(ctx, e); !errors.Is(err, client.ErrUnknown) {
		t.Fatalf("got %v, want ErrUnknown", err)
	}
	// Sending the same bytes again returns the outcome.
	if o, err := c.Client("").Submit(c.Context(), e); err != nil || !o.Accepted {
		t.Errorf("%+v, %v", o, err)
	}
}

// A silent node does not delay a client while another one answers, with single commands
// and with batches, although the client would wait an hour for it.
func TestSystemSilentNodeDoesNotBlock(t *testing.T) {
	c := start(t, nil)
	c.World()
	ctx, cancel := context.WithTimeout(c.Context(), testrun.Deadline(15*time.Second))
	defer cancel()
	nonce := uint64(0)
	next := func() envelope.Envelope {
		nonce++
		return c.Reading(nonce, 1000+nonce, base.Add(time.Duration(nonce)*time.Hour))
	}
	for what, submit := range map[string]func(*client.Client, envelope.Envelope) (client.Outcome, error){
		"a command": func(cl *client.Client, e envelope.Envelope) (client.Outcome, error) { return cl.Submit(ctx, e) },
		"a batch": func(cl *client.Client, e envelope.Envelope) (client.Outcome, error) {
			r := cl.SubmitBatch(ctx, []envelope.Envelope{e})[0]
			return r.Outcome, r.Err
		},
	} {
		mute := relay(t, strings.TrimPrefix(c.Nodes[0].URL, "https://"))
		cl, err := client.Dial(client.Config{
			URLs: []string{"https://" + mute.address, c.Nodes[1].URL}, Genesis: c.Genesis, Timeout: time.Hour,
		})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		if _, err := submit(cl, next()); err != nil {
			t.Fatal(err) // through the relay; the client now has pins and a connection
		}
		mute.silence()
		if o, err := submit(cl, next()); err != nil || !o.Accepted {
			t.Errorf("%s: %+v, %v", what, o, err)
		}
	}
}

// muting forwards bytes between a client and a node until it is silenced; then it drops
// the node's answers.
type muting struct {
	address string
	mu      sync.Mutex
	muted   bool
	open    []net.Conn
}

func (m *muting) silence() {
	m.mu.Lock()
	m.muted = true
	m.mu.Unlock()
}

func (m *muting) isMuted() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.muted
}

func relay(t *testing.T, to string) *muting {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &muting{address: listener.Addr().String()}
	var open sync.WaitGroup
	open.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			m.keep(in, out)
			open.Go(func() { m.pass(out, in, false) })
			open.Go(func() { m.pass(in, out, true) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		m.hangUp()
		open.Wait()
	})
	return m
}

func (m *muting) keep(conns ...net.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = append(m.open, conns...)
}

// hangUp closes the idle connections of a client. Over a silent connection, the client
// would never learn that a request has been given up.
func (m *muting) hangUp() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, conn := range m.open {
		conn.Close()
	}
}

func (m *muting) pass(to, from net.Conn, answers bool) {
	defer to.Close()
	defer from.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if answers && m.isMuted() {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// otherGenesis is a genesis of the same shape, signed by other people.
func otherGenesis(t *testing.T, c *threeNodes) *genesis.Signed {
	t.Helper()
	g := c.Genesis.Genesis
	g.Name, g.SealedLogKeys = "somebody else's", nil
	g.Nodes = append([]genesis.Node{}, g.Nodes...)
	keys := make([]ed25519.PrivateKey, len(g.Nodes))
	for i := range g.Nodes {
		seed := sha256.Sum256([]byte(fmt.Sprint("other ", i)))
		keys[i] = ed25519.NewKeyFromSeed(seed[:])
		g.Nodes[i].NodeKey = [32]byte(keys[i].Public().(ed25519.PublicKey))
	}
	signed, err := genesis.Assemble(rand.Reader, g)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		if err := signed.Sign(key); err != nil {
			t.Fatal(err)
		}
	}
	return signed
}

// A client sends no request to a server whose TLS key no node of the genesis has signed.
func TestSystemStrangersAreNotTrusted(t *testing.T) {
	c := start(t, nil)
	c.World()
	cl, err := client.Dial(client.Config{URLs: []string{c.Nodes[0].URL}, Genesis: otherGenesis(t, c), Key: c.Key("ada"), NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second) // Submit tries until then, and needs one handshake
	defer cancel()
	if _, err := cl.Submit(ctx, c.Reading(1, 1, base)); !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "pin") {
		t.Errorf("got %v", err)
	}
	if _, err := cl.Status(c.Context()); err == nil || !strings.Contains(err.Error(), "pin") {
		t.Errorf("the status of a stranger: %v", err)
	}
	if _, err := c.Client("sunny").Outcome(c.Context(), c.Reading(1, 1, base).Identity()); !client.IsCode(err, "NotFound") {
		t.Errorf("the stranger got the command: %v", err)
	}
}

// When a node returns with another TLS key, the client requests new pins.
func TestSystemNewCertificateIsAccepted(t *testing.T) {
	dirs := map[string]string{}
	c := start(t, func(config *transport.Config) {
		// Each start creates a new key.
		dir, err := os.MkdirTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		config.Dir = dir
		dirs[config.Node.Name()] = dir
	})
	c.World()
	cl := c.Client("ada", 0)
	if _, err := cl.Status(c.Context()); err != nil {
		t.Fatal(err)
	}
	c.Stop(0)
	c.Restart(0)
	if _, err := cl.Status(c.Context()); err != nil {
		t.Errorf("the new certificate was not learnt: %v", err)
	}
	// Without a genesis, a certificate authority decides; here it is the node's own
	// certificate.
	text, err := os.ReadFile(filepath.Join(dirs["node-a"], "api.crt"))
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	byAuthority, err := client.Dial(client.Config{URLs: []string{c.Nodes[0].URL}, CA: pool, Cluster: c.Genesis.ClusterID(), Key: c.Key("ada")})
	if err != nil {
		t.Fatal(err)
	}
	defer byAuthority.Close()
	if _, err := byAuthority.Status(c.Context()); err != nil {
		t.Error(err)
	}
}

// takePortOf listens on the same port of 127.0.0.1, as any other test might by chance.
func takePortOf(t *testing.T, address string) {
	t.Helper()
	if runtime.GOOS != "linux" { // only there do nodes have a host of their own
		return
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil { // or another test has it already
		t.Cleanup(func() { l.Close() })
	}
}
