package review

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func namesOfCorrection(b *fsm.Correct) []mention {
	list := append(needs(genesis.RolePayer, b.Payer), needs(genesis.RoleProvider, b.Provider)...)
	for i, row := range b.Rows {
		list = append(list, inRow(i+1, kindMeter, row.Meter))
	}
	return list
}

// guardCorrections compares each row with the receipts of its settlement. The rules cannot, since the state has forgotten it.
func (r *reviewer) guardCorrections(ctx context.Context) error {
	pairs := map[string]*correctedPair{}
	for i, b := range bodies[fsm.Correct](r) {
		name := b.Payer + "/" + b.Provider
		if pairs[name] == nil {
			pair, err := r.readPair(ctx, b.Payer, b.Provider)
			if err != nil {
				return err
			}
			pairs[name] = pair
		}
		// The cluster refuses a number that is used, and a pair without an agreement. Its refusal says more than a hold.
		if pair := pairs[name]; pair.agreement.Version > 0 && b.Number > uint64(pair.agreement.Corrections) {
			r.guardCorrection(i, b, pair)
		}
	}
	return nil
}

// guardCorrection checks one command, after the earlier ones of its run.
func (r *reviewer) guardCorrection(command int, b *fsm.Correct, pair *correctedPair) {
	if text := outOfTurn(b, pair.next); text != "" && r.last {
		r.holdCorrection(command, 0, text)
	}
	pair.next++
	if old := claim.WaitingCorrection(r.waitingCommands(), b.Payer, b.Provider); old != nil && !r.has(old) {
		if text := lostRows(b, old); text != "" {
			r.holdCorrection(command, 0, text)
		}
	}
	var taken []takenRow
	for i, row := range b.Rows {
		meter, ofPair := pair.meters[row.Meter]
		if !ofPair {
			continue // the cluster refuses it
		}
		settlement := fsm.NumberKey(meter.Market, row.Settlement)
		history := pair.settlements[settlement]
		if text := rowObjection(b, row, meter, history, r.money()); text != "" {
			r.holdCorrection(command, i+1, fmt.Sprintf("meter %s, settlement %s: %s", row.Meter, settlement, text))
		} else if history != nil {
			history.Rest.Take(row.Units, row.Amount)
			taken = append(taken, takenRow{row, meter, history.SettlementReceipt})
		}
	}
	r.describeTaken(taken)
	r.warnOfFreedRoom(pair.agreement, taken)
}

// holdCorrection stops all who would sign or send, and warns the others.
func (r *reviewer) holdCorrection(command, row int, text string) {
	f := Finding{Level: Caution, Command: command, Row: row, Text: text}
	if r.Goal >= ToCheck {
		f.Level = Hold
	}
	r.findings = append(r.findings, f)
}

func (r *reviewer) waitingCommands() (list []*fsm.Command) {
	for _, c := range Waiting(r.admins) {
		list = append(list, c)
	}
	return list
}

// outOfTurn objects to a command that is ahead of its number. The last signature would use it up.
func outOfTurn(b *fsm.Correct, next uint64) string {
	if b.Number <= next {
		return ""
	}
	return fmt.Sprintf("it is correction %d of %s/%s, and correction %d must take effect first: tallyvault command pending", b.Number, b.Payer, b.Provider, next)
}

// lostRows objects to a command that replaces a waiting one, and lacks some of its units.
func lostRows(b *fsm.Correct, waiting *fsm.Command) string {
	for _, old := range waiting.Body().(*fsm.Correct).Rows {
		if !slices.ContainsFunc(b.Rows, func(row fsm.CorrectionRow) bool { return includes(row, old) }) {
			id := waiting.Identity().String()[:12]
			return fmt.Sprintf("it replaces the waiting command %s, and lacks its units of meter %s. A new run includes them: tallyvault claim correct FILE --post. "+
				"If they are a mistake: tallyvault command veto %s --reason TEXT", id, old.Meter, phrase.Quote(id))
		}
	}
	return ""
}

func includes(row, old fsm.CorrectionRow) bool {
	return row.Meter == old.Meter && row.Settlement == old.Settlement && row.Units >= old.Units
}

// rowObjection says how a row differs from its settlement, less earlier refunds and corrections. history is nil if
// the settlement has no receipt.
func rowObjection(b *fsm.Correct, row fsm.CorrectionRow, meter api.Meter, history *claim.History, money phrase.Money) string {
	if history == nil {
		return "there is no such settlement"
	}
	rest := history.Rest
	stated := &fsm.DisputeReceipt{Payer: b.Payer, Provider: b.Provider, Meter: row.Meter, Units: row.Units, Gross: row.Amount}
	const next = " Plan it anew from the sheet of its claim: tallyvault claim correct FILE --post"
	if why := rest.Contradiction(stated); why != "" {
		return fmt.Sprintf("%s. The row takes %s for %s. By its receipts, meter %s still has %s for %s there.%s", why, quantityOf(meter, row.Units),
			money.Amount(row.Amount.String()), rest.Meter, quantityOf(meter, rest.Units), money.Amount(rest.Gross.String()), next)
	}
	if amount := rest.Amount(row.Units); amount != row.Amount {
		return fmt.Sprintf("its units cost %s, and the row takes %s.%s", money.Amount(amount.String()), money.Amount(row.Amount.String()), next)
	}
	// Its number protects only the first command of a batch: a rival that replaces that one makes the second the next.
	if history.CorrectedAt > b.IssuedAt {
		return "it was corrected after this command was planned, so the row may take the same units again." + next
	}
	return ""
}

// changedSinceCorrection explains the refusal of a number that another command has taken.
func (r *reviewer) changedSinceCorrection(ctx context.Context, c *fsm.Command) string {
	b := c.Body().(*fsm.Correct)
	agreement, err := client.Read(ctx, r.Node, api.GetAgreement.Of(b.Payer, b.Provider), nil)
	if err != nil || b.Number > uint64(agreement.Corrections) { // the refusal has words of its own
		return ""
	}
	return fmt.Sprintf("another correction of %s has taken effect since this one was planned. The same sheet plans the rest: tallyvault claim correct FILE --post", agreement.Name())
}

// correctionCautions says where the money comes from.
func (r *reviewer) correctionCautions(ctx context.Context) error {
	sums := map[string]*big.Int{}
	for _, b := range bodies[fsm.Correct](r) {
		if sums[b.Provider] == nil {
			sums[b.Provider] = new(big.Int)
		}
		for _, row := range b.Rows {
			sums[b.Provider].Add(sums[b.Provider], row.Amount.Big())
		}
	}
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	open, err := r.recallable(ctx)
	if err != nil {
		return err
	}
	for _, provider := range slices.Sorted(maps.Keys(sums)) {
		r.describeCover(accounts, open, string(treasury.Provider(provider)), sums[provider])
	}
	return nil
}

// describeCover compares a sum with the balance of an account. If that is too low, it names the withdrawals to recall.
func (r *reviewer) describeCover(accounts []api.Account, open map[string]api.Withdrawal, account string, sum *big.Int) {
	at := slices.IndexFunc(accounts, func(a api.Account) bool { return a.Account == account })
	if at < 0 || decimal.Check(accounts[at].Balance, accounts[at].OwedPayouts) != nil {
		r.add(Note, "Your key cannot read the balance of %s. An admin's key shows whether it covers the %s.", account, r.money().Amount(sum.String()))
		return
	}
	free := new(big.Int).Sub(decimal.MustSum(accounts[at].Balance), decimal.MustSum(accounts[at].OwedPayouts))
	if free.Cmp(sum) >= 0 {
		r.add(Note, "%s has %s, which covers the %s.", account, r.money().Amount(free.String()), r.money().Amount(sum.String()))
		return
	}
	if free.Sign() < 0 { // it owes money already
		free.SetInt64(0)
	}
	r.add(Note, "%s lacks %s of the %s. It OWES each row until its balance covers that row, and is paid nothing meanwhile.",
		account, r.money().Amount(new(big.Int).Sub(sum, free).String()), r.money().Amount(sum.String()))
	for _, id := range slices.Sorted(maps.Keys(open)) {
		if w := open[id]; w.Account == account {
			r.add(Note, "Its withdrawal of %s is %s. A recall returns that money to its balance: tallyvault treasury recall %s --post",
				r.money().Amount(w.Amount), w.State, phrase.Quote(id))
		}
	}
}

// droppedCorrections says that a result for a lost payout drops a correction instead.
func (r *reviewer) droppedCorrections(ctx context.Context) error {
	dropped := map[string]bool{}
	for _, b := range bodies[fsm.RecordPayout](r) {
		single := fsm.PayoutResult{Withdrawal: b.Withdrawal, Reference: b.Reference, Result: b.Result, PaymentTerms: b.PaymentTerms}
		for _, row := range append(slices.Clone(b.Results), single) {
			if row.IsLost() && row.Result == treasury.Failed.String() {
				dropped[payouts.Normal(row.Reference)] = true
			}
		}
	}
	if len(dropped) == 0 {
		return nil
	}
	owed, err := client.ReadAll(ctx, r.Node, api.GetOwedPayouts, nil)
	for _, w := range owed {
		if c := w.Correction; c != nil && dropped[payouts.Normal(w.Reference)] {
			r.add(Caution, "this is no bank transfer. It drops the correction of meter %s in settlement %s: %s no longer owes %s to %s, and the units count again. "+
				"Drop only a mistake; a debt that will never be paid stays.",
				c.Meter, fsm.NumberKey(c.Market, uint64(c.Settlement)), w.Account, r.money().Amount(w.Amount), c.Payer)
		}
	}
	return err
}
