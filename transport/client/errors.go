package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ErrUnknown means that a command may or may not have taken effect. Send the same bytes
// again, or request the outcome with [Client.Outcome]. Do not sign another command.
var ErrUnknown = errors.New("the outcome is not known")

// ErrUnavailable means that no node answered and that nothing took effect.
var ErrUnavailable = errors.New("no node responded")

// NodeError is the reason why one node gave no usable answer.
type NodeError struct {
	URL string
	Err error
}

func (e *NodeError) Error() string { return e.URL + ": " + e.Err.Error() }
func (e *NodeError) Unwrap() error { return e.Err }

// NodeErrors lists each node that was tried, with the last reason.
type NodeErrors []*NodeError

func (l NodeErrors) Error() string {
	texts := make([]string, len(l))
	for i, e := range l {
		texts[i] = e.Error()
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the errors of all nodes.
func (l NodeErrors) Unwrap() []error {
	errs := make([]error, len(l))
	for i, e := range l {
		errs[i] = e
	}
	return errs
}

// with adds the failed attempts of one round. An attempt that ended because ctx ended does not
// replace an earlier reason: it shows nothing about its node.
func (l NodeErrors) with(ctx context.Context, all []attempt) NodeErrors {
	for _, t := range all {
		err := t.failure()
		if err == nil {
			continue
		}
		i := slices.IndexFunc(l, func(e *NodeError) bool { return e.URL == t.node.base })
		switch {
		case i < 0:
			l = append(l, &NodeError{t.node.base, err})
		case ctx.Err() == nil || t.err == nil:
			l[i] = &NodeError{t.node.base, err}
		}
	}
	return l
}

// or returns the list, or another error if the list is empty.
func (l NodeErrors) or(other error) error {
	if len(l) == 0 {
		return other
	}
	return l
}

// Refused is a refusal by a node or by the cluster.
type Refused struct {
	Code     string
	Detail   string // the cause with its values
	Cause    string
	Recovery string // the next step
	Runbook  string
	Fields   map[string]string
	Status   int  // the HTTP status
	Logged   bool // the refusal is replicated and has consumed the nonce
	// Unconfirmed means that no second node has refused the command with the same code. If the
	// first node lies, the command may still take effect: send the same bytes again later.
	// It is also set if the command was not logged and this program does not know the code.
	Unconfirmed bool
}

// Error returns code, detail and next step. For an unconfirmed refusal, that step is never a new command.
func (r *Refused) Error() string {
	next := r.Recovery
	switch {
	case r.Is(ErrUnknown):
		next = "This program does not know that code, so send the same bytes again and sign no other command."
	case r.Unconfirmed:
		next = "No second node confirms this, so send the same bytes again and sign no other command."
	}
	return fmt.Sprintf("%s: %s %s", r.Code, r.Detail, next)
}

// Is reports that an unconfirmed refusal with a code of a newer release is [ErrUnknown].
func (r *Refused) Is(target error) bool {
	return target == ErrUnknown && r.Unconfirmed && !fsm.Code(r.Code).Known()
}

// doubtUnknownCodes marks the refusals with a code of a newer release, unless the log has them.
// Such a code may mean that the command is still on its way.
func doubtUnknownCodes(sent []*submission) {
	for _, s := range sent {
		if r, ok := errors.AsType[*Refused](s.Err); ok && s.Outcome.ID == "" && !fsm.Code(r.Code).Known() {
			r.Unconfirmed = true
		}
	}
}

func refused(p *api.Problem) *Refused {
	return &Refused{
		Code: p.Code, Detail: p.Detail, Cause: p.Cause, Recovery: p.Recovery, Runbook: p.Runbook,
		Fields: p.Fields, Status: p.Status, Logged: p.Logged,
	}
}

// refusedOutcome makes the error for a refusal that is replicated.
func refusedOutcome(o api.Outcome) *Refused {
	return &Refused{
		Code: o.Code, Detail: o.Cause, Cause: o.Cause, Recovery: o.Recovery, Fields: o.Fields, Logged: true,
	}
}

// IsCode reports whether err is a refusal with the given code.
func IsCode(err error, code string) bool {
	var r *Refused
	return errors.As(err, &r) && r.Code == code
}
