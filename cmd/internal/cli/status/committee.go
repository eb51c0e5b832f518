package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/health"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// committeeStatus combines the answers of all nodes.
type committeeStatus struct {
	Cluster         string          `json:"cluster,omitempty"`
	Committee       int             `json:"committee"` // active nodes
	Answering       int             `json:"answering"`
	Alive           int             `json:"alive"`               // nodes that answer here or answered another node recently
	Working         int             `json:"working"`             // alive nodes that are ready, sign, and reach each other in both directions
	Voters          int             `json:"voters"`              // working nodes, and those that vote and cosign with an incomplete journal
	CompleteCopies  int             `json:"complete_copies"`     // nodes that report a journal without a gap or damage
	Unreached       []string        `json:"unreached,omitempty"` // alive nodes that take no part, because no other node reaches them
	CosignersNeeded int             `json:"cosigners_needed"`    // as many must run for commands to be accepted
	Majority        int             `json:"majority"`            // the same, for programs that read the output
	Commits         bool            `json:"commits"`
	Finalises       bool            `json:"finalises"`
	Conditions      []api.Condition `json:"conditions"` // as the nodes see them
	Worries         []string        `json:"worries"`    // what the answers of all nodes show besides
	Joining         []joiningNode   `json:"joining,omitempty"`

	newest *api.Status // the answer of the node with the highest log entry
	nodes  []*nodeStatus
	health health.Count
	silent []string // active nodes that are not alive
}

// committeeOf combines the answers.
func committeeOf(nodes []*nodeStatus) committeeStatus {
	out := committeeStatus{Conditions: []api.Condition{}, Worries: []string{}, nodes: nodes}
	out.Answering = len(answering(nodes))
	if out.Answering == 0 {
		out.Conditions = append([]api.Condition{noAnswer(nodes)}, gapsOf(nodes)...)
		for _, n := range nodes {
			out.Worries = append(out.Worries, fmt.Sprintf("%s does not answer: %s", n.label(), n.Error))
		}
		return out
	}
	newest := newestOf(nodes)
	out.newest = newest.Status
	out.Joining = explainJoining(nodes)
	out.Cluster, out.Committee, out.CosignersNeeded = out.newest.Cluster, out.newest.Nodes, out.newest.CosignersNeeded
	out.Majority = out.CosignersNeeded
	out.count(newest.members)
	out.Finalises = out.Commits && !onAll(nodes, (*nodeStatus).ledgerAlarm) && !onAll(knowing(nodes, readConditions), (*nodeStatus).seesNotFinal)
	raised, early := out.counted(upToDate(nodes))
	out.Conditions = append(raised, slices.Concat(conditionsOf(nodes), gapsOf(nodes))...)
	out.Worries = append(early, out.worries(nodes)...)
	return out
}

// countOnce leaves one answer of each node. Several URLs can lead to the same node: by mistake, or because somebody
// redirects the traffic to others.
func countOnce(nodes []*nodeStatus) {
	first := map[string]string{}
	for _, n := range nodes {
		if n.Status == nil || n.Node == "" {
			continue
		}
		if url, repeated := first[n.Node]; repeated {
			n.Error = fmt.Sprintf("it leads to %s, which has answered at %s", n.Node, url)
			*n = nodeStatus{URL: n.URL, node: n.node, responded: true, Error: n.Error}
			continue
		}
		first[n.Node] = n.URL
	}
}

// noAnswer returns the condition that no node answers this program.
func noAnswer(nodes []*nodeStatus) api.Condition {
	sentence := "No node answers this machine."
	if r := refusalOf(nodes); r != nil {
		sentence = "No node shows its state to this key: " + r.Cause
	} else if fault := faultOnTheWay(nodes); fault != nil {
		_, next := words.Cause(fault)
		row := conditions.NoAnswer
		row.Actor = "the user of this machine"
		row.Command = "tallyvault status"
		row.Runbook = "node-down.md#a-proxy-is-in-the-way"
		return row.About(conditions.Committee, 0, fmt.Sprintf("No node answers this machine: %s. %s", words.Line(words.Reason(fault)), next))
	}
	return conditions.NoAnswer.About(conditions.Committee, 0, sentence)
}

// faultOnTheWay returns the error of the first node if a proxy or the like has kept the queries from all nodes, or else nil.
func faultOnTheWay(nodes []*nodeStatus) error {
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n *nodeStatus) bool { return !words.IsOnTheWay(n.failure) }) {
		return nil
	}
	return nodes[0].failure
}

// refusalOf returns the first refusal of the key, or nil.
func refusalOf(nodes []*nodeStatus) *client.Refused {
	for _, n := range nodes {
		if n.refused != nil {
			return n.refused
		}
	}
	return nil
}

// newestOf returns the node with the highest log entry, or an empty answer if none answers.
func newestOf(nodes []*nodeStatus) *nodeStatus {
	best := &nodeStatus{}
	for _, n := range nodes {
		if n.Status != nil && (best.Status == nil || n.Status.Index > best.Status.Index) {
			best = n
		}
	}
	return best
}

// ledgerAlarm reports whether a node has the replicated alarm during which no node cosigns.
func (n *nodeStatus) ledgerAlarm() bool {
	return slices.Contains(n.Status.Alarms, fsm.AlarmConservation)
}

// worries returns one sentence for each problem, the most serious first.
func (s committeeStatus) worries(nodes []*nodeStatus) []string {
	list := []string{}
	add := func(bad bool, format string, args ...any) {
		if bad {
			list = append(list, fmt.Sprintf(format, args...))
		}
	}
	for _, n := range nodes {
		if n.Status == nil {
			explained := n.joining || departure(nodes, n) != "" || s.has(n.label(), "node_silent")
			explained = explained || len(n.Unknown) > 0
			add(!explained, "%s does not answer: %s", n.label(), n.Error)
			continue
		}
		add(!n.Status.Ready, "%s is not ready: %s", n.Status.Node, strings.Join(n.Status.Reasons, "; "))
		behind := s.newest.Index - n.Status.Index
		add(n.Status.Ready && uint64(behind) > lagTolerance, "%s is %s log entries behind", n.Status.Node, phrase.Number(uint64(behind)))
		add(n.clockOff() > clockTolerance && !s.has(n.Status.Node, "clock_off"), "The clock of %s differs from this machine's by %s: one of them is wrong", n.Status.Node, phrase.Duration(n.clockOff().Milliseconds()))
	}
	return append(list, unreadyPeers(nodes)...)
}

// has reports whether a node has a condition, which says more than a worry.
func (s committeeStatus) has(node, condition string) bool {
	return slices.ContainsFunc(s.Conditions, func(c api.Condition) bool { return c.Condition == condition && c.Object == node })
}

// seesNotFinal reports whether a node has raised the condition that outcomes do not become final.
func (n *nodeStatus) seesNotFinal() bool {
	return slices.ContainsFunc(n.Conditions, func(c api.Condition) bool { return c.Condition == notFinal })
}

// onAll reports whether something is true of all answering nodes.
func onAll(nodes []*nodeStatus, is func(*nodeStatus) bool) bool {
	return !slices.ContainsFunc(nodes, func(n *nodeStatus) bool { return n.Status != nil && !is(n) })
}

// The screen derives these conditions from the answers of all nodes, which show more than the view of
// one.
const (
	notFinal    = "not_final"
	noSpareNode = "one_more_failure_stops_us"
)

// counted returns the conditions of the committee as a whole. Those that no node has raised yet, as during
// an election, are only worries.
func (s committeeStatus) counted(nodes []*nodeStatus) (raised []api.Condition, worries []string) {
	raised, worries = []api.Condition{}, []string{}
	add := func(name, format string, args ...any) {
		since, sentence := firstRaised(nodes, name), fmt.Sprintf(format, args...)
		if since == 0 {
			worries = append(worries, sentence)
			return
		}
		raised = append(raised, rowOf(api.Condition{Condition: name}).About(conditions.Committee, since, sentence))
	}
	if !s.Commits {
		add(shell.NoMajority, "Nothing is committed: %d of the %d nodes are running%s; %d nodes and a leader are needed.%s",
			s.Alive, s.Committee, s.butUnreached(), s.CosignersNeeded, s.whoseView())
	}
	if s.stopsFinality() {
		add(notFinal, "Accepted commands do not become final: %d nodes must cosign, and %d are running%s.", s.CosignersNeeded, s.Alive, s.butUnreached())
	}
	if s.Finalises && s.health.LostReserve() {
		add(noSpareNode, "If one more node fails, no command is accepted. %s", conditions.Losable(s.Committee, s.CosignersNeeded))
	}
	return raised, worries
}

// whoseView returns a further sentence about a stop, if the nodes that have not answered are enough to go on unseen.
func (s committeeStatus) whoseView() string {
	if s.Committee-s.Answering < s.CosignersNeeded {
		return ""
	}
	names := words.Each(answering(s.nodes), (*nodeStatus).label)
	return fmt.Sprintf(" That is only the view of %s, which may be cut off while the others go on.", phrase.List(names, "and"))
}

// lacksConditions reports whether no node has shown its conditions. Nobody knows then whether outcomes become final.
func (s committeeStatus) lacksConditions() bool { return len(knowing(s.nodes, readConditions)) == 0 }

// stopsFinality reports whether outcomes are known not to become final, and a stop of all commands does not explain it.
func (s committeeStatus) stopsFinality() bool {
	if s.Finalises || s.lacksConditions() {
		return false
	}
	return s.Commits || onAll(knowing(s.nodes, readConditions), (*nodeStatus).seesNotFinal)
}

// firstRaised returns when the first node raised a condition, or 0 if none has.
func firstRaised(nodes []*nodeStatus, name string) (since int64) {
	for _, n := range nodes {
		for _, c := range n.Conditions {
			if c.Condition == name && c.Since > 0 && (since == 0 || c.Since < since) {
				since = c.Since
			}
		}
	}
	return since
}

// conditionsOf merges the conditions that the nodes see. Those from an outdated state may have ended long ago.
func conditionsOf(nodes []*nodeStatus) []api.Condition {
	all := []api.Condition{}
	for _, n := range nodes {
		outdated := isOutdated(nodes, n)
		for _, c := range n.Conditions {
			if outdated && rowOf(c).OfState() {
				continue
			}
			known := slices.ContainsFunc(all, func(k api.Condition) bool { return k.Condition == c.Condition && k.Object == c.Object })
			if !known && !slices.Contains([]string{shell.NoMajority, notFinal, noSpareNode}, c.Condition) {
				all = append(all, c)
			}
		}
	}
	return all
}
