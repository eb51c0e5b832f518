package claim

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	clitreasury "github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func payCommand() *cli.Command {
	flags := signing.ThresholdFlags(append(clitreasury.AccountFlags(), monthFlag(), shell.RowsFlag(),
		&cli.IntFlag{Name: "part", Usage: "`NUMBER` of the payment: 1 pays what is released although the claim is still open, 2 the rest"},
		&cli.StringFlag{Name: "format", Usage: "`FORMAT` sepa, for a file that the bank takes (default: a list, xlsx or CSV by the name in --out)"})...)
	return &cli.Command{
		Name: "pay", Usage: "record the bank transfers for claims, and write their list", ArgsUsage: "[CLAIM...]",
		Description: `Pays the released money of each claim to the registered account of its company. The reference
follows from the claim's name, so the cluster refuses a second payment. One admin posts the
command and the others approve it. Then write the list, and make each transfer once.

   tallyvault claim pay --month 2026-11 --key ann.key --post
   tallyvault command approve ID --key ben.key
   tallyvault claim pay --month 2026-11 --out transfers.csv

If all keys are at hand, give --key for each, --submit and --out. A claim that is still open is left
out, and the exit status is 1. So is one whose money a waiting debit takes, or whose account is
being replaced. A SEPA file has all transfers of one command, and always the same ID. If the claims
are in several files, the newest is written, and the others are named.`,
		Flags: append(slices.DeleteFunc(flags, func(f cli.Flag) bool { return f.Names()[0] == "out" || f.Names()[0] == "dry-run" }), shell.OutFlag("the transfers")),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			switch mode, part := signing.ModeOf(c), c.Int("part"); {
			case c.IsSet("part") && (part < 1 || part > claim.MaxParts):
				return shell.Usage("--part %d: want 1 to %d", part, claim.MaxParts)
			case c.IsSet("format") && c.String("format") != "sepa":
				return shell.Usage("--format %q: want sepa, or leave it out for a list", c.String("format"))
			case mode.Post == c.IsSet("out") && !mode.Check:
				return shell.Usage("give --post to propose the transfers, or --out FILE for their list, with --submit if all keys are at hand")
			}
			return needsClaims(c)
		}, "genesis"),
		Action: connected(pay),
	}
}

// paying is a run of claim pay.
type paying struct {
	*run
	claims  []api.Claim
	left    []string // the reason for each claim that is not paid
	planned bool     // false in a run that continues an interrupted one
}

func pay(r *run) (err error) {
	p := &paying{run: r}
	if p.claims, err = r.claims(); err != nil {
		return err
	}
	if signing.ModeOf(r.c).ToFile() {
		err = p.writeApproved()
	} else {
		err = clitreasury.Payment{Plan: p.plan, Write: p.write, Owns: p.owns}.Run(r.c)
	}
	if len(p.left) == 0 {
		return err
	}
	if err != nil { // its status and advice come first
		r.say("Not paid:\n%s\n", listed(p.left))
		return err
	}
	return fmt.Errorf("not paid:\n%s", listed(p.left))
}

// owns reports whether a reference is that of a named claim.
func (p *paying) owns(reference string) bool {
	return slices.ContainsFunc(p.claims, func(c api.Claim) bool { return nameOf(c).HasReference(reference) })
}

// due returns the transfers that can be recorded, and notes the claims that must wait. It leaves out some references.
func (p *paying) due(sent ...string) ([]payouts.Transfer, error) {
	ctx, cancel := p.step()
	defer cancel()
	bank, err := clitreasury.ReadBank(ctx, p.c, p.node)
	if err != nil {
		return nil, err
	}
	if bank.ByHand = !p.c.IsSet("format"); !bank.ByHand {
		if _, err := clitreasury.PayingAccount(p.c); err != nil {
			return nil, err
		}
	}
	payments := fund.Pay(p.claims, bank.Accounts, p.c.Int("part"), p.money)
	for _, note := range payments.Notes {
		p.say("%s\n", note)
	}
	p.planned = true
	payments.Due = slices.DeleteFunc(payments.Due, func(row fsm.PayoutRow) bool { return slices.Contains(sent, row.Reference) })
	ready, apart := payouts.Plan(words.Each(payments.Due, bank.Unrequested), bank)
	p.left = payments.Left
	for _, t := range apart {
		p.left = append(p.left, payouts.Describe(t.Withdrawal, p.money)+": "+t.Why())
	}
	return ready, nil
}

// plan returns the rows of the commands. A file for the bank has the transfers of one command.
func (p *paying) plan() (commands [][]fsm.PayoutRow, err error) {
	ready, err := p.due()
	if err != nil {
		return nil, err
	}
	rest, err := payouts.Rows("", ready)
	if err != nil {
		return nil, err
	}
	if len(rest) == 0 && !clitreasury.Submits(p.c) {
		p.say("Nothing is to be signed.\n")
	}
	for len(rest) > 0 {
		if len(commands) == 1 && p.c.IsSet("format") && clitreasury.Submits(p.c) {
			p.left = append(p.left, phrase.Count(uint64(len(rest)), "further transfer")+": the file is full, so run the command again with another --out")
			break
		}
		rows := payouts.Fitting(shell.FirstRows(p.c, rest))
		commands, rest = append(commands, rows), rest[len(rows):]
	}
	return commands, nil
}

// writeApproved writes the transfers that the admins have recorded, and notes those that they have not.
func (p *paying) writeApproved() error {
	ready, err := p.due()
	if err != nil {
		return err
	}
	for _, t := range ready {
		p.left = append(p.left, fmt.Sprintf("%s: the admins have not approved %s yet; propose it with --post, or find it with tallyvault command list",
			t.Withdrawal.Account, p.money.Amount(t.Withdrawal.Amount)))
	}
	return p.write(nil)
}

// write writes the transfers that this run has sent. Without any, it writes all for which the bank has not answered.
func (p *paying) write(sent []string) error {
	if !p.planned {
		rest, err := p.due(sent...)
		if err != nil {
			return err
		}
		for _, t := range rest {
			p.left = append(p.left, payouts.Describe(t.Withdrawal, p.money)+": the interrupted run did not have it, so run the command again with another --out")
		}
	}
	references := sent
	for _, c := range p.claims {
		for _, made := range c.Payments {
			switch reference := nameOf(c).Reference(made.Part); {
			case made.State != treasury.Sent.String() || p.c.IsSet("part") && made.Part != p.c.Int("part"):
			case len(sent) == 0:
				references = append(references, reference)
			case !slices.Contains(sent, reference):
				p.say("Not in the list: %s of %s, which an earlier run has recorded.\n", made.Reference, c.Name())
			}
		}
	}
	return clitreasury.WriteClaims(p.c, references, p.run.write)
}
