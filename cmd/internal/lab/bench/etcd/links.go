package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// connect sets the addresses by which the members know each other. With a shape, they lead through links.
func (m *members) connect(ctx context.Context, shape slowlink.Shape) error {
	ctx, m.disconnect = context.WithCancel(ctx)
	if shape == (slowlink.Shape{}) {
		m.advertised = m.listening
		return nil
	}
	m.links = slowlink.NewMesh(shape)
	var listeners []net.Listener
	for range m.listening {
		listener, err := net.Listen("tcp", loopback.Private())
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { _ = listener.Close() })
		listeners = append(listeners, listener)
		m.advertised = append(m.advertised, listener.Addr().String())
	}
	for to, listener := range listeners {
		m.relays.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				m.relays.Go(func() { m.carry(ctx, conn, to) })
			}
		})
	}
	return nil
}

// carry leads a connection to a member through the link of its sender. All members reach another at the same address, so
// the sender is taken from the first request. Probes name none, and take the link of the next member.
func (m *members) carry(ctx context.Context, conn net.Conn, to int) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var head bytes.Buffer
	request, err := http.ReadRequest(bufio.NewReader(io.TeeReader(conn, &head)))
	if err != nil {
		_ = conn.Close()
		return
	}
	from := slices.Index(m.advertised, strings.TrimPrefix(request.Header.Get("X-PeerURLs"), "http://"))
	if from < 0 {
		from = (to + 1) % len(m.advertised)
	}
	whole := &rewound{Conn: conn, reader: io.MultiReader(&head, conn)}
	m.links.Carry(ctx, from, to, whole, slowlink.To(m.listening[to]))
}

// rewound is a connection that returns its first bytes again.
type rewound struct {
	net.Conn
	reader io.Reader
}

func (r *rewound) Read(p []byte) (int, error) { return r.reader.Read(p) }
