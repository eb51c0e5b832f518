package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Config selects the node to examine.
type Config struct {
	Dir string
	// User runs the node. Reads are files outside Dir that it must be able to read.
	User  access.User
	Reads []string
	// TLSKey is the file with the key of the API's certificate.
	TLSKey string
	// Open runs serve's own opening as a dry run, which logs to log.
	Open func(ctx context.Context, log *slog.Logger) Opening
	// MovedPeers contains new peer addresses of other nodes by name; see cluster.Config.
	MovedPeers map[string]string
	Version    string
	// RaftTimeout is the node's setting, with which the round trips to the others are compared.
	RaftTimeout time.Duration
	// OpsAddress is where the node listens for health checks, or "" if that is unknown.
	OpsAddress string
	// Status requests the status of a node. It is nil without a key that may read it.
	Status func(ctx context.Context, g *genesis.Signed, url string) (api.Status, error)
}

// Examine runs all checks. It skips those that need something an earlier check found missing.
func Examine(ctx context.Context, c Config) *Report {
	r := &Report{Findings: []Finding{}}
	if !r.exists(c.Dir) || !r.files(c) {
		return r
	}
	o, logged := open(ctx, c)
	if nodedir.OtherRelease(o.Err) { // other checks would call the data damaged
		r.Findings = nil
		r.bad(Fail, "release", "delete and repair nothing; the release that wrote the directory can still run it", "%v", o.Err)
		return r
	}
	r.permissions(c)
	r.disk(c.Dir)
	if o.Dir != nil {
		r.Node, r.Running = o.Dir.Statement.Name, cluster.InUse(c.Dir)
		r.ok(string(StepKeys), "the three keys match node.json of %s, and its signatures are valid", r.Node)
	}
	if o.Genesis == nil {
		r.failure(o)
		return r
	}
	r.ok(string(StepGenesis), "cluster %q, %s, signed by all its nodes", o.Genesis.Name, o.Genesis.ClusterID())
	r.passphrase(o)
	e := newExamination(r, c, o)
	e.own(ctx, o.Sockets)
	r.CanStart = !r.Running && o.Err == nil && !o.Partial && r.Worst() != Fail
	if o.Err == nil {
		r.directory(o, logged)
	} else {
		r.failure(o)
	}
	e.others(ctx)
	e.heard(ctx)
	return r
}

// exists reports whether there is a directory to examine.
func (r *Report) exists(dir string) bool {
	_, err := os.Stat(dir)
	if errors.Is(err, fs.ErrPermission) {
		r.bad(Fail, "directory", "run the doctor with sudo, or as the user that runs the node", "%v", err)
	} else if err != nil {
		r.bad(Fail, "directory", "use --dir to name the directory that \"tallyvault node init\" created; if its disk is lost, replace the node (runbooks/replace-node.md)", "%v", err)
	}
	return err == nil
}

// examination is the shared state of the checks.
type examination struct {
	*Report
	config    Config
	dir       *nodedir.Dir
	genesis   *genesis.Signed
	cluster   [16]byte
	self      genesis.Node
	members   []api.Node  // nil if they are unknown
	ownStatus *api.Status // of the running node, if a key may read it
}

// newExamination takes the members from the opening, or else from the node's file. The genesis may name only retired ones.
func newExamination(r *Report, c Config, o Opening) *examination {
	e := &examination{Report: r, config: c, dir: o.Dir, genesis: o.Genesis, cluster: o.Genesis.Cluster, self: o.Dir.Statement}
	if self, named := o.Genesis.NodeNamed(r.Node); named {
		e.self = self
	}
	nodes := o.Members
	if nodes == nil {
		nodes, _ = cluster.SavedMembers(c.Dir) // without them, the report says that the peers were not checked
	}
	for _, n := range nodes {
		e.members = append(e.members, api.Node{Node: n.Name, PeerAddress: n.PeerAddress, APIAddress: n.APIAddress, NodeKey: keyText(n.NodeKey)})
	}
	return e
}

// heard checks that a running node listens for the others at the address that they use. This
// machine may be unable to reach its own public address, so a report of another node counts
// more.
func (e *examination) heard(ctx context.Context) {
	if !e.Running {
		return
	}
	address := cmp.Or(e.config.MovedPeers[e.self.Name], e.self.PeerAddress)
	err := peer.Probe(ctx, e.cluster, e.self.Name, e.dir.Node.Ed25519(), peer.Member{Name: e.self.Name, Address: address, Key: e.self.NodeKey})
	reached := slices.ContainsFunc(e.Findings, func(f Finding) bool { return f.State == OK && strings.HasPrefix(f.Check, seenBy) })
	switch {
	case err == nil:
		e.ok("peer port", "the node answers at %s, where the others expect it", address)
	case reached:
		e.ok("peer port", "the others reach the node, although this machine cannot reach it at %s", address)
	default:
		e.bad(Fail, "peer port", silentAdvice(err, "start the node with a --peer-listen that fits; "+movedAdvice(e.self.Name)),
			"the node runs, but does not answer the others at %s, where they expect it: %s", address, why(err, address))
	}
}

// forwardAdvice is the next step for a port that the node has opened, and that nobody reaches.
const forwardAdvice = "behind NAT or a firewall, forward the port to this machine (docs/planning.md#nat)"

// silentAdvice is the next step for a running node that has not answered. After a timeout, its process may hang.
func silentAdvice(err error, otherwise string) string {
	if failed, ok := errors.AsType[net.Error](err); !ok || !failed.Timeout() {
		return otherwise + ". Or, " + forwardAdvice
	}
	return forwardAdvice + ". Otherwise the process may hang or be paused: read its log, and its state in ps (T is paused, D waits for a disk). " +
		"If it works: " + otherwise
}

// movedAdvice is the next step for a node that listens at another address than the others
// believe.
func movedAdvice(name string) string {
	return "if this machine has moved, point its host name to it, or the other operators add --peer " + name + "=HOST:PORT to tallyvault serve"
}

// free checks whether a node that is down could listen at all its addresses together.
func (e *examination) free(sockets []Socket) {
	var listeners []net.Listener
	for _, s := range sockets {
		l, err := net.Listen("tcp", s.Address)
		if err == nil {
			listeners = append(listeners, l)
			e.ok(s.Check, "%s is free for the node, which is down", s.Address)
			continue
		}
		do := "stop the program that uses this port, or add the --api-listen, --peer-listen or --ops-addr with which you start the node"
		if _, next := words.Cause(err); errors.Is(err, fs.ErrPermission) {
			do = next
		}
		e.bad(Fail, s.Check, do, "the node does not answer and cannot listen: %v", err)
	}
	for _, l := range listeners {
		_ = l.Close() // it has accepted nothing
	}
}

// others checks all other members in parallel and reports them in their order.
func (e *examination) others(ctx context.Context) {
	if e.members == nil {
		e.bad(Warn, notChecked, "run the doctor again once the directory opens", "the other nodes, because the directory does not show which are members")
		return
	}
	var reports []*examination
	var asking sync.WaitGroup
	for _, m := range e.members {
		if m.Node == e.self.Name {
			continue
		}
		part := *e
		part.Report = &Report{Running: e.Running}
		reports = append(reports, &part)
		asking.Go(func() { part.other(ctx, m) })
	}
	asking.Wait()
	for _, part := range reports {
		e.Findings = append(e.Findings, part.Findings...)
	}
}

// why returns the cause for which an address cannot be reached, without the address itself.
func why(err error, address string) string {
	text, _ := words.Cause(err)
	return strings.TrimPrefix(text, strings.TrimPrefix(address, "https://")+": ")
}
