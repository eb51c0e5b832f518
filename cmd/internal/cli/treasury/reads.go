package treasury

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryReads() []*cli.Command {
	return []*cli.Command{
		treasuryRead("status", "show what a disbursement is waiting for, and who can act", "ID", disbursementStatus),
		treasuryRead("show", "print a disbursement as JSON", "ID", func(ctx context.Context, c *cli.Context, node *client.Client) error {
			return shell.ShowAnswer(api.GetDisbursement.Of(shell.ArgumentID(c)))(ctx, c, node)
		}),
		treasuryTimelineCommand(), treasuryExportCommand(), treasuryReconcileCommand(),
		treasuryRead("balance", "show the treasury's balances", "", treasuryBalance),
		treasuryRead("summary", "print counts, balances and automatic payment state as JSON", "", shell.ShowAnswer(api.GetTreasurySummary)),
		treasuryRead("rules", "print the current rules and voters, as JSON", "", shell.ShowAnswer(api.GetTreasuryRules)),
		shell.MoneyListCommand("list", "disbursements, newest first", "tallyvault treasury list --status voting,queued",
			listFilters(),
			listDisbursements, words.Table{
				Header: []string{"ID", "STATUS", "AMOUNT", "TO", "TITLE", "WAITS FOR"},
				IDs:    []string{"ID"}, Prose: "TITLE", Optional: []string{"WAITS FOR"},
				Empty: "No disbursements to list.", Piped: map[string]string{"ID": "DISBURSEMENT"},
			},
			func(money phrase.Money, d api.Disbursement) []string {
				waits, status := "-", d.Status
				if d.Waits != nil {
					waits = d.Waits.For
				}
				if d.Transfer != nil {
					waits = transferWaits[d.Transfer.State]
				}
				if d.Returned() != nil {
					status += ", returned"
				} else if waits == "-" && d.Transfer != nil { // paid or recalled
					status += ", " + d.Transfer.State
				}
				return []string{d.ID, status, money.Amount(d.Amount), phrase.Called(d.DestinationName, d.Destination), quoted.Text(d.Title), waits}
			}),
		withdrawalsCommand(),
		shell.ListCommand("payees", "recipients outside the cluster", "tallyvault treasury payees", nil,
			func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Payee, error) {
				return fetchPayees(ctx, node)
			},
			words.Table{Header: []string{"ACCOUNT", "ADDRESS"}, Prose: "ADDRESS", Empty: "No payee is registered."},
			func(p api.Payee) []string { return []string{p.Account, quoted.Text(p.Address)} }),
	}
}

// fetchNewer reads a list that came with rules 2. A node of an older release lacks it, and has none of its rows.
func fetchNewer[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], query url.Values) ([]T, error) {
	list, err := client.ReadAll(ctx, node, route, query)
	if client.IsCode(err, string(fsm.NotFound)) {
		return nil, nil
	}
	return list, err
}

func fetchPayees(ctx context.Context, node *client.Client) ([]api.Payee, error) {
	return client.ReadAll(ctx, node, api.GetPayees, nil)
}

func treasuryRead(name, what, args string, read shell.Online) *cli.Command {
	return &cli.Command{
		Name: name, Usage: what, ArgsUsage: args,
		Description: strings.TrimRight("   tallyvault treasury "+name+" "+args, " ") + " --key auditor.key --genesis genesis.json",
		Flags:       shell.ReadFlags(),
		Action: func(c *cli.Context) error {
			if args != "" {
				if _, err := shell.IDArgument(c, api.KindDisbursement); err != nil {
					return err
				}
			}
			return shell.Connected(read)(c)
		},
	}
}

// listFilters are the filters of the list. The API has the same names.
func listFilters() []cli.Flag {
	return []cli.Flag{
		shell.ChoiceFlag(cli.StringFlag{Name: "status", Usage: "only this `STATUS`, or several separated by commas"},
			words.Each(treasury.Statuses(), treasury.Status.String)...),
		&cli.StringFlag{Name: "destination", Usage: "only payments to this `ACCOUNT`"},
		shell.AmountToType("min-amount", "at least this much"),
		shell.AmountToType("max-amount", "at most this much"),
		&cli.StringFlag{Name: "from-epoch", Usage: "paid in this `EPOCH` or later"},
		&cli.StringFlag{Name: "to-epoch", Usage: "paid in this `EPOCH` or earlier"},
		&cli.StringFlag{Name: "since", Usage: "proposed at this `TIME` or later, such as 2025-10-09T12:15:00Z"},
		&cli.StringFlag{Name: "until", Usage: "proposed before this `TIME`"},
	}
}

func listDisbursements(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Disbursement, error) {
	query := url.Values{}
	for _, f := range listFilters() {
		name := f.Names()[0]
		value := c.String(name)
		switch {
		case !c.IsSet(name):
			continue
		case name == "min-amount" || name == "max-amount":
			amount, err := shell.TypedAmount(c, name)
			if err != nil {
				return nil, err
			}
			value = amount.String()
		case name == "since" || name == "until":
			at, err := time.Parse(time.RFC3339Nano, value)
			if err != nil {
				return nil, shell.Usage("--%s %q: want a time with its zone, such as 2025-10-09T12:15:00Z", name, value)
			}
			value = strconv.FormatInt(at.UnixMilli(), 10)
		}
		query.Set(strings.ReplaceAll(name, "-", "_"), value)
	}
	return narrow.Disbursements(ctx, node, query)
}

func withdrawalsCommand() *cli.Command {
	var list []api.Withdrawal
	fetch := func(ctx context.Context, c *cli.Context, node *client.Client) (_ []api.Withdrawal, err error) {
		list, err = listWithdrawals(ctx, c, node)
		return list, err
	}
	command := shell.MoneyListCommand("withdrawals", "withdrawals", "tallyvault treasury withdrawals", nil, fetch,
		words.Table{
			Header: []string{"WITHDRAWAL", "STATE", "AMOUNT", "FROM", "TO", "REFERENCE"},
			IDs:    []string{"WITHDRAWAL"}, Prose: "TO", Optional: []string{"REFERENCE", "FROM"},
			Empty: "No withdrawals to list.",
		},
		func(money phrase.Money, w api.Withdrawal) []string {
			return []string{w.ID, payouts.State(w), money.Amount(w.Amount), w.Account, quoted.Text(w.Payee), quoted.Text(w.Reference)}
		})
	command.After = func(c *cli.Context) error {
		shell.PrintTakes(c, list...)
		return nil
	}
	return command
}

func listWithdrawals(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Withdrawal, error) {
	list, err := client.ReadAll(ctx, node, api.GetWithdrawals, nil)
	if err != nil {
		return nil, err
	}
	owed, err := fetchNewer(ctx, node, api.GetOwedPayouts, nil)
	if err != nil {
		return nil, err
	}
	gone, _ := divideOwed(owed)
	return append(list, gone...), nil
}

// divideOwed separates the payouts and debits, whose money has left the bank, from corrections.
func divideOwed(owed []api.Withdrawal) (gone, corrections []api.Withdrawal) {
	for _, w := range owed {
		if w.Correction == nil {
			gone = append(gone, w)
		} else {
			corrections = append(corrections, w)
		}
	}
	return gone, corrections
}

func treasuryBalance(ctx context.Context, c *cli.Context, node *client.Client) error {
	b, err := client.Read(ctx, node, api.GetTreasuryBalance, nil)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, b)
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	owed, err := fetchNewer(ctx, node, api.GetOwedPayouts, nil)
	if err != nil {
		return err
	}
	gone, corrections := divideOwed(owed)
	width := shell.OutputWidth(c)
	return shell.Prosef(c, "%s%s%s", balanceTable(b, money).Fit(width), owedWords(gone, money, width), correctionWords(corrections, money, width))
}

func balanceTable(b api.TreasuryBalance, money phrase.Money) words.Table {
	return words.Table{Right: []int{1}, Rows: [][]string{
		{"initial", money.Amount(b.Initial), ""},
		{"accrued", money.Amount(b.Accrued), "all deposits, fees and fines so far"},
		{"executed", money.Amount(b.Executed), "all payments so far"},
		{"compensated", money.Amount(b.Compensated), "all payments taken back or recalled"},
		{"debited", money.Amount(cmp.Or(b.Debited, "0")), "all fees of the bank, reversed deposits and other losses"},
		{"current", money.Amount(b.Current), "initial + accrued - executed + compensated - debited"},
		{"reserved", money.Amount(b.Reserved), "for approved payments"},
		{"free", money.Amount(b.Free), "current - reserved"},
		{"set aside", money.Amount(cmp.Or(b.SetAside, "0")), "owed by the treasury; payments reserve only the free money beyond it"},
		{"held", money.Amount(b.Held), "paid, but can still be taken back"},
		{"leaving", money.Amount(b.Leaving), "withdrawals not paid out yet"},
		{"bonds", money.Amount(b.Disputes.Bonds), "deposits of those who dispute settlements"},
		{"disputed", money.Amount(b.Disputes.Disputed), "held until disputes of settlements end"},
		{"refunded", money.Amount(b.Disputes.Refunded), "all earnings that went back to payers"},
		{"fined", money.Amount(b.Disputes.Fined), "all fines of providers, of which " + money.Amount(b.Disputes.FinesOwed) + " are not paid yet"},
	}}
}

// owedWords lists the payouts and debits for which accounts lack the money.
func owedWords(list []api.Withdrawal, money phrase.Money, width terminal.Width) string {
	if len(list) == 0 {
		return ""
	}
	t := words.Table{Header: []string{"  ACCOUNT", "AMOUNT", "SINCE", "REFERENCE", "FOR"}, Right: []int{1}, Prose: "FOR", Optional: []string{"SINCE"}}
	for _, w := range list {
		t.Rows = append(t.Rows, []string{"  " + w.Account, money.Amount(w.Amount), words.Time(w.Changed.At), quoted.Text(w.Reference), quoted.Text(w.Payee)})
	}
	return "\nOwed: gone from the bank, and still in the books until the account has the money.\n" + t.Fit(width)
}

// correctionWords lists the corrections for which providers lack the money.
func correctionWords(list []api.Withdrawal, money phrase.Money, width terminal.Width) string {
	if len(list) == 0 {
		return ""
	}
	t := words.Table{Header: []string{"  ACCOUNT", "AMOUNT", "TO", "METER", "SINCE", "REFERENCE"}, Right: []int{1}, Optional: []string{"SINCE", "METER"}}
	for _, w := range list {
		t.Rows = append(t.Rows, []string{"  " + w.Account, money.Amount(w.Amount), w.Correction.Payer, w.Correction.Meter, words.Time(w.Changed.At), quoted.Text(w.Reference)})
	}
	return "\nOwed for corrections: no bank transfer is due. Each goes to its payer once the account has the money.\n" + t.Fit(width)
}

func AccountsCommand() *cli.Command {
	command := shell.MoneyListCommand("accounts", "the ledger accounts", "tallyvault accounts", nil,
		func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Account, error) {
			return shell.FetchAccounts(ctx, node)
		},
		words.Table{
			Header: []string{"account", "balance", "credits", "debits", "purpose"},
			Prose:  "purpose", Optional: []string{"debits", "credits"},
			Piped: map[string]string{"credits": "came in", "debits": "went out"},
		},
		func(money phrase.Money, a api.Account) []string {
			purpose := treasury.AccountID(a.Account).Purpose()
			if a.OwedPayouts != "" {
				purpose += "; OWES " + money.Amount(a.OwedPayouts) + " for " + debtsOf(treasury.AccountID(a.Account))
			}
			return []string{phrase.Called(a.DisplayName, a.Account), money.Amount(a.Balance), money.Amount(a.Credits), money.Amount(a.Debits), purpose}
		})
	command.Description += "\n\nThe bank accounts to which providers and payers are paid:\n\n   tallyvault account list"
	return command
}

// debtsOf names the debts that an account can have. Only a provider can owe corrections.
func debtsOf(account treasury.AccountID) string {
	if strings.HasPrefix(string(account), string(treasury.Provider(""))) {
		return "debits or lost payouts, or for corrections"
	}
	return "debits or lost payouts"
}
