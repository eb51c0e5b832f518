package status

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// joiningNode is a node that the admins have admitted, and whose key no policy chain proves yet. So this program
// cannot trust its answers. The members can, and report its progress.
type joiningNode struct {
	Node       string `json:"node"`
	URL        string `json:"url"`
	Stage      string `json:"stage"`
	Progress   string `json:"progress"`
	ReportedBy string `json:"reported_by"`
}

const awaitsProof = "it is a member now; its own answers count once the policy chain proves that, with one of the next checkpoints"

// joiningNodes returns the nodes that join, as the newest answer lists them.
func joiningNodes(nodes []*nodeStatus) (joining []joiningNode) {
	for _, m := range newestOf(nodes).members {
		if m.Standing == fsm.Retired || answers(nodes, m.Node) {
			continue
		}
		reporter, report := reportOn(nodes, m.Node)
		j := joiningNode{Node: words.Line(m.Node), URL: words.Line(m.APIAddress), ReportedBy: reporter.Node}
		switch {
		case m.Standing == fsm.Joining:
			j.Stage, j.Progress = conditions.Joining(report, reporter.Index)
		case report.Reached && isUnproven(nodes, m):
			j.Stage, j.Progress = conditions.StageProof, awaitsProof
		default:
			continue
		}
		joining = append(joining, j)
	}
	return joining
}

// answers reports whether a node has answered this program.
func answers(nodes []*nodeStatus, name string) bool {
	return slices.ContainsFunc(answering(nodes), func(n *nodeStatus) bool { return n.Status.Node == name })
}

// isUnproven reports whether the server at a member's address has its name, and only lacks the proof of its key.
func isUnproven(nodes []*nodeStatus, m api.Node) bool {
	return slices.ContainsFunc(nodes, func(n *nodeStatus) bool { return n.URL == m.APIAddress && n.unproven == m.Node })
}

// reportOn returns the freshest report about a node, and the status that has it. At least one node must have answered.
func reportOn(nodes []*nodeStatus, name string) (reporter *api.Status, report api.Peer) {
	reporter = newestOf(nodes).Status
	for _, n := range answering(nodes) {
		for _, p := range n.Status.Peers {
			if p.Node == name && p.Seen && (!report.Seen || p.AgoMs < report.AgoMs) {
				reporter, report = n.Status, p
			}
		}
	}
	return reporter, report
}

// explainJoining replaces the errors of joining nodes by their progress, and returns these nodes.
func explainJoining(nodes []*nodeStatus) []joiningNode {
	joining := joiningNodes(nodes)
	for _, n := range nodes {
		i := slices.IndexFunc(joining, func(j joiningNode) bool { return j.URL == n.URL })
		n.joining = n.Status == nil && i >= 0
		if n.joining {
			n.Error = fmt.Sprintf("%s joins at this address: %s", joining[i].Node, joining[i].Progress)
		}
	}
	return joining
}

// unprovenError explains the answer of a node whose key is not proven, for the case that no member reports on it.
func unprovenError(node string) string {
	return fmt.Sprintf("the server calls itself %s, which the committee has not proven to be a member; "+
		"if it is joining, the status of a member shows its progress", words.Line(node))
}

// unreadyPeers returns a sentence for each active member that has not answered this program, and that is not ready
// according to another one.
func unreadyPeers(nodes []*nodeStatus) (worries []string) {
	for _, m := range newestOf(nodes).members {
		reporter, report := reportOn(nodes, m.Node)
		if m.Standing != fsm.Active || answers(nodes, m.Node) || isUnproven(nodes, m) {
			continue
		}
		if !report.Reached || !report.NotReady {
			continue
		}
		text := fmt.Sprintf("%s is not ready, as %s reports", words.Line(m.Node), reporter.Node)
		if lag := conditions.CatchingUp(report); lag != "" {
			text += ": " + lag
		}
		worries = append(worries, text)
	}
	return worries
}
