package treasury

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	// maxBankFile bounds a file for the bank: 400 transfers take less than 300 KiB.
	maxBankFile = 1 << 20
	// maxSavedCommands bounds the file with the commands of an interrupted run.
	maxSavedCommands = 16 << 20
)

// A Payment is one run of a verb that records the references of transfers, and then writes them.
type Payment struct {
	// Plan returns the rows of each command to sign.
	Plan func() ([][]fsm.PayoutRow, error)
	// Write writes the transfers with the references that this run has sent, which may be none.
	Write func(references []string) error
	// Owns reports whether a run with these arguments can have made some rows. Only then does it continue with them.
	Owns func(rows []fsm.PayoutRow) (bool, error)
}

// Run takes the payment as far as the flags say. With --submit it also writes the transfers. The signed commands are
// saved beside --out before they are sent. After an interruption the next run sends them again, which takes effect
// once, and writes what they recorded.
func (p Payment) Run(c *cli.Context) error {
	out, saved := c.String("out"), ""
	if !Submits(c) {
		results, err := p.send(c, out, nil)
		if err != nil {
			return err
		}
		return results.Err(c)
	}
	if out != "" && out != "-" {
		saved = out + ".command"
	}
	earlier, err := p.interrupted(c, saved)
	if err != nil {
		return err
	}
	var results signing.Results
	if len(earlier) > 0 {
		results, err = signing.Resend(c, earlier, resumeAdvice(saved, earlier))
	} else {
		results, err = p.send(c, "", func(signed []envelope.Envelope) (string, error) {
			return resumeAdvice(saved, signed), save(saved, signed)
		})
	}
	if err == nil {
		err = p.finish(c, results, saved, len(earlier) > 0)
	}
	if _, gone := os.Lstat(saved); err != nil && len(earlier) > 0 && gone == nil {
		shell.PrintMessage(c, "Each run with this --out continues with %s. For other payments, name another --out.\n", saved)
	}
	return err
}

// finish writes the transfers of the commands that were sent, and then removes the saved ones.
func (p Payment) finish(c *cli.Context, results signing.Results, saved string, resumed bool) error {
	if len(results) == 0 {
		return p.Write(nil)
	}
	refused, err := results.Err(c), errNotRecorded
	references := ownReferences(results)
	if len(references) > 0 {
		err = p.Write(references)
	}
	switch {
	case refused != nil && errors.Is(err, errNotRecorded): // the outcome has the reason
		err = refused
	case err != nil && !errors.Is(err, errLeftOut):
		return err
	case err == nil && !isComplete(references[0], resumed):
		err = refused
	}
	if saved != "" {
		if err := os.Remove(saved); err != nil {
			return err
		}
	}
	return err
}

// ownReferences returns the references that only these commands can have recorded. Those of a file or a list have the
// command's own ID. Another command may have recorded that of a claim, and written its transfer.
func ownReferences(results signing.Results) (own []string) {
	for _, r := range results {
		for i, reference := range referencesIn([]envelope.Envelope{r.Command}) {
			refused := slices.ContainsFunc(r.Outcome.Refused, func(rows api.RefusedReadings) bool { return slices.Contains(rows.Positions, i) })
			if bankname.FileOf(reference) != "" || r.Outcome.Accepted && !refused {
				own = append(own, reference)
			}
		}
	}
	return own
}

// isComplete reports whether written transfers leave nothing unpaid, whatever was refused. An owner may cancel her
// withdrawal in a file, and a repeated command may have expired since it took effect.
func isComplete(reference string, resumed bool) bool {
	id := bankname.FileOf(reference)
	return payouts.IsFile(id) || id != "" && resumed
}

// Submits reports whether a run records references at once, so that it can write their transfers.
func Submits(c *cli.Context) bool { return signing.ModeOf(c).Submit && signing.ModeOf(c).Sends() }

// send gives the commands of the plan to the sender. out is the file for the commands, or "".
func (p Payment) send(c *cli.Context, out string, keep func([]envelope.Envelope) (string, error)) (signing.Results, error) {
	commands, err := p.Plan()
	if err != nil || len(commands) == 0 {
		return nil, err
	}
	if _, err := os.Lstat(c.String("out")); err == nil && Submits(c) {
		return nil, shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", c.String("out")), "Name another file. Nothing was signed.")
	}
	build := func(i int, h fsm.ThresholdHeader) (any, error) {
		return fsm.Payout{ThresholdHeader: h, Payouts: commands[i]}, nil
	}
	return signing.Multisig{Name: "payout", N: len(commands), Build: build, Out: out, Keep: keep}.Run(c)
}

func resumeAdvice(saved string, signed []envelope.Envelope) string {
	if saved != "" {
		return "Run the same command again: it continues with " + saved + "."
	}
	if id := bankname.FileOf(referencesIn(signed)[0]); id != "" {
		return "If the references are recorded, this writes the list: " + againCommand(id)
	}
	return "Run the same command again: the cluster accepts the reference of a claim once."
}

// save writes signed commands to a file, each on a line. A run without a file saves nothing.
func save(path string, signed []envelope.Envelope) error {
	if path == "" {
		return nil
	}
	lines := bytes.Join(words.Each(signed, envelope.Envelope.JSON), []byte("\n"))
	if err := smallfile.CreateWithMode(path, bytes.NewReader(lines), durable.Private); err != nil {
		return shell.WithAdvice(fmt.Errorf("saving the signed commands: %w", err), "Nothing was sent. Name another --out.")
	}
	return nil
}

// interrupted returns the commands that an interrupted run has saved, if their transfers are not written yet.
func (p Payment) interrupted(c *cli.Context, saved string) (signed []envelope.Envelope, err error) {
	text, err := limited.ReadFile(saved, maxSavedCommands)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for documents := json.NewDecoder(bytes.NewReader(text)); documents.More(); {
		var document json.RawMessage
		if err := documents.Decode(&document); err != nil {
			return nil, fmt.Errorf("%s: %w", saved, err)
		}
		e, err := command.Read(document)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", saved, err)
		}
		signed = append(signed, e)
	}
	references := referencesIn(signed)
	if len(references) == 0 || !payouts.IsReference(references[0]) {
		return nil, fmt.Errorf("%s is no command with the transfers of a file", saved)
	}
	if owned, err := p.Owns(rowsIn(signed)); err != nil {
		return nil, err
	} else if !owned {
		return nil, shell.WithAdvice(fmt.Errorf("an interrupted run has signed a payment in %s, which is not among those of this run, or has another amount", saved),
			"This run has sent nothing. If that run was right, repeat it with its own arguments, since its payments may be recorded. For this one, name another --out.")
	}
	file, _ := limited.ReadFile(c.String("out"), maxBankFile) // usually there is none
	if slices.ContainsFunc(references, func(reference string) bool { return bytes.Contains(file, []byte(reference)) }) {
		return nil, os.Remove(saved) // only the removal was interrupted
	}
	shell.PrintMessage(c, "Continuing with the transfers of %s, which an earlier run has signed.\n", cmp.Or(bankname.FileOf(references[0]), saved))
	return signed, nil
}

func referencesIn(list []envelope.Envelope) []string {
	return words.Each(rowsIn(list), func(row fsm.PayoutRow) string { return row.Reference })
}

// rowsIn returns the rows that commands record. It returns none if one of them is no payout.
func rowsIn(list []envelope.Envelope) (rows []fsm.PayoutRow) {
	for _, e := range list {
		parsed, err := command.Parse(e)
		if err != nil || parsed.Type != fsm.TypePayout {
			return nil
		}
		rows = append(rows, words.PayoutRows(parsed.Body().(*fsm.Payout))...)
	}
	return rows
}
