package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// leaveTimeout limits the requests to all known addresses before the client enters a new era.
const leaveTimeout = 2 * time.Second

// ErrTwoEras means that two eras have the same number. People must decide which one counts.
var ErrTwoEras = errors.New("two eras have the same number, so the client follows neither by itself (runbooks/recover-committee.md#two-eras-were-signed)")

// ErrEraServes means that a new era was signed while the committee before it still works.
var ErrEraServes = errors.New("the committee before the new era still works, so the client stays with it (runbooks/recover-committee.md#old-nodes-come-back)")

// FetchChain reads the policy chain from a server that it does not authenticate. The caller must verify the chain.
func FetchChain(ctx context.Context, address string) (api.PolicyChain, error) {
	transport := transportWith(&tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}) // the chain proves itself
	defer transport.CloseIdleConnections()
	var chain api.PolicyChain
	untrusted := &http.Client{Transport: transport, CheckRedirect: noRedirect}
	err := fetch(ctx, untrusted, strings.TrimSuffix(address, "/")+"/v1/policy?format=json", maxChainBody, &chain)
	return chain, err
}

// checkLeave returns an error unless the client may leave its era for a higher one. It calls all addresses that it knows.
func (k *committee) checkLeave(ctx context.Context, next proof.PolicyVersion) error {
	limited, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	_, members := k.current()
	urls := slices.Clone(k.configured)
	for _, m := range members {
		urls = append(urls, m.url)
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	objections := make([]error, len(urls))
	var calls sync.WaitGroup
	for i, url := range urls {
		calls.Go(func() { objections[i] = k.objectionAt(limited, url, next) })
	}
	calls.Wait()
	for i, err := range objections {
		if err != nil {
			return fmt.Errorf("%s: %w", urls[i], err)
		}
	}
	return ctx.Err() // a call that the caller ended proves nothing
}

// objectionAt returns an error if an address leads to a working node of an earlier era, or to a rival of the next one.
func (k *committee) objectionAt(ctx context.Context, url string, next proof.PolicyVersion) error {
	chain, err := FetchChain(ctx, url)
	if err != nil {
		return nil //nolint:nilerr // old nodes are expected to be silent
	}
	history, err := chain.History(k.genesis)
	if err != nil {
		return nil //nolint:nilerr // anybody can send an invalid chain
	}
	switch theirs := history.Newest(); {
	case theirs.Era == next.Era && theirs.Policy.Origin != next.Policy.Origin:
		return ErrTwoEras
	case theirs.Era < next.Era && k.servesAt(ctx, url, history):
		return ErrEraServes
	}
	return nil
}

// servesAt reports whether a member of the client's era answers at an address and has a leader. The history may prove
// members that the client does not know yet.
func (k *committee) servesAt(ctx context.Context, url string, history *proof.History) bool {
	fixed := k.fixedCopy()
	if history.Newest().Era != fixed.era || fixed.adopt(history) != nil {
		return false
	}
	e, err := newEndpoint(url, Config{}, fixed, k.now)
	if err != nil {
		return false
	}
	defer e.client.CloseIdleConnections()
	var nodes api.Nodes
	return e.ensurePins(ctx) == nil && fetch(ctx, e.client, e.base+"/v1/nodes", maxNodesBody, &nodes) == nil &&
		slices.ContainsFunc(nodes.Nodes, func(n api.Node) bool { return n.Leader })
}
