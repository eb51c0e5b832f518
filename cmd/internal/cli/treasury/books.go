package treasury

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// readBooks reads the ledger and what leads to it. Without whole, the books are right only about the bank accounts.
func readBooks(ctx context.Context, c *cli.Context, node *client.Client, period accounting.Period, whole bool) (*accounting.Books, error) {
	r, err := openBooks(ctx, c, node, period)
	if err != nil {
		return nil, err
	}
	return r.books, r.finish(ctx, period, whole)
}

// readBankBooks reads whole books that follow the bank's lines. It reads the lines after the ledger, so the books
// report the bookings of a statement that is recorded in between as missing.
func readBankBooks(ctx context.Context, c *cli.Context, node *client.Client, period accounting.Period) (*accounting.Books, error) {
	r, err := openBooks(ctx, c, node, period)
	if err != nil {
		return nil, err
	}
	lines, err := banklines.Read(ctx, node)
	if err != nil {
		return nil, err
	}
	if err := r.books.FollowBank(lines); err != nil {
		return nil, err
	}
	return r.books, r.finish(ctx, period, true)
}

// openBooks reads the ledger, and returns a reader whose books have no receipts yet.
func openBooks(ctx context.Context, c *cli.Context, node *client.Client, period accounting.Period) (*bookReader, error) {
	export, err := OpenExport(ctx, node, nil)
	if err != nil {
		return nil, err
	}
	defer export.Close()
	e, err := accounting.ReadExport(export)
	if err != nil {
		return nil, fmt.Errorf("reading the export: %w", err)
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return nil, err
	}
	books, err := accounting.New(e, money, period)
	if err != nil {
		return nil, err
	}
	return &bookReader{node: node, export: e, books: books, progress: shell.NewProgress(c)}, nil
}

// A bookReader adds receipts to books, in the order of the journal.
type bookReader struct {
	node     *client.Client
	export   api.TreasuryExport
	books    *accounting.Books
	payments []api.Receipt // from the index; those that are not added yet
	after    uint64        // the receipts up to this leaf are added
	progress *shell.Progress
}

// finish adds all receipts, and finishes the books.
func (r *bookReader) finish(ctx context.Context, period accounting.Period, whole bool) error {
	defer r.progress.End()
	if !r.books.Complete() { // otherwise no money has moved, and there may be no checkpoint to wait for
		if err := r.read(ctx, period, whole); err != nil {
			return err
		}
	}
	return r.books.Finish()
}

// read takes all deposits, disbursements and withdrawals from the index. Of the other receipts, it reads those of the
// period and of today, and takes sums for the other days.
func (r *bookReader) read(ctx context.Context, period accounting.Period, whole bool) error {
	today := time.UnixMilli(r.export.Now).UTC().Truncate(24 * time.Hour)
	if !whole {
		period = accounting.Period{From: today}
	}
	ended := !period.Until.IsZero() && period.Until.Before(today)
	if period.From.IsZero() && !ended {
		return r.follow(ctx, 0)
	}
	days := []time.Time{period.From, period.Until, today}
	if !ended {
		days = days[:1]
	}
	var sums [3]api.Opening
	payments, err := client.ReadAll(ctx, r.node, api.GetPaymentReceipts, r.query())
	for i := 0; i < len(days) && err == nil; i++ {
		sums[i], err = r.opening(ctx, days[i])
	}
	if client.IsCode(err, string(fsm.NotFound)) { // a node of release dbe36273 has no such index
		return r.follow(ctx, 0)
	}
	first, end, last := sums[0], sums[1], sums[2]
	if err := cmp.Or(err, r.books.Carry(nil, first.Accounts, whole), r.books.Carry(end.Accounts, last.Accounts, false)); err != nil {
		return err
	}
	if r.payments, r.after = payments, uint64(first.Leaf); end.Leaf > first.Leaf {
		if err := r.follow(ctx, end.Leaf); err != nil {
			return err
		}
	}
	r.after = uint64(max(first.Leaf, last.Leaf))
	return r.follow(ctx, 0)
}

// query selects a node that has all that the export has.
func (r *bookReader) query() url.Values {
	return url.Values{"consistency": {"stale"}, "min_index": {fmt.Sprint(uint64(r.export.Index))}, "limit": {"1000"}}
}

// opening returns the sums before a day.
func (r *bookReader) opening(ctx context.Context, day time.Time) (all api.Opening, err error) {
	query := r.query()
	for query.Set("day", day.Format(time.DateOnly)); day.Unix() > 0; {
		page, err := client.Read(ctx, r.node, api.GetOpening, query)
		all.Leaf, all.Accounts = page.Leaf, append(all.Accounts, page.Accounts...)
		if query.Set("after", page.Next); err != nil || page.Next == "" {
			return all, err
		}
	}
	return all, nil
}

// follow adds the next receipts up to a leaf, or for 0 until the books are complete.
func (r *bookReader) follow(ctx context.Context, last api.Uint64) error {
	filter := client.EventFilter{Kinds: slices.Concat(accounting.ReceiptKinds(), []string{api.EventCheckpoint})}
	if err := r.addPayments(r.after + 1); err != nil {
		return err
	}
	for event, err := range r.node.Follow(ctx, filter, r.after) {
		if err != nil {
			return fmt.Errorf("reading the receipts: %w", err)
		}
		if event.Kind != api.EventCheckpoint {
			r.progress.Show(uint64(event.Leaf), uint64(cmp.Or(last, r.export.Leaves)))
			if len(r.payments) > 0 && r.payments[0].Leaf == event.Leaf {
				r.payments = r.payments[1:]
			}
			if err := r.books.Add(uint64(event.Leaf), event.Receipt); err != nil {
				return err
			}
		}
		// A checkpoint follows all receipts that it covers. So nothing is missing after one, even if
		// the last receipts moved no money.
		if last > 0 && event.Leaf >= last || event.Kind == api.EventCheckpoint && (r.books.Complete() || event.Leaf >= r.export.Leaves) {
			break
		}
	}
	return nil
}

// addPayments adds the payments before a leaf.
func (r *bookReader) addPayments(end uint64) error {
	for ; len(r.payments) > 0 && uint64(r.payments[0].Leaf) < end; r.payments = r.payments[1:] {
		if err := r.books.Add(uint64(r.payments[0].Leaf), r.payments[0].Body); err != nil {
			return err
		}
	}
	return nil
}
