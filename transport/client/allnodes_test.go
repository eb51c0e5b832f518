package client_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

func emptyInbox(_ int, w http.ResponseWriter, r *http.Request) { inboxWith()(w, r) }

// apart returns connections that reach the first node through a link of its own, and not at all while silent is set.
func (f *farNodes) apart(shape slowlink.Shape, silent *atomic.Bool) *client.Connections {
	link := slowlink.New(shape)
	f.t.Cleanup(link.Cut)
	shared := f.connections()
	near := shared.DialContext
	shared.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if !strings.HasSuffix(f.urls[0], address) {
			return near(ctx, network, address)
		}
		if silent.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return link.Dial(ctx, func(ctx context.Context) (net.Conn, error) { return near(ctx, network, address) })
	}
	return shared
}

// listWithin reads the inbox with a new client. Only the first node may fail.
func (f *farNodes) listWithin(timeout time.Duration, shared *client.Connections) (complete bool, took time.Duration) {
	f.t.Helper()
	ctx, cancel := transfer.WithTimeout(f.t.Context(), timeout)
	defer cancel()
	began := time.Now()
	list, err := f.client(client.Config{Connections: shared}).ListInbox(ctx)
	if err != nil || ctx.Err() != nil {
		f.t.Fatalf("the list ends with %v, and its time with %v", err, ctx.Err())
	}
	for _, failed := range list.Failed {
		if failed.URL != f.urls[0] {
			f.t.Error(failed)
		}
	}
	return len(list.Failed) == 0, time.Since(began)
}

func TestASilentNodeIsAwaitedOnce(t *testing.T) {
	for timeout, first := range map[time.Duration]time.Duration{4 * time.Second: 2 * time.Second, 30 * time.Second: 5 * time.Second} {
		farAway(t, slowlink.Shape{}, emptyInbox, func(t *testing.T, f *farNodes) {
			var silent atomic.Bool
			silent.Store(true)
			shared := f.apart(satellite, &silent)
			for _, want := range []time.Duration{first, 0, 0, 0} {
				if complete, took := f.listWithin(timeout, shared); complete || took != want {
					t.Errorf("within %v: complete is %v after %v, want a gap after %v", timeout, complete, took, want)
				}
				<-time.After(9 * time.Second)
			}
			silent.Store(false)
			<-time.After(2 * time.Minute)
			if complete, _ := f.listWithin(timeout, shared); !complete {
				t.Errorf("within %v: the node has returned, and takes no part", timeout)
			}
		})
	}
}

func TestANodeThatHangsLeavesTheCallerTime(t *testing.T) {
	hanging := func(node int, w http.ResponseWriter, r *http.Request) {
		if node == 0 {
			<-r.Context().Done()
			return
		}
		emptyInbox(node, w, r)
	}
	farAway(t, slowlink.Shape{}, hanging, func(t *testing.T, f *farNodes) {
		if complete, took := f.listWithin(4*time.Second, f.connections()); complete || took > 2500*time.Millisecond {
			t.Errorf("complete is %v after %v", complete, took)
		}
	})
}

func TestAFarNodeTakesPartBesideNearOnes(t *testing.T) {
	for _, timeout := range []time.Duration{4 * time.Second, 30 * time.Second} {
		farAway(t, slowlink.Shape{}, emptyInbox, func(t *testing.T, f *farNodes) {
			shared := f.apart(slowlink.Shape{RoundTrip: 800 * time.Millisecond}, new(atomic.Bool))
			if complete, took := f.listWithin(timeout, shared); !complete {
				t.Errorf("within %v: given up after %v", timeout, took)
			}
		})
	}
}
