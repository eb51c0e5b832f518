package query

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

type depositsInput struct {
	ListInput
	Reference string `query:"reference" minLength:"1" maxLength:"128" doc:"only the deposit with this whole reference, regardless of case and additional spaces"`
	Amount    string `query:"amount" pattern:"^[0-9]{1,39}$" doc:"only deposits of so many minor units; a page can then be short or empty, and next continues it"`
}

// receiptRows is what reading a receipt from the journal costs, in examined rows.
const receiptRows = 8

// Deposits answers [api.GetDeposits]. The rules accept each reference once.
func Deposits(s State, r rights.Reader, in *depositsInput) (out api.Deposits, err error) {
	out.Facts, out.Deposits = s.Facts(), []api.Deposit{}
	if in.Reference != "" {
		out.Deposits, err = depositsNamed(s, r, in.Reference)
		return out, err
	}
	var page api.Page
	var references []string
	p := listOf(s, &page, &references, in.Limit)
	s.DepositReferences(in.After, func(reference string) bool { return p.add(reference, reference) })
	s.OweRows(receiptRows * len(references))
	for _, reference := range references {
		list, err := depositsNamed(s, r, reference)
		if err != nil {
			return out, err
		}
		out.Deposits = append(out.Deposits, list...)
	}
	if in.Amount != "" {
		out.Deposits = slices.DeleteFunc(out.Deposits, func(d api.Deposit) bool { return d.Amount != in.Amount })
	}
	out.Next = page.Next
	return out, nil
}

func depositsNamed(s State, r rights.Reader, name string) ([]api.Deposit, error) {
	out := []api.Deposit{}
	reference, valid := treasury.NormalizeReference(name)
	if !valid {
		return out, nil
	}
	receipts, err := ReceiptsWithReference(s, r, reference)
	for _, f := range receipts {
		// A payout can have the same reference.
		if b, threshold := f.Body.(*fsm.ThresholdReceipt); threshold && b.Command == fsm.TypeDeposit.String() {
			out = append(out, api.Deposit{Leaf: f.Shown.Leaf, At: b.At, Account: b.Fact("account"), Amount: b.Fact("amount"), Reference: b.Fact("reference")})
		}
	}
	return out, err
}

type withdrawalsInput struct {
	ListInput
	Account  string `query:"account" maxLength:"128" doc:"only the withdrawals of this account that were requested last, the newest first, without further pages"`
	State    string `query:"state" maxLength:"60" doc:"one state, or several separated by commas: requested, sent, unknown, failed, paid, recalled"`
	Latest   bool   `query:"latest" doc:"only those whose state changed last, the latest first, without further pages"`
	Returned bool   `query:"returned" doc:"only those that came back after they were paid, without further pages: first the payments that no disbursement repeats, and then the latest"`
}

func Withdrawals(s State, r rights.Reader, in *withdrawalsInput) (api.Withdrawals, error) {
	var out api.Withdrawals
	p := listOf(s, &out.Page, &out.Withdrawals, in.Limit)
	var after treasury.ID
	if in.After != "" {
		if err := envelope.ParseHex(after[:], in.After); err != nil {
			return out, Malformed("after", err)
		}
	}
	states, err := withdrawalStates(in.State)
	if err != nil {
		return out, err
	}
	isWanted := func(w *treasury.Withdrawal) bool {
		hasState := in.State == "" || slices.Contains(states, w.State)
		return hasState && r.ReadsAccount(w.Account) && (in.Account == "" || string(w.Account) == in.Account)
	}
	switch {
	case in.Returned:
		out.Withdrawals, err = returnedWithdrawals(s, isWanted, in.Limit)
	case in.Latest || in.Account != "":
		out.Withdrawals, err = latestWithdrawals(s, in, after, isWanted)
	default:
		s.Book().Withdrawals(after, func(w *treasury.Withdrawal) bool {
			if !isWanted(w) {
				return p.skip()
			}
			return p.add(w.ID.String(), WithdrawalOf(s, w))
		})
		s.OweRows(p.skipped)
	}
	MarkOpen(s, out.Withdrawals)
	return out, err
}

// latestWithdrawals examines all withdrawals, and describes only those that changed last, or were requested last.
func latestWithdrawals(s State, in *withdrawalsInput, after treasury.ID, isWanted func(*treasury.Withdrawal) bool) ([]api.Withdrawal, error) {
	if err := s.ChargeRows(s.Book().CountWithdrawals()); err != nil {
		return nil, err
	}
	at := func(w *treasury.Withdrawal) int64 { return w.Requested.At }
	if in.Latest {
		at = func(w *treasury.Withdrawal) int64 { return w.Changed.At }
	}
	var latest []*treasury.Withdrawal
	s.Book().Withdrawals(after, func(w *treasury.Withdrawal) bool {
		place := sort.Search(len(latest), func(i int) bool { return at(latest[i]) < at(w) })
		if place < in.Limit && isWanted(w) {
			latest = slices.Insert(latest[:min(len(latest), in.Limit-1)], place, w)
		}
		return true
	})
	list := []api.Withdrawal{}
	for _, w := range latest {
		list = append(list, WithdrawalOf(s, w))
	}
	return list, nil
}

// MarkOpen adds to the open withdrawals what follows from earlier transfers. If there is an open
// one, it examines all withdrawals.
func MarkOpen(s State, list []api.Withdrawal) {
	var open []*api.Withdrawal
	history := map[treasury.AccountID][]api.Withdrawal{}
	for i, w := range list {
		if w.State != treasury.Paid.String() && w.State != treasury.Recalled.String() {
			open = append(open, &list[i])
			history[treasury.AccountID(w.Account)] = nil
		}
	}
	var recalled []api.Withdrawal // those of payees, which now belong to the treasury
	examined := 0
	s.Book().Withdrawals(treasury.ID{}, func(old *treasury.Withdrawal) bool {
		examined++
		if earlier, wanted := history[old.Account]; wanted {
			history[old.Account] = append(earlier, WithdrawalOf(s, old))
		} else if old.Account == treasury.Treasury && old.State == treasury.Recalled {
			recalled = append(recalled, WithdrawalOf(s, old))
		}
		return len(open) > 0
	})
	s.OweRows(examined)
	invoices := NewInvoices(s)
	for _, w := range open {
		w.MarkAddress(slices.Concat(history[treasury.AccountID(w.Account)], recalled))
		w.DuplicateOf, w.Purpose = duplicateOf(s, w.ID), invoices.purposeOf(w.ID)
		w.HeldBy = waiting.DelayedHold(s.View, *w)
	}
}

func isDebit(w *treasury.Withdrawal) bool { return w.ID == treasury.ID(fsm.DebitID(w.Reference)) }

func OwedPayouts(s State, r rights.Reader, in *ListInput) (api.Withdrawals, error) {
	var out api.Withdrawals
	all := owedPayouts(s)
	s.OweRows(len(all))
	slices.SortFunc(all, func(a, b api.Withdrawal) int { return cmp.Compare(a.ID, b.ID) })
	page := listOf(s, &out.Page, &out.Withdrawals, in.Limit)
	for _, w := range all {
		reads := r.ReadsAccount(treasury.AccountID(w.Account)) || w.Correction != nil && r.Is(w.Correction.Payer)
		if w.ID > in.After && reads && !page.add(w.ID, w) {
			break
		}
	}
	return out, nil
}

// owedPayouts describes the owed payouts, debits and corrections in the form of withdrawals, by account.
func owedPayouts(s State) (list []api.Withdrawal) {
	for p := range s.Book().OwedPayouts {
		w := treasury.Withdrawal{ID: p.ID, Account: p.Account, Amount: p.Amount, Payee: p.Payee, Reference: p.Reference, Requested: p.Recorded, Changed: p.Recorded}
		shown := WithdrawalOf(s, &w)
		shown.Correction = correctionOf(p)
		list = append(list, shown)
	}
	return list
}

// withdrawalStates parses a list of states. An unknown one would give an empty list, which reads as if
// nothing had to be paid.
func withdrawalStates(list string) (states []treasury.WithdrawalState, err error) {
	if list == "" {
		return nil, nil
	}
	known := map[string]treasury.WithdrawalState{}
	for s := treasury.Requested; s <= treasury.Recalled; s++ {
		known[s.String()] = s
	}
	for name := range strings.SplitSeq(list, ",") {
		s, ok := known[name]
		if !ok {
			return nil, Malformed("state", fmt.Errorf("%.20q is no state of a withdrawal", name))
		}
		states = append(states, s)
	}
	return states, nil
}

// WithdrawalOf describes a withdrawal.
func WithdrawalOf(s State, w *treasury.Withdrawal) api.Withdrawal {
	out := api.Withdrawal{
		ID: w.ID.String(), State: cmp.Or(w.State.String(), api.StateOwed), Account: string(w.Account), DisplayName: s.ownerName(string(w.Account)), Asset: treasury.Asset, Amount: w.Amount.String(), Payee: w.Payee,
		Reference: w.Reference, Payouts: w.Payouts, Requested: *momentOf(w.Requested), Changed: *momentOf(w.Changed),
		Debit: isDebit(w), NotSent: waiting.IsNotSent(w), Returned: ReturnOf(s, w), TakenBy: w.Taken.By, Document: w.Taken.Document,
	}
	out.NotTaken = s.Rules() >= waiting.RulesWithLines && w.State == treasury.Sent && w.Taken.By == ""
	if w.State.Open() {
		_, out.HeldBack = s.Book().HeldBackBy(w.Account, w.Amount)
		out.AccountOwes, out.Registered = unlessZero(s.Book().Owed(w.Account.Holder())), s.Book().PayoutAddress(w.Account)
	}
	return out
}

// transferOf returns the bank transfer that pays a disbursement to a recipient outside the cluster,
// or nil if there is none yet. A recall deletes a withdrawal that never had a transfer.
func transferOf(s State, id treasury.ID, status, destination string) *api.BankTransfer {
	w, known := s.Book().Withdrawal(id)
	if !known && status == treasury.Finalized.String() && treasury.AccountID(destination).IsPayee() {
		return &api.BankTransfer{State: treasury.Recalled.String()}
	}
	if !known {
		return nil
	}
	return &api.BankTransfer{State: w.State.String(), Reference: w.Reference, At: w.Changed.At, Returned: ReturnOf(s, w)}
}

type payoutsInput struct {
	ListInput
	Reference string `query:"reference" minLength:"1" maxLength:"128" doc:"only the references with this beginning, regardless of case and spaces"`
}

func Payouts(s State, r rights.Reader, in *payoutsInput) (api.Payouts, error) {
	var out api.Payouts
	p := listOf(s, &out.Page, &out.Payouts, in.Limit)
	walk, from := s.Book().References, in.Reference
	if from == "" {
		walk, from = s.Book().ReferencesAfter, in.After
	}
	walk(from, func(reference string, w *treasury.Withdrawal) bool {
		if reference <= in.After || !r.ReadsAccount(w.Account) {
			return p.skip()
		}
		return p.add(reference, api.Payout{Reference: reference, Withdrawal: WithdrawalOf(s, w)})
	})
	s.OweRows(p.skipped)
	return out, nil
}

func Payees(s State, _ rights.Reader, in *ListInput) (api.Payees, error) {
	var out api.Payees
	p := listOf(s, &out.Page, &out.Payees, in.Limit)
	s.Book().Payees(in.After, func(payee treasury.Payee) bool {
		return p.add(payee.Name, api.Payee{Payee: payee.Name, Account: string(treasury.PayeeAccount(payee.Name)), Address: payee.Address})
	})
	return out, nil
}

// correctionOf returns the tail of an owed payout, or nil if it has none.
func correctionOf(p treasury.LostPayout) *api.Correction {
	if !p.IsCorrection() {
		return nil
	}
	c := p.Correction
	return &api.Correction{
		Payer: c.Payer, Meter: c.Meter, Market: c.Market,
		Settlement: api.Uint64(c.Settlement), Dispute: api.Uint64(c.Dispute), Units: api.Uint64(c.Units),
	}
}
