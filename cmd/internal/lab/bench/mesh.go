package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// The range of a link between two nodes.
const (
	shortestRoundTrip = time.Millisecond
	longestRoundTrip  = 2 * time.Second
	lowestBandwidth   = 64e3
	highestBandwidth  = 100e9
)

var (
	bandwidthForm = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?([kKmMgG])(?:bit|bit/s|bps)$`)
	bitsOfPrefix  = map[string]float64{"k": 1e3, "m": 1e6, "g": 1e9}
)

// ParseLink returns the link with a round trip and a bandwidth such as "10Mbit". An empty bandwidth is no limit.
func ParseLink(roundTrip time.Duration, bandwidth string) (slowlink.Shape, error) {
	if roundTrip < shortestRoundTrip || roundTrip > longestRoundTrip {
		return slowlink.Shape{}, fmt.Errorf("a link needs --rtt between %v and %v, such as --rtt 250ms", shortestRoundTrip, longestRoundTrip)
	}
	if bandwidth == "" {
		return slowlink.Shape{RoundTrip: roundTrip}, nil
	}
	parts := bandwidthForm.FindStringSubmatch(bandwidth)
	if parts == nil {
		return slowlink.Shape{}, fmt.Errorf("--bandwidth %q: write a number with kbit, Mbit or Gbit, such as 10Mbit", bandwidth)
	}
	number, err := strconv.ParseFloat(parts[1], 64)
	bits := number * bitsOfPrefix[strings.ToLower(parts[2])]
	if err != nil || bits < lowestBandwidth || bits > highestBandwidth {
		return slowlink.Shape{}, fmt.Errorf("--bandwidth %q: must be %gkbit to %gGbit", bandwidth, lowestBandwidth/1e3, highestBandwidth/1e9)
	}
	return slowlink.Shape{RoundTrip: roundTrip, BitsPerSecond: int64(bits)}, nil
}

func (c *Config) hasLinks() bool { return c.Link != slowlink.Shape{} }

// validateLink refuses what cannot be measured through links, and sets their defaults.
func (c *Config) validateLink() error {
	if !c.hasLinks() {
		return nil
	}
	if c.Life || len(c.Target) > 0 || c.Pending+c.Leaves > 0 {
		return errors.New("links between the nodes take no target, life, pending readings or leaves")
	}
	if c.Clients == 0 {
		c.Clients = DefaultFarClients
	}
	c.Batch = 1
	c.Meters = c.Clients
	return nil
}

// connect gives each node its own address for each other node, which leads through the link of the two.
// The links work until disconnect is called.
func (s *cluster) connect(ctx context.Context, shape slowlink.Shape) (disconnect func(), err error) {
	s.links = slowlink.NewMesh(shape)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // nodes need their links while they stop
	var relays sync.WaitGroup
	disconnect = func() {
		cancel()
		relays.Wait()
	}
	for from, node := range s.nodes {
		for to, seat := range s.Seats {
			if from == to {
				continue
			}
			listener, err := net.Listen("tcp", loopback.Private())
			if err != nil {
				disconnect()
				return nil, fmt.Errorf("opening the link from %s to %s: %w", node.name, seat.Name, err)
			}
			relays.Go(func() { s.links.Relay(ctx, from, to, listener, slowlink.To(seat.Peer)) })
			node.flags = append(node.flags, "--peer", seat.Name+"="+listener.Addr().String())
		}
	}
	return disconnect, nil
}
