package explain

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const treasuryRunbook = "runbooks/treasury.md"

// explainDisbursement explains what a disbursement is waiting for, and names who can act.
func explainDisbursement(s state, name string) (*api.Explanation, error) {
	if !s.reader.ReadsTreasury(s.View) {
		return nil, query.Missing(treasury.KindDisbursement, name)
	}
	shown, err := query.WholeDisbursement(s.State, name)
	if err != nil {
		return nil, err
	}
	out := &api.Explanation{
		Status: shown.Status, Disbursement: &shown, Runbook: treasuryRunbook,
		Sentence: fmt.Sprintf("Disbursement %s, %+q, %s to %s, is %s", name, shown.Title, s.Amount(shown.Amount), shown.Destination, shown.Status),
	}
	for _, dep := range shown.Deps {
		out.Related = append(out.Related, api.KindDisbursement+"/"+dep)
	}
	row, err := s.Disbursement(name)
	live := err == nil && row.Status.Live()
	if live {
		wait := disbursementWait(s, row, shown)
		if wait.For == treasury.WaitUnpause {
			wait.Sentence = query.PausesClause(query.Pauses(s.State, s.reader))
		}
		addWait(out, ": ", wait)
	} else {
		out.Sentence += " (reason: " + shown.Ending + ")"
	}
	last, err := query.NewestReceipt(s.State, fsm.RefDisbursement, name)
	if err != nil {
		return out, err
	}
	if last.Body != nil {
		awaitFinality(s, out, uint64(last.Shown.Leaf), query.ReceiptTime(last.Body))
	}
	addPayout(s, out, name)
	if live {
		err = addSameInvoice(s, out, row)
	}
	return out, err
}

// addPayout adds the state of the bank transfer to the explanation of a disbursement. Only
// finalized payments to recipients outside the cluster have one.
func addPayout(s state, out *api.Explanation, name string) {
	var id treasury.ID
	if envelope.ParseHex(id[:], name) != nil {
		return
	}
	w, known := s.Book().Withdrawal(id)
	if !known {
		if out.Disbursement.Transfer != nil { // a recall deletes a withdrawal that never had a transfer
			out.Sentence += ". The money " + recalled
		}
		return
	}
	out.Related = append(out.Related, api.KindWithdrawal+"/"+name)
	out.Sentence += ". The money "
	addTransfer(s, out, w)
}

// disbursementWait converts what a disbursement is waiting for.
func disbursementWait(s state, d *treasury.Disbursement, shown api.Disbursement) api.Wait {
	w := s.Book().Waits(d)
	out := api.Wait{For: w.For, Who: s.withRoles(waiting.Actors(shown, s.admins)), Sentence: query.WaitClause(s.State, d, w.For, shown.Waits.Missing)}
	if len(w.On) > 0 {
		out.Object = api.KindDisbursement + "/" + w.On[0].String()
	}
	if w.For == treasury.WaitFunds {
		need, free := waiting.Needed(s.View, d), s.Book().Balance().Free
		out.Unit, out.Need, out.Have, out.Short = treasury.Asset, need.String(), free.String(), "0"
		if free.Cmp(need) < 0 {
			out.Short = need.Sub(free).String()
		}
	}
	if w.For == treasury.WaitRetry && waiting.ForBudget(d) {
		out.Do = "raise the budget: tallyvault treasury budget set --amount AMOUNT --period PERIOD --post"
		if d.Failure.Subject != "" {
			out.Do += " --destination " + d.Failure.Subject
		}
	}
	if w.For == treasury.WaitVotes {
		addVotes(&out, d.Tallies)
	}
	if now := s.Book().Height(); w.Until > now {
		out = s.until(out, s.Height()+w.Until-now, "the cluster continues with it")
	}
	return out
}

// addVotes adds the votes so far to a wait: in the sentence those of all houses, and as
// amounts those of the first house that has not approved yet.
func addVotes(w *api.Wait, tallies []treasury.Tally) {
	for _, t := range tallies {
		w.Sentence += fmt.Sprintf("; house %s: %d for, %d against, of %d, and %d are needed", t.House, t.Approve, t.Reject, t.Total, t.Required())
		if w.Unit == "" && t.Approve < t.Required() {
			w.Unit, w.Have, w.Need, w.Short = "weight", query.Decimal(t.Approve), query.Decimal(t.Required()), query.Decimal(t.Required()-t.Approve)
		}
	}
}

// addSameInvoice warns in the explanation of a live disbursement that its invoice may be paid twice.
func addSameInvoice(s state, out *api.Explanation, d *treasury.Disbursement) error {
	same, err := query.NewInvoices(s.State).Same(d)
	for _, other := range same {
		out.Related = append(out.Related, api.KindDisbursement+"/"+other.ID)
		shared := invoice.Shared(other.SameNumber, other.Amount == d.Body.Amount.String())
		out.Sentence += fmt.Sprintf(". Disbursement %s has %s; it is %s since %s", other.ID, shared, other.Status, query.TimeText(since(other).At))
	}
	return err
}

// since returns when a disbursement reached its status. It never returns to an earlier one.
func since(d api.Disbursement) *api.Moment {
	return cmp.Or(d.Ended, d.Executed, d.Timelocked, d.Queued, d.Opened, d.Proposed)
}
