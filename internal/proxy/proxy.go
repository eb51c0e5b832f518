// Package proxy leads connections through the proxy that the environment names, and names it in errors.
//
// Package net/http has the protocols: CONNECT over http and https, and SOCKS5. But it checks an https proxy with the
// TLS settings of the target, which may demand a pin or check nothing. And most of its errors do not mention the proxy.
package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
)

// A Stage is the part of the way on which a connection has failed.
type Stage int

// The stages.
const (
	Reaching   Stage = iota // the proxy itself, with its TLS and its protocol
	Tunnelling              // the proxy has answered, and has not opened the tunnel
	Behind                  // the tunnel is open, so the target may be the cause too
	OpensTLS                // the target's certificate was replaced
	Malformed               // the environment has no valid URL, so no connection was tried
)

// An Error is a failure of a connection through a proxy.
type Error struct {
	Proxy  string // its URL without a password; in the stage Malformed, the name of the variable
	Stage  Stage
	Status int // of its answer, in the stage Tunnelling
	Err    error
}

func (e *Error) Error() string {
	switch e.Stage {
	case Reaching:
		return fmt.Sprintf("connecting to the proxy %s: %v", e.Proxy, e.Err)
	case Tunnelling:
		return fmt.Sprintf("the proxy %s returned %d %s", e.Proxy, e.Status, http.StatusText(e.Status))
	case Malformed:
		return e.Proxy + " is not a valid URL of a proxy: percent-encode the signs in its name and password"
	case OpensTLS:
		return fmt.Sprintf("the proxy %s seems to open TLS, so ask for an exception for this address: %v", e.Proxy, e.Err)
	default:
		return fmt.Sprintf("through the proxy %s: %v", e.Proxy, e.Err)
	}
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Lasting reports whether only people can end the failure, so that another attempt is of no use.
func (e *Error) Lasting() bool {
	switch e.Stage {
	case Reaching:
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](e.Err)
		_, withoutTLS := errors.AsType[tls.RecordHeaderError](e.Err)
		return untrusted || withoutTLS
	case Tunnelling:
		return isRefusal(e.Status)
	default:
		return e.Stage == OpensTLS || e.Stage == Malformed
	}
}

// isRefusal reports whether a status is a decision of the proxy. Filters redirect to their page.
func isRefusal(status int) bool {
	switch status {
	case http.StatusForbidden, http.StatusProxyAuthRequired, http.StatusMethodNotAllowed, http.StatusUnavailableForLegalReasons:
		return true
	default:
		return status/100 == 3
	}
}

// CheckAnswer is the OnProxyConnectResponse of an http.Transport. It returns an [*Error] unless the tunnel is open.
func CheckAnswer(_ context.Context, proxy *url.URL, _ *http.Request, answer *http.Response) error {
	if answer.StatusCode == http.StatusOK {
		return nil
	}
	return &Error{Proxy: nameOf(proxy), Stage: Tunnelling, Status: answer.StatusCode}
}

// Web returns a transport for other servers than nodes. It is that of package net/http, and names a proxy that refuses.
var Web = sync.OnceValue(func() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = FromEnvironment
	t.OnProxyConnectResponse = CheckAnswer
	return t
})

func nameOf(proxy *url.URL) string { return proxy.Scheme + "://" + proxy.Host }

// A Route is the way of one connection to an https URL.
type Route struct {
	Proxy *url.URL // nil for a direct connection
	// TLS has the settings for an https proxy. Nil means the system's certificate authorities.
	TLS *tls.Config

	tunnelled atomic.Bool
}

// To returns the route that the environment names: HTTPS_PROXY, unless NO_PROXY has the host or it is this machine.
func To(target *url.URL) (*Route, error) {
	proxy, err := FromEnvironment(&http.Request{URL: target})
	if err != nil {
		return nil, err
	}
	return &Route{Proxy: proxy}, nil
}

// Apply makes a transport take the route. It returns the context with which the transport must connect.
func (r *Route) Apply(ctx context.Context, t *http.Transport) context.Context {
	if r.Proxy == nil {
		return ctx
	}
	t.Proxy = http.ProxyURL(r.Proxy)
	t.OnProxyConnectResponse = func(ctx context.Context, proxy *url.URL, request *http.Request, answer *http.Response) error {
		err := CheckAnswer(ctx, proxy, request, answer)
		r.tunnelled.Store(err == nil)
		return err
	}
	if r.Proxy.Scheme == "https" {
		t.DialTLSContext = r.dialerWithTLS(t)
		return ctx
	}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{TLSHandshakeStart: func() { r.tunnelled.Store(true) }})
}

// dialerWithTLS returns the dialer for the proxy itself. The transport makes the handshake.
func (r *Route) dialerWithTLS(t *http.Transport) func(context.Context, string, string) (net.Conn, error) {
	dial := t.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if r.TLS != nil {
		config = r.TLS.Clone()
	}
	config.ServerName = r.Proxy.Hostname()
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return tls.Client(conn, config), nil
	}
}

// Explain returns the error of a connection as an [*Error], if the route has a proxy.
func (r *Route) Explain(err error) error {
	if _, named := errors.AsType[*Error](err); named || err == nil || r.Proxy == nil {
		return err
	}
	if r.tunnelled.Load() {
		return &Error{Proxy: nameOf(r.Proxy), Stage: Behind, Err: err}
	}
	return &Error{Proxy: nameOf(r.Proxy), Stage: Reaching, Err: err}
}

// Blame returns the error of a certificate that is not the target's as an [*Error], if the route has a proxy.
func (r *Route) Blame(err error) error {
	if r.Proxy == nil {
		return err
	}
	return &Error{Proxy: nameOf(r.Proxy), Stage: OpensTLS, Err: err}
}
