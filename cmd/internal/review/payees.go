package review

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// affectedPayments lists the open payments of each payee that loses or gets their bank account.
func (r *reviewer) affectedPayments(ctx context.Context) error {
	open, err := payouts.ReadOpenPayments(ctx, r.Node)
	if err != nil {
		return err
	}
	for _, b := range bodies[fsm.SetPayee](r) {
		account := string(treasury.PayeeAccount(b.Payee))
		var lines []string
		for _, w := range open {
			if w.Account == account {
				lines = append(lines, fmt.Sprintf("%.12s, %s to %s: %s", w.ID, r.money().Amount(w.Amount), quoted.Text(w.Payee), effectOfAddress(w, b.Address)))
			}
		}
		if len(lines) > 0 {
			r.add(Caution, "%s has open payments:\n  %s", account, strings.Join(words.FirstOf(lines, words.ShownProblems), "\n  "))
		}
	}
	return nil
}

// cautionNewAccounts adds one caution for all transfers with the same [payouts.NewMark], and returns the other findings.
func (r *reviewer) cautionNewAccounts(found []payouts.Finding) (others []payouts.Finding) {
	var marked []api.Withdrawal
	for _, f := range found {
		if f.New {
			marked = append(marked, *f.Transfer)
		} else {
			others = append(others, f)
		}
	}
	for _, group := range words.GroupBy(marked, payouts.NewMark) {
		transfers := words.Each(group, func(w api.Withdrawal) string { return r.money().Amount(w.Amount) + " to " + quoted.Name(w.Account) })
		r.add(Caution, "confirm the bank account by phone for %s (%s).", phrase.List(transfers, "and"), payouts.NewMark(group[0]))
	}
	return others
}

// effectOfAddress says what becomes of an open payment once its payee has an address, which may be empty.
func effectOfAddress(w api.Withdrawal, address string) string {
	switch w.Registered = address; {
	case payouts.Address(w) != w.Payee:
		return "it can be paid to this account, and files and lists have the new name from now on"
	case treasury.SameAddress(w.Payee, address):
		return "it can be paid to this account"
	case w.State == treasury.Sent.String() || w.State == treasury.Unknown.String():
		return "its transfer is recorded, and THE BANK MAY HAVE IT. Only the bank can stop it then"
	case w.State == treasury.Requested.String() || w.State == treasury.Failed.String():
		return "its transfer is held back, and the admins can recall it"
	case w.State == treasury.Executed.String():
		return "its transfer will be held back, and the admins can still roll it back"
	}
	return "it cannot be executed, and any admin can veto it"
}

// returnedPayments checks payments against the transfers to their payees that came back.
func (r *reviewer) returnedPayments(ctx context.Context) error {
	payments, err := r.advanced(ctx)
	if err != nil {
		return err
	}
	for _, b := range payments {
		if !treasury.AccountID(b.Destination).IsPayee() {
			continue
		}
		if err := r.checkRepeat(ctx, b.Disbursement); err != nil {
			return err
		}
		history, err := narrow.List(ctx, r.Node, api.GetWithdrawals, nil, url.Values{"account": {b.Destination}})
		if err != nil {
			return err
		}
		w := api.Withdrawal{Account: b.Destination, Payee: b.Payee}
		if w.MarkAddress(history); w.CameBack != "" {
			r.add(Caution, "%s: %s.%s", quoted.Text(b.Payee), payouts.NewMark(w), words.AtStake(r.money(), decimal.MustSum(b.Amount)))
		}
	}
	return nil
}

// checkRepeat objects to a payment if the one that it repeats has not come back, is repeated already, or was smaller.
// That holds its content back. Once it is a draft, its voters decide.
func (r *reviewer) checkRepeat(ctx context.Context, b api.Disbursement) error {
	first := claim.Repeated(b.Summary)
	if first == "" {
		return r.checkReplacement(ctx, b)
	}
	d, err := client.Read(ctx, r.Node, api.GetDisbursement.Of(first), nil)
	if err != nil {
		return err
	}
	if err := decimal.Check(d.Amount); err != nil {
		return err
	}
	level := Caution
	if kind := r.list[0].Type; kind == fsm.TypePropose || kind == fsm.TypeAmend {
		level = Hold
	}
	switch back := d.Returned(); {
	case back == nil || d.Destination != b.Destination:
		r.add(level, "no paid transfer of %.12s to %s is recorded as returned. See its next step: tallyvault explain %s", first, b.Destination, phrase.Quote(first))
	case back.PaidAgainBy != "" && back.PaidAgainBy != b.ID:
		r.add(level, "the disbursement %.12s pays it again already: tallyvault treasury status %s", back.PaidAgainBy, phrase.Quote(back.PaidAgainBy))
	case decimal.MustSum(b.Amount).Cmp(decimal.MustSum(d.Amount)) > 0:
		r.add(level, "%.12s paid only %s. Repeat at most that, and propose any further money separately.", first, r.money().Amount(d.Amount))
	default:
		return r.laterPayments(ctx, d.Disbursement, b.ID)
	}
	return nil
}

// checkReplacement looks for earlier successors of the recalled payment that a disbursement replaces.
func (r *reviewer) checkReplacement(ctx context.Context, b api.Disbursement) error {
	recalled := claim.Replaced(b.Summary)
	if recalled == "" {
		return nil
	}
	d, err := client.Read(ctx, r.Node, api.GetDisbursement.Of(recalled), nil)
	if err != nil || d.Transfer == nil {
		return err
	}
	return r.laterPayments(ctx, d.Disbursement, b.ID)
}

// laterPayments names the disbursements other than id that may have replaced a returned or recalled one without referring to it.
func (r *reviewer) laterPayments(ctx context.Context, returned api.Disbursement, id string) error {
	later, err := narrow.Disbursements(ctx, r.Node, url.Values{
		"destination": {returned.Destination}, "min_amount": {returned.Amount}, "max_amount": {returned.Amount},
		"since": {fmt.Sprint(returned.Transfer.At)}, "status": {"draft,voting,queued,timelocked,executed,finalized"},
	})
	for _, d := range later {
		if d.ID != id && d.ID != returned.ID && series.Stands(d) {
			r.add(Caution, "the later disbursement %.12s, %s, has the same payee and amount. Check that it has not paid this invoice of %s.",
				d.ID, quoted.Text(d.Title), r.money().Amount(d.Amount))
		}
	}
	return err
}
