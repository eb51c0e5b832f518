package explorer

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/treasury"
)

// transferView is the page of a withdrawal or a debit.
type transferView struct {
	Frame frame
	Job   transferJob
	Steps []step
}

func transferPage(v *visit) any {
	id := v.request.PathValue("id")
	f := v.frame("Treasury", "Bank transfer")
	found := read(v, explainName.Of(api.KindWithdrawal, id), stale())
	if dispute, is := strings.CutPrefix(found.Object, api.KindDispute+"/"); is { // an owed correction has the ID of a withdrawal
		v.fail(&elsewhere{f.object(api.KindDispute, dispute)})
	}
	w := v.withdrawal(found, id)
	if treasury.AccountID(w.Account).IsPayee() && part(v, api.GetDisbursement.Of(id), stale(), http.StatusNotFound) != nil {
		v.fail(&elsewhere{f.object(api.KindDisbursement, id)})
	}
	f.Title = "Transfer to " + f.Owner(w)
	if w.Debit {
		f.Title = "Debit of " + f.Owner(w)
	}
	f.Pending = v.postedOn(f, api.KindWithdrawal+"/"+w.ID)
	out := transferView{Frame: f, Job: v.transferJobs(f, w)[0], Steps: v.transferHistory(w)}
	if out.Job.Title != "" {
		out.Steps = append(out.Steps, out.Job.step())
	}
	return out
}

// withdrawal returns the withdrawal of an explanation. The ledger has none that is owed, or was cancelled before its order.
func (v *visit) withdrawal(e api.Explanation, id string) api.Withdrawal {
	if e.Withdrawal != nil {
		return *e.Withdrawal
	}
	if e.Receipt != nil {
		content, _ := receipt.Parse(e.Receipt.Body)
		if last, is := content.Body.(*fsm.WithdrawalReceipt); is {
			return api.Withdrawal{ID: id, State: last.State, Account: last.Account, Amount: last.Amount.String(), Payee: last.Payee}
		}
	}
	if e.Status == api.StateOwed {
		owed := read(v, api.GetOwedPayouts, stale("limit", "1000")).Withdrawals
		if i := slices.IndexFunc(owed, func(w api.Withdrawal) bool { return w.ID == id }); i >= 0 {
			return owed[i]
		}
	}
	return api.Withdrawal{ID: id, State: e.Status}
}

// transferHistory reads the past of a withdrawal, the oldest step first.
func (v *visit) transferHistory(w api.Withdrawal) []step {
	own := v.stepsAbout(api.KindWithdrawal + " " + w.ID)
	if back := w.Returned; back != nil && back.Leaf != 0 {
		deposit := api.Receipt{Leaf: back.Leaf, Final: allowed(v, api.GetReceipt.Of(back.Leaf), nil, http.StatusNotFound).Final}
		own = append(own, step{At: back.At, Title: "The bank transfer came back", Receipts: []api.TreasuryEvent{{Receipt: deposit}}})
	}
	return inOrder(own, v.takes(w))
}

// takes reads who has taken the latest transfer of a withdrawal to the bank.
func (v *visit) takes(w api.Withdrawal) []step {
	if w.TakenBy == "" {
		return nil
	}
	return v.stepsAbout("reference "+w.Reference, "kind", fsm.KindNotice)
}

// stepsAbout reads the receipts about a subject, the oldest first. A node of an older release may know none.
func (v *visit) stepsAbout(subject string, filter ...string) (steps []step) {
	query := stale(append(filter, "about", subject, "limit", "100")...)
	for _, r := range slices.Backward(newer(v, api.GetReceiptList, query).All()) {
		one := step{At: r.At, Title: r.Headline, Receipts: []api.TreasuryEvent{{Receipt: api.Receipt{Leaf: r.Leaf, Final: r.Final}}}}
		if detail := strings.TrimSpace(r.Detail); detail != "" {
			one.Lines = []string{detail}
		}
		steps = append(steps, one)
	}
	return steps
}

// inOrder merges past steps by their times.
func inOrder(lists ...[]step) []step {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b step) int { return cmp.Compare(a.At, b.At) })
	return all
}

// step returns the job of an open transfer as the present step of a timeline.
func (j transferJob) step() step {
	if j.IsPosted {
		return step{Class: "here", Title: "A command about it waits for approval"}
	}
	return step{Class: "here", Title: j.Title, Lines: []string{"Who can act: " + j.Actor + "."}}
}
