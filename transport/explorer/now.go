package explorer

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// nowView is the first page: one list of what waits for somebody, and below it the reader's figures.
type nowView struct {
	Frame        frame
	Jobs         jobList
	manyDisputes bool // claims stand for their disputes
	moreDisputes bool // some have no row
	morePayments bool // some were not read
	nodes        committee
	status       *api.Status // nil for a member
	down         []string    // nodes

	Figures []keyFigure // for those who are neither provider nor payer
	Own     *ownView    // for those who are
	Fund    *fund
}

// keyFigure is a sum that leads to its page.
type keyFigure struct {
	Name, Link, Value string
	Note              string
	Warns             bool // the note does
}

func nowPage(v *visit) any {
	out := nowView{Frame: v.frame("Now", "Now")}
	if out.Frame.provisional {
		return nil // the reads depend on the reader's role, and nodes count refused ones against her
	}
	conditions := read(v, api.GetConditions, nil).Conditions
	markets := allowed(v, api.GetMarkets, stale()).Markets
	if out.personal() {
		out.Own = v.own(out.Frame, conditions)
		out.readReturns(v)
	} else {
		out.nodes, out.status = v.committee()
		out.readPosted(v)
		out.readTransfers(v)
		out.readLines(v)
		out.readEnergy(v, markets)
	}
	out.readTreasury(v)
	out.readPayers(v)
	out.readDisputes(v, markets)
	out.readClaims(v)
	out.addConditions(v, conditions)
	out.findDown(conditions)
	for i, j := range out.Jobs { // only now does the page know all names
		if j.Posted != nil {
			out.Jobs[i].Title = out.Frame.withOwners(j.Title)
		}
	}
	return out
}

// personal reports whether the reader wants to know about one account, and not about the machines.
func (n *nowView) personal() bool {
	return n.Frame.Reader.Role == api.KindProvider || n.Frame.Reader.Role == api.KindPayer
}

func (n *nowView) onlyWatches() bool {
	return n.Frame.Reader.Principal == "" || n.Frame.Reader.Role == genesis.RoleAuditor
}

// readEnergy adds the figure of the first market for energy, or else of the first one.
func (n *nowView) readEnergy(v *visit, markets []api.Market) {
	if len(markets) == 0 || !n.Frame.ShowsGateways() {
		return
	}
	m := markets[max(0, slices.IndexFunc(markets, func(m api.Market) bool {
		_, isEnergy := unit.Power(unit.KWh, m.Unit)
		return isEnergy
	}))]
	if series := v.energy(n.Frame, oracle.KindMarket, m.Market).Series; len(series) > 0 {
		week := series[0].Week()
		n.Figures = append(n.Figures, keyFigure{
			Name: label(m.Market) + " in 7 days", Link: n.Frame.object(oracle.KindMarket, m.Market), Value: week.Units, Note: week.Worth,
		})
	}
}

// readTreasury adds the treasury's figure and its votes.
func (n *nowView) readTreasury(v *visit) {
	f := n.Frame
	if !f.Reader.Treasury || !f.showsTreasury() {
		return
	}
	balance := part(v, api.GetTreasuryBalance, stale())
	if balance == nil {
		return
	}
	payments := allowed(v, api.GetDisbursements, stale("status", livePayments, "limit", "50"))
	n.addVotes(payments.Disbursements)
	if n.morePayments = payments.Next != ""; n.morePayments {
		n.Jobs.add(job{Title: "More payments may wait for a vote", Link: f.Link("/payments"), Mine: !n.onlyWatches()})
	}
	free := keyFigure{Name: "Treasury, free to spend", Link: f.Link("/treasury"), Value: f.Amount(f.Spendable(balance.TreasuryMoney))}
	if f.Some(balance.SetAside) {
		free.Note, free.Warns = f.Amount(balance.SetAside)+" set aside for owed money", true
	} else if count := len(payments.Disbursements); count > 0 && payments.Next == "" {
		free.Note = f.Count(count, "payment") + " under way"
	}
	n.Figures = append(n.Figures, free)
}

// readPayers adds the money of all payers, and names the one whose money ends within a day.
func (n *nowView) readPayers(v *visit) {
	const day = 24 * 60 * 60 * 1000
	f := n.Frame
	if !f.Reader.Everything || !f.ShowsGateways() {
		return
	}
	list := allowed(v, api.GetPayers, stale("soonest", "true", "limit", "1"))
	if len(list.Payers) == 0 {
		return
	}
	held := keyFigure{Name: "Payers hold", Link: f.Link("/payers"), Value: f.Amount(list.Balance)}
	if first := list.Payers[0]; first.LastsMs != nil && *first.LastsMs <= day {
		held.Note, held.Warns = f.Person(first.Payer)+": "+f.Lasts(first.LastsMs)+" left", true
	}
	n.Figures = append(n.Figures, held)
}

// findDown finds the nodes that do not answer. A member hears of them only once the committee has stopped.
func (n *nowView) findDown(conditions []api.Condition) {
	if outage := n.Frame.Outage; outage != nil && outage.Condition == api.NodeCutOff {
		return // the fault may be that of the answering node
	} else if outage == nil && n.personal() {
		return
	}
	for _, c := range conditions {
		if c.Condition == "node_silent" {
			n.down = append(n.down, c.Object)
		}
	}
	for _, m := range n.nodes.Members { // the condition comes some seconds later
		if m.Standing == "active" && m.Peer != nil && m.Peer.Seen && !m.Peer.Reached {
			n.down = append(n.down, m.Node.Node)
		}
	}
	n.down = slices.Compact(slices.Sorted(slices.Values(n.down)))
}

// IsBad reports whether the page begins with trouble.
func (n nowView) IsBad() bool { return len(n.down)+len(n.Jobs.urgent()) > 0 }

// Verdict is the first sentence of the page.
func (n nowView) Verdict() string {
	switch {
	case len(n.down) == 1:
		return "Node " + n.down[0] + " is down."
	case len(n.down) > 1:
		return "Nodes " + phrase.List(n.down, "and") + " are down."
	case len(n.Jobs.urgent()) > 0:
		return needSomebody(len(n.Jobs.urgent())) + " now."
	case n.Own != nil && n.Frame.ShowsGateways():
		return n.Own.verdict()
	case n.Own != nil:
		return cmp.Or(n.fundSentence(), "This page is incomplete.")
	case len(n.Jobs.mine()) > 0:
		return n.waits()
	case len(n.Frame.Gaps()) > 0:
		return "This page is incomplete."
	case len(n.Jobs) > 0:
		return "Nothing is urgent."
	}
	return "All is well."
}

// Lead is the sentence below it.
func (n nowView) Lead() string {
	const safe = "What is recorded already is not lost."
	switch urgent := len(n.Jobs.urgent()); {
	case urgent > 0 && len(n.down) > 0:
		return needSomebody(urgent) + " now. " + safe
	case urgent > 0:
		return safe
	case len(n.down) > 0:
		return n.nodesSentence() + n.waits()
	case n.Own != nil:
		return n.Own.lead() + n.waits()
	case len(n.Jobs.mine()) == 0 && len(n.Frame.Gaps()) > 0:
		return n.waits()
	}
	return n.nodesSentence() + n.fundSentence()
}

// nodesSentence counts the working nodes, if the reader may know them. It ends with a space.
func (n nowView) nodesSentence() string {
	c := n.nodes
	switch {
	case c.Tally == "":
		return ""
	case c.Working == c.Active && c.Active > 1:
		return "All " + n.Frame.Count(c.Active, "node") + " work. "
	}
	works := phrase.Verb(uint64(c.Working), "works", "work")
	needed := decimalText(c.Needed) + " " + phrase.Verb(uint64(c.Needed), "is", "are") + " needed. "
	return decimalText(c.Working) + " of " + n.Frame.Count(c.Active, "node") + " " + works + ", and " + needed
}

// fundSentence sums up the claims, if they are all that the cluster pays.
func (n nowView) fundSentence() string {
	if n.Frame.ShowsGateways() {
		return ""
	}
	return n.Fund.Sentence()
}

func (n nowView) waits() string { return n.Frame.waitFor(n.Jobs.mine(), "you") }

// WaitsForOthers is the heading of the folded jobs.
func (n nowView) WaitsForOthers() string { return n.Frame.waitFor(n.Jobs.Others(), "others") }

// Unfolds reports whether the reader needs the jobs of others: she only watches, or has just handed one on, or one
// has a warning.
func (n nowView) Unfolds() bool {
	warns := slices.ContainsFunc(n.Jobs.Others(), func(j job) bool { return len(j.Warnings) > 0 })
	return n.onlyWatches() || warns || len(n.down) > 0 || n.Frame.Notice != ""
}
