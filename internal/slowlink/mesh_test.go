package slowlink

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/tallyvault/tallyvault/internal/loopback"
)

// Bytes count for the direction in which they travel, no matter who has opened the connection.
func TestMeshKeepsDirections(t *testing.T) {
	mesh := NewMesh(Shape{})
	sendThrough(t, mesh, 0, 1, 100)
	sendThrough(t, mesh, 1, 0, 20)
	sendThrough(t, mesh, 2, 1, 3)
	if got := mesh.Between(1, 0).TakeCounts(); got.Up != 100 || got.Down != 20 || got.Connections != 2 {
		t.Errorf("between 0 and 1: %+v", got)
	}
	if got := mesh.TakeCounts(); got.Up != 0 || got.Down != 3 || got.Connections != 1 {
		t.Errorf("the other links: %+v", got)
	}
}

// sendThrough opens a connection from one host to another, and returns when so many bytes have arrived.
func sendThrough(t *testing.T, mesh *Mesh, from, to, bytes int) {
	t.Helper()
	listener, err := net.Listen("tcp", loopback.Private())
	if err != nil {
		t.Fatal(err)
	}
	var relay sync.WaitGroup
	defer relay.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	receiver, far := net.Pipe()
	relay.Go(func() {
		mesh.Relay(ctx, from, to, listener, func(context.Context) (net.Conn, error) { return far, nil })
	})
	sender, err := To(listener.Addr().String())(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close() //nolint:errcheck // the test is over
	if _, err := sender.Write(make([]byte, bytes)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(receiver, make([]byte, bytes)); err != nil {
		t.Fatal(err)
	}
}
