package desk

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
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
	files  userfiles.Store // only for the verb's goroutine, and only until its end

	mu      sync.Mutex
	view    view
	output  strings.Builder // since the last question about a signature
	answers chan url.Values // of the open question
	changed chan struct{}   // closed at the next change of the state
	stopped bool            // the person has answered with no, or not at all
	// unsigned is the review that has a yes, until the verb has signed it.
	unsigned string
}

// A view is the state of an action at one moment.
type view struct {
	explorer.Action
	aboutFile
	program   Program
	form      forms.Prefilled
	review    screen.Review // of the last question about a signature
	agreed    bool          // a question had a yes. A check can still prevent the signature
	again     bool          // the review had a yes before
	cancelled bool          // she has pressed Cancel in a review
	unticked  bool          // the last answer lacked a tick
	objects   []string      // of the signed commands
	rows      []words.Rows
	steps     []words.Step
	progress  progress
	downloads []forms.Download // without their content once another action has begun
}

// aboutFile is an open question that concerns a file. It has one of its fields.
type aboutFile struct {
	doubt  *doubt.Question
	layout *doubt.Screen
}

type progress struct {
	Things      string
	Done, Total uint64
}

func startAction(ctx context.Context, id string, f *forms.Filled, back string, program Program) *Action {
	ctx, cancel := context.WithCancel(ctx)
	a := &Action{id: id, cancel: cancel, files: f.Files, ended: make(chan struct{}), changed: make(chan struct{})}
	a.view.Action = explorer.Action{ID: id, Title: f.Title, Back: back, State: explorer.ActionRuns}
	a.view.program = program
	a.view.form = f.Entered()
	go func() {
		defer close(a.ended)
		defer cancel()
		status := program.Run(ctx, a, f.Line)
		a.files = nil // forgets the uploads
		downloads, err := f.Downloads()
		if err != nil {
			status = max(status, 1)
			_, _ = fmt.Fprintln(a, err) // never fails
		}
		a.end(status, downloads)
	}()
	return a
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
	return trimLines(a.output.String())
}

// trimLines removes the empty lines around a text. The first line keeps its indent, since it may head a table.
func trimLines(text string) string { return strings.TrimLeft(strings.TrimRight(text, " \n"), "\n") }

func (a *Action) end(status int, downloads []forms.Download) {
	a.change(func() {
		a.view.Messages = a.takeOutput()
		a.view.downloads = downloads
		switch {
		case a.stopped && !a.view.Signed:
			a.view.State = explorer.ActionStopped
			a.view.Messages, a.view.rows, a.view.downloads = "", nil, nil
		case status == exitUnknown:
			a.view.State = explorer.ActionUnknown
		case a.stopped:
			a.view.State, a.view.Headline = explorer.ActionRefused, "You cancelled. Only the earlier steps are signed."
		case status == 0:
			a.view.State = explorer.ActionDone
		default:
			a.view.State = explorer.ActionRefused
		}
	})
}

// withdraw ends an action unless the person has agreed to it. It reports whether the action has ended, or soon will.
func (a *Action) withdraw() (ends bool) {
	a.change(func() {
		if ends = !a.view.agreed || a.view.State != explorer.ActionRuns; ends {
			a.stopped = true
			a.cancel()
		}
	})
	return ends
}

// forgetDownloads frees the memory of an action that has ended.
func (a *Action) forgetDownloads() {
	a.change(func() {
		a.view.downloads = words.Each(a.view.downloads, func(d forms.Download) forms.Download { return forms.Download{Name: d.Name} })
	})
}

// await returns the state of the action, after it has come to a question or to its end, or after a while.
func (a *Action) await(ctx context.Context, longest time.Duration) view {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for {
		a.mu.Lock()
		now, changed, soFar := a.view, a.changed, a.output.String()
		a.mu.Unlock()
		if now.State != explorer.ActionRuns {
			return now
		}
		if ctx.Err() != nil {
			now.Messages = trimLines(soFar)
			return now
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
