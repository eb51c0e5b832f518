package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
)

const (
	// refusalTimeout is the time that Measure waits for an answer, beyond twice the time of the handshake. In TLS 1.3 the
	// client completes its handshake before the server checks the client's key.
	refusalTimeout = 500 * time.Millisecond
	// probes is the number of measured round trips.
	probes = 3
	// probeRequest is answered by the HTTP server itself, so no handler of the node runs.
	probeRequest = "OPTIONS * HTTP/1.1\r\nHost: probe\r\n\r\n"
)

// Probe is [Measure] without the round trip.
func Probe(ctx context.Context, cluster [16]byte, self string, key ed25519.PrivateKey, to Member) error {
	_, err := Measure(ctx, cluster, self, key, to)
	return err
}

// Measure reaches a member's port as the owner of a node key, and returns the shortest of a few round trips. It returns
// an error if there is no connection, if another node answers, or if the port refuses this key.
// It changes nothing, so it may run beside the node that it examines.
func Measure(ctx context.Context, cluster [16]byte, self string, key ed25519.PrivateKey, to Member) (time.Duration, error) {
	own, err := certificate(self, key)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeWithin)
	defer cancel()
	raw, err := dialTCP(ctx, to.Address)
	if err != nil {
		return 0, err
	}
	p := &Port{cluster: cluster, certificate: own}
	conn := tls.Client(raw, p.clientTLS(to, protocolCalls))
	defer func() { _ = conn.Close() }() // nothing can be lost
	began := time.Now()
	if err := conn.HandshakeContext(ctx); err != nil {
		return 0, fmt.Errorf("handshake: %w", err)
	}
	return shortestRoundTrip(conn, time.Since(began))
}

// shortestRoundTrip sends requests over a new connection. If the port neither answers nor refuses them, the handshake is
// the only measure.
func shortestRoundTrip(conn net.Conn, handshake time.Duration) (time.Duration, error) {
	shortest, answers := handshake, bufio.NewReader(io.LimitReader(conn, maxAnswerBytes))
	for range probes {
		began := time.Now()
		if err := conn.SetDeadline(began.Add(2*handshake + refusalTimeout)); err != nil {
			return 0, err
		}
		_, _ = io.WriteString(conn, probeRequest) // after a failure, the read returns the port's reason
		answer, err := http.ReadResponse(answers, nil)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if op, ok := errors.AsType[*net.OpError](err); ok {
			err = op.Err
		}
		if err != nil {
			return 0, fmt.Errorf("it refuses this node: %w", err)
		}
		shortest = min(shortest, time.Since(began))
		_ = answer.Body.Close() // it is empty
	}
	return shortest, nil
}
