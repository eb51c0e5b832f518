package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/client"
)

// nodeProcess is a running node with its listeners.
type nodeProcess struct {
	dir            *nodedir.Dir
	genesis        *genesis.Signed
	log            *slog.Logger
	level          *slog.LevelVar    // of log
	moved          map[string]string // new addresses of other nodes by name
	confirmed      time.Time         // of --confirm-time
	rates          ratelimit.Table
	witnessEvery   witness.Intervals
	opsHosts       []string // names of this machine for the ops listener
	hangups        *shell.Hangups
	peer, api, ops net.Listener
	node           *cluster.Node
	server         *transport.Server
	registry       *prometheus.Registry
	sockets        []doctor.Socket // the addresses of peer, api and ops
	dry            *dryRun         // nil in serve
}

// A dryRun is the doctor's opening of a node. It changes no file and opens no socket.
type dryRun struct {
	user access.User // runs the node
	log  *slog.Logger
}

// open takes all steps of a start that come before the node runs, for serve and for the doctor. It returns the
// step that failed.
func (s *nodeProcess) open(c *cli.Context) (doctor.Step, error) {
	for _, step := range []struct {
		name doctor.Step
		take func(*cli.Context) error
	}{
		{doctor.StepSettings, s.readSettings},
		{doctor.StepFiles, s.checkFiles},
		{doctor.StepKeys, s.readKeys},
		{doctor.StepGenesis, s.adoptGenesis},
		{doctor.StepPorts, s.listen},
		{doctor.StepDirectory, s.openAsUser},
	} {
		if err := step.take(c); err != nil {
			return step.name, err
		}
	}
	return "", nil
}

func (s *nodeProcess) readSettings(c *cli.Context) (err error) {
	if s.log, s.level, err = shell.Logger(c); err != nil {
		return err
	}
	if s.dry != nil {
		s.log = s.dry.log
	}
	if s.moved, err = movedPeers(c); err != nil {
		return err
	}
	if s.confirmed, err = confirmedTime(c.String("confirm-time"), nodeClock()(), s.log); err != nil {
		return err
	}
	if c.IsSet("tls-cert") != c.IsSet("tls-key") {
		return shell.Usage("--tls-cert and --tls-key belong together: give both or neither")
	}
	if s.rates, err = ratelimit.Defaults().With(fsm.CommandNames(), c.StringSlice("rate-limit")...); err != nil {
		return shell.Usage("--rate-limit: %v", err)
	}
	if s.witnessEvery, err = witness.ParseIntervals(c.StringSlice("witness-every")); err != nil {
		return shell.Usage("--witness-every %v", err)
	}
	if c.Bool("witness-ml-dsa") && len(c.StringSlice("witness-for")) == 0 {
		return shell.Usage("--witness-ml-dsa is for a node that witnesses another cluster: pass --witness-for too")
	}
	if err := errors.Join(tuned(c, cluster.Config{}).CheckTuning(), limits(c).Check()); err != nil {
		return shell.Usage("%v", err)
	}
	s.opsHosts = shell.OpsHosts(c)
	return nil
}

func (s *nodeProcess) readKeys(c *cli.Context) (err error) {
	if s.dry != nil { // the doctor reports permissions itself
		s.dir, err = nodedir.OpenDry(c.String("dir"), s.dry.user, shell.Passphrases(c).Ask)
		return err
	}
	if s.dir, err = nodedir.Open(c.String("dir"), shell.Passphrases(c).Ask); err != nil {
		return err
	}
	for _, path := range s.dir.Restricted {
		s.log.Info("removed the group's permissions", "file", path)
	}
	if err := private.Exposure(tlsKeyPath(c)); err != nil {
		s.log.Warn("the TLS key is not private", "error", err)
	}
	return nil
}

// tlsKeyPath returns the file with the key of the API's certificate.
func tlsKeyPath(c *cli.Context) string {
	return cmp.Or(c.String("tls-key"), nodedir.APIKeyPath(c.String("dir")))
}

func (s *nodeProcess) adoptGenesis(c *cli.Context) error {
	if err := s.dir.AdoptJoin(c.String("join")); err != nil {
		return err
	}
	given, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	g, err := adoptIfReadsAgree(c, s.dir, given)
	if err == nil || errors.Is(err, errEraNotBegun) {
		s.genesis = g
	}
	return err
}

// openAsUser opens the node. A doctor that runs as root does so with the rights of the node's user.
func (s *nodeProcess) openAsUser(c *cli.Context) (err error) {
	if s.dry == nil {
		return s.openNode(c)
	}
	if failed := s.dry.user.Do(func() { err = s.openNode(c) }); failed != nil {
		return failed
	}
	return err
}

// listen opens the sockets first, because an address in use is the most common reason for a
// failed start. A dry run only lists their addresses.
func (s *nodeProcess) listen(c *cli.Context) error {
	self, named := s.genesis.NodeNamed(s.dir.Statement.Name)
	if !named {
		self = s.dir.Statement
	}
	s.opsHosts = append(s.opsHosts, self.PeerAddress, strings.TrimPrefix(self.APIAddress, "https://"))
	for _, l := range []struct {
		flag, check, otherwise string
		into                   *net.Listener
	}{
		{"peer-listen", "peer port", nodedir.ListenAddress(self.PeerAddress), &s.peer},
		{"api-listen", "api port", nodedir.ListenAddress(self.APIAddress), &s.api},
		{"ops-addr", "ops port", "", &s.ops},
	} {
		address := cmp.Or(c.String(l.flag), l.otherwise)
		if address == "" && l.flag == "ops-addr" {
			continue
		}
		s.sockets = append(s.sockets, doctor.Socket{Check: l.check, Address: address})
		if s.dry != nil {
			continue
		}
		listener, err := net.Listen("tcp", address)
		if wrong, ok := errors.AsType[*net.AddrError](err); ok {
			return shell.Usage("--%s: %v", l.flag, wrong)
		}
		if err != nil {
			return fmt.Errorf("--%s: %w", l.flag, err)
		}
		*l.into = listener
	}
	return nil
}

func (s *nodeProcess) close() error {
	var errs []error
	for _, l := range []net.Listener{s.peer, s.api, s.ops} {
		if l == nil {
			continue
		}
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// openNode creates the node and its API server.
func (s *nodeProcess) openNode(c *cli.Context) error {
	s.registry = prometheus.NewRegistry()
	if err := errors.Join(metrics.InstallProcess(s.registry), metrics.InstallLog(s.registry, shell.DroppedLines(c))); err != nil {
		return err
	}
	join, err := s.join(c)
	if err != nil {
		return err
	}
	node, err := cluster.New(tuned(c, cluster.Config{
		Dir: s.dir.Path, StartFiles: s.dir.Files(), Genesis: s.genesis, Join: join,
		NodeKey: s.dir.Node.Ed25519(), CosignerKey: s.dir.Cosigner.Ed25519(), SealingKey: s.dir.Sealing.Seed,
		PeerListener: s.peer, MovedPeers: s.moved, ChainAt: chainAt, Clock: nodeClock(), Version: format.Build(), Logger: s.log, Registry: s.registry,
		ConfirmedTime: s.confirmed, Limits: s.rates, WitnessEvery: s.witnessEvery, NameProviders: c.Bool("provider-metrics"), DryRun: s.dry != nil,
	}))
	if err != nil {
		return fmt.Errorf("opening the node: %w", err)
	}
	s.node = node
	witnessServer, err := s.openWitness(c)
	if err != nil {
		return errors.Join(err, node.Close())
	}
	s.server, err = transport.New(transport.Config{
		Node: node, Genesis: s.genesis, NodeKey: s.dir.Node.Ed25519(), Dir: s.dir.Path,
		TLSCert: c.String("tls-cert"), TLSKey: c.String("tls-key"),
		Limits: limits(c), RateLimits: s.rates, Witness: witnessServer,
		Version: format.Build(), Logger: s.log, Registry: s.registry, DryRun: s.dry != nil,
	})
	if err != nil {
		return errors.Join(fmt.Errorf("opening the API: %w", err), node.Close())
	}
	return nil
}

// tuned adds the timeouts and the settings of snapshots to a configuration.
func tuned(c *cli.Context, config cluster.Config) cluster.Config {
	config.RaftTimeout = c.Duration("raft-timeout")
	config.DiskTimeout = c.Duration("disk-timeout")
	config.CollectFor = c.Duration("collect-for")
	config.SnapshotThreshold = c.Uint64("snapshot-threshold")
	config.SnapshotInterval = c.Duration("snapshot-interval")
	config.TrailingLogs = c.Uint64("trailing-logs")
	return config
}

// join returns how a replacement node joins, and nil for a node that the genesis names.
func (s *nodeProcess) join(c *cli.Context) (*cluster.Join, error) {
	if s.dir.Join == nil {
		return nil, nil
	}
	join := &cluster.Join{Cluster: s.dir.Join.Cluster, Newcomer: s.dir.Join.Newcomer}
	for _, path := range c.StringSlice("peer-node") {
		n, err := nodedir.ReadNodeFile(path)
		if err != nil {
			return nil, fmt.Errorf("--peer-node: %w", err)
		}
		join.Peers = append(join.Peers, n)
	}
	return join, nil
}

// limits returns the limits of the API server. Zero values keep their defaults.
func limits(c *cli.Context) transport.Limits {
	return transport.Limits{
		ChecksPerSecond: c.Float64("checks-per-second"), ConnectionsPerAddress: c.Int("connections-per-address"),
		Streams: c.Int("streams"), StreamsPerAddress: c.Int("streams-per-address"),
	}
}

// chainAt returns the policy chain that an address serves, unverified.
func chainAt(ctx context.Context, address string) ([]proof.Step, error) {
	chain, err := client.FetchChain(ctx, address)
	if err != nil {
		return nil, err
	}
	return proof.ParseChain([]byte(chain.Chain))
}
