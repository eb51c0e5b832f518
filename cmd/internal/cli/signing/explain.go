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
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// goal returns the place to which the job takes its commands.
func (j *job) goal() review.Goal {
	switch {
	case j.reads:
		return review.ToRead
	case j.mode.Check:
		return review.ToCheck
	case j.mode.ToFile():
		return review.ToFile
	case j.mode.Post:
		return review.ToPost
	}
	return review.ToSubmit
}

// explain reviews the commands of each kind, and returns their description. It prints the findings that this lacks.
func (j *job) explain() (all description, err error) {
	if j.signs() {
		if err := checkCluster(j.list[0], j.g); err != nil {
			return all, err
		}
		if err := checkReferencesIn(j.c, j.list...); err != nil {
			return all, err
		}
	}
	all.list = j.list
	for _, kind := range words.GroupBy(j.list, CommandName) {
		report, err := j.review(kind, j.checkAfterRules)
		if errors.Is(err, errRaised) {
			return j.explain()
		}
		if report.Screen == nil {
			j.print(report.Findings)
		}
		j.noteShown(report.Findings)
		if err != nil {
			return all, j.refuse(report, err, "Nothing was signed.")
		}
		if j.signs() && !report.Last && j.g != nil && isMultisig(kind[0]) {
			if err := checkAdmins(j.c, j.g); err != nil {
				return all, err
			}
		}
		if err := all.add(kind, report); err != nil {
			return all, err
		}
	}
	j.planned = false
	return all, nil
}

// recheck repeats the review after a question, since the cluster has gone on while the person read. It prints the
// warnings and cautions that she has not seen, and reports whether there are any.
func (j *job) recheck() (news bool, err error) {
	if j.c.Bool("yes") || !j.mode.Sends() {
		return false, nil
	}
	for _, kind := range words.GroupBy(j.list, CommandName) {
		report, err := j.review(kind, j.checkAfterRules)
		if err != nil {
			return false, j.refuse(report, err, "That has changed since the question. Nothing was signed.")
		}
		unseen := slices.DeleteFunc(report.Findings, func(f review.Finding) bool { return f.Level < review.Warning || j.shown[f.Text] })
		j.print(unseen)
		j.noteShown(unseen)
		news = news || len(unseen) > 0
	}
	return news, nil
}

// advise prints the cautions of commands that are sent without a question, each once in a run.
func (j *job) advise(node *client.Client) {
	ctx, cancel := Checking(j.c)
	defer cancel()
	q := review.Request{Commands: j.list, Goal: j.goal(), Author: true, Node: node, Words: words.Describer{Genesis: j.g}}
	report, _ := review.Advise(ctx, q) // the cluster refuses a malformed command, with the reason
	unseen := slices.DeleteFunc(report.Findings, func(f review.Finding) bool { return j.shown[f.Text] })
	j.print(unseen)
	j.noteShown(unseen)
}

// guard makes the checks that also hold for commands that are signed already.
func (j *job) guard() error {
	j.signed = true
	if err := checkReferencesIn(j.c, j.list...); err != nil {
		return err
	}
	for _, kind := range words.GroupBy(j.list, CommandName) {
		if parsed, err := command.Parse(kind[0]); err != nil || !review.ChecksSigned(parsed) {
			continue // the cluster refuses a malformed one, with the reason
		}
		report, err := j.review(kind, review.Guard)
		j.print(report.Findings)
		if err != nil {
			return j.refuse(report, err, "This run has sent nothing. When that is resolved, send the same command again.")
		}
	}
	return nil
}

// signs reports whether the run adds signatures.
func (j *job) signs() bool {
	return !j.reads && !j.signed && !j.mode.Previews() && j.c.IsSet("key")
}

// review calls a check of the package review for commands of one kind.
func (j *job) review(kind batch, check func(context.Context, review.Request) (review.Report, error)) (review.Report, error) {
	q := review.Request{
		Commands: kind, Earlier: j.before(kind), Goal: j.goal(), Author: j.author, OwnAnswer: j.c.Bool("json"),
		Planned: j.planned, Advisory: j.advisory, OnScreen: j.onScreen(), Words: shell.Describer(j.c, j.g),
	}
	q.Words.Terminal = q.OnScreen
	q.Words.Summary = j.summary && !q.OnScreen
	if j.signs() {
		for _, path := range j.c.StringSlice("key") {
			key, err := shell.ReadKey(j.c, path)
			if err != nil {
				return review.Report{}, err
			}
			q.Keys = append(q.Keys, key.ID())
		}
	}
	parsed, err := command.Parse(kind[0])
	if err != nil {
		return review.Report{}, err
	}
	if parsed.Type == fsm.TypeDeposit {
		q.Migration = migrationOf(j.c)
	}
	if demand := review.DemandOf(parsed); j.asksNode(demand) {
		// A signer may be offline, so only the requests of a guard are repeated.
		config := client.Config{URLs: j.c.StringSlice("api"), NoRetry: demand != review.Guarded || !j.mode.Sends()}
		if q.Node, err = shell.DialReader(j.c, config); err == nil {
			defer q.Node.Close()
		} else if j.needsKey(err) {
			return review.Report{}, err
		}
	}
	ctx, cancel := Checking(j.c)
	defer cancel()
	return check(ctx, q)
}

// before returns the commands of the run that take effect before those of one kind.
func (j *job) before(kind batch) batch {
	first := slices.IndexFunc(j.list, func(e envelope.Envelope) bool { return e.PayloadType == kind[0].PayloadType })
	return slices.Concat(j.earlier, j.list[:max(first, 0)])
}

// onScreen reports whether a person reads the description. For a job that only reads, it is the result.
func (j *job) onScreen() bool {
	if j.reads {
		return showsOnTerminal(j.c)
	}
	return shell.ShowsReviews(j.c)
}

// needsKey reports whether the failure to use the reader's key ends the run. Signed commands can be sent without a key,
// unless the person has typed one for their guard.
func (j *job) needsKey(failure error) bool {
	if j.signed {
		return shell.IsTyped(j.c, "key")
	}
	return keysign.Failed(failure) && j.c.IsSet("key")
}

// asksNode reports whether a review needs a node, and has a key to ask it. Commands for a file use the saved key only
// if a person reads them, or if their signers would miss much without it.
func (j *job) asksNode(demand review.Demand) bool {
	resolves := j.onScreen() && !j.mode.ToFile()
	if j.g == nil || demand == review.NoNode && !resolves {
		return false
	}
	usesSavedKey := !j.mode.ToFile() || j.onScreen() || demand >= review.ComparesMuch
	return j.c.IsSet("key") || usesSavedKey && shell.ReadingKey(j.c) != ""
}

func (j *job) print(findings []review.Finding) {
	for _, f := range findings {
		if j.onScreen() {
			f.Text = quoted.Readable(f.Text)
		}
		shell.PrintMessage(j.c, "%s\n", f)
	}
}

func (j *job) noteShown(findings []review.Finding) {
	for _, f := range findings {
		j.shown[f.Text] = true
	}
}

// refuse adds advice to the error of a review. Scripts read the outcome of a command that takes effect at once, so it
// prints the refusal as if the cluster had given it.
func (j *job) refuse(report review.Report, err error, advice string) error {
	doomed, is := errors.AsType[*review.Doomed](err)
	if !is {
		return err
	}
	if p := doomed.Refusal(); p != nil && report.Last {
		_ = shell.Prosef(j.c, "%s", words.Refusal(shell.KnownMoney(j.c), p.Code, p.Cause, p.Recovery, p.Fields)) // the error says more
	}
	return shell.WithAdvice(doomed, "%s", advice)
}

func isMultisig(e envelope.Envelope) bool {
	parsed, err := command.Parse(e)
	return err == nil && parsed.ThresholdHeader() != nil
}

// checkAdmins refuses a key in --key that the genesis gives to somebody who is no admin.
func checkAdmins(c *cli.Context, g *genesis.Signed) error {
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return err
		}
		for _, p := range g.Principals {
			if p.Role != genesis.RoleAdmin && slices.ContainsFunc(p.Keys(), func(k [32]byte) bool { return envelope.KeyIDOf(k[:]) == envelope.KeyID(key.ID()) }) {
				return shell.WithAdvice(fmt.Errorf("%s is the key of %s %s, and only admins sign this command", path, p.Role, p.Principal), "Use the key of an admin.")
			}
		}
	}
	return nil
}
