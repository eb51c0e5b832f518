package brief

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const irreversible = "This cannot be undone."

func (w Writer) disbursements(body any) []item {
	switch b := body.(type) {
	case *fsm.Propose:
		return one(w.proposal("Propose", b.DisbursementBody))
	case *fsm.Amend:
		it := w.proposal("Replace a draft by", b.DisbursementBody)
		it.facts = append(it.facts, facts("Draft", short(b.Disbursement))...)
		it.reported = append(it.reported, w.related("Draft so far", b.Disbursement)...)
		return one(it)
	case *fsm.Open:
		return one(w.open(b))
	case *fsm.Cancel:
		return one(w.step("Cancel the draft of", b.Disbursement, irreversible))
	case *fsm.Vote:
		return one(w.vote(b))
	case *fsm.Queue:
		return one(w.step("Count the votes on", b.Disbursement, "If it has passed, its timelock starts."))
	case *fsm.Execute:
		return one(w.step("Execute", b.Disbursement, "This counts as your confirmation. No deadline is skipped."))
	case *fsm.Veto:
		it := w.veto(b)
		it.facts = append(it.facts, facts("Reason", text(b.Reason))...)
		return one(it)
	case *fsm.Rollback:
		return one(w.rollback(b))
	}
	return nil
}

// proposal describes a disbursement whose content is signed, or bound by a signed hash.
func (w Writer) proposal(action string, b fsm.DisbursementBody) item {
	it := item{
		headline: fmt.Sprintf("%s a payment of %s to %s", action, w.Words.Amount(b.Amount), name(b.Destination)),
		plural:   action + " %s payments",
		amount:   &b.Amount,
		facts:    slices.Concat(facts("Title", text(b.Title)), bankAccount(b.Payee), facts("Summary", text(b.Summary), "Memo", text(b.Memo))),
	}
	for _, id := range b.Deps {
		it.facts = append(it.facts, facts("Only after", "payment "+short(id))...)
		it.reported = append(it.reported, w.related(short(id), id)...)
	}
	if b.ScheduledEpoch > 0 {
		it.facts = append(it.facts, facts("Not before", "epoch "+phrase.Number(b.ScheduledEpoch))...)
		it.reported = append(it.reported, facts("Not before", w.dateOf(b.ScheduledEpoch))...)
	}
	for _, e := range b.ExpectedReceipts {
		if number, is := invoice.Number(e.Account); is {
			it.facts = append(it.facts, facts("Invoice", text(number)+", "+w.Words.Amount(e.Amount))...)
		} else {
			it.facts = append(it.facts, facts("Expected receipt", w.Words.Amount(e.Amount)+" for "+text(e.Account))...)
		}
	}
	window := func(epochs uint64) string { return when(epochs > 0, w.Words.Count(epochs, "epoch")) }
	it.facts = append(it.facts, facts(
		"Approval", when(len(b.Quorum) > 0, values.Shares(b.Quorum, name)),
		"Voting period", window(b.VoteWindowEpochs),
		"Timelock", window(b.TimelockEpochs),
		"Rollback window", window(b.RollbackWindowEpochs),
	)...)
	return it
}

// dateOf estimates the start of a future epoch, or returns "".
func (w Writer) dateOf(epoch uint64) string {
	now, _ := w.Objects.Clock.get(struct{}{})
	return w.Words.EpochStart(epoch, now)
}

// step describes an action on a disbursement of which the command has only the ID.
func (w Writer) step(action string, id envelope.Identity, lead string) item {
	it := item{headline: action + " payment " + short(id), plural: action + " %s payments", lead: lead, facts: facts("Payment", short(id))}
	d, known := w.Objects.Disbursements.get(id)
	if !known {
		it.warnings = unresolved("payment")
		return it
	}
	it.headline = fmt.Sprintf("%s the payment of %s to %s", action, w.reportedMoney(d.Amount), name(d.Destination))
	it.amount = reportedAmount(d.Amount)
	it.unproven = true
	it.reported = facts("Title", text(d.Title), "Bank account", text(d.Payee), "Status", name(d.Status))
	return it
}

// related describes another disbursement in one fact.
func (w Writer) related(label string, id envelope.Identity) []screen.Fact {
	d, known := w.Objects.Disbursements.get(id)
	if !known {
		return facts(label, "no node has shown this payment")
	}
	return facts(label, fmt.Sprintf("%s to %s, %s: %s", w.reportedMoney(d.Amount), name(d.Destination), name(d.Status), text(d.Title)))
}

func (w Writer) open(b *fsm.Open) item {
	const lead = "The draft, the voters and their weights are then fixed."
	if w.Objects.Proposed[b.Disbursement] {
		return item{headline: "Open its vote", plural: "Open their %s votes", lead: lead}
	}
	return w.step("Open the vote on", b.Disbursement, lead)
}

// vote shows a node's text as signed only if it has the hash in the vote.
func (w Writer) vote(b *fsm.Vote) item {
	const lead = "A vote cannot be changed."
	action := "Vote AGAINST"
	if b.Verdict == fsm.VerdictApprove {
		action = "Vote FOR"
	}
	d, known := w.Objects.Disbursements.get(b.Disbursement)
	if !known {
		return w.step(action, b.Disbursement, lead)
	}
	body, content, err := CheckedBody(d.Disbursement)
	if err != nil || content != b.Content {
		it := w.step(action, b.Disbursement, lead)
		it.warnings = []screen.Warning{{Serious: true, Text: "the vote is for ANOTHER text or amount than the node shows. Do not sign it; vote again."}}
		return it
	}
	it := w.proposal(action, body)
	it.lead = lead
	it.facts = append(it.facts, facts("Payment", short(b.Disbursement))...)
	tallies := words.Each(d.Tallies, func(t api.HouseTally) string {
		return fmt.Sprintf("%d of %d needed in house %s", t.Approve, t.Required, name(t.House))
	})
	it.reported = append(it.reported, facts("Proposed by", name(d.Proposer), "Votes", strings.Join(tallies, "; "))...)
	return it
}

// veto describes the end of a disbursement, or of a command that waits for the admins' delay.
func (w Writer) veto(b *fsm.Veto) item {
	for _, waiting := range w.Words.Waiting {
		e, _ := waiting.Unsigned() // Parse refuses the rest
		c, err := command.Parse(e)
		if err != nil || e.Identity() != b.Disbursement || !c.IsDelayed() {
			continue
		}
		stopped := w.itemsOf(c.Body())[0]
		return item{headline: "Veto the waiting command: " + stopped.headline, lead: "It never takes effect.", facts: stopped.facts}
	}
	return w.step("Veto", b.Disbursement, "It is never paid. "+irreversible)
}

func (w Writer) rollback(b *fsm.Rollback) item {
	it := w.step("Roll back", b.Disbursement, "The money returns to the treasury, and dependent payments are cancelled.")
	it.facts = append(it.facts, facts("Reason", text(b.Reason))...)
	d, _ := w.Objects.Disbursements.get(b.Disbursement)
	for _, dependent := range d.Dependents {
		if id, err := envelope.ParseIdentity(dependent); err == nil {
			it.reported = append(it.reported, w.related("Dependent", id)...)
		}
	}
	return it
}
