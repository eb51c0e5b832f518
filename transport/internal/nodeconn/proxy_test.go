package nodeconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/proxy"
)

// tunnelTo is a proxy that leads every name to one address.
func tunnelTo(address string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic YW5uOnNlY3JldA==" { // ann:secret
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		far, err := net.Dial("tcp", address)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer far.Close()
		near, _, _ := http.NewResponseController(w).Hijack()
		defer near.Close()
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			_, _ = io.Copy(far, near)
			far.Close()
		}()
		_, _ = io.Copy(near, far)
	}
}

func started(t *testing.T, secure bool, handler http.HandlerFunc) *httptest.Server {
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if secure {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return server
}

func getThrough(t *testing.T, route *proxy.Route) (string, error) {
	pool := NewPool(Config{
		URL: &url.URL{Scheme: "https", Host: "node.test"}, AnyCertificate: true,
		Route: func(*url.URL) (*proxy.Route, error) { return route, nil },
	})
	defer pool.CloseIdle()
	x := pool.Begin(t.Context(), Limits{Patience: time.Minute})
	defer x.End()
	response, err := x.Do(Request{Method: http.MethodGet, Path: "/", AnswerBytes: 100})
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func TestProxies(t *testing.T) {
	node := started(t, true, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Host) })
	other := started(t, false, http.NotFound)
	tunnel := tunnelTo(node.Listener.Addr().String())
	plain, secure := started(t, false, tunnel), started(t, true, tunnel)
	trusted := x509.NewCertPool()
	trusted.AddCert(secure.Certificate())
	hangsUp := started(t, false, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	answers := func(status int) string {
		return started(t, false, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }).URL
	}
	const works = proxy.Stage(-1)
	for name, c := range map[string]struct {
		url, login string
		trusts     *x509.CertPool
		stage      proxy.Stage
		lasting    bool
	}{
		"http":                     {plain.URL, "secret", trusted, works, false},
		"https":                    {secure.URL, "secret", trusted, works, false},
		"an untrusted certificate": {secure.URL, "secret", x509.NewCertPool(), proxy.Reaching, true},
		"https at a plain proxy":   {strings.Replace(plain.URL, "http:", "https:", 1), "secret", trusted, proxy.Reaching, true},
		"it hangs up":              {hangsUp.URL, "secret", trusted, proxy.Reaching, false},
		"a wrong password":         {secure.URL, "secret2", trusted, proxy.Tunnelling, true},
		"a forbidden port":         {answers(http.StatusForbidden), "secret", trusted, proxy.Tunnelling, true},
		"a redirect to a page":     {answers(http.StatusFound), "secret", trusted, proxy.Tunnelling, true},
		"a node that is down":      {answers(http.StatusBadGateway), "secret", trusted, proxy.Tunnelling, false},
		"no node behind it":        {started(t, false, tunnelTo(other.Listener.Addr().String())).URL, "secret", trusted, proxy.Behind, false},
	} {
		at, _ := url.Parse(c.url)
		at.User = url.UserPassword("ann", c.login)
		body, err := getThrough(t, &proxy.Route{Proxy: at, TLS: &tls.Config{RootCAs: c.trusts}})
		if c.stage == works {
			if err != nil || body != "node.test" {
				t.Errorf("%s: %q, %v", name, body, err)
			}
			continue
		}
		named, ok := errors.AsType[*proxy.Error](err)
		if !ok || named.Stage != c.stage || named.Lasting() != c.lasting {
			t.Errorf("%s: %#v", name, named)
		} else if text := err.Error(); !strings.Contains(text, c.url) || strings.Contains(text, "secret") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestASilentProxyIsNamed(t *testing.T) {
	pool := NewPool(Config{
		URL: &url.URL{Scheme: "https", Host: "node.test"},
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		Route: func(*url.URL) (*proxy.Route, error) {
			return &proxy.Route{Proxy: &url.URL{Scheme: "http", Host: "proxy.test:3128"}}, nil
		},
	})
	synctest.Test(t, func(t *testing.T) {
		defer pool.CloseIdle()
		x := pool.Begin(t.Context(), Limits{Patience: time.Second})
		defer x.End()
		_, err := x.Do(Request{Method: http.MethodGet, Path: "/"}) //nolint:bodyclose // there is none
		if named, ok := errors.AsType[*proxy.Error](err); !ok || named.Stage != proxy.Reaching || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
	})
}
