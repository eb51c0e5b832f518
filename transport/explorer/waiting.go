package explorer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// named are conditions about votes, bank transfers and disputes, which the first page lists one by one.
var named = []string{"vote_lapsing", "payout_unrecorded", "payout_not_sent", "dispute_overdue", api.ProviderDisputed}

// shownPayments bounds the payments in the overview.
const shownPayments = 6

// add lists something that waits for the reader or for others.
func (n *nowView) add(mine bool, c concern) {
	if mine {
		c.Actor = ""
		n.Mine = append(n.Mine, c)
	} else {
		n.Others = append(n.Others, c)
	}
}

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

// addVotes adds the payments that wait for people.
func (n *nowView) addVotes() {
	for _, d := range n.Payments {
		if d.Waits == nil {
			continue
		}
		payment := "“" + d.Title + "”, " + n.Frame.Amount(d.Amount) + " to " + n.Frame.Recipient(d)
		c := concern{Link: n.Frame.Link("/payments/" + d.ID)}
		if d.Waits.Until != nil {
			c.Until = d.Waits.Until.At
		}
		switch d.Waits.For {
		case treasury.WaitVotes:
			c.Sentence, c.Actor = "Vote on "+payment, n.Frame.WaitLines(d.Waits).Rest
		case treasury.WaitOpening:
			c.Sentence, c.Actor = "Open the vote on "+payment, n.Frame.Proposer(d)
		case treasury.WaitConfirmation:
			c.Sentence, c.Actor = "Confirm "+payment, "two admins other than "+n.Frame.Proposer(d)
		default:
			continue
		}
		n.add(n.Frame.canAct(d), c)
	}
	n.Payments = n.Payments[:min(len(n.Payments), shownPayments)]
}

// readTransfers adds the bank transfers that admins must make or record.
func (n *nowView) readTransfers(v *visit) {
	if !n.Frame.Reader.Everything {
		return
	}
	for _, w := range allowed(v, api.GetWithdrawals, stale("state", openTransfers(), "limit", "20")).Withdrawals {
		c := concern{Link: n.Frame.object(api.KindWithdrawal, w.ID), Warning: n.Frame.Doubt(w)}
		c.Actor, c.Since = waiting.Admins, w.Changed.At
		// The bank gets the address, which can name somebody else than the owner of the money.
		amount, to := n.Frame.Amount(w.Amount), "“"+w.Payee+"” for "+n.Frame.Owner(w)
		switch {
		case w.State == "sent" || w.State == "unknown":
			c.Sentence = "Record whether " + amount + " arrived at " + to
			if take := w.TakeClause(); take != "" {
				c.Sentence += " (" + take + ")"
			}
			if steps := n.Frame.transferButtons(&w); len(steps) > 0 {
				c.Command = steps[0].Text
			}
		case w.NotSent:
			c.Sentence = "Recall or pay " + amount + " to " + to + ", which were not sent before a recovery"
		default:
			c.Sentence = "Transfer " + amount + " to " + to
		}
		n.add(n.Frame.isAdmin(), c)
	}
}

// transferButtons returns the reader's buttons for an open bank transfer, the usual one first.
func (f frame) transferButtons(w *api.Withdrawal) []*suggestion {
	if w == nil || !f.HasButtons() {
		return nil
	}
	pay, repeat := f.Command("tallyvault treasury payouts --post"), f.Command("tallyvault treasury payouts --retry --post")
	if len(treasury.IBANs(w.Payee)) == 0 {
		pay, repeat = f.Command("tallyvault treasury payouts --by-hand --post"), f.Command("tallyvault treasury payouts --retry --by-hand --post")
	}
	recall := f.Command("tallyvault treasury recall %s --post", w.ID)
	isSent := w.State == treasury.Sent.String() || w.State == treasury.Unknown.String()
	switch {
	case w.State == treasury.Requested.String():
		return buttons(pay, recall)
	case w.State == treasury.Failed.String() && w.NotSent:
		return buttons(recall, repeat)
	case w.State == treasury.Failed.String():
		return buttons(repeat, recall)
	case isSent && w.Reference != "": // without one, a recovery has lost the record, and its runbook applies
		return buttons(f.Command(waiting.RecordStatement(f.visit.rules())),
			f.Command("tallyvault treasury record-payout %s --reference %s --result RESULT --post", w.ID, w.Reference))
	}
	return nil
}

// readDisputes adds the open disputes of a market.
func (n *nowView) readDisputes(v *visit, market string) {
	for _, d := range v.disputes("market", market, "limit", "20") {
		if n.Frame.isProposed(n.Posted, api.KindDispute, fsm.NumberKey(d.Market, uint64(d.Number))) { // that has its own row
			continue
		}
		c := concern{Link: n.Frame.object(api.KindDispute, fsm.NumberKey(d.Market, uint64(d.Number)))}
		c.Sentence, c.Actor, c.Since = "Decide the dispute of "+cmp.Or(d.OpenerName, d.Opener)+" about "+n.Frame.Amount(d.Gross)+" for meter "+d.Meter, waiting.Admins, d.OpenedAt
		n.add(n.Frame.isAdmin(), c)
	}
}

// readClaims reads the claims, and adds those that wait for somebody. Transfers and single disputes have their own rows.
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
	n.Claims = list.Claims
	for _, one := range n.Claims {
		mine, waits := map[string]bool{
			api.ClaimVerifying: n.Frame.Reader.Role == genesis.RoleOracle, api.ClaimReturned: n.Frame.Reader.Principal == one.Provider, api.ClaimPayable: n.Frame.isAdmin(),
		}[one.Stage]
		isContested := one.Stage == api.ClaimContested || n.Frame.Some(one.Amounts.Contested) // other rows may still be verified
		if n.manyDisputes && isContested {
			c := concern{Link: n.Frame.Link("/claims/" + one.Name())}
			c.Sentence, c.Actor = "Decide the disputes about "+n.Frame.Amount(one.Amounts.Contested)+" in claim "+one.Name(), waiting.Admins
			n.add(n.Frame.isAdmin(), c)
		}
		if waits {
			c := concern{Link: n.Frame.Link("/claims/" + one.Name())}
			c.Sentence, c.Actor = "Claim "+one.Name()+": "+one.Sentence, one.Actor
			if mine && n.Frame.offer(one.Command).Button != "" {
				c.Command = one.Command
			}
			n.add(mine, c)
		}
		n.addUnseenStep(one)
	}
	n.Claims = n.Claims[:min(len(n.Claims), 6)]
}

// addUnseenStep adds a step of the reader for which the cluster does not wait, and which she could therefore miss.
func (n *nowView) addUnseenStep(one api.Claim) {
	c := concern{Link: n.Frame.Link("/claims/" + one.Name())}
	list := n.Frame.Command("tallyvault claim pay %s --out FILE", one.Name())
	sent := slices.IndexFunc(one.Payments, func(p api.ClaimPayment) bool { return p.State == treasury.Sent.String() })
	switch {
	case list.Button != "" && sent >= 0:
		c.Sentence = "Check at the bank whether transfer " + one.Payments[sent].Reference + " of claim " + one.Name() + " was made. If not, one admin makes it once"
		c.Command = list.Text
	case one.Stage == api.ClaimHeld && n.Frame.Reader.Principal == one.Provider && n.Frame.Some(one.Amounts.Struck) && n.Frame.Some(one.Amounts.Held):
		c.Sentence = "Check the " + n.Frame.Amount(one.Amounts.Struck) + " that were struck out of claim " + one.Name() + ". " + one.Sentence
	default:
		return
	}
	n.add(true, c)
}

// addConditions adds what the nodes have noticed. A provider or payer reads only about its own affairs.
func (n *nowView) addConditions(list []api.Condition) {
	var mine, others []api.Condition
	for _, c := range list {
		own := c.Who != "" && c.Who == n.Frame.Reader.Principal
		switch {
		case n.Frame.Reader.Everything && n.isListed(c):
		case n.personal() && !own && !n.concernsParty(c):
		case own || n.actsByRole(c):
			c.Who, c.WhoName, c.Actor = "", "", ""
			mine = append(mine, c)
		default:
			others = append(others, c)
		}
	}
	slices.SortStableFunc(others, func(a, b api.Condition) int { return cmp.Compare(rank(a), rank(b)) })
	n.Mine, n.Others = append(n.Mine, n.Frame.Concerns(mine)...), append(n.Others, n.Frame.Concerns(others)...)
}

// actsByRole reports whether the reader can act on a condition as an admin or oracle.
func (n *nowView) actsByRole(c api.Condition) bool {
	switch c.Condition {
	case api.MeterStalled:
		return n.Frame.Reader.Role == genesis.RoleOracle
	case api.ExclusionsRepeated:
		return n.Frame.isAdmin()
	}
	return c.Who == "" && n.Frame.isAdmin() && waiting.ForAdmins(c.Actor)
}

// isListed reports whether the objects of a condition have rows of their own.
func (n *nowView) isListed(c api.Condition) bool {
	if c.Condition == "dispute_overdue" && n.manyDisputes {
		return false
	}
	return slices.Contains(named, c.Condition)
}

// concernsParty reports whether a condition matters to the provider or payer who reads, although others must act. Nodes send
// her only her own agreements, commands and withdrawals.
func (n *nowView) concernsParty(c api.Condition) bool {
	return c.Market != "" || strings.Contains(c.Object, "/") || slices.Contains([]string{"paused", commandWaiting, "payout_not_sent"}, c.Condition)
}

// rank puts waiting commands and money that ends soon first, and the machines last.
func rank(c api.Condition) int {
	switch {
	case c.Condition == "payer_low" || c.Condition == commandWaiting:
		return 0
	case waiting.ForOperators(c.Actor):
		return 2
	}
	return 1
}
