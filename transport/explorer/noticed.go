package explorer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// counted are conditions about votes, transfers, bank lines and disputes, which have rows of their own.
var counted = []string{"vote_lapsing", "payout_unrecorded", "payout_not_sent", "line_undecided", "dispute_overdue", api.ProviderDisputed}

// addConditions adds what the nodes have noticed. A provider or payer reads only about its own affairs, and about what is urgent.
func (n *nowView) addConditions(v *visit, list []api.Condition) {
	list = slices.DeleteFunc(slices.Clone(list), func(c api.Condition) bool { return c.Severity != api.Critical && !n.shows(c) })
	slices.SortStableFunc(list, func(a, b api.Condition) int { return cmp.Compare(rank(a), rank(b)) })
	var mine, others []api.Condition // without a page: those of one kind share a row
	for _, c := range list {
		switch kind := kindOf(c); {
		case kind != "":
			n.addAbout(v, kind, c)
		case n.actsOn(c):
			mine = append(mine, c)
		default:
			others = append(others, c)
		}
	}
	for _, c := range n.Frame.Concerns(mine) {
		j := n.Frame.conditionJob(c, true)
		switch c.Condition.Condition {
		case "rules_inactive":
			n.addUnlessPosted(j, "protocol", "")
		case "paused":
			n.addUnlessPosted(j, "pause", "")
		default:
			n.Jobs.add(j)
		}
	}
	for _, c := range n.Frame.Concerns(others) {
		n.Jobs.add(n.Frame.conditionJob(c, false))
	}
}

// kindOf returns the kind of a condition's object, if that can have a row of its own.
func kindOf(c api.Condition) string {
	switch c.Condition {
	case api.MeterNotCounting, api.UnitsExcluded, api.ExclusionsRepeated, api.MeterStalled, api.MeterSilent, api.StartTooLow, "meter_has_gaps":
		if c.Object != c.Who && c.Object != conditions.Committee { // those only count further objects
			return api.KindMeter
		}
	case "invoice_twice", "payee_unpaid", "disbursement_overdue", "budget_exhausted", "vote_lapsing":
		if c.Object != conditions.Committee {
			return api.KindDisbursement
		}
	case "payer_low", "payer_without_money":
		if c.Object == c.Who {
			return api.KindPayer
		}
	case api.ProviderDisputed:
		if strings.Contains(c.Object, "/") {
			return api.KindDispute
		}
	}
	return ""
}

// addAbout adds the condition of an object, which may have a row already.
func (n *nowView) addAbout(v *visit, kind string, c api.Condition) {
	f := n.Frame
	one := f.Concerns([]api.Condition{c})[0]
	if kind != api.KindDisbursement || f.Reader.Treasury {
		one.Link = f.object(kind, c.Object)
	}
	j := f.conditionJob(one, n.actsOn(c))
	j.Object = kind + "/" + c.Object
	if c.Condition == api.MeterSilent {
		j.Since = 0 // its sentence has that
	}
	row := n.Jobs.find(j.Object)
	switch {
	case kind == api.KindDispute && row != nil && !j.Mine: // the row says enough to the opener
	case kind == api.KindDispute && row != nil:
		row.Line = f.Named(c.Sentence) // it also has the fine and the deadline
	case kind == api.KindDisbursement && row != nil && (row.Mine || !j.Mine || row.Posted != nil):
		row.Warnings = append(row.Warnings, f.Named(c.Sentence))
	case reportsFall(c):
		v.describeRestart(f, &j, c.Object)
		n.addUnlessPosted(j, kind, c.Object)
	default:
		n.Jobs.add(j)
	}
}

// conditionJob converts a condition. It has a command only if no form and no page does its work.
func (f frame) conditionJob(c concern, mine bool) job {
	j := job{Link: c.Link, Since: c.Since, Mine: mine, Urgent: c.Severity == api.Critical, Actor: cmp.Or(c.WhoName, c.Who, c.Actor)}
	if words, _, hasCommand := strings.Cut(c.Sentence, ": "+advice.Program+" treasury unpause "); hasCommand && f.HasButtons() {
		c.Sentence = words + "." // the treasury's page has the button
	}
	j.Title, j.Line = firstClause(f.Named(c.Sentence))
	for _, other := range c.Others {
		j.Alike = append(j.Alike, f.Named(other.Sentence))
	}
	step := f.Suggestion(c.Command)
	needsCommand := j.Link == "" && !step.HasForm
	if step.Button != "" || needsCommand {
		j.Step = step
	}
	if j.Urgent || needsCommand {
		j.Runbook = f.Runbook(c.Runbook)
	}
	return j
}

// reportsFall reports whether a condition is about a counter that has stayed below its base for too long to be a glitch.
func reportsFall(c api.Condition) bool {
	return c.Condition == api.MeterNotCounting && c.Actor == waiting.Admins
}

// describeRestart gives short words to the job of a meter whose counter fell.
func (v *visit) describeRestart(f frame, j *job, meter string) {
	idle := allowed(v, api.GetMeters, stale("idle", "true", "details", "true", "limit", decimalText(metersShown))).Meters
	at := slices.IndexFunc(idle, func(m api.Meter) bool { return m.Meter == meter })
	if at < 0 || !hasRestarted(idle[at]) {
		return
	}
	m := idle[at]
	j.Title = "Meter " + meter + " of " + f.Person(m.Provider) + " started again"
	j.Line, j.Since = "Was it replaced? It earns nothing meanwhile.", 0
	j.Amount = "up to " + f.Units(*m.Closed.Register, m.Decimals, m.Unit)
}

// shows reports whether a condition belongs on the reader's page, and is not in the rows of its objects.
func (n *nowView) shows(c api.Condition) bool {
	switch {
	case n.personal(): // nodes send her only her own meters, agreements, commands and withdrawals
		isHers := c.Market != "" || strings.Contains(c.Object, "/") || n.actsOn(c)
		return isHers || slices.Contains([]string{"paused", commandWaiting, "payout_not_sent"}, c.Condition)
	case c.Condition == "dispute_overdue" && (n.manyDisputes || n.moreDisputes):
		return true
	case c.Condition == "vote_lapsing" && n.morePayments:
		return true
	}
	return !n.Frame.Reader.Everything || !slices.Contains(counted, c.Condition)
}

// actsOn reports whether the reader can act on a condition.
func (n *nowView) actsOn(c api.Condition) bool {
	switch {
	case c.Who != "" && c.Who == n.Frame.Reader.Principal:
		return true
	case c.Condition == api.MeterStalled:
		return n.Frame.Reader.Role == genesis.RoleOracle
	case c.Condition == api.ExclusionsRepeated || c.Condition == api.StartTooLow:
		return n.Frame.isAdmin()
	}
	return c.Who == "" && n.Frame.isAdmin() && waiting.ForAdmins(c.Actor)
}

// rank puts what is urgent first, then what can soon cost money, and the machines last.
func rank(c api.Condition) int {
	switch {
	case c.Severity == api.Critical:
		return 0
	case slices.Contains([]string{"payer_low", commandWaiting, api.StartTooLow, api.UnitsExcluded}, c.Condition):
		return 1
	case waiting.ForOperators(c.Actor):
		return 3
	}
	return 2
}
