package client

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// maxUnknown is the number of commands with an unknown outcome at which a client stops signing.
const maxUnknown = 1024

// An UnknownError reports a signed command that may take effect. Do not sign its payload again:
// pass Command to [Client.Send] until it is accepted or refused.
type UnknownError struct {
	Command envelope.Envelope
	Cause   error // why the last attempt failed
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("command %s may take effect, so pass it to Client.Send again: %v", e.Command.Identity(), e.Cause)
}

// Unwrap returns [ErrUnknown]. It omits Cause, so that no caller takes an unconfirmed refusal for the outcome.
func (e *UnknownError) Unwrap() error { return ErrUnknown }

// A PendingError reports a call that signed nothing, because an equal command has an unknown outcome, or
// 1,024 other commands have. Pass Earlier to [Client.Send] until it is accepted or refused. Then repeat
// the call only if you want a further command, such as a second payment.
type PendingError struct{ Earlier envelope.Envelope }

func (e *PendingError) Error() string {
	return fmt.Sprintf("nothing was signed, because the earlier command %s has an unknown outcome: pass it to Client.Send first", e.Earlier.Identity())
}

// isUndecided reports whether a command may still take effect after this error.
func isUndecided(err error) bool {
	refusal, refused := errors.AsType[*Refused](err)
	return errors.Is(err, ErrUnknown) || refused && refusal.Unconfirmed
}

// unknownCommands are the sent commands without an outcome, oldest first.
type unknownCommands struct {
	mu   sync.Mutex
	list []unknownCommand
}

type unknownCommand struct {
	signed      envelope.Envelope
	id, content envelope.Identity
}

func (u *unknownCommands) add(e envelope.Envelope) {
	added := unknownCommand{signed: e, id: e.Identity(), content: contentOf(e)}
	u.mu.Lock()
	defer u.mu.Unlock()
	if !slices.ContainsFunc(u.list, func(c unknownCommand) bool { return c.id == added.id }) {
		u.list = append(u.list, added)
	}
}

func (u *unknownCommands) remove(e envelope.Envelope) {
	id := e.Identity()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.list = slices.DeleteFunc(u.list, func(c unknownCommand) bool { return c.id == id })
}

// blocking returns the command whose outcome must be known before the draft is signed.
func (u *unknownCommands) blocking(draft envelope.Envelope) (envelope.Envelope, bool) {
	content := contentOf(draft)
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.list {
		if c.content == content {
			return c.signed, true
		}
	}
	if len(u.list) >= maxUnknown {
		return u.list[0].signed, true
	}
	return envelope.Envelope{}, false
}

// contentOf hashes a command without the fields that [Client.Sign] fills in.
func contentOf(e envelope.Envelope) envelope.Identity {
	parsed, err := command.Parse(e)
	if err != nil || parsed.Header() == nil {
		return e.Identity() // Sign makes no such command
	}
	*parsed.Header() = fsm.Header{}
	if readings, ok := parsed.Body().(*fsm.SubmitReadings); ok {
		readings.Salt = [16]byte{}
	}
	return command.Unsigned(parsed.Name(), parsed.Body()).Identity()
}
