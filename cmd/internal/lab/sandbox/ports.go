package sandbox

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"syscall"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

// The address of the web UI, unless the person chooses another.
const (
	DefaultHost = "127.0.0.1"
	DefaultPort = 7300
)

// The ports of the first node, counted from that of the web UI. Those of the other nodes follow them.
const (
	apiOffset  = 1
	peerOffset = 11
	opsOffset  = 21
	nodeCount  = 3
)

// The range of the web UI's port. Lower ports need root.
const (
	MinPort = 1024
	MaxPort = math.MaxUint16 - (opsOffset + nodeCount - 1)
)

// ports are all addresses of a sandbox.
type ports struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

func (p ports) at(offset int) string { return net.JoinHostPort(p.Host, strconv.Itoa(p.Port+offset)) }

func (p ports) webUI() string { return p.at(0) }

func (p ports) nodes() []trial.NodeAddresses {
	nodes := make([]trial.NodeAddresses, nodeCount)
	for i := range nodes {
		nodes[i] = trial.NodeAddresses{API: p.at(apiOffset + i), Peer: p.at(peerOffset + i), Ops: p.at(opsOffset + i)}
	}
	return nodes
}

func (p ports) urls() []string { return words.Each(p.nodes(), apiURL) }

// checkFree returns an error that names the first busy address, and a port that would work.
func (p ports) checkFree() error {
	address, err := p.firstUnusable()
	if !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	return fmt.Errorf("%s is in use, perhaps by another sandbox.\nEnd that program, or choose other ports with --port %d", address, p.otherPort())
}

func (p ports) firstUnusable() (string, error) {
	all := []string{p.webUI()}
	for _, node := range p.nodes() {
		all = append(all, node.API, node.Peer, node.Ops)
	}
	for _, address := range all {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return address, err
		}
		_ = listener.Close() // it has no connections
	}
	return "", nil
}

// otherPort returns the first port in steps of 100 with which all addresses are free.
func (p ports) otherPort() int {
	const step = 100
	for p.Port = DefaultPort; p.Port+step <= MaxPort; p.Port += step {
		if _, err := p.firstUnusable(); err == nil {
			break
		}
	}
	return p.Port
}

// IsLoopback reports whether a host is an IP address that no other machine can reach.
func IsLoopback(host string) bool { return net.ParseIP(host).IsLoopback() }
