package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Exit statuses.
const (
	exitDone    = 0
	exitRefused = 1
	exitUsage   = 2
	exitUnknown = 3
)

// usageError is a mistake in the command line or in a setting.
type usageError struct {
	message string
	causes  []error // that the message contains
	// command is the full name of the command whose help explains the usage.
	command string
	// meant lists what the person probably meant.
	meant []string
}

func (e *usageError) Error() string   { return e.message }
func (e *usageError) Unwrap() []error { return e.causes }

// usage returns an error that leads to exit status 2.
func usage(format string, args ...any) error {
	wrong := &usageError{message: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if cause, ok := arg.(error); ok {
			wrong.causes = append(wrong.causes, cause)
		}
	}
	return wrong
}

// adviceError is an error with the next step for the person.
type adviceError struct {
	err  error
	next string
}

func (e *adviceError) Error() string { return e.err.Error() }
func (e *adviceError) Unwrap() error { return e.err }

func withAdvice(err error, format string, args ...any) error {
	return &adviceError{err: err, next: fmt.Sprintf(format, args...)}
}

// commandError is an error of a command that had started.
type commandError struct {
	err     error
	command string // its full name
	money   phrase.Money
	// saved lists the saved values that it used. The person may have forgotten them.
	saved string
}

func (e *commandError) Error() string { return e.err.Error() }
func (e *commandError) Unwrap() error { return e.err }

// exitStatus ends the program with a status and prints nothing: the output has explained
// the failure already.
type exitStatus int

func (t exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(t)) }

// report prints an error for people and returns the exit status. It names the command that
// the person has entered, then the cause, then the next step.
func report(err error, stderr io.Writer) int {
	if err == nil {
		return exitDone
	}
	if status, ok := errors.AsType[exitStatus](err); ok {
		return int(status)
	}
	// An error of writing to stderr cannot be reported anywhere.
	say := func(format string, args ...any) {
		_, _ = io.WriteString(stderr, words.Escape(fmt.Sprintf(format, args...)))
	}
	if wrong, ok := errors.AsType[*usageError](err); ok {
		say("%s", wrong.explain(err))
		return exitUsage
	}
	command, saved, money := "tallyvault", "", phrase.Money{}
	if failed, ok := errors.AsType[*commandError](err); ok {
		command, saved, money = failed.command, failed.saved, failed.money
	}
	text, next := words.Cause(err)
	status := exitRefused
	switch refused, ok := errors.AsType[*client.Refused](err); {
	case ok && !errors.Is(refused, client.ErrUnknown):
		text, next = strings.TrimSuffix(words.Refusal(money, refused.Code, refused.Cause, refused.Recovery, refused.Fields), "\n"), ""
	case errors.Is(err, client.ErrUnknown):
		status = exitUnknown
	case needsRelease(command, err):
		status = exitUsage // systemd must not start the same program again
	case errors.Is(err, context.Canceled):
		text, next = "interrupted", ""
	}
	say("%s: %s\n", command, text)
	if advice, ok := errors.AsType[*adviceError](err); ok {
		next = advice.next
	}
	if next != "" {
		say("  %s\n", next)
	}
	if saved != "" {
		say("  Saved by \"tallyvault use\": %s.\n", saved)
	}
	return status
}

// needsRelease reports whether a service can continue only with another release of the program.
func needsRelease(command string, err error) bool {
	_, is := errors.AsType[*fsm.UnknownRulesError](err)
	return is || nodedir.OtherRelease(err) && slices.Contains([]string{"tallyvault serve", "tallyvault oracle agent"}, command)
}

// explain describes a mistake in the command line, with the help that explains the usage.
func (e *usageError) explain(whole error) string {
	text, next := words.Cause(whole)
	text = "tallyvault: " + text + "\n"
	if len(e.meant) > 0 {
		text += "  Did you mean " + strings.Join(e.meant, ", or ") + "?\n"
	}
	if advice, ok := errors.AsType[*adviceError](whole); ok {
		next = advice.next
	}
	if next != "" {
		text += "  " + next + "\n"
	}
	if e.command != "" {
		text += "  See " + e.command + " --help.\n"
	}
	return text
}
