package treasury

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryBudgetCommand() *cli.Command {
	destination := func() cli.Flag {
		return &cli.StringFlag{Name: "destination", Usage: "`ACCOUNT` such as payee/acme (default: all destinations together)"}
	}
	return &cli.Command{
		Name: "budget", Usage: "manage the treasury's spending limits",
		Description: `A budget caps the disbursements in a rolling period, for one destination or for all together. A
payment that exceeds the budget waits until there is room, or expires.

   tallyvault treasury budget list --key auditor.key --genesis genesis.json`,
		Subcommands: []*cli.Command{
			shell.MoneyListCommand("list", "budgets", "tallyvault treasury budget list", nil, fetchBudgets,
				words.Table{Header: []string{"DESTINATION", "BUDGET", "IN ANY", "SPENT", "REMAINING"}, Empty: "No budget is set."},
				func(money phrase.Money, b api.Budget) []string {
					return []string{cmp.Or(b.Destination, "all"), money.Amount(b.Amount), words.Duration(time.Duration(b.PeriodMs) * time.Millisecond), money.Amount(b.Spent), money.Amount(b.Remaining)}
				}),
			{
				Name: "set", Usage: "create or change a budget",
				Description: `A new budget counts the payments from now on. A changed budget keeps the amount already spent.

   tallyvault treasury budget set --amount 20000.00 --period 30d --key ann.key --genesis genesis.json --post
   tallyvault treasury budget set --destination payee/acme --amount 5000.00 --period 365d --key ann.key --post` + signing.ThresholdHelp,
				Flags: signing.ThresholdFlags(destination(), shell.AmountToType("amount", "maximum spending in the period"),
					&cli.IntFlag{Name: "epochs", Usage: "length of the period, a `NUMBER` of epochs"}, shell.InsteadOf("epochs", "30d")),
				Before: func(c *cli.Context) error {
					if !c.IsSet("epochs") {
						return shell.Needs("amount", "period")(c)
					}
					return shell.Needs("amount")(c)
				},
				Action: setBudget,
			},
			{
				Name: "remove", Usage: "remove a budget and its record of spending",
				Description: "   tallyvault treasury budget remove --destination payee/acme --key ann.key --genesis genesis.json --post" + signing.ThresholdHelp,
				Flags:       signing.ThresholdFlags(destination()),
				Action:      func(c *cli.Context) error { return runBudget(c, fsm.Amount{}, 0) },
			},
		},
	}
}

// fetchBudgets returns the budgets in force, and prints the changes that wait for the admins' delay.
func fetchBudgets(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Budget, error) {
	rules, err := client.Read(ctx, node, api.GetTreasuryRules, nil)
	admins, err2 := review.ReadAdminRules(ctx, node)
	d, err3 := shell.DescriberFrom(ctx, c, node)
	if list := slices.DeleteFunc(admins.Waiting, func(w api.WaitingCommand) bool { return w.Command != fsm.TypeSetBudget.String() }); len(list) > 0 {
		shell.PrintMessage(c, "%s\n", d.WaitingList(list))
	}
	return append([]api.Budget{}, rules.Budgets...), cmp.Or(err, err2, err3)
}

func setBudget(c *cli.Context) error {
	g, err := shell.NeededGenesis(c)
	if err != nil {
		return err
	}
	if err := shell.SetCounts(c, g, "epochs"); err != nil {
		return err
	}
	epochs := c.Int("epochs")
	if epochs < 1 || epochs > treasury.MaxBudgetEpochs {
		next := "A budget counts in epochs, so their length in the genesis bounds its period. Choose a shorter one, with a smaller amount."
		if epochs < 1 {
			next = "To end a budget: tallyvault treasury budget remove --help"
		}
		return shell.WithAdvice(shell.Usage("--%s: want %s to %s, which are 1 to %s epochs of this cluster", shell.Typed(c, "epochs"), words.Duration(words.Length(g, 1, "epoch")),
			words.Duration(words.Length(g, treasury.MaxBudgetEpochs, "epoch")), phrase.Number(treasury.MaxBudgetEpochs)), "%s", next)
	}
	amount, err := shell.TypedAmount(c, "amount")
	if err != nil {
		return err
	}
	return runBudget(c, amount, uint64(epochs))
}

func runBudget(c *cli.Context, amount fsm.Amount, epochs uint64) error {
	to := c.String("destination")
	if to == "all" { // as the list shows it
		to = ""
	} else if c.IsSet("destination") && !strings.Contains(to, "/") {
		return shell.Usage("--destination %q: want payee/NAME, provider/NAME or payer/NAME. Without it, the budget covers all", to)
	}
	return signing.RunThreshold(c, "set_budget", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetBudget{ThresholdHeader: h, Destination: to, Amount: amount, Epochs: epochs}, nil
	})
}
