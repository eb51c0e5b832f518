package treasury

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// knownDeposits returns what the cluster knows of money that came in.
func knownDeposits(ctx context.Context, c *cli.Context, nodes signing.Inboxes) (known payouts.Deposits, err error) {
	keys, err := shell.FetchKeys(ctx, nodes.Client, url.Values{})
	if err != nil {
		return known, err
	}
	for _, k := range keys {
		if k.Role == genesis.RolePayer || k.Role == genesis.RoleProvider {
			known.Accounts = append(known.Accounts, k.Role+"/"+k.Principal)
		}
	}
	in, err := nodes.Inbox(ctx)
	if err != nil {
		return known, err
	}
	nodes.ReportFailed(c, in.Failed)
	for _, p := range in.Commands {
		parsed, err := command.Parse(p.Command)
		if err != nil {
			return known, err
		}
		if d, ok := parsed.Body().(*fsm.Deposit); ok {
			known.Waiting = append(known.Waiting, payouts.Deposit{Account: d.Account, Amount: d.Amount.String(), Reference: d.Reference, At: p.Issued, Waits: signing.ShortID(p.Command)})
		}
	}
	known.Named = func(reference string) (*payouts.Deposit, error) {
		found, err := client.Read(ctx, nodes.Client, api.GetDeposits, url.Values{"reference": {reference}})
		if err != nil || len(found.Deposits) == 0 {
			return nil, err
		}
		d := found.Deposits[0]
		return &payouts.Deposit{Account: d.Account, Amount: d.Amount, Reference: d.Reference, At: time.UnixMilli(d.At)}, nil
	}
	known.Since = func(account string, day time.Time) ([]payouts.Deposit, error) {
		return depositsSince(ctx, nodes.Client, account, day)
	}
	return withUsedReferences(c, known)
}

// depositsSince returns the deposits into the account of a payer or provider since a day. A statement can
// have many settlements, so it reads only the days with deposits.
func depositsSince(ctx context.Context, node *client.Client, account string, day time.Time) (list []payouts.Deposit, err error) {
	if day.After(time.Now()) {
		return nil, nil
	}
	_, name, _ := strings.Cut(account, "/")
	whole, err := client.Read(ctx, node, api.GetStatement.Of(name), url.Values{"from": {day.UTC().Format(time.DateOnly)}, "limit": {"1"}})
	if err != nil {
		return nil, err
	}
	for _, d := range whole.Days {
		at, err := time.Parse(time.DateOnly, d.Period)
		if err != nil {
			return nil, err
		}
		if !hasDeposit(d.Sums) {
			continue
		}
		part, err := fetchMovements(ctx, node, name, url.Values{"from": {d.Period}, "until": {at.AddDate(0, 0, 1).Format(time.DateOnly)}})
		if err != nil {
			return nil, err
		}
		for _, m := range part.Movements {
			if m.Reason == movementDeposit {
				list = append(list, payouts.Deposit{Account: account, Amount: m.Amount, Reference: m.Reference, At: time.UnixMilli(m.At)})
			}
		}
	}
	return list, nil
}

// movementDeposit is the reason of a movement on a statement.
const movementDeposit = "deposit"

func hasDeposit(sums []api.StatementSum) bool {
	for _, s := range sums {
		if s.Reason == movementDeposit {
			return true
		}
	}
	return false
}

// recentDays is how far back a deposit that somebody types is compared.
const recentDays = 14

// warnOfSameDeposit names the deposits of the same amount that an account got in the last days. The same
// money may have been recorded from a file of the bank, under another reference.
func warnOfSameDeposit(c *cli.Context, account, reference string, amount fsm.Amount) error {
	id := treasury.AccountID(account)
	if !c.Bool("submit") && !c.Bool("post") || !strings.HasPrefix(account, "payer/") && !strings.HasPrefix(account, "provider/") || !id.Spendable() {
		return nil // nothing is sent yet, or there are no statements of the account
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	list, err := depositsSince(ctx, node, account, time.Now().AddDate(0, 0, -recentDays))
	switch {
	case client.IsCode(err, string(fsm.NotFound)):
		return nil // the cluster refuses the deposit: there is no such account
	case err != nil: // the command must be saved and sent in any case
		cause, _ := words.Cause(err)
		shell.PrintMessage(c, "Not compared with earlier deposits: %s.\n\n", cause)
		return nil
	}
	own, _ := treasury.NormalizeReference(reference)
	for _, d := range list {
		if other, _ := treasury.NormalizeReference(d.Reference); other != own && d.Amount == amount.String() {
			shell.PrintMessage(c, "Is this the same money? %s has a deposit of the same amount since %s, with the reference %q.\n\n", account, words.Time(d.At.UnixMilli()), d.Reference)
		}
	}
	return nil
}
