package claim

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	clitreasury "github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func payCommand() *cli.Command {
	flags := signing.ThresholdFlags(append(clitreasury.AccountFlags(), monthFlag(), shell.RowsFlag(), clitreasury.NotAtBankFlag(), clitreasury.TakeFromFlag(),
		&cli.IntFlag{Name: "part", Usage: "`NUMBER` of the payment: 1 pays what is released although the claim is still open, 2 the rest once 1 is recorded"},
		&cli.StringFlag{Name: "share", Usage: "pay only this `PERCENT` of the payable money, such as 90, and retain the rest for the next --part"},
		shell.ChoiceFlag(cli.StringFlag{Name: "format", Usage: "`FORMAT` of a payment file for the bank", DefaultText: "a list, as xlsx or CSV according to --out"}, "sepa"))...)
	return &cli.Command{
		Name: "pay", Usage: "pay claims and write the list of bank transfers", ArgsUsage: "[CLAIM...]",
		Description: `Pays the released money of each claim to the registered account of its company. The reference
follows from the claim's name, so the cluster refuses a second payment. One admin posts the
command and the others approve it. Then write the list, and make each transfer once.

   tallyvault claim pay --month 2026-11 --key ann.key --post
   tallyvault command approve ID --key ben.key
   tallyvault claim pay --month 2026-11 --out transfers.csv

To retain a tenth, pay with --share 90, and later with --part 2. Each part follows the highest
recorded one, also after a transfer that was recalled or came back. "claim show" reports it.
Pass the same --share or --part for the list: without them, a remainder causes exit status 1.

If all keys are at hand, pass --key for each, --submit and --out. The command skips a claim and
exits with status 1 if the claim is still open, if a waiting debit or correction takes its money,
or if its account is being replaced.

Each transfer appears in only one document. In euros, write the SEPA file first: the list then has only the
other transfers. The file has the claims that you name. With --month it has those of the newest
command, and the other files are listed. From protocol version 4 on, the cluster records who has
each transfer. Before that, this computer remembers its own files and lists only.`,
		Flags:  append(slices.DeleteFunc(flags, func(f cli.Flag) bool { return f.Names()[0] == "out" || f.Names()[0] == "dry-run" }), shell.OutFlag("the transfers")),
		Before: shell.NeedsAnd(checkPayFlags, "genesis"),
		Action: connectedToAll(pay),
	}
}

func checkPayFlags(c *cli.Context) error {
	if _, err := orderOf(c); err != nil {
		return err
	}
	if err := clitreasury.CheckTakeFrom(c); err != nil {
		return err
	}
	switch mode := signing.ModeOf(c); {
	case c.IsSet("format") && c.String("format") != "sepa":
		return shell.Usage("--format %q: want sepa, or omit it for a list", c.String("format"))
	case mode.Post == c.IsSet("out") && !mode.Check:
		return shell.Usage("pass --post to propose the transfers, or --out FILE for their list, with --submit if all keys are at hand")
	}
	return needsClaims(c)
}

// orderOf reads the flags that say which money to pay.
func orderOf(c *cli.Context) (order fund.Order, err error) {
	order = fund.Order{Part: c.Int("part")}
	if c.IsSet("part") && (order.Part < 1 || order.Part > claim.MaxParts) {
		return order, shell.Usage("--part %d: want 1 to %d", order.Part, claim.MaxParts)
	}
	if c.IsSet("share") {
		if order.Share, err = fund.ParseShare(c.String("share")); err != nil {
			return order, shell.Usage("--share: %v", err)
		}
	}
	return order, nil
}

// paying is a run of claim pay.
type paying struct {
	*run
	order   fund.Order
	claims  []api.Claim
	left    []string // the reason for each claim that is not paid
	planned bool     // false in a run that continues an interrupted one
}

func pay(r *run) (err error) {
	p := &paying{run: r}
	if p.order, err = orderOf(r.c); err != nil {
		return err
	}
	books := r.early(func(ctx context.Context) { _, _ = review.ReadBooks(ctx, r.node, phrase.Money{}, nil) })
	if err := together(func() (err error) { p.claims, err = r.claims(); return err }, books); err != nil {
		return err
	}
	if signing.ModeOf(r.c).ToFile() {
		err = p.writeApproved()
	} else {
		err = clitreasury.Payment{Plan: p.plan, Write: p.write, Owns: p.ownsRows}.Run(r.c)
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

// ownsRows reports whether each row of an interrupted run is recorded for a named claim, or is what this run would sign.
func (p *paying) ownsRows(rows []fsm.PayoutRow) (bool, error) {
	ctx, cancel := p.step()
	defer cancel()
	bank, err := clitreasury.ReadBank(shell.ShareReads(ctx, p.c), p.c, p.node)
	if err != nil {
		return false, err
	}
	recorded := map[string]bool{}
	for _, c := range p.claims {
		for _, made := range c.Payments {
			recorded[nameOf(c).Reference(made.Part)] = true
		}
	}
	due := fund.Pay(p.claims, bank.Accounts, p.order, p.money).Due
	return !slices.ContainsFunc(rows, func(row fsm.PayoutRow) bool { return !recorded[row.Reference] && !slices.Contains(due, row) }), nil
}

// due returns the transfers that can be recorded, and notes the claims that must wait. It leaves out some references.
func (p *paying) due(toSign bool, sent ...string) ([]payouts.Transfer, error) {
	ctx, cancel := p.step()
	defer cancel()
	bank, err := clitreasury.ReadBank(shell.ShareReads(ctx, p.c), p.c, p.node)
	if err != nil {
		return nil, err
	}
	if bank.ByHand = !p.c.IsSet("format"); !bank.ByHand {
		if _, err := clitreasury.PayingAccount(p.c); err != nil {
			return nil, err
		}
	}
	payments := fund.Pay(p.claims, bank.Accounts, p.order, p.money)
	p.planned = true
	payments.Due = slices.DeleteFunc(payments.Due, func(row fsm.PayoutRow) bool { return slices.Contains(sent, row.Reference) })
	ready, apart := payouts.Plan(words.Each(payments.Due, bank.Unrequested), bank)
	p.showNotes(payments.Findings, toSign && len(ready) > 0)
	p.left = payments.Left
	for _, t := range apart {
		p.left = append(p.left, payouts.Describe(t.Withdrawal, p.money)+": "+t.Why())
	}
	return ready, nil
}

// plan returns the rows of the commands. A file for the bank has the transfers of one command.
func (p *paying) plan() (commands [][]fsm.PayoutRow, err error) {
	ready, err := p.due(true)
	if err != nil {
		return nil, err
	}
	rest, err := payouts.Rows("", ready)
	if err != nil {
		return nil, err
	}
	if signing.ModeOf(p.c).Post {
		rest = p.withoutPosted(rest)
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

// withoutPosted leaves out the rows that a posted command has already, and names that command. A posted command with
// other terms for one of the claims is out of date, so its rows are posted again.
func (p *paying) withoutPosted(due []fsm.PayoutRow) []fsm.PayoutRow {
	ctx, cancel := p.step()
	defer cancel()
	rest := slices.Clone(due)
	for _, posted := range signing.Posted(ctx, p.c, p.node, fsm.TypePayout) {
		b, pays := posted.Body().(*fsm.Payout)
		if !pays {
			continue
		}
		rows := words.PayoutRows(b)
		if slices.ContainsFunc(rows, func(row fsm.PayoutRow) bool { return p.owns(row.Reference) && !slices.Contains(due, row) }) {
			continue
		}
		before := len(rest)
		rest = slices.DeleteFunc(rest, func(row fsm.PayoutRow) bool { return slices.Contains(rows, row) })
		if len(rest) < before {
			next := "signs with: tallyvault command approve " + phrase.Quote(posted.Identity().String()[:12])
			if shell.InPage(p.c) {
				next = "approves that on their page Now."
			}
			p.say("Posted before: %s. The next admin %s\n", count(before-len(rest), "transfer"), next)
		}
	}
	return rest
}

// writeApproved writes the transfers that the admins have recorded, and notes those that they have not.
func (p *paying) writeApproved() error {
	ready, err := p.due(false)
	if err != nil {
		return err
	}
	next := "propose it with --post, or find it with tallyvault command pending"
	if shell.InPage(p.c) {
		next = "the page Now shows who must act"
	}
	for _, t := range ready {
		p.left = append(p.left, fmt.Sprintf("%s: the admins have not approved %s yet; %s", t.Withdrawal.Account, p.money.Amount(t.Withdrawal.Amount), next))
	}
	return p.write(nil)
}

// write writes the transfers that this run has sent. Without any, it writes all for which the bank has not answered.
func (p *paying) write(sent []string) error {
	if !p.planned {
		rest, err := p.due(false, sent...)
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
	return clitreasury.WriteClaims(p.c, references, p.typedNames(), p.run.write)
}
