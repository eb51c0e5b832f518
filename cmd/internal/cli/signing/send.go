package signing

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

// A Result is the known end of a command that was sent.
type Result struct {
	Command envelope.Envelope
	Outcome api.Outcome // zero unless the log has the command
	Waits   bool        // it is posted, and lacks signatures
	// Failed means that the command was refused, whole or in some rows, or was left out. Reason is "" if a message has
	// explained that for several commands together.
	Failed bool
	Reason string

	unposted *client.Refused // the refusal of the nodes that keep posted commands
}

// Results are those of the commands of a run, in their order.
type Results []Result

// Err names the commands that failed, and returns an error if there is one.
func (l Results) Err(c *cli.Context) error { return l.report(c, "NOT done") }

func (l Results) report(c *cli.Context, title string) (err error) {
	if len(l) == 1 && l[0].unposted != nil {
		return l[0].unposted
	}
	for _, r := range l {
		if r.Reason != "" && len(l) > 1 { // The outcome of a lone command says enough.
			shell.PrintMessage(c, "%s: %s %s: %s\n", title, CommandName(r.Command), review.ShortID(r.Command), r.Reason)
		}
		if r.Failed {
			err = &shell.SentError{Status: shell.ExitRefused}
		}
	}
	return err
}

// Resend submits commands that an earlier run has signed and kept. Each takes effect once. resume is the advice for a
// run that breaks off.
func Resend(c *cli.Context, signed []envelope.Envelope, resume string) (Results, error) {
	j, err := newJob(c, signed...)
	if err != nil {
		return nil, err
	}
	j.mode, j.resume = Mode{Submit: true}, resume
	return j.sendSigned()
}

// sendSigned sends commands that this run did not sign.
func (j *job) sendSigned() (Results, error) {
	if err := j.guard(); err != nil {
		return nil, err
	}
	j.claimStored()
	defer j.releaseAll()
	return j.sendAll()
}

// sendAll sends the signed commands, and removes their records if that ends the run.
func (j *job) sendAll() (results Results, failure error) {
	failure = j.sendAndClose(func() (err error) {
		results, err = j.sendInOrder()
		return err
	})
	return results, failure
}

// sendInOrder posts or submits the signed commands. It stops at one whose end is not known.
func (j *job) sendInOrder() (results Results, err error) {
	defer shell.ForgetReads(j.c)
	nodes, done, err := j.connect()
	if err != nil {
		return nil, err
	}
	defer done()
	if j.submitsDecisions() {
		return j.submitTogether(nodes)
	}
	if results, err = j.postTogether(nodes); err != nil {
		return results, err
	}
	for i := len(results); i < len(j.list); i++ {
		e := j.list[i]
		r, err := j.send(nodes, e)
		if err != nil {
			return results, err
		}
		if len(j.list) > 1 && r.unposted != nil && r.unposted.Fields["reason"] == fsm.ReasonInboxFull {
			results = append(results, j.leaveOut(j.list[i:])...)
			break
		}
		results = append(results, r)
		if !r.Waits && !r.Failed && i+1 < len(j.list) {
			if err := awaitTurn(j.c, nodes, e, j.list[i+1]); err != nil {
				return results, err
			}
		}
	}
	j.printDeadline(nodes, results.waiting())
	j.adviseApproval(results.waiting())
	return results, nil
}

func (l Results) waiting() (list batch) {
	for _, r := range l {
		if r.Waits {
			list = append(list, r.Command)
		}
	}
	return list
}

// printsOneID reports whether a person reads the results of a batch, and needs only its ID.
func (j *job) printsOneID() bool {
	return (j.isStep || len(j.list) > 1) && shell.Brief(j.c, j.c.App.Writer)
}

// adviseApproval prints how to approve the waiting commands together. Those of an interrupted run are a batch of their own.
func (j *job) adviseApproval(waiting batch) {
	if shell.InPage(j.c) || j.isStep && j.printsOneID() {
		return
	}
	for _, group := range words.GroupBy(waiting, func(e envelope.Envelope) int64 { return headerOf(e).IssuedAt }) {
		switch id := batch(group).id(); {
		case len(j.steps) > 1 && !j.printsOneID(): // Scripts run every printed approval, and each step has printed its own.
			shell.PrintMessage(j.c, "\nThe steps must take effect in this order. The ID for all of them is %s.\n", id)
		case len(group) > 1:
			shell.PrintMessage(j.c, "Another admin approves all %d with one question: tallyvault command approve %s\n", len(group), phrase.Quote(id))
		case j.printsOneID():
			shell.PrintMessage(j.c, "Another admin approves it: tallyvault command approve %s\n", phrase.Quote(id))
		}
	}
}

// connect returns the nodes to send to. A submission needs no key, since the command is signed itself. Only a verb's
// batch has one, for the higher rate.
func (j *job) connect() (nodes *client.Client, done func(), err error) {
	switch {
	case j.mode.Post, j.author && len(j.list) > 1:
		_, nodes, done, err = shell.Connect(j.c)
	default:
		nodes, err = shell.Dial(j.c, nil)
		done = func() { nodes.Close() }
	}
	return nodes, done, err
}

// leaveOut returns the results of commands for which the inboxes have no room.
func (j *job) leaveOut(rest batch) Results {
	shell.PrintMessage(j.c, "A node keeps %d posted commands of an admin, so %d are not posted. Run this again after the approvals.\n", inbox.MaxCommands, len(rest))
	return words.Each(rest, func(e envelope.Envelope) Result { return Result{Command: e, Failed: true} })
}

// send posts or submits one command, and prints its end. It has the whole --timeout, in which the client waits for a
// rate limit to pass.
func (j *job) send(nodes *client.Client, e envelope.Envelope) (Result, error) {
	ctx, cancel := shell.TimeLimit(j.c.Context, j.c)
	defer cancel()
	if !j.mode.Post {
		outcome, err := nodes.Submit(ctx, e)
		return j.conclude(ctx, nodes, e, outcome, err)
	}
	posted, err := nodes.Post(ctx, e)
	refused, isRefused := errors.AsType[*client.Refused](err)
	switch {
	case errors.Is(err, client.ErrUnknown):
		return Result{}, j.unresolved(e, postAgain, err)
	case isRefused:
		j.noteEnd(e, true)
		return Result{Command: e, Failed: true, Reason: refused.Cause + " " + refused.Recovery, unposted: refused}, nil
	case err != nil:
		return Result{}, err
	case posted.Submitted:
		return j.conclude(ctx, nodes, posted.Command, posted.Outcome, posted.Err)
	}
	return j.concludePosted(e, posted)
}

// concludePosted prints that a command waits for more signatures.
func (j *job) concludePosted(e envelope.Envelope, posted client.Posted) (Result, error) {
	j.noteSent(e, "is posted")
	j.noteEnd(e, true)
	ReportFailed(j.c, posted.Failed)
	return Result{Command: e, Waits: true}, j.printWaiting(e, posted)
}

// conclude prints the outcome of a submission, after the wait that --wait-final demands. The error is for an end that
// is not known, or a command that reached no node.
func (j *job) conclude(ctx context.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, answer error) (Result, error) {
	if outcome.Accepted {
		j.noteSent(e, "took effect")
	}
	var unfinished error
	if j.c.Bool("wait-final") && outcome.ID != "" {
		outcome, unfinished = node.AwaitCheckpoint(ctx, outcome)
	}
	shell.NoteOutcome(j.c, outcome)
	j.noteEnd(e, isKnown(answer) && unfinished == nil)
	s, err := submitResultOf(e, outcome, answer)
	if err != nil {
		return Result{}, err
	}
	r := Result{Command: e, Outcome: outcome}
	if answer != nil || len(outcome.Refused) > 0 {
		r.Failed, r.Reason = true, "the cluster has refused it"
	}
	if answer == nil && r.Failed && outcome.Command == fsm.TypeRecordStatement.String() {
		r.Reason = "the cluster has refused some of its lines; the others count"
	}
	if !j.quiet || answer != nil {
		err = printOutcome(j.c, s)
	}
	if len(outcome.Refused) > 0 {
		nameRefusedLines(j.c, e, outcome)
	}
	switch {
	case s.Unknown:
		return r, j.unresolved(e, submitAgain, err)
	case unfinished != nil:
		return r, j.unresolved(e, awaitAgain, fmt.Errorf("the outcome is known, but not final yet: %w", unfinished))
	}
	if j.endsWith(e) && !j.c.Bool("json") && !shell.InPage(j.c) {
		shell.PrintMessage(j.c, "%s", words.NextCommand(outcome))
	}
	return r, err
}

// endsWith reports whether a command is the last one, and the only one of its kind. Only then does its outcome name the next step.
func (j *job) endsWith(e envelope.Envelope) bool {
	return slices.IndexFunc(j.list, func(one envelope.Envelope) bool { return one.PayloadType == e.PayloadType }) == len(j.list)-1
}
