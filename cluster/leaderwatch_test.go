package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// leaderSeat is how long a leader that only looks busy keeps its seat at most.
const leaderSeat = 80 * time.Second

// The committee replaces a leader that hinders its own replacement.
func TestIdleLeaderIsReplaced(t *testing.T) {
	skipIfShort(t)
	for _, all := range []bool{true, false} {
		t.Run(fmt.Sprintf("it ignores the cosignatures of all nodes: %v", all), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The followers wait for one and a half times dutyLimit. With this timeout, that leaves
				// a quarter of leaderSeat for the election and the change.
				c := newCommitteeOfSlowBlocks(t, 5, func(c *Config) { c.RaftTimeout = 500 * time.Millisecond })
				c.prepare = makeCallsChangeable
				c.startAll()
				c.must(0, c.deposit("before"))
				i := c.leader()
				l := &liar{c.members[i], c, i}
				c.hostile = l.Name()
				fresh, replace := c.addReplacement(l.Name())
				ignored := c.name(fresh)
				if all {
					ignored = ""
				}
				l.answerOwnCalls(ignored, pathCosignature, func(*http.Request) []byte { return nil })
				c.must(c.other(i), replace)
				c.start(fresh)
				c.eventuallyIn(leaderSeat, "the leader is replaced", func() error {
					if c.members[c.other(i)].members.isActive(l.Name()) {
						return errors.New("it is active")
					}
					return nil
				})
				l.ownCalls().changed.Store(nil)
				if removed, ok := errors.AsType[*RemovedError](l.exit(t)); !ok || removed.By != c.name(fresh) {
					t.Errorf("it ends with %v", removed)
				}
				c.setMember(i, nil)
			})
		})
	}
}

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
