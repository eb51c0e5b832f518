package query

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

type disbursementsInput struct {
	Input
	Status      string `query:"status" maxLength:"160" doc:"one status, or several separated by commas"`
	Destination string `query:"destination" maxLength:"128" doc:"account that receives the money"`
	MinAmount   string `query:"min_amount" maxLength:"40" doc:"minor units"`
	MaxAmount   string `query:"max_amount" maxLength:"40" doc:"minor units; 0 means no limit"`
	Invoice     string `query:"invoice" pattern:"^([0-9a-f]{64})?$" doc:"only payments of one invoice; needs destination. SHA-256 of the destination, the amount, and the letters and digits of the memo in lower case, separated by line feeds. A disbursement without a memo counts with its title"`
	Text        bool   `query:"text" doc:"also state the text of finished disbursements"`
	FromEpoch   uint64 `query:"from_epoch" doc:"executed in this epoch or later"`
	ToEpoch     uint64 `query:"to_epoch" doc:"executed in this epoch or earlier; 0 means no limit"`
	Since       int64  `query:"since" doc:"proposed at this time or later, unix ms"`
	Until       int64  `query:"until" doc:"proposed before this time, unix ms; 0 means no limit"`
	Before      uint64 `query:"before" doc:"next from the previous page; absent for the first page"`
	Limit       int    `query:"limit" minimum:"1" maximum:"200" default:"50" doc:"maximum number of items in the response; a page with fewer items can still have a next page"`
}

func (in *disbursementsInput) filter() (treasury.Filter, error) {
	f := treasury.Filter{Destination: treasury.AccountID(in.Destination), Since: in.Since, Until: in.Until, Before: in.Before}
	if in.Status != "" {
		for name := range strings.SplitSeq(in.Status, ",") {
			s, ok := treasury.ParseStatus(name)
			if !ok {
				return f, badQuery("status", name)
			}
			f.Statuses = append(f.Statuses, s)
		}
	}
	for _, a := range []struct {
		name, text string
		into       *treasury.Amount
	}{{"min_amount", in.MinAmount, &f.MinAmount}, {"max_amount", in.MaxAmount, &f.MaxAmount}} {
		if a.text == "" {
			continue
		}
		v, err := strict.ParseAmount(a.text)
		if err != nil {
			return f, badQuery(a.name, a.text)
		}
		*a.into = v
	}
	if in.FromEpoch > 0 || in.ToEpoch > 0 {
		f.FromEpoch = &in.FromEpoch
	}
	if in.ToEpoch > 0 {
		f.ToEpoch = &in.ToEpoch
	}
	return f, nil
}

func Disbursements(s State, _ rights.Reader, in *disbursementsInput) (api.Disbursements, error) {
	out := api.Disbursements{Page: api.Page{Facts: s.Facts()}, Disbursements: []api.Disbursement{}}
	f, err := in.filter()
	if err != nil {
		return out, err
	}
	if in.Invoice != "" && in.Destination == "" {
		return out, badQuery("destination", "")
	}
	page, next := s.Book().List(f, in.Limit)
	if in.Invoice != "" {
		var invoice [sha256.Size]byte
		if err := envelope.ParseHex(invoice[:], in.Invoice); err != nil {
			return out, badQuery("invoice", in.Invoice)
		}
		if page, err = ofInvoice(s, invoice, page); err != nil {
			return out, err
		}
	}
	for _, d := range page {
		shown := disbursementOf(s, d)
		if in.Text && !d.Status.Live() {
			s.OweRows(RowsPerText)
			if err := addText(s, &shown, d.Source, d.Content); err != nil {
				return out, err
			}
		}
		out.Disbursements = append(out.Disbursements, shown)
	}
	if next > 0 {
		out.Next = Decimal(next)
	}
	return out, nil
}

type idInput struct {
	Input
	ID string `path:"id" maxLength:"64"`
}

// Disbursement finds a disbursement by its id in hex.
func (s State) Disbursement(id string) (*treasury.Disbursement, error) {
	var key treasury.ID
	if envelope.ParseHex(key[:], id) == nil {
		if d, known := s.Book().Get(key); known {
			return d, nil
		}
	}
	return nil, Missing(treasury.KindDisbursement, id)
}

// maxDependents limits how many dependents an answer lists.
const maxDependents = 100

func Disbursement(s State, _ rights.Reader, in *idInput) (api.OneDisbursement, error) {
	out := api.OneDisbursement{Facts: s.Facts()}
	var err error
	if out.Disbursement, err = WholeDisbursement(s, in.ID); err != nil {
		return out, err
	}
	if d, err := s.Disbursement(in.ID); err == nil { // otherwise only the journal still has it
		s.addLiveParts(&out, d)
		same, err := NewInvoices(s).Same(d)
		if err != nil {
			return out, err
		}
		for _, other := range same {
			if back := out.Returned(); back == nil || back.PaidAgainBy != other.ID {
				out.SameInvoice = append(out.SameInvoice, other)
			}
		}
	}
	return out, nil
}

// addLiveParts adds the parts of an answer that exist while the book has the disbursement.
func (s State) addLiveParts(out *api.OneDisbursement, d *treasury.Disbursement) {
	out.Ballots = ballotsOf(s, d)
	neverFits := waiting.ForBudget(d) && (d.Failure.Next == 0 || d.Failure.Next > d.Grace)
	if at, ok := s.Book().Earliest(treasury.Clock{Now: s.Now(), Height: s.Height()}, d); ok && !neverFits {
		out.Earliest = &api.Dates{Executed: s.dueAt(at.Executed), Finalized: s.dueAt(at.Finalized)}
	}
	s.Book().Dependents(d.ID, func(dependent *treasury.Disbursement) bool {
		out.Dependents = append(out.Dependents, dependent.ID.String())
		return len(out.Dependents) < maxDependents
	})
}

type timelineInput struct {
	Input
	Disbursement string `query:"disbursement" required:"true" maxLength:"64"`
}

func TreasuryTimeline(s State, reader rights.Reader, in *timelineInput) (api.Timeline, error) {
	out := api.Timeline{Facts: s.Facts(), Disbursement: in.Disbursement, Events: []api.TreasuryEvent{}}
	id, err := envelope.ParseIdentity(in.Disbursement)
	if err != nil {
		return out, Missing(treasury.KindDisbursement, in.Disbursement)
	}
	for _, kind := range []byte{fsm.RefDisbursement, fsm.RefWithdrawal} {
		receipts, err := ReceiptsAbout(s, kind, in.Disbursement)
		if err != nil {
			return out, err
		}
		for _, r := range receipts {
			readable, err := reader.ReadsReceipt(s.Node, s.View, r.Body)
			if err != nil {
				return out, err
			}
			if readable {
				out.Events = append(out.Events, eventOf(r))
			}
		}
	}
	if _, err := s.Disbursement(in.Disbursement); err != nil && len(out.Events) == 0 {
		return out, err
	}
	out.Returns, err = returnEvents(s, reader, treasury.ID(id))
	return out, err
}

func eventOf(r Found) api.TreasuryEvent {
	return api.TreasuryEvent{Receipt: r.Shown, Proof: string(api.GetReceiptProof.Of(uint64(r.Shown.Leaf)))}
}

func ballotsOf(s State, d *treasury.Disbursement) (out []api.Ballot) {
	for _, b := range s.Book().Ballots(d.ID) {
		verdict := fsm.VerdictReject
		if b.Approve {
			verdict = fsm.VerdictApprove
		}
		out = append(out, api.Ballot{Principal: b.Principal, Verdict: verdict})
	}
	return out
}

func momentOf(m treasury.Moment) *api.Moment {
	if m.At == 0 {
		return nil
	}
	return &api.Moment{At: m.At, Height: api.Uint64(m.Height)}
}

// due returns when a treasury height is reached; nil for 0, which means never.
func (s State) due(height uint64) *api.Due {
	if height == 0 {
		return nil
	}
	return new(s.dueAt(height))
}

// dueAt returns a treasury height, which may be 0, with the earliest time at which it is reached.
func (s State) dueAt(height uint64) api.Due {
	out := api.Due{TreasuryHeight: api.Uint64(height)}
	if !s.Book().Paused() {
		out.At = waiting.TreasuryTimeOf(s.View, height)
	}
	return out
}

func disbursementOf(s State, d *treasury.Disbursement) api.Disbursement {
	out := api.Disbursement{
		ID: d.ID.String(), Sequence: api.Uint64(d.Sequence), Status: d.Status.String(), Proposer: d.Proposer, Asset: treasury.Asset, Content: treasury.ID(d.Content).String(),
		Reserved: d.Reserved, Confirmed: d.Confirmed, Proposed: momentOf(d.Proposed), Opened: momentOf(d.Opened), Queued: momentOf(d.Queued),
		Timelocked: momentOf(d.Timelocked), Executed: momentOf(d.Executed), Ended: momentOf(d.Ended), Ending: d.Ending, Result: resultOf(d.Ending, d.Failure.Detail, d.Failure.Subject, s.Disbursement), Due: s.due(d.Due),
		Failure: failureOf(s, d.Failure), Transfer: transferOf(s, d.ID, d.Status.String(), string(d.Body.Destination)), Next: []string{},
	}
	addBody(&out, d.Body)
	out.DestinationName, out.ProposerName = s.ownerName(out.Destination), s.DisplayName(d.Proposer)
	if d.Opened.At != 0 && d.Status.Live() {
		out.Terms = new(termsOf(d.Effective))
	}
	for _, t := range d.Tallies {
		out.Tallies = append(out.Tallies, api.HouseTally{
			House: t.House, Ppm: t.Ppm, Weight: api.Uint64(t.Total), Approve: api.Uint64(t.Approve), Reject: api.Uint64(t.Reject), Required: api.Uint64(t.Required()),
		})
	}
	for _, n := range d.Status.Next() {
		out.Next = append(out.Next, n.String())
	}
	if w := s.Book().Waits(d); w.For != "" {
		out.Waits = waitOf(s, d, w)
	}
	return out
}

func termsOf(t treasury.Terms) api.Terms {
	out := api.Terms{
		Quorum: []api.HouseFloor{}, VoteWindowEpochs: api.Uint64(t.VoteEpochs), TimelockEpochs: api.Uint64(t.TimelockEpochs), RollbackWindowEpochs: api.Uint64(t.RollbackEpochs),
	}
	for _, f := range t.Quorums {
		out.Quorum = append(out.Quorum, api.HouseFloor(f))
	}
	return out
}

func failureOf(s State, f treasury.Failure) *api.Failure {
	if f.Code == "" {
		return nil
	}
	remedy := f.Remedy()
	return &api.Failure{
		Code: string(f.Code), Detail: f.Detail, Subject: f.Subject, Cycle: f.Cycle(), Attempts: f.Attempts, First: f.First, Last: f.Last,
		Next: s.due(f.Next), Retries: remedy.Retries, Who: remedy.Actor, Recovery: remedy.Recovery,
	}
}

// endingWords explain how a disbursement ended.
var endingWords = map[string]string{
	treasury.EndProposer:  "its proposer cancelled it",
	treasury.EndVeto:      "an admin ended it with a veto",
	treasury.EndQuorum:    "a group of voters did not reach the required share",
	treasury.EndUnopened:  "no vote was opened in time",
	treasury.EndGrace:     "it could not be paid in time",
	treasury.EndError:     "it was cancelled, since it could not be carried out",
	treasury.EndWindow:    "the money belongs to the recipient, and the rollback window has ended",
	treasury.EndCommittee: "the admins rolled it back, and the money returned to the treasury",
}

// dependencyEnds say how a payment ended on which another one depends.
var dependencyEnds = map[treasury.Status]string{
	treasury.RolledBack: "was rolled back", treasury.Cancelled: "was stopped", treasury.Rejected: "was rejected", treasury.Expired: "has expired",
}

// resultOf explains how a disbursement ended. The detail and the subject are those of its last failure.
func resultOf(ending, detail, subject string, find func(id string) (*treasury.Disbursement, error)) string {
	if ending != treasury.EndError {
		return endingWords[ending]
	}
	switch detail {
	case treasury.DetailEnded:
		end := "has ended unpaid"
		if first, err := find(subject); err == nil { // the state forgets old ones
			end = cmp.Or(dependencyEnds[first.Status], end)
		}
		return fmt.Sprintf("it was cancelled, since the payment %.12s had to come first and %s", subject, end)
	case treasury.DetailCycle:
		return "it was cancelled, since it and other payments would wait for each other"
	case treasury.DetailDepth, treasury.DetailGraph:
		return "it was cancelled, since too many payments had to come first"
	}
	return endingWords[ending]
}

// canVote names those who can still vote.
func (s State) canVote(missing []string) string {
	const most = 5
	if len(missing) == 0 {
		return "everybody has voted"
	}
	names := make([]string, 0, most+1)
	for _, who := range missing[:min(len(missing), most)] {
		names = append(names, s.name(who))
	}
	if more := len(missing) - most; more > 0 {
		names = append(names, phrase.Number(uint64(more))+" more")
	}
	return phrase.List(names, "and") + " can still vote"
}

// WaitClause describes what a disbursement is waiting for. missing are those who can still vote.
func WaitClause(s State, d *treasury.Disbursement, reason string, missing []string) string {
	words := waiting.Clauses(s.View, d, reason)
	if reason == treasury.WaitVotes {
		words.Rest = s.canVote(missing)
	}
	return words.String()
}

func waitOf(s State, d *treasury.Disbursement, w treasury.Wait) *api.DisbursementWait {
	out := &api.DisbursementWait{For: w.For, Who: w.Actor, Until: s.due(w.Until)}
	for _, id := range w.On {
		out.On = append(out.On, id.String())
	}
	if w.For == treasury.WaitVotes {
		out.Missing = s.Book().Missing(d)
	}
	out.Sentence = sentence.Of(WaitClause(s, d, w.For, out.Missing))
	return out
}
