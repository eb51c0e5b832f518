package cluster

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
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

// After a partition, a delayed heartbeat can make a node follow its old leader again for a moment, in the same term.
// The refusals before and after the partition must not add up to its whole length.
func TestRefusalsCountOnlyWhileFollowing(t *testing.T) {
	for _, c := range []struct {
		name    string
		step    time.Duration // between two checks in the hour between the refusals
		follows bool
		want    time.Duration
	}{
		{"following", time.Second, true, time.Hour + 10*time.Second},
		{"without a leader", time.Second, false, 10 * time.Second},
		{"in a paused process", time.Hour, true, 12 * time.Second},
	} {
		var f forwardedCommands
		now, by := time.Unix(1_000, 0), leaderTerm{"node-a", 3}
		w := leaderWatch{checked: now}
		pass := func(whole, step time.Duration, follows bool) {
			for range whole / step {
				now = now.Add(step)
				w.advance(now, time.Second, follows, &f)
			}
		}
		f.refuse(by, false, 0, now)
		pass(10*time.Second, time.Second, true)
		pass(time.Hour, c.step, c.follows)
		f.refuse(by, false, 0, now)
		if got := f.refusedFor(by); got != c.want {
			t.Errorf("%s: the leader has refused for %s, want %s", c.name, got, c.want)
		}
	}
}
