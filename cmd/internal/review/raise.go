package review

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// unreadReleases is the note for the signer of an activation who has no answer of a node.
const unreadReleases = "NOT KNOWN which nodes an activation would stop, and how long it would wait for enough upgraded ones. " +
	"Check that with tallyvault rules show."

// activations names the nodes that each raise stops, and says what it waits for.
func (r *reviewer) activations(ctx context.Context) error {
	status, committee, err := r.readCommittee(ctx)
	if err != nil {
		return err
	}
	r.describeActivations(bodies[fsm.RaiseRules](r), status, committee.Nodes)
	return nil
}

func (r *reviewer) describeActivations(raises []*fsm.RaiseRules, s api.Status, members []api.Node) {
	waits := false
	for _, b := range raises {
		if b.Rules <= s.Rules.Active {
			continue // a withdrawal, or too late
		}
		raise := fsm.Raise{Number: b.Rules, Release: b.Release, FromHeight: b.FromHeight}
		nodes := sortNodes(raise, s, members)
		r.nameStopping(raise, nodes)
		if r.describeWait(raise, s, nodes) {
			waits = true
		}
	}
	if waits {
		r.remark("A decision that waits never expires. Until the activation, the admins can withdraw it: tallyvault rules keep --post")
	}
}

// nodesByRules are the names of a committee's nodes, by their relation to the rules of a raise.
type nodesByRules struct {
	knowing       []string // running and active; they activate the rules
	behind        []string // running
	silentBehind  []string // at their last report
	silentKnowing []string // at their last report
	unknown       []string // without a report

	stated []uint32 // the newest rules of each running active node, as it would state them in a tick
}

func sortNodes(raise fsm.Raise, s api.Status, members []api.Node) (n nodesByRules) {
	reports := map[string]api.Peer{s.Node: {Reached: true, KnownRules: s.Rules.Known}}
	for _, p := range s.Peers {
		reports[p.Node] = p
	}
	for _, m := range members {
		report := reports[m.Node]
		active := m.Standing == fsm.Active
		if active && report.Reached {
			n.stated = append(n.stated, report.KnownRules)
		}
		knows := raise.KnownWith(report.KnownRules)
		switch {
		case m.Standing == fsm.Retired:
		case report.KnownRules == 0:
			n.unknown = append(n.unknown, m.Node)
		case !knows && report.Reached:
			n.behind = append(n.behind, m.Node)
		case !knows:
			n.silentBehind = append(n.silentBehind, m.Node)
		case !report.Reached:
			n.silentKnowing = append(n.silentKnowing, m.Node)
		case active:
			n.knowing = append(n.knowing, m.Node)
		}
	}
	return n
}

// nameStopping names the nodes that stop at an activation, and those for which that is not known.
func (r *reviewer) nameStopping(raise fsm.Raise, n nodesByRules) {
	if len(n.behind) > 0 {
		r.add(Caution, "These nodes do not support protocol version %d and will stop: %s. They stop at the activation, and continue with release %s or a newer one.",
			raise.Number, nodeList(n.behind), phrase.Escape(raise.Release))
	}
	if len(n.silentBehind) > 0 {
		r.add(Caution, "These nodes are unreachable, and did not support protocol version %d at their last report: %s. They will stop unless they are upgraded.",
			raise.Number, nodeList(n.silentBehind))
	}
	if len(n.unknown) > 0 {
		r.add(Caution, "It is NOT KNOWN whether protocol version %d stops these nodes, since they have not reported their release: %s.",
			raise.Number, nodeList(n.unknown))
	}
	if len(n.silentKnowing) > 0 {
		r.remark(r.wording(
			"These nodes supported protocol version %d at their last report, but do not count while they are unreachable: %s.",
			"These nodes knew rules %d at their last report, but do not count while they are silent: %s."),
			raise.Number, nodeList(n.silentKnowing))
	}
	if len(slices.Concat(n.behind, n.silentBehind, n.unknown)) == 0 {
		r.remark(r.wording(
			"All nodes support protocol version %d, so none will stop.",
			"All nodes know rules %d, so none will stop."), raise.Number)
	}
}

// describeWait says when the rules become active, and reports whether the decision waits.
func (r *reviewer) describeWait(raise fsm.Raise, s api.Status, n nodesByRules) (waits bool) {
	know, enough := raise.Support(n.stated, s.CosignersNeeded)
	due := raise.DueAt(uint64(s.Height))
	if earlier := s.Rules.Next; earlier != nil && earlier.Rules == raise.Number {
		r.remark(r.wording(
			"Protocol version %d is already approved, from height %s on. This replaces that decision.",
			"Rules %d are decided already, from height %s on. This replaces that decision."), raise.Number, phrase.Number(uint64(earlier.FromHeight)))
	}
	if !due {
		r.remark(r.wording(
			"The activation of protocol version %d waits until height %s, which is %s from now.",
			"The decision for rules %d waits until height %s, which is %s from now."),
			raise.Number, phrase.Number(raise.FromHeight), timeUntil(raise.FromHeight, s))
	}
	switch {
	case !enough:
		r.add(Warning, "the activation of protocol version %d WAITS: %d running nodes must support it, and now %s. "+
			"Once enough do, the version becomes active without another signature.", raise.Number, s.CosignersNeeded, whoKnows(n.knowing))
	case due && raise.FromHeight > 0:
		r.remark(r.wording(
			"Height %s has passed, so no time is left for upgrades: protocol version %d becomes active immediately.",
			"Height %s has passed, so no time is left for upgrades: rules %d become active at once."), phrase.Number(raise.FromHeight), raise.Number)
	case due:
		r.remark(r.wording(
			"Enough nodes support protocol version %d, so it becomes active immediately.",
			"Enough nodes know rules %d, so they become active at once."), raise.Number)
	}
	if enough && know == s.CosignersNeeded && know < len(n.stated) {
		r.add(Caution, "With protocol version %d, only %s keep running, and the committee needs all of them.", raise.Number, nodeList(n.knowing))
	}
	return !due || !enough
}

func whoKnows(knowing []string) string {
	if len(knowing) == 0 {
		return "none does"
	}
	return fmt.Sprintf("only %s %s", nodeList(knowing), phrase.Verb(uint64(len(knowing)), "does", "do"))
}

// timeUntil returns the time until a later height.
func timeUntil(height uint64, s api.Status) string {
	const century = 100 * 365 * 24 * time.Hour
	blocks := height - uint64(s.Height)
	if s.BlockMs > 0 && blocks > uint64(century.Milliseconds()/s.BlockMs) {
		return "more than a century"
	}
	return phrase.About(int64(blocks) * s.BlockMs)
}

func nodeList(names []string) string { return phrase.List(words.Each(names, phrase.Escape), "and") }

func (r *reviewer) skippedRules(ctx context.Context, c *fsm.Command) string {
	b := c.Body().(*fsm.RaiseRules)
	if s, err := r.Node.Status(ctx); err != nil || b.Rules <= s.Rules.Active+1 {
		return ""
	}
	return fmt.Sprintf("protocol version %d must be active before version %d", b.Rules-1, b.Rules)
}
