package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Config describes a node and its place in the cluster.
type Config struct {
	// Dir is the node's data directory. New creates it if it is absent or empty, and
	// refuses the directory of another cluster, era or node.
	Dir string
	// StartFiles are further files that the next start reads, such as the keys. The running node reports their loss.
	StartFiles []string
	// Genesis must carry the signatures of all its nodes.
	Genesis *genesis.Signed
	// NodeKey and CosignerKey are the keys that genesis or Join names for this node.
	NodeKey, CosignerKey ed25519.PrivateKey
	// SealingKey is the X25519 private key that the log key is sealed to.
	SealingKey [32]byte
	// Join is required for a node that genesis does not name, and unused otherwise.
	Join *Join
	// PeerListener is the socket of the peer port. Without one, New listens on
	// PeerAddress, and if that is empty on the address in genesis.
	PeerListener net.Listener
	PeerAddress  string
	// MovedPeers contains new addresses (host:port) of other members by name, for machines that
	// have moved. They apply to this node only. The member rows keep the old addresses,
	// because the hashes of policies cover them.
	MovedPeers map[string]string
	// ChainAt returns the policy chain that an API address serves, unverified. The node looks there for a newer era.
	// Nil means that it does not look.
	ChainAt func(ctx context.Context, address string) ([]proof.Step, error)
	// Version of the program, which the node states to its peers.
	Version string
	Logger  *slog.Logger
	// Registry receives the node's metrics; nil discards them.
	Registry prometheus.Registerer
	// NameProviders puts the names of providers into the metrics. Without it their label is
	// "other", because readers of the metrics could see how much each provider delivers.
	NameProviders bool
	// Clock returns the wall time. Only tests and the demo replace time.Now.
	Clock func() time.Time
	// ConfirmedTime is the operator's word that it is at least so late at the start. The node does not doubt a clock
	// that shows this time; see [ClockDoubt].
	ConfirmedTime time.Time
	// RaftTimeout is how late a heartbeat of the leader may be before a follower starts an
	// election. Raft's other timeouts are derived from it. The default is a second;
	// [RaftTimeoutFor] returns the value for a round trip.
	RaftTimeout time.Duration
	// Every SnapshotInterval the node takes a snapshot if SnapshotThreshold Raft entries
	// have come since the last one. TrailingLogs entries, up to 128 MiB, are kept for followers that lag.
	// Zero means 256, 30 s and Raft's default of 10,240. The threshold is low because an
	// entry holds hundreds of commands under load, and a restart applies everything since
	// the last snapshot again.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	TrailingLogs      uint64
	// DiskTimeout is how long one write or sync in Dir may take before the node
	// disconnects from its peers and ends. The default is 10 s.
	DiskTimeout time.Duration
	// CollectFor is the longest time for which this node, while it leads, lets readings wait for further ones. They do so only
	// while several clients send steadily, and then share the writes to disk. With zero nothing waits.
	CollectFor time.Duration

	// Limits are the rate limits of commands while this node leads. An empty table limits
	// nothing.
	Limits ratelimit.Table
	// WitnessEvery has the least times between two checkpoints for outside witnesses. The default is a second.
	WitnessEvery witness.Intervals
	// DryRun makes New check the directory without changing it, without a lock and without a
	// socket. [Node.DryRun] then takes the place of Run.
	DryRun bool

	// Only tests set these: dial connects to a peer's address, over TCP by default,
	// idleTick is the interval between ticks of an idle cluster, and liarFor is how long a
	// leader that logged a refused entry is not followed.
	dial     func(ctx context.Context, address string) (net.Conn, error)
	idleTick time.Duration
	liarFor  time.Duration
	// Only tests set shortSegments, so that a short journal has sealed segments.
	shortSegments bool
}

// peerNetwork is a PeerListener in memory, through which the tests of other packages connect their nodes.
type peerNetwork interface {
	DialInMemory(ctx context.Context, address string) (net.Conn, error)
}

// A Join admits a node that genesis does not name.
type Join struct {
	// Cluster and Newcomer come from the committee's decision, which contains the log key, sealed for this node.
	Cluster [16]byte
	fsm.Newcomer
	// Peers are current members that genesis does not name either. The node first
	// contacts these and the members in genesis, and learns the other members from them.
	Peers []genesis.Node

	// Deprecated: set Cluster and Newcomer. Without them, this command supplies both.
	Command fsm.ReplaceNode
}

// Bounds of RaftTimeout.
const (
	minRaftTimeout     = 50 * time.Millisecond
	maxRaftTimeout     = time.Minute
	defaultRaftTimeout = time.Second
)

// maxCollectFor bounds CollectFor. The entry of the next cut takes all waiting readings along.
const maxCollectFor = cutEvery

// RaftTimeoutFor returns the least RaftTimeout that suits a round trip between nodes: the default suits 400 ms. A request
// for votes on a new connection takes three round trips, and must be answered within the silence limit.
func RaftTimeoutFor(roundTrip time.Duration) time.Duration { return roundTrip * 5 / 2 }

const (
	defaultSnapshotThreshold = 256
	defaultSnapshotInterval  = 30 * time.Second
)

// withDefaults fills in defaults and rejects invalid settings.
func (c Config) withDefaults() (Config, error) {
	if c.Dir == "" {
		return c, errors.New("no data directory is given")
	}
	if c.Genesis == nil {
		return c, errors.New("no genesis is given")
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if network, ok := c.PeerListener.(peerNetwork); ok {
		c.dial = network.DialInMemory
	}
	return c.withTuning()
}

// CheckTuning reports a timeout, an interval or a setting of snapshots that [New] would refuse. It needs no other field.
func (c Config) CheckTuning() error {
	_, err := c.withTuning()
	return err
}

// withTuning is the part of withDefaults that needs neither files nor keys.
func (c Config) withTuning() (Config, error) {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.RaftTimeout = cmp.Or(c.RaftTimeout, defaultRaftTimeout)
	if c.RaftTimeout < minRaftTimeout || c.RaftTimeout > maxRaftTimeout {
		return c, fmt.Errorf("raft timeout %s: it must be between %s and %s", c.RaftTimeout, minRaftTimeout, maxRaftTimeout)
	}
	c.idleTick = cmp.Or(c.idleTick, defaultIdleTick)
	c.liarFor = cmp.Or(c.liarFor, defaultLiarFor)
	c.DiskTimeout = cmp.Or(c.DiskTimeout, defaultDiskTimeout)
	if c.DiskTimeout < minDiskTimeout || c.DiskTimeout > maxDiskTimeout {
		return c, fmt.Errorf("disk timeout %s: it must be between %s and %s", c.DiskTimeout, minDiskTimeout, maxDiskTimeout)
	}
	if c.CollectFor < 0 || c.CollectFor > maxCollectFor {
		return c, fmt.Errorf("collect-for %s: it must be between 0s and %s", c.CollectFor, maxCollectFor)
	}
	if c.SnapshotInterval < 0 {
		return c, errors.New("the snapshot interval is negative")
	}
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, defaultSnapshotInterval)
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, defaultSnapshotThreshold)
	if err := raft.ValidateConfig(raftConfig(c, "any", nil)); err != nil {
		return c, fmt.Errorf("the settings of Raft: %w", err)
	}
	return c, nil
}

// identity finds this node by its keys and opens its copy of the log key. It requires
// that all nodes have signed the genesis.
func (c Config) identity() (genesis.Node, ed25519.PrivateKey, error) {
	if len(c.NodeKey) != ed25519.PrivateKeySize || len(c.CosignerKey) != ed25519.PrivateKeySize {
		return genesis.Node{}, nil, errors.New("the node key and the cosigner key must be Ed25519 private keys")
	}
	self, sealed, err := c.findNode()
	if err != nil {
		return genesis.Node{}, nil, err
	}
	if self.CosignerKey != [32]byte(c.CosignerKey[ed25519.SeedSize:]) {
		return genesis.Node{}, nil, fmt.Errorf("genesis names another cosigner key for node %s", self.Name)
	}
	if err := c.Genesis.CheckSigned(); err != nil {
		return genesis.Node{}, nil, err
	}
	if sealed != nil {
		logKey, err := c.Genesis.OpenSealed(*sealed, c.SealingKey)
		return self, logKey, err
	}
	logKey, err := c.Genesis.OpenLogKey(self.Name, c.SealingKey)
	return self, logKey, err
}

// findNode returns the node that genesis names with this node's key, or the joining node.
func (c Config) findNode() (genesis.Node, *genesis.SealedKey, error) {
	key := [32]byte(c.NodeKey[ed25519.SeedSize:])
	if index, ok := c.Genesis.NodeIndex(key); ok {
		return c.Genesis.Nodes[index], nil, nil
	}
	if c.Join == nil {
		return genesis.Node{}, nil, errors.New("this node is not a member of the cluster: neither genesis nor a command of the committee names its key")
	}
	cluster, newcomer := c.Join.admission()
	self, err := newcomer.Node.Open()
	if err != nil {
		return genesis.Node{}, nil, fmt.Errorf("read the command that admits this node: %w", err)
	}
	switch {
	case self.NodeKey != key:
		return genesis.Node{}, nil, fmt.Errorf("the command admits node %s with a key that is not this node's", self.Name)
	case cluster != c.Genesis.Cluster:
		return genesis.Node{}, nil, fmt.Errorf("the command belongs to cluster %x, the genesis to cluster %s", cluster, c.Genesis.ClusterID())
	}
	return self, &newcomer.SealedLogKey, nil
}

// timeScale returns the factor by which periodic checks are slower than usual. Raft's timeout is long for
// slow networks, where nothing is urgent.
func (c Config) timeScale() time.Duration { return max(1, c.RaftTimeout/defaultRaftTimeout) }
