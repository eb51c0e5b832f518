package signing

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// submitResult is the JSON output for one submitted command.
type submitResult struct {
	api.Outcome
	// Logged is false for a command refused before it was logged. It used no nonce, if two nodes agree on that.
	Logged  bool   `json:"logged"`
	Unknown bool   `json:"unknown,omitempty"`
	Error   string `json:"error,omitempty"`
}

// submitResultOf reads the answer to a submission. The error is for a command that no node has received.
func submitResultOf(e envelope.Envelope, outcome api.Outcome, answer error) (submitResult, error) {
	s := submitResult{Outcome: outcome, Logged: outcome.ID != ""}
	s.ID = e.Identity().String()
	switch refused, ok := errors.AsType[*client.Refused](answer); {
	case ok && errors.Is(refused, client.ErrUnknown):
		s.Unknown, s.Error = true, "this program does not know the code of the refusal: "+refused.Code+": "+refused.Detail
	case ok && refused.Unconfirmed:
		s.Unknown, s.Error = true, "one node refused it, and no other node confirms that: "+refused.Code+": "+refused.Detail
	case ok && !s.Logged:
		s.Command, s.Code, s.Cause, s.Recovery, s.Fields = CommandName(e), refused.Code, refused.Cause, refused.Recovery, refused.Fields
	case ok:
	case errors.Is(answer, client.ErrUnknown):
		s.Unknown = true
		s.Error, _ = words.Cause(answer)
	case answer != nil:
		return s, fmt.Errorf("sending command %s: %w", e.Identity(), answer)
	}
	return s, nil
}

// isKnown reports whether the answer to a submission is an outcome, or a refusal that counts.
func isKnown(answer error) bool {
	s, err := submitResultOf(envelope.Envelope{}, api.Outcome{}, answer)
	return err == nil && !s.Unknown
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
		cause := strings.TrimPrefix(s.Error, client.ErrUnknown.Error()+": ")
		return shell.Prosef(c, "the outcome of %s is not known: %s\n  Send the same file again: it takes effect at most once.\n", s.ID, cause)
	case !s.Logged:
		proof := ": no nonce was used"
		if shell.TrustsOneNode(c) {
			proof = ", according to the only node in --api\n  Before you sign a new command, another node can confirm that: tallyvault explain " + phrase.Quote(s.ID) + " --api URL"
		}
		return shell.Prosef(c, "%s  refused before it was logged%s\n", words.Refusal(shell.KnownMoney(c), s.Code, s.Cause, s.Recovery, s.Fields), proof)
	case shell.Brief(c, c.App.Writer), shell.InPage(c): // a page lists the receipts itself
		return shell.Prosef(c, "%s", words.BriefOutcome(shell.KnownMoney(c), s.Outcome)+waits)
	}
	return shell.Prosef(c, "%s", words.Outcome(shell.KnownMoney(c), s.Outcome)+waits)
}

// nameRefusedLines lists the refused lines of a statement, of which its outcome has only the positions.
func nameRefusedLines(c *cli.Context, e envelope.Envelope, o api.Outcome) {
	parsed, err := command.Parse(e)
	if err != nil {
		return // commands are parsed before they are sent
	}
	if b, is := parsed.Body().(*fsm.RecordStatement); is {
		shell.PrintMessage(c, "%s", words.RefusedLines(shell.KnownMoney(c), b, o.Refused))
	}
}

func CommandName(e envelope.Envelope) string {
	parsed, err := command.Parse(e)
	if err != nil {
		return "unknown" // commands are parsed before they are sent
	}
	return parsed.Name()
}

// waiting is the JSON output for a command that waits for more signatures.
type waiting struct {
	ID      string `json:"id"`
	Command string `json:"command"`
	Missing int    `json:"missing"`
	Nodes   int    `json:"nodes"` // that keep it

	Recorded bool `json:"recorded,omitempty"` // the cluster has the same already, so this one was not posted
}

// printWaiting prints how many admins must still approve a posted command.
func (j *job) printWaiting(e envelope.Envelope, posted client.Posted) error {
	result := waiting{ID: e.Identity().String(), Command: CommandName(e), Missing: posted.Missing, Nodes: posted.Kept}
	text := fmt.Sprintf("%s %s waits for %s, who can approve it: tallyvault command approve %s\n",
		result.Command, review.ShortID(e), moreAdmins(posted.Missing), phrase.Quote(review.ShortID(e)))
	if shell.InPage(j.c) {
		text = fmt.Sprintf("%s %s waits for %s.\n", result.Command, review.ShortID(e), moreAdmins(posted.Missing))
	} else if j.printsOneID() {
		text = fmt.Sprintf("%s waits for %s.\n", result.Command, moreAdmins(posted.Missing))
	}
	return shell.PrintProse(j.c, result, text)
}
