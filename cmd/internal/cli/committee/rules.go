package committee

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func RulesCommand() *cli.Command {
	return &cli.Command{
		Name:  "rules",
		Usage: "show or activate the rules that a new release brings",
		Description: `All nodes follow the same rules, which have a number. A new release can know the next number.
It follows the old rules until enough nodes know the new ones and the admins activate them.`,
		Subcommands: []*cli.Command{rulesShowCommand(), rulesRaiseCommand(), rulesKeepCommand()},
	}
}

func rulesShowCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the active rules, and which nodes know the next ones",
		Description: "   tallyvault rules show --key ann.key --genesis genesis.json",
		Flags:       append([]cli.Flag{shell.ReaderKeyFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action:      withRules(func(c *cli.Context, r committeeRules) error { return shell.PrintProse(c, r, r.String()) }),
	}
}

func rulesRaiseCommand() *cli.Command {
	return &cli.Command{
		Name: "raise", Usage: "create the command that activates the next rules",
		Description: `The rules become active as soon as enough nodes know them, and not before --in is over. Nodes
with an older release stop then, until they are upgraded; each signer sees their names. The
activation cannot be undone. Before it, the decision waits without a time limit, and
"tallyvault rules keep" withdraws it. A new cluster begins with rules 1, so its admins run this
once with --newest. If that takes several steps, each admin still signs after one question, and
the program of the last one sends them in order.

   tallyvault rules raise --newest --key ann.key --genesis genesis.json --post
   tallyvault rules raise --in 1h --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.BoolFlag{Name: "newest", Usage: "go on to the newest rules that the nodes know; do nothing if they are active"},
			&cli.DurationFlag{Name: "in", Usage: "`TIME` that remains to upgrade the other nodes, such as 24h"},
		),
		Action: withRules(raiseRules),
	}
}

func rulesKeepCommand() *cli.Command {
	return &cli.Command{
		Name: "keep", Usage: "create the command that withdraws an activation before it happens",
		Description: "   tallyvault rules keep --key ann.key --genesis genesis.json --post" + signing.ThresholdHelp,
		Flags:       signing.ThresholdFlags(),
		Action: withRules(func(c *cli.Context, r committeeRules) error {
			if r.Next == nil {
				return fmt.Errorf("no activation is decided: the committee follows rules %d", r.Active)
			}
			return signing.RunThreshold(c, "raise_rules", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.RaiseRules{ThresholdHeader: h, Rules: r.Active}, nil
			})
		}),
	}
}

// raiseRules makes the commands for the next rules, or for all up to the newest ones.
func raiseRules(c *cli.Context, r committeeRules) error {
	target := r.Active + 1
	if c.Bool("newest") {
		target = r.newest()
		switch {
		case target == r.Active:
			return shell.PrintProse(c, r, fmt.Sprintf("The committee follows rules %d, the newest that its nodes know.\n", r.Active))
		case r.Next != nil && r.Next.Rules < target:
			return shell.WithAdvice(fmt.Errorf("rules %d are decided, but not active yet", r.Next.Rules), "Run this again once they are: tallyvault rules show")
		case r.Next != nil && !c.IsSet("in"):
			return shell.PrintProse(c, r, r.String())
		}
	}
	steps, err := r.stepsTo(target, c.Duration("in"))
	if err != nil {
		return err
	}
	return signing.RunSeveral(c, "raise_rules", len(steps), func(i int, h fsm.ThresholdHeader) any {
		steps[i].ThresholdHeader = h
		return steps[i]
	})
}

// newest returns the newest rules that a node knows.
func (r committeeRules) newest() uint32 {
	newest := r.Active
	for _, n := range r.Nodes {
		newest = max(newest, n.Known)
	}
	return newest
}

// stepsTo returns one activation for each number up to the target, because the cluster skips none.
func (r committeeRules) stepsTo(target uint32, wait time.Duration) ([]fsm.RaiseRules, error) {
	if r.release == "" {
		return nil, fmt.Errorf("no running node knows rules %d: first install a release that does", r.Active+1)
	}
	steps := []fsm.RaiseRules{{Rules: r.Active + 1, Release: r.release}}
	if wait > 0 {
		if target > r.Active+1 {
			return nil, shell.Usage("--in delays one activation, and rules %d take %d: leave out --in or --newest", target, target-r.Active)
		}
		steps[0].FromHeight = r.height + uint64(wait/(time.Duration(r.blockMs)*time.Millisecond)) + 1
	}
	for number := r.Active + 2; number <= target; number++ { // nodes name only the release of the next rules
		later, known := fsm.RulesNumbered(number)
		if !known {
			return nil, fmt.Errorf("a node knows rules %d, and this program does not: use that node's release, or leave out --newest", number)
		}
		steps = append(steps, fsm.RaiseRules{Rules: number, Release: later.Release})
	}
	return steps, nil
}

// committeeRules are the rules of the committee, and those that its nodes know.
type committeeRules struct {
	Active uint32         `json:"active"`
	Next   *api.NextRules `json:"next,omitempty"`
	Needed int            `json:"needed"` // nodes that must know the next rules
	Nodes  []nodeRules    `json:"nodes"`

	release string // the first that knows the rules after the active ones; "" if no node does
	height  uint64
	blockMs int64
}

type nodeRules struct {
	Node    string `json:"node"`
	Release string `json:"release"`
	Known   uint32 `json:"known"` // the newest rules that it knows, as last reported
	Running bool   `json:"running"`

	next string // the release that it names for the next rules
}

// withRules returns an action that reads the rules of the committee, and then does the work.
func withRules(work func(*cli.Context, committeeRules) error) cli.ActionFunc {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		s, err := node.Status(ctx)
		if err != nil {
			return fmt.Errorf("requesting the rules: %w", err)
		}
		return work(c, rulesIn(s))
	})
}

func rulesIn(s api.Status) committeeRules {
	r := committeeRules{
		Active: s.Rules.Active, Next: s.Rules.Next, Needed: s.CosignersNeeded, height: uint64(s.Height), blockMs: s.BlockMs,
		Nodes: []nodeRules{{s.Node, s.Version, s.Rules.Known, true, s.Rules.NextRelease}},
	}
	for _, p := range s.Peers {
		if p.Seen {
			r.Nodes = append(r.Nodes, nodeRules{p.Node, p.Version, p.KnownRules, p.Reached, p.NextRelease})
		}
	}
	for _, n := range r.Nodes {
		if n.Known > r.Active { // another one may have reported before the last activation
			r.release = max(r.release, n.next) // those of honest nodes are equal or empty
		}
	}
	slices.SortFunc(r.Nodes, func(a, b nodeRules) int { return strings.Compare(a.Node, b.Node) })
	return r
}

func (r committeeRules) String() string {
	var b strings.Builder
	rows := [][]string{{"node", "release", "knows rules up to"}}
	var stated []uint32
	for _, n := range r.Nodes {
		stated = append(stated, n.Known)
		known := fmt.Sprint(n.Known)
		if !n.Running {
			known += " (silent)"
		}
		rows = append(rows, []string{n.Node, n.Release, known})
	}
	fmt.Fprintf(&b, "The committee follows rules %d.\n\n%s", r.Active, shell.Table(rows))
	know, enough := fsm.Raise{Number: r.Active + 1}.Support(stated, r.Needed)
	switch {
	case r.Next != nil:
		fmt.Fprintf(&b, "\nRules %d become active at height %s or later, once %s in operation know them.\n",
			r.Next.Rules, phrase.Number(uint64(r.Next.FromHeight)), phrase.Count(uint64(r.Needed), "node"))
	case enough:
		fmt.Fprintf(&b, "\n%s know rules %d, and %d are enough. The admins can activate them: tallyvault rules raise --newest --post\n", phrase.Count(uint64(know), "node"), r.Active+1, r.Needed)
	case know > 0:
		fmt.Fprintf(&b, "\nRules %d can be activated once %s know them.\n", r.Active+1, phrase.Count(uint64(r.Needed), "node"))
	}
	return b.String()
}
