package signing

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func commandShowCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show a pending or delayed command without signing it", ArgsUsage: "ID",
		Description: `Shows the same review as "command approve", with the values before and after.

   tallyvault command show 9f3a61c2be04 --key ben.key --genesis genesis.json`,
		Flags:  append([]cli.Flag{shell.KeyFlag("an admin or an auditor"), shell.TypedJSONFlag(), shell.VerboseFlag()}, shell.ClusterFlags()...),
		Before: shell.Needs("key", "genesis"),
		Action: shell.Connected(commandShow),
	}
}

// shownCommand is the JSON output of "command show". It has either Pending or Delayed.
type shownCommand struct {
	Description string              `json:"description"`       // the text that a pipe gets
	Pending     []pendingRow        `json:"pending,omitempty"` // several for a batch
	Delayed     *api.WaitingCommand `json:"delayed,omitempty"`
}

func commandShow(ctx context.Context, c *cli.Context, node *client.Client) error {
	if w, found, err := WaitingNamed(ctx, node, c.Args().First()); err != nil {
		return err
	} else if found {
		e, _ := w.Unsigned() // WaitingNamed has checked it
		return shownCommand{Delayed: &w}.write(c, batch{e}, words.Waits(w))
	}
	return withNamed(c, func(ctx context.Context, node *client.Client, _ client.Inbox, named []client.Pending) error {
		if len(named) == 0 {
			return fmt.Errorf("you have declined all commands of %s: tallyvault command pending lists them", c.Args().First())
		}
		var shown shownCommand
		if c.Bool("json") {
			if err := shown.addPending(ctx, c, node, named); err != nil {
				return err
			}
		}
		deadline := Lookup(c, node).Deadline(ctx, named...)
		return shown.write(c, batchOf(named), review.Signatures(named[0])+" "+deadline.Sentence(showsOnTerminal(c)))
	})
}

// showsOnTerminal reports whether a person reads the result on a terminal.
func showsOnTerminal(c *cli.Context) bool { return shell.OnTerminal(c.App.Writer) && !c.Bool("json") }

// addPending adds the commands in the form that "command pending" has for them.
func (s *shownCommand) addPending(ctx context.Context, c *cli.Context, node *client.Client, list []client.Pending) error {
	describer, err := shell.DescriberFrom(ctx, c, node)
	if err != nil {
		return err
	}
	for _, p := range list {
		row, err := pendingRowOf(p, Lookup(c, node).Deadline(ctx, p), describer)
		if err != nil {
			return err
		}
		s.Pending = append(s.Pending, row)
	}
	return nil
}

// write reviews the commands and writes the result. standing says what they wait for.
func (s shownCommand) write(c *cli.Context, b batch, standing string) error {
	j, err := newJob(c, b...)
	if err != nil {
		return err
	}
	j.reads = true
	said, err := j.explain()
	if err != nil {
		return err
	}
	if j.onScreen() {
		return shell.Prosef(c, "%s%s\n", said.review().Terminal(c.Bool("verbose")), standing)
	}
	s.Description = fmt.Sprintf("%s%s  %s\n", said.signed, said.inForce, standing)
	return shell.PrintProse(c, s, s.Description)
}

func commandVetoCommand() *cli.Command {
	return &cli.Command{
		Name: "veto", Usage: "stop a command that waits for the admins' delay", ArgsUsage: "ID",
		Description: `One admin is enough. The command never takes effect; the others can sign a new one, which starts
a new delay. "tallyvault admin rules" lists the waiting commands.

   tallyvault command veto 9f3a61c2be04 --reason "not our IBAN" --key ben.key --genesis genesis.json`,
		Flags:  append([]cli.Flag{shell.ReasonFlag()}, SingleFlags()...),
		Before: shell.Needs("reason"),
		Action: func(c *cli.Context) error {
			return Single{Name: "veto", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
				w, found, err := WaitingNamed(ctx, node, c.Args().First())
				if err == nil && !found {
					err = shell.WithAdvice(fmt.Errorf("no command %s waits for the admins' delay", c.Args().First()),
						"Its delay may be over: tallyvault explain %s. To stop a command that still lacks signatures, use tallyvault command decline.", phrase.Quote(c.Args().First()))
				}
				e, _ := w.Unsigned() // WaitingNamed has checked it
				return fsm.Veto{Header: h, Disbursement: e.Identity(), Reason: c.String("reason")}, err
			}}.Run(c)
		},
	}
}

// WaitingNamed finds the command that waits for the admins' delay and whose id begins with the digits.
func WaitingNamed(ctx context.Context, node *client.Client, typed string) (w api.WaitingCommand, found bool, err error) {
	rules, err := review.ReadAdminRules(ctx, node)
	digits := shell.IDDigits(api.KindCommand, typed)
	list := slices.DeleteFunc(rules.Waiting, func(w api.WaitingCommand) bool { return digits == "" || !strings.HasPrefix(w.ID, digits) })
	switch {
	case err != nil || len(list) == 0:
		return w, false, err
	case len(list) > 1:
		return w, false, shell.Usage("%s is the beginning of %d IDs: pass more digits", typed, len(list))
	}
	if e, err := list[0].Unsigned(); err != nil || e.Identity().String() != list[0].ID {
		return w, false, fmt.Errorf("%w: the text of the waiting command %s has another id", client.ErrFalseAnswer, typed)
	}
	return list[0], true, nil
}
