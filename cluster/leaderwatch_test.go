package cluster

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// leaderSeat is how long a leader that only looks busy keeps its seat at most.
const leaderSeat = 80 * time.Second

// answerOwnCalls replaces the answers that the liar gets to its calls of one path, from one peer or from all. Without an
// answer a call fails.
func (l *liar) answerOwnCalls(peer, path string, answer func(*http.Request) []byte) {
	l.ownCalls().changed.Store(&ownAnswers{peer, path, answer})
}

func (l *liar) ownCalls() *ownCalls { return l.calls.client.Transport.(*ownCalls) }

// makeCallsChangeable lets a test replace the answers to a node's calls while it runs.
func makeCallsChangeable(_ int, n *Node) {
	n.calls.client.Transport = &ownCalls{RoundTripper: n.calls.client.Transport}
}

type ownCalls struct {
	http.RoundTripper
	changed atomic.Pointer[ownAnswers] // nil for an honest node
}

type ownAnswers struct {
	peer   string // "" for all
	path   string
	answer func(*http.Request) []byte
}

func (c *ownCalls) RoundTrip(r *http.Request) (*http.Response, error) {
	o := c.changed.Load()
	if o == nil || !strings.HasPrefix(r.URL.Path, o.path) || o.peer != "" && o.peer != r.URL.Host {
		return c.RoundTripper.RoundTrip(r)
	}
	body := o.answer(r)
	if body == nil {
		return nil, errors.New("no answer")
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body)), Header: http.Header{}, Request: r}, nil
}
