package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func waitFinalFlag() cli.Flag {
	return &cli.BoolFlag{Name: "wait-final", Usage: "wait until the outcome is final: covered by a checkpoint that the committee has cosigned"}
}

func submitCommand() *cli.Command {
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
		Flags:  append(clusterFlags(), jsonFlag(), waitFinalFlag(), usedReferencesFlag()),
		Action: submit,
	}
}

func submit(c *cli.Context) error {
	if err := requireArguments(c, 1, -1); err != nil {
		return err
	}
	var list []envelope.Envelope
	for _, path := range c.Args().Slice() {
		e, err := readCommand(c, path)
		if err != nil {
			return err
		}
		if len(e.Signatures) == 0 {
			return withAdvice(fmt.Errorf("%s is not signed", path), "Sign it first: tallyvault sign %s --key FILE.", phrase.Quote(path))
		}
		list = append(list, e)
	}
	g, err := optionalGenesis(c)
	if err != nil {
		return err
	}
	for i, e := range list {
		if err := checkCluster(e, g); err != nil {
			return fmt.Errorf("%s: %w", c.Args().Get(i), err)
		}
		if err := checkReferencesIn(c, e); err != nil {
			return fmt.Errorf("%s: %w", c.Args().Get(i), err)
		}
	}
	ctx, node, done, err := connect(c)
	if err != nil {
		return err
	}
	defer done()
	worst := exitStatus(exitDone)
	for _, e := range list {
		_, status, err := send(ctx, c, node, e)
		if err != nil {
			return err
		}
		worst = max(worst, status)
	}
	if worst != exitDone {
		return worst
	}
	return nil
}

// submitResult is the JSON output for one submitted command.
type submitResult struct {
	api.Outcome
	// Logged is false for a command refused before it was logged. It used no nonce, if two nodes agree on that.
	Logged  bool   `json:"logged"`
	Unknown bool   `json:"unknown,omitempty"`
	Error   string `json:"error,omitempty"`
}

// send submits one command and prints its outcome. The status covers refused commands and
// unknown outcomes. After an error, nothing more should be sent.
func send(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope) (api.Outcome, exitStatus, error) {
	outcome, err := node.Submit(ctx, e)
	return reportSent(ctx, c, node, e, outcome, err)
}

// sendNumbered signs a command with one signature, sends it and prints its outcome. If another
// terminal with the same key uses the nonce first, the command gets the next one. --out names a
// file for the command, which is written before the command is sent. Without it, a command with
// an unknown outcome is saved.
func sendNumbered(ctx context.Context, c *cli.Context, node *client.Client, unsigned envelope.Envelope, key keyfile.Key) (api.Outcome, exitStatus, error) {
	written := false
	e, outcome, err := node.SubmitNumbered(ctx, unsigned, key.Ed25519(), func(e envelope.Envelope) error {
		text := append(e.JSON(), '\n')
		switch {
		case !c.IsSet("out"):
			return nil
		case written: // by this command, which can never take effect any more
			return smallfile.Replace(c.String("out"), bytes.NewReader(text), 0o644)
		}
		written = true
		return createFile(c.String("out"), text)
	})
	if len(e.Signatures) == 0 {
		return outcome, exitRefused, err
	}
	outcome, status, err := reportSent(ctx, c, node, e, outcome, err)
	if status == exitUnknown && !c.IsSet("out") {
		saveUnresolved(c, e)
	}
	return outcome, status, err
}

// reportSent prints the outcome of a command that was sent.
func reportSent(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, err error) (api.Outcome, exitStatus, error) {
	if c.Bool("wait-final") && outcome.ID != "" && !outcome.Final {
		awaited, waiting := node.AwaitCheckpoint(ctx, outcome)
		if waiting != nil {
			return outcome, exitUnknown, waiting
		}
		outcome = awaited
	}
	s := submitResult{Outcome: outcome, Logged: outcome.ID != ""}
	s.ID = e.Identity().String()
	status := exitStatus(exitDone)
	switch refused, ok := errors.AsType[*client.Refused](err); {
	case ok && errors.Is(refused, client.ErrUnknown):
		s.Unknown, s.Error, status = true, "this program does not know the code of the refusal: "+refused.Code+": "+refused.Detail, exitUnknown
	case ok && refused.Unconfirmed:
		s.Unknown, s.Error, status = true, "one node refused it, and no other node confirms that: "+refused.Code+": "+refused.Detail, exitUnknown
	case ok && !s.Logged:
		s.Command, s.Code, s.Cause, s.Recovery, s.Fields = commandName(e), refused.Code, refused.Cause, refused.Recovery, refused.Fields
		status = exitRefused
	case ok:
		status = exitRefused
	case errors.Is(err, client.ErrUnknown):
		s.Unknown, status = true, exitUnknown
		s.Error, _ = words.Cause(err)
	case len(outcome.Refused) > 0:
		status = exitRefused // some of its readings
	case err != nil:
		return outcome, exitRefused, fmt.Errorf("sending command %s: %w", e.Identity(), err)
	}
	return outcome, status, printOutcome(c, s)
}

// printOutcome prints the outcome of a command as text or as one line of JSON.
func printOutcome(c *cli.Context, s submitResult) error {
	if c.Bool("json") {
		line, err := json.Marshal(s)
		if err != nil {
			return err
		}
		return printf(c, "%s\n", line)
	}
	switch {
	case s.Unknown:
		return printf(c, "the outcome of %s is not known: %s\n  Send the same file again: it takes effect at most once.\n", s.ID, s.Error)
	case !s.Logged:
		proof := ": no nonce was used"
		if trustsOneNode(c) {
			proof = ", according to the only node in --api\n  Before you sign a new command, another node can confirm that: tallyvault explain " + phrase.Quote(s.ID) + " --api URL"
		}
		return printf(c, "%s  refused before it was logged%s\n", words.Refusal(knownMoney(c), s.Code, s.Cause, s.Recovery, s.Fields), proof)
	}
	return printf(c, "%s", words.Outcome(knownMoney(c), s.Outcome))
}

func commandName(e envelope.Envelope) string {
	parsed, err := command.Parse(e)
	if err != nil {
		return "unknown" // send gets only commands that were parsed before
	}
	return parsed.Name()
}
