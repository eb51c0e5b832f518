package signing

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func WaitFinalFlag() cli.Flag {
	return &cli.BoolFlag{Name: "wait-final", Usage: "wait until the outcome is final: covered by a checkpoint that the committee has cosigned"}
}

func SubmitCommand() *cli.Command {
	return &cli.Command{
		Name:      "submit",
		Usage:     "send signed commands and print their outcomes",
		ArgsUsage: "FILE...",
		Description: `Sends each file and retries with other nodes until the outcome is known. You can send
a command again at any time: it takes effect once, and you get the same outcome. Exit
status 3 means that the outcome is unknown: send the same file again. A refusal counts
when two nodes agree; with a single --api, you trust that node.

   tallyvault submit deposit-2.json --genesis genesis.json
   tallyvault submit a.json b.json --api https://a.example:8443 --json --wait-final`,
		Flags:  append(shell.ClusterFlags(), shell.JSONFlag(), WaitFinalFlag(), UsedReferencesFlag()),
		Action: submit,
	}
}

func submit(c *cli.Context) error {
	var list []envelope.Envelope
	for _, path := range c.Args().Slice() {
		e, err := ReadCommand(c, path)
		if err != nil {
			return err
		}
		if len(e.Signatures) == 0 {
			return shell.WithAdvice(fmt.Errorf("%s is not signed", path), "Sign it first: tallyvault sign %s --key FILE --submit.", phrase.Quote(path))
		}
		list = append(list, e)
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	for i, e := range list {
		if err := cmp.Or(checkCluster(e, g), checkReferencesIn(c, e)); err != nil {
			return fmt.Errorf("%s: %w", c.Args().Get(i), err)
		}
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	worst := shell.ExitStatus(shell.ExitDone)
	for i, e := range list {
		if i > 0 && worst == shell.ExitDone {
			if err := awaitTurn(c, node, list[i-1], e); err != nil {
				return err
			}
		}
		outcome, err := node.Submit(ctx, e)
		_, status, err := ReportSent(ctx, c, node, e, outcome, err)
		if err != nil {
			return err
		}
		worst = max(worst, status)
	}
	return shell.StatusOr(worst, nil)
}

// submitResult is the JSON output for one submitted command.
type submitResult struct {
	api.Outcome
	// Logged is false for a command refused before it was logged. It used no nonce, if two nodes agree on that.
	Logged  bool   `json:"logged"`
	Unknown bool   `json:"unknown,omitempty"`
	Error   string `json:"error,omitempty"`
}

// SendNumbered signs a command with one signature, sends it and prints its outcome. If another
// terminal with the same key uses the nonce first, the command gets the next one. --out names a
// file for the command, which is written before the command is sent. Without it, a command with
// an unknown outcome is saved.
func SendNumbered(c *cli.Context, node *client.Client, unsigned envelope.Envelope, key keyfile.Signer) (api.Outcome, shell.ExitStatus, error) {
	first, err := command.SignWith(unsigned, key)
	if err != nil {
		return api.Outcome{}, shell.ExitRefused, err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout")) // the time to read and to touch does not count
	defer cancel()
	written := false
	e, outcome, err := node.SubmitNumberedWith(ctx, first, key.Signer, func(e envelope.Envelope) error {
		if again := e.Identity() != first.Identity(); again && shell.InPage(c) { // what it showed may have changed too
			return shell.WithAdvice(errors.New("your key has signed something else since this question, so this command was not accepted"), "Go back, and begin again.")
		} else if again {
			shell.PrintMessage(c, "Another program with this key has used the nonce, so the same command is signed with the next one: %s.\n", ShortID(e))
		}
		text := append(e.JSON(), '\n')
		switch {
		case !c.IsSet("out"):
			return nil
		case written: // by this command, which can never take effect any more
			return smallfile.Replace(c.String("out"), bytes.NewReader(text), 0o644)
		}
		written = true
		return shell.CreateFile(c.String("out"), text)
	})
	if len(e.Signatures) == 0 {
		return outcome, shell.ExitRefused, err
	}
	outcome, status, err := ReportSent(ctx, c, node, e, outcome, err)
	saveUnresolved(c, e, status)
	return outcome, status, err
}

// ReportSent prints the outcome of a command that was sent. The status covers refused commands and
// unknown outcomes. After an error, nothing more should be sent.
func ReportSent(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, err error) (api.Outcome, shell.ExitStatus, error) {
	if c.Bool("wait-final") && outcome.ID != "" && !outcome.Final {
		awaited, waiting := node.AwaitCheckpoint(ctx, outcome)
		if waiting != nil {
			return outcome, shell.ExitUnknown, waiting
		}
		outcome = awaited
	}
	shell.NoteOutcome(c, outcome)
	s := submitResult{Outcome: outcome, Logged: outcome.ID != ""}
	s.ID = e.Identity().String()
	status := shell.ExitStatus(shell.ExitDone)
	switch refused, ok := errors.AsType[*client.Refused](err); {
	case ok && errors.Is(refused, client.ErrUnknown):
		s.Unknown, s.Error, status = true, "this program does not know the code of the refusal: "+refused.Code+": "+refused.Detail, shell.ExitUnknown
	case ok && refused.Unconfirmed:
		s.Unknown, s.Error, status = true, "one node refused it, and no other node confirms that: "+refused.Code+": "+refused.Detail, shell.ExitUnknown
	case ok && !s.Logged:
		s.Command, s.Code, s.Cause, s.Recovery, s.Fields = CommandName(e), refused.Code, refused.Cause, refused.Recovery, refused.Fields
		status = shell.ExitRefused
	case ok:
		status = shell.ExitRefused
	case errors.Is(err, client.ErrUnknown):
		s.Unknown, status = true, shell.ExitUnknown
		s.Error, _ = words.Cause(err)
	case len(outcome.Refused) > 0:
		status = shell.ExitRefused // some of its readings
	case err != nil:
		return outcome, shell.ExitRefused, fmt.Errorf("sending command %s: %w", e.Identity(), err)
	}
	if err := printOutcome(c, s); err != nil {
		return outcome, status, err
	}
	if !c.Bool("json") && !shell.InPage(c) && !shell.Noted(c)[continued{}] {
		shell.PrintMessage(c, "%s", words.NextCommand(outcome))
	}
	return outcome, status, nil
}

// printOutcome prints the outcome of a command as text or as one line of JSON.
func printOutcome(c *cli.Context, s submitResult) error {
	if c.Bool("json") {
		line, err := json.Marshal(s)
		if err != nil {
			return err
		}
		return shell.Printf(c, "%s\n", line)
	}
	g, _ := shell.OptionalGenesis(c) // without it, the wait has no time
	waits := words.Describer{Genesis: g}.Delay(s.Outcome)
	switch {
	case s.Unknown:
		return shell.Prosef(c, "the outcome of %s is not known: %s\n  Send the same file again: it takes effect at most once.\n", s.ID, s.Error)
	case !s.Logged:
		proof := ": no nonce was used"
		if shell.TrustsOneNode(c) {
			proof = ", according to the only node in --api\n  Before you sign a new command, another node can confirm that: tallyvault explain " + phrase.Quote(s.ID) + " --api URL"
		}
		return shell.Prosef(c, "%s  refused before it was logged%s\n", words.Refusal(shell.KnownMoney(c), s.Code, s.Cause, s.Recovery, s.Fields), proof)
	case shell.Brief(c, c.App.Writer):
		return shell.Prosef(c, "%s", words.BriefOutcome(shell.KnownMoney(c), s.Outcome)+waits)
	}
	return shell.Prosef(c, "%s", words.Outcome(shell.KnownMoney(c), s.Outcome)+waits)
}

func CommandName(e envelope.Envelope) string {
	parsed, err := command.Parse(e)
	if err != nil {
		return "unknown" // commands are parsed before they are sent
	}
	return parsed.Name()
}

// saveUnresolved saves a command with an unknown outcome, unless --out has. The person can then send the
// same bytes again.
func saveUnresolved(c *cli.Context, e envelope.Envelope, status shell.ExitStatus) {
	if status != shell.ExitUnknown || c.IsSet("out") {
		return
	}
	path := fmt.Sprintf("%s-%s.json", CommandName(e), e.Identity().String()[:16])
	if whole, err := filepath.Abs(path); err == nil && shell.InPage(c) {
		path = whole
	}
	if err := shell.CreateFile(path, append(e.JSON(), '\n')); err != nil {
		shell.PrintMessage(c, "The signed command could not be saved (%v). It is:\n%s\n", err, e.JSON())
		return
	}
	shell.PrintMessage(c, "The signed command is in %s. Send it again: tallyvault submit %s\nDo not sign a new one instead: both could take effect.\n", path, phrase.Quote(path))
}

// reportAndSave prints the outcome of a command that was sent. If that is unknown and --out has not
// saved the command, it does.
func reportAndSave(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, err error) error {
	_, status, err := ReportSent(ctx, c, node, e, outcome, err)
	saveUnresolved(c, e, status)
	return shell.StatusOr(status, err)
}
