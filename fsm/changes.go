package fsm

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Change is one change of the committee: a node replaces another one, two nodes join, or two
// leave. The admins decide it; then it takes effect, is cancelled or is superseded.
type Change struct {
	// Number counts changes from 1.
	Number uint64
	// Old and New are the seats of the nodes that leave and that join, in ascending order.
	Old, New []uint8
	// Faulty is f, the number of nodes that may lie, once the change is in effect.
	Faulty uint32
	// Standing is one of the standings of a policy receipt.
	Standing string
	// Decided is the leaf of the receipt that made the change pending. Ended is the
	// leaf of the receipt that ended it, and 0 while it is pending.
	Decided, Ended uint64
	// Cut is the cut whose cosignatures brought the change into effect. Header is the
	// leaf of the entry header that contains them.
	Cut    Cut
	Header uint64
}

// Resizes reports whether the change gives the committee another number of nodes.
func (c Change) Resizes() bool { return len(c.Old) != len(c.New) }

// FaultyAt returns f of the committee that counts at a size, given the founding and the changes
// of its era.
func FaultyAt(founding *genesis.Signed, changes []Change, size uint64) uint32 {
	for _, c := range slices.Backward(changes) {
		if c.Standing == proof.PolicyEffective && c.Ended < size {
			return c.Faulty
		}
	}
	return founding.Faulty
}

// faulty returns f of the active members.
func (s *state) faulty() uint32 { return FaultyAt(s.genesis, s.changes, NoEnd) }

// needed returns k of the active members.
func (s *state) needed() int { return int(genesis.CosignersFor(s.activeCount(), s.faulty())) }

// Faulty returns f: how many of the active members may lie.
func (v *View) Faulty() int { return int(v.state.faulty()) }

// Changes returns all changes of the committee so far, in order.
func (v *View) Changes() []Change { return v.state.changes }

// Pending returns the change that has not taken effect yet, if there is one.
func (v *View) Pending() (Change, bool) {
	if c := v.state.pending(); c != nil {
		return *c, true
	}
	return Change{}, false
}

func (s *state) pending() *Change {
	if n := len(s.changes); n > 0 && s.changes[n-1].Standing == proof.PolicyPending {
		return &s.changes[n-1]
	}
	return nil
}

// needsCut reports whether the next entry should mark a cut. A change of the committee
// takes effect with the cosignatures of a cut, so new cuts are needed as long as it is
// pending.
func (s *state) needsCut() bool { return s.dirty || s.pending() != nil }

// decideChange makes a checked change pending, and seats its new nodes. The set of nodes that
// count stays the same until takeEffect.
func (a *apply) decideChange(change Change, joining []Member) Change {
	for _, m := range joining {
		change.New = append(change.New, uint8(len(a.s.members)))
		if err := a.s.seat(m); err != nil {
			panic("fsm: a node was checked and has no seat: " + err.Error())
		}
		a.s.setDisplayName(NamedNode, m.Name, m.DisplayName)
	}
	change.Number, change.Standing, change.Decided = uint64(len(a.s.changes))+1, proof.PolicyPending, a.s.edge.Size()
	a.s.changes = append(slices.Clone(a.s.changes), change)
	a.policyReceipt(change, a.s.committeeAfter(change), change.Faulty)
	return change
}

// abandonChange ends the pending change without effect. The seats of joining nodes are not
// used again.
func (a *apply) abandonChange(standing string) Change {
	change := a.endChange(standing)
	for _, seat := range change.New {
		a.s.changeMember(seat, func(m *Member) { m.Until = change.Ended + 1 })
	}
	a.policyReceipt(change, a.s.committee(), a.s.faulty())
	return change
}

// endChange ends the pending change; its last receipt will be the next leaf.
func (a *apply) endChange(standing string) Change {
	change := *a.s.pending()
	change.Standing, change.Ended = standing, a.s.edge.Size()
	a.storeChange(change)
	return change
}

func (a *apply) storeChange(c Change) {
	a.s.changes = slices.Clone(a.s.changes)
	a.s.changes[c.Number-1] = c
}

// CompletesChange reports whether a tick with these valid cosignatures brings the pending change
// of the committee into effect.
func (v *View) CompletesChange(c *Cosigned) bool { return v.state.completesChange(c) }

// completesChange reports whether the cosigned cut includes the pending decision, and all
// necessary nodes cosigned it. k nodes of the committee at that size are a condition for
// every header.
//
// A replacement needs the new node, which proves that it caught up and computed the same root.
// It replaces at most one of those k, so k nodes of the new committee cosigned too. Another
// size needs every node of the new committee: a node that missed the decision would wait for
// the signatures of a committee that no longer exists.
func (s *state) completesChange(c *Cosigned) bool {
	pending := s.pending()
	if cut, _ := s.cutNumbered(c.Cut); pending == nil || cut.Size <= pending.Decided {
		return false
	}
	for _, m := range s.committeeAfter(*pending) {
		signed := slices.ContainsFunc(c.Signatures, func(sig Cosignature) bool { return sig.Node == m.Seat })
		if !signed && (pending.Resizes() || m.Standing() == Joining) {
			return false
		}
	}
	return true
}

// takeEffect brings the pending change into effect if the cosignatures complete it.
//
// Only a tick can bring a change into effect. A leader has only one pending tick, and
// it collects the clock statements of the next one after this one is applied.
func (a *apply) takeEffect(cut Cut, c *Cosigned) {
	if len(a.entry.ClockStatements) == 0 || !a.s.completesChange(c) {
		return
	}
	change := a.endChange(proof.PolicyEffective)
	change.Cut, change.Header = cut, a.result.FirstLeaf
	a.storeChange(change)
	for _, seat := range change.Old {
		a.s.changeMember(seat, func(m *Member) { m.Until = change.Ended + 1 })
	}
	for _, seat := range change.New {
		a.s.changeMember(seat, func(m *Member) { m.From = change.Ended + 1 })
	}
	a.policyReceipt(change, a.s.committee(), change.Faulty)
}

// activeCount returns the number of active members.
func (s *state) activeCount() int {
	n := 0
	for _, m := range s.members {
		if m.Standing() == Active {
			n++
		}
	}
	return n
}

// committee returns the active members in order of seat.
func (s *state) committee() []Member { return s.committeeAfter(Change{}) }

// committeeAfter returns the active members as they will be when the change is in
// effect.
func (s *state) committeeAfter(c Change) []Member {
	var after []Member
	for _, m := range s.members {
		if slices.Contains(c.New, m.Seat) || m.Standing() == Active && !slices.Contains(c.Old, m.Seat) {
			after = append(after, m.Member)
		}
	}
	return after
}

func nodesOf(members []Member) []genesis.Node {
	return mapped(members, func(m Member) genesis.Node { return m.Node })
}

func policyNodes(members []Member) []proof.PolicyNode {
	return mapped(members, func(m Member) proof.PolicyNode { return m.InPolicy(m.Seat) })
}

// namesOf returns the names of seats, separated by commas.
func (s *state) namesOf(seats []uint8) string {
	return joinNames(mapped(seats, func(seat uint8) string { return s.members[seat].Name }))
}

// NamesOf returns the names of seats that exist, separated by commas.
func (v *View) NamesOf(seats []uint8) string { return v.state.namesOf(seats) }

// policyReceipt appends the receipt of one step of a change, with the policy that
// follows.
func (a *apply) policyReceipt(c Change, committee []Member, faulty uint32) {
	s := a.s
	policy := s.genesis.PolicyOf(nodesOf(committee), faulty)
	body := &PolicyReceipt{
		ReceiptHead: a.head(KindPolicy), Change: c.Number, Standing: c.Standing,
		Old: s.namesOf(c.Old), New: s.namesOf(c.New), Decided: c.Decided,
		Previous: s.policyAt(c.Decided).Hash(), Policy: policy.Hash(), Cosigners: uint32(policy.K), Nodes: policyNodes(committee),
	}
	if c.Standing == proof.PolicyEffective {
		body.Transition = &proof.Transition{Cut: c.Cut.Number, Size: c.Cut.Size, Root: c.Cut.Root}
	}
	a.receipt(KindPolicy, body)
}
