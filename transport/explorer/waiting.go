package explorer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	// listedJobs bounds the transfers, and the disputes of a market, that have rows of their own.
	listedJobs = 20
	// mostJobs is the number of jobs from which on the page reads no further disputes.
	mostJobs = 100
	// singleDisputes is the most disputes of a market that a fund lists one by one. A contest opens one for each row.
	singleDisputes = 3
)

// isAdmin reports whether the reader can take the decisions of admins.
func (f frame) isAdmin() bool { return f.Reader.Role == genesis.RoleAdmin }

// canAct reports whether the reader can end the wait of a payment.
func (f frame) canAct(d api.Disbursement) bool {
	var admins []string
	if f.isAdmin() {
		admins = []string{f.Reader.Principal}
	}
	return slices.Contains(waiting.Actors(d, func() []string { return admins }), f.Reader.Principal)
}

// readPosted adds the commands that wait for signatures, in the order in which they can be approved.
func (n *nowView) readPosted(v *visit) {
	for _, p := range v.posted(n.Frame) {
		first, _, _ := strings.Cut(p.Words, "\n")
		j := job{Title: sentence.Unfinished(fmt.Sprintf("%.160s", first)), Line: p.Standing, Mine: p.Waits, Posted: &p}
		if p.Waits {
			j.Title, j.Line = "Approve or decline: "+j.Title, n.Frame.signatures(p, false) // her review has the count
		}
		n.Jobs.add(j)
	}
}

// addUnlessPosted adds a job, unless a posted command does it. The row of that command then gets its link and warnings.
func (n *nowView) addUnlessPosted(j job, kind, name string) {
	for i, row := range n.Jobs {
		if row.Posted == nil || !n.Frame.isProposed([]Posted{*row.Posted}, kind, name) {
			continue
		}
		for _, warning := range j.Warnings {
			if len(row.Posted.Objects) > 2 { // more than a transfer and its owner
				warning = j.Title + ". " + warning
			}
			row.Warnings = append(row.Warnings, warning)
		}
		if row.covers, row.Link = append(row.covers, j.Object), j.Link; len(row.covers) > 1 {
			row.Link = "" // the review has them all
		}
		n.Jobs[i] = row
		return
	}
	n.Jobs.add(j)
}

// paymentObject names a payment and its transfer, which have the same ID.
func paymentObject(id string) string { return api.KindDisbursement + "/" + id }

// addVotes adds the payments that wait for people.
func (n *nowView) addVotes(payments []api.Disbursement) {
	f := n.Frame
	for _, d := range payments {
		if d.Waits == nil {
			continue
		}
		j := job{
			Object: paymentObject(d.ID), Link: f.object(api.KindDisbursement, d.ID),
			Line: "To " + f.Recipient(d) + ".", Amount: f.Amount(d.Amount), Mine: f.canAct(d),
		}
		if d.Waits.Until != nil {
			j.Until = d.Waits.Until.At
		}
		switch title := "“" + d.Title + "”"; d.Waits.For {
		case treasury.WaitVotes:
			j.Title, j.Verb, j.Actor = "Vote on "+title, "Vote", f.Together(d.Waits.Missing)
		case treasury.WaitOpening:
			j.Title, j.Verb, j.Actor = "Open the vote on "+title, "Open the vote", f.Proposer(d)
		case treasury.WaitConfirmation:
			j.Title, j.Verb, j.Actor = "Confirm "+title, "Confirm", "two admins other than "+f.Proposer(d)
		default:
			continue
		}
		n.Jobs.add(j)
	}
}

// readTransfers adds the bank transfers that admins must make or record.
func (n *nowView) readTransfers(v *visit) {
	if !n.Frame.Reader.Everything {
		return
	}
	list := allowed(v, api.GetWithdrawals, stale("state", openTransfers(), "limit", decimalText(listedJobs)))
	for _, t := range v.transferJobs(n.Frame, list.Withdrawals...) {
		n.addUnlessPosted(n.Frame.transferRow(t), api.KindWithdrawal, t.ID)
	}
	if list.Next != "" {
		n.Jobs.add(n.Frame.adminsJob("More transfers wait", n.Frame.Link("/transfers")))
	}
}

// adminsJob begins a job for the admins.
func (f frame) adminsJob(title, link string) job {
	return job{Title: title, Link: link, Mine: f.isAdmin(), Actor: waiting.Admins}
}

// transferRow converts a transfer. Its page has the other buttons, and the commands.
func (f frame) transferRow(t transferJob) job {
	j := job{
		Object: paymentObject(t.ID), Link: t.Link, Title: t.Title, Line: t.Line, Amount: f.Amount(t.Amount),
		Mine: t.IsMine, Actor: t.Actor,
	}
	if t.Warning != "" { // the address can name somebody else than the owner of the money
		j.Line, j.Warnings = j.Line+" To “"+t.Payee+"”.", []string{t.Warning}
	}
	if t.IsMine && len(t.Buttons) > 0 {
		j.Step = t.Buttons[0]
	}
	return j
}

// readLines adds one job for the undecided lines of bank statements.
func (n *nowView) readLines(v *visit) {
	list := v.undecidedLines(n.Frame)
	list.Lines = v.withoutProposed(n.Frame, list.Lines)
	if len(list.Lines) == 0 {
		return
	}
	count := n.Frame.Count(len(list.Lines), "line")
	if list.Next != "" {
		count = "more than " + count
	}
	j := n.Frame.adminsJob("Decide "+count+" of the bank's statement", n.Frame.Link("/transfers#lines"))
	j.Line, j.Verb = "A debit holds back the transfers that it may be.", "Decide"
	n.Jobs.add(j)
}

// readDisputes adds the open disputes that the reader may read.
func (n *nowView) readDisputes(v *visit, markets []api.Market) {
	f := n.Frame
	var progress map[string]api.MarketSummary // a member reads her disputes of each market instead
	if !n.personal() {
		progress = v.progress()
	}
	for _, m := range markets {
		if !n.personal() && progress[m.Market].OpenDisputes == 0 {
			continue
		}
		if len(n.Jobs) >= mostJobs {
			n.addMoreDisputes("More disputes may wait", "/markets")
			return
		}
		list := allowed(v, api.GetDisputes, stale("market", m.Market, "limit", decimalText(listedJobs)))
		if len(list.Disputes) > singleDisputes && !f.ShowsGateways() {
			n.manyDisputes = true
			continue
		}
		for _, d := range list.Disputes {
			n.addUnlessPosted(n.disputeJob(d, m.Unit), api.KindDispute, fsm.NumberKey(d.Market, uint64(d.Number)))
		}
		if list.Next != "" {
			n.addMoreDisputes("More disputes wait in market "+m.Market, "/markets/"+m.Market)
		}
	}
}

// addMoreDisputes adds a row for the disputes that have none. A member may have to answer them.
func (n *nowView) addMoreDisputes(title, path string) {
	j := n.Frame.adminsJob(title, n.Frame.Link(path))
	j.Mine, n.moreDisputes = j.Mine || n.personal(), true
	n.Jobs.add(j)
}

// disputeJob is the admins' decision, or the answer of a party who has not agreed.
func (n *nowView) disputeJob(d api.Dispute, unit string) job {
	f, name := n.Frame, fsm.NumberKey(d.Market, uint64(d.Number))
	dispute := "the dispute of " + f.Person(d.Opener)
	j := f.adminsJob("Decide "+dispute, f.object(api.KindDispute, name))
	j.Object, j.Verb, j.Amount = api.KindDispute+"/"+name, "Decide", f.Amount(d.Gross)
	j.Line = "Meter " + d.Meter + ", " + f.Units(d.Units, d.Decimals, unit) + "."
	if n.status != nil && n.status.Height >= d.Overdue {
		j.Warnings = []string{"It is overdue. Without a decision, the disputer loses the claim."}
	}
	if me := f.Reader.Principal; n.personal() && me != d.Opener && !slices.Contains(d.Agreed, me) {
		j.Title, j.Verb, j.Mine = "Answer "+dispute, "Answer", true
		j.Line += " " + sentence.Of(fsm.DisputeClaim(d.Reason))
	}
	return j
}

// readClaims reads the claims, and adds those that wait for somebody.
func (n *nowView) readClaims(v *visit) {
	var payer, provider string
	switch n.Frame.Reader.Role {
	case api.KindPayer:
		payer = n.Frame.Reader.Principal
	case api.KindProvider:
		provider = n.Frame.Reader.Principal
	}
	n.Fund = v.fund(n.Frame, payer, provider)
	list, _ := v.monthlyClaims(n.Frame, "payer", payer, "provider", provider) // the page has the gap
	if list.Overview != nil && list.Next != "" {
		v.lack("all unfinished claims", &api.Problem{
			Cause: "It lists what waits in the newest " + decimalText(claimsShown) + ".", Recovery: "The totals are complete, and the page Claims has the others.",
		})
	}
	for _, one := range list.Claims {
		n.addClaim(one)
	}
}

// addClaim adds what a claim waits for. Its transfers and single disputes have their own rows.
func (n *nowView) addClaim(one api.Claim) {
	f, amounts := n.Frame, one.Amounts
	isOwn := f.Reader.Principal == one.Provider
	claim := job{Object: "claim/" + one.Name(), Link: f.Link("/claims/" + one.Name()), Line: f.Named(one.Sentence), Actor: f.Named(one.Actor)}
	isContested := one.Stage == api.ClaimContested || f.Some(amounts.Contested) // other rows may still be verified
	if n.manyDisputes && isContested {
		j := f.adminsJob("Decide the disputes in claim "+one.Name(), claim.Link)
		j.Object, j.Verb, j.Amount = claim.Object, "Decide", f.Amount(amounts.Contested)
		n.Jobs.add(j)
	}
	claim.Title, claim.Amount = "Claim "+one.Name(), f.Amount(amounts.Claimed)
	if step := f.offer(one.Command); step.Button != "" {
		claim.Step = step
	}
	switch one.Stage {
	case api.ClaimVerifying:
		claim.Mine = f.Reader.Role == genesis.RoleOracle
	case api.ClaimReturned:
		claim.Mine = isOwn
	case api.ClaimPayable:
		claim.Mine, claim.Amount = f.isAdmin(), f.Amount(one.Payable)
		if slices.ContainsFunc(n.Jobs, func(j job) bool { return j.Posted != nil && j.Posted.pays(one.Provider) }) {
			return
		}
	case api.ClaimHeld: // the cluster does not wait for a contest, so she could miss it
		if !isOwn || !f.Some(amounts.Struck) || !f.Some(amounts.Held) {
			return
		}
		claim.Title, claim.Amount = "Check what was struck out of claim "+one.Name(), f.Amount(amounts.Struck)
		claim.Mine, claim.Step = true, nil
	default:
		return
	}
	if !claim.Mine {
		claim.Step = nil
	}
	n.Jobs.add(claim)
}
