package explorer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A step is one moment in the life of a payment.
type step struct {
	Class    string // "" for the past, here, or later
	At       int64
	Until    bool // the step lasts until then
	Title    string
	Lines    []string
	Receipts []api.TreasuryEvent
	own      int  // the lines from here on belong to the title
	minor    bool // it only follows from another step
}

// ballot is a vote on a payment, with its receipt.
type ballot struct {
	At       int64
	For      bool
	Receipts []api.TreasuryEvent
}

// story is the past of a payment: its votes are beside the steps.
type story struct {
	steps []step
	votes map[string]ballot // by voter
}

// readStory reads the receipts of a payment. What one log entry caused is one step.
func readStory(f frame, events []api.TreasuryEvent) (story, error) {
	out := story{votes: map[string]ballot{}}
	entry := uint64(0)
	for _, e := range events {
		content, err := receipt.Parse(e.Body)
		if err != nil {
			return out, fmt.Errorf("receipt in leaf %d: %w", uint64(e.Leaf), err)
		}
		var next step
		head := content.Head
		switch r := content.Body.(type) {
		case *fsm.DisbursementReceipt:
			if verdict := factOf(r.Facts, "verdict"); verdict != "" {
				out.votes[r.By] = ballot{r.At, verdict == fsm.VerdictApprove, []api.TreasuryEvent{e}}
				continue
			}
			next = f.told(r)
			next.minor = r.Action == "timelock"
		case *fsm.WithdrawalReceipt:
			next = f.titled(r.Action, r.By)
			next.minor = r.Action == "withdraw"
			if r.Reference != "" {
				next.Lines = append(next.Lines, "Reference: "+r.Reference+".")
			}
		case *fsm.ThresholdReceipt: // the only one in a timeline
			next.Title = "The bank transfer came back"
			next.Lines = []string{f.Amount(r.Fact("amount")) + " are deposited in the account " + r.Fact("account") + "."}
		case nil:
			next.Title = "A step of a newer release"
		default:
			return out, fmt.Errorf("the receipt in leaf %d is not a step of a payment: its kind is %s", uint64(e.Leaf), e.Kind)
		}
		for _, u := range content.Unknown {
			next.Lines = append(next.Lines, notUnderstood+": "+u.String()+".")
		}
		next.At, next.Receipts = head.At, []api.TreasuryEvent{e}
		if last := len(out.steps) - 1; last >= 0 && head.Entry == entry {
			out.steps[last].join(next)
		} else {
			out.steps = append(out.steps, next)
		}
		entry = head.Entry
	}
	return out, nil
}

// join adds what the same log entry did later. The title is that of the last step that matters.
func (s *step) join(next step) {
	s.Receipts = append(s.Receipts, next.Receipts...)
	if next.minor {
		s.Lines = append(append(s.Lines, next.Title+"."), next.Lines...)
		return
	}
	s.Lines = slices.Insert(s.Lines, s.own, s.Title+".")
	s.own = len(s.Lines)
	s.Title, s.Lines = next.Title, append(s.Lines, next.Lines...)
}

// titled describes a step: what happened and who did it, then the rest.
func (f frame) titled(action, by string) step {
	words := linesOf(sentence.Steps[action])
	out := step{Title: words.First}
	if by != "" {
		if isResult := action == "paid" || action == "failed" || action == "unknown"; isResult {
			out.Title += ", recorded"
		}
		out.Title += " by " + f.people(strings.Split(by, ","), "and")
	}
	if words.Rest != "" {
		out.Lines = append(out.Lines, words.Rest)
	}
	return out
}

// told describes a step of a disbursement.
func (f frame) told(r *fsm.DisbursementReceipt) step {
	out := f.titled(r.Action, r.By)
	for i, fact := range r.Facts {
		switch after := r.Facts[i:]; fact.Name {
		case "house":
			out.Lines = append(out.Lines, votesNeeded(after, r.Facts[:i]))
		case "reason":
			out.Lines = append(out.Lines, "Reason: "+sentence.End(fact.Value))
		case "confirmed":
			out.Lines = append(out.Lines, fmt.Sprintf("%s of %s confirmations.", fact.Value, factOf(after, "required")))
		}
	}
	switch code := fsm.Code(r.Error); {
	case code.Known():
		out.Lines = append(out.Lines, code.Cause())
	case code != "": // of a newer release
		out.Lines = append(out.Lines, "Error: "+r.Error+".")
	}
	return out
}

// votesNeeded describes the votes of a house. The facts of a house follow its name.
func votesNeeded(facts, before []fsm.Field) string {
	said := ""
	if others := append(slices.Clone(before), facts[1:]...); factOf(others, "house") != "" {
		said = facts[0].Value + ": "
	}
	if weight := factOf(facts, "weight"); weight != "" {
		return said + factOf(facts, "required") + " of " + weight + " votes must be for it."
	}
	said += factOf(facts, "approve") + " for it"
	if against := factOf(facts, "reject"); against != "0" {
		said += " and " + against + " against it"
	}
	return said + "; " + factOf(facts, "required") + " needed."
}

func factOf(facts []fsm.Field, name string) string {
	for _, f := range facts {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}
