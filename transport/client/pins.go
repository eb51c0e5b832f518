package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
)

// pinsSuffix follows the name of the chain file in the name of the file of pins.
const pinsSuffix = ".pins"

// errPin means that a server's certificate has a key without a pin. A pin is the hash of a
// TLS key, signed by a node with its node key.
var errPin = errors.New("the server's TLS key is not pinned")

// ErrTLSOpened means that a member answers through a connection that ends at another key than the member's. So a proxy
// or a scanner on the way opens TLS, and could read and change the requests.
var ErrTLSOpened = errors.New("pins other keys")

// errNotANode is the reason for an answer that no node gives to a request for a public document.
var errNotANode = errors.New("it is not the API of a node")

// errWebPage is an errNotANode that looks like the answer of a filter: a refusal, a redirect or a page.
var errWebPage = fmt.Errorf("%w", errNotANode)

// A pinStore has the last signed pins of each node. They are verified whenever they are taken, so the file needs no trust,
// and no failure to read or write it is an error. Several programs may share it.
type pinStore struct {
	path string // "" if nothing is saved

	mu     sync.Mutex
	signed map[string]json.RawMessage // by node; nil before the first use
}

// saved returns the pins in the file.
func (s *pinStore) saved() map[string]json.RawMessage {
	var signed map[string]json.RawMessage
	text, err := limited.ReadFile(s.path, maxNodesBody)
	if err != nil || json.Unmarshal(text, &signed) != nil || signed == nil {
		return map[string]json.RawMessage{}
	}
	return signed
}

func (s *pinStore) all() []json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.signed == nil {
		s.signed = s.saved()
	}
	return slices.Collect(maps.Values(s.signed))
}

// put replaces the pins of a node. It drops the saved ones of nodes that have left.
func (s *pinStore) put(node string, signed json.RawMessage, hasLeft func(node string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.signed == nil {
		s.signed = s.saved()
	}
	s.signed[node] = signed
	if s.path == "" {
		return
	}
	saved := s.saved()
	saved[node] = signed
	maps.DeleteFunc(saved, func(node string, _ json.RawMessage) bool { return hasLeft(node) })
	if text, err := json.Marshal(saved); err == nil {
		_ = replaceShared(s.path, string(text)+"\n") // the next program requests the pins again
	}
}

// admission returns the check of a connection for a request. It sets by to the name of the node at the other end, and without
// a genesis to the URL.
func (e *endpoint) admission(x *nodeconn.Exchange, by *string) func(*nodeconn.Conn) error {
	return func(conn *nodeconn.Conn) (err error) {
		if e.committee == nil {
			*by = e.base
			return nil
		}
		*by, err = e.nodeAt(x, conn)
		return err
	}
}

// nodeAt returns the member that has pinned the key of a connection. If no known pins have it, it requests them.
func (e *endpoint) nodeAt(x *nodeconn.Exchange, conn *nodeconn.Conn) (string, error) {
	shown := api.PinOf(conn.Certificate)
	if node, known := e.knownNode(shown); known {
		return node, nil
	}
	if err := e.awaitPinning(x); err != nil {
		return "", err
	}
	defer func() { <-e.pinning }()
	if node, known := e.knownNode(shown); known {
		return node, nil
	}
	if saved, _, err := e.verifiedPins(e.committee.pins.all(), shown); err == nil {
		e.keep(saved)
		return saved.Node, nil
	}
	pins, signed, err := e.requestPins(x, conn)
	if err != nil {
		return "", blame(conn, err)
	}
	e.committee.pins.put(pins.Node, signed, e.committee.hasLeft)
	e.keep(pins)
	return pins.Node, nil
}

// awaitPinning waits until no other request looks for pins, since that one's result may be enough.
func (e *endpoint) awaitPinning(x *nodeconn.Exchange) error {
	select {
	case e.pinning <- struct{}{}:
		return nil
	case <-x.Context().Done():
		return context.Cause(x.Context())
	}
}

// blame names the proxy of a connection if the server seems to be that proxy. A key without a pin may also be the one
// that the node had until a moment ago, so the request tries once more.
func blame(conn *nodeconn.Conn, err error) error {
	switch {
	case errors.Is(err, ErrTLSOpened):
		return &nodeconn.DoubtError{Err: conn.Route.Blame(err)}
	case errors.Is(err, errWebPage):
		return conn.Route.Blame(err)
	case errors.Is(err, errNotANode):
		return conn.Route.Explain(err)
	}
	return err
}

// knownNode returns the member with a key that this endpoint has verified. Pins of an earlier era do not count, nor do
// those of a node that has left.
func (e *endpoint) knownNode(shown api.Pin) (node string, known bool) {
	era := e.committee.eraID()
	e.mu.Lock()
	defer e.mu.Unlock()
	node, known = e.pins[shown]
	return node, known && e.era == era && !e.committee.hasLeft(node)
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
	if owned || e.era != era {
		clear(e.pins)
	}
	maps.DeleteFunc(e.pins, func(_ api.Pin, node string) bool { return node == pins.Node })
	e.era = era
	for _, pin := range pins.Pins {
		e.pins[pin] = pins.Node
	}
}

// requestPins requests signed pins over a connection that is not trusted yet, and accepts them if they include its key.
// If the known committee does not allow this node here, the node may have joined or moved since. Then a policy chain must prove it.
func (e *endpoint) requestPins(x *nodeconn.Exchange, conn *nodeconn.Conn) (api.Pins, json.RawMessage, error) {
	var nodes api.Nodes
	if err := fetchOver(x, conn, string(api.GetNodes), maxNodesBody, &nodes); err != nil {
		return api.Pins{}, nil, fmt.Errorf("requesting its pins: %w", err)
	}
	var offered []json.RawMessage
	for _, node := range nodes.Nodes {
		if len(node.Pins) > 0 {
			offered = append(offered, node.Pins)
		}
	}
	shown := api.PinOf(conn.Certificate)
	pins, signed, err := e.verifiedPins(offered, shown)
	_, unknown := errors.AsType[*api.UnknownNodeError](err)
	_, elsewhere := errors.AsType[*wrongNodeError](err)
	if !unknown && !elsewhere {
		return pins, signed, err
	}
	if failed := e.learnChain(x, conn); failed != nil {
		return api.Pins{}, nil, fmt.Errorf("%w; %w", err, failed)
	}
	pins, signed, err = e.verifiedPins(offered, shown)
	if stranger, ok := errors.AsType[*api.UnknownNodeError](err); ok {
		if left := e.checkMember(stranger.Node); left != nil {
			return api.Pins{}, nil, fmt.Errorf("%w: %w", left, err)
		}
	}
	return pins, signed, err
}

// learnChain verifies the policy chain of a server that is not trusted yet.
func (e *endpoint) learnChain(x *nodeconn.Exchange, conn *nodeconn.Conn) error {
	var chain api.PolicyChain
	err := fetchOver(x, conn, policyAsJSON, maxChainBody, &chain)
	if errors.Is(err, nodeconn.ErrClosedEarly) {
		x.Aside(func() { chain, err = fetchChain(x.Context(), e.pool) })
	}
	if err != nil {
		return fmt.Errorf("requesting its policy chain: %w", err)
	}
	x.Aside(func() { err = e.committee.learn(x.Context(), chain) })
	if err != nil {
		return fmt.Errorf("its policy chain: %w", err)
	}
	return nil
}

// fetchOver reads a public document over a connection that is being checked.
func fetchOver(x *nodeconn.Exchange, conn *nodeconn.Conn, path string, limit int64, into any) error {
	response, err := x.Get(conn, path, limit) //nolint:bodyclose // decodePublic does
	if err != nil {
		return err
	}
	return decodePublic(response, into)
}

// decodePublic reads and closes the answer to a request for a public document.
func decodePublic(response *http.Response, into any) error {
	body, err := readAll(response)
	if err != nil {
		return err
	}
	switch status := response.StatusCode; {
	case status == http.StatusOK && !json.Valid(body):
		return fmt.Errorf("its response is not JSON, so %w", errWebPage)
	case status == http.StatusOK:
		return json.Unmarshal(body, into)
	case status/100 == 3, status == http.StatusForbidden, status == http.StatusUnavailableForLegalReasons:
		return fmt.Errorf("it answered %s, so %w", response.Status, errWebPage)
	}
	return fmt.Errorf("it answered %s, so %w", response.Status, errNotANode)
}

// wrongNodeError means that a node answers at the address of another one.
type wrongNodeError struct{ answering, owner string }

func (e *wrongNodeError) Error() string {
	return fmt.Sprintf("%s answers at the address of %s", e.answering, e.owner)
}

// verifiedPins returns the pins that a member has signed and that include the key which the server has shown.
// Only the node itself may answer at its address.
func (e *endpoint) verifiedPins(offered []json.RawMessage, shown api.Pin) (api.Pins, json.RawMessage, error) {
	wrong := errors.New("no node has signed pins")
	for _, text := range offered {
		signed, err := envelope.Parse(text)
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
			wrong = fmt.Errorf("node %s %w", verified.Node, ErrTLSOpened)
		case owner != "" && owner != verified.Node:
			wrong = &wrongNodeError{answering: verified.Node, owner: owner}
		default:
			return verified, text, nil
		}
	}
	return api.Pins{}, nil, fmt.Errorf("%w by a node of cluster %s that may answer here: %w", errPin, e.committee.genesis.ClusterID(), wrong)
}
