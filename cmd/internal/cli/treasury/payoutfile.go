package treasury

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// recordPayouts records the references of all withdrawals that are ready. With --submit it then writes their file or list.
func recordPayouts(c *cli.Context) error {
	out, format, submits := c.String("out"), c.String("format"), Submits(c)
	if submits && format != formatText && (out == "" || out == "-") {
		return shell.Usage("--out must name the file for the transfers: after an interruption, the same command continues with it")
	}
	if submits && format == formatSEPA {
		if _, err := PayingAccount(c); err != nil {
			return err
		}
	}
	id := ""
	plan := func() ([][]fsm.PayoutRow, error) {
		p, err := readPayouts(c)
		if err != nil {
			return nil, err
		}
		if submits && format != formatSEPA && !p.bank.ByHand {
			return nil, shell.Usage("--submit writes a file for the bank: add --format sepa, or --by-hand for a list")
		}
		if submits && format == formatSEPA {
			if written, err := p.isWritten(c, out); written || err != nil {
				return nil, err
			}
		}
		id = payouts.NewID(time.Now(), uint16(rand.Uint32()))
		if p.bank.ByHand {
			id = payouts.NewListID(time.Now(), uint16(rand.Uint32()))
		}
		return p.prepare(c, id)
	}
	write := func(references []string) error {
		if len(references) == 0 {
			return nil
		}
		return writeAgain(c, bankname.FileOf(references[0]))
	}
	owns := func(rows []fsm.PayoutRow) (bool, error) { return ownsPayouts(c, rows) }
	if err := (Payment{Plan: plan, Write: write, Owns: owns}).Run(c); err != nil || !signing.ModeOf(c).Post {
		return err
	}
	shell.Advise(c, "When it is approved, write the transfers:", againCommand(id))
	return nil
}

// ownsPayouts reports whether the flags of a run allow the rows of an interrupted one.
func ownsPayouts(c *cli.Context, rows []fsm.PayoutRow) (bool, error) {
	p, err := readPayouts(c)
	return !slices.ContainsFunc(rows, func(row fsm.PayoutRow) bool {
		id, w := bankname.FileOf(row.Reference), p.bank.Open[fsm.Identity(row.Withdrawal).String()]
		retries := w.State == treasury.Failed.String() && w.Reference != row.Reference
		return id == "" || bankname.IsList(id) != p.bank.ByHand || retries && !p.bank.Retry
	}), err
}

// isWritten reports whether a complete file for the bank is there. It is an error if payments came after it.
func (p pendingPayouts) isWritten(c *cli.Context, out string) (bool, error) {
	file, err := limited.ReadFile(out, maxBankFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	id := sepa.ID(file)
	if err != nil || id == "" {
		return false, errors.Join(err, fmt.Errorf("%s exists already and is no file for a bank: name another file", out))
	}
	shell.PrintMessage(c, "%s is complete, with the transfers of %s. It stays as it is.\n", out, id)
	if len(p.Ready) > 0 {
		return true, shell.WithAdvice(fmt.Errorf("%s came after it", phrase.Count(uint64(len(p.Ready)), "payout")), "Name another file for them: --out FILE.")
	}
	return true, nil
}

// againCommand returns the command that writes recorded transfers.
func againCommand(id string) string {
	if bankname.IsList(id) {
		return "tallyvault treasury payouts --format csv --again " + phrase.Quote(id) + " --out FILE"
	}
	return "tallyvault treasury payouts --format sepa --again " + phrase.Quote(id) + " --out FILE"
}

// prepare shows the transfers that are ready, and returns the rows of the one command that records their references.
func (p pendingPayouts) prepare(c *cli.Context, id string) ([][]fsm.PayoutRow, error) {
	if err := shell.Connected(p.addTexts)(c); err != nil {
		return nil, err
	}
	if !bankname.Euros(p.bank.Money) && !p.bank.ByHand {
		return nil, shell.WithAdvice(fmt.Errorf("the money of this cluster is written like %s, and a SEPA file needs euros with cents", p.bank.Money.Amount("1250")),
			"For a list of transfers in this money, use --format csv. If it is euros, name it once: tallyvault asset set --name Euro --symbol EUR --decimals 2 --post")
	}
	for _, t := range p.Apart {
		shell.PrintMessage(c, "Not in the file: %s to %s: %s (withdrawal %s)\n", p.bank.Money.Amount(t.Withdrawal.Amount), quoted.Text(t.Withdrawal.Payee), t.Why(), t.Withdrawal.ID)
	}
	if len(p.Ready) == 0 {
		err := errors.New("no transfer is to be made")
		if i := slices.IndexFunc(p.Files, func(f payoutFile) bool { return f.ID != "" }); i >= 0 {
			err = shell.WithAdvice(err, "To write the last file again: %s", againCommand(p.Files[i].ID))
		}
		return nil, err
	}
	for _, t := range p.Ready {
		if !p.bank.ByHand && t.To.LacksAddress(p.bank.Own) {
			shell.PrintMessage(c, "%s has no postal address. Some banks refuse a transfer across the border of the EEA without one.\n", quoted.Text(payouts.Address(t.Withdrawal)))
		}
	}
	rows, err := payouts.Rows(id, shell.FirstRows(c, p.Ready))
	if err != nil {
		return nil, err
	}
	rows = payouts.Fitting(rows)
	if more := len(p.Ready) - len(rows); more > 0 {
		shell.PrintMessage(c, "One file has at most %s. Run the command again with another --out for the other %d.\n", phrase.Count(uint64(len(rows)), "transfer"), more)
		p.Ready = p.Ready[:len(rows)]
	}
	list := fmt.Sprintf("%s, %s in all, as %s:\n%s\n", phrase.Count(uint64(len(rows)), "transfer"), p.bank.Money.Amount(payouts.Sum(p.Ready)), id,
		p.table(terminal.WidthOf(c.App.ErrWriter)))
	if shell.ShowsReviews(c) {
		shell.Preface(c).Full = list
	} else {
		shell.PrintMessage(c, "%s", list)
	}
	return [][]fsm.PayoutRow{rows}, nil
}

// addTexts adds the texts for the recipients. A transfer without one is listed apart.
func (p *pendingPayouts) addTexts(ctx context.Context, c *cli.Context, node *client.Client) error {
	ready := p.Ready
	p.Ready = nil
	described, err := narrow.Each(ctx, ready, func(ctx context.Context, t payouts.Transfer) (payouts.Transfer, error) {
		var err error
		if t.Text, err = textForRecipient(ctx, c, node, t.Withdrawal); err != nil {
			t.Problem = err.Error()
		}
		return t, nil
	})
	for _, t := range described {
		if t.Problem != "" {
			p.Apart = append(p.Apart, t)
			continue
		}
		p.Ready = append(p.Ready, t)
	}
	return err
}
