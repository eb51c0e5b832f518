package client

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
)

// A filter that opens TLS may answer by itself. A node that is busy must not be taken for one.
func TestAPageInsteadOfPinsIsBlamedOnTheProxy(t *testing.T) {
	proxied := &nodeconn.Conn{Route: &proxy.Route{Proxy: &url.URL{Scheme: "http", Host: "proxy.test"}}}
	direct := &nodeconn.Conn{Route: &proxy.Route{}}
	for status, opensTLS := range map[int]bool{200: true, 302: true, 403: true, 404: false, 429: false, 503: false} {
		err := decodePublic(&http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader("<p>Blocked"))}, &api.Nodes{})
		blamed := blame(proxied, err)
		if _, named := errors.AsType[*proxy.Error](blamed); !named || isLasting(blamed) != opensTLS || isLasting(blame(direct, err)) {
			t.Errorf("status %d: %v", status, blamed)
		}
	}
}
