package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// ReturnOf returns the deposit that has brought a paid transfer back, or nil. The rules know no such link: it is in the
// deposit's reference. A reversed deposit does not count, and its correction takes its place.
func ReturnOf(s State, w *treasury.Withdrawal) *api.Return {
	if w.State != treasury.Paid {
		return nil
	}
	reference, _ := treasury.NormalizeReference(claim.ReturnOf + w.Reference)
	for s.HasDeposit(reference) && isReversed(s, reference) {
		reference = claim.CorrectionOf + reference
	}
	if !s.HasDeposit(reference) || isDebit(w) {
		return nil
	}
	out := &api.Return{Reference: reference}
	s.OweRows(receiptRows)
	// The state proves the return, so a node that still fetches its journal states it without the details.
	if found, err := depositsNamed(s, rights.Reader{All: true}, reference); err == nil && len(found) > 0 {
		if found[0].Account != string(w.Account.Holder()) {
			return nil
		}
		out.Amount, out.At, out.Leaf = found[0].Amount, found[0].At, found[0].Leaf
	}
	return out
}

// returnedWithdrawals finds the transfers that came back by the references of their deposits. Those that still need a
// repeat come first, so that no later return hides them.
func returnedWithdrawals(s State, isWanted func(*treasury.Withdrawal) bool, most int) ([]api.Withdrawal, error) {
	var found []*treasury.Withdrawal
	s.DepositReferences(claim.ReturnOf, func(deposit string) bool {
		payout, isReturn := strings.CutPrefix(deposit, claim.ReturnOf)
		s.Book().References(payout, func(reference string, w *treasury.Withdrawal) bool {
			latest, _ := treasury.NormalizeReference(w.Reference)
			if isReturn && reference == payout && latest == payout && isWanted(w) {
				found = append(found, w)
			}
			return false
		})
		s.OweRows(1)
		return isReturn
	})
	if err := s.ChargeRows(receiptRows * len(found)); err != nil {
		return nil, err
	}
	var open, ended []api.Withdrawal
	for _, w := range found {
		shown := WithdrawalOf(s, w)
		if shown.Returned == nil {
			continue
		}
		if err := addRepeatOf(s, w, shown.Returned); err != nil {
			return nil, err
		}
		if shown.AwaitsRepeat() {
			open = append(open, shown)
		} else {
			ended = append(ended, shown)
		}
	}
	list := []api.Withdrawal{}
	for _, part := range [][]api.Withdrawal{open, ended} {
		slices.SortStableFunc(part, func(a, b api.Withdrawal) int { return cmp.Compare(b.LatestAt(), a.LatestAt()) })
		list = append(list, part...)
	}
	return list[:min(len(list), most)], nil
}

// isReversed reports whether a debit, booked or owed, takes back the deposit with a normal reference.
func isReversed(s State, deposit string) (reversed bool) {
	s.Book().References(claim.ReturnOf+deposit, func(reference string, w *treasury.Withdrawal) bool {
		reversed = reference == claim.ReturnOf+deposit && w.State != treasury.Recalled
		return false
	})
	return reversed
}

// ReturnWithRepeat is [ReturnOf] for a transfer to a payee. It also names the disbursement that pays it again.
func ReturnWithRepeat(s State, w *treasury.Withdrawal) (*api.Return, error) {
	back := ReturnOf(s, w)
	if err := addRepeatOf(s, w, back); err != nil {
		return nil, err
	}
	return back, nil
}

// addRepeatOf is addRepeat for the return of a withdrawal. Only a payment to a payee is repeated.
func addRepeatOf(s State, w *treasury.Withdrawal, back *api.Return) error {
	if !w.Account.IsPayee() {
		return nil
	}
	transfer := &api.BankTransfer{At: w.Changed.At, Returned: back}
	return addRepeat(s, &api.Disbursement{ID: w.ID.String(), Destination: string(w.Account), Transfer: transfer})
}

// addRepeat names the disbursement that pays a returned one again, unless that has ended without a payment.
func addRepeat(s State, returned *api.Disbursement) error {
	if returned.Returned() == nil {
		return nil
	}
	later := treasury.Body{Destination: treasury.AccountID(returned.Destination)}.InvoiceFilter()
	later.Since = returned.Transfer.At
	for {
		page, next := s.Book().List(later, maxSameInvoice)
		s.OweRows(RowsPerText * len(page))
		for _, d := range page {
			body, err := bodyOf(s, d)
			if err != nil {
				return err
			}
			if claim.Repeated(body.Summary) == returned.ID && !isRecalled(s, d) {
				returned.Returned().PaidAgainBy = d.ID.String()
				return nil
			}
		}
		if later.Before = next; next == 0 {
			return nil
		}
	}
}

func isReturnedInFull(s State, d *treasury.Disbursement) bool {
	back := disbursementOf(s, d).Returned()
	return back != nil && back.Amount == d.Body.Amount.String()
}

func isRecalled(s State, d *treasury.Disbursement) bool {
	return hasTransfer(disbursementOf(s, d), treasury.Recalled)
}

// returnEvents returns the receipt of the deposit that has brought the transfer of a disbursement back.
func returnEvents(s State, reader rights.Reader, id treasury.ID) ([]api.TreasuryEvent, error) {
	w, known := s.Book().Withdrawal(id)
	if !known {
		return nil, nil
	}
	back := ReturnOf(s, w)
	if back == nil || back.Leaf == 0 || !reader.ReadsAccount(w.Account.Holder()) {
		return nil, nil
	}
	deposit, err := receiptAt(s, uint64(back.Leaf))
	return []api.TreasuryEvent{eventOf(deposit)}, err
}

// duplicateOf returns the disbursement that the one with an ID repeats, if that counts as paid after all, or "".
func duplicateOf(s State, id string) string {
	d, err := s.Disbursement(id)
	if err != nil {
		return ""
	}
	s.OweRows(RowsPerText)
	body, _ := bodyOf(s, d) // without its text, no file gets the transfer
	first, err := s.Disbursement(claim.Repeated(body.Summary))
	if err != nil || disbursementOf(s, first).Returned() != nil {
		return ""
	}
	return first.ID.String()
}
