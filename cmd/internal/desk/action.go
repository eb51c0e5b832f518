package desk

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

const (
	// questionLife ends a question, since the values that it compares grow old.
	questionLife = 15 * time.Minute
	// exitUnknown is the exit status after which a command may or may not take effect.
	exitUnknown = 3
)

// An Action is one run of a verb. It takes the place of the terminal.
type Action struct {
	id     string
	cancel context.CancelFunc
	ended  chan struct{}

	mu      sync.Mutex
	view    explorer.Action
	output  strings.Builder // since the last answer
	names   *strings.Replacer
	answers chan bool     // of the open question
	changed chan struct{} // closed at the next change of the state
	agreed  bool          // the person has answered with yes
	stopped bool          // she has answered with no, or not at all
	file    []byte        // for a download
}

func startAction(ctx context.Context, id string, f form, back string, run Runner) *Action {
	ctx, cancel := context.WithCancel(ctx)
	a := &Action{
		id: id, cancel: cancel, ended: make(chan struct{}), changed: make(chan struct{}), names: strings.NewReplacer(),
		view: explorer.Action{ID: id, Title: f.verb.title, Back: back, State: explorer.ActionRuns},
	}
	go func() {
		defer close(a.ended)
		defer cancel()
		status, err := a.run(ctx, f, run)
		if err != nil {
			status = 1
			_, _ = fmt.Fprintln(a, err) // never fails
		}
		a.end(status)
	}()
	return a
}

// run runs the verb. Its sheet is in a private directory meanwhile.
func (a *Action) run(ctx context.Context, f form, run Runner) (status int, err error) {
	if !f.verb.sheet && f.verb.download == "" {
		return run(ctx, a, f.line("")), nil
	}
	dir, err := os.MkdirTemp("", "tallyvault-sheet-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the system removes it otherwise
	path := filepath.Join(dir, "sheet"+f.verb.download)
	a.change(func() { a.names = strings.NewReplacer(path, f.sheetName) })
	if f.verb.sheet {
		if err := os.WriteFile(path, f.sheet, 0o600); err != nil {
			return 0, err
		}
	}
	if status = run(ctx, a, f.line(path)); status == 0 && f.verb.download != "" {
		a.file, err = limited.ReadFile(path, maxForm)
	}
	return status, err
}

// change changes the action, and wakes the requests that wait for it.
func (a *Action) change(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
	close(a.changed)
	a.changed = make(chan struct{})
}

// takeOutput returns the messages so far, and forgets them.
func (a *Action) takeOutput() string {
	defer a.output.Reset()
	return a.names.Replace(strings.TrimSpace(a.output.String()))
}

func (a *Action) end(status int) {
	a.change(func() {
		a.view.Messages, a.view.State = a.takeOutput(), explorer.ActionRefused
		switch {
		case a.stopped && !a.agreed:
			a.view.Messages, a.view.State = "", explorer.ActionStopped
		case status == exitUnknown:
			a.view.State = explorer.ActionUnknown
		case status == 0:
			a.view.State = explorer.ActionDone
		}
		a.view.Signed = a.agreed
	})
}

// Write takes the verb's messages and results.
func (a *Action) Write(text []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.output.Write(text)
}

// Describe takes words that the verb has decoded from the bytes that it will sign.
func (a *Action) Describe(text string) { a.change(func() { a.view.Words += text }) }

// Sent takes the outcome of a command.
func (a *Action) Sent(o api.Outcome) {
	a.change(func() { a.view.Outcomes = append(slices.Clip(a.view.Outcomes), o) })
}

// Confirm waits for the person, and reports whether she wants to sign.
func (a *Action) Confirm(ctx context.Context) bool {
	answers := make(chan bool, 1)
	a.change(func() {
		a.answers, a.view.Question, a.view.State, a.view.Messages = answers, rand.Text(), explorer.ActionAsks, a.takeOutput()
	})
	select {
	case yes := <-answers:
		return yes
	case <-ctx.Done():
	case <-time.After(questionLife):
	}
	a.answer(a.await(ctx, 0).Question, false) // unless the person was faster
	return <-answers
}

// answer answers a question, and reports whether it was open.
func (a *Action) answer(question string, yes bool) (open bool) {
	a.change(func() {
		if open = a.view.State == explorer.ActionAsks && question == a.view.Question; open {
			yes = yes && !a.stopped
			a.view.State, a.agreed, a.stopped = explorer.ActionRuns, a.agreed || yes, !yes
			a.answers <- yes
		}
	})
	return open
}

// withdraw ends an action unless the person has agreed to it. It reports whether the action has ended, or soon will.
func (a *Action) withdraw() (ends bool) {
	a.change(func() {
		if ends = !a.agreed || a.view.State != explorer.ActionRuns; ends {
			a.stopped = true
			a.cancel()
		}
	})
	return ends
}

// await returns the state of the action, after it has come to a question or to its end, or after a while.
func (a *Action) await(ctx context.Context, longest time.Duration) explorer.Action {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for {
		a.mu.Lock()
		view, changed := a.view, a.changed
		a.mu.Unlock()
		if view.State != explorer.ActionRuns {
			return view
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return view
		}
	}
}

// download waits for the end of the action, and returns its file once, or nil.
func (a *Action) download(ctx context.Context) (file []byte) {
	select {
	case <-a.ended:
		file, a.file = a.file, nil
	case <-ctx.Done():
	}
	return file
}
