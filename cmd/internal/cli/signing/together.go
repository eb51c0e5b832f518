package signing

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	// maxGroupBytes bounds the payloads of one request, which a broken connection makes the client send again.
	maxGroupBytes = 512 << 10
	// longestSigning ends a group. A token that waits for touches would otherwise let its first commands grow too old.
	longestSigning = time.Second
)

// A member is a signed command in a group, which is the commands of one request.
type member struct {
	place  int // in [Sequence.Commands]
	signed envelope.Envelope
	client.Result
}

// signGroup signs a command of the list, and those after it that go with it. A file in --out is written.
func (r *sequenceRun) signGroup(first int) (group []member, err error) {
	began := time.Now()
	size := 0
	end := first + independent(r.places[first:], r.Subjects)
	for i := first; i < end; i++ {
		e, err := r.signOnce(r.list[i], r.key)
		if err != nil {
			return nil, err
		}
		if err := r.save(e); err != nil {
			return nil, err
		}
		group = append(group, member{place: r.places[i], signed: e})
		size += len(e.Payload)
		if size >= maxGroupBytes || time.Since(began) >= longestSigning {
			break
		}
	}
	return group, nil
}

// independent returns how many of the first commands have no subject in common. That is at least one.
func independent(places []int, subjects func(place int) []string) int {
	if subjects == nil {
		return 1
	}
	taken := map[string]bool{}
	for n, place := range places {
		own := subjects(place)
		if slices.ContainsFunc(own, func(subject string) bool { return taken[subject] }) {
			return n
		}
		for _, subject := range own {
			taken[subject] = true
		}
	}
	return len(places)
}

// sendGroup sends commands in one request, and records those that are accepted. It returns the gravest failure.
func (r *sequenceRun) sendGroup(node *client.Client, group []member) error {
	for _, m := range group {
		r.store(m.signed)
	}
	ctx, cancel := shell.TimeLimit(r.c.Context, r.c) // the time to read and to touch does not count
	defer cancel()
	r.submit(ctx, node, group)
	var failure error
	var gravest *member
	for i, m := range group {
		if errors.Is(m.Err, client.ErrUnknown) {
			r.unknown++
		}
		if r.renewal(m) != nil {
			r.forget(m.signed)
		}
		r.noteEnd(m.signed, isKnown(m.Err))
		if m.Outcome.Accepted {
			if err := r.record(ctx, node, m); failure == nil {
				failure = err
			}
		} else if gravest == nil || r.gravity(m) > r.gravity(*gravest) {
			gravest = &group[i]
		}
	}
	if gravest == nil || failure != nil && r.unknown == 0 {
		return failure
	}
	return r.record(ctx, node, *gravest)
}

// submit sets the result of each command. That of a command whose nonce another program has taken is errNonceUsed.
func (r *sequenceRun) submit(ctx context.Context, node *client.Client, group []member) {
	if len(group) > 1 {
		for i, result := range node.SubmitBatch(ctx, words.Each(group, func(m member) envelope.Envelope { return m.signed })) {
			group[i].Result = result
		}
	}
	for i, m := range group {
		if len(group) == 1 || client.IsCode(m.Err, string(fsm.NonceReplay)) { // the client then proves that it can never count
			_, group[i].Outcome, group[i].Err = node.SubmitNumberedWith(ctx, m.signed, shownOnly{r.key}, nil)
		}
	}
}

// renewal returns the reason for which a command must be made anew, or nil.
func (r *sequenceRun) renewal(m member) error {
	switch {
	case errors.Is(m.Err, errNonceUsed):
		return errNonceUsed
	case m.Err != nil && hasAged(m.Err, time.Since(time.UnixMilli(headerOf(m.signed).IssuedAt))):
		return errAged
	}
	return nil
}

// gravity orders the commands that were not accepted. No command may be made anew while another one can still take
// effect, or has failed for good.
func (r *sequenceRun) gravity(m member) int {
	switch {
	case r.renewal(m) != nil:
		return 0
	case errors.Is(m.Err, client.ErrUnknown):
		return 2
	}
	return 1
}

// record prints the end of a command, and returns an error unless the run can go on.
func (r *sequenceRun) record(ctx context.Context, node *client.Client, m member) error {
	if err := r.renewal(m); err != nil {
		return err
	}
	result, err := r.conclude(ctx, node, m.signed, m.Outcome, m.Err)
	if err != nil {
		if m.Outcome.Accepted && !errors.Is(err, shell.ExitStatus(shell.ExitUnknown)) { // only its report has failed
			r.accepted[m.place] = true
		}
		return err
	}
	if !m.Outcome.Accepted || result.Failed && !r.Quiet {
		return Results{result}.Err(r.c)
	}
	r.accepted[m.place] = true
	if r.Accepted == nil {
		return nil
	}
	return r.Accepted(m.place, m.Outcome)
}

// submitsDecisions reports whether a job submits several decisions of disputes, and nothing else. None of those waits for
// another, and a claim can have many.
func (j *job) submitsDecisions() bool {
	isOther := func(e envelope.Envelope) bool { return CommandName(e) != fsm.TypeResolve.String() }
	return !j.mode.Post && len(j.list) > 1 && !slices.ContainsFunc(j.list, isOther)
}

// submitTogether submits all commands of a job in one request, and prints their ends. Its error is about the first one
// whose end is not known.
func (j *job) submitTogether(nodes *client.Client) (results Results, failure error) {
	ctx, cancel := shell.TimeLimit(j.c.Context, j.c)
	defer cancel()
	for i, answer := range nodes.SubmitBatch(ctx, j.list) {
		if failure != nil && !answer.Outcome.Accepted {
			j.noteEnd(j.list[i], isKnown(answer.Err))
			continue
		}
		result, err := j.conclude(ctx, nodes, j.list[i], answer.Outcome, answer.Err)
		if err == nil {
			results = append(results, result)
		} else if failure == nil {
			failure = err
		}
	}
	return results, failure
}
