//go:build system

package transport_test

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
)

// inBubble founds the committee on a network in memory and runs a test on simulated time. That time passes only while
// everything waits, so a busy machine neither refills a budget nor misses a time limit. The test makes its requests
// through the story, because package client dials real sockets.
func (c *threeNodes) inBubble(t *testing.T, shape func(*genesis.Genesis), test func(*testing.T, *story)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// A bubble's time ends with its test, while goroutines of stopped nodes may still wait.
		t.Cleanup(func() { <-time.After(time.Minute) })
		c.memory = new(memnet.Network)
		c.found(t, shape)
		test(t, &story{threeNodes: c, web: c.webInMemory(t, true)})
	})
}

// webInMemory is like insecure, for a committee in a bubble.
func (c *threeNodes) webInMemory(t *testing.T, http2 bool) *http.Client {
	web := insecure(t)
	rt := web.Transport.(*http.Transport)
	rt.ForceAttemptHTTP2 = http2
	rt.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		return c.memory.DialInMemory(ctx, address)
	}
	return web
}
