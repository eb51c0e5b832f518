package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
)

// Limits of answers from nodes that are not authenticated yet. A policy chain has a few
// receipt files for each node that was ever replaced.
const (
	maxNodesBody = 256 << 10
	maxChainBody = 8 << 20
)

// longestPublicFetch bounds a request for such an answer, although its bytes move. Searches wait for all addresses, so any
// server could otherwise hold them for hours. A link of 256 kbit/s carries nearly 2 MB in this time.
const longestPublicFetch = time.Minute

// endpoint is the URL of one node, with its connections and pins.
type endpoint struct {
	base      string // without a trailing slash
	address   string // in the form of addressIn
	pool      *nodeconn.Pool
	committee *committee // nil: certificate authorities vouch for the node
	now       func() time.Time

	reached       atomic.Bool               // whether the last request got a response
	statesChanges atomic.Bool               // whether that response had api.HeaderPolicyChanges
	failure       atomic.Pointer[NodeError] // of the last request that got none
	chainRequests pacer
	pinning       chan struct{} // has a value while a request looks for pins

	mu   sync.Mutex
	pins map[api.Pin]string // verified for this address, with the node that has signed each
	era  string             // in which the pins were verified
}

func parseNodeURL(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err == nil && u.Scheme == "http" {
		return nil, fmt.Errorf("%q is not the https URL of a node: nodes serve https only, so use https://%s", raw, u.Host)
	}
	if err != nil || u.Host == "" || u.Scheme != "https" || u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("%q is not the https URL of a node", raw)
	}
	return u, nil
}

// newEndpoint uses CA and Connections of a Config.
func newEndpoint(raw string, c Config, k *committee, now func() time.Time) (*endpoint, error) {
	u, err := parseNodeURL(raw)
	if err != nil {
		return nil, err
	}
	return &endpoint{
		base: strings.TrimSuffix(u.String(), "/"), address: addressIn(raw), committee: k, now: now,
		pool: c.Connections.poolOf(u, k != nil, c.CA), pinning: make(chan struct{}, 1), pins: map[api.Pin]string{},
	}, nil
}

// checkMember returns an error if a node has left the committee. A connection to it may still be open.
func (e *endpoint) checkMember(node string) error {
	if e.committee != nil && e.committee.hasLeft(node) {
		return fmt.Errorf("%s has left the committee", node)
	}
	return nil
}

// isOneOf reports whether the endpoint surely is one of the nodes, which are given as URLs or names.
func (e *endpoint) isOneOf(nodes []string) bool {
	if e.committee == nil || slices.Contains(nodes, e.base) {
		return slices.Contains(nodes, e.base)
	}
	owner := e.committee.at(e.address)
	return owner != "" && slices.Contains(nodes, owner)
}

// fetchChecked reads a public document from the member at the endpoint.
func (e *endpoint) fetchChecked(ctx context.Context, path string, limit int64, into any) error {
	ctx, cancel := context.WithTimeout(ctx, longestPublicFetch)
	defer cancel()
	x := e.pool.Begin(ctx, nodeconn.Limits{Patience: defaultTimeout})
	defer x.End()
	return fetch(x, nodeconn.Request{Path: path, AnswerBytes: limit, Admit: e.admission(x, new(string))}, into)
}

// policyAsJSON requests the policy chain.
const policyAsJSON = string(api.GetPolicy) + "?format=json"

// FetchChain reads the policy chain from a server that it does not authenticate. The caller must verify the chain.
func FetchChain(ctx context.Context, address string) (api.PolicyChain, error) {
	var own Connections
	defer own.Close()
	return own.fetchChain(ctx, address)
}

func (s *Connections) fetchChain(ctx context.Context, address string) (api.PolicyChain, error) {
	u, err := url.Parse(address)
	if err != nil {
		return api.PolicyChain{}, err
	}
	return fetchChain(ctx, s.poolOf(u, true, nil))
}

// fetchChain checks no certificate, since a chain proves itself.
func fetchChain(ctx context.Context, pool *nodeconn.Pool) (chain api.PolicyChain, err error) {
	ctx, cancel := context.WithTimeout(ctx, longestPublicFetch)
	defer cancel()
	x := pool.Begin(ctx, nodeconn.Limits{Patience: defaultTimeout})
	defer x.End()
	err = fetch(x, nodeconn.Request{Path: policyAsJSON, AnswerBytes: maxChainBody}, &chain)
	return chain, err
}

func fetch(x *nodeconn.Exchange, r nodeconn.Request, into any) error {
	r.Method = http.MethodGet
	response, err := x.Do(r) //nolint:bodyclose // decodePublic does
	if err != nil {
		return err
	}
	return decodePublic(response, into)
}

// readAll reads and closes the body of a response. The request has limited its length.
func readAll(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}
