package demo

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// accounts of the providers at their banks. These numbers are public examples.
var ibans = map[string]string{
	gridCoop: "DE89 3704 0044 0532 0130 00", sunCoop: "NL91 ABNA 0417 1643 00",
	cloudCoop: "BE68 5390 0754 7034", townPaper: "AT61 1904 3002 3457 3201",
}

const day = 24 * time.Hour

// lowFor is how long the money of the brewery lasts in the present. The others pay in for two weeks at a time.
const lowFor = MaxFor + 4*time.Hour

// payIn records deposits of payers whose money is about to end.
func (p *past) payIn(ctx context.Context, at time.Time) error {
	for _, payer := range payers {
		hours := 18 * 24
		if payer == brewery {
			hours = min(hours, int(p.present.Add(lowFor).Sub(at).Hours()))
		}
		has, daily := p.balance(treasury.Payer(payer)), p.dailyCost(payer, at)
		has -= min(has, p.view().Oracle().Owed(payer).Lo)
		if has >= daily*uint64(min(hours, 8*24))/32 {
			continue
		}
		const round = 10_00
		amount := (daily*uint64(hours)/24 - has + round) / round * round
		reference := fmt.Sprintf("%s, transfer of %s", displayNames[payer], at.Format("2 January 2006"))
		if err := p.deposit(ctx, treasury.Payer(payer), amount, reference); err != nil {
			return fmt.Errorf("depositing money for %s: %w", payer, err)
		}
	}
	return nil
}

// dailyCost returns what the meters of a payer have counted in the last day, in minor units.
func (p *past) dailyCost(payer string, at time.Time) (sum uint64) {
	for _, m := range p.meters {
		if m.payer != payer {
			continue
		}
		steps, unit := m.register(at.UnixMilli())-m.register(at.Add(-day).UnixMilli()), uint64(1)
		for range m.preset.Decimals {
			unit *= 10
		}
		sum += steps * p.row(m.market()).UnitPrice / unit
	}
	return sum
}

func (p *past) balance(of treasury.AccountID) uint64 {
	account, _ := p.view().Ledger().Account(of)
	balance, _ := account.Balance()
	return balance.Lo
}

// payOutAfter is how long a withdrawal waits for the admins. It is longer than the time between two steps with work.
const payOutAfter = 20 * time.Hour

// withdraw lets each provider withdraw its money every twelve days. One of them also does so late that the request still waits
// in the present.
func (p *past) withdraw(ctx context.Context, at time.Time) error {
	today, left := int(at.Sub(p.began)/day), p.present.Sub(at)
	for i, provider := range providers {
		money := p.balance(treasury.Provider(provider)) / 10_00 * 10_00
		due := (today+3*i)%12 == 11 && left > 3*day || provider == cloudCoop && left < payOutAfter
		if !due || money == 0 {
			continue
		}
		if err := p.send(ctx, provider, &fsm.Withdraw{Amount: fsm.Amount{Lo: money}, Payee: ibans[provider]}); err != nil {
			return err
		}
	}
	return nil
}

// payOut records the bank transfers that admins make for withdrawals: the reference a day after the request, and
// the result when the next ones are made.
func (p *past) payOut(ctx context.Context, at time.Time) error {
	var sent fsm.Payout
	var paid fsm.RecordPayout
	p.view().Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		terms := fsm.PaymentTerms{Account: string(w.Account), Amount: w.Amount, Payee: w.Payee}
		waited := at.Sub(time.UnixMilli(w.Changed.At))
		switch {
		case w.State == treasury.Requested && waited > payOutAfter:
			reference := fmt.Sprintf("GCU %s/%d", at.Format(time.DateOnly), w.Sequence)
			sent.Payouts = append(sent.Payouts, fsm.PayoutRow{Withdrawal: w.ID, Reference: reference, PaymentTerms: terms})
		case w.State == treasury.Sent && waited > 3*time.Hour:
			paid.Results = append(paid.Results, fsm.PayoutResult{Withdrawal: w.ID, Reference: w.Reference, Result: "paid", PaymentTerms: terms})
		}
		return true
	})
	if len(paid.Results) > 0 {
		if err := p.asAdmins(ctx, &paid); err != nil {
			return err
		}
	}
	if len(sent.Payouts) == 0 || slices.Contains([]time.Weekday{time.Saturday, time.Sunday}, at.Weekday()) {
		return nil
	}
	return p.asAdmins(ctx, &sent)
}
