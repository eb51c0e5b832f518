package treasury

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// Compare prints to a signer what only the books can tell about a payout, a recall, a debit or a budget.
func Compare(c *cli.Context, e envelope.Envelope) {
	parsed, err := command.Parse(e)
	if err != nil || !slices.Contains([]fsm.Type{fsm.TypePayout, fsm.TypeRecall, fsm.TypeDebit, fsm.TypeSetBudget}, parsed.Type) || shell.ReadingKey(c) == "" {
		return
	}
	err = withBooks(c, false, func(ctx context.Context, k comparison) error {
		k.own = e.Identity().String()
		err := k.obstacle(ctx, parsed.Body())
		if o, is := errors.AsType[*obstacle](err); is {
			shell.PrintMessage(c, "CAUTION: %s. %s\n", o.cause, o.next)
			err = nil
		}
		return cmp.Or(k.run(ctx, parsed.Body()), err)
	})
	if err != nil {
		shell.PrintMessage(c, "NOT COMPARED with the books: %s. Check the accounts yourself.\n", words.Reason(err))
	}
}

// comparison compares a command with the books.
type comparison struct {
	c     *cli.Context
	node  *client.Client
	money phrase.Money
	own   string // the id of the command, once it has one
}

// withBooks calls f with a connection. A signer may be offline, so it retries requests only on demand.
func withBooks(c *cli.Context, retry bool, f func(context.Context, comparison) error) (err error) {
	ctx, cancel := context.WithTimeout(c.Context, signing.Patience(c))
	defer cancel()
	k := comparison{c: c}
	if k.node, err = shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: !retry}); err != nil {
		return err
	}
	defer k.node.Close()
	if k.money, err = shell.ClusterMoney(ctx, c, k.node); err != nil {
		return err
	}
	return f(ctx, k)
}

// open returns the withdrawals that can be paid or recalled, by their ids.
func (k comparison) open(ctx context.Context) (map[string]api.Withdrawal, error) {
	list, err := client.ReadAll(ctx, k.node, api.GetWithdrawals, url.Values{"state": {"requested,failed"}})
	open := map[string]api.Withdrawal{}
	for _, w := range list {
		open[w.ID] = w
	}
	return open, err
}

func (k comparison) run(ctx context.Context, body any) error {
	switch b := body.(type) {
	case *fsm.Debit:
		return k.debit(ctx, b)
	case *fsm.SetBudget:
		return k.budget(ctx, b)
	}
	open, err := k.open(ctx)
	if err != nil {
		return err
	}
	if b, is := body.(*fsm.Recall); is {
		k.recall(b, open)
		return nil
	}
	for _, row := range words.PayoutRows(body.(*fsm.Payout)) {
		w := open[hex.EncodeToString(row.Withdrawal[:])]
		if row.IsUnrequested() {
			if w, err = k.unrequested(ctx, row.PaymentTerms); err != nil {
				return err
			}
		}
		if w.NewAddress {
			shell.PrintMessage(k.c, "%s: %s.\n", transferWords(w, k.money), payouts.NewMark(w))
		}
		if w.AccountOwes != "" {
			shell.PrintMessage(k.c, "CAUTION: %s owes %s, so the cluster refuses this payout.\n", w.Account, k.money.Amount(w.AccountOwes))
		}
		if payouts.NotSent(w) {
			shell.PrintMessage(k.c, "%s: NOT SENT before a recovery. Its owner may have cancelled it in the lost part: ask her before you pay.\n", transferWords(w, k.money))
		}
	}
	return nil
}

func transferWords(w api.Withdrawal, money phrase.Money) string {
	return fmt.Sprintf("%s from %s to %+q", money.Amount(w.Amount), w.Account, w.Payee)
}

// unrequested returns the withdrawal that a payout without a request makes.
func (k comparison) unrequested(ctx context.Context, t fsm.PaymentTerms) (api.Withdrawal, error) {
	earlier, err := client.Read(ctx, k.node, api.GetWithdrawals, url.Values{"account": {t.Account}, "state": {treasury.Paid.String()}, "limit": {"1000"}})
	known := slices.ContainsFunc(earlier.Withdrawals, func(w api.Withdrawal) bool {
		return !w.Debit && treasury.AccountID(w.Account).IsPaidTo(t.Payee, w.Payee)
	})
	return api.Withdrawal{Account: t.Account, Amount: t.Amount.String(), Payee: t.Payee, Registered: t.Payee, NewAddress: !known}, err
}

func (k comparison) recall(b *fsm.Recall, open map[string]api.Withdrawal) {
	for _, id := range b.Withdrawals {
		if w, is := open[hex.EncodeToString(id[:])]; is {
			shell.PrintMessage(k.c, "Withdrawal %.12s is %s: %s.\n", w.ID, withdrawalState(w), transferWords(w, k.money))
		}
	}
}

// budget warns of a destination that may be misspelt: the cluster accepts it, and the budget then limits nothing.
func (k comparison) budget(ctx context.Context, b *fsm.SetBudget) error {
	if b.Destination == "" || b.Epochs == 0 {
		return nil
	}
	a, err := accountNamed(ctx, k.node, b.Destination)
	payees, err2 := fetchPayees(ctx, k.node)
	if err = cmp.Or(err, err2); err == nil && a.Account == "" && !slices.ContainsFunc(payees, func(p api.Payee) bool { return p.Account == b.Destination }) {
		shell.PrintMessage(k.c, "CAUTION: %+q is not registered, so this budget limits no payment yet. Check the spelling.\n", b.Destination)
	}
	return err
}

// debit prints the balance of the account, and the deposit that a reversal names.
func (k comparison) debit(ctx context.Context, b *fsm.Debit) error {
	a, err := accountNamed(ctx, k.node, b.Account)
	switch balance := minor(a.Balance); {
	case err != nil:
		return err
	case balance == nil:
		shell.PrintMessage(k.c, "CAUTION: the ledger has no account %+q.\n", b.Account)
	case balance.Cmp(b.Amount.Big()) < 0:
		shell.PrintMessage(k.c, "%s has only %s, so it OWES the whole amount until it has that much.\n", a.Account, k.money.Amount(a.Balance))
	default:
		shell.PrintMessage(k.c, "%s has %s before, and %s after.\n", a.Account, k.money.Amount(a.Balance), k.money.Amount(balance.Sub(balance, b.Amount.Big()).String()))
	}
	if !payouts.IsCorrection(b.Reference) {
		return nil
	}
	found, err := client.Read(ctx, k.node, api.GetDeposits, url.Values{"reference": {cmp.Or(b.Reference[len(payouts.ReturnOf):], "-")}})
	for _, d := range found.Deposits {
		verdict := "It reverses this deposit"
		if d.Account != b.Account || d.Amount != b.Amount.String() {
			verdict = "CAUTION: it has ANOTHER account or amount than the deposit that it names"
		}
		shell.PrintMessage(k.c, "%s: %s.\n", verdict, depositWords(d, k.money))
	}
	return err
}

func depositWords(d api.Deposit, money phrase.Money) string {
	return fmt.Sprintf("receipt %d of %s has %s for %s, with the reference %q", d.Leaf, words.Time(d.At), money.Amount(d.Amount), d.Account, d.Reference)
}
