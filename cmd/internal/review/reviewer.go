package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A Goal is the place to which a run takes its commands.
type Goal int

// The goals.
const (
	ToRead   Goal = iota // somebody reads posted or waiting commands
	ToFile               // they are only written
	ToCheck              // the person wants to know whether they would pass
	ToPost               // they go to the inboxes, and take effect if they have enough signatures
	ToSubmit             // they take effect at once
)

// A Request is commands of one kind, and the circumstances of their review.
type Request struct {
	Commands []envelope.Envelope
	// Earlier are the commands of the same run that are meant to take effect before.
	Earlier []envelope.Envelope
	Goal    Goal
	// Keys are those that sign in this run.
	Keys []envelope.KeyID
	// Author means that this run has built the commands.
	Author bool
	// OwnAnswer means that a program needs the cluster's own refusal, so none is predicted for commands that take effect at once.
	OwnAnswer bool
	// RulesInactive means that the commands wait for a protocol version, so a trial would say nothing about them.
	RulesInactive bool
	// Planned means that a plan has just made the checks of the guard, so their reads are not repeated.
	Planned bool
	// Advisory means that the signer may overrule the guard of votes, whose objections are then cautions.
	Advisory bool
	// OnScreen means that a person reads the review on a terminal or in a browser.
	OnScreen bool

	Words words.Describer // its genesis may be nil
	Node  *client.Client  // may be nil
	// Migration is nil unless the signer has the bank transfers of an earlier cluster.
	Migration *Migration
	// VerifyBundle checks that the committee has cosigned some receipts. If it is nil, the policy of Node's genesis does.
	VerifyBundle func(api.Bundle) ([]receipt.Proven, error)
}

// A Report is the result of a review.
type Report struct {
	Findings []Finding // those below [Stop]
	// Screen has the short review of each action, with the findings and InForce. It is empty unless the request is OnScreen.
	Screen []screen.Review
	// InForce has the values that the commands replace, according to a node.
	InForce string
	// Words describes the commands, with the names and units that a node has stated.
	Words words.Describer
	// Last means that the commands take effect with this run.
	Last bool
	// Record is the result of [FindRecord].
	Record string
	// Equivalent is the result of [FindEquivalent].
	Equivalent []client.Pending
}

// A reviewer has the state of one review.
type reviewer struct {
	Request
	list []*fsm.Command
	row  row
	last bool

	unasked error          // why Node is nil
	admins  api.AdminRules // zero if the node is of a release with only rules 1
	tried   []client.Tried // one for each of the first commands, or none
	untried error          // why tried is empty although a trial was due

	inbox    *client.InboxList // nil until the inboxes are listed
	inboxErr error
	misnamed map[int]bool // the commands whose refusal a finding about a name explains
	findings []Finding
	remarks  string                // on the values in force
	deadline Deadline              // of the object, if it comes before the expiry
	stated   map[any]brief.Changes // for the headlines, by payload
	reported []screen.Section      // only for a terminal or a browser
}

var (
	errNotAsked = errors.New("no node was asked")
	errNoAnswer = errors.New("no node told what it has")
)

// newReviewer parses the commands.
func newReviewer(q Request) (*reviewer, error) {
	r := &reviewer{Request: q, unasked: errNotAsked, stated: map[any]brief.Changes{}}
	for _, e := range q.Commands {
		one, err := command.Parse(e)
		if err != nil {
			return nil, err
		}
		if err := command.Check(e); err != nil {
			return nil, err
		}
		r.list = append(r.list, one)
	}
	r.row = rows[r.list[0].Type]
	if r.Node != nil {
		r.unasked = nil
	}
	return r, nil
}

// readAdmins reads the rules of the admins. Without an answer, the review goes on without a node, unless the
// signature would be of no use.
func (r *reviewer) readAdmins(ctx context.Context) error {
	if r.Node != nil {
		admins, err := ReadAdminRules(ctx, r.Node)
		if r.signsAndSends() && client.IsHopeless(err) {
			return fmt.Errorf("nothing was signed, because it could not be sent: %w", err)
		}
		if err != nil && r.mustGuard() {
			return r.guardFailed(err)
		}
		r.admins = admins
		if err != nil {
			r.Node, r.unasked = nil, errNoAnswer
		}
	}
	r.Words.Threshold, r.Words.Waiting = r.admins.Threshold, r.admins.Waiting
	r.last = r.Goal == ToSubmit || r.Goal == ToPost && r.hasEnoughSignatures()
	return nil
}

func (r *reviewer) hasEnoughSignatures() bool {
	g := r.Words.Genesis
	return g != nil && len(r.Commands[0].Signatures)+len(r.Keys) >= int(cmp.Or(r.admins.Threshold, g.AdminThreshold))
}

// mustGuard reports whether the run signs and sends commands that have a guard. It must not go on if its nodes
// fail to state the books. Without a genesis it has no nodes to ask, and only gets a note.
func (r *reviewer) mustGuard() bool {
	return r.row.guard != nil && !r.Advisory && r.signsAndSends()
}

func (r *reviewer) signsAndSends() bool { return len(r.Keys) > 0 && r.Goal >= ToPost }

// Check reviews commands before a signature. Its error is a [*Doomed] if nobody should sign them; the report then has
// the other findings.
func Check(ctx context.Context, q Request) (Report, error) {
	r, err := newReviewer(q)
	if err != nil {
		return Report{}, err
	}
	ctx = readonce.Ensure(ctx)
	defer r.readAhead(ctx, r.stepsOfCheck()...)()
	if err := r.readAdmins(ctx); err != nil {
		return Report{}, err
	}
	predicts := r.Goal != ToRead && (!r.last || !r.OwnAnswer)
	if predicts && !r.checkForm() {
		return r.report()
	}
	r.try(ctx)
	if err := r.guard(ctx); err != nil {
		return Report{}, err
	}
	if predicts {
		r.checkNames(ctx)
		r.judgeTrial(ctx)
	}
	r.compare(ctx)
	r.remarkDeadline(ctx)
	r.warnOfRivals(ctx)
	if !r.OnScreen && r.row.describedByNode {
		r.noteObjects(ctx)
	}
	report, err := r.report()
	if err != nil {
		return report, err
	}
	changes := r.changes(ctx) // it may add remarks
	report.InForce = changes + r.remarks + r.notTried() + r.delay()
	report.Words = r.Words // the changes have read the units
	if r.OnScreen {
		report.Screen = r.screenOf(ctx, report)
	}
	return report, nil
}

// Guard reviews commands that are signed already. Only a guard stops them: the cluster's refusal costs nothing.
func Guard(ctx context.Context, q Request) (Report, error) {
	r, err := newReviewer(q)
	if err != nil {
		return Report{}, err
	}
	ctx = readonce.Ensure(ctx)
	defer r.readAhead(ctx, (*reviewer).try, (*reviewer).rehearseGuard)()
	if err := r.readAdmins(ctx); err != nil {
		return Report{}, err
	}
	r.try(ctx)
	if err := r.guard(ctx); err != nil {
		return Report{}, err
	}
	if r.row.cautionsSender {
		r.compare(ctx)
	}
	return r.report()
}

// Advise returns only the cautions, for commands that are sent without a question.
func Advise(ctx context.Context, q Request) (Report, error) {
	r, err := newReviewer(q)
	if err != nil {
		return Report{}, err
	}
	r.compare(ctx)
	return r.report()
}

// guard runs the guard of the row.
func (r *reviewer) guard(ctx context.Context) error {
	if r.row.guard == nil || r.Planned {
		return nil
	}
	err := r.unasked
	if err == nil {
		err = r.row.guard(r, ctx)
	}
	if err != nil && r.Node != nil && r.mustGuard() {
		return r.guardFailed(err)
	}
	switch {
	case err == nil:
	case r.row.guardsClaims:
		r.add(Note, "NOT COMPARED with the open claims: %s. That matters only for meters with an agreement.", words.Reason(err))
	default:
		r.add(Note, "NOT COMPARED with the books: %s. Check the accounts yourself.", words.Reason(err))
	}
	return nil
}

// guardFailed returns the error of a run whose guard got no answer.
func (r *reviewer) guardFailed(err error) error {
	if r.row.guardsClaims {
		return fmt.Errorf("comparing %s with the open claims: %w", r.list[0].Name(), err)
	}
	return fmt.Errorf("comparing the payments with the books: %w", err)
}

// compare collects the cautions of the row.
func (r *reviewer) compare(ctx context.Context) {
	if r.row.doubts != nil {
		r.row.doubts(r)
	}
	if r.Node == nil {
		r.noteOnce(r.row.unread)
		return
	}
	for _, check := range r.row.cautions {
		before := len(r.findings)
		err := check(r, ctx)
		hasSaidSo := slices.ContainsFunc(r.findings[before:], func(f Finding) bool { return strings.Contains(f.Text, "NOT COMPARED") })
		switch {
		case err == nil:
		case r.row.unread != "":
			r.noteOnce(r.row.unread)
		case !hasSaidSo && !isNotForReader(err):
			r.noteOnce(fmt.Sprintf("NOT COMPARED in full with the state of the cluster: %s.", strings.TrimSuffix(words.Reason(err), ".")))
		}
	}
}

// isNotForReader reports whether a read has failed because the key may not make it, or because an older node lacks it.
func isNotForReader(err error) bool {
	return client.IsCode(err, string(fsm.Unauthorized)) || client.IsCode(err, string(fsm.NotFound)) || narrow.IsRefusedFilter(err)
}

func (r *reviewer) report() (Report, error) {
	report, doomed := Report{Last: r.last}, &Doomed{Name: r.list[0].Name()}
	for _, f := range r.findings {
		if f.Level >= Stop {
			doomed.Reasons = append(doomed.Reasons, f)
		} else {
			report.Findings = append(report.Findings, f)
		}
	}
	if len(doomed.Reasons) > 0 {
		return report, doomed
	}
	return report, nil
}

// bodies returns the payloads of the commands, which have the type B.
func bodies[B any](r *reviewer) []*B {
	return words.Each(r.list, func(one *fsm.Command) *B { return one.Body().(*B) })
}

// earlierBodies returns those payloads of the run's earlier commands that have the type B.
func earlierBodies[B any](r *reviewer) (list []*B) {
	for _, e := range r.Earlier {
		parsed, err := command.Parse(e)
		if err != nil {
			continue // its own review refuses it
		}
		if b, is := parsed.Body().(*B); is {
			list = append(list, b)
		}
	}
	return list
}

// money returns how the cluster writes amounts.
func (r *reviewer) money() phrase.Money { return r.Words.ClusterMoney() }
