package review

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// bankRecords has the deposits, and the payouts and debits, by their normal references.
type bankRecords struct {
	deposits map[string]api.Deposit
	payouts  map[string]api.Withdrawal
	// spare are the recent deposits that no line has, by account and amount.
	spare map[[2]string]api.Deposit
}

// readBankRecords reads whole lists, since a statement may name thousands of records.
func (r *reviewer) readBankRecords(ctx context.Context, since int64) (bankRecords, error) {
	records := bankRecords{map[string]api.Deposit{}, map[string]api.Withdrawal{}, map[[2]string]api.Deposit{}}
	var deposits []api.Deposit
	var paid []api.Payout
	var book banklines.Book
	err := narrow.All(ctx,
		narrow.Into(&deposits, func(ctx context.Context) ([]api.Deposit, error) {
			return client.ReadAll(ctx, r.Node, api.GetDeposits, nil)
		}),
		narrow.Into(&paid, func(ctx context.Context) ([]api.Payout, error) {
			return client.ReadAll(ctx, r.Node, api.GetPayouts, nil)
		}),
		narrow.Into(&book, func(ctx context.Context) (banklines.Book, error) { return banklines.Read(ctx, r.Node) }))
	for _, p := range paid {
		records.payouts[p.Reference] = p.Withdrawal
	}
	hasLine := map[string]bool{}
	for _, n := range slices.Concat(book.Lines, r.statedLines()) {
		for _, k := range n.Bookings {
			hasLine[payouts.Normal(k.Reference)] = true
		}
	}
	if r.Migration != nil {
		deposits = slices.Concat(r.Migration.Deposits, deposits)
	}
	for _, d := range deposits {
		reference := payouts.Normal(d.Reference)
		records.deposits[reference] = d
		if _, isReversed := records.payouts[payouts.Normal(payouts.ReturnOf+reference)]; !hasLine[reference] && !isReversed && d.At > since {
			records.spare[[2]string{d.Account, d.Amount}] = d
		}
	}
	return records, err
}

// doubtfulBookings compares the bookings of statements with the records that they name, or may repeat.
func (r *reviewer) doubtfulBookings(ctx context.Context) error {
	records, err := r.readBankRecords(ctx, bodies[fsm.RecordStatement](r)[0].IssuedAt-recentDeposits.Milliseconds())
	if err != nil {
		return err
	}
	var texts []string
	for _, n := range r.statedLines() {
		for _, k := range n.Bookings {
			if doubt := r.doubtOfBooking(records, k); doubt != "" {
				texts = append(texts, fmt.Sprintf("in the line %s, %s.%s", words.LineName(r.money(), n), doubt, words.AtStake(r.money(), k.Amount.Big())))
			}
			if k.Kind == treasury.BookPaid { // a later line may bring it back
				records.payouts[payouts.Normal(k.Reference)] = api.Withdrawal{State: treasury.Paid.String(), Account: string(k.Account), Amount: k.Amount.String()}
			}
		}
	}
	r.cautionEach(texts)
	return nil
}

func (r *reviewer) doubtOfBooking(records bankRecords, k treasury.Booking) string {
	reference, amount := payouts.Normal(k.Reference), k.Amount.String()
	returned, isReturn := claim.TakenBack(k.Reference)
	switch {
	case k.Kind == treasury.BookDeposit && isReturn:
		if doubt := returnDoubt(&fsm.Deposit{Account: string(k.Account), Amount: k.Amount}, records.payouts[payouts.Normal(returned)], r.money()); doubt != "" {
			return "the deposit " + quoted.Text(k.Reference) + " " + doubt
		}
	case k.Kind == treasury.BookDeposit:
		if d, has := records.spare[[2]string{string(k.Account), amount}]; has {
			return "the deposit may be money that is recorded without a line: " + DepositWords(d, r.money())
		}
	case k.Kind == treasury.BookDebit && k.Account != treasury.Treasury:
		return fmt.Sprintf("%s loses %s without a signature of its own", quoted.Name(string(k.Account)), r.money().Amount(amount))
	case k.Kind.IsNoted() && k.Reference != "" && r.Migration == nil: // no node knows the payouts from before a migration
		isDeposit := k.Kind.IsCredit() && records.deposits[reference].Amount == amount
		if !isDeposit && records.payouts[reference].Amount != amount {
			return fmt.Sprintf("the books have NO record %s of this amount, so they get nothing for it", quoted.Text(k.Reference))
		}
	}
	return ""
}

// failedBookings is [reviewer.failedAfterTake] for statements. It spares the returns in which the bank names the transfer.
func (r *reviewer) failedBookings(ctx context.Context) error {
	var failed [][32]byte
	for _, b := range bodies[fsm.RecordStatement](r) {
		for _, l := range b.Lines {
			for _, k := range l.Bookings {
				isNamed := payouts.IsReference(k.Reference) && strings.Contains(l.Text, k.Reference)
				if treasury.BookingKind(k.Kind) == treasury.BookFailed && !isNamed {
					failed = append(failed, k.Withdrawal)
				}
			}
		}
	}
	return r.failedAfterTake(ctx, failed)
}

// delayedDebits says that the debits of a statement wait, although its outcome does not.
func (r *reviewer) delayedDebits(context.Context) error {
	if r.admins.DelayEpochs > 0 && slices.ContainsFunc(r.list, func(c *fsm.Command) bool { return c.DebitReferences() != nil }) {
		r.add(Note, "Each debit waits for the admins' delay. If an admin vetoes one, its line is undecided again.")
	}
	return nil
}

func (r *reviewer) statedBookings() (list []fsm.Booking) {
	for _, b := range bodies[fsm.RecordStatement](r) {
		for _, l := range b.Lines {
			list = append(list, l.Bookings...)
		}
	}
	return list
}
