package payouts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// Books are the facts of a cluster that decide whether a transfer may be made. Nodes of all releases state them.
type Books struct {
	Money     phrase.Money
	Accounts  map[string]api.Account           // by name
	Open      map[string]api.Withdrawal        // by id: those without a final result
	Paid      []api.Withdrawal                 // and those that came back, of the accounts that are paid without a request
	Removed   []string                         // accounts of payees that have open withdrawals and are no longer registered
	Waiting   []*fsm.Command                   // for the admins' delay
	Suspended []string                         // accounts of providers
	Taken     map[string][]api.ClaimWithdrawal // by id: the money of claims in open withdrawals; nodes of v1.1.1 state none
	Undecided []treasury.Line                  // of the bank
	Posted    []banklines.Posted               // statements that wait for signatures; package review reads them
	Paused    bool                             // all payments
	// TakenUnknown means that no node has stated Taken in time.
	TakenUnknown bool
}

// ReadBooks reads the books for a check of rows. Payouts of withdrawals need not be among the rows.
func ReadBooks(ctx context.Context, node *client.Client, money phrase.Money, rows []fsm.PayoutRow) (Books, error) {
	b := Books{Money: money, Accounts: map[string]api.Account{}, Open: map[string]api.Withdrawal{}}
	// A command that takes effect meanwhile must be in one of the answers, so the waiting ones come first.
	if err := b.readWaiting(ctx, node); err != nil {
		return b, fmt.Errorf("requesting the commands that wait for the admins' delay: %w", err)
	}
	err := narrow.All(ctx,
		requesting("the accounts", func(ctx context.Context) error { return b.readAccounts(ctx, node) }),
		requesting("the accounts", func(ctx context.Context) error { return b.readSuspended(ctx, node) }),
		requesting("the payouts", func(ctx context.Context) error { return b.readOpen(ctx, node) }),
		requesting("the payouts", func(ctx context.Context) error { return b.readPaid(ctx, node, rows) }),
		func(ctx context.Context) error { return b.readUndecided(ctx, node) },
		requesting("the pauses", func(ctx context.Context) error { return b.readPause(ctx, node) }))
	if err != nil {
		return b, err
	}
	b.readTaken(ctx, node)
	if err := b.readRemoved(ctx, node); err != nil {
		return b, fmt.Errorf("requesting the payees: %w", err)
	}
	return b, nil
}

// readRemoved looks up the payees whose withdrawals have no registered address, since a node of v1.0.0 states none at all.
func (b *Books) readRemoved(ctx context.Context, node *client.Client) error {
	missing := map[string]bool{}
	for _, w := range b.Open {
		if treasury.AccountID(w.Account).IsPayee() && w.Registered == "" {
			missing[w.Account] = true
		}
	}
	if len(missing) == 0 {
		return nil
	}
	payees, err := client.ReadAll(ctx, node, api.GetPayees, nil)
	for _, p := range payees {
		delete(missing, p.Account)
	}
	b.Removed = slices.Sorted(maps.Keys(missing))
	return err
}

// requesting adds its subject to the error of a read.
func requesting(subject string, read func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := read(ctx); err != nil {
			return fmt.Errorf("requesting %s: %w", subject, err)
		}
		return nil
	}
}

func (b *Books) readPause(ctx context.Context, node *client.Client) error {
	summary, err := client.Read(ctx, node, api.GetTreasurySummary, nil)
	if client.IsCode(err, string(fsm.Unauthorized)) { // an owner lists her withdrawals without it
		return nil
	}
	b.Paused = slices.Contains(summary.Paused, treasury.ScopeAll)
	return err
}

func (b *Books) readUndecided(ctx context.Context, node *client.Client) (err error) {
	b.Undecided, err = banklines.ReadUndecided(ctx, node)
	if client.IsCode(err, string(fsm.Unauthorized)) { // an owner has the mark on her withdrawals
		return nil
	}
	return err
}

// readTaken reads the claims whose money open withdrawals have taken. That is only a mark, so a failure stops nothing.
func (b *Books) readTaken(ctx context.Context, node *client.Client) {
	b.Taken = map[string][]api.ClaimWithdrawal{}
	if !slices.ContainsFunc(slices.Collect(maps.Values(b.Open)), awaitsTransferToProvider) {
		return
	}
	ctx, cancel := transfer.WithTimeout(ctx, takenTimeout)
	defer cancel()
	list, err := client.Read(ctx, node, api.GetClaims, url.Values{"limit": {"1"}})
	b.TakenUnknown = errors.Is(err, client.ErrUnavailable)
	for _, a := range list.Accounts {
		for _, w := range a.Withdrawals {
			b.Taken[w.Withdrawal] = append(b.Taken[w.Withdrawal], w)
		}
	}
}

// takenTimeout is the time for which payouts wait for a node that is making its index again.
const takenTimeout = 5 * time.Second

func awaitsTransferToProvider(w api.Withdrawal) bool {
	awaits := w.State == treasury.Requested.String() || w.State == treasury.Failed.String()
	return awaits && strings.HasPrefix(w.Account, string(treasury.Provider("")))
}

func (b *Books) readWaiting(ctx context.Context, node *client.Client) error {
	rules, err := client.Read(ctx, node, api.GetAdminRules, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) { // a node of v1.0.0 has no delay
		return err
	}
	for _, w := range rules.Waiting {
		if w.Account == "" && w.Command != fsm.TypeCorrect.String() {
			continue
		}
		e, err := w.Unsigned()
		if err != nil {
			return err
		}
		parsed, err := command.Parse(e)
		if err != nil {
			return err
		}
		b.Waiting = append(b.Waiting, parsed)
	}
	return nil
}

func (b *Books) readAccounts(ctx context.Context, node *client.Client) error {
	accounts, err := client.ReadAll(ctx, node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	for _, a := range accounts {
		if err := decimal.Check(a.Balance, a.Owed); err != nil {
			return err
		}
		b.Accounts[a.Account] = a
	}
	return nil
}

func (b *Books) readSuspended(ctx context.Context, node *client.Client) error {
	providers, err := client.ReadAll(ctx, node, api.GetProviders, nil)
	for _, p := range providers {
		if !p.Active {
			b.Suspended = append(b.Suspended, string(treasury.Provider(p.Provider)))
		}
	}
	return err
}

func (b *Books) readOpen(ctx context.Context, node *client.Client) error {
	open, err := readOpenWithdrawals(ctx, node)
	if err != nil {
		return err
	}
	for _, w := range open {
		if err := decimal.Check(w.Amount); err != nil {
			return err
		}
		b.Open[w.ID] = w
	}
	return nil
}

func (b *Books) readPaid(ctx context.Context, node *client.Client, rows []fsm.PayoutRow) (err error) {
	paid := url.Values{"state": {"paid,failed,recalled"}}
	if !slices.ContainsFunc(rows, fsm.PayoutRow.IsUnrequested) {
		return nil
	} else if len(rows) == 1 {
		paid.Set("account", rows[0].Account)
	}
	b.Paid, err = client.ReadAll(ctx, node, api.GetWithdrawals, paid)
	return err
}
