package readiness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/client"
)

// State is the result of a row.
type State string

// The states of a row, the best first.
const (
	Green State = "green"
	Grey  State = "grey" // it cannot be judged
	Red   State = "red"
)

// rank orders states, the best first.
func (s State) rank() int { return slices.Index([]State{Green, Grey, Red}, s) }

// Verdict is the judgement of a row.
type Verdict struct {
	State  State
	Figure string // what was measured; empty if there is nothing
	Reason string // sentences that explain the state; can be empty if the row is green
	Unused bool   // the row is green because the cluster has nothing of the kind
}

func green(figure, reason string) Verdict {
	return Verdict{State: Green, Figure: figure, Reason: reason}
}

func red(figure, reason string) Verdict { return Verdict{State: Red, Figure: figure, Reason: reason} }
func grey(reason string) Verdict        { return Verdict{State: Grey, Reason: reason} }

// greyWith is a grey verdict that has a figure.
func greyWith(figure, reason string) Verdict {
	return Verdict{State: Grey, Figure: figure, Reason: reason}
}

// withReason adds a sentence to the reason.
func (v Verdict) withReason(text string) Verdict {
	v.Reason = strings.TrimSpace(v.Reason + " " + text)
	return v
}

// longest is the length of a text from a node that a verdict shows. Nodes can send megabytes.
const longest = 160

// plain makes a text from a node fit for a sentence.
func plain(text string) string {
	line := []rune(words.Line(text[:min(len(text), 8*longest)]))
	if len(line) > longest {
		return string(line[:longest]) + "…"
	}
	return string(line)
}

// firstNames lists names from a node: all if they are few, else the first ones and how many more there are.
func firstNames(names []string) string {
	const most = 5
	listed := words.Each(names[:min(len(names), most)], plain)
	if more := len(names) - most; more > 0 {
		listed = append(listed, phrase.Number(uint64(more))+" more")
	}
	return phrase.List(listed, "and")
}

// split returns the nodes with an answer, the one with the newest state first, and a sentence about the others.
func split[T any](s *Snapshot, of func(*Node) Answer[T]) (known []*Node, missing string) {
	var reasons []string
	silent := map[string][]string{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		reason := n.Silent
		if err := of(n).Err; reason == "" && err != nil {
			reason = reasonOf(err)
		}
		if reason == "" {
			known = append(known, n)
			continue
		}
		if silent[reason] == nil {
			reasons = append(reasons, reason)
		}
		silent[reason] = append(silent[reason], n.Name)
	}
	slices.SortStableFunc(known, func(a, b *Node) int { return cmp.Compare(b.Status.Index, a.Status.Index) })
	for i, reason := range reasons {
		reasons[i] = firstNames(silent[reason]) + " (" + plain(reason) + ")"
	}
	if len(reasons) > 0 {
		missing = "No figure from " + phrase.List(reasons, "and") + "."
	}
	return known, missing
}

// reasonOf returns why a node has not answered a read.
func reasonOf(err error) string {
	refused, ok := errors.AsType[*client.Refused](err)
	switch {
	case !ok:
		return words.Reason(err)
	case refused.Fields["kind"] == "route":
		return "its release does not have this figure"
	}
	return sentence.Unfinished(refused.Detail)
}

// agreed judges replicated state. It takes the worst judgement, and needs the answers of a majority.
func agreed[T any](s *Snapshot, of func(*Node) Answer[T], judge func(*Node, T) Verdict) Verdict {
	known, missing := split(s, of)
	if len(known) <= s.committee()/2 {
		return grey(fmt.Sprintf("This needs the answers of %d nodes, and there are %d.", s.committee()/2+1, len(known))).withReason(missing)
	}
	var worst Verdict
	var saying []string
	for _, n := range known {
		v := judge(n, of(n).Value)
		if worst.State == "" || v.State.rank() > worst.State.rank() {
			worst, saying = v, nil
		}
		if v.State == worst.State {
			saying = append(saying, plain(n.Name))
		}
	}
	if len(saying) < len(known) {
		worst = worst.withReason("Only " + phrase.List(saying, "and") + phrase.Verb(uint64(len(saying)), " says", " say") + " so: the other nodes answer differently.")
	}
	return worst.withReason(missing)
}

// everywhere judges figures that each node has of its own. Without one of them, the row is not green.
func everywhere[T any](s *Snapshot, of func(*Node) Answer[T], judge func(known []*Node) Verdict) Verdict {
	known, missing := split(s, of)
	if len(known) == 0 {
		return grey(missing)
	}
	v := judge(known)
	if v.State == Green && len(known) < s.committee() {
		v.State = Grey
	}
	return v.withReason(missing)
}
