package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// A placedRow is a row of a payout with its place among the commands.
type placedRow struct {
	fsm.PayoutRow
	command, position int
}

// guardPayouts checks the rows of all payouts together, since they share the money of their accounts.
func (r *reviewer) guardPayouts(ctx context.Context) error {
	var placed []placedRow
	if !r.Author {
		readEach(ctx, r.Commands, func(ctx context.Context, e envelope.Envelope) error {
			_, _ = r.Node.Outcome(ctx, e.Identity())
			return nil
		})
	}
	for i, b := range bodies[fsm.Payout](r) {
		if r.isLogged(ctx, i) { // The balances have its payments already.
			continue
		}
		for at, row := range words.PayoutRows(b) {
			placed = append(placed, placedRow{row, i, at})
		}
	}
	rows := words.Each(placed, func(p placedRow) fsm.PayoutRow { return p.PayoutRow })
	defer readonce.Ahead(ctx, func(ctx context.Context) { _, _ = r.checkClaims(ctx, rows) })()
	books, err := ReadBooks(ctx, r.Node, r.money(), rows)
	if err != nil {
		return err
	}
	if _, readsAll := books.Accounts[string(treasury.Treasury)]; !readsAll {
		return errors.New("this key does not read all accounts")
	}
	ofClaims, err := r.checkClaims(ctx, rows)
	if err != nil {
		return err
	}
	ofBooks := books.Check(rows)
	held := slices.DeleteFunc(slices.Concat(ofBooks, ofClaims), func(f payouts.Finding) bool { return !f.Holds })
	readEach(ctx, held, func(ctx context.Context, f payouts.Finding) error {
		_, _, err := r.payoutUnder(ctx, rows[f.Row].Reference)
		return err
	})
	if r.OnScreen {
		ofBooks, ofClaims = r.cautionNewAccounts(ofBooks), r.reportClaim(ofClaims)
	}
	for _, found := range ofBooks {
		r.addPayoutFinding(ctx, found, placed, r.losesOnlyRow)
	}
	for _, found := range ofClaims {
		r.addPayoutFinding(ctx, found, placed, r.passesWithoutRow)
	}
	return nil
}

// addPayoutFinding gives a finding its level. A hold stops the whole command, unless its row is harmless.
func (r *reviewer) addPayoutFinding(ctx context.Context, found payouts.Finding, rows []placedRow, isHarmless func(command, position int) bool) {
	f := Finding{Level: Caution, Text: found.String()}
	if found.New || found.Informs {
		f.Level = Note
	}
	if found.Holds {
		row := rows[found.Row]
		// The cluster pays nothing under a used reference. Its refusal says more than the hold.
		if _, used, _ := r.payoutUnder(ctx, row.Reference); used {
			return
		}
		if r.Goal >= ToCheck && !isHarmless(row.command, row.position) {
			f.Level, f.Command = Hold, row.command
		}
	}
	r.findings = append(r.findings, f)
}

// isLogged reports whether the cluster has decided a command.
func (r *reviewer) isLogged(ctx context.Context, command int) bool {
	if r.Author {
		return false
	}
	outcome, _ := r.Node.Outcome(ctx, r.Commands[command].Identity()) // without an answer, the guard runs
	return outcome.ID != ""
}

// payoutCautions names the claims whose money a payout under another reference takes.
func (r *reviewer) payoutCautions(ctx context.Context) error {
	var providers, amounts []string
	for _, one := range r.list {
		for _, row := range spendingOf(one) {
			provider, isProvider := strings.CutPrefix(row.Account, "provider/")
			if isProvider && row.IsUnrequested() && !payouts.IsClaim(row.Reference) {
				providers = append(providers, provider)
				amounts = append(amounts, r.money().Amount(row.Amount.String()))
			}
		}
	}
	names, unread := narrow.Each(ctx, providers, func(ctx context.Context, provider string) (string, error) {
		return PayableClaim(ctx, r.Node, provider)
	})
	for i, name := range names {
		if name != "" {
			r.add(Caution, "%s: this is paid from the balance of %s, which has the money of claim %s. What exceeds its other money is missing in that claim's "+
				"results and proof. To pay the claim: tallyvault claim pay %s --post", amounts[i], providers[i], name, phrase.Quote(name))
		}
	}
	r.madeTransfers(ctx)
	r.stoppedTransfers(ctx)
	return errors.Join(unread, r.takenReferences(ctx))
}

// PayableClaim returns the name of a provider's oldest claim that waits for its payment, or "". Other outflows reduce that one first.
func PayableClaim(ctx context.Context, node *client.Client, provider string) (string, error) {
	claims, err := client.ReadAll(ctx, node, api.GetClaims, url.Values{"provider": {provider}})
	if isRefusal(err) { // an older node has none
		return "", nil
	}
	return oldestPayable(claims), err
}

func oldestPayable(claims []api.Claim) string {
	payable := slices.DeleteFunc(claims, func(one api.Claim) bool { return !one.Monthly || one.Payable == "0" })
	if len(payable) == 0 {
		return ""
	}
	return slices.MinFunc(payable, func(a, b api.Claim) int { return cmp.Compare(a.Month, b.Month) }).Name()
}

// losesOnlyRow reports whether two nodes would refuse a row of a list by itself. It then need not stop the other rows.
func (r *reviewer) losesOnlyRow(command, position int) bool {
	if command >= len(r.tried) || !r.tried[command].Confirmed {
		return false
	}
	return slices.ContainsFunc(r.tried[command].Now.Rows, func(row api.RefusedRow) bool { return row.Position == position })
}

// passesWithoutRow reports whether two nodes would refuse a row of a list, and record others.
func (r *reviewer) passesWithoutRow(command, position int) bool {
	return r.losesOnlyRow(command, position) && r.refusalOf(command) == nil
}

// spendingOf returns the references, accounts and amounts of a debit or a payout.
func spendingOf(c *fsm.Command) []fsm.PayoutRow {
	switch b := c.Body().(type) {
	case *fsm.Debit:
		return []fsm.PayoutRow{{Reference: b.Reference, PaymentTerms: fsm.PaymentTerms{Account: b.Account, Amount: b.Amount}}}
	case *fsm.Payout:
		return words.PayoutRows(b)
	}
	return nil
}

// takenReferences finds other commands that wait with a reference of a debit, or of a payout without a request. Only one of them can
// count. That stops the author of a lone payment, who may have typed it twice.
func (r *reviewer) takenReferences(ctx context.Context) error {
	own := map[string]bool{}
	for _, one := range r.list {
		for _, row := range spendingOf(one) {
			own[payouts.Normal(row.Reference)] = row.IsUnrequested()
		}
	}
	level := Caution
	if b, is := r.list[0].Body().(*fsm.Payout); r.Author && r.Goal >= ToCheck && (!is || len(b.Payouts) == 0) {
		level = Hold
	}
	check := func(other *fsm.Command, cause, next string) {
		list := spendingOf(other)
		if at := slices.IndexFunc(list, func(row fsm.PayoutRow) bool { return own[payouts.Normal(row.Reference)] }); at >= 0 && !r.has(other) {
			id, row := other.Identity().String()[:12], list[at]
			r.add(level, "%s: %s from %s, with the reference %s. %s",
				fmt.Sprintf(cause, id), r.money().Amount(row.Amount.String()), quoted.Text(row.Account), quoted.Text(row.Reference), fmt.Sprintf(next, phrase.Quote(id)))
		}
	}
	for _, other := range Waiting(r.admins) {
		check(other, "it replaces the waiting command %s, which then never takes effect",
			"If that one is right, wait for it. Otherwise stop it first: tallyvault command veto %s --reason TEXT")
	}
	for _, other := range r.otherPosted(ctx, fsm.TypeDebit, fsm.TypePayout) {
		check(other, "the reference counts once, and the posted command %s has it",
			"Only one of the two is needed. If that one is right: tallyvault command approve %s. Otherwise its signers decline it: tallyvault command decline %[1]s --reason TEXT")
	}
	r.noteUnreadInbox()
	return nil
}

// unrecordedPayouts names the posted records of transfers. After a recovery, the end of the pause makes a lost payout payable
// again, and its record impossible.
func (r *reviewer) unrecordedPayouts(ctx context.Context) error {
	for _, other := range r.otherPosted(ctx, fsm.TypePayout, fsm.TypeRecordPayout) {
		r.add(Caution, "A record of payouts still waits for signatures.%s If the bank has paid them, approve it first, "+
			"or they can be PAID TWICE: tallyvault command approve %s", words.AtStake(r.money(), sumOfTransfers(other)), ShortIdentity(other.Identity()))
	}
	return nil
}

// sumOfTransfers adds up the amounts that a payout, or a record of its results, states.
func sumOfTransfers(c *fsm.Command) *big.Int {
	sum := new(big.Int)
	for _, row := range spendingOf(c) {
		sum.Add(sum, row.Amount.Big())
	}
	if b, is := c.Body().(*fsm.RecordPayout); is {
		for _, row := range words.ResultRows(b) {
			sum.Add(sum, row.Amount.Big())
		}
	}
	return sum
}

// payoutUnder returns the payout or debit that the books have under a reference.
func (r *reviewer) payoutUnder(ctx context.Context, reference string) (w api.Withdrawal, found bool, err error) {
	reference = payouts.Normal(reference)
	used, err := client.Read(ctx, r.Node, api.GetPayouts, url.Values{"reference": {cmp.Or(reference, "-")}, "limit": {"1"}})
	if err != nil || len(used.Payouts) == 0 || used.Payouts[0].Reference != reference {
		return w, false, err
	}
	return used.Payouts[0].Withdrawal, true, nil
}

// bearsLoss reports whether a debit makes the treasury take over the payout that is owed under its reference.
func bearsLoss(debit fsm.PayoutRow, owed api.Withdrawal) bool {
	sameMoney := owed.State == api.StateOwed && owed.Amount == debit.Amount.String()
	return sameMoney && debit.Account == string(treasury.Treasury) && owed.Account != debit.Account
}

// usedReference names the record that has the reference of a debit or payout.
func (r *reviewer) usedReference(ctx context.Context, c *fsm.Command) string {
	row := spendingOf(c)[0]
	reference := row.Reference
	w, found, _ := r.payoutUnder(ctx, reference) // a refusal has words of its own
	if !found || bearsLoss(row, w) {
		return ""
	}
	return fmt.Sprintf("the reference %q is used: %s from %s, %s since %s. If this is the same money, it is recorded already. Only other money gets a reference of its own.",
		reference, r.money().Amount(w.Amount), w.Account, w.State, words.Time(w.Changed.At))
}

// debits names the balance of each account, a loss that the treasury takes over, and the deposit that a reversal names.
func (r *reviewer) debits(ctx context.Context) error {
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	for i, b := range bodies[fsm.Debit](r) {
		if err := r.balanceAfter(accounts, b); err != nil {
			return err
		}
		w, found, err := r.payoutUnder(ctx, b.Reference)
		if err != nil {
			return err
		}
		if found && bearsLoss(spendingOf(r.list[i])[0], w) {
			r.add(Note, "%s owes this amount under this reference. The treasury bears the loss instead.", w.Account)
		}
		if err := r.reversedDeposit(ctx, b); err != nil {
			return err
		}
	}
	return r.takenReferences(ctx)
}

func (r *reviewer) balanceAfter(accounts []api.Account, b *fsm.Debit) error {
	at := slices.IndexFunc(accounts, func(a api.Account) bool { return a.Account == b.Account })
	if at < 0 {
		r.add(Caution, "the ledger has no account %s.", quoted.Text(b.Account))
		return nil
	}
	balance, err := decimal.Amount(accounts[at].Balance)
	switch before := r.money().Amount(balance.String()); {
	case err != nil:
		return err
	case balance.Cmp(b.Amount) < 0:
		r.add(Note, "%s has only %s, so it OWES the whole amount until it has that much.", b.Account, before)
	default:
		r.add(Note, "%s has %s before, and %s after.", b.Account, before, r.money().Amount(balance.Sub(b.Amount).String()))
	}
	return nil
}

func (r *reviewer) reversedDeposit(ctx context.Context, b *fsm.Debit) error {
	if !payouts.IsCorrection(b.Reference) {
		return nil
	}
	found, err := client.Read(ctx, r.Node, api.GetDeposits, url.Values{"reference": {cmp.Or(b.Reference[len(payouts.ReturnOf):], "-")}})
	for _, d := range found.Deposits {
		if d.Account == b.Account && d.Amount == b.Amount.String() {
			r.add(Note, "It reverses this deposit: %s.", DepositWords(d, r.money()))
		} else {
			r.add(Caution, "it has ANOTHER account or amount than the deposit that it names: %s.", DepositWords(d, r.money()))
		}
	}
	return err
}

// DepositWords describes the record of a deposit.
func DepositWords(d api.Deposit, money phrase.Money) string {
	return fmt.Sprintf("receipt %d of %s has %s for %s, with the reference %q", d.Leaf, words.Time(d.At), money.Amount(d.Amount), d.Account, d.Reference)
}

// recallable returns the withdrawals that are requested or failed, by their ids.
func (r *reviewer) recallable(ctx context.Context) (map[string]api.Withdrawal, error) {
	list, err := client.ReadAll(ctx, r.Node, api.GetWithdrawals, url.Values{"state": {"requested,failed"}})
	open := map[string]api.Withdrawal{}
	for _, w := range list {
		open[w.ID] = w
	}
	return open, err
}

// recalls describes the withdrawals, of which the commands have only the ids.
func (r *reviewer) recalls(ctx context.Context) error {
	open, err := r.recallable(ctx)
	for _, b := range bodies[fsm.Recall](r) {
		for _, id := range b.Withdrawals {
			if w, is := open[fsm.Identity(id).String()]; is {
				r.add(Note, "Withdrawal %.12s is %s: %s.", w.ID, payouts.State(w), payouts.Describe(w, r.money()))
			}
		}
	}
	return err
}

// closedWithdrawal names the withdrawal for which a recall is refused. A debit or a lost payout that is owed has an id
// like a withdrawal, but no money is reserved.
func (r *reviewer) closedWithdrawal(ctx context.Context, c *fsm.Command) string {
	open, err := r.recallable(ctx)
	ids := words.Each(c.Body().(*fsm.Recall).Withdrawals, func(id [32]byte) string { return fsm.Identity(id).String() })
	closed := slices.IndexFunc(ids, func(id string) bool { return open[id].ID == "" })
	if err != nil || closed < 0 {
		return ""
	}
	owed, _ := client.ReadAll(ctx, r.Node, api.GetOwedPayouts, nil) // the last text is true without them
	for _, w := range owed {
		if w.ID == ids[closed] && w.Correction != nil {
			return fmt.Sprintf("%.12s is no withdrawal, but a correction that %s owes. See tallyvault explain %s", w.ID, w.Account, phrase.Quote(w.Reference))
		}
		if w.ID == ids[closed] {
			return fmt.Sprintf("%.12s is no withdrawal: %s owes %s under the reference %q. A debit or a lost payout cannot be recalled. "+
				"To end it, see runbooks/recover-committee.md#a-lost-payout-is-owed", w.ID, w.Account, r.money().Amount(w.Amount), w.Reference)
		}
	}
	return fmt.Sprintf("withdrawal %.12s is neither requested nor failed. One that is sent can be recalled after its result is recorded as failed. "+
		"See tallyvault explain %s", ids[closed], phrase.Quote(ids[closed]))
}

// budgets warns of a destination that may be misspelt: the cluster accepts it, and the budget then limits nothing.
func (r *reviewer) budgets(ctx context.Context) error {
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	payees, err := client.ReadAll(ctx, r.Node, api.GetPayees, nil)
	if err != nil {
		return err
	}
	known := append(words.Each(accounts, func(a api.Account) string { return a.Account }), words.Each(payees, func(p api.Payee) string { return p.Account })...)
	for _, b := range bodies[fsm.SetBudget](r) {
		if b.Destination != "" && b.Epochs > 0 && !slices.Contains(known, b.Destination) {
			r.add(Caution, "%s is not registered, so this budget limits no payment yet. Check the spelling.", quoted.Text(b.Destination))
		}
	}
	return nil
}
