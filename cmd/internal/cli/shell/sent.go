package shell

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A SentError ends a run that has sent a command. Its advice replaces that of the cause, which may be to run the verb
// again: that would sign a second command while the first may count.
type SentError struct {
	Status ExitStatus
	Cause  error // nil if the printed outcome explains the failure
	Advice string
}

func (e *SentError) Error() string {
	if e.Cause == nil {
		return e.Status.Error()
	}
	return e.Cause.Error()
}

// Is reports whether the target is the error's status.
func (e *SentError) Is(target error) bool { return target == e.Status }

func (e *SentError) Unwrap() error { return e.Cause }

// NoteSent records that a command of this run counts. If the run fails later, it ends with this advice.
func NoteSent(c *cli.Context, advice string) { stateOf(c).sent = advice }

// afterSending makes a [SentError] of a failure that follows a command which counts. A verb's own verdicts and advice stay.
func afterSending(c *cli.Context, err error) error {
	advice := stateOf(c).sent
	if advice == "" || errors.As(err, new(*SentError)) {
		return err
	}
	own, hasOwn := errors.AsType[*adviceError](err)
	if hasOwn {
		advice = own.next
	}
	if isOutage(err) {
		return &SentError{Status: ExitUnknown, Cause: err, Advice: advice}
	}
	if _, next := words.Cause(err); next != "" && !hasOwn {
		return &SentError{Status: ExitRefused, Cause: err, Advice: advice}
	}
	return err
}

// IsCutShort reports whether a failure may have ended a run before its time: status 3, a timeout, an outage or Ctrl-C.
// Ctrl-C also ends the reader of a pipe, so it can appear as a failure to write.
func IsCutShort(c *cli.Context, err error) bool {
	if err == nil {
		return false
	}
	return errors.Is(err, ExitStatus(ExitUnknown)) || isOutage(err) || c.Context.Err() != nil
}

// isOutage reports whether the time has ended, or the nodes were out of reach.
func isOutage(err error) bool {
	for _, cause := range []error{context.DeadlineExceeded, context.Canceled, client.ErrUnavailable, client.ErrUnknown} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}
