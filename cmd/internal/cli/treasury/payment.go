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

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/limited"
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
}

// ProposePayouts posts commands with rows for the other admins, or only explains them.
func ProposePayouts(c *cli.Context, commands [][]fsm.PayoutRow) error {
	return signing.RunSeveral(c, "payout", len(commands), func(i int, h fsm.ThresholdHeader) any {
		return fsm.Payout{ThresholdHeader: h, Payouts: commands[i]}
	})
}

// Submit records the references and writes the transfers. The signed commands are saved beside --out before they
// are sent. After an interruption the next run sends them again, which takes effect once, and writes what they recorded.
func (p Payment) Submit(c *cli.Context) error {
	saved := ""
	if out := c.String("out"); out != "" && out != "-" {
		saved = out + ".command"
	}
	signed, err := interrupted(c, saved)
	resumed := len(signed) > 0
	if err == nil && !resumed {
		signed, err = p.sign(c, saved)
	}
	if err != nil {
		return err
	}
	references := referencesIn(signed)
	if len(references) == 0 {
		return p.Write(nil)
	}
	status, err := sendPayouts(c, signed)
	if err == nil && status != shell.ExitUnknown {
		err = p.Write(references)
	}
	_, undated := payouts.TimeOf(payouts.FileOf(references[0]))
	switch {
	case errors.Is(err, errNotRecorded) && status != shell.ExitDone: // the outcome has the reason
		err = nil
	case status == shell.ExitUnknown || err != nil && !errors.Is(err, errLeftOut):
		adviseAfterInterruption(c, saved, references[0])
		return shell.StatusOr(status, err)
	case resumed || undated == nil: // a repeated command may be refused, and an owner may cancel her withdrawal
		status = shell.ExitDone
	}
	if saved != "" {
		err = errors.Join(err, os.Remove(saved))
	}
	return shell.StatusOr(status, err)
}

func adviseAfterInterruption(c *cli.Context, saved, reference string) {
	if saved != "" {
		shell.PrintMessage(c, "Run the same command again: it continues with %s.\n", saved)
	} else if id := payouts.FileOf(reference); id != "" {
		shell.PrintMessage(c, "If the references are recorded, this writes the list: %s\n", againCommand(id))
	}
}

// sign signs the commands of the plan, and saves each on a line.
func (p Payment) sign(c *cli.Context, saved string) (signed []envelope.Envelope, err error) {
	commands, err := p.Plan()
	if err != nil || len(commands) == 0 {
		return nil, err
	}
	if _, err := os.Lstat(c.String("out")); err == nil {
		return nil, shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", c.String("out")), "Name another file. Nothing was signed.")
	}
	var lines []byte
	for _, rows := range commands {
		e, g, err := signing.BuildThreshold(c, "payout", func(h fsm.ThresholdHeader) (any, error) { return fsm.Payout{ThresholdHeader: h, Payouts: rows}, nil })
		if err == nil {
			e, err = signing.ReviewAndSign(c, e, g)
		}
		if err != nil {
			return nil, err
		}
		signed, lines = append(signed, e), append(append(lines, e.JSON()...), '\n')
	}
	if saved == "" {
		return signed, nil
	}
	return signed, shell.CreateFile(saved, lines)
}

func sendPayouts(c *cli.Context, signed []envelope.Envelope) (worst shell.ExitStatus, err error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return worst, err
	}
	defer done()
	for _, e := range signed {
		outcome, err := node.Submit(ctx, e)
		_, status, err := signing.ReportSent(ctx, c, node, e, outcome, err)
		if worst = max(worst, status); err != nil {
			return worst, err
		}
	}
	return worst, nil
}

// interrupted returns the commands that an interrupted run has saved, if their transfers are not written yet.
func interrupted(c *cli.Context, saved string) (signed []envelope.Envelope, err error) {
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
	file, _ := limited.ReadFile(c.String("out"), maxBankFile) // usually there is none
	if slices.ContainsFunc(references, func(reference string) bool { return bytes.Contains(file, []byte(reference)) }) {
		return nil, os.Remove(saved) // only the removal was interrupted
	}
	shell.PrintMessage(c, "Continuing with the transfers of %s, which an earlier run has signed.\n", cmp.Or(payouts.FileOf(references[0]), saved))
	return signed, nil
}

// referencesIn returns the references that commands record. It returns none if one of them is no payout.
func referencesIn(list []envelope.Envelope) (references []string) {
	for _, e := range list {
		parsed, err := command.Parse(e)
		if err != nil || parsed.Type != fsm.TypePayout {
			return nil
		}
		for _, row := range words.PayoutRows(parsed.Body().(*fsm.Payout)) {
			references = append(references, row.Reference)
		}
	}
	return references
}
