package api

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// An Addition is what an admin has added to a command that waits for signatures: her signature on it, or
// her signed decision not to sign it.
type Addition struct {
	Admin     string
	Signature envelope.Signature // on the command, or on the decision
	Decision  *envelope.Envelope // nil for a signature on the command
	Nodes     int                // that say whose key it is; 0 if there is no doubt
}

// Merged has at most one signature and one decision of each admin.
type Merged struct {
	Signed    []Addition
	Declined  []Addition
	Withdrawn []Addition // signatures of admins who have declined
}

// Merge merges additions to one command. The result does not depend on their order, nor on what was
// merged before.
//
// Of several signatures of an admin, the one with the smallest key id stays, and so does her decision. A
// decision removes her signature, even if that came later. Where nodes only say whose key it is, the word of
// more nodes counts more. So one node that lies cannot remove a signature, or displace it with keys that it
// has invented.
func Merge(all []Addition) (m Merged) {
	all = slices.SortedFunc(slices.Values(all), compareAdditions)
	declined := map[envelope.KeyID]bool{}
	var signed []Addition
	for _, a := range all {
		if a.Decision != nil {
			declined[a.Signature.KeyID] = true
			m.Declined = addFirst(m.Declined, a)
		} else {
			signed = addFirst(signed, a)
		}
	}
	for _, a := range signed {
		if declined[a.Signature.KeyID] || slices.ContainsFunc(m.Declined, func(d Addition) bool { return d.Admin == a.Admin && d.Nodes >= a.Nodes }) {
			m.Withdrawn = append(m.Withdrawn, a)
		} else {
			m.Signed = append(m.Signed, a)
		}
	}
	return m
}

// addFirst appends an addition unless there is one of the same admin or key.
func addFirst(list []Addition, a Addition) []Addition {
	if slices.ContainsFunc(list, func(b Addition) bool { return b.Admin == a.Admin || b.Signature.KeyID == a.Signature.KeyID }) {
		return list
	}
	return append(list, a)
}

// compareAdditions orders additions by preference. All that differ have an order.
func compareAdditions(a, b Addition) int {
	return cmp.Or(
		cmp.Compare(b.Nodes, a.Nodes), bytes.Compare(a.Signature.KeyID[:], b.Signature.KeyID[:]), cmp.Compare(a.Admin, b.Admin),
		bytes.Compare(a.reason(), b.reason()), bytes.Compare(a.Signature.Sig[:], b.Signature.Sig[:]),
	)
}

// reason returns the payload of a decision.
func (a Addition) reason() []byte {
	if a.Decision == nil {
		return nil
	}
	return a.Decision.Payload
}
