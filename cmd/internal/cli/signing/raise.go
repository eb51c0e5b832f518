package signing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// errRaised means that the person has signed the activation of rules 2, so the review begins again.
var errRaised = errors.New("the activation was signed")

// needsRules2 reports whether a cluster with rules 1 refuses one of the commands.
func (r *review) needsRules2(ctx context.Context) bool {
	return slices.ContainsFunc(r.list, func(one *fsm.Command) bool {
		if b, is := one.Body().(*fsm.SetMarket); is && b.ActivationEpoch == 0 {
			_, exists, _ := intake.Market(ctx, r.node, b.Market.Market) // without an answer, the cluster decides
			return exists
		}
		return words.NeedsRules2(one.Body())
	})
}

// checkRules stops commands that need rules 2 while the committee follows rules 1. It only warns if nobody signs now.
func (r *review) checkRules(ctx context.Context) error {
	if r.node == nil || !r.needsRules2(ctx) {
		return nil
	}
	s, err := r.settledStatus(ctx)
	if err != nil || s.Rules.Active > 1 {
		return nil //nolint:nilerr // without an answer, the cluster decides
	}
	stop := fmt.Errorf("%s needs rules 2, and the committee follows rules 1", r.list[0].Name())
	first, noted := "The admins activate them: tallyvault rules raise --newest --post", shell.Noted(r.c)
	switch {
	case s.Rules.Next != nil:
		first = fmt.Sprintf("They become active at height %s or later: tallyvault rules show", phrase.Number(uint64(s.Rules.Next.FromHeight)))
	case s.Rules.Known < 2 || slices.ContainsFunc(s.Peers, func(p api.Peer) bool { return p.KnownRules < 2 }):
		first = "Not every node is known to have them. Upgrade the nodes (tallyvault rules show), and activate the rules: tallyvault rules raise --newest --post"
	case noted[errRaised]:
		first = "The other admins must approve the activation first: tallyvault command pending"
	case ModeOf(r.c).Sends() && !r.c.Bool("yes") && shell.OnTerminal(r.c.App.ErrWriter):
		noted[errRaised] = true
		return r.offerRaise(stop, s.Rules.NextRelease)
	}
	if r.c.IsSet("key") && !r.c.Bool("check") && !r.c.Bool("dry-run") {
		return shell.WithAdvice(stop, "Nothing of it was signed. Run it again once they are active. %s", first)
	}
	if !noted[first] {
		noted[first] = true
		shell.PrintMessage(r.c, "warning: %v. %s\n", stop, first)
	}
	return nil
}

// settledStatus reads the status. It waits for an activation that is due, which takes a tick.
func (r *review) settledStatus(ctx context.Context) (api.Status, error) {
	return awaitStatus(ctx, r.node, func(s api.Status) bool { return !activationDue(s) })
}

// awaitStatus reads the status until it passes a test. It returns the last one when the time is nearly over.
func awaitStatus(ctx context.Context, node *client.Client, test func(api.Status) bool) (api.Status, error) {
	for {
		s, err := node.Status(ctx)
		if err != nil || test(s) {
			return s, err
		}
		if deadline, _ := ctx.Deadline(); time.Until(deadline) < time.Second {
			return s, nil
		}
		select {
		case <-ctx.Done():
			return s, nil
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// offerRaise lets the person sign and post the activation. --yes never does that, since it cannot be undone.
func (r *review) offerRaise(stop error, release string) error {
	shell.PrintMessage(r.c, "%v. Their activation comes first.\n", stop)
	raise := Multisig{Name: "raise_rules", N: 1, Build: func(_ int, h fsm.ThresholdHeader) (any, error) {
		return fsm.RaiseRules{ThresholdHeader: h, Rules: 2, Release: release}, nil
	}}
	j, err := raise.job(r.c)
	if err != nil {
		return err
	}
	j.mode = Mode{Post: true}
	results, err := j.run()
	if err != nil {
		return err
	}
	if err := results.Err(r.c); err != nil {
		return err
	}
	return errRaised
}

// raisedBy returns the rules that a command activates, or 0 for another command.
func raisedBy(e envelope.Envelope) uint32 {
	parsed, err := command.Parse(e)
	if err != nil {
		return 0
	}
	if b, is := parsed.Body().(*fsm.RaiseRules); is && b.Release != "" {
		return b.Rules
	}
	return 0
}

// awaitTurn waits between an accepted activation and that of the following rules. The cluster refuses the second one
// permanently if the first has not happened. Other commands do not wait.
func awaitTurn(c *cli.Context, node *client.Client, accepted, next envelope.Envelope) error {
	first := raisedBy(accepted)
	if first == 0 || raisedBy(next) != first+1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	defer cancel()
	s, err := awaitStatus(ctx, node, func(s api.Status) bool { return s.Rules.Active >= first })
	if err == nil && s.Rules.Active < first {
		err = errors.New("they are decided, but not active yet")
	}
	if err != nil {
		return shell.WithAdvice(fmt.Errorf("waiting for rules %d: %w", first, err),
			"Approve or submit command %s for rules %d once they are active: tallyvault rules show", ShortID(next), first+1)
	}
	return nil
}

// tooEarly returns the reason against an activation that would skip rules.
func (r *review) tooEarly(ctx context.Context) []Reason {
	b, is := r.list[0].Body().(*fsm.RaiseRules)
	if !is || r.node == nil || b.Release == "" || b.Rules <= fsm.OldestRules().Number+1 {
		return nil
	}
	r.node.CatchUp(ctx)
	s, err := awaitStatus(ctx, r.node, func(s api.Status) bool { return b.Rules <= s.Rules.Active+1 || !activationDue(s) })
	if err != nil || b.Rules <= s.Rules.Active+1 {
		return nil // without a response, the cluster decides
	}
	text := fmt.Sprintf("rules %d must be active before rules %d", b.Rules-1, b.Rules)
	return []Reason{{Text: text, refusal: &fsm.Refusal{Code: fsm.InvalidTransition}}}
}

// activationDue reports whether decided rules wait only for a tick of enough nodes that know them.
func activationDue(s api.Status) bool {
	return s.Rules.Next != nil && s.Rules.Next.FromHeight <= s.Height
}
