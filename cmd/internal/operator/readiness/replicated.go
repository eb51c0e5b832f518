package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The thresholds of replicated state.
const (
	maxOverdue      = 50
	timelockDays    = 7
	longestTimelock = timelockDays * 24 * time.Hour
	disputeEpochs   = 3
)

// noCritical judges the conditions. Warnings need somebody too, but the cluster does its work.
func noCritical(s *Snapshot) Verdict {
	var critical, warnings, notes []string
	for _, c := range s.Conditions {
		if c.Severity == api.Critical {
			critical = append(critical, c.Condition+": "+c.Sentence+s.onlyReporter(c))
		} else {
			warnings = append(warnings, c.Condition+" ("+c.Object+")")
		}
	}
	if len(warnings) > 0 {
		notes = append(notes, phrase.Count(uint64(len(warnings)), "warning")+": "+firstNames(warnings)+".")
	}
	wrong := 0
	for _, n := range s.Nodes {
		if len(n.Others) > 0 {
			wrong++
			notes = append(notes, fmt.Sprintf("%s lists other members than the committee has proved: %s. Its list does not count.", plain(n.Name), firstNames(n.Others)))
		}
	}
	figure, note := phrase.Count(uint64(len(critical)), "critical condition"), strings.Join(notes, " ")
	switch {
	case len(critical) > 0:
		return red(figure, firstNames(critical)).withReason(note)
	case !s.Commits || s.answering() < s.needed():
		return red("nothing is accepted", fmt.Sprintf("%d of %d nodes answer; commands need %d and a leader.", s.answering(), s.committee(), s.needed())).withReason(note)
	case !s.Finalises:
		return red("nothing becomes final", "Too few nodes cosign.").withReason(note)
	case wrong > 0:
		return red(phrase.Count(uint64(wrong), "wrong list")+" of members", note)
	}
	if _, missing := split(s, func(*Node) Answer[struct{}] { return Answer[struct{}]{} }); missing != "" {
		return grey(missing).withReason(note) // each node has conditions of its own
	}
	return green(figure, note)
}

// onlyReporter names the node that reports a condition of something else, if the others do not: it may lie.
func (s *Snapshot) onlyReporter(c api.Condition) string {
	var by []string
	for _, n := range s.Nodes {
		if slices.ContainsFunc(n.Conditions, func(k api.Condition) bool { return k.Condition == c.Condition && k.Object == c.Object }) {
			by = append(by, n.Name)
		}
	}
	if len(by) != 1 || s.answering() < 2 || by[0] == c.Object {
		return ""
	}
	return " (Only " + by[0] + " reports this.)"
}

func fewOverdue(s *Snapshot) Verdict {
	return agreed(s, func(n *Node) Answer[api.TreasurySummary] { return n.Treasury }, func(_ *Node, t api.TreasurySummary) Verdict {
		late := uint64(t.Executor.Overdue)
		figure := phrase.Count(late, "overdue payment")
		if late < maxOverdue {
			return green(figure, "")
		}
		return red(figure, fmt.Sprintf("The oldest was approved %s ago.", phrase.Duration(int64(min(t.Executor.OldestAge, 1<<62)))))
	})
}

func shortTimelocks(s *Snapshot) Verdict {
	return agreed(s, func(n *Node) Answer[[]api.Disbursement] { return n.Timelocked }, func(n *Node, list []api.Disbursement) Verdict {
		var long []string
		for _, d := range list {
			if d.Timelocked != nil && n.Status.Now-d.Timelocked.At > longestTimelock.Milliseconds() {
				long = append(long, d.ID)
			}
		}
		figure := fmt.Sprintf("%s for more than %d days", phrase.Count(uint64(len(long)), "payment"), timelockDays)
		if len(long) == 0 {
			return green(figure, "")
		}
		return red(figure, "They are "+firstNames(long)+".")
	})
}

func marketsOf(n *Node) Answer[[]Market] { return n.Markets }

// disputesDecided applies a limit of its own. The markets permit more time, and only then "tallyvault status" reports
// a dispute. Contests of monthly claims have all of that time.
func disputesDecided(s *Snapshot) Verdict {
	epoch := int64(s.Genesis.EpochBlocks) * int64(s.Genesis.BlockMs)
	return agreed(s, marketsOf, func(n *Node, markets []Market) Verdict {
		open, late, permitted := 0, []string(nil), uint32(0)
		for _, m := range markets {
			for _, d := range m.Disputes {
				open++
				switch age := (n.Status.Now - d.OpenedAt - 1) / epoch; {
				case m.Monthly && age >= int64(m.Epochs):
					late = append(late, fmt.Sprintf("%s/%d (a contest, after the %s of its market)", m.Name, d.Number, phrase.Duration(int64(m.Epochs)*epoch)))
				case !m.Monthly && age >= disputeEpochs:
					late = append(late, fmt.Sprintf("%s/%d", m.Name, d.Number))
					permitted = max(permitted, m.Epochs)
				}
			}
		}
		figure := fmt.Sprintf("%d of %s late", len(late), phrase.Count(uint64(open), "open dispute"))
		if len(late) == 0 {
			return green(figure, "")
		}
		v := red(figure, fmt.Sprintf("Open for more than %d epochs, which are %s: %s. Decide them, or let the parties agree.", disputeEpochs, phrase.Duration(disputeEpochs*epoch), firstNames(late)))
		if permitted > disputeEpochs {
			v = v.withReason(fmt.Sprintf("This limit is stricter than that of the market, which permits %s (%s).",
				phrase.Count(uint64(permitted), "epoch"), phrase.Duration(int64(permitted)*epoch)))
		}
		return v
	})
}

// ofMarkets judges a row about the markets that have a meter. Nobody uses the others yet.
func ofMarkets[T any](s *Snapshot, of func(*Node) Answer[T], judge func(n *Node, used []Market, answer T) Verdict) Verdict {
	both := func(n *Node) Answer[T] { return Answer[T]{of(n).Value, cmp.Or(n.Markets.Err, of(n).Err)} }
	return agreed(s, both, func(n *Node, answer T) Verdict {
		used := slices.DeleteFunc(slices.Clone(n.Markets.Value), func(m Market) bool { return !m.Meters })
		if len(used) == 0 {
			return Verdict{State: Green, Figure: "does not apply", Reason: "No market has a meter.", Unused: true}
		}
		return judge(n, used, answer)
	})
}

// marketsEmit is red for a market that has settled nothing lately. Among monthly markets, one may be quiet beside
// another: a connection may never come.
func marketsEmit(s *Snapshot) Verdict {
	return ofMarkets(s, marketsOf, func(n *Node, used []Market, all []Market) Verdict {
		var silent, quiet, idle []string
		for _, m := range used {
			lately := fmt.Sprintf("%s in %d days", m.Name, m.Days)
			switch {
			case m.Receipts > 0:
			case m.Rejected > 0:
				silent = append(silent, lately+" (every reading was rejected)")
			case m.Monthly:
				quiet = append(quiet, m.Name)
			default:
				silent = append(silent, lately)
			}
		}
		v := green(fmt.Sprintf("%d of %s", len(used)-len(silent)-len(quiet), phrase.Count(uint64(len(used)), "market")), "")
		if len(quiet) > 0 {
			v.Reason = fmt.Sprintf("No claim was decided in %d days in %s.", monthlyDays, firstNames(quiet))
			if !slices.ContainsFunc(used, func(m Market) bool { return m.Monthly && m.Receipts > 0 }) {
				v.State = Grey
			}
		}
		if len(silent) > 0 {
			v = red(v.Figure, "Nothing was settled in "+firstNames(silent)+".").withReason(v.Reason)
		}
		if _, undecided := overdueClaims(n); len(undecided) > 0 {
			v = red(v.Figure, v.Reason).withReason("The verdict is overdue in " + firstNames(undecided) + ".")
		}
		for _, m := range all {
			if !m.Meters {
				idle = append(idle, m.Name)
			}
		}
		if len(idle) > 0 {
			v = v.withReason("Without a meter, and not judged: " + firstNames(idle) + ".")
		}
		return v
	})
}
