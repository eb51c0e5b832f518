package signing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A failingWriter takes some writes, and fails from then on.
type failingWriter struct {
	takes int
	err   error
}

func (w *failingWriter) Write(p []byte) (int, error) {
	if w.takes == 0 {
		return 0, w.err
	}
	w.takes--
	return len(p), nil
}

func closedAfter(writes int) io.Writer { return &failingWriter{writes, syscall.EPIPE} }

// An ending is a way in which a [disputeRun] ends.
type ending struct {
	notes      string // "" means one command
	refusal    bool   // of the first command
	stdout     io.Writer
	wait       error  // the end of the wait after an accepted command
	waitFinal  bool   // no checkpoint ever comes
	ctrlCAt    string // a request whose path has this text gets Ctrl-C instead of an answer
	ctrlCAfter bool   // Ctrl-C comes in the wait after an accepted command
	replans    bool   // the verb is Repeatable
	adopted    bool   // an earlier run has sent the last command, with an unknown outcome
}

// node plays the cluster.
func (e ending) node(ctrlC func()) http.Handler {
	node := &refusingNode{}
	if !e.refusal {
		node.requests = [][]string{{"the refused one"}}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.ctrlCAt == "" || !strings.Contains(r.URL.Path, e.ctrlCAt) {
			node.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		ctrlC()
		<-r.Context().Done()
	})
}

func (e ending) run(t *testing.T, c *cli.Context) error {
	ctx, ctrlC := context.WithCancel(c.Context)
	defer ctrlC()
	c.Context = ctx
	if e.stdout != nil {
		c.App.Writer = e.stdout
	}
	r := disputeRun(t, c, strings.Split(e.notes, " ")...)
	defer r.releaseAll()
	r.Accepted = func(int, api.Outcome) error {
		if e.ctrlCAfter {
			ctrlC()
		}
		return e.wait
	}
	r.replans = e.replans
	if e.adopted {
		leaveBehind(t, r)
	}
	node := dialHandler(t, e.node(ctrlC))
	return r.sendAndClose(func() error { return r.sendList(node) })
}

// leaveBehind stores the last command of a run as an interrupted run would, and lets the run adopt it.
func leaveBehind(t *testing.T, r *sequenceRun) {
	last := r.list[len(r.list)-1]
	signed, err := r.signOnce(last, r.key)
	if err != nil {
		t.Fatal(err)
	}
	r.store(signed)
	r.releaseAll()
	a := &adoption{job: r.job}
	a.mode.Submit = true
	a.left = []*leftover{{Record: storeDir().Record(signed), content: a.contentOf(signed), own: true}}
	a.adopt(last)
}

// useEmptyStore gives a test a store of its own, and a directory for the file of an unknown outcome.
func useEmptyStore(t *testing.T) {
	t.Setenv(settings.DirVariable, t.TempDir())
	t.Chdir(t.TempDir())
}

func wantStored(t *testing.T, want int) {
	t.Helper()
	if records, unreadable := storeDir().Abandoned(); len(records) != want || unreadable != nil {
		t.Errorf("%d commands are stored, want %d; unreadable: %v", len(records), want, unreadable)
	}
}

func TestCommandsStayStoredUntilTheirRunIsOver(t *testing.T) {
	const inTurn, together = "roof/1 roof/2", "roof/1 barn/1"
	for name, tt := range map[string]struct {
		ending
		stored int
	}{
		"a refusal":                               {ending{refusal: true}, 0},
		"a refusal into a closed pipe":            {ending{refusal: true, stdout: closedAfter(0)}, 0},
		"a refusal that drops the rest":           {ending{notes: inTurn, refusal: true}, 0},
		"an expired reading":                      {ending{wait: shell.ExitStatus(shell.ExitRefused)}, 0},
		"a failure of the verb":                   {ending{wait: errors.New("the node has no such reading")}, 0},
		"a full disk":                             {ending{stdout: &failingWriter{err: syscall.ENOSPC}}, 0},
		"a closed pipe":                           {ending{stdout: closedAfter(0)}, 0},
		"a closed pipe at the last command":       {ending{notes: inTurn, stdout: closedAfter(1)}, 0},
		"a closed pipe after one request":         {ending{notes: together, stdout: closedAfter(0)}, 0},
		"a closed pipe that hides a refusal":      {ending{notes: together, refusal: true, stdout: closedAfter(0)}, 0},
		"a closed pipe of a verb that plans anew": {ending{notes: inTurn, replans: true, stdout: closedAfter(0)}, 0},
		"an adopted command that was sent":        {ending{adopted: true, stdout: closedAfter(0)}, 0},

		"a closed pipe before the last command": {ending{notes: inTurn, stdout: closedAfter(0)}, 1},
		"a refusal before an adopted command":   {ending{notes: inTurn, refusal: true, adopted: true}, 2},
		"status 3 of a wait":                    {ending{wait: shell.ExitStatus(shell.ExitUnknown)}, 1},
		"status 3 that cannot be written":       {ending{wait: &shell.SentError{Status: shell.ExitUnknown, Cause: syscall.EPIPE}}, 1},
		"a timeout of a wait":                   {ending{wait: fmt.Errorf("reading: %w", context.DeadlineExceeded)}, 1},
		"Ctrl-C of a verb that plans anew":      {ending{replans: true, ctrlCAt: "commands"}, 1},
		"an outage in a wait":                   {ending{wait: client.ErrUnavailable}, 1},
		"Ctrl-C before the outcome":             {ending{ctrlCAt: "commands"}, 1},
		"Ctrl-C before the checkpoint":          {ending{waitFinal: true, ctrlCAt: "checkpoint", stdout: closedAfter(0)}, 1},
		"Ctrl-C that also ends the reader":      {ending{ctrlCAfter: true, wait: syscall.EPIPE}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			useEmptyStore(t)
			err := inVerb(func(c *cli.Context) error { return tt.run(t, c) }, fmt.Sprintf("--wait-final=%t", tt.waitFinal))
			if err == nil {
				t.Error("the run does not fail")
			}
			wantStored(t, tt.stored)
		})
	}
}

func TestAFailedWriteLeavesAStepToItsLaterOnes(t *testing.T) {
	e := envelope.Envelope{Payload: []byte("a step")}
	for later, want := range []bool{true, false} {
		err := inVerb(func(c *cli.Context) error {
			j := &job{c: c, list: batch{e}, later: later, stored: []*storedCommand{{Record: storeDir().Record(e), ended: true}}}
			if got := j.isOver(syscall.EPIPE); got != want {
				return fmt.Errorf("with %d later commands, the run is over: %t", later, got)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestACommandCountsAsAcceptedIfOnlyItsReportFails(t *testing.T) {
	useEmptyStore(t)
	_ = inVerb(func(c *cli.Context) error {
		c.App.Writer = &failingWriter{err: syscall.ENOSPC}
		r := disputeRun(t, c, "roof/1", "roof/2")
		defer r.releaseAll()
		if err := r.sendList(dialHandler(t, ending{}.node(nil))); err == nil || len(r.accepted) != 1 {
			t.Errorf("%d commands count as accepted after %v, want 1", len(r.accepted), err)
		}
		return nil
	})
}

func TestACompleteRunAdvisesNoFurtherCommand(t *testing.T) {
	_ = inVerb(func(c *cli.Context) error {
		r := disputeRun(t, c, "roof/1", "roof/2")
		r.accepted = map[int]bool{0: true, 1: true}
		r.Resume = func(done int) string {
			t.Errorf("it advises a command after all %d", done)
			return ""
		}
		r.reportProgress(syscall.ENOSPC)
		return nil
	})
}

func TestAPanicLeavesTheCommandsStored(t *testing.T) {
	useEmptyStore(t)
	defer func() {
		if recover() == nil {
			t.Error("the run did not panic")
		}
		wantStored(t, 1)
	}()
	_ = inVerb(func(c *cli.Context) error {
		r := disputeRun(t, c, "roof/1")
		defer r.releaseAll()
		r.Accepted = func(int, api.Outcome) error { panic("in the wait") }
		node := dialHandler(t, ending{}.node(nil))
		return r.sendAndClose(func() error { return r.sendList(node) })
	})
}

func TestOnlyAnOutcomeOrAConfirmedRefusalIsKnown(t *testing.T) {
	for answer, want := range map[error]bool{
		nil:                             true,
		&client.Refused{Code: "Paused"}: true,
		&client.Refused{Code: "Paused", Unconfirmed: true}: false,
		client.ErrUnknown:     false,
		client.ErrUnavailable: false,
	} {
		if got := isKnown(answer); got != want {
			t.Errorf("%v is known: %t", answer, got)
		}
	}
}
