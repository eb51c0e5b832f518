package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Limits of answers from nodes that are not authenticated yet. A policy chain has a few
// receipt files for each node that was ever replaced.
const (
	maxNodesBody = 256 << 10
	maxChainBody = 8 << 20
)

// errPin means that a server's certificate has a key without a pin. A pin is the hash of a
// TLS key, signed by a node with its node key.
var errPin = errors.New("the server's TLS key is not pinned")

// endpoint is the URL of one node, with its connections and pins.
type endpoint struct {
	base      string // without a trailing slash
	address   string // in the form of addressIn
	client    *http.Client
	committee *committee // nil: certificate authorities vouch for the node
	now       func() time.Time

	reached       atomic.Bool               // whether the last request got a response
	statesChanges atomic.Bool               // whether that response had api.HeaderPolicyChanges
	failure       atomic.Pointer[NodeError] // of the last request that got none
	chainRequests pacer

	mu   sync.Mutex
	pins map[api.Pin]pinned // nil before fetchPins
	era  string             // in which the pins were verified
}

// pinned is the node that has signed a pin. If the pin has ended, it opens no new connection, but an open one
// can still use it.
type pinned struct {
	node  string
	ended bool
}

func parseNodeURL(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err == nil && u.Scheme == "http" {
		return nil, fmt.Errorf("%q is not the https URL of a node: nodes answer https only, so use https://%s", raw, u.Host)
	}
	if err != nil || u.Host == "" || u.Scheme != "https" || u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("%q is not the https URL of a node", raw)
	}
	return u, nil
}

func newEndpoint(raw string, c Config, k *committee, now func() time.Time) (*endpoint, error) {
	u, err := parseNodeURL(raw)
	if err != nil {
		return nil, err
	}
	e := &endpoint{base: strings.TrimSuffix(u.String(), "/"), address: addressIn(raw), committee: k, now: now}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: c.CA}
	if k != nil {
		// The pin replaces the certificate chain. VerifyConnection runs on every handshake,
		// also on resumed connections.
		config.InsecureSkipVerify = true
		config.VerifyConnection = e.verify
	}
	e.client = &http.Client{Transport: transportWith(config), CheckRedirect: noRedirect}
	return e, nil
}

func transportWith(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}).DialContext,
		TLSClientConfig:       config,
		TLSHandshakeTimeout:   5 * time.Second,
		ForceAttemptHTTP2:     true,
		MaxIdleConnsPerHost:   16,
		IdleConnTimeout:       90 * time.Second,
		ExpectContinueTimeout: time.Second,
	}
}

// noRedirect stops at a redirect: nodes never send one, and a token must not follow it.
func noRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func (e *endpoint) verify(state tls.ConnectionState) error {
	e.mu.Lock()
	known, signed := e.pins[api.PinOf(state.PeerCertificates[0])]
	e.mu.Unlock()
	if !signed || known.ended {
		return errPin
	}
	return nil
}

// ensurePins fetches the pins unless the endpoint has them. Pins and connections of an earlier era do not count, nor do
// those of a node that has left.
func (e *endpoint) ensurePins(ctx context.Context) error {
	if e.committee == nil {
		return nil
	}
	era := e.committee.eraID()
	e.mu.Lock()
	have, outdated := e.pins != nil, e.era != era
	for _, known := range e.pins {
		outdated = outdated || !known.ended && e.committee.hasLeft(known.node)
	}
	e.mu.Unlock()
	if have && !outdated {
		return nil
	}
	if have {
		e.client.CloseIdleConnections()
	}
	return e.fetchPins(ctx)
}

// checkMember returns an error if a node has left the committee. A connection to it may still be open.
func (e *endpoint) checkMember(node string) error {
	if e.committee != nil && e.committee.hasLeft(node) {
		return fmt.Errorf("%s has left the committee", node)
	}
	return nil
}

// fetchPins requests the signed pins of the node, over a connection whose certificate is
// not trusted yet. It accepts them if they include the key of that connection.
func (e *endpoint) fetchPins(ctx context.Context) error {
	var seen *x509.Certificate
	transport := transportWith(&tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true, // the signed answer authenticates the key
		VerifyConnection: func(state tls.ConnectionState) error {
			seen = state.PeerCertificates[0]
			return nil
		},
	})
	transport.ForceAttemptHTTP2 = false
	defer transport.CloseIdleConnections()
	untrusted := &http.Client{Transport: transport, CheckRedirect: noRedirect}
	pins, err := e.requestPins(ctx, untrusted, func() api.Pin { return api.PinOf(seen) })
	if err != nil {
		return err
	}
	e.keep(pins)
	return nil
}

// requestPins requests pins that include the key which the server has shown. If the known committee does not
// allow this node here, the node may have joined or moved since. Then a policy chain must prove it.
func (e *endpoint) requestPins(ctx context.Context, untrusted *http.Client, shown func() api.Pin) (api.Pins, error) {
	var nodes api.Nodes
	if err := fetch(ctx, untrusted, e.base+string(api.GetNodes), maxNodesBody, &nodes); err != nil {
		return api.Pins{}, fmt.Errorf("requesting its pins: %w", err)
	}
	pins, err := e.verifiedPins(nodes, shown())
	_, unknown := errors.AsType[*api.UnknownNodeError](err)
	_, elsewhere := errors.AsType[*wrongNodeError](err)
	if !unknown && !elsewhere {
		return pins, err
	}
	var chain api.PolicyChain
	if failed := fetch(ctx, untrusted, e.base+policyAsJSON, maxChainBody, &chain); failed != nil {
		return api.Pins{}, fmt.Errorf("%w; requesting its policy chain: %w", err, failed)
	}
	if failed := e.committee.learn(ctx, chain); failed != nil {
		return api.Pins{}, fmt.Errorf("%w; its policy chain: %w", err, failed)
	}
	pins, err = e.verifiedPins(nodes, shown())
	if stranger, ok := errors.AsType[*api.UnknownNodeError](err); ok {
		if left := e.checkMember(stranger.Node); left != nil {
			return api.Pins{}, fmt.Errorf("%w: %w", left, err)
		}
	}
	return pins, err
}

func fetch(ctx context.Context, client *http.Client, url string, limit int64, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, limit))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answered %s, so it is not the API of a node", response.Status)
	}
	return json.Unmarshal(body, into)
}

// policyAsJSON requests the policy chain.
const policyAsJSON = string(api.GetPolicy) + "?format=json"

// wrongNodeError means that a node answers at the address of another one.
type wrongNodeError struct{ answering, owner string }

func (e *wrongNodeError) Error() string {
	return fmt.Sprintf("%s answers at the address of %s", e.answering, e.owner)
}

// verifiedPins returns the pins that a member has signed and that include the key which the server has shown.
// Only the node itself may answer at its address.
func (e *endpoint) verifiedPins(nodes api.Nodes, shown api.Pin) (api.Pins, error) {
	wrong := errors.New("no node has signed pins")
	for _, node := range nodes.Nodes {
		if len(node.Pins) == 0 {
			continue
		}
		signed, err := envelope.Parse(node.Pins)
		if err != nil {
			wrong = err
			continue
		}
		verified, err := api.VerifyPins(signed, e.committee.genesis.Cluster, e.committee.key, e.now())
		if err != nil {
			wrong = err
			continue
		}
		owner := e.committee.at(e.address)
		switch {
		case !verified.Holds(shown):
			wrong = fmt.Errorf("node %s pins other keys", verified.Node)
		case owner != "" && owner != verified.Node:
			wrong = &wrongNodeError{answering: verified.Node, owner: owner}
		default:
			return verified, nil
		}
	}
	return api.Pins{}, fmt.Errorf("%w by a node of cluster %s that may answer here: %w", errPin, e.committee.genesis.ClusterID(), wrong)
}

// keep stores verified pins. At a member's address they replace all earlier ones. Any other address may lead
// to several nodes, so there they replace only those of the same node.
func (e *endpoint) keep(pins api.Pins) {
	owned, era := e.committee.at(e.address) != "", e.committee.eraID()
	if _, member := e.committee.key(pins.Node); !member {
		return // another endpoint has proven a change meanwhile
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for pin, known := range e.pins {
		if owned || known.node == pins.Node || e.committee.hasLeft(known.node) {
			e.pins[pin] = pinned{node: known.node, ended: true}
		}
	}
	e.era = era
	if e.pins == nil {
		e.pins = map[api.Pin]pinned{}
	}
	for _, pin := range pins.Pins {
		e.pins[pin] = pinned{node: pins.Node}
	}
}

// nodeOf returns the name of the node at the other end of a connection, and without a genesis the URL.
func (e *endpoint) nodeOf(connection *tls.ConnectionState) string {
	if e.committee == nil {
		return e.base
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.pins[api.PinOf(connection.PeerCertificates[0])].node
}

// isOneOf reports whether the endpoint surely is one of the nodes, which are given as URLs or names.
func (e *endpoint) isOneOf(nodes []string) bool {
	if e.committee == nil || slices.Contains(nodes, e.base) {
		return slices.Contains(nodes, e.base)
	}
	owner := e.committee.at(e.address)
	return owner != "" && slices.Contains(nodes, owner)
}
