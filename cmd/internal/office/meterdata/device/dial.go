package device

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync/atomic"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// These are the next steps for all that the gateway cannot do itself.
const (
	recipe     = " into --source " + Stdin + ", as in runbooks/gateway.md"
	brokerPipe = "pipe mosquitto_sub" + recipe
	urlPipe    = "pipe curl | jq" + recipe
	// Older versions of mosquitto_sub have no websockets.
	websocketPipe = "pipe mosquitto_sub --ws (version 2.1 or later)" + recipe
)

var errHandshake = errors.New("the TLS handshake failed")

// dialer opens the connections of one source, one at a time.
type dialer struct {
	secure      bool
	authorities *x509.CertPool // nil for those of the system
	pipe        string         // brokerPipe or urlPipe

	// askedForCertificate is set if the server of the last connection has asked for a client certificate.
	// With TLS 1.3 its refusal comes after the handshake, and can look like any broken connection.
	askedForCertificate atomic.Bool
}

func usesTLS(address *url.URL) bool { return address.Scheme == "mqtts" || address.Scheme == "https" }

// dial opens every connection to a broker or URL. It uses no proxy, because devices are on the local network.
func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.askedForCertificate.Store(false)
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := transfer.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil || !d.secure {
		return conn, err
	}
	secured := tls.Client(conn, d.tlsConfig(host))
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return secured, nil
}

func (d *dialer) tlsConfig(host string) *tls.Config {
	config := &tls.Config{
		ServerName: host,
		MinVersion: tls.VersionTLS12,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			d.askedForCertificate.Store(true)
			return &tls.Certificate{}, nil // none, which some servers accept
		},
	}
	if d.authorities != nil {
		config.InsecureSkipVerify = true // VerifyConnection replaces the check
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return verifyPrivate(state.PeerCertificates, host, d.authorities)
		}
	}
	return config
}

// withAdvice adds the next step to a failure of the last connection, if TLS may be its cause.
func (d *dialer) withAdvice(err error) error {
	failure, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case isUntrusted:
		return fmt.Errorf("%w; %s; for other TLS settings, %s", err, certificateAdvice(failure, d.authorities != nil), d.pipe)
	case d.askedForCertificate.Load():
		return fmt.Errorf("%w; the server has asked for a client certificate, which the gateway cannot send: %s", err, d.pipe)
	case errors.Is(err, errHandshake):
		return fmt.Errorf("%w; check that this port has TLS 1.2 or later; for other TLS settings, %s", err, d.pipe)
	}
	return err
}

// connected reports whether a failure has come after a complete connection, so that its cause lies in the protocol above.
func (d *dialer) connected(err error) bool {
	if failure, is := errors.AsType[*net.OpError](err); is && failure.Op == "dial" {
		return false
	}
	return !errors.Is(err, errHandshake) && !d.askedForCertificate.Load()
}
