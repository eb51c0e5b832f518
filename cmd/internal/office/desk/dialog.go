package desk

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// The methods in this file are those that a verb calls in place of its terminal and its disk.

// Write takes the verb's messages and results.
func (a *Action) Write(text []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.output.Write(text)
}

// Files returns the uploads of the form. A file that the verb writes there becomes a download.
func (a *Action) Files() userfiles.Store { return a.files }

// Show takes the review for the next question. It replaces that of an earlier step.
func (a *Action) Show(r screen.Review) {
	a.change(func() { a.view.review, a.view.again, a.view.Messages = r, false, "" })
}

// Signed records that the key has signed a command about some objects.
func (a *Action) Signed(objects []string) {
	a.change(func() {
		a.view.Words += a.unsigned
		a.view.Signed, a.unsigned = true, ""
		a.view.objects = append(a.view.objects, objects...)
	})
}

// Sent takes the outcome of a command, whose signature may be from an earlier run.
func (a *Action) Sent(o api.Outcome) {
	a.Signed(nil)
	a.change(func() { a.view.Outcomes = append(slices.Clip(a.view.Outcomes), o) })
}

// List takes remarks on the rows of a file.
func (a *Action) List(rows words.Rows) {
	a.change(func() { a.view.rows = append(slices.Clip(a.view.rows), rows) })
}

// Advise takes a step for the time after the action.
func (a *Action) Advise(step words.Step) {
	a.change(func() { a.view.steps = append(slices.Clip(a.view.steps), step) })
}

// Progress takes the state of long work.
func (a *Action) Progress(things string, done, total uint64) {
	a.change(func() { a.view.progress = progress{things, done, total} })
}

// sign is the answer that lets a verb sign. A question about a file is answered with the number of a choice.
const sign = "sign"

// Confirm waits for the person, and reports whether she wants to sign.
func (a *Action) Confirm(ctx context.Context) bool {
	return a.ask(ctx, aboutFile{}).Get("answer") == sign
}

// Review waits until the person accepts or changes the layout of her file.
func (a *Action) Review(ctx context.Context, s doubt.Screen) doubt.Reply {
	for {
		reply, goesOn := replyOf(s, a.ask(ctx, aboutFile{layout: &s}))
		if !goesOn {
			a.change(func() { a.stopped = true })
		}
		if !goesOn || reply.Accepts || len(reply.Changes) > 0 {
			return reply
		}
	}
}

// Choose waits for the person's answer to a question about her file.
func (a *Action) Choose(ctx context.Context, q *doubt.Question) (doubt.Answer, bool) {
	answer, chosen := choiceOf(q, a.ask(ctx, aboutFile{doubt: q}).Get("answer"))
	if chosen {
		_, _ = fmt.Fprintf(a, "Your answer: %s\n", phrase.Escape(answerWords(answer))) // never fails
	}
	return answer, chosen
}

func choiceOf(q *doubt.Question, number string) (doubt.Answer, bool) {
	for i, choice := range q.Choices() {
		if number == strconv.Itoa(i) {
			return choice, true
		}
	}
	return doubt.Answer{}, false
}

// ask shows a question about a file or, without one, about a signature. It returns the form with the answer, or nil.
func (a *Action) ask(ctx context.Context, q aboutFile) url.Values {
	answers, id := make(chan url.Values, 1), rand.Text()
	a.change(func() {
		a.answers = answers
		a.view.State, a.view.Question, a.view.aboutFile = explorer.ActionAsks, id, q
		if q == (aboutFile{}) {
			a.liftWarnings()
		}
	})
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
	case <-time.After(questionLife):
	}
	a.answer(url.Values{"question": {id}}) // unless the person was faster
	return <-answers
}

// liftWarnings moves the warnings among the new messages to the top of the review.
func (a *Action) liftWarnings() {
	lifted, rest := screen.SplitWarnings(a.takeOutput())
	all := slices.Concat(lifted, a.view.review.Warnings)
	a.view.review.Warnings = nil
	a.view.review.Warn(all...)
	a.view.Messages = trimLines(a.view.Messages + "\n" + rest)
}

// answer takes the form of a question, and reports whether that was open. It stays open if a tick is missing.
func (a *Action) answer(form url.Values) (open bool) {
	question, answer := form.Get("question"), form.Get("answer")
	a.change(func() {
		if open = a.view.State == explorer.ActionAsks && question == a.view.Question; !open {
			return
		}
		switch {
		case a.stopped:
			form = nil
		case a.view.aboutFile != aboutFile{}: // without a choice, the verb names the other ways to answer
		case answer == sign && !isTicked(a.view.review, form):
			a.view.unticked = true
			return
		case answer == sign:
			a.view.agreed, a.view.again, a.view.unticked = true, true, false
			a.unsigned = phrase.Escape(a.view.review.Terminal(true))
		default:
			a.stopped, a.view.cancelled = true, answer == "cancel"
		}
		a.view.State, a.view.aboutFile = explorer.ActionRuns, aboutFile{}
		a.answers <- form
	})
	return open
}
