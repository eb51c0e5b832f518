package signing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/client"
)

// mayBeNamed selects the commands whose payloads [namedIn] needs. That function decides, from the verified commands.
func mayBeNamed(c *cli.Context, list client.InboxList) func(client.Listed) bool {
	if c.Bool("all") {
		return func(one client.Listed) bool { return one.WaitsFor(list.Reader) }
	}
	named := map[envelope.Identity]bool{}
	for _, group := range slices.Concat(listedBatches(list.Commands), listedSteps(list.Commands)) {
		batch := idOfListed(group)
		for _, one := range group {
			named[one.ID] = named[one.ID] || slices.ContainsFunc(c.Args().Slice(), func(id string) bool {
				return strings.EqualFold(id, batch) || strings.HasPrefix(one.ID.String(), strings.ToLower(id))
			})
		}
	}
	return func(one client.Listed) bool { return named[one.ID] }
}

// namedIn returns the commands that the arguments name by the first digits of their ids, or by the id of their
// batch or step. With --all, it returns those that wait for the reader.
func namedIn(c *cli.Context, in client.Inbox) ([]client.Pending, error) {
	if c.Bool("all") {
		return slices.DeleteFunc(in.Commands, func(p client.Pending) bool { return !p.WaitsFor(in.Reader) }), nil
	}
	var named []client.Pending
	batches := slices.Concat(batchesOf(in.Commands), stepsOf(in.Commands))
	for _, id := range c.Args().Slice() {
		if i := slices.IndexFunc(batches, func(group []client.Pending) bool { return len(group) > 1 && strings.EqualFold(id, batchOf(group).id()) }); i >= 0 {
			// Those that the reader has declined stay out.
			named = append(named, slices.DeleteFunc(slices.Clone(batches[i]), func(p client.Pending) bool { return p.DeclinedBy(in.Reader) })...)
			continue
		}
		found := slices.DeleteFunc(slices.Clone(in.Commands), func(p client.Pending) bool {
			return !strings.HasPrefix(p.Command.Identity().String(), strings.ToLower(id))
		})
		switch {
		case len(found) == 0 && len(in.Failed) > 0:
			err := fmt.Errorf("no command %s waits for signatures at the nodes that responded", id)
			return nil, shell.WithAdvice(err, "It may be pending at another node, so try again when that node is reachable. It may also have taken effect: tallyvault explain %s", phrase.Quote(id))
		case len(found) == 0:
			advice := "It may have taken effect or expired: tallyvault explain %s. " +
				"For the id of a batch, use tallyvault receipt list instead; the rest may wait under a new one. All that wait are in tallyvault command pending."
			return nil, shell.WithAdvice(fmt.Errorf("no command %s waits for signatures", id), advice, phrase.Quote(id))
		case len(found) > 1:
			list := words.Each(found, func(p client.Pending) string {
				return fmt.Sprintf("%s (%s)", p.Command.Identity(), CommandName(p.Command))
			})
			return nil, shell.WithAdvice(shell.Usage("%s is the beginning of %d IDs: pass more digits", id, len(found)), "Use one of these: %s.", strings.Join(list, ", "))
		}
		named = append(named, found[0])
	}
	seen := map[envelope.Identity]bool{}
	return slices.DeleteFunc(named, func(p client.Pending) bool {
		twice := seen[p.Command.Identity()]
		seen[p.Command.Identity()] = true
		return twice
	}), nil
}

// checkApprove checks the flags and arguments of approve.
func checkApprove(c *cli.Context) error {
	switch {
	case !c.Bool("all"):
		if err := shell.RequireArguments(c, 1, -1); err != nil {
			return err
		}
	case c.NArg() > 0:
		return shell.Usage("pass --all or IDs, not both")
	case c.Bool("yes"):
		return shell.Usage("--all does not work with --yes: read what you sign, or name the commands that you have read")
	}
	if c.IsSet("out") && (c.NArg() > 1 || c.Bool("all")) {
		return shell.Usage("--out takes one command: pass a single ID")
	}
	return shell.RequireFlags(c, "key", "genesis")
}

func commandApprove(c *cli.Context) error {
	return withNamed(c, func(_ context.Context, _ *client.Client, in client.Inbox, named []client.Pending) error {
		var status error
		later := len(named)
		for _, group := range questionsOf(c, named) {
			later -= len(group)
			err := approve(c, in, group, later)
			doomed, isDoomed := errors.AsType[*review.Doomed](err)
			switch {
			case isDoomed:
				ids := doomedIDs(group, doomed)
				shell.PrintMessage(c, "NOT approved: %s: %v\n", strings.Join(ids, ", "), doomed)
				if !shell.InPage(c) || len(ids) < len(group) { // a page has a button, which declines all
					shell.PrintMessage(c, "  If it cannot be fixed, decline it: %s\n", howToDecline(ids))
				}
				if len(ids) < len(group) {
					shell.PrintMessage(c, "The rest of the batch is NOT approved either. Approve it after that.\n")
				}
				status = shell.ExitStatus(shell.ExitRefused)
			case c.Bool("all") && errors.Is(err, shell.ErrDeclined):
				for _, p := range group {
					shell.PrintMessage(c, "Left out %s.\n", review.ShortID(p.Command))
				}
			case err != nil:
				return err
			}
		}
		return status
	})
}

// questionsOf groups the commands that take one question. A script gets a whole batch only by giving just its ID.
func questionsOf(c *cli.Context, named []client.Pending) [][]client.Pending {
	if isAttended(c) || c.NArg() == 1 {
		return batchesOf(named)
	}
	return stepsOf(named)
}

// doomedIDs returns the ids of those commands of a batch against which the review has a reason.
func doomedIDs(group []client.Pending, doomed *review.Doomed) (ids []string) {
	for i, e := range batchOf(group).ofKind(doomed.Name) {
		if slices.ContainsFunc(doomed.Reasons, func(f review.Finding) bool { return f.Command == i }) {
			ids = append(ids, review.ShortID(e))
		}
	}
	return ids
}

func howToDecline(ids []string) string {
	line := "tallyvault command decline"
	for _, id := range ids {
		line += " " + phrase.Quote(id)
	}
	return line + " --reason TEXT"
}

// withNamed calls f with the commands that wait and that the arguments name.
func withNamed(c *cli.Context, f func(context.Context, *client.Client, client.Inbox, []client.Pending) error) error {
	ctx, nodes, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	ctx = shell.ShareReads(ctx, c)
	list, err := nodes.ListInbox(ctx)
	if err != nil {
		return err
	}
	if list, err = nodes.FetchListed(ctx, list, mayBeNamed(c, list)); err != nil {
		return err
	}
	in := list.Inbox()
	named, err := namedIn(c, in)
	if err != nil {
		ReportFailed(c, in.Failed) // one of them may have the command
		return err
	}
	if c.Bool("all") && len(in.Failed) > 0 {
		ReportFailed(c, in.Failed)
		shell.PrintMessage(c, "%s", mayWaitElsewhere)
	}
	sortStatements(named)
	return f(ctx, nodes, in, named)
}

// approve signs the commands of one batch. later counts those of the run's further batches.
func approve(c *cli.Context, in client.Inbox, group []client.Pending, later int) error {
	if !in.MaySign {
		return shell.WithAdvice(fmt.Errorf("%s is not an admin, so the signature would not count", in.Reader), "Use the key of an admin.")
	}
	for _, p := range group {
		if p.DeclinedBy(in.Reader) {
			return shell.WithAdvice(fmt.Errorf("you have declined %s %s, which is final", CommandName(p.Command), review.ShortID(p.Command)), "If you have changed your mind, post a new command with the same content.")
		}
	}
	if len(group) > 1 && c.IsSet("out") {
		return shell.Usage("--out takes one command: pass a single ID")
	}
	j, err := newJob(c, batchOf(group)...)
	if err != nil {
		return err
	}
	j.mode.Post = true
	j.later = later
	j.steps = words.Each(stepsOf(group), func(step []client.Pending) Step { return Step{N: len(step)} })
	j.onward = "approve those that still wait: tallyvault command pending"
	if err := j.signUnlessSigned(group); err != nil {
		return err
	}
	results, err := j.deliver()
	if err != nil {
		return err
	}
	return results.report(c, "NOT approved")
}

// signUnlessSigned signs posted commands. Those that the person has signed before are only guarded.
func (j *job) signUnlessSigned(group []client.Pending) error {
	for _, p := range group {
		for _, d := range p.Declined {
			shell.PrintMessage(j.c, "warning: %s has declined %s: %s (%s)\n", d.Principal, review.ShortID(p.Command), quoted.Text(d.Reason), CommandName(p.Command))
		}
	}
	e := j.list[0]
	signed, err := hasSigned(j.c, e)
	if err != nil {
		return err
	}
	if !signed {
		return j.sign()
	}
	if err := confirmInPage(j.c, group, "Send again", "You have signed this before. It takes effect if enough admins have signed."); err != nil {
		return err
	}
	if len(group) > 1 {
		shell.PrintMessage(j.c, "You have signed these %d commands before.\n", len(group))
	} else {
		shell.PrintMessage(j.c, "You have signed %s %s before. Another admin must sign with their own --key.\n", CommandName(e), review.ShortID(e))
	}
	return j.guard()
}

func commandDecline(c *cli.Context) error {
	return withNamed(c, func(_ context.Context, nodes *client.Client, _ client.Inbox, named []client.Pending) error {
		const lead = "This is final, and withdraws your signature if you gave one. The other admins can still approve it. Your reason: "
		if err := confirmInPage(c, named, "Decline", lead+quoted.Text(c.String("reason"))); err != nil {
			return err
		}
		declined, err := decline(c, nodes, named)
		if err != nil && len(declined) == 0 {
			return err
		}
		// A decline is final, so a script also learns of those before an error.
		printErr := shell.PrintIfJSON(c, declined)
		if err != nil {
			return err
		}
		return printErr
	})
}

// declinedCommand is the JSON output for a command that the admin has declined.
type declinedCommand struct {
	ID      string `json:"id"`
	Command string `json:"command"`
}

// decline declines commands in order. After an error, it returns those that it has declined before.
func decline(c *cli.Context, nodes *client.Client, named []client.Pending) ([]declinedCommand, error) {
	declined := []declinedCommand{}
	for _, p := range named {
		name, id := CommandName(p.Command), review.ShortID(p.Command)
		ctx, cancel := shell.TimeLimit(c.Context, c)
		failed, err := nodes.Decline(ctx, p, c.String("reason"))
		if cancel(); client.IsCode(err, string(fsm.NonceReplay)) {
			err = shell.WithAdvice(fmt.Errorf("it is too late: the others have signed %s %s meanwhile", name, id), "This shows what it did: tallyvault explain %s", phrase.Quote(id))
		}
		if err != nil {
			return declined, err
		}
		ReportFailed(c, failed)
		declined = append(declined, declinedCommand{p.Command.Identity().String(), name})
		if c.Bool("json") {
			continue
		}
		if err := shell.Printf(c, "declined: %s %s\n", name, id); err != nil {
			return declined, err
		}
	}
	return declined, nil
}

// confirmInPage asks about a step that has no question on the terminal, where the person types the id herself.
func confirmInPage(c *cli.Context, named []client.Pending, action, lead string) error {
	if !shell.InPage(c) || len(named) == 0 {
		return nil
	}
	r, err := briefOf(c, batchOf(named))
	if err != nil {
		return err
	}
	r.Headline, r.Lead = action+": "+r.Headline, lead
	for i := range r.Warnings {
		r.Warnings[i].Serious = false // no signature is added, so none needs a tick
	}
	return shell.ConfirmInPage(c, r)
}
