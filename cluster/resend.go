package cluster

import (
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// outcomeOf returns the outcome of a command to a caller that has its signature. An identity
// covers no signature, so somebody else could guess the payload, sign it and read the outcome.
func (n *Node) outcomeOf(c *fsm.Command) (*fsm.Outcome, error) {
	o, err := n.outcome(c.Identity())
	if err != nil || o == nil {
		return nil, err
	}
	leaf, err := n.Leaf(o.Leaf)
	if err != nil {
		return nil, err
	}
	logged, err := fsm.ParseFrame(leaf[1:])
	if err != nil || !slices.ContainsFunc(c.Sigs, func(sig [signature.Size]byte) bool { return slices.Contains(logged.Sigs, sig) }) {
		return nil, err
	}
	return o, nil
}

// answerRefused answers a command that the state would refuse before using its nonce. An
// executed command is refused too, because its nonce is used or it is too old; its sender
// gets the outcome again. A command with an invalid signature or an unknown key gets only
// the refusal.
func (n *Node) answerRefused(c *fsm.Command, refusal *fsm.Refusal) Answer {
	a := Answer{ID: c.Identity(), Refusal: refusal}
	switch refusal.Code {
	case fsm.MalformedPayload, fsm.UnknownKey, fsm.SignatureInvalid:
		return a
	default:
	}
	o, err := n.outcomeOf(c)
	if err != nil {
		if !errors.Is(err, ErrIncomplete) {
			n.fail(err)
		}
		return Answer{ID: a.ID, Err: &UnknownOutcome{ID: a.ID}}
	}
	if o != nil {
		return Answer{ID: a.ID, Outcome: o}
	}
	return a
}
