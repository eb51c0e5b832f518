package cluster

import (
	"cmp"
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/journal"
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
// the refusal. Without the history to tell the two apart, the outcome is unknown.
func (n *Node) answerRefused(c *fsm.Command, refusal *fsm.Refusal) Answer {
	a := Answer{ID: c.Identity(), Refusal: refusal}
	switch refusal.Code {
	case fsm.MalformedPayload, fsm.UnknownKey, fsm.SignatureInvalid:
		return a
	default:
	}
	o, err := n.outcomeOf(c)
	switch {
	case o != nil:
		return Answer{ID: a.ID, Outcome: o}
	case err == nil:
		return a
	case lacksHistory(err) && n.View().Check(c) == nil:
		return a // only its rule refuses it, so its nonce is unused
	}
	return n.answerUnknown(a.ID, err)
}

// standing answers with the outcome that stands for a command. If o consumed nothing, another one may have taken effect.
func (n *Node) standing(o *fsm.Outcome) Answer {
	if !o.Unconsumed {
		return Answer{ID: o.ID, Outcome: o}
	}
	first, err := n.outcome(o.ID)
	if err != nil {
		return n.answerUnknown(o.ID, err)
	}
	return Answer{ID: o.ID, Outcome: cmp.Or(first, o)}
}

// answerUnknown answers a command whose outcome could not be looked up. Another node may have the missing history.
func (n *Node) answerUnknown(id fsm.Identity, err error) Answer {
	n.failUnlessHistoryLacks(err)
	return Answer{ID: id, Err: &UnknownOutcome{ID: id}}
}

// failUnlessHistoryLacks ends the node after a failed look-up, unless a gap or damage is the cause.
func (n *Node) failUnlessHistoryLacks(err error) {
	if !lacksHistory(err) {
		n.fail(err)
	}
}

// lacksHistory reports whether a read has failed because of a gap or of damage.
func lacksHistory(err error) bool {
	return errors.Is(err, ErrIncomplete) || errors.Is(err, journal.ErrUnreadable)
}
