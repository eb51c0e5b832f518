// Package status has the commands that observe a cluster: status, watch, explain, readiness and open.
package status

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show the state of all nodes on one screen",
		Description: `Queries every current node. First comes what needs somebody: since when, who can act and the
next command. Then the screen shows whether the cluster accepts commands (commits) and whether
their outcomes become final (finalises), and the lag, clock, disk and version of each node.
A node that joins the committee is shown with its progress, as the members report it.

--watch repeats this until you press Ctrl-C. --digests also compares the state of the
nodes: after the same log entry all of them must have the same state.

   tallyvault status --key auditor.key --genesis genesis.json
   tallyvault status --watch --key auditor.key --genesis genesis.json
   tallyvault status --digests --api https://a.example:8443 --api https://b.example:8443 \
      --key auditor.key --genesis genesis.json

The exit status is 1 if no node answers or if the states differ.`,
		Flags: append([]cli.Flag{
			shell.ReaderKeyFlag(), shell.JSONFlag(),
			&cli.BoolFlag{Name: "digests", Usage: "compare the states of the nodes"},
			&cli.BoolFlag{Name: "watch", Usage: "repeat until interrupted"},
			&cli.DurationFlag{Name: "every", Value: 2 * time.Second, Usage: "interval of --watch"},
		}, shell.ClusterFlags()...),
		Action: status,
	}
}

// nodeStatus is the answer of one node.
type nodeStatus struct {
	URL         string          `json:"url"`
	Node        string          `json:"node,omitempty"`
	Status      *api.Status     `json:"status,omitempty"`
	Conditions  []api.Condition `json:"conditions,omitempty"`   // as this node sees them
	ClockMs     *int64          `json:"clock_ms,omitempty"`     // clock of the node minus that of this machine
	ClockOffMs  int64           `json:"clock_off_ms,omitempty"` // maximum error of ClockMs
	Digest      string          `json:"digest,omitempty"`
	DigestIndex api.Uint64      `json:"digest_index,omitempty"`
	Error       string          `json:"error,omitempty"`

	node      *client.Client
	members   []api.Node      // the committee according to this node
	responded bool            // to the last query
	inbox     client.Inbox    // commands that wait for signatures; empty without a key that reads them
	refused   *client.Refused // the node answered, but refused the key

	unproven string // the name that the server states, if no policy chain proves a member with it
	oldSeats bool   // the server is of a new era that leaves out a known change of the committee
	joining  bool   // a node joins at this address
}

// clusterStatus is the output of status. DigestsEqual is absent if the states could not be
// compared after the same log entry.
type clusterStatus struct {
	committeeStatus
	Nodes        []*nodeStatus `json:"nodes"`
	ToSign       int           `json:"to_sign"` // commands that wait for the signature of the key's owner
	DigestsEqual *bool         `json:"digests_equal,omitempty"`

	approvals []approval
}

func status(c *cli.Context) error {
	if c.Duration("every") < 100*time.Millisecond {
		return shell.Usage("--every %s is too often: the minimum is 100ms", c.Duration("every"))
	}
	poller, err := newPoller(c)
	if err != nil {
		return err
	}
	if c.Bool("watch") {
		return poller.repeat(poller.draw)
	}
	out := poller.poll(c.Context)
	if r := refusalOf(poller.nodes); r != nil && out.Answering == 0 && !c.Bool("json") {
		return r
	}
	switch err := shell.PrintProse(c, out, out.screen(time.Now(), shell.OutputWidth(c))); {
	case err != nil:
		return err
	case out.DigestsEqual != nil && !*out.DigestsEqual:
		return errors.New("the states of the nodes differ after the same log entry: one of them must be rebuilt from its peers")
	case out.Answering == 0 || c.Bool("digests") && out.DigestsEqual == nil:
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// statusPoller queries the nodes of a cluster, once or repeatedly.
type statusPoller struct {
	c     *cli.Context
	key   *keyfile.Signer
	nodes []*nodeStatus
	// committee follows the committee. It is nil if --api names the nodes.
	committee *client.Client
}

// nodeTimeout bounds how long a node that is down delays the output.
const nodeTimeout = 5 * time.Second

func (p *statusPoller) poll(ctx context.Context) clusterStatus {
	ctx, cancel := shell.TimeLimit(ctx, p.c)
	defer cancel()
	within := min(p.c.Duration("timeout"), nodeTimeout)
	if p.committee != nil {
		p.askMembers(ctx, within)
	} else {
		p.round(ctx, within, p.nodes)
	}
	countOnce(p.nodes)
	if p.key != nil {
		each(p.nodes, func(n *nodeStatus) {
			if n.inbox = (client.Inbox{}); n.Status != nil {
				n.inbox, _ = n.node.Inbox(ctx) // most keys may not read it
			}
		})
	}
	out := clusterStatus{Nodes: p.nodes, committeeStatus: committeeOf(p.nodes), approvals: approvalsIn(p.nodes)}
	out.ToSign = len(out.own())
	if p.c.Bool("digests") {
		out.DigestsEqual = compareDigests(ctx, p.nodes)
	}
	return out
}

// repeat polls at the interval of --every until it is interrupted, which is no error.
func (p *statusPoller) repeat(show func(out clusterStatus, first bool) error) error {
	ctx := p.c.Context
	first := true
	for range wait.Ticks(ctx, p.c.Duration("every")) {
		p.awaitToken(ctx)
		out := p.poll(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err := show(out, first); err != nil {
			return err
		}
		first = false
	}
	return nil
}

// signerPause is the time after which a signer that has failed is asked again.
const signerPause = time.Minute

// awaitToken renews the access token before a poll. Otherwise a slow touch or a locked agent would look like silent nodes.
func (p *statusPoller) awaitToken(ctx context.Context) {
	for ctx.Err() == nil {
		_, err := p.nodes[0].node.Token()
		if err == nil || ctx.Err() != nil {
			return
		}
		shell.PrintMessage(p.c, "Nothing is watched now: %v. Next attempt in %s.\n", err, signerPause)
		_ = wait.Sleep(ctx, signerPause) // the loop ends with ctx
	}
}

func (p *statusPoller) round(ctx context.Context, within time.Duration, nodes []*nodeStatus) {
	each(nodes, func(n *nodeStatus) {
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		n.query(ctx)
	})
}

// query requests the status of one node. The list of members comes first: it is public and
// opens the connection, so that the second request measures the network delay only.
func (n *nodeStatus) query(ctx context.Context) {
	n.Status, n.ClockMs, n.Error, n.Conditions, n.refused = nil, nil, "", nil, nil
	n.unproven = ""
	var committee api.Nodes
	proven, err := n.node.GetFrom(ctx, string(api.GetNodes), nil, &committee)
	n.responded = proven != ""
	n.oldSeats = errors.Is(err, client.ErrOldSeats)
	if unknown, ok := errors.AsType[*api.UnknownNodeError](err); ok && !n.oldSeats {
		n.unproven = unknown.Node
		n.Error = unprovenError(unknown.Node)
		return
	}
	if err != nil {
		n.Error = words.Reason(err)
		return
	}
	n.members = committee.Nodes
	for _, m := range committee.Nodes {
		if m.This {
			n.Node = m.Node
		}
	}
	if !strings.Contains(proven, "://") { // with a genesis it is a name, which the node has proven by its key
		n.Node = proven
	}
	before := time.Now()
	s, err := n.node.Status(ctx)
	if err != nil {
		n.refused, _ = errors.AsType[*client.Refused](err)
		n.Error = words.Reason(err)
		return
	}
	s.Node = cmp.Or(n.Node, s.Node)
	n.Status = &s
	conditions, err := n.node.Conditions(ctx)
	if err != nil {
		n.Error = words.Reason(err)
		return
	}
	n.Conditions = reported(conditions.Conditions)
	if s.Clock != 0 { // nodes of older versions do not report it
		took := time.Since(before)
		offset := s.Clock - before.Add(took/2).UnixMilli()
		n.ClockMs, n.ClockOffMs = &offset, (took/2).Milliseconds()+1
	}
}

// newPoller returns a poller with a client for every node.
func newPoller(c *cli.Context) (*statusPoller, error) {
	key, err := shell.OptionalKey(c)
	if err != nil {
		return nil, err
	}
	urls := c.StringSlice("api")
	names := map[string]string{}
	if c.IsSet("genesis") {
		g, err := shell.ReadGenesis(c)
		if err != nil {
			return nil, err
		}
		if len(urls) == 0 {
			urls = words.Each(g.Nodes, func(n genesis.Node) string { return n.APIAddress })
		}
		for _, n := range g.Nodes {
			names[n.APIAddress] = n.Name
		}
	}
	var nodes []*nodeStatus
	for _, u := range urls {
		node, err := shell.DialWith(c, client.Config{URLs: []string{u}, NoRetry: true}, key)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, &nodeStatus{URL: u, Node: names[u], node: node})
	}
	if len(nodes) == 0 {
		return nil, shell.NoNodeError()
	}
	p := &statusPoller{c: c, key: key, nodes: nodes}
	if !c.IsSet("api") {
		tell := printNoMember(c)
		onNoMember := func(reason error) { tell(p.whyNoMember(reason)) }
		p.committee, err = shell.DialWith(c, client.Config{OnNoMember: onNoMember}, nil)
	}
	return p, err
}

// answering returns the nodes that have answered.
func answering(nodes []*nodeStatus) []*nodeStatus {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *nodeStatus) bool { return n.Status == nil })
}

// each calls f for all nodes in parallel.
func each(nodes []*nodeStatus, f func(*nodeStatus)) {
	var running sync.WaitGroup
	for _, n := range nodes {
		running.Go(func() { f(n) })
	}
	running.Wait()
}

// digestRounds bounds the attempts to read the digests of all nodes after the same entry.
const digestRounds = 20

// compareDigests reads the state digests of the nodes that answer, until all are of the same
// log entry. It returns nil if they cannot be compared.
func compareDigests(ctx context.Context, nodes []*nodeStatus) *bool {
	up := answering(nodes)
	if len(up) < 2 {
		return nil
	}
	var at api.Uint64
	for range digestRounds {
		each(up, func(n *nodeStatus) { n.fetchDigest(ctx, at) })
		equal, same := true, true
		for _, n := range up {
			at = max(at, n.DigestIndex)
			same = same && n.DigestIndex == up[0].DigestIndex && n.Digest != ""
			equal = equal && n.Digest == up[0].Digest
		}
		if same {
			return &equal
		}
		if ctx.Err() != nil {
			return nil
		}
	}
	return nil
}

func (n *nodeStatus) fetchDigest(ctx context.Context, at api.Uint64) {
	if n.DigestIndex > 0 && n.DigestIndex == at {
		return // the other nodes have yet to reach this entry
	}
	d, err := client.Read(ctx, n.node, api.GetDigest, url.Values{"min_index": {strconv.FormatUint(uint64(at), 10)}})
	if err != nil {
		n.Error, n.Digest, n.DigestIndex = words.Reason(err), "", 0
		return
	}
	n.Error, n.Digest, n.DigestIndex = "", d.Digest, d.Index
}

func eraNumber(era string) string {
	number, _, _ := strings.Cut(era, "-")
	return number
}
