package claim

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	clitreasury "github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/fsm"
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
out, and the exit status is 1.`,
		Flags: append(slices.DeleteFunc(flags, func(f cli.Flag) bool { return f.Names()[0] == "out" || f.Names()[0] == "dry-run" }), shell.OutFlag("the transfers")),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			switch part := c.Int("part"); {
			case c.IsSet("part") && (part < 1 || part > claim.MaxParts):
				return shell.Usage("--part %d: want 1 to %d", part, claim.MaxParts)
			case c.IsSet("format") && c.String("format") != "sepa":
				return shell.Usage("--format %q: want sepa, or leave it out for a list", c.String("format"))
			case c.Bool("post") == c.IsSet("out") && !c.Bool("check"):
				return shell.Usage("give --post to propose the transfers, or --out FILE for their list, with --submit if all keys are at hand")
			}
			return needsClaims(c)
		}, "genesis"),
		Action: connected(pay),
	}
}

func pay(r *run) error {
	claims, err := r.claims()
	if err != nil {
		return err
	}
	rows, left, err := r.payouts(claims)
	if err != nil {
		return err
	}
	signs, out := r.c.Bool("post") || r.c.Bool("submit") || r.c.Bool("check"), r.c.String("out")
	if _, err := os.Lstat(out); err == nil && signs && len(rows) > 0 {
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", out), "Name another file. Nothing was signed.")
	}
	bank, err := r.bank(rows)
	if err != nil {
		return err
	}
	if !signs {
		for _, p := range rows {
			left = append(left, fmt.Sprintf("%s: the admins have not approved %s yet; propose it with --post, or find it with tallyvault command list", p.Account, r.money.Amount(p.Amount.String())))
		}
		rows = nil
	}
	if len(rows) > 0 {
		err = r.record(rows)
	}
	if out != "" && !r.c.Bool("check") && (err == nil || r.c.Bool("submit")) { // some of the transfers may be recorded
		err = cmp.Or(err, r.writeTransfers(rows, bank))
	} else if err == nil && len(rows) == 0 {
		r.say("Nothing is to be signed.\n")
	}
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("not paid:\n%s", listed(left))
	}
	return err
}

// payouts returns the payments that are due, and the reason for each claim that must wait.
func (r *run) payouts(claims []api.Claim) (rows []fsm.PayoutRow, left []string, err error) {
	accounts, err := readAll(r, api.GetAccounts, nil)
	part := cmp.Or(r.c.Int("part"), 1)
	for _, c := range claims {
		p := fsm.PayoutRow{Reference: nameOf(c).Reference(part), PaymentTerms: fsm.PaymentTerms{Account: string(treasury.Provider(c.Provider))}}
		if i := slices.IndexFunc(accounts, func(a api.Account) bool { return a.Account == p.Account }); i >= 0 {
			p.Payee = accounts[i].PayoutAddress
		}
		p.Amount, _ = uint128.FromString(c.Payable) // zero for anything else
		taken := slices.ContainsFunc(c.Payments, func(made api.ClaimPayment) bool { return made.Part == part })
		switch decided := slices.Contains([]string{api.ClaimPayable, api.ClaimSent, api.ClaimPaid, api.ClaimClosed}, c.Stage); {
		case slices.ContainsFunc(c.Payments, func(made api.ClaimPayment) bool { return made.State == treasury.Failed.String() }):
			left = append(left, c.Name()+": a transfer has failed, and is made again with tallyvault treasury payouts --retry --post")
		case taken && r.c.IsSet("part"), decided && p.Amount.IsZero():
			r.say("%s: %s\n", c.Name(), c.Sentence)
		case !decided && p.Amount.IsZero():
			left = append(left, c.Name()+": "+c.Sentence)
		case !decided && !r.c.IsSet("part"):
			left = append(left, fmt.Sprintf("%s: %s --part %d pays the %s that are released.", c.Name(), c.Sentence, len(c.Payments)+1, r.money.Amount(c.Payable)))
		case taken:
			left = append(left, fmt.Sprintf("%s: a rest of %s takes --part %d", c.Name(), r.money.Amount(c.Payable), c.Payments[len(c.Payments)-1].Part+1))
		case p.Payee == "":
			left = append(left, fmt.Sprintf("%s: %s has no registered account, or your key may not read it; see tallyvault account set --help", c.Name(), c.Provider))
		default:
			r.plans("%s: %s, with reference %s", c.Name(), r.money.Amount(c.Payable), p.Reference)
			if c.Returned > 0 {
				r.plans("  without %s that %s has not sent again", count(int(c.Returned), "rejected row"), c.Provider)
			}
			rows = append(rows, p)
		}
	}
	return rows, left, err
}

// paying is the bank of the committee. Only a file for the bank needs its account.
type paying struct {
	payouts.Bank
	from sepa.Account
}

// bank checks before anybody signs that the bank can make all transfers.
func (r *run) bank(rows []fsm.PayoutRow) (b paying, err error) {
	if b.Bank = (payouts.Bank{Money: r.money, ByHand: !r.c.IsSet("format"), NoAddress: r.c.String("holder-address") == ""}); !b.ByHand {
		if b.from, err = clitreasury.PayingAccount(r.c); err != nil {
			return b, err
		}
		b.Own = b.from.IBAN
	}
	for _, p := range rows {
		if t := b.NewTransfer(api.Withdrawal{Account: p.Account, Amount: p.Amount.String(), Payee: p.Payee}); t.Problem != "" {
			r.problem(0, "no transfer to %+q is possible: %s", p.Payee, t.Problem)
		}
	}
	return b, r.refusal()
}

// record signs the payments. --out is not for the command.
func (r *run) record(rows []fsm.PayoutRow) error {
	var parts [][]fsm.PayoutRow
	for rest := rows; len(rest) > 0; rest = rest[len(parts[len(parts)-1]):] {
		parts = append(parts, payouts.Fitting(shell.FirstRows(r.c, rest)))
	}
	left, err := signing.RunBatch(r.c, "payout", len(parts), func(i int, h fsm.ThresholdHeader) any { return &fsm.Payout{ThresholdHeader: h, Payouts: parts[i]} })
	for _, why := range left {
		err = cmp.Or(err, fmt.Errorf("not all transfers are recorded: %s", why))
	}
	return err
}

// writeTransfers writes the transfers that this run has recorded. Without any, it writes all for which the bank has
// not answered.
func (r *run) writeTransfers(recorded []fsm.PayoutRow, bank paying) error {
	claims, err := r.claims()
	sent, failed := readAll(r, api.GetWithdrawals, url.Values{"state": {treasury.Sent.String()}})
	if err != nil || failed != nil {
		return cmp.Or(err, failed)
	}
	list := table.Sheet{Rows: [][]string{{"Reference", "Amount", "Currency", "Pay to", "IBAN", "Text"}}, Numbers: []string{"Amount"}}
	file, id := sepa.File{Made: time.Now(), On: time.Now(), From: bank.from}, sha256.New()
	for _, c := range claims {
		for _, p := range c.Payments {
			i := slices.IndexFunc(sent, func(w api.Withdrawal) bool { return w.ID == p.Withdrawal })
			if i < 0 || r.c.IsSet("part") && p.Part != r.c.Int("part") {
				continue
			}
			if len(recorded) > 0 && !slices.ContainsFunc(recorded, func(row fsm.PayoutRow) bool { return row.Reference == p.Reference }) {
				r.say("Not in the list: %s of %s, which an earlier run has recorded.\n", p.Reference, c.Name())
				continue
			}
			t := bank.NewTransfer(sent[i])
			if t.Text = "Claim " + c.Name(); t.Problem != "" {
				return shell.WithAdvice(fmt.Errorf("%s: no transfer to %+q is possible: %s", c.Name(), sent[i].Payee, t.Problem), "No file was written. Without --format, you get a list for the transfers by hand.")
			}
			id.Write([]byte(p.Reference))
			list.Rows = append(list.Rows, []string{p.Reference, r.money.Plain(p.Amount), r.money.Symbol, sent[i].Payee, t.To.IBAN, t.Text})
			file.Transfers = append(file.Transfers, t.Order(p.Reference))
		}
	}
	if len(file.Transfers) == 0 {
		r.say("No transfer waits for the bank, so there is no list.\n")
		return nil
	}
	r.say("%s. Make each once, and begin its text with its reference: the bank's statement confirms it by that.\n", count(len(file.Transfers), "transfer"))
	if bank.ByHand {
		return r.write(list)
	}
	file.ID = fmt.Sprintf("TVC-%X", id.Sum(nil)[:12]) // so the bank notices the same transfers again
	text, err := file.XML()
	if err != nil {
		return err
	}
	return shell.WriteOutput(r.c, text)
}
