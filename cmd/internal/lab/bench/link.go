package bench

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// connectionPool keeps a connection to a node for each concurrent request. The caller's
// goroutine writes the request and reads the answer. The standard library's client hands
// both to other goroutines, which took a quarter of the nodes' processor time with single
// requests, on the same cores.
type connectionPool struct {
	config *tls.Config

	mu   sync.Mutex
	free map[string][]*connection // by base URL, the last used one at the end
}

// connection is one TLS connection to a node.
type connection struct {
	conn *tls.Conn
	host string
	path string // of the base URL
	in   *bufio.Reader
	out  []byte
	used time.Time
}

// post sends a body to a path below a base URL and returns the answer.
func (s *connectionPool) post(ctx context.Context, base, path, kind string, body []byte) (status int, answer []byte, err error) {
	if err := ctx.Err(); err != nil {
		return 0, nil, err
	}
	l, err := s.take(ctx, base)
	if err != nil {
		return 0, nil, err
	}
	status, answer, keep, err := l.post(ctx, path, kind, body)
	if err != nil || !keep {
		return status, answer, errors.Join(err, l.conn.Close())
	}
	s.put(base, l)
	return status, answer, nil
}

// take returns a free connection, or opens one.
func (s *connectionPool) take(ctx context.Context, base string) (*connection, error) {
	s.mu.Lock()
	kept := s.free[base]
	for len(kept) > 0 {
		l := kept[len(kept)-1]
		kept = kept[:len(kept)-1]
		s.free[base] = kept
		if time.Since(l.used) < maxIdle {
			s.mu.Unlock()
			return l, nil
		}
		_ = l.conn.Close() // the node closes it soon, if it has not
	}
	s.mu.Unlock()
	return s.dial(ctx, base)
}

func (s *connectionPool) put(base string, l *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free == nil {
		s.free = map[string][]*connection{}
	}
	s.free[base] = append(s.free[base], l)
}

// close closes the free connections.
func (s *connectionPool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, kept := range s.free {
		for _, l := range kept {
			_ = l.conn.Close()
		}
	}
	clear(s.free)
}

func (s *connectionPool) dial(ctx context.Context, base string) (*connection, error) {
	at, err := url.Parse(base)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	plain, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), "443")))
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, s.config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, plain.Close())
	}
	return &connection{conn: conn, host: at.Host, path: at.EscapedPath(), in: bufio.NewReaderSize(conn, 16<<10)}, nil
}

// post writes one request and reads its answer. keep reports whether the connection can
// be used again.
func (l *connection) post(ctx context.Context, path, kind string, body []byte) (status int, answer []byte, keep bool, err error) {
	if err := l.conn.SetDeadline(time.Now().Add(answerWithin)); err != nil {
		return 0, nil, false, err
	}
	over := context.AfterFunc(ctx, func() { _ = l.conn.SetDeadline(time.Unix(1, 0)) })
	defer over()
	l.out = append(append(append(l.out[:0], "POST "...), l.path...), path...)
	l.out = append(append(l.out, " HTTP/1.1\r\nHost: "...), l.host...)
	l.out = append(append(l.out, "\r\nContent-Type: "...), kind...)
	l.out = strconv.AppendInt(append(l.out, "\r\nContent-Length: "...), int64(len(body)), 10)
	l.out = append(append(l.out, "\r\n\r\n"...), body...)
	if _, err := l.conn.Write(l.out); err != nil {
		return 0, nil, false, err
	}
	response, err := http.ReadResponse(l.in, nil)
	if err != nil {
		return 0, nil, false, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	l.used = time.Now()
	return response.StatusCode, answer, !response.Close, err
}
