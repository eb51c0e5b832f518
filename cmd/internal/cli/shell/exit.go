package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Exit statuses.
const (
	ExitDone    = 0
	ExitRefused = 1
	ExitUsage   = 2
	ExitUnknown = 3
)

// UsageError is a mistake in the command line or in a setting.
type UsageError struct {
	Message string
	causes  []error // that the message contains
	// Command is the full name of the command whose help explains the usage.
	Command string
	// Meant lists what the person probably meant.
	Meant []string
}

func (e *UsageError) Error() string   { return e.Message }
func (e *UsageError) Unwrap() []error { return e.causes }

// Usage returns an error that leads to exit status 2.
func Usage(format string, args ...any) error {
	wrong := &UsageError{Message: fmt.Sprintf(format, args...)}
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

func WithAdvice(err error, format string, args ...any) error {
	return &adviceError{err: err, next: fmt.Sprintf(format, args...)}
}

// NextStep returns the advice that [Report] prints after an error of a node, or "".
func NextStep(err error) string {
	if advice, ok := errors.AsType[*adviceError](err); ok {
		return advice.next
	}
	_, next := words.Cause(err)
	return next
}

// commandError is an error of a command that had started.
type commandError struct {
	err     error
	command string // its full name
	money   phrase.Money
	// saved lists the saved values that it used. The person may have forgotten them.
	saved string
	// complete is [WithOwnFlags] for this command.
	complete func(string) string
}

func (e *commandError) Error() string { return e.err.Error() }
func (e *commandError) Unwrap() error { return e.err }

// ExitStatus ends the program with a status and prints nothing: the output has explained
// the failure already.
type ExitStatus int

func (t ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(t)) }

// Report prints an error for people and returns the exit status. It names the command that
// the person has entered, then the cause, then the next step.
func Report(err error, stderr io.Writer) int {
	if err == nil {
		return ExitDone
	}
	if status, ok := errors.AsType[ExitStatus](err); ok {
		return int(status)
	}
	page, inPage := stderr.(Dialog)
	if inPage && listProblems(page, err) {
		return ExitRefused
	}
	complete := func(text string) string { return text }
	if failed, ok := errors.AsType[*commandError](err); ok {
		complete = failed.complete
	}
	// An error of writing to stderr cannot be reported anywhere.
	say := func(format string, args ...any) {
		_, _ = io.WriteString(stderr, prose(stderr, shortened(fmt.Sprintf(format, args...))))
	}
	if wrong, ok := errors.AsType[*UsageError](err); ok {
		say("%s", wrong.explain(err, complete, inPage))
		return ExitUsage
	}
	command, saved, money := "tallyvault", "", phrase.Money{}
	if failed, ok := errors.AsType[*commandError](err); ok {
		command, saved, money = failed.command, failed.saved, failed.money
	}
	sent, isSent := errors.AsType[*SentError](err)
	if isSent && sent.Cause == nil {
		if sent.Advice != "" {
			say("%s\n", complete(sent.Advice))
		}
		return int(sent.Status)
	}
	text, next := words.Cause(err)
	status := ExitRefused
	switch refused, ok := errors.AsType[*client.Refused](err); {
	case ok && !errors.Is(refused, client.ErrUnknown):
		text, next = strings.TrimSuffix(words.Refusal(money, refused.Code, refused.Cause, refused.Recovery, refused.Fields), "\n"), ""
	case errors.Is(err, client.ErrUnknown):
		status = ExitUnknown
	case needsRelease(command, err):
		status = ExitUsage // systemd must not start the same program again
	case errors.Is(err, context.Canceled):
		text, next = "interrupted", ""
	}
	text = complete(text)
	if !inPage { // there, nobody has entered a command
		text = command + ": " + text
	}
	say("%s\n", text)
	if advice, ok := errors.AsType[*adviceError](err); ok {
		next = advice.next
	}
	if isSent {
		status, next = int(sent.Status), strings.ReplaceAll(sent.Advice, "\n", "\n  ")
	}
	if next != "" {
		say("  %s\n", complete(next))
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
func (e *UsageError) explain(whole error, complete func(string) string, inPage bool) string {
	text, next := words.Cause(whole)
	text += "\n"
	if !inPage {
		text = "tallyvault: " + text
	}
	if len(e.Meant) > 0 {
		text += "  Did you mean " + strings.Join(e.Meant, ", or ") + "?\n"
	}
	if advice, ok := errors.AsType[*adviceError](whole); ok {
		next = advice.next
	}
	if next != "" {
		text += "  " + complete(next) + "\n"
	}
	if e.Command != "" && !inPage {
		text += "  See " + e.Command + " --help.\n"
	}
	return text
}

// adviceForLongCommand returns the next step after a token has refused a command that may be too long for it.
func adviceForLongCommand(c *cli.Context) string {
	const replacement = "the admins can replace the key: tallyvault key register FILE --replaces KEY --post"
	const otherKey = "go back to a key file: tallyvault key rotate --key token.pub\n  If that is too long as well, " + replacement
	if c.Command.HelpName == "tallyvault key rotate" {
		return "If the token cannot sign a rotation, " + replacement
	}
	switch rows := c.Uint(rowsFlag); {
	case !HasFlag(c.Command, rowsFlag):
		return "If it has many rows, its author makes smaller commands with --" + rowsFlag + ". Otherwise shorten its texts, or " + otherKey
	case rows == 0:
		return "Make smaller commands: add --" + rowsFlag + " 5, and raise that as far as the token goes."
	case rows > 1:
		return fmt.Sprintf("Make smaller commands: pass --%s %d.", rowsFlag, rows/2)
	}
	return "If one row is too long for the token, " + otherKey
}

// ExplainError adds to an error of a command the command's name, the saved values that it used,
// and the next step if it follows from the flags: the help, or a missing --key.
func ExplainError(c *cli.Context, err error) error {
	if refused, ok := errors.AsType[*client.Refused](err); ok && refused.Fields["token"] != "" && HasFlag(c.Command, "key") && !c.IsSet("key") {
		err = WithAdvice(err, "Pass --key FILE: this cluster serves registered keys only.")
	}
	if refused, ok := errors.AsType[*sshkey.RefusedError](err); ok && refused.Long() {
		err = WithAdvice(err, "%s", adviceForLongCommand(c))
	}
	if wrong, ok := err.(*UsageError); ok && wrong.Command == "" { //nolint:errorlint // only an unwrapped one lacks its command
		wrong.Command = c.Command.HelpName
	}
	if err == nil {
		return nil
	}
	noteUnknownKey(c, err)
	failed := &commandError{err: afterSending(c, err), command: c.Command.HelpName, money: KnownMoney(c)}
	failed.complete = func(text string) string { return WithOwnFlags(c, text) }
	if !errors.Is(err, ErrDeclined) {
		failed.saved = savedWords(c)
	}
	return failed
}

// longestLine bounds a line of an error, which can quote a whole file.
const longestLine = 4_000

// shortened keeps the beginning and the end of lines that are too long.
func shortened(text string) string {
	lines := strings.SplitAfter(text, "\n")
	for i, line := range lines {
		if keep := longestLine / 10; len(line) > longestLine {
			lines[i] = strings.ToValidUTF8(line[:keep]+" … "+line[len(line)-keep:], "")
		}
	}
	return strings.Join(lines, "")
}
