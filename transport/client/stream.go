package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
)

// documentSilence is the longest pause that a node may make while it sends a document. A
// node pauses when the caller has used up its request budget.
const documentSilence = time.Minute

// GetStream reads a document of any length without holding it in memory. It tries one node
// after the other until one answers or ctx ends; a refusal is a *Refused. If the connection
// breaks, Read returns an error other than io.EOF, and the caller has to start again. The
// caller must close the document.
func (c *Client) GetStream(ctx context.Context, path string, query url.Values) (io.ReadCloser, error) {
	nodes := c.order()
	r := getRequest(path, query)
	r.timeout = documentSilence
	lasting := true // whether only people can end the failures so far
	for round, at := 0, 0; ; at++ {
		nodes = c.stillCurrent(nodes)
		node := nodes[at%len(nodes)]
		d, err := c.openDocument(ctx, node, r)
		if err == nil {
			c.preferNode(node)
			return d, nil
		}
		if refusedByAll(err) {
			return nil, err
		}
		if errors.Is(err, errNewToken) {
			at--
		}
		lasting = lasting && isLasting(err)
		round++
		if round%len(nodes) == 0 {
			c.FindMembers(ctx)
		}
		// Pause only after every node was tried.
		triedAll := round%len(nodes) == 0 && len(c.untried(nodes)) == 0
		givesUp := c.config.NoRetry || lasting
		if ctx.Err() != nil || triedAll && (givesUp || !pause(ctx, round/len(nodes), 0)) {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, c.unanswered(&NodeError{node.base, err}))
		}
	}
}

// refusedByAll reports whether an error is one that every other node would give too.
func refusedByAll(err error) bool {
	r, refused := errors.AsType[*Refused](err)
	return refused && r.Status < 500 && r.Code != codeRateLimited || keysign.Failed(err)
}

// document is a document that is being received.
type document struct {
	by       string // name of the node
	body     io.ReadCloser
	heard    func()
	exchange *nodeconn.Exchange
}

// openDocument requests a document from one node. The caller must close it.
func (c *Client) openDocument(ctx context.Context, node *endpoint, r request) (*document, error) {
	k := c.newCall(ctx, node, r)
	response, by, err := k.openStream() //nolint:bodyclose // Close does
	if err != nil {
		k.exchange.End()
		return nil, err
	}
	return &document{by: by, body: response.Body, heard: c.config.OnAnswer, exchange: k.exchange}, nil
}

// Read implements io.Reader.
func (d *document) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	d.heard()
	return n, err
}

// Close implements io.Closer.
func (d *document) Close() error {
	d.exchange.End()
	return d.body.Close()
}

// errNewToken means that the same node needs another request with a new token.
var errNewToken = errors.New("the node requires a new token")

// openStream requests a streamed document from one node. Every answer other than 200 is an
// error.
func (k *call) openStream() (response *http.Response, by string, err error) {
	ahead := k.client.clock.correction()
	response, by, err = k.start(math.MaxInt64)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, by, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxNodesBody))
	if err != nil {
		return nil, "", err
	}
	p, err := problemIn(response, body)
	if err != nil {
		return nil, "", err
	}
	adjusted, doubt := k.client.adjustClock(by, p)
	if adjusted || p.Status == http.StatusUnauthorized && k.client.correctedSince(ahead) {
		return nil, "", errNewToken
	}
	if doubt != nil {
		return nil, "", doubt
	}
	return nil, "", refused(p)
}
