package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// Limits for healthy connections between nodes.
const (
	patience     = 5 * time.Second // for the handshake, and then for each part of an answer
	maxNodesBody = 256 << 10
	clockWarn    = 2 * time.Second
	clockFail    = 12 * time.Second // more than the committee allows
	pinsWarn     = 24 * time.Hour
	pinsAhead    = 10 * time.Minute // tolerated difference of clocks
	heardWarn    = 10 * time.Second
)

// seenBy begins the name of the check whether another node reaches this one.
const seenBy = "seen by "

// visitor is the public information from a node's API.
type visitor struct {
	nodes       api.Nodes
	certificate *x509.Certificate
	date        time.Time // date header of the answer, in whole seconds
	asked       time.Time // arrival of the answer, by this machine's clock
	route       *proxy.Route
}

// visit reads the public information of a node. The caller checks the certificate, against
// the pins: the certificate keys that the node has signed.
func visit(ctx context.Context, url string) (visitor, error) {
	var v visitor
	r, err := getJSON(ctx, url, string(api.GetNodes), &v.nodes)
	if err != nil {
		return v, err
	}
	v.asked = r.arrived
	v.route = r.route
	v.certificate = r.tls.PeerCertificates[0]
	if v.date, err = http.ParseTime(r.header.Get("Date")); err != nil {
		return v, fmt.Errorf("%s sends no valid date: %w", url, err)
	}
	return v, nil
}

// getJSON reads a public route of a node's API.
func getJSON(ctx context.Context, url, path string, into any) (response, error) {
	r, err := get(ctx, url+path)
	if err != nil {
		return r, err
	}
	if r.code != http.StatusOK || json.Unmarshal(r.body, into) != nil || r.tls == nil {
		return r, fmt.Errorf("%s answers %d %s, which is not the answer of a node", url, r.code, http.StatusText(r.code))
	}
	return r, nil
}

// A response is an HTTP response with its whole body.
type response struct {
	code    int
	header  http.Header
	tls     *tls.ConnectionState
	body    []byte
	arrived time.Time // its header
	route   *proxy.Route
}

// get sends one request. With https it takes the proxy that clients take.
func get(ctx context.Context, address string) (response, error) {
	watch := transfer.Pace{Patience: patience, Rate: transfer.ClientRate}.Watch(ctx)
	defer watch.End()
	ctx = httptrace.WithClientTrace(watch, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { watch.Resume() }})
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return response{}, err
	}
	route := new(proxy.Route)
	if request.URL.Scheme == "https" {
		if route, err = proxy.To(request.URL); err != nil {
			return response{}, err
		}
	}
	// The pins are checked instead of a chain.
	transport := &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	r, err := (&http.Client{Transport: transport}).Do(request.WithContext(route.Apply(ctx, transport)))
	if err != nil {
		return response{}, route.Explain(err)
	}
	defer func() { _ = r.Body.Close() }()
	out := response{code: r.StatusCode, header: r.Header, tls: r.TLS, arrived: time.Now(), route: route}
	out.body, err = io.ReadAll(io.LimitReader(watch.Reader(r.Body), maxNodesBody))
	return out, err
}

// this returns the row of the node that has answered.
func (v visitor) this() (row api.Node) {
	for _, n := range v.nodes.Nodes {
		if n.This {
			row = n
		}
	}
	return row
}

// certificate checks a node's certificate against the pins, which its node key has signed.
func (e *examination) certificate(name string, v visitor) {
	check := "certificate of " + name
	statement, err := envelope.Parse(v.this().Pins)
	var pins api.Pins
	if err == nil {
		pins, err = api.VerifyPins(statement, e.cluster, e.keyOf, time.Now())
	}
	left, pinsLeft := time.Until(v.certificate.NotAfter), time.Until(time.UnixMilli(pins.ExpiresAt))
	switch {
	case err != nil:
		e.bad(Fail, check, "clients will reject it: check the clocks of both machines, and restart that node", "its pins are not valid: %v", err)
	case pins.Node != name:
		e.bad(Fail, check, "check DNS, routes and proxies to that node", "it sends the pins of %s", pins.Node)
	case !pins.Holds(api.PinOf(v.certificate)) && v.route != nil && v.route.Proxy != nil:
		blamed := v.route.Blame(errors.New("the node has not signed the key of this certificate"))
		_, next := words.Cause(blamed)
		e.bad(Fail, check, next, "%v", blamed)
	case !pins.Holds(api.PinOf(v.certificate)):
		e.bad(Fail, check, "find the proxy that terminates TLS, or another program at that address", "the node has not signed the key of this certificate")
	case left < 0:
		e.bad(Fail, check, "renew it; the node reloads it without a restart", "expired %s ago", phrase.Duration(-left.Milliseconds()))
	case left < conditions.CertificateNotice:
		e.bad(Warn, check, "renew it; a running node renews a self-signed one itself", "expires in %s", phrase.Duration(left.Milliseconds()))
	case time.UnixMilli(pins.IssuedAt).After(time.Now().Add(pinsAhead)):
		e.bad(Warn, check, "check the clocks of both machines", "its pins were signed in the future, at %s",
			time.UnixMilli(pins.IssuedAt).UTC().Format(time.RFC3339))
	case pinsLeft < pinsWarn:
		e.bad(Warn, check, "check that node's clock and log: it should sign new pins every day", "its pins expire in %s", phrase.Duration(pinsLeft.Milliseconds()))
	default:
		e.ok(check, "valid for %s; its pins, signed by the node key, for %s", phrase.Duration(left.Milliseconds()), phrase.Duration(pinsLeft.Milliseconds()))
	}
}

// keyOf returns a node key from the genesis, or for later members from the node's directory.
func (e *examination) keyOf(name string) ([32]byte, bool) {
	if key, ok := api.KeysOf(e.genesis)(name); ok {
		return key, true
	}
	for _, m := range e.members {
		raw, err := hex.DecodeString(m.NodeKey)
		if m.Node == name && err == nil && len(raw) == 32 {
			return [32]byte(raw), true
		}
	}
	return [32]byte{}, false
}

func keyText(key [32]byte) string { return hex.EncodeToString(key[:]) }

// other checks the connection to another member, and from there to this node.
func (e *examination) other(ctx context.Context, m api.Node) {
	key, _ := e.keyOf(m.Node)
	member := peer.Member{Name: m.Node, Address: cmp.Or(e.config.MovedPeers[m.Node], m.PeerAddress), Key: key}
	roundTrip, err := peer.Measure(ctx, e.cluster, e.self.Name, e.dir.Node.Ed25519(), member)
	if err != nil {
		e.bad(Fail, "peer port of "+m.Node, unreachedAdvice(err), "%s cannot be reached: %s", member.Address, why(err, member.Address))
	} else {
		e.ok("peer port of "+m.Node, "%s has the right key and accepts this node", member.Address)
		e.distance(m.Node, roundTrip)
	}
	v, err := visit(ctx, m.APIAddress)
	if err != nil {
		e.bad(Fail, "api of "+m.Node, unreachedAdvice(err), "%s cannot be reached: %s", m.APIAddress, why(err, m.APIAddress))
		return
	}
	if v.this().Node != m.Node {
		e.bad(Fail, "api of "+m.Node, "check DNS, routes and proxies between the two nodes", "%s answers as %q", m.APIAddress, v.this().Node)
		return
	}
	e.ok("api of "+m.Node, "%s answers", m.APIAddress)
	e.certificate(m.Node, v)
	// The date is cut to whole seconds, and has travelled for half a round trip.
	e.clock(m.Node, v.asked.Sub(v.date.Add(500*time.Millisecond+roundTrip/2)), 600*time.Millisecond+roundTrip/2)
	e.status(ctx, m)
}

// unreachedAdvice is the next step for another node that cannot be reached.
func unreachedAdvice(err error) string {
	if _, through := errors.AsType[*proxy.Error](err); through {
		if _, next := words.Cause(err); next != "" {
			return next
		}
	}
	return "ask its operator whether the node is running; if it is, check DNS, routes and firewalls between the two nodes"
}

// distance compares the round trip to another node with Raft's timeout.
func (e *examination) distance(name string, roundTrip time.Duration) {
	const marginPercent = 5 // the measurement includes the work of both machines
	check := "round trip to " + name
	needed := cluster.RaftTimeoutFor(roundTrip * 100 / (100 + marginPercent))
	seen := fmt.Sprintf("%d ms", max(roundTrip.Milliseconds(), 1))
	if needed <= e.config.RaftTimeout {
		e.ok(check, "%s, which suits --raft-timeout %s", seen, e.config.RaftTimeout)
		return
	}
	advised := needed.Truncate(time.Second) + time.Second
	do := fmt.Sprintf("run all nodes with --raft-timeout %s or more; if they do, give the doctor the same flag. See docs/planning.md#network", advised)
	e.bad(Warn, check, do, "%s, which is too long for --raft-timeout %s: a short stall can cause an election, and elections take long", seen, e.config.RaftTimeout)
}

// clock compares this machine's clock with that of another node.
func (e *examination) clock(name string, ahead, doubt time.Duration) {
	off := max(ahead.Abs()-doubt, 0)
	seen := fmt.Sprintf("this machine's clock differs from that of %s by %+.1f s (± %.1f s)", name, ahead.Seconds(), doubt.Seconds())
	switch {
	case off > clockFail:
		e.bad(Fail, "clock against "+name, "set the wrong clock (NTP); compare with the other nodes to find out which one it is", "%s", seen)
	case off > clockWarn:
		e.bad(Warn, "clock against "+name, "use NTP on both machines", "%s", seen)
	default:
		e.ok("clock against "+name, "%s", seen)
	}
}

// status checks the status of another node, and whether that node reaches this one.
func (e *examination) status(ctx context.Context, m api.Node) {
	if e.config.Status == nil {
		return
	}
	s, err := e.config.Status(ctx, e.genesis, m.APIAddress)
	if err != nil {
		e.bad(Warn, "status of "+m.Node, "use a registered key with --key", "it does not report its status: %v", err)
		return
	}
	if s.Version != e.config.Version {
		e.bad(Warn, "version of "+m.Node, "install the same version on all nodes", "it runs %s, but this program is %s", s.Version, e.config.Version)
	} else {
		e.ok("version of "+m.Node, "it runs %s, like this program", s.Version)
	}
	if len(s.Alarms) > 0 {
		e.bad(Warn, "alarms of "+m.Node, "see runbooks/alarms.md", "%v", s.Alarms)
	}
	if m.Node == e.self.Name {
		e.ownStatus = &s
	}
	if !e.Running {
		return // the others cannot reach a node that is down
	}
	for _, p := range s.Peers {
		if p.Node != e.self.Name {
			continue
		}
		ago := time.Duration(p.AgoMs) * time.Millisecond
		advice := forwardAdvice + "; check --peer-listen, and from there whether " + e.self.PeerAddress + " is reachable"
		switch {
		case !p.Seen:
			e.bad(Fail, seenBy+m.Node, advice, "it has not reached this node for as long as it has tried")
		case ago > heardWarn:
			e.bad(Fail, seenBy+m.Node, advice, "it has not reached this node for %s", ago.Round(time.Second))
		case e.ownStatus != nil && ago > time.Since(time.UnixMilli(e.ownStatus.StartedAt)):
			e.bad(Warn, seenBy+m.Node, "run the doctor again in a few seconds", "it has not reached this node since the start of the node")
		default:
			e.ok(seenBy+m.Node, "it reached this node %s ago", ago)
		}
	}
}
