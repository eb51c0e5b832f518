package explorer

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

type paymentsView struct {
	Frame    frame
	Status   string // the chosen filter
	Payments []api.Disbursement
	Next     string // address of the next page
}

// statuses joins the names of some statuses for a query.
func statuses(wanted func(treasury.Status) bool) string {
	var names []string
	for _, s := range treasury.Statuses() {
		if wanted(s) {
			names = append(names, s.String())
		}
	}
	return strings.Join(names, ",")
}

// livePayments are the statuses of payments that have not ended.
var livePayments = statuses(treasury.Status.Live)

// paymentFilters are the lists of payments that a reader can choose from.
var paymentFilters = []filter{
	{"All", ""},
	{"Under way", livePayments},
	{"Final", treasury.Finalized.String()},
	{"Ended without payment", statuses(func(s treasury.Status) bool { return !s.Live() && s != treasury.Finalized })},
}

func paymentsPage(v *visit) any {
	query := v.request.URL.Query()
	out := paymentsView{Frame: v.frame("Treasury", "Payments"), Status: query.Get("status")}
	list := read(v, api.GetDisbursements, stale("status", out.Status, "before", query.Get("before"), "limit", "50"))
	out.Payments = list.Disbursements
	out.Next = out.Frame.nextPage("/payments", "before", list.Next, url.Values{"status": {out.Status}})
	return out
}

// paymentTitles is [Visitor.Payments]. The titles only save typing, so a failed read is no gap.
func (v *visit) paymentTitles(f frame) map[string]string {
	list, _ := try(v, api.GetDisbursements, stale("status", livePayments))
	titles := map[string]string{}
	for _, d := range list.Disbursements {
		titles[fmt.Sprintf("%.12s", d.ID)] = d.Title + ", " + f.Amount(d.Amount) + " to " + f.Recipient(d)
	}
	return titles
}

// Filters lists the choices of the page.
func (p paymentsView) Filters() []choice {
	return p.Frame.filters("/payments", "status", p.Status, paymentFilters)
}

// filter is a part of a list that readers can choose, with the value of the API's parameter.
type filter struct{ Name, Value string }

// filters returns links to the parts of a list.
func (f frame) filters(page, parameter, chosen string, list []filter) []choice {
	out := make([]choice, 0, len(list))
	for _, part := range list {
		out = append(out, choice{Name: part.Name, Link: f.Link(page + "?" + url.Values{parameter: {part.Value}}.Encode()), Chosen: part.Value == chosen})
	}
	return out
}

// choice is a link that selects a part of a list.
type choice struct {
	Name, Link string
	Chosen     bool
}

// state says in words where money is, with the colour of the words.
type state struct{ Word, Class string }

// paymentStates are the words for payments.
var paymentStates = map[treasury.Status]state{
	treasury.Draft: {Word: "Draft"}, treasury.Voting: {"Vote open", "wait"}, treasury.Queued: {Word: "Approved"}, treasury.Timelocked: {Word: "Approved"},
	treasury.Executed: {Word: "Paid, can be rolled back"}, treasury.Finalized: {"Paid", "ok"}, treasury.Rejected: {Word: "Rejected"},
	treasury.Cancelled: {Word: "Stopped"}, treasury.Expired: {Word: "Expired"}, treasury.RolledBack: {Word: "Rolled back"},
}

// The stages of a bank transfer.
var (
	toOrder        = state{"To be ordered", "wait"}
	awaitsApproval = state{"Waiting for approval", "wait"}
	approved       = state{"Approved, not taken", "wait"}
	taken          = state{Word: "Taken to the bank"}
	paid           = state{"Paid", "ok"}
	returned       = state{"Returned", "no"}
)

// transferStates are the words for the states of a bank transfer. A payment does not say whether its transfer is taken.
var transferStates = map[string]state{
	treasury.Requested.String(): toOrder, treasury.Failed.String(): returned,
	treasury.Sent.String(): {"Transfer approved", "wait"}, treasury.Unknown.String(): {"Result unknown", "wait"},
	treasury.Paid.String(): paid, treasury.Recalled.String(): {Word: "Recalled"}, api.StateOwed: {"Owed", "no"},
}

// State says where a payment is. A status of a newer release is its own word.
func (f frame) State(d api.Disbursement) state {
	if d.Returned() != nil {
		return returned
	}
	if d.Transfer != nil {
		return transferState(d.Transfer.State, d.Transfer.Reference)
	}
	if s, known := treasury.ParseStatus(d.Status); known {
		return paymentStates[s]
	}
	return state{Word: label(d.Status)}
}

// OpenVotes returns the votes on a payment as long as more can come.
func (f frame) OpenVotes(d api.Disbursement) []api.HouseTally {
	if d.Status != treasury.Voting.String() {
		return nil
	}
	return d.Tallies
}

// TransferState says where the money of a withdrawal or a debit is.
func (f frame) TransferState(w api.Withdrawal) state {
	switch {
	case w.Returned != nil:
		return returned
	case w.Debit && w.State == treasury.Paid.String():
		return state{Word: "Debited"}
	case w.State == treasury.Sent.String() && w.TakenBy == "":
		return approved
	case w.State == treasury.Sent.String():
		return taken
	}
	return transferState(w.State, w.Reference)
}

func transferState(name, reference string) state {
	if name == treasury.Failed.String() && reference == "" { // a recovery has left it
		return toOrder
	}
	return cmp.Or(transferStates[name], state{Word: label(name)})
}

// Since returns when a payment reached its status.
func (f frame) Since(d api.Disbursement) int64 {
	at := cmp.Or(d.Ended, d.Executed, d.Timelocked, d.Queued, d.Opened, d.Proposed)
	if at == nil {
		return 0
	}
	return at.At
}

// Note says more about the state of a payment, unless the word says it all.
func (f frame) Note(d api.Disbursement) string {
	if d.Waits != nil {
		words := f.WaitLines(d.Waits)
		return cmp.Or(words.Rest, words.First+".")
	}
	if d.Status == treasury.Finalized.String() {
		return ""
	}
	return sentence.Of(d.Result)
}
