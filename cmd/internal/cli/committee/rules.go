package committee

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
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
		Usage: "show or activate the committee's protocol version",
		Description: `All nodes run the same protocol version, which commands and JSON call "rules". A new release can
support the next version. It runs the current one until enough nodes support the next and the
admins activate it.`,
		Subcommands: []*cli.Command{rulesShowCommand(), rulesRaiseCommand(), rulesKeepCommand()},
	}
}

func rulesShowCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the active protocol version and what each node supports",
		Description: "   tallyvault rules show --key ann.key --genesis genesis.json",
		Flags:       append([]cli.Flag{shell.ReaderKeyFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: withRules(func(c *cli.Context, r committeeRules) error {
			return shell.PrintProse(c, r, r.text(shell.OutputWidth(c)))
		}),
	}
}

func rulesRaiseCommand() *cli.Command {
	return &cli.Command{
		Name: "raise", Usage: "activate the next protocol version",
		Description: `The version becomes active as soon as enough nodes support it, and not before --in has elapsed.
Nodes with an older release then stop until they are upgraded; each signer sees their names. The
activation cannot be undone. Until then, the decision stays pending without a time limit, and
"tallyvault rules keep" cancels it. A new cluster starts at version 1, so its admins run this
once with --newest. If that takes several steps, each admin still confirms once, and the last
admin's CLI sends the steps in order.

   tallyvault rules raise --newest --key ann.key --genesis genesis.json --post
   tallyvault rules raise --in 1h --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.BoolFlag{Name: "newest", Usage: "activate the latest version that the nodes support; do nothing if it is active"},
			&cli.DurationFlag{Name: "in", Usage: "`TIME` that remains to upgrade the other nodes, such as 24h"},
		),
		Action: withRules(raiseRules),
	}
}

func rulesKeepCommand() *cli.Command {
	return &cli.Command{
		Name: "keep", Usage: "cancel a pending activation of a protocol version",
		Description: "   tallyvault rules keep --key ann.key --genesis genesis.json --post" + signing.ThresholdHelp,
		Flags:       signing.ThresholdFlags(),
		Action: withRules(func(c *cli.Context, r committeeRules) error {
			if r.Next == nil {
				return fmt.Errorf("no activation is pending: the committee runs protocol version %d", r.Active)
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
			return shell.PrintProse(c, r, fmt.Sprintf(wordingFor(shell.OutputWidth(c)).latest+"\n", r.Active))
		case r.Next != nil && r.Next.Rules < target:
			return shell.WithAdvice(fmt.Errorf("protocol version %d is approved, but not active yet", r.Next.Rules), "Run this again once it is: tallyvault rules show")
		case r.Next != nil && !c.IsSet("in"):
			return shell.PrintProse(c, r, r.text(shell.OutputWidth(c)))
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
		return nil, fmt.Errorf("no running node supports protocol version %d: first install a release that does", r.Active+1)
	}
	steps := []fsm.RaiseRules{{Rules: r.Active + 1, Release: r.release}}
	if wait > 0 {
		if target > r.Active+1 {
			return nil, shell.Usage("--in delays one activation, and protocol version %d takes %d: omit --in or --newest", target, target-r.Active)
		}
		steps[0].FromHeight = r.height + uint64(wait/(time.Duration(r.blockMs)*time.Millisecond)) + 1
	}
	for number := r.Active + 2; number <= target; number++ { // nodes name only the release of the next rules
		later, known := fsm.RulesNumbered(number)
		if !known {
			return nil, fmt.Errorf("a node supports protocol version %d, and this release does not: use that node's release, or omit --newest", number)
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
			return fmt.Errorf("requesting the protocol version: %w", err)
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

// rulesWording has the texts of "rules show".
type rulesWording struct {
	known, unreachable                     string // a header, and the mark of a node
	active, scheduled, possible, premature string
	latest                                 string // for "rules raise --newest" when there is nothing to do
}

var (
	// pipedRules is read by scripts, so it must not change.
	pipedRules = rulesWording{
		known: "knows rules up to", unreachable: " (silent)",
		active:    "The committee follows rules %d.",
		scheduled: "Rules %d become active at height %s or later, once %s in operation know them.",
		possible:  "%s know rules %d, and %d are enough. The admins can activate them: tallyvault rules raise --newest --post",
		premature: "Rules %d can be activated once %s know them.",
		latest:    "The committee follows rules %d, the newest that its nodes know.",
	}
	terminalRules = rulesWording{
		known: "supports up to", unreachable: " (unreachable)",
		active:    "The committee runs protocol version %d.",
		scheduled: "Version %d becomes active at height %s or later, once %s are running and support it.",
		possible:  "%s support version %d, and %d are enough. The admins can activate it: tallyvault rules raise --newest --post",
		premature: "Version %d can be activated once %s support it.",
		latest:    "The committee runs protocol version %d, the latest that its nodes support.",
	}
)

func wordingFor(width terminal.Width) rulesWording {
	if width == terminal.None {
		return pipedRules
	}
	return terminalRules
}

func (r committeeRules) text(width terminal.Width) string {
	wording := wordingFor(width)
	t := words.Table{Header: []string{"node", "release", wording.known}}
	var stated []uint32
	for _, n := range r.Nodes {
		stated = append(stated, n.Known)
		known := fmt.Sprint(n.Known)
		if !n.Running {
			known += wording.unreachable
		}
		t.Rows = append(t.Rows, []string{n.Node, n.Release, known})
	}
	text := fmt.Sprintf(wording.active, r.Active) + "\n\n" + t.Fit(width)
	know, enough := fsm.Raise{Number: r.Active + 1}.Support(stated, r.Needed)
	var next string
	switch needed := phrase.Count(uint64(r.Needed), "node"); {
	case r.Next != nil:
		next = fmt.Sprintf(wording.scheduled, r.Next.Rules, phrase.Number(uint64(r.Next.FromHeight)), needed)
	case enough:
		next = fmt.Sprintf(wording.possible, phrase.Count(uint64(know), "node"), r.Active+1, r.Needed)
	case know > 0:
		next = fmt.Sprintf(wording.premature, r.Active+1, needed)
	default:
		return text
	}
	if adds := words.AddedBy(r.Active + 1); adds != "" && width != terminal.None {
		text += fmt.Sprintf("\nVersion %d adds %s.", r.Active+1, adds)
	}
	return text + "\n" + next + "\n"
}
