package treasury

import (
	"context"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// readLedger returns all bank transfers that the cluster knows. It takes a request for each thousand of them.
func readLedger(ctx context.Context, c *cli.Context, nodes *client.Client) (l matching.Ledger, err error) {
	// A command that is approved meanwhile must be in one of the lists, so the waiting ones come first.
	var waiting []waitingCommand
	err = narrow.All(ctx,
		narrow.Into(&l.Money, func(ctx context.Context) (phrase.Money, error) { return shell.ClusterMoney(ctx, c, nodes) }),
		narrow.Into(&waiting, func(ctx context.Context) ([]waitingCommand, error) { return waitingCommands(ctx, c, nodes) }))
	if err != nil {
		return l, err
	}
	err = narrow.All(ctx,
		narrow.Into(&l.Records, func(ctx context.Context) ([]*matching.Record, error) { return readRecords(ctx, c, nodes) }),
		func(ctx context.Context) error { return addOwners(ctx, nodes, &l) })
	if err != nil {
		return l, err
	}
	l.Files = withWrittenFiles(c, l.Files)
	addWaiting(&l, waiting)
	l.Now = nodes.Now()
	return l, nil
}

// addOwners adds the facts that tell whose money a transfer without a record is: the accounts that a text can name, the
// registered addresses, the claims, and the payments that wait for a transfer.
func addOwners(ctx context.Context, node *client.Client, l *matching.Ledger) error {
	return narrow.All(ctx,
		func(ctx context.Context) error { return addParties(ctx, node, l) },
		func(ctx context.Context) error { return addAccounts(ctx, node, l) },
		func(ctx context.Context) error { return addUnsent(ctx, node, l) },
		func(ctx context.Context) (err error) {
			l.Pairs, l.Files, err = readClaimFiles(ctx, node)
			return err
		})
}

func addParties(ctx context.Context, node *client.Client, l *matching.Ledger) error {
	keys, err := shell.FetchKeys(ctx, node, url.Values{})
	if err != nil {
		return err
	}
	for _, k := range keys {
		if k.Role == genesis.RolePayer || k.Role == genesis.RoleProvider {
			l.Accounts = append(l.Accounts, k.Role+"/"+k.Principal)
		}
	}
	return nil
}

func addUnsent(ctx context.Context, node *client.Client, l *matching.Ledger) error {
	open, err := payouts.ReadOpenPayments(ctx, node)
	if err != nil {
		return err
	}
	if err := l.AddOpen(open); err != nil {
		return falseAmount(err)
	}
	return nil
}

// addAccounts adds the registered addresses, and the balances that can bear a fee.
func addAccounts(ctx context.Context, node *client.Client, l *matching.Ledger) error {
	accounts, err := shell.FetchAccounts(ctx, node)
	if err != nil {
		return err
	}
	l.Addresses, l.Balances = map[string]string{}, map[string]*big.Int{}
	for _, a := range accounts {
		l.Addresses[a.Account] = a.PayoutAddress
		id := treasury.AccountID(a.Account)
		balance, err := decimal.Int(a.Balance)
		if err != nil {
			return falseAmount(err)
		}
		if id.Spendable() && !strings.HasPrefix(a.Account, string(treasury.Provider(""))) {
			l.Balances[a.Account] = balance
		}
	}
	payees, err := fetchPayees(ctx, node)
	for _, p := range payees {
		l.Addresses[p.Account] = p.Address
	}
	return err
}

// readClaimFiles returns the pairs of all claims, and the file for each reference of their payments.
func readClaimFiles(ctx context.Context, node *client.Client) (pairs payouts.Pairs, files map[string]string, err error) {
	agreements, err := fetchNewer(ctx, node, api.GetAgreements, nil)
	if err != nil || len(agreements) == 0 {
		return nil, nil, err
	}
	list, err := client.ReadAll(ctx, node, api.GetPayouts, url.Values{"reference": {payouts.ClaimPrefix}})
	pairs, files = payouts.PairsOf(agreements), map[string]string{}
	for _, r := range payouts.InFiles(list, pairs) {
		files[r.Reference] = r.File
	}
	return pairs, files, err
}

// waitingCommand is one that an admin has posted, and that lacks signatures.
type waitingCommand struct {
	id     string
	issued time.Time
	body   any
}

func waitingCommands(ctx context.Context, c *cli.Context, nodes *client.Client) (list []waitingCommand, err error) {
	in, err := nodes.InboxOf(ctx, fsm.TypeDeposit, fsm.TypeRecordPayout)
	if err != nil {
		return nil, err
	}
	signing.ReportFailed(c, in.Failed)
	for _, p := range in.Commands {
		parsed, err := command.Parse(p.Command)
		if err != nil {
			return nil, err
		}
		if len(p.Signers) > 0 {
			list = append(list, waitingCommand{review.ShortID(p.Command), p.Issued, parsed.Body()})
		}
	}
	return list, nil
}

// addWaiting adds the deposits and the results of payouts that wait for signatures.
func addWaiting(l *matching.Ledger, waiting []waitingCommand) {
	deposited := map[string]bool{}
	for _, r := range l.Records {
		if r.State == matching.Deposited {
			deposited[payouts.Normal(r.Reference)] = true
		}
	}
	l.Proposed = map[string][]matching.Proposal{}
	for _, w := range waiting {
		switch b := w.body.(type) {
		case *fsm.Deposit:
			if reference := payouts.Normal(b.Reference); !deposited[reference] { // the cluster accepts it once
				deposited[reference] = true
				l.Records = append(l.Records, &matching.Record{Reference: b.Reference, Account: b.Account, Party: b.Account, Amount: b.Amount.Big(), State: matching.Deposited, At: w.issued, Waits: w.id})
			}
		case *fsm.RecordPayout:
			for _, result := range append([]fsm.PayoutResult{{Reference: b.Reference, Result: b.Result}}, b.Results...) {
				reference := payouts.Normal(result.Reference)
				l.Proposed[reference] = append(l.Proposed[reference], matching.Proposal{Command: w.id, State: result.Result})
			}
		}
	}
	for _, r := range l.Records {
		r.Proposals = l.Proposed[payouts.Normal(r.Reference)]
	}
}

// readRecords returns the deposits and the payouts, also from before a migration.
func readRecords(ctx context.Context, c *cli.Context, node *client.Client) (list []*matching.Record, err error) {
	var deposits []api.Deposit
	var paid []api.Payout
	err = narrow.All(ctx,
		narrow.Into(&deposits, func(ctx context.Context) ([]api.Deposit, error) {
			return client.ReadAll(ctx, node, api.GetDeposits, nil)
		}),
		narrow.Into(&paid, func(ctx context.Context) ([]api.Payout, error) { return client.ReadAll(ctx, node, api.GetPayouts, nil) }))
	if client.IsCode(err, string(fsm.MalformedPayload)) { // a node of release dbe36273 has no such lists
		books, err := readBooks(ctx, c, node, accounting.Period{}, false)
		if err != nil {
			return nil, err
		}
		return withOldRecords(c, books.Records())
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the recorded bank transfers: %w", err)
	}
	for _, d := range deposits {
		amount, err := decimal.Int(d.Amount)
		if err != nil {
			return nil, falseAmount(err)
		}
		list = append(list, &matching.Record{
			Reference: d.Reference, Account: d.Account, Party: d.Account, Amount: amount,
			State: matching.Deposited, At: time.UnixMilli(d.At), Receipt: fmt.Sprint(uint64(d.Leaf)),
		})
	}
	for _, p := range paid {
		w := p.Withdrawal
		r, err := matching.RecordOf(w)
		if err != nil {
			return nil, falseAmount(err)
		}
		if payouts.Normal(w.Reference) != p.Reference {
			r.Reference, r.State, r.Repeated = strings.ToUpper(p.Reference), treasury.Failed.String(), w.Reference
		} else {
			r.File = payouts.TakenFile(w)
		}
		list = append(list, r)
	}
	return withOldRecords(c, list)
}

// falseAmount returns the error for an answer with an amount that is no number.
func falseAmount(err error) error {
	return shell.WithAdvice(fmt.Errorf("%w: %w", client.ErrFalseAnswer, err), "Use another node: --api URL.")
}

// withOldRecords replaces the deposits that carried the balances of a migration by the transfers from before it.
func withOldRecords(c *cli.Context, list []*matching.Record) ([]*matching.Record, error) {
	used, migrated, err := signing.UsedReferences(c)
	if err != nil || !migrated {
		return list, err
	}
	opening := migrate.OpeningPrefix(used.ID())
	list = slices.DeleteFunc(list, func(r *matching.Record) bool {
		return r.State == matching.Deposited && strings.HasPrefix(r.Reference, opening)
	})
	return append(list, oldRecords(used)...), nil
}

// oldRecords returns the transfers from before a migration.
func oldRecords(used migrate.References) (list []*matching.Record) {
	for _, t := range used.Transfers {
		r := &matching.Record{
			Reference: t.Reference, Account: t.Account, Party: t.Account, Amount: t.Amount.Big(), State: matching.Deposited, At: time.UnixMilli(t.At).UTC(),
			Receipt: strconv.FormatUint(t.Leaf, 10), Archived: true,
		}
		if t.Payout {
			r.Amount, r.State = r.Amount.Neg(r.Amount), treasury.Paid.String()
		}
		list = append(list, r)
	}
	return list
}
