package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// member is one node with its keys, its listeners and, once it runs, its API server.
type member struct {
	name                    string
	dir                     string
	node, cosigner, sealing keyfile.Key
	recovery                keyfile.Key // a real operator keeps it on paper
	peer, api, ops          net.Listener
	cluster                 *cluster.Node
	server                  *transport.Server
	operator                transport.OpsServer
}

// committee is the running cluster and the keys of all its principals.
type committee struct {
	trial.Committee // has the keys of the two admins who sign
	dir             string
	members         []*member
	keys            map[string]keyfile.Key // by principal
	clock           clock

	group *errgroup.Group
	stop  context.CancelFunc
}

// newCommittee makes the keys and the genesis of three nodes on free ports.
func newCommittee(config Config) (*committee, error) {
	dir := config.Dir
	c := &committee{dir: dir, keys: map[string]keyfile.Key{}, clock: clock{ahead: config.Ahead, steady: !config.Stay}}
	c.File, c.Clock = filepath.Join(dir, "genesis.json"), c.clock.now // by another clock, the pins of a past would have expired
	if config.Days > 0 {
		c.clock.standAt(c.clock.now().Add(-config.past()))
	}
	g, err := config.rules()
	if err != nil {
		return nil, err
	}
	g.Markets = append(g.Markets, solarPreset(g.Markets[0]).Market)
	g.Name, g.CreatedAt, g.AdminThreshold = clusterName, c.clock.now().UnixMilli(), trial.Threshold
	g.Asset = genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}
	for _, name := range nodeNames {
		m, err := newMember(dir, name)
		if err != nil {
			return nil, err
		}
		c.members, c.URLs = append(c.members, m), append(c.URLs, m.url())
		g.Nodes = append(g.Nodes, m.genesisNode())
	}
	for _, name := range admins {
		if err := c.addPrincipal(&g, name, genesis.RoleAdmin); err != nil {
			return nil, err
		}
	}
	for _, name := range oracles {
		if err := c.addPrincipal(&g, name, genesis.RoleOracle); err != nil {
			return nil, err
		}
		for _, m := range g.Markets {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: m.Market, Oracle: name, Weight: 1})
		}
	}
	c.Admins = []ed25519.PrivateKey{c.key(admins[0]), c.key(admins[1])}
	if c.Genesis, err = genesis.Assemble(rand.Reader, g); err != nil {
		return nil, err
	}
	for _, m := range c.members {
		if err := c.Genesis.Sign(m.node.Ed25519()); err != nil {
			return nil, err
		}
	}
	return c, os.WriteFile(c.File, c.Genesis.Envelope.JSON(), 0o644)
}

func newMember(dir, name string) (*member, error) {
	m := &member{name: name, dir: filepath.Join(dir, name)}
	var err error
	for _, k := range []struct {
		file string
		kind keyfile.Kind
		key  *keyfile.Key
	}{{"node", keyfile.Ed25519, &m.node}, {"cosigner", keyfile.Ed25519, &m.cosigner}, {"sealing", keyfile.X25519, &m.sealing}, {"recovery", keyfile.Ed25519, &m.recovery}} {
		if *k.key, err = newKey(k.kind, m.dir, k.file); err != nil {
			return nil, err
		}
	}
	for _, listener := range []*net.Listener{&m.peer, &m.api, &m.ops} {
		if *listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, fmt.Errorf("finding a free port: %w", err)
		}
	}
	return m, nil
}

// newKey generates a key, and writes its file into the folder keys of a directory.
func newKey(kind keyfile.Kind, dir, name string) (keyfile.Key, error) {
	key, err := keyfile.Generate(kind, rand.Reader)
	if err == nil {
		err = os.MkdirAll(filepath.Join(dir, "keys"), 0o700)
	}
	if err != nil {
		return key, err
	}
	return key, keyfile.Write(filepath.Join(dir, "keys", name+".key"), key, "")
}

func (m *member) genesisNode() genesis.Node {
	return genesis.Node{
		Name: m.name, DisplayName: displayNames[m.name], NodeKey: m.node.Public, CosignerKey: m.cosigner.Public, SealingKey: m.sealing.Public,
		RecoveryKey: m.recovery.Public,
		PeerAddress: m.peer.Addr().String(), APIAddress: m.url(),
	}
}

func (m *member) url() string { return "https://" + m.api.Addr().String() }

// addPrincipal adds a principal to the genesis.
func (c *committee) addPrincipal(g *genesis.Genesis, name, role string) error {
	key, err := c.newPrincipalKey(name)
	if err != nil {
		return err
	}
	possession := genesis.Possession{Principal: name, Role: role, Key: key.Public}
	g.Principals = append(g.Principals, genesis.Principal{
		Principal: name, Role: role, DisplayName: displayNames[name], PublicKey: key.Public, Proof: possession.Prove(key.Ed25519()),
	})
	return nil
}

func (c *committee) newPrincipalKey(name string) (keyfile.Key, error) {
	key, err := newKey(keyfile.Ed25519, c.dir, name)
	c.keys[name] = key
	return key, err
}

func (c *committee) key(name string) ed25519.PrivateKey { return c.keys[name].Ed25519() }

func (c *committee) signer(name string) command.Signer {
	return command.Signer{Key: c.key(name), Cluster: c.Genesis.Cluster}
}

// client returns a client of all nodes that acts for a principal.
func (c *committee) client(who string) (*client.Client, error) {
	return c.Client(c.key(who), c.URLs...)
}

// start opens and runs every node and its API.
func (c *committee) start(ctx context.Context, version string) error {
	ctx, c.stop = context.WithCancel(ctx)
	c.group, ctx = errgroup.WithContext(ctx)
	for _, m := range c.members {
		if err := c.open(m, version); err != nil {
			c.stop()
			return fmt.Errorf("%s: %w", m.name, err)
		}
		c.group.Go(func() error { return ended(m.name, m.cluster.Run(ctx)) })
		c.group.Go(func() error { return ended(m.name+" API", m.server.Run(ctx, m.api)) })
		c.group.Go(func() error { return ended(m.name+" metrics", m.operator.Run(ctx, m.ops)) })
	}
	return nil
}

func (c *committee) open(m *member, version string) (err error) {
	logFile, err := os.OpenFile(filepath.Join(m.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	level := new(slog.LevelVar)
	logger := slog.New(slog.NewTextHandler(logFile, &slog.HandlerOptions{Level: level}))
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.cluster, err = cluster.New(cluster.Config{
		Dir: m.dir, Genesis: c.Genesis, NodeKey: m.node.Ed25519(), CosignerKey: m.cosigner.Ed25519(),
		SealingKey: m.sealing.Seed, PeerListener: m.peer, Version: version, Logger: logger, Registry: registry,
		// The demo trusts its clock for good, so that it waits neither for its own steps nor after a suspend.
		Clock: c.clock.now, ConfirmedTime: c.clock.now().AddDate(100, 0, 0),
	})
	if err != nil {
		return err
	}
	m.server, err = transport.New(transport.Config{
		Node: m.cluster, Genesis: c.Genesis, NodeKey: m.node.Ed25519(), Dir: m.dir,
		Version: version, Logger: logger, Registry: registry,
	})
	m.operator = transport.OpsServer{Ready: m.cluster.Ready, Gatherer: registry, Logger: logger, Level: level}
	return err
}

// ended names the component that failed. A component that was stopped has not failed.
func ended(what string, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

// stopNodes stops all nodes and waits for them.
func (c *committee) stopNodes() error {
	c.stop()
	return c.group.Wait()
}

// awaitReady waits until every node can serve.
func (c *committee) awaitReady(ctx context.Context) error {
	for _, m := range c.members {
		err := poll(ctx, func() (bool, error) { err := m.cluster.Ready(); return err == nil, err })
		if err != nil {
			return fmt.Errorf("%s is not ready: %w", m.name, err)
		}
	}
	return nil
}

// poll calls done repeatedly until it returns true or ctx ends. Then the error names the
// condition that was still missing.
func poll(ctx context.Context, done func() (bool, error)) (missing error) {
	for range wait.Ticks(ctx, 20*time.Millisecond) {
		var ok bool
		if ok, missing = done(); ok {
			return nil
		}
	}
	return errors.Join(ctx.Err(), missing)
}
