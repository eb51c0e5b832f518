package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cmd/internal/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Config selects the node to examine.
type Config struct {
	Dir     string
	Genesis *genesis.Signed // optional; for a node that was never started
	// User runs the node. Reads are files outside Dir that it must be able to read.
	User  access.User
	Reads []string
	Ask   func(prompt string) (string, error)
	// PeerListen and APIListen are the addresses at which the node listens, if they differ from
	// those in the genesis.
	PeerListen, APIListen string
	// OpsListen is the address of the operator's listener, or "" if it is not known.
	OpsListen string
	// MovedPeers contains new peer addresses of other nodes by name; see cluster.Config.
	MovedPeers map[string]string
	Version    string
	// Status requests the status of a node. It is nil without a key that may read it.
	Status func(ctx context.Context, g *genesis.Signed, url string) (api.Status, error)
}

// Examine runs all checks. It skips those that need something an earlier check found missing.
func Examine(ctx context.Context, c Config) *Report {
	r := &Report{Findings: []Finding{}}
	if _, err := os.Stat(c.Dir); errors.Is(err, fs.ErrPermission) {
		r.bad(Fail, "directory", "run the doctor with sudo, or as the user that runs the node", "%v", err)
		return r
	} else if err != nil {
		r.bad(Fail, "directory", "use --dir to name the directory that \"tallyvault node init\" created; if its disk is lost, replace the node (runbooks/replace-node.md)", "%v", err)
		return r
	}
	if !r.release(nodedir.CheckRelease(c.Dir)) || !r.files(c) {
		return r
	}
	r.permissions(c.Dir)
	r.disk(c.Dir)
	dir, err := nodedir.Open(c.Dir, c.Ask)
	if !r.release(err) { // the version of an encrypted key is known only now
		return r
	}
	if err != nil {
		r.bad(Fail, "keys", "fix this first, then run the doctor again: the other checks need the keys", "%v", err)
		return r
	}
	r.Node = dir.Statement.Name
	r.ok("keys", "the three keys match node.json of %s, and its signatures are valid", r.Node)
	g := r.genesis(c, dir)
	if g == nil {
		return r
	}
	e := &examination{Report: r, config: c, dir: dir, genesis: g, cluster: g.Cluster, self: dir.Statement}
	if self, named := g.NodeNamed(r.Node); named {
		e.self = self
	}
	e.own(ctx)
	e.directory()
	r.CanStart = !e.Running && r.Worst() != Fail
	e.others(ctx)
	e.heard(ctx)
	return r
}

// release reports false if an error is about data of another release. No other check may run then:
// they would call the data damaged, and the test of the disk writes into the directory.
func (r *Report) release(err error) bool {
	if nodedir.OtherRelease(err) {
		r.bad(Fail, "release", "delete and repair nothing; the release that wrote the directory can still run it", "%v", err)
	}
	return !nodedir.OtherRelease(err)
}

// genesis returns the genesis of the node, or nil if there is no valid one.
func (r *Report) genesis(c Config, dir *nodedir.Dir) *genesis.Signed {
	if err := dir.AdoptJoin(""); err != nil { // the genesis does not name a node that joined later
		r.bad(Fail, "genesis", "copy the signed command that admitted this node to join.json", "%v", err)
		return nil
	}
	g, err := dir.Genesis()
	if err == nil && g == nil {
		g = c.Genesis
	}
	switch {
	case err != nil:
		r.bad(Fail, "genesis", "copy the file from another node; all nodes have the same one", "%v", err)
		return nil
	case g == nil:
		r.bad(Warn, "genesis", "add --genesis FILE to run the other checks", "the node was never started, and no genesis is given")
		return nil
	}
	if err := g.CheckSigned(); err != nil {
		r.bad(Fail, "genesis", "let every node sign it (runbooks/genesis.md)", "%v", err)
		return nil
	}
	if c.Genesis != nil && c.Genesis.Hash != g.Hash {
		r.bad(Fail, "genesis", "compare both short hashes with another operator's", "the genesis in the directory differs from the given file: %x, %x", g.Hash[:8], c.Genesis.Hash[:8])
		return g
	}
	r.ok("genesis", "cluster %q, %s, signed by all its nodes", g.Name, g.ClusterID())
	return g
}

// examination is the shared state of the checks.
type examination struct {
	*Report
	config  Config
	dir     *nodedir.Dir
	genesis *genesis.Signed
	cluster [16]byte
	self    genesis.Node
	members []api.Node
	started time.Time // start of the running node, if a key may read it
}

// directory checks the small files in the node's directory. A running node checks their
// contents itself.
func (e *examination) directory() {
	started, errs := cluster.CheckDataDir(e.dir.Path, e.genesis, e.self.Name, e.dir.Cosigner.Ed25519())
	if !started {
		e.ok("directory", "the node was never started")
		return
	}
	for _, err := range errs {
		e.bad(Fail, "directory", "delete nothing; see runbooks/node-down.md", "%v", err)
	}
	if len(errs) == 0 {
		e.ok("directory", "cluster.json, signed.json, members.json, the Raft log and the journal exist, and the small files are valid (tallyvault audit checks every leaf)")
	}
}

// own checks the node's own ports.
func (e *examination) own(ctx context.Context) {
	seen, err := visit(ctx, e.self.APIAddress)
	if err == nil && seen.this().Node == e.self.Name {
		e.Running = true
		e.members = seen.nodes.Nodes
		e.ok("api port", "%s answers as %s", e.self.APIAddress, seen.this().Node)
		e.certificate(e.self.Name, seen)
		e.status(ctx, api.Node{Node: e.self.Name, APIAddress: e.self.APIAddress})
	} else if cluster.InUse(e.dir.Path) {
		e.Running = true
		e.bad(Fail, "api port", movedAdvice(e.self.Name)+"; clients can use --api",
			"the node is running, but does not answer at %s, where the genesis places it", e.self.APIAddress)
	} else {
		e.free("api port", cmp.Or(e.config.APIListen, nodedir.ListenAddress(e.self.APIAddress)))
	}
	if e.Running {
		return // heard checks it
	}
	e.free("peer port", cmp.Or(e.config.PeerListen, nodedir.ListenAddress(e.self.PeerAddress)))
	if e.config.OpsListen != "" {
		e.free("ops port", e.config.OpsListen)
	}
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
		e.bad(Fail, "peer port", "start the node with a --peer-listen that fits, or "+movedAdvice(e.self.Name), "the node runs, but does not answer the others at %s, where they expect it: %s", address, why(err, address))
	}
}

// movedAdvice is the next step for a node that listens at another address than the others
// believe.
func movedAdvice(name string) string {
	return "if this machine has moved, point its host name to it or forward the port; otherwise the other operators add --peer " + name + "=HOST:PORT to tallyvault serve"
}

// free checks whether a node that is down could listen at an address.
func (e *examination) free(check, address string) {
	l, err := net.Listen("tcp", address)
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		do := "stop the program that uses this port, or add the --api-listen, --peer-listen or --ops-addr with which you start the node"
		if _, next := words.Cause(err); errors.Is(err, fs.ErrPermission) {
			do = next
		}
		e.bad(Fail, check, do, "the node does not answer and cannot listen: %v", err)
		return
	}
	e.ok(check, "%s is free for the node, which is down", address)
}

// others checks all other members in parallel and reports them in their order.
func (e *examination) others(ctx context.Context) {
	members := e.members
	if members == nil {
		for _, n := range e.genesis.Nodes {
			members = append(members, api.Node{Node: n.Name, PeerAddress: n.PeerAddress, APIAddress: n.APIAddress, NodeKey: keyText(n.NodeKey), Standing: "active"})
		}
	}
	var reports []*examination
	var asking sync.WaitGroup
	for _, m := range members {
		if m.Node == e.self.Name || m.Standing == "retired" {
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
