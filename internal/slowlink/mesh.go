package slowlink

import (
	"context"
	"net"
	"sync"
)

// A Mesh has one link for each pair of numbered hosts. Each direction between two hosts has its own bandwidth, no matter
// which of them has opened a connection.
type Mesh struct {
	shape Shape

	mu    sync.Mutex
	links map[[2]int]*Link // by the lower and the higher number
}

// NewMesh returns a mesh whose links all have one shape.
func NewMesh(shape Shape) *Mesh { return &Mesh{shape: shape, links: map[[2]int]*Link{}} }

// Between returns the link of two hosts. Its direction Up begins at the lower number.
func (m *Mesh) Between(a, b int) *Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	pair := [2]int{min(a, b), max(a, b)}
	if m.links[pair] == nil {
		m.links[pair] = New(m.shape)
	}
	return m.links[pair]
}

// Relay is [Link.Relay] for the connections that one host opens to another.
func (m *Mesh) Relay(ctx context.Context, from, to int, listener net.Listener, dial Dialer) {
	acceptAll(ctx, listener, func(near net.Conn) { m.Carry(ctx, from, to, near, dial) })
}

// Carry relays one connection, and returns when it is closed or ctx has ended.
func (m *Mesh) Carry(ctx context.Context, from, to int, near net.Conn, dial Dialer) {
	outward := up
	if from > to {
		outward = down
	}
	m.Between(from, to).carry(ctx, outward, near, dial)
}

// TakeCounts returns the traffic of all links since the last call.
func (m *Mesh) TakeCounts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	var sum Counts
	for _, link := range m.links {
		counts := link.TakeCounts()
		sum.Connections += counts.Connections
		sum.Up += counts.Up
		sum.Down += counts.Down
		sum.Packets += counts.Packets
	}
	return sum
}
