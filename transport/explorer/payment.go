package explorer

import (
	"net/http"
	"slices"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

type paymentView struct {
	Frame   frame
	Payment api.OneDisbursement
	Steps   []step
	Houses  []house
	Why     api.Explanation
	After   []api.Disbursement // payments that must be final first
	Before  []api.Disbursement // payments that wait for this one
	Repeat  []api.Disbursement // the payment that repeats it, after its transfer came back

	Transfer *transferJob // nil until it has one, and for a reader who may not read transfers
}

// maxNamed bounds the related payments whose titles a page reads.
const maxNamed = 8

func paymentPage(v *visit) any {
	id := v.request.PathValue("id")
	d := read(v, api.GetDisbursement.Of(id), stale())
	out := paymentView{Frame: v.frame("Treasury", d.Title), Payment: d}
	rules := read(v, api.GetTreasuryRules, stale())
	out.Why = read(v, explainName.Of(api.KindDisbursement, id), stale())
	history := read(v, api.GetTreasuryTimeline, stale("disbursement", id))
	past, err := readStory(out.Frame, slices.Concat(history.Events, history.Returns))
	v.fail(err)
	out.Houses = housesOf(d, rules, past.votes)
	if d.Transfer != nil {
		if found := allowed(v, explainName.Of(api.KindWithdrawal, id), stale(), http.StatusNotFound); found.Withdrawal != nil {
			out.Transfer = &v.transferJobs(out.Frame, *found.Withdrawal)[0]
			past.steps = inOrder(past.steps, v.takes(*found.Withdrawal))
		}
	}
	out.Steps = append(past.steps, out.future()...)
	out.After = v.named(d.Deps)
	out.Before = v.named(d.Dependents)
	if back := d.Returned(); back != nil && back.PaidAgainBy != "" {
		out.Repeat = v.named([]string{back.PaidAgainBy})
	}
	return out
}

// named reads payments by id. A dependency may be announced before it is proposed, and has no title then.
func (v *visit) named(ids []string) (out []api.Disbursement) {
	for i, id := range ids {
		d := api.OneDisbursement{Disbursement: api.Disbursement{ID: id, Title: "payment " + id[:min(len(id), 12)]}}
		if i < maxNamed {
			if found, err := try(v, api.GetDisbursement.Of(id), stale()); err == nil {
				d = found
			} else if !refusedWith(err, http.StatusNotFound) {
				v.fail(err)
			}
		}
		out = append(out, d.Disbursement)
	}
	return out
}

// Lead says where the payment is, and who can act.
func (p paymentView) Lead() string {
	d := p.Payment
	if j := p.Transfer; j != nil && j.Title != "" {
		return "The payment is final, and its bank transfer is open. " + j.Line
	}
	if t := d.Transfer; t != nil && t.State == treasury.Recalled.String() {
		return "It was not paid. The admins have recalled it, and the money is back in the treasury."
	} else if d.Returned() != nil {
		return "The bank transfer with the reference " + t.Reference + " came back."
	} else if t != nil && t.State == treasury.Paid.String() {
		return "The bank transfer with the reference " + t.Reference + " arrived."
	} else if t != nil {
		return "The payment is final, and its bank transfer is open. " + p.Frame.State(d.Disbursement).Word + "."
	}
	if d.Waits == nil {
		return sentence.Of(d.Result)
	}
	said := d.Waits.Sentence
	if len(d.Waits.Missing) > 0 {
		return said // it names them
	}
	for _, w := range p.Why.Waits {
		if w.For == d.Waits.For && len(w.Who) > 0 {
			return said + " Who can act: " + p.Frame.people(w.Who, "or") + "."
		}
	}
	switch {
	case len(p.Frame.Pending) > 0:
		return said + " A posted command waits for the admins."
	case p.Frame.seesAllPosted():
		return said + " Nobody has to do anything."
	}
	return said + " It continues unless the admins stop it."
}

// Vote returns the command with which the reader can vote, or nil.
func (p paymentView) Vote() *suggestion {
	if p.Payment.Waits == nil || !slices.Contains(p.Payment.Waits.Missing, p.Frame.Reader.Principal) {
		return nil
	}
	return p.Frame.Command("tallyvault treasury vote %s --verdict approve", p.Payment.ID)
}

// Step returns the verb of a form with which the reader opens the vote or confirms the payment, or "".
func (p paymentView) Step() string {
	if p.Frame.Token == "" || !p.Frame.canAct(p.Payment.Disbursement) {
		return ""
	}
	return map[string]string{treasury.WaitOpening: "open-vote", treasury.WaitConfirmation: "confirm"}[p.Payment.Waits.For]
}

// stop is a command that ends a payment, and who can give it.
type stop struct {
	Title, Who   string
	Command      *suggestion
	Verb, Button string // of its form
}

// Stop returns how to stop the payment or take it back, or nil if neither is possible or a rollback is posted.
func (p paymentView) Stop() *stop {
	switch s, _ := treasury.ParseStatus(p.Payment.Status); {
	case s == treasury.Executed && p.Frame.isProposed(p.Frame.Pending, api.KindDisbursement, p.Payment.ID):
		return nil
	case s == treasury.Executed:
		return &stop{"To roll it back", "Enough admins together can do that until it is final.", p.Frame.Command("tallyvault treasury rollback %s --reason REASON --post", p.Payment.ID), "rollback", "Roll it back"}
	case s.Live():
		return &stop{"To stop it", "Any admin can do that until it is paid.", p.Frame.Command("tallyvault treasury veto %s --reason REASON", p.Payment.ID), "veto", "Veto"}
	}
	return nil
}

// future returns the present step and those to come, as far as they are certain.
func (p paymentView) future() (out []step) {
	d := p.Payment
	if d.Waits != nil {
		words := p.Frame.WaitLines(d.Waits)
		here := step{Class: "here", Title: words.First}
		if words.Rest != "" {
			here.Lines = append(here.Lines, words.Rest)
		}
		if d.Waits.Until != nil {
			here.At, here.Until = d.Waits.Until.At, true
		}
		out = append(out, here)
	}
	if j := p.Transfer; j != nil && j.Title != "" {
		out = append(out, j.step())
	}
	if e := d.Earliest; e != nil {
		held := step{Class: "later", At: e.Executed.At, Title: "The money is held for " + p.Frame.Recipient(d.Disbursement), Lines: []string{"At the earliest. Enough admins together can still roll it back."}}
		final := step{Class: "later", At: e.Finalized.At, Title: "It is final", Lines: []string{"Nobody can roll it back."}}
		if d.Queued == nil { // nobody knows when the votes come
			held.At, final.At, held.Lines[0] = 0, 0, "After the approval and a waiting period. Enough admins together can still roll it back."
		}
		if d.Executed == nil {
			out = append(out, held)
		}
		out = append(out, final)
		if d.Payee != "" {
			out = append(out, step{Class: "later", Title: "The bank transfer is made and recorded"})
		}
	}
	return out
}
