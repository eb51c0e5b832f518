//go:build system && linux

package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

// The nodes have the ports 1, 2 and 3 of the network.
const loadPort = 100

// device is the name of the network device at every port.
const device = "tv0"

// subnet has the addresses of all ports; the last byte is the port's number.
var subnet = netip.MustParsePrefix("10.99.0.0/24")

// link is one direction between two ports.
type link struct {
	cut           bool
	loss          float64 // fraction of the packets
	delay, jitter time.Duration
}

// network carries packets between the nodes, each in its own namespace, and the load,
// which is in the test's namespace. It is a switch in user space between TUN devices. So
// the kernels at both ends handle real losses and delays.
type network struct {
	ports map[int]*os.File
	names []string

	mu     sync.Mutex
	random *rand.Rand
	links  map[[2]int]link // from, to
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	if os.Getenv(insideVariable) == "" {
		t.Skip("SKIPPED: no network namespaces without root and iproute2")
	}
	n := &network{ports: map[int]*os.File{}, links: map[[2]int]link{}, random: rand.New(rand.NewPCG(1, 3))}
	t.Cleanup(n.close)
	err := n.addPort("", loadPort)
	for place := 1; place <= size; place++ {
		err = errors.Join(err, n.addPort("node"+strconv.Itoa(place), place))
	}
	if err != nil {
		t.Skipf("SKIPPED: no network of its own: %v", err)
	}
	for place, port := range n.ports {
		go n.forward(place, port)
	}
	return n
}

// addPort adds a port in a new namespace, or in this one if the name is empty.
func (n *network) addPort(namespace string, place int) error {
	ip := func(args ...string) error { return runProgram("ip", args...) }
	if namespace != "" {
		if err := ip("netns", "add", namespace); err != nil {
			return err
		}
		n.names = append(n.names, namespace)
		ip = func(args ...string) error { return runProgram("ip", append([]string{"-n", namespace}, args...)...) }
	}
	port, err := openTun(namespace)
	if err != nil {
		return err
	}
	n.ports[place] = port
	return errors.Join(
		ip("addr", "add", address(place)+"/"+strconv.Itoa(subnet.Bits()), "dev", device),
		ip("link", "set", device, "up"), ip("link", "set", "lo", "up"),
	)
}

func address(place int) string {
	a := subnet.Addr().As4()
	a[3] = byte(place)
	return netip.AddrFrom4(a).String()
}

// openTun makes a device in a namespace and returns the file that carries its packets.
func openTun(namespace string) (*os.File, error) {
	var file *os.File
	made := make(chan error)
	go func() {
		var err error
		if namespace != "" {
			// This thread is never unlocked. It remains in the other namespace and ends
			// with the goroutine.
			runtime.LockOSThread()
			err = enterNamespace(namespace)
		}
		if err == nil {
			file, err = tun()
		}
		made <- err
	}()
	if err := <-made; err != nil {
		return nil, fmt.Errorf("making a TUN device: %w", err)
	}
	return file, nil
}

func enterNamespace(namespace string) error {
	f, err := os.Open("/run/netns/" + namespace)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
}

func tun() (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	request, err := unix.NewIfreq(device)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), device), nil
}

func (n *network) close() {
	for _, port := range n.ports {
		_ = port.Close()
	}
	for _, name := range n.names {
		_ = runProgram("ip", "netns", "del", name)
	}
}

// assignAddresses replaces the loopback addresses by addresses in the network.
func (n *network) assignAddresses(places []trial.NodeAddresses) {
	for i := range places {
		for _, place := range []*string{&places[i].Peer, &places[i].API} {
			_, port, _ := strings.Cut(*place, ":")
			*place = address(i+1) + ":" + port
		}
	}
}

// enterCommand is the beginning of a command line that runs a program in a node's
// namespace.
func (n *network) enterCommand(node int) []string {
	return []string{"nsenter", "--net=/run/netns/node" + strconv.Itoa(node+1)}
}

// forward delivers the packets that come out of one port.
func (n *network) forward(from int, port *os.File) {
	buffer := make([]byte, 1<<16)
	for {
		length, err := port.Read(buffer)
		if err != nil {
			return // closed
		}
		packet := buffer[:length]
		if length < 20 || packet[0]>>4 != 4 || !subnet.Contains(netip.AddrFrom4([4]byte(packet[16:20]))) {
			continue // not IPv4, or not for this network
		}
		to := int(packet[19])
		out := n.ports[to]
		if out == nil {
			continue
		}
		late, passes := n.fate(from, to)
		switch {
		case !passes:
		case late == 0:
			_, _ = out.Write(packet) // a full queue loses packets, as in any network
		default:
			held := slices.Clone(packet)
			time.AfterFunc(late, func() { _, _ = out.Write(held) })
		}
	}
}

// fate decides whether one packet arrives, and how late.
func (n *network) fate(from, to int) (late time.Duration, passes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[[2]int{from, to}]
	if l.cut || l.loss > 0 && n.random.Float64() < l.loss {
		return 0, false
	}
	late = l.delay
	if l.jitter > 0 {
		late += time.Duration(n.random.Int64N(int64(2*l.jitter))) - l.jitter
	}
	return late, true
}

// set changes one direction between two ports.
func (n *network) set(from, to int, l link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[[2]int{from, to}] = l
}

// heal removes all faults of the network.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
}

// port returns a node's port.
func (r *testbed) port(n *node) int { return slices.Index(r.nodes, n) + 1 }

// others returns all nodes but one.
func (r *testbed) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(o *node) bool { return o == n })
}

// block drops all packets from one node to some others, but not those in the other
// direction.
func (r *testbed) block(from *node, to ...*node) {
	for _, o := range to {
		r.network.set(r.port(from), r.port(o), link{cut: true})
	}
}

// isolate drops all packets between one node and some others.
func (r *testbed) isolate(n *node, from ...*node) {
	r.block(n, from...)
	for _, o := range from {
		r.block(o, n)
	}
}

// setLinks sets all links between nodes.
func (r *testbed) setLinks(l link) {
	for _, n := range r.nodes {
		for _, o := range r.others(n) {
			r.network.set(r.port(n), r.port(o), l)
		}
	}
}
