package trial

import (
	"cmp"
	"crypto"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Threshold is the number of signatures, from three admins, of a threshold command.
const Threshold = 2

// NodeAddresses are the addresses that one node listens on, as host:port.
type NodeAddresses struct{ Peer, API, Ops string }

// Config describes a committee to be founded.
type Config struct {
	Name string
	// Dir is the directory for the genesis file and, unless NodeDir is set, for the
	// nodes' directories.
	Dir     string
	NodeDir func(node int) string
	Nodes   []NodeAddresses
	// Genesis is a preset with the caller's changes. Every oracle gets weight one in
	// each of its markets.
	Genesis genesis.Genesis
	Oracles int
}

// Seat is a node whose files are ready to be started.
type Seat struct {
	NodeAddresses
	Name, Dir string
}

// Committee is a committee founded here, or a running one of another operator. The
// latter has no seats and no genesis file.
type Committee struct {
	Genesis *genesis.Signed
	File    string // genesis file
	URLs    []string
	Admins  []ed25519.PrivateKey
	Oracles []ed25519.PrivateKey
	// Signers take the place of Admins for a committee that was founded elsewhere.
	Signers []crypto.Signer
	Seats   []Seat
	// Clock is the clock of the nodes. Nil means that of this machine.
	Clock func() time.Time
}

// NewCommittee makes the keys, the nodes' directories and the signed genesis file.
func NewCommittee(config Config) (*Committee, error) {
	g := config.Genesis
	g.Name, g.CreatedAt, g.AdminThreshold = config.Name, cmp.Or(g.CreatedAt, time.Now().UnixMilli()), Threshold
	g.Faulty = genesis.DefaultFaulty(len(config.Nodes)) // as "genesis create" does
	c := &Committee{File: filepath.Join(config.Dir, "genesis.json")}
	var err error
	if c.Admins, err = principals(&g, genesis.RoleAdmin, 3); err != nil {
		return nil, err
	}
	if c.Oracles, err = principals(&g, genesis.RoleOracle, config.Oracles); err != nil {
		return nil, err
	}
	for _, oracle := range g.Principals[len(c.Admins):] {
		for _, m := range g.Markets {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: m.Market, Oracle: oracle.Principal, Weight: 1})
		}
	}
	for i, addresses := range config.Nodes {
		if err := c.addSeat(config, &g, i, addresses); err != nil {
			return nil, err
		}
	}
	return c, c.sign(g)
}

// principals adds n principals of a role to genesis and returns their keys.
func principals(g *genesis.Genesis, role string, n int) ([]ed25519.PrivateKey, error) {
	var keys []ed25519.PrivateKey
	for i := range n {
		key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprintf("%s-%d", role, i+1)
		possession := genesis.Possession{Principal: name, Role: role, Key: key.Public}
		g.Principals = append(g.Principals, genesis.Principal{
			Principal: name, Role: role, PublicKey: key.Public, Proof: possession.Prove(key.Ed25519()),
		})
		keys = append(keys, key.Ed25519())
	}
	return keys, nil
}

// addSeat makes a node's directory and adds the node to genesis.
func (c *Committee) addSeat(config Config, g *genesis.Genesis, i int, addresses NodeAddresses) error {
	s := Seat{NodeAddresses: addresses, Name: fmt.Sprintf("node-%c", 'a'+i)}
	s.Dir = filepath.Join(config.Dir, s.Name)
	if config.NodeDir != nil {
		s.Dir = config.NodeDir(i)
	}
	node, _, err := nodedir.Init(s.Dir, nodedir.NodeAddresses{
		Name: s.Name, PeerAddress: addresses.Peer, APIAddress: "https://" + addresses.API,
	}, "", rand.Reader)
	if err != nil {
		return err
	}
	g.Nodes = append(g.Nodes, node)
	c.URLs = append(c.URLs, node.APIAddress)
	c.Seats = append(c.Seats, s)
	return nil
}

func (c *Committee) sign(g genesis.Genesis) error {
	signed, err := genesis.Assemble(rand.Reader, g)
	if err != nil {
		return err
	}
	for _, s := range c.Seats {
		opened, err := nodedir.Open(s.Dir, nil)
		if err != nil {
			return err
		}
		if err := signed.Sign(opened.Node.Ed25519()); err != nil {
			return err
		}
	}
	c.Genesis = signed
	return os.WriteFile(c.File, append(signed.Envelope.JSON(), '\n'), 0o644)
}

// CheckEmpty returns an error unless the directory for a new committee is empty.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		return fmt.Errorf("directory %s is not empty (it has %s): choose another with --dir", dir, entries[0].Name())
	}
	return err
}

// LoopbackAddresses returns the addresses of nodes that start later on this machine.
func LoopbackAddresses(nodes int) ([]NodeAddresses, error) {
	free, err := FreeAddresses(3 * nodes)
	if err != nil {
		return nil, err
	}
	var all []NodeAddresses
	for three := range slices.Chunk(free, 3) {
		all = append(all, NodeAddresses{Peer: three[0], API: three[1], Ops: three[2]})
	}
	return all, nil
}

// FreeAddresses returns n free addresses of this machine, for servers that start later.
func FreeAddresses(n int) ([]string, error) {
	address := loopback.Private()
	var free []string
	// All ports stay open until the last is found, so that no two are equal.
	for range n {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return nil, fmt.Errorf("finding a free port: %w", err)
		}
		defer listener.Close() //nolint:errcheck // it has no connections
		free = append(free, listener.Addr().String())
	}
	return free, nil
}

// Client returns a client of the nodes at these URLs that acts for the owner of key.
func (c *Committee) Client(key crypto.Signer, urls ...string) (*client.Client, error) {
	return client.Dial(client.Config{URLs: urls, Genesis: c.Genesis, Signer: key, Clock: c.Clock})
}

// NodeClients returns one client for each node, in the order of the URLs.
func (c *Committee) NodeClients() ([]*client.Client, error) {
	var list []*client.Client
	for _, url := range c.URLs {
		w, err := c.Client(c.AdminSigners()[0], url)
		if err != nil {
			return nil, err
		}
		list = append(list, w)
	}
	return list, nil
}
