package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/transport/conditions"
	"github.com/tallyvault/tallyvault/transport/explorer"
	"github.com/tallyvault/tallyvault/transport/inbox"
	"github.com/tallyvault/tallyvault/transport/internal/missed"
	"github.com/tallyvault/tallyvault/transport/internal/pacing"
	"github.com/tallyvault/tallyvault/transport/internal/packing"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Time limits of a connection. Those of bodies and answers move with their bytes (package pacing).
const (
	// readHeaderTimeout lets the longest header, or a handshake, arrive at the least rate.
	readHeaderTimeout = 10 * time.Second
	// bodyFactor times the limit for a header is the patience of a request's body.
	bodyFactor = 4
	// workTimeout is the time until an answer begins: the longest wait that a caller can request, and the work.
	workTimeout = maxWait + 30*time.Second
	// answerPatience is long because a slow reader makes room in bursts, as its buffers empty.
	answerPatience  = time.Minute
	idleTimeout     = 90 * time.Second
	shutdownTimeout = 3 * time.Second
	maxStreams      = 128 // concurrent requests on one HTTP/2 connection
)

// Config configures a [Server].
type Config struct {
	Node    *cluster.Node
	Genesis *genesis.Signed
	// NodeKey signs the pin of the API's TLS key.
	NodeKey ed25519.PrivateKey
	// Dir is the node's data directory, which also holds a self-signed certificate and the inbox.
	Dir string
	// TLSCert and TLSKey are PEM files of the operator's certificate. The server reloads
	// them when they change. Set both or neither; without them the node makes a
	// self-signed certificate.
	TLSCert, TLSKey string
	// Witness cosigns checkpoints of other logs. It may be nil.
	Witness *witness.Server
	Limits  Limits
	// RateLimits has the limit for the reads of each signer. An empty table limits nothing.
	RateLimits ratelimit.Table
	Version    string
	Logger     *slog.Logger
	// Registry receives the server's metrics; nil disables them.
	Registry *prometheus.Registry
	// ReadHeaderTimeout limits the time for a handshake, and for a request's header. Its body
	// may stand still for four times as long. Default 10 s.
	ReadHeaderTimeout time.Duration
	// DryRun makes New check the certificate and the inbox without changing a file. Such a server cannot run.
	DryRun bool

	// Deprecated: the genesis decides whether records are public. If they are not, [New] refuses this setting.
	PublicReads bool
}

// Server is the HTTP API of one node.
type Server struct {
	config      Config
	cluster     string // hex
	identity    *identity
	proofs      *proofs
	sessions    *sessions
	budgets     *budgets
	reads       *ratelimit.Limiter
	metrics     *metrics
	api         huma.API
	audiences   map[string]rights.Audience // by operation; one without an entry needs a key that reads everything
	mux         *http.ServeMux
	document    func() (document, error)      // generated once, on the first request
	page        func() (referencePage, error) // likewise
	pages       func() *explorer.Pages        // likewise
	streams     *quota                        // open streams of events
	exports     *quota                        // exports being written
	bodies      *quota                        // bytes of request bodies in memory
	answers     *quota                        // bytes of long answers that may take their time
	patience    time.Duration                 // of an answer
	packer      *packing.Packer
	conditions  *conditions.Watcher
	missed      missed.Views
	inbox       *inbox.Inbox // commands that wait for signatures
	violations  *violations
	activity    activityFile
	times       eventTimes
	turns       chan struct{} // one slot for each stream that is reading leaves
	rowCost     float64       // cost of examining a row, in signature checks
	signedBytes int           // signed commands on one page of readings
	started     time.Time
	stop        chan struct{} // closed when Run must end, so that long polls end early
}

// New checks the configuration and creates or loads the certificate. The server starts to
// listen in Run.
func New(c Config) (*Server, error) {
	if c.Node == nil || c.Genesis == nil {
		return nil, errors.New("the API server needs a node and its genesis")
	}
	c, err := c.normal()
	if err != nil {
		return nil, err
	}
	self := c.Node.Self()
	if self.NodeKey != [32]byte(c.NodeKey[ed25519.SeedSize:]) {
		return nil, errors.New("the API server's node key is not the key of this node")
	}
	identity, err := newIdentity(identityConfig{
		certFile: c.TLSCert, keyFile: c.TLSKey, dir: c.Dir, hosts: hostsOf(self),
		cluster: c.Genesis.Cluster, node: self.Name, nodeKey: c.NodeKey, log: c.Logger, storage: c.Node.Storage(),
		disk: dryrun.Disk{Dry: c.DryRun},
	}, time.Now())
	if err != nil {
		return nil, err
	}
	srv := newServer(c)
	srv.identity, srv.violations = identity, newViolations(c.Node.Clock())
	srv.restoreActivity()
	if err := srv.openInbox(); err != nil {
		return nil, fmt.Errorf("open the inbox of commands that wait for signatures: %w", err)
	}
	return srv, nil
}

func (srv *Server) openInbox() (err error) {
	c := srv.config
	dir := filepath.Join(c.Dir, inbox.DirName)
	if c.DryRun {
		return inbox.Inspect(dir, c.Logger)
	}
	srv.inbox, err = inbox.OpenReporting(dir, c.Logger, c.Node.Storage())
	return err
}

// normal fills in defaults and rejects invalid values.
func (c Config) normal() (Config, error) {
	if len(c.NodeKey) != ed25519.PrivateKeySize {
		return c, errors.New("the node key must be an Ed25519 private key")
	}
	if c.PublicReads && !c.Genesis.PublicRecords {
		return c, errRecordsNotPublic
	}
	if err := c.Limits.Check(); err != nil {
		return c, err
	}
	c.Limits = c.Limits.withDefaults()
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	c.ReadHeaderTimeout = cmp.Or(c.ReadHeaderTimeout, readHeaderTimeout)
	return c, nil
}

// newServer builds the routes. The OpenAPI document needs only these, so it can be
// generated without a node.
func newServer(c Config) *Server {
	proofs := newProofs()
	srv := &Server{
		config:      c,
		proofs:      proofs,
		sessions:    newSessions(),
		budgets:     newBudgets(c.Limits, proofs),
		reads:       ratelimit.New(c.RateLimits),
		metrics:     newMetrics(c.Registry),
		audiences:   map[string]rights.Audience{},
		mux:         http.NewServeMux(),
		streams:     newQuota("streams of events", c.Limits.Streams, c.Limits.StreamsPerAddress, 1, proofs),
		exports:     newQuota("exports", maxExports, maxExportsPerAddress, 1, proofs),
		bodies:      newQuota("bytes of request bodies", maxBodyMemory, maxBodyMemoryPerAddress, smallBodyMemory, proofs),
		answers:     newQuota("bytes of answers", maxAnswerMemory, maxAnswerMemoryPerAddress, 0, proofs),
		patience:    answerPatience,
		packer:      packing.New(runtime.GOMAXPROCS(0)),
		times:       defaultEventTimes,
		turns:       make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		rowCost:     defaultRowCost,
		signedBytes: defaultSignedBytes,
		started:     time.Now(),
		stop:        make(chan struct{}),
	}
	if c.Genesis != nil {
		srv.cluster = c.Genesis.ClusterID()
	}
	srv.conditions = conditions.NewWatcher(srv.sight)
	if c.Node != nil { // the OpenAPI document needs none
		c.Registry.MustRegister(srv.conditions)
	}
	srv.document = sync.OnceValues(srv.makeDocument)
	srv.page = sync.OnceValues(srv.renderReference)
	srv.pages = sync.OnceValue(srv.newPages)
	srv.routes()
	srv.registerCalls()
	return srv
}

// hostsOf lists the host names and addresses at which clients reach a node's API.
func hostsOf(self genesis.Node) []string {
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	u, err := url.Parse(self.APIAddress)
	if err != nil || u.Hostname() == "" || slices.Contains(hosts, u.Hostname()) {
		return hosts
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsUnspecified() {
		return hosts
	}
	return append(hosts, u.Hostname())
}

// Run serves the API on the listener until ctx ends. It closes the listener.
func (srv *Server) Run(ctx context.Context, listener net.Listener) error {
	if srv.config.DryRun {
		return errors.Join(errors.New("a server that was opened for a dry run cannot serve"), listener.Close())
	}
	server := &http.Server{
		Handler:           srv,
		TLSConfig:         srv.identity.tlsConfig(),
		ReadHeaderTimeout: srv.config.ReadHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnContext:       withConn,
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxStreams},
		ErrorLog:          slog.NewLogLogger(srv.config.Logger.Handler(), slog.LevelDebug),
	}
	srv.pacing().Configure(server)
	watching, stopWatching := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	helpers.Go(func() { srv.identity.watch(watching, srv.config.Node.Time) })
	helpers.Go(func() { srv.conditions.Run(watching) })
	if srv.config.Node != nil {
		helpers.Go(func() { srv.missed.Run(watching, srv.config.Node) })
		helpers.Go(func() { srv.keepActivity(watching) })
	}
	helpers.Go(func() { prepareProgramSum(watching) })
	served := make(chan error, 1)
	helpers.Go(func() {
		served <- server.ServeTLS(srv.limitConnections(listener), "", "")
	})
	var err error
	select {
	case err = <-served:
	case <-ctx.Done():
		close(srv.stop)
		err = shutDown(server)
	}
	stopWatching()
	helpers.Wait()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func (srv *Server) pacing() pacing.Limits {
	return pacing.Limits{Upload: bodyFactor * srv.config.ReadHeaderTimeout, Work: workTimeout, Answer: srv.patience}
}

// ReloadCertificate reads the certificate again at once. After an error the old one stays in
// use. Without this call, a running server finds a new certificate within seconds.
func (srv *Server) ReloadCertificate() error {
	return srv.identity.reload(srv.config.Node.Time())
}

// shutDown waits up to shutdownTimeout for running requests, then closes their
// connections.
func shutDown(server *http.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if err := server.Shutdown(ctx); err != nil {
		return server.Close()
	}
	return nil
}
