package signing

import (
	"cmp"
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// review has the commands that a person is about to read, and the state of the cluster as far as a node has told it.
type review struct {
	c     *cli.Context
	g     *genesis.Signed // may be nil
	list  []*fsm.Command  // of one kind
	words words.Describer

	node    *client.Client
	unasked string         // why node is nil
	admins  api.AdminRules // zero if the node is of a release with only rules 1

	cautions string // found while the values in force were read
}

func reviewOf(c *cli.Context, g *genesis.Signed, b batch) (*review, error) {
	r := &review{c: c, g: g, words: shell.Describer(c, g)}
	for _, e := range b {
		one, err := command.Parse(e)
		if err = cmp.Or(err, command.Check(e)); err != nil {
			return nil, err
		}
		r.list = append(r.list, one)
	}
	return r, nil
}

// A description is the text that every signer reads.
type description struct {
	signed  string // decoded from the bytes
	inForce string // the values that they replace, according to a node
}

func (d description) print(c *cli.Context) {
	shell.Describe(c, d.signed)
	shell.PrintMessage(c, "%s", d.inForce)
}

// explain checks the commands, and describes those of each kind.
func (j *job) explain() (all description, err error) {
	if err := checkCluster(j.list[0], j.g); err != nil && !j.mode.Previews() {
		return all, err
	}
	if !j.mode.Previews() && j.c.IsSet("key") {
		if err := j.guard(); err != nil {
			return all, err
		}
	}
	for _, kind := range words.GroupBy(j.list, CommandName) {
		said, err := batch(kind).explain(j.c, j.g, j.summary)
		if err != nil {
			return all, err
		}
		all.signed, all.inForce = all.signed+said.signed, all.inForce+said.inForce
	}
	return all, nil
}

// guard makes the checks that also hold for commands that are signed already.
func (j *job) guard() error { return checkReferencesIn(j.c, j.list...) }

func (b batch) explain(c *cli.Context, g *genesis.Signed, summary bool) (description, error) {
	r, err := reviewOf(c, g, b)
	if err != nil {
		return description{}, err
	}
	r.words.Summary = summary && !shell.InPage(c)
	ctx, done, err := r.connect()
	if err != nil {
		return description{}, err
	}
	defer done()
	if err = r.checkRules(ctx); errors.Is(err, errRaised) {
		return b.explain(c, g, summary)
	}
	if err == nil {
		err = r.precheck(ctx, len(b[0].Signatures))
	}
	if err != nil {
		return description{}, err
	}
	return r.describe(ctx, b)
}

// describe returns the effect of the commands, and the values that they replace.
func (r *review) describe(ctx context.Context, b batch) (description, error) {
	changes := r.changes(ctx)
	if compare, has := r.c.App.Metadata[compareKey].(Compare); has {
		for _, e := range b {
			compare(r.c, e)
		}
	}
	if len(b) == 1 {
		said, err := r.words.Command(b[0])
		return description{said, changes}, err
	}
	said, err := r.words.Commands(b, b.hash())
	return description{said, changes}, err
}

// Compare prints what a command would change in a market or in meters. It ignores other commands.
type Compare func(*cli.Context, envelope.Envelope)

const compareKey = "compare"

// Metadata returns the metadata of a program in which every signer sees the output of compare.
func Metadata(compare Compare) map[string]any { return map[string]any{compareKey: compare} }

// connect reads the rules of the admins, and returns the context of further reads. The saved key serves for that,
// unless the commands go to a file. A signer may be offline, so no request is repeated.
func (r *review) connect() (ctx context.Context, done func(), err error) {
	var node *client.Client
	r.unasked = "no node was asked"
	if r.needsNode() {
		r.unasked = "no node told what it has"
		if node, err = shell.DialReader(r.c, client.Config{URLs: r.c.StringSlice("api"), NoRetry: true}); keysign.Failed(err) && r.c.IsSet("key") {
			return nil, nil, err
		}
	}
	ctx, cancel := context.WithTimeout(r.c.Context, Patience(r.c))
	if node == nil {
		return ctx, cancel, nil
	}
	if r.admins, err = ReadAdminRules(ctx, node); err == nil {
		r.node, r.unasked, r.words.Threshold, r.words.Waiting = node, "", r.admins.Threshold, r.admins.Waiting
	}
	return ctx, func() { cancel(); node.Close() }, nil
}

// needsNode reports whether a node could add something to the description, and there is a key to ask it.
func (r *review) needsNode() bool {
	_, veto := r.list[0].Body().(*fsm.Veto)
	hasKey := r.c.IsSet("key") || !ModeOf(r.c).ToFile() && shell.ReadingKey(r.c) != ""
	return r.g != nil && hasKey && (r.list[0].Header() == nil || veto || len(mentions(r.list[0].Body())) > 0)
}

// ReadAdminRules reads the threshold, the delay and the waiting commands. They are zero if the node is of a release
// with only rules 1.
func ReadAdminRules(ctx context.Context, node *client.Client) (api.AdminRules, error) {
	rules, err := client.Read(ctx, node, api.GetAdminRules, nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		return api.AdminRules{}, nil
	}
	return rules, err
}
