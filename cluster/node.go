package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cluster/internal/scrub"
	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A Node is one member of a committee. The package documentation describes its work.
type Node struct {
	config  Config
	dir     dataDir
	self    genesis.Node
	members *memberList
	fresh   bool // no node had used the directory

	disk      *diskWatch
	storage   *storagefault.Set
	raftStore *logstore.Store // nil in a dry run while another process runs the node
	journal   *journal.Journal
	replica   *replica
	port      *peer.Port
	calls     *peerClient
	consensus *consensus
	guard     *raftguard.Guard

	alarms          localAlarms
	refusals        lineLimit
	finality        *finality
	refusedEntries  *refusedEntries
	uselessCommands *rate.Limiter // that leaders may log
	clocks          *committeeClock
	monitor         *peerMonitor
	pending         *pendingCommands
	forwards        forwardedCommands
	callers         statusCallers
	keyUses         keyuse.Tracker
	followerRefused signal   // fires when a follower refuses a snapshot of this node
	shares          sync.Map // a *memberShare for each member
	verifier        verifier
	limiter         *ratelimit.Limiter
	nodeMetrics     *metrics.Node
	marketMetrics   *metrics.Market
	treasuryMetrics *metrics.Treasury
	auditor         *auditor
	scrubber        *scrub.Scrubber // nil in a dry run
	epochTotals     *epochTotals
	statements      *statementKeeper
	economy         *economy

	raft            atomic.Pointer[raft.Raft]  // nil before Run
	leadership      atomic.Pointer[leadership] // nil unless this node leads
	lastCut         atomic.Pointer[appliedCut]
	backupAt        atomic.Int64 // time of the last backup, unix ms; 0 if unknown
	lastTick        atomic.Int64 // time when the last tick was applied, unix ns
	committeeTime   atomic.Pointer[tickTime]
	doubtedTick     *tickTime // see noteTick; belongs to Raft's goroutine
	space           atomic.Pointer[diskspace.Space]
	snapshotBacklog storagewatch.Backlog
	wasReady        atomic.Bool // at the last check
	draining        atomic.Bool
	waitingFor      atomic.Pointer[string] // the condition for taking part, nil once it is met
	witnessing      *witness.Collector
	contradicted    atomic.Pointer[contradiction]
	raftHeld        *raftHold     // until the data directory is confirmed
	replayWanted    chan struct{} // starts replayEarly
	replayDone      chan struct{} // closed after it
	raftStopped     chan struct{} // closed once Raft has stopped
	failed          chan error    // holds the first fatal error
}

// New validates the configuration and opens the data directory. It starts nothing and
// does not wait for peers. Run must follow, or Close.
func New(c Config) (*Node, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	self, logKey, err := c.identity()
	if err != nil {
		return nil, err
	}
	n := newNode(c, self)
	if err := n.open(logKey); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func newNode(c Config, self genesis.Node) *Node {
	return &Node{
		config: c, dir: dataDir(c.Dir), self: self, disk: newDiskWatch(c.Dir, c.DiskTimeout),
		storage: storagefault.New(c.Logger), pending: newPendingCommands(), verifier: newVerifier(), limiter: ratelimit.New(c.Limits),
		uselessCommands: rate.NewLimiter(uselessPerSecond, uselessBurst),
		replayWanted:    make(chan struct{}, 1), replayDone: make(chan struct{}),
		raftStopped: make(chan struct{}), failed: make(chan error, 1),
	}
}

// open opens the directory and then the peer port.
func (n *Node) open(logKey ed25519.PrivateKey) error {
	if err := n.openDirectory(logKey); err != nil {
		return err
	}
	if err := n.openPort(); err != nil {
		return err
	}
	if n.config.DryRun {
		return nil
	}
	if err := n.config.Registry.Register(nodeCollector{n}); err != nil {
		return err
	}
	return format.StampDir(n.config.Dir, durable.Private)
}

// openDirectory opens all files of the node. Checks that can fail without changing anything
// come first. The doctor runs it too, so no step may write or lock in a dry run.
func (n *Node) openDirectory(logKey ed25519.PrivateKey) (err error) {
	g := n.config.Genesis
	if err := CheckVersions(n.config.Dir); err != nil {
		return err
	}
	if err := n.dir.checkBegun(g, n.config.Join != nil); err != nil {
		return err
	}
	self := owner{Cluster: g.ClusterID(), Era: g.Era(), Node: n.self.Name}
	if n.fresh, err = n.dir.checkOwner(self); err != nil {
		return err
	}
	if err := n.dir.checkNotRemoved(n.self.Name); err != nil {
		return err
	}
	if err := n.openMembers(); err != nil {
		return err
	}
	if n.fresh && n.config.DryRun {
		return nil // there is nothing more to read
	}
	if n.fresh {
		if err := n.dir.write(self, g.Origin()); err != nil {
			return err
		}
	}
	if err := n.openStores(); err != nil {
		return err
	}
	if err := n.openFollowers(); err != nil {
		return err
	}
	if err := n.openFinality(logKey); err != nil {
		return err
	}
	if err := n.openWitnessing(); err != nil {
		return err
	}
	if err := n.restoreStart(); err != nil {
		return err
	}
	n.guard = n.newGuard()
	n.consensus, err = n.newConsensus()
	return err
}

// openMembers reads the member list, and creates the parts that follow from it.
func (n *Node) openMembers() (err error) {
	if n.members, err = openMemberList(n.dir.members(), n.self, n.config.Genesis, n.config.Join); err != nil {
		return err
	}
	n.members.disk = dryrun.Disk{Dry: n.config.DryRun}
	if err := n.restoreMembers(); err != nil {
		return err
	}
	n.useMovedPeers()
	n.raftHeld = newRaftHold(n.members.faulty())
	n.monitor = newPeerMonitor(n.config.RaftTimeout, func() int { return max(1, n.members.faulty()) }, n.members.isActive)
	n.nodeMetrics, err = metrics.NewNode(n.config.Registry, peer.RefusalReasons(), n.members.peers())
	return err
}

// openStores opens Raft's log and the journal, and creates the state.
func (n *Node) openStores() (err error) {
	if err := n.openLastBackup(); err != nil {
		return err
	}
	host := replicaHost(n)
	if n.config.DryRun {
		host = dryHost{n}
	}
	n.raftStore, err = n.openLog()
	running := n.config.DryRun && errors.Is(err, logstore.ErrLocked)
	if err != nil && !running {
		return err
	}
	if n.journal, err = n.openJournal(n.config.DryRun); err != nil {
		return err
	}
	if n.journal.Recovered() && !running {
		n.config.Logger.Info("removing the end of the journal that a crash left, to write it again from Raft's log", "first", n.journal.Size())
	}
	n.replica, err = newReplica(n.config.Genesis, n.journal, n.disk, n.verifier, host)
	n.epochTotals = &epochTotals{leafFollower: leafFollower{replica: n.replica, share: leafShare}, log: n.config.Logger}
	return err
}

// openFollowers creates the parts that follow the state or the journal.
func (n *Node) openFollowers() (err error) {
	if n.marketMetrics, err = metrics.NewMarket(n.config.Registry, n.config.NameProviders); err != nil {
		return err
	}
	if n.treasuryMetrics, err = metrics.NewTreasury(n.config.Registry); err != nil {
		return err
	}
	n.marketMetrics.Begin(n.View().Oracle())
	n.auditor = &auditor{
		leafFollower: leafFollower{replica: n.replica, share: leafShare}, path: n.dir.audited(), every: auditEvery * n.config.timeScale(),
		onCompared: n.booksAudited, log: n.config.Logger, storage: n.storage,
	}
	if err := n.openStatements(); err != nil {
		return err
	}
	n.economy = &economy{node: n}
	if !n.config.DryRun {
		n.scrubber = n.newScrubber()
	}
	return nil
}

// useMovedPeers applies Config.MovedPeers. A name that this node does not know yet may belong to
// a member that replaced another one in the meantime, so it is no error.
func (n *Node) useMovedPeers() {
	n.members.moved = n.config.MovedPeers
	for name, address := range n.config.MovedPeers {
		if !slices.ContainsFunc(n.members.portMembers(), func(m peer.Member) bool { return m.Name == name }) {
			n.config.Logger.Warn("an address is given for a node that is not a known member", "node", name, "address", address)
		}
	}
}

func (n *Node) openFinality(logKey ed25519.PrivateKey) error {
	g := n.config.Genesis
	signer, err := cosign.OpenSigner(n.dir.signed(), g.Origin(), g.CosignerName(n.self), n.config.CosignerKey)
	if err != nil {
		return err
	}
	published, err := n.openPublication()
	if err != nil {
		return err
	}
	evidence, err := cosign.OpenArchive(n.dir.evidence())
	if err != nil {
		return err
	}
	signatures, err := openNewestSignatures(n.dir.signatures())
	if err != nil {
		return err
	}
	signatures.recordAll(cosign.ValidCosignatures(n.members.policyAt, published.Newest().Note)) // the file may be older
	if n.refusedEntries, err = openRefusedEntries(n.dir.refusedEntries()); err != nil {
		return err
	}
	if evidence.Len() > 0 {
		// Evidence from before the restart: an operator must look at it and move it away.
		n.alarms.raise(AlarmEvidence)
	}
	n.finality = &finality{
		origin: g.Origin(), members: n.members, logKey: logKey, signer: signer, published: published, signatures: signatures,
		replica: n.replica, clock: n.config.Clock, evidence: evidence, alarms: &n.alarms, storage: n.storage,
		maySignWithGap: n.maySignWithGap, fail: n.fail, log: n.config.Logger,
	}
	return n.checkStoredProofs()
}

func (n *Node) openPort() error {
	listener := n.config.PeerListener
	if n.config.DryRun {
		listener = noListener{}
	}
	if listener == nil {
		var err error
		if listener, err = net.Listen("tcp", cmp.Or(n.config.PeerAddress, n.self.PeerAddress)); err != nil {
			return fmt.Errorf("listen for peers: %w", err)
		}
	}
	port, err := peer.New(peer.Config{
		Cluster: n.config.Genesis.Cluster, Self: n.self.Name, Key: n.config.NodeKey, Members: n.members.portMembers(),
		Listener: listener, Dial: n.config.dial, OnRefused: n.nodeMetrics.PeerRefused, OnMessageRefused: n.refusedMessage, Logger: n.config.Logger,
	})
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	n.port = port
	n.members.attachPort(port)
	n.calls = newPeerClient(n.port)
	n.clocks = &committeeClock{
		self: n.self.Name, rules: fsm.NewestRules().Number, key: n.config.NodeKey, calls: n.calls, clock: n.config.Clock, alive: n.monitor.alive,
	}
	return nil
}

// Close releases a node that was never run: it closes the peer port, the journal and Raft's log. Run does so itself.
func (n *Node) Close() error {
	var errs []error
	if n.port != nil {
		n.port.Close()
	}
	if n.statements != nil {
		errs = append(errs, n.statements.index.Close())
	}
	if n.journal != nil {
		errs = append(errs, n.journal.Close())
	}
	if n.raftStore != nil {
		errs = append(errs, n.raftStore.Close())
	}
	return errors.Join(errs...)
}

// fail ends the node with the first fatal error.
func (n *Node) fail(err error) { offer(n.failed, err) }

// Name returns this node's name in the committee.
func (n *Node) Name() string { return n.self.Name }

// Genesis returns the signed genesis of the cluster.
func (n *Node) Genesis() *genesis.Signed { return n.config.Genesis }

// Self returns this node's entry in genesis, or in the command that admitted it.
func (n *Node) Self() genesis.Node { return n.self }

// leader returns the name of the current leader as far as this node knows it, or "".
func (n *Node) leader() string {
	r := n.raft.Load()
	if r == nil {
		return ""
	}
	_, id := r.LeaderWithID()
	return string(id)
}

// activeLeadership returns the leadership term that accepts commands on this node, or
// nil.
func (n *Node) activeLeadership() *leadership {
	l := n.leadership.Load()
	if l == nil || !l.accepting.Load() {
		return nil
	}
	return l
}
