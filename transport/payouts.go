package transport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// withdrawalsInput selects a page of withdrawals.
type withdrawalsInput struct {
	ListInput
	Account string `query:"account" maxLength:"128" doc:"only the withdrawals of this account that were requested last, the newest first, without further pages"`
	State   string `query:"state" maxLength:"60" doc:"one state, or several separated by commas: requested, sent, unknown, failed, paid, recalled"`
}

func (srv *Server) withdrawals(s state, r Reader, in *withdrawalsInput) (api.Withdrawals, error) {
	p, last := s.page(in.Limit), ""
	out := api.Withdrawals{Withdrawals: []api.Withdrawal{}}
	var after treasury.ID
	if in.After != "" {
		if err := envelope.ParseHex(after[:], in.After); err != nil {
			return out, malformed("after", err)
		}
	}
	states, err := withdrawalStates(in.State)
	if err != nil {
		return out, err
	}
	skipped := 0
	s.Book().Withdrawals(after, func(w *treasury.Withdrawal) bool {
		if !r.readsAccount(w.Account) || in.State != "" && !slices.Contains(states, w.State) || in.Account != "" && string(w.Account) != in.Account {
			skipped++
			return true
		}
		if in.Account == "" && !p.take(last) {
			return false
		}
		last = w.ID.String()
		out.Withdrawals = append(out.Withdrawals, withdrawalOf(s, w))
		return true
	})
	out.Page = p.Page
	srv.oweRows(s.address, skipped)
	if in.Account != "" {
		slices.SortStableFunc(out.Withdrawals, func(a, b api.Withdrawal) int { return cmp.Compare(b.Requested.At, a.Requested.At) })
		out.Withdrawals = out.Withdrawals[:min(len(out.Withdrawals), in.Limit)]
	}
	return out, nil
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
			return nil, malformed("state", fmt.Errorf("%.20q is no state of a withdrawal", name))
		}
		states = append(states, s)
	}
	return states, nil
}

func withdrawalOf(s state, w *treasury.Withdrawal) api.Withdrawal {
	out := api.Withdrawal{
		ID: w.ID.String(), State: w.State.String(), Account: string(w.Account), DisplayName: s.ownerName(string(w.Account)), Asset: treasury.Asset, Amount: w.Amount.String(), Payee: w.Payee,
		Reference: w.Reference, Payouts: w.Payouts, Requested: *momentOf(w.Requested), Changed: *momentOf(w.Changed),
	}
	if owed := s.Book().Owed(w.Account); w.State.Open() && !owed.IsZero() {
		out.AccountOwes = owed.String()
	}
	return out
}

// transferOf returns the bank transfer that pays a disbursement to a recipient outside the cluster,
// or nil if there is none yet.
func transferOf(s state, id treasury.ID) *api.BankTransfer {
	w, known := s.Book().Withdrawal(id)
	if !known {
		return nil
	}
	return &api.BankTransfer{State: w.State.String(), Reference: w.Reference, At: w.Changed.At}
}

// payoutsInput selects a page of payments outside the cluster.
type payoutsInput struct {
	ListInput
	Reference string `query:"reference" required:"true" minLength:"1" maxLength:"128" doc:"beginning of the references, regardless of case and spaces"`
}

func (srv *Server) payouts(s state, r Reader, in *payoutsInput) (api.Payouts, error) {
	p, last := s.page(in.Limit), ""
	out := api.Payouts{Payouts: []api.Payout{}}
	skipped := 0
	s.Book().References(in.Reference, func(reference string, w *treasury.Withdrawal) bool {
		if reference <= in.After || !r.readsAccount(w.Account) {
			skipped++
			return true
		}
		if !p.take(last) {
			return false
		}
		last = reference
		row := api.Payout{Reference: reference, Withdrawal: withdrawalOf(s, w)}
		row.Withdrawal.State = cmp.Or(row.Withdrawal.State, api.StateOwed)
		out.Payouts = append(out.Payouts, row)
		return true
	})
	out.Page = p.Page
	srv.oweRows(s.address, skipped)
	return out, nil
}
