package fsm

import (
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// ResizeStep is the number of nodes that join or leave in one change, so that a committee always has
// an odd size.
const ResizeStep = 2

// Reasons for which the committee cannot change its size.
const (
	reasonCommitteeSize = "committee_size"
	reasonTooManyFaulty = "too_many_faulty"
	reasonChangePending = "change_pending"
)

// apply seats a new node in the place of an active one.
func (b *ReplaceNode) apply(a *apply, _ []string) ([]Field, *Refusal) {
	old, refusal := a.s.activeNamed(b.Old)
	if refusal != nil {
		return nil, refusal
	}
	pending := a.s.pending()
	if pending != nil && (pending.Resizes() || pending.Old[0] != old.Seat) {
		return nil, a.s.refusePending()
	}
	change := Change{Old: []uint8{old.Seat}, Faulty: a.s.faulty()}
	joining, refusal := a.s.checkNewcomers(change, b.Newcomers())
	if refusal != nil {
		return nil, refusal
	}

	if pending != nil {
		a.abandonChange(proof.PolicySuperseded)
	}
	change = a.decideChange(change, joining)
	return []Field{{"old", old.Name}, {"new", joining[0].Name}, number("seat", uint64(change.New[0])), number("change", change.Number)}, nil
}

// apply seats two more nodes.
func (b *AddNodes) apply(a *apply, _ []string) ([]Field, *Refusal) {
	change, refusal := a.s.checkResize(len(b.Nodes), ResizeStep, b.Faulty)
	if refusal != nil {
		return nil, refusal
	}
	joining, refusal := a.s.checkNewcomers(change, b.Nodes)
	if refusal != nil {
		return nil, refusal
	}

	change = a.decideChange(change, joining)
	return append([]Field{{"new", a.s.namesOf(change.New)}}, a.s.resizeFacts(change)...), nil
}

// apply decides that two active nodes leave.
func (b *RemoveNodes) apply(a *apply, _ []string) ([]Field, *Refusal) {
	change, refusal := a.s.checkResize(len(b.Nodes), -ResizeStep, b.Faulty)
	if refusal != nil {
		return nil, refusal
	}
	for _, name := range b.Nodes {
		old, refusal := a.s.activeNamed(name)
		if refusal != nil {
			return nil, refusal
		}
		if slices.Contains(change.Old, old.Seat) {
			return nil, outOfRange("nodes")
		}
		change.Old = append(change.Old, old.Seat)
	}
	slices.Sort(change.Old)

	change = a.decideChange(change, nil)
	return append([]Field{{"old", a.s.namesOf(change.Old)}}, a.s.resizeFacts(change)...), nil
}

// resizeFacts describes the committee that follows a pending change.
func (s *state) resizeFacts(c Change) []Field {
	n := len(s.committeeAfter(c))
	return []Field{
		number("nodes", uint64(n)), number("cosigners", uint64(genesis.CosignersFor(n, c.Faulty))), number("faulty", uint64(c.Faulty)),
		number("change", c.Number),
	}
}

// apply cancels the pending change. b.Node must be a joining node, or one that is being removed.
func (b *CancelReplacement) apply(a *apply, _ []string) ([]Field, *Refusal) {
	m, known := a.s.memberNamed(b.Node)
	if !known {
		return nil, notFound("node", b.Node)
	}
	pending := a.s.pending()
	leaves := pending != nil && pending.Resizes() && slices.Contains(pending.Old, m.Seat)
	if m.Standing() != Joining && !leaves {
		return nil, refuse(InvalidTransition, Field{"node", m.Name}, Field{"current", m.Standing()}, Field{"allowed", Joining})
	}

	change := a.abandonChange(proof.PolicyCancelled)
	return []Field{{"node", m.Name}, number("change", change.Number)}, nil
}

// activeNamed finds an active member.
func (s *state) activeNamed(name string) (*member, *Refusal) {
	m, known := s.memberNamed(name)
	if !known {
		return nil, notFound("node", name)
	}
	if m.Standing() != Active {
		return nil, refuse(InvalidTransition, Field{"node", m.Name}, Field{"current", m.Standing()}, Field{"allowed", Active})
	}
	return m, nil
}

// refusePending refuses a change because another one is pending.
func (s *state) refusePending() *Refusal {
	pending := s.pending()
	return refuse(InvalidTransition, Field{"reason", reasonChangePending}, Field{"nodes", s.namesOf(slices.Concat(pending.Old, pending.New))})
}

// checkResize checks a command that lists so many nodes and changes the size by step. It returns
// the change with its f, which stays as it is unless the command has another one.
func (s *state) checkResize(listed, step int, faulty *uint32) (Change, *Refusal) {
	if listed != ResizeStep {
		return Change{}, outOfRange("nodes")
	}
	if s.pending() != nil {
		return Change{}, s.refusePending()
	}
	n := s.activeCount() + step
	if !genesis.ValidCommitteeSize(n) {
		return Change{}, refuse(InvalidTransition, Field{"reason", reasonCommitteeSize}, number("nodes", uint64(n)))
	}
	change := Change{Faulty: s.faulty()}
	if faulty != nil {
		change.Faulty = *faulty
	}
	if most := genesis.DefaultFaulty(n); change.Faulty > most {
		return Change{}, refuse(InvalidTransition, Field{"reason", reasonTooManyFaulty},
			number("nodes", uint64(n)), number("faulty", uint64(change.Faulty)), number("max", uint64(most)))
	}
	if s.changeCount() >= MaxSeats {
		return Change{}, limitExceeded("changes", MaxSeats)
	}
	return change, nil
}

// changeCount returns the number of changes of the committee in all eras.
func (s *state) changeCount() int {
	n := len(s.changes)
	for _, p := range s.past {
		n += len(p.Changes)
	}
	return n
}

// checkNewcomers checks the nodes that a change lets join, and returns their rows.
func (s *state) checkNewcomers(c Change, newcomers []Newcomer) ([]Member, *Refusal) {
	if len(s.allMembers())+len(newcomers) > MaxSeats {
		return nil, limitExceeded("seats", MaxSeats)
	}
	var joining []Member
	for _, b := range newcomers {
		n, err := b.Node.Open()
		if errors.Is(err, genesis.ErrNotSigned) {
			return nil, refuse(SignatureInvalid, Field{"field", "node"}, Field{"reason", "not_possessed"})
		}
		if err != nil {
			return nil, outOfRange("node")
		}
		if field := s.usedField(n, s.committeeAfter(c), joining); field != "" {
			return nil, refuse(InvalidTransition, Field{"node", n.Name}, Field{"field", field}, Field{"current", "used"}, Field{"allowed", "new"})
		}
		if s.genesis.PolicyOf([]genesis.Node{n}, 0).Validate() != nil {
			return nil, malformedField("node", "unsupported")
		}
		if b.SealedLogKey.Node != n.Name || !b.SealedLogKey.WellFormed() {
			return nil, outOfRange("sealed_log_key")
		}
		joining = append(joining, Member{Node: n, From: NoEnd, Until: NoEnd, SealedLogKey: &b.SealedLogKey})
	}
	return joining, nil
}

// usedField returns the first field of a new node that is not new, or "". No member may ever have
// had its name and keys, so that old signatures stay attributable. Its addresses must not be
// those of a node that stays, and it shares nothing with a node that joins beside it.
func (s *state) usedField(n genesis.Node, staying, beside []Member) string {
	if slices.ContainsFunc(s.allMembers(), func(m *member) bool { return m.Name == n.Name }) {
		return "name"
	}
	for _, m := range slices.Concat(staying, beside) {
		switch {
		case m.Name == n.Name:
			return "name"
		case m.PeerAddress == n.PeerAddress:
			return "peer_address"
		case m.APIAddress == n.APIAddress:
			return "api_address"
		}
	}
	for _, key := range []struct {
		field string
		raw   [32]byte
	}{{"node_key", n.NodeKey}, {"cosigner_key", n.CosignerKey}, {"sealing_key", n.SealingKey}, {"recovery_key", n.RecoveryKey}} {
		has := func(m Member) bool { return key.raw == m.SealingKey || slices.Contains(m.SigningKeys(), key.raw) }
		if s.keyUsed(key.raw) || slices.ContainsFunc(beside, has) {
			return key.field
		}
	}
	return ""
}

// keyUsed reports whether a member or principal has or ever had the key, or an outside witness has it.
func (s *state) keyUsed(raw [32]byte) bool {
	id := envelope.KeyIDOf(raw[:])
	_, registered := s.keys.Get(string(id[:]))
	return registered || s.isNodeKey(raw) ||
		slices.ContainsFunc(s.allMembers(), func(m *member) bool { return m.SealingKey == raw }) ||
		slices.ContainsFunc(s.witnessing.Witnesses, func(w proof.Witness) bool { return w.Key == raw })
}
