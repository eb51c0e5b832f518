package words

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestFaultsOnTheWayNameTheirCause(t *testing.T) {
	const at = "http://proxy.test:3128"
	for _, c := range []struct {
		err        error
		text, next string
		via        bool // whether another node's address could help
	}{
		{&proxy.Error{Proxy: at, Err: &net.OpError{Op: "proxyconnect", Err: syscall.ECONNREFUSED}}, at + " in HTTPS_PROXY is not running", "NO_PROXY", false},
		{&proxy.Error{Proxy: at, Err: &tls.CertificateVerificationError{}}, at + " in HTTPS_PROXY has a certificate", "SSL_CERT_FILE", false},
		{&proxy.Error{Proxy: at, Stage: proxy.Tunnelling, Status: 407}, at + " wants a login", "NAME:PASSWORD", false},
		{&proxy.Error{Proxy: at, Stage: proxy.Tunnelling, Status: 403}, at + " refuses", "port 443", false},
		{&proxy.Error{Proxy: at, Stage: proxy.Tunnelling, Status: 502}, at + " cannot reach this address", "node is running", true},
		{&proxy.Error{Proxy: at, Stage: proxy.Behind, Err: syscall.ECONNRESET}, "complete (through the proxy " + at, "again", true},
		{&proxy.Error{Proxy: at, Stage: proxy.Behind, Err: errors.New("it answered 503")}, "503 (through the proxy " + at, "a filter blocks", true},
		{&proxy.Error{Proxy: at, Stage: proxy.OpensTLS, Err: client.ErrTLSOpened}, at + " seems to open TLS", "exempt", false},
		{&proxy.Error{Proxy: at, Stage: proxy.Behind, Err: tls.RecordHeaderError{}}, "a page of its own", "administrator", true},
		{&proxy.Error{Proxy: "HTTPS_PROXY", Stage: proxy.Malformed}, "HTTPS_PROXY is not a valid URL", "percent-encode", false},
		{client.ErrTLSOpened, "a proxy or a scanner", "pass TLS through", false},
		{&transfer.StallError{}, "below the minimum throughput of 16 kbit/s", "faster link", true},
	} {
		node := &client.NodeError{URL: "https://node.test", Err: &url.Error{Op: "Get", URL: "https://node.test/v1/status", Err: c.err}}
		text, next := Cause(fmt.Errorf("reading: %w", &client.NoMemberError{Err: client.NodeErrors{node}}))
		if !strings.Contains(text, c.text) || !strings.Contains(next, c.next) || strings.Contains(next, "--via") != c.via {
			t.Errorf("%s\n%s", text, next)
		}
	}
}
