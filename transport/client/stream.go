package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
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
	for round, at := 0, 0; ; at++ {
		nodes = c.stillCurrent(nodes)
		node := nodes[at%len(nodes)]
		d, err := c.openDocument(ctx, node, getRequest(path, query), documentSilence)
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
		round++
		if round%len(nodes) == 0 {
			c.FindMembers(ctx)
		}
		// Pause only after every node was tried.
		triedAll := round%len(nodes) == 0 && len(c.untried(nodes)) == 0
		if ctx.Err() != nil || triedAll && (c.config.NoRetry || !pause(ctx, round/len(nodes), 0)) {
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
	by      string // name of the node
	body    io.ReadCloser
	heard   func()
	silence *time.Timer
	ctx     context.Context // of this request only
	cancel  context.CancelCauseFunc
}

// openDocument requests a document from one node. The request ends unless its timer is reset within the given time.
func (c *Client) openDocument(ctx context.Context, node *endpoint, r request, silence time.Duration) (*document, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	d := &document{heard: c.config.OnAnswer, ctx: ctx, cancel: cancel}
	d.silence = time.AfterFunc(silence, func() { cancel(errors.New("the node is silent")) })
	response, err := c.openStream(ctx, node, r) //nolint:bodyclose // Close does
	if err != nil {
		d.stop()
		return nil, err
	}
	d.by = node.nodeOf(response.TLS)
	d.body = response.Body
	return d, nil
}

// Read implements io.Reader.
func (d *document) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	d.silence.Reset(documentSilence)
	d.heard()
	if err != nil && !errors.Is(err, io.EOF) {
		err = errors.Join(err, context.Cause(d.ctx))
	}
	return n, err
}

// Close implements io.Closer.
func (d *document) Close() error {
	d.stop()
	return d.body.Close()
}

// stop ends the request and its timer.
func (d *document) stop() {
	d.silence.Stop()
	d.cancel(nil)
}

// errNewToken means that the same node needs another request with a new token.
var errNewToken = errors.New("the node requires a new token")

// openStream requests a streamed document from one node. Every answer other than 200 is an
// error.
func (c *Client) openStream(ctx context.Context, node *endpoint, r request) (*http.Response, error) {
	response, _, err := c.startAtMember(ctx, node, r)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxNodesBody))
	if err != nil {
		return nil, err
	}
	p, err := problemIn(response, body)
	if err != nil {
		return nil, err
	}
	adjusted, doubt := c.adjustClock(node.nodeOf(response.TLS), p)
	if adjusted {
		return nil, errNewToken
	}
	if doubt != nil {
		return nil, doubt
	}
	return nil, refused(p)
}
