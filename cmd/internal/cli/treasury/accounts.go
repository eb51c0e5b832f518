package treasury

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func AccountsCommand() *cli.Command {
	command := shell.MoneyListCommand("accounts", "the accounts of the ledger", "tallyvault accounts", nil,
		func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Account, error) {
			return shell.FetchAccounts(ctx, node)
		},
		[]string{"account", "balance", "came in", "went out", "purpose"},
		func(money phrase.Money, a api.Account) []string {
			purpose := treasury.AccountID(a.Account).Purpose()
			if a.OwedPayouts != "" {
				purpose += "; OWES " + money.Amount(a.OwedPayouts) + " for debits or lost payouts"
			}
			return []string{phrase.Called(a.DisplayName, a.Account), money.Amount(a.Balance), money.Amount(a.Credits), money.Amount(a.Debits), purpose}
		})
	command.Description += "\n\nThe bank accounts to which providers and payers are paid:\n\n   tallyvault account list"
	return command
}
