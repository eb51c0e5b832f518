package status

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
)

// statusPoller queries the nodes of a cluster, once or repeatedly.
type statusPoller struct {
	c     *cli.Context
	key   *keyfile.Signer
	nodes []*nodeStatus
	// committee follows the committee. It is nil if --api names the nodes.
	committee *client.Client
	timeout   time.Duration
	withInbox bool // the polls read the commands that wait for signatures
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
	if len(urls) == 0 {
		return nil, shell.NoNodeError()
	}
	p := &statusPoller{c: c, key: key, timeout: c.Duration("timeout"), withInbox: key != nil}
	for _, u := range urls {
		if _, err := p.add(u, names[u]); err != nil {
			return nil, err
		}
	}
	if !c.IsSet("api") {
		tell := printNoMember(c)
		onNoMember := func(reason error) { tell(p.whyNoMember(reason)) }
		p.committee, err = shell.DialWith(c, client.Config{OnNoMember: onNoMember}, nil)
	}
	return p, err
}

// add adds a node to the list.
func (p *statusPoller) add(url, name string) (*nodeStatus, error) {
	node, err := shell.DialWith(p.c, shell.OneAttempt(p.c, url), p.key)
	if err != nil {
		return nil, err
	}
	n := &nodeStatus{URL: url, Node: name, node: node}
	p.nodes = append(p.nodes, n)
	return n, nil
}

func (p *statusPoller) poll(ctx context.Context) clusterStatus {
	if p.committee != nil {
		p.askMembers(ctx)
	} else {
		p.round(ctx, p.nodes)
	}
	countOnce(p.nodes)
	return clusterOf(p.nodes, p.withInbox)
}

// repeat polls at an interval until it is interrupted, which is no error.
func (p *statusPoller) repeat(ctx context.Context, every time.Duration, show func(out clusterStatus, first bool) error) error {
	first := true
	for range wait.Ticks(ctx, every) {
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

// round queries some nodes. One that fails after a complete answer in the poll before gets a second query at once: a router
// may have dropped its connection, which the client gives up after a time limit.
func (p *statusPoller) round(ctx context.Context, nodes []*nodeStatus) {
	wereComplete := slices.DeleteFunc(slices.Clone(nodes), func(n *nodeStatus) bool { return !n.complete() })
	p.query(ctx, nodes)
	p.query(ctx, slices.DeleteFunc(wereComplete, (*nodeStatus).complete))
}

func (p *statusPoller) query(ctx context.Context, nodes []*nodeStatus) {
	othersAnswer := slices.ContainsFunc(p.nodes, func(n *nodeStatus) bool { return n.responded && !slices.Contains(nodes, n) })
	p.askEach(ctx, nodes, othersAnswer, func(ctx context.Context, n *nodeStatus) bool {
		n.query(ctx, p.withInbox)
		return n.Status != nil || n.refused != nil
	})
}

// Once one node has answered, the link works. The others may then be silent for a share of --timeout, and at least
// for lateSilence.
const (
	lateSilence = 5 * time.Second
	lateShare   = 12
)

// errTooLate ends the reads of a node that could hold up the output by sending without end.
var errTooLate = errors.New("it was still sending when --timeout had passed since the answer of another node")

// askEach calls ask for some nodes at the same time. ask reports whether its node has answered. Each call has a time limit
// that counts only silence: --timeout at first, and a shorter one after the first answer, or from the start if other
// nodes answer.
func (p *statusPoller) askEach(ctx context.Context, nodes []*nodeStatus, othersAnswer bool, ask func(context.Context, *nodeStatus) bool) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limits := map[*nodeStatus]*transfer.Limit{}
	for _, n := range nodes {
		limits[n] = transfer.NewSilenceLimit(ctx, p.timeout)
		defer limits[n].End()
	}
	hurry := sync.OnceFunc(func() {
		for _, limit := range limits {
			limit.Shorten(max(lateSilence, p.timeout/lateShare))
		}
		last := time.AfterFunc(p.timeout, func() { cancel(errTooLate) })
		context.AfterFunc(ctx, func() { last.Stop() })
	})
	if othersAnswer {
		hurry()
	}
	each(nodes, func(n *nodeStatus) {
		if ask(limits[n], n) {
			hurry()
		}
	})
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
