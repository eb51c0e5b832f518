package treasury

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"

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

// An obstacle is a fact of the books for which a command would fail, or would undo another. The author of the command
// is refused, and later signers are cautioned.
type obstacle struct{ cause, next string }

func (o *obstacle) Error() string { return o.cause }

// typedIDs are the first digits of withdrawals to recall.
type typedIDs []string

// refuseObstacle refuses a payload that has an obstacle, unless it is only written. --check also works without a node.
func refuseObstacle(c *cli.Context, body any) error {
	sends := !c.Bool("check") && (c.Bool("submit") || c.Bool("post"))
	if !sends && !c.Bool("check") {
		return nil
	}
	err := withBooks(c, sends, func(ctx context.Context, k comparison) error { return k.obstacle(ctx, body) })
	if o, is := errors.AsType[*obstacle](err); is {
		return shell.WithAdvice(o, "Nothing was signed. %s", o.next)
	} else if !sends {
		return nil // the explanation says that nothing was compared
	}
	return err
}

// obstacle returns the first obstacle of a payload, or the failure of a request.
func (k comparison) obstacle(ctx context.Context, body any) error {
	switch b := body.(type) {
	case *fsm.Debit:
		return cmp.Or(k.usedReference(ctx, spendingOf(b)[0]), k.takenReference(ctx, b.Reference))
	case *fsm.Payout:
		debits, err := overdrawn(ctx, k.node)
		for _, row := range words.PayoutRows(b) {
			if id := debits[row.Account]; id != "" {
				return &obstacle{
					fmt.Sprintf("%s cannot cover the debit %.12s, which waits for the admins' delay", row.Account, id),
					fmt.Sprintf("Wait for it. If it is wrong: tallyvault command veto %s --reason TEXT", phrase.Quote(id[:min(len(id), 12)])),
				}
			}
			if err == nil && row.IsUnrequested() {
				err = cmp.Or(k.usedReference(ctx, row), k.takenReference(ctx, row.Reference), k.lacksMoney(ctx, row.PaymentTerms))
			}
		}
		return err
	case fsm.PaymentTerms:
		return k.lacksMoney(ctx, b)
	case typedIDs:
		return k.owedAmong(ctx, b)
	case *fsm.Recall:
		open, err := k.open(ctx)
		for _, id := range b.Withdrawals {
			if name := hex.EncodeToString(id[:]); err == nil && open[name].ID == "" {
				err = cmp.Or(k.owedAmong(ctx, typedIDs{name}), error(&obstacle{
					fmt.Sprintf("withdrawal %.12s is neither requested nor failed, so the cluster refuses the whole command", name),
					"One that is sent can be recalled after the bank's answer is recorded as failed. See tallyvault explain " + phrase.Quote(name),
				}))
			}
		}
		return err
	}
	return nil
}

// overdrawn returns the accounts that have less than their waiting debits, each with the id of one. Such an account
// is paid nothing once the debits take effect, so it must not be paid during their delay either.
func overdrawn(ctx context.Context, node *client.Client) (map[string]string, error) {
	rules, err := signing.ReadAdminRules(ctx, node)
	ids, left := map[string]string{}, map[string]*big.Int{}
	for _, w := range rules.Waiting {
		e, _ := w.Unsigned() // a wrong payload is no command
		for _, debit := range spendingIn(e) {
			if left[debit.Account] == nil {
				a, err := accountNamed(ctx, node, debit.Account)
				if err != nil {
					return nil, err
				}
				left[debit.Account] = cmp.Or(minor(a.Balance), new(big.Int))
			}
			if rest := left[debit.Account]; rest.Sub(rest, debit.Amount.Big()).Sign() < 0 {
				ids[debit.Account] = w.ID
			}
		}
	}
	return ids, err
}

// spendingOf returns the references, accounts and amounts of a debit or a payout.
func spendingOf(body any) []fsm.PayoutRow {
	switch b := body.(type) {
	case *fsm.Debit:
		return []fsm.PayoutRow{{Reference: b.Reference, PaymentTerms: fsm.PaymentTerms{Account: b.Account, Amount: b.Amount}}}
	case *fsm.Payout:
		return words.PayoutRows(b)
	}
	return nil
}

func spendingIn(e envelope.Envelope) []fsm.PayoutRow {
	if parsed, err := command.Parse(e); err == nil {
		return spendingOf(parsed.Body())
	}
	return nil
}

// usedReference looks for the reference in the books. The treasury may take over the payout that is owed under it.
func (k comparison) usedReference(ctx context.Context, row fsm.PayoutRow) error {
	reference := payouts.Normal(row.Reference)
	used, err := client.Read(ctx, k.node, api.GetPayouts, url.Values{"reference": {cmp.Or(reference, "-")}, "limit": {"1"}})
	if err != nil || len(used.Payouts) == 0 || used.Payouts[0].Reference != reference {
		return err
	}
	w := used.Payouts[0].Withdrawal
	if w.State != api.StateOwed || row.Account != string(treasury.Treasury) || w.Account == row.Account || w.Amount != row.Amount.String() {
		return &obstacle{
			fmt.Sprintf("the reference %q is used: %s from %s, %s since %s", row.Reference, k.money.Amount(w.Amount), w.Account, w.State, words.Time(w.Changed.At)),
			"If this is the same money, it is recorded already. Only other money gets a reference of its own.",
		}
	}
	if k.own != "" {
		shell.PrintMessage(k.c, "%s owes this amount under this reference. The treasury bears the loss instead.\n", w.Account)
	}
	return nil
}

// takenReference looks for the reference in the other commands that wait for the delay or for signatures.
func (k comparison) takenReference(ctx context.Context, reference string) error {
	in := func(e envelope.Envelope, cause, next string) error {
		for _, row := range spendingIn(e) {
			if id := signing.ShortID(e); e.Identity().String() != k.own && payouts.Normal(row.Reference) == payouts.Normal(reference) {
				terms := fmt.Sprintf(": %s from %+q, with the reference %+q", k.money.Amount(row.Amount.String()), row.Account, row.Reference)
				return &obstacle{fmt.Sprintf(cause, id) + terms, fmt.Sprintf(next, phrase.Quote(id))}
			}
		}
		return nil
	}
	rules, err := signing.ReadAdminRules(ctx, k.node)
	for _, w := range rules.Waiting {
		e, _ := w.Unsigned() // a wrong payload is no command
		err = cmp.Or(err, in(e, "it replaces the waiting command %s, which then never takes effect",
			"If that one is right, wait for it. Otherwise stop it first: tallyvault command veto %s --reason TEXT"))
	}
	if err != nil {
		return err
	}
	inbox, err := k.node.Inbox(ctx)
	for _, p := range inbox.Commands {
		err = cmp.Or(err, in(p.Command, "the reference counts once, and the posted command %s has it",
			"If that one is right: tallyvault command approve %s. Otherwise its signers take it back: tallyvault command decline %[1]s --reason TEXT"))
	}
	return err
}

// lacksMoney checks that an account can pay out an amount.
func (k comparison) lacksMoney(ctx context.Context, t fsm.PaymentTerms) error {
	a, err := accountNamed(ctx, k.node, t.Account)
	free := cmp.Or(minor(a.Balance), new(big.Int))
	free.Sub(free, cmp.Or(minor(a.Owed), new(big.Int)))
	switch see := "tallyvault explain " + phrase.Quote(t.Account); {
	case err != nil || a.Account == "":
		return err
	case cmp.Or(minor(a.OwedPayouts), new(big.Int)).Sign() > 0:
		return &obstacle{fmt.Sprintf("%s owes %s for a debit or a lost payout, and is paid nothing until that has ended", a.Account, k.money.Amount(a.OwedPayouts)), "See what it owes: " + see}
	case free.Cmp(t.Amount.Big()) < 0:
		return &obstacle{
			fmt.Sprintf("%s has only %s to pay out", a.Account, k.money.Amount(free.String())),
			"Earnings are held until their dispute windows end, and money stays for open readings and fines: " + see,
		}
	}
	return nil
}

// owedAmong looks for a debit or a lost payout that is owed. It has an id like a withdrawal, but no money is reserved.
func (k comparison) owedAmong(ctx context.Context, ids typedIDs) error {
	owed, err := fetchNewer(ctx, k.node, api.GetOwedPayouts, nil)
	for _, w := range owed {
		if slices.ContainsFunc(ids, func(id string) bool {
			digits := shell.IDDigits(api.KindWithdrawal, id)
			return digits != "" && strings.HasPrefix(w.ID, digits)
		}) {
			return &obstacle{
				fmt.Sprintf("%.12s is no withdrawal: %s owes %s under the reference %q", w.ID, w.Account, k.money.Amount(w.Amount), w.Reference),
				"A debit or a lost payout cannot be recalled. To end it, see runbooks/recover-committee.md#a-lost-payout-is-owed",
			}
		}
	}
	return err
}
