package cluster

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A peer that sends at the least rate holds a round only if it is needed.
func TestCallAllGivesUpStragglers(t *testing.T) {
	const quick, slow = 2 * time.Second, time.Minute
	takes := map[string]time.Duration{"a": quick, "b": slow, "c": quick, "d": quick}
	call := func(ctx context.Context, member string) (bool, error) {
		watch := transfer.Pace{Patience: callTimeout, Rate: transfer.PeerRate}.Watch(ctx)
		defer watch.End()
		for range takes[member] / time.Second {
			if !pause(watch, time.Second) {
				return false, watch.Err()
			}
			watch.Moved(transfer.PeerRate)
		}
		return true, nil
	}
	for faulty, want := range []time.Duration{slow, 2*quick + callTimeout} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			for _, r := range callAll(t.Context(), []string{"a", "b", "c", "d"}, faulty, call) {
				if r.answer != (takes[r.peer] <= want) {
					t.Errorf("f = %d: the reply is %+v", faulty, r)
				}
			}
			if took := time.Since(began); took != want {
				t.Errorf("f = %d: the round took %s, want %s", faulty, took, want)
			}
		})
	}
}

func TestANewStreamOfStatusesEndsTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, calmRaft).startAll()
		c.leader()
		sleepInBubble(time.Second)
		open := func() io.ReadCloser {
			response, err := c.members[0].calls.do(t.Context(), c.name(1), http.MethodGet, pathStatus, url.Values{"every_ms": {"60000"}}, nil)
			if err != nil || response.Header.Get("Content-Encoding") == "" {
				t.Fatalf("no stream: %v", err)
			}
			return response.Body
		}
		first, second := open(), open()
		defer first.Close()
		defer second.Close()
		began := time.Now()
		if _, err := io.Copy(io.Discard, first); err != nil || time.Since(began) > time.Second {
			t.Errorf("the first stream ends after %s with %v", time.Since(began), err)
		}
	})
}

func TestCallsOfAMemberWaitForItsEarlierOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n Node
		turn := func(member, path string) (func(), error) {
			ctx, cancel := context.WithTimeout(peer.WithCaller(t.Context(), &peer.Conn{Peer: member}), time.Minute)
			defer cancel()
			return n.shareOf(new(http.Request).WithContext(ctx)).awaitTurn(ctx, path)
		}
		admitted := func(member, path string) func() {
			done, err := turn(member, path)
			if err != nil {
				t.Fatalf("%s of %s: %v", path, member, err)
			}
			return done
		}
		var last func()
		for range maxOtherCalls {
			last = admitted("a", pathLeaves)
		}
		if _, err := turn("a", pathMembers); err == nil {
			t.Error("one call too many is served")
		}
		admitted("a", pathSubmit)
		admitted("b", pathLeaves)
		last()
		admitted("a", pathMembers)
	})
}
