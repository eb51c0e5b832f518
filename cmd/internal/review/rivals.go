package review

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// effectOf returns a text that is equal for equivalent multisig commands. Those differ only in their salt, their times
// and their free text.
func effectOf(c *fsm.Command) string {
	bare, err := command.Parse(c.Envelope()) // a copy
	if err != nil {
		return c.Identity().String()
	}
	header := bare.ThresholdHeader()
	*header = fsm.ThresholdHeader{Cluster: header.Cluster, Era: header.Era}
	switch b := bare.Body().(type) {
	case *fsm.Rollback:
		b.Reason = ""
	case *fsm.SetProvider:
		b.Reason = ""
	case *fsm.Resolve:
		b.Note = ""
	case *fsm.Correct:
		b.Note = ""
	case *fsm.Debit:
		b.Note = ""
	case *fsm.Recall:
		slices.SortFunc(b.Withdrawals, func(x, y [32]byte) int { return bytes.Compare(x[:], y[:]) })
	}
	return bare.Name() + string(strict.Encode(bare.Body()))
}

// FindEquivalent reports a posted command with the same effect for each command, or none if any command lacks one. It
// skips those that the reader has declined, and prefers those that would get the most signatures.
func FindEquivalent(ctx context.Context, q Request) (Report, error) {
	r, err := newReviewer(q)
	if err != nil || r.Node == nil {
		return Report{}, err
	}
	best := map[string]client.Pending{}
	for p, other := range r.otherPosted(ctx, r.list[0].Type) {
		effect := effectOf(other)
		if r.inbox.MaySign && !p.DeclinedBy(r.inbox.Reader) && signaturesWith(p, r.inbox.Reader) > signaturesWith(best[effect], r.inbox.Reader) {
			best[effect] = p
		}
	}
	var report Report
	for _, one := range r.list {
		p, found := best[effectOf(one)]
		if !found {
			return Report{}, nil
		}
		report.Equivalent = append(report.Equivalent, p)
	}
	return report, nil
}

// signaturesWith counts the signatures that a command has once an admin has approved it. The zero value has none.
func signaturesWith(p client.Pending, admin string) int {
	if len(p.Signers) > 0 && p.WaitsFor(admin) {
		return len(p.Signers) + 1
	}
	return len(p.Signers)
}

// warnOfRivals names the posted commands of the same kind that share an effect or a subject with those under review.
func (r *reviewer) warnOfRivals(ctx context.Context) {
	if r.Node == nil || r.list[0].ThresholdHeader() == nil {
		return
	}
	effects, subjects := map[string]bool{}, map[thing]bool{}
	for _, one := range r.list {
		effects[effectOf(one)] = true
		for _, m := range subjectsOf(one) {
			subjects[m.thing] = true
		}
	}
	var warnings []string
	for p, other := range r.otherPosted(ctx, r.list[0].Type) {
		shared := slices.DeleteFunc(subjectsOf(other), func(m mention) bool { return !subjects[m.thing] })
		if same := effects[effectOf(other)]; same || len(shared) > 0 {
			warnings = append(warnings, describeRival(p, shared, same))
		}
	}
	for _, text := range words.FirstOf(warnings, words.ShownProblems) {
		r.add(Warning, "%s", text)
	}
}

func describeRival(p client.Pending, shared []mention, sameEffect bool) string {
	subject, id := "this", ShortID(p.Command)
	if len(shared) > 0 {
		subject = fmt.Sprintf("%s %q", shared[0].kind, shared[0].id)
	}
	text := fmt.Sprintf("%s is also in the posted command %s (signed by %s)", subject, id, signersOf(p))
	if len(shared) > 0 && shared[0].isNew {
		text += ", and only one of the two can take effect"
	}
	// Scripts find the ID of their own command behind the words "command approve", so this text avoids them.
	if sameEffect {
		return text + ". It has the same effect, and signatures on two commands do not add up. Approve only one: tallyvault command show " + phrase.Quote(id)
	}
	return text + ". Its terms differ, so compare them: tallyvault command show " + phrase.Quote(id)
}
