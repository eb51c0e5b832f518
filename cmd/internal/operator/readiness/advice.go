package readiness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// shownProviders bounds a list of names in an advice.
const shownProviders = 10

// unknownAdvice says which advice may be missing, because no node has answered its read.
func unknownAdvice(s *Snapshot) (list []string) {
	const next = " Next: tallyvault status"
	if s.answering() == 0 {
		return nil // every row says so
	}
	if known, missing := split(s, func(n *Node) Answer[api.AdminRules] { return n.Admins }); len(known) == 0 {
		list = append(list, "It is not known whether the admins have a delay. "+missing+next)
	}
	if known, missing := split(s, func(n *Node) Answer[[]api.Account] { return n.Accounts }); len(known) == 0 {
		list = append(list, "It is not known whether all providers have a registered account. "+missing+next)
	}
	return list
}

// advice names protections that the admins have not chosen. It changes no row. One node can hide a gap, so the
// answer of any node counts.
func advice(s *Snapshot) (list []string) {
	var noDelay bool
	var oldRules uint32 // the lowest active number of a node that knows a higher one
	var without []string
	list = unknownAdvice(s)
	for _, n := range s.Nodes {
		if n.Silent != "" {
			continue
		}
		if r := n.Status.Rules; r.Active < max(r.Known, 2) && (oldRules == 0 || r.Active < oldRules) {
			oldRules = max(r.Active, 1)
		}
		noDelay = noDelay || n.Status.Rules.Active < 2 || n.Admins.Err == nil && n.Admins.Value.DelayEpochs == 0
		for _, a := range n.Accounts.Value {
			if name, is := strings.CutPrefix(a.Account, "provider/"); is && !strings.Contains(name, "/") && a.PayoutAddress == "" {
				without = append(without, name)
			}
		}
	}
	if oldRules > 0 {
		old := fmt.Sprintf("The committee runs protocol version %d, which is not the latest.", oldRules)
		if adds := words.AddedBy(oldRules + 1); adds != "" {
			old += fmt.Sprintf(" Version %d adds %s.", oldRules+1, adds)
		}
		list = append(list, old+" Next: tallyvault rules show (runbooks/upgrade.md)")
	}
	if noDelay {
		list = append(list, "The admins have no delay, so a change of the treasury's rules or of an account takes effect before anybody can veto it. "+
			"Next: tallyvault admin rules --delay 2d --post (runbooks/approve.md#set-a-delay)")
	}
	if slices.Sort(without); len(without) > 0 {
		without = slices.Compact(without)
		n := uint64(len(without))
		if n > shownProviders {
			without = append(without[:shownProviders], "others")
		}
		list = append(list, fmt.Sprintf("%s %s no registered account, so a stolen key can withdraw to any address: %s. Next: tallyvault account set NAME ADDRESS --post (runbooks/markets.md#bank-accounts)",
			phrase.Count(n, "provider"), phrase.Verb(n, "has", "have"), phrase.List(without, "and")))
	}
	return list
}
