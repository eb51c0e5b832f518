package fsm

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// MaxSeats bounds how many nodes a cluster can have during its life: a seat is one
// byte.
const MaxSeats = 256

// Standings of a member.
const (
	// Joining: the node catches up and cosigns, but does not count yet.
	Joining = "joining"
	// Active: the node's clock statements, cosignatures and Raft vote count.
	Active = "active"
	// Retired: the node was replaced or removed, or its joining was cancelled. This is final.
	Retired = "retired"
)

// Member is a node that belongs to the committee, belonged to it, or is joining. Clock
// statements and cosignatures name it by its seat. The nodes of genesis have seats 0 to
// n-1, each later node gets the next number, and no number is used twice.
type Member struct {
	Seat uint8
	genesis.Node
	// From and Until bound the journal sizes at which the node's cosignature counts:
	// From is included, Until is not. Each is NoEnd until it is set.
	From, Until uint64
	// Seen reports that the log contains a signature by the node itself.
	Seen bool
	// SealedLogKey is the sealed log key of a node that genesis does not name.
	SealedLogKey *genesis.SealedKey
}

// Standing returns the current standing: Joining, Active or Retired.
func (m Member) Standing() string {
	switch {
	case m.Until != NoEnd:
		return Retired
	case m.From != NoEnd:
		return Active
	}
	return Joining
}

// CountsAt reports whether the member's cosignature counts on a checkpoint of that
// size.
func (m Member) CountsAt(size uint64) bool { return m.From <= size && size < m.Until }

// member is a Member with its decoded keys.
type member struct {
	Member
	node, cosigner *signature.PublicKey
}

// seat adds a member and gives it the next seat.
func (s *state) seat(m Member) error {
	node, err := signature.CheckPublicKey(m.NodeKey)
	if err != nil {
		return err
	}
	cosigner, err := signature.CheckPublicKey(m.CosignerKey)
	if err != nil {
		return err
	}
	if len(s.members) >= MaxSeats {
		return fmt.Errorf("more than %d seats", MaxSeats)
	}
	m.Seat = uint8(len(s.members))
	m.DisplayName = "" // it can change: see state.displayNames
	s.members = append(slices.Clone(s.members), &member{m, node, cosigner})
	return nil
}

// changeMember replaces a member's row by a changed copy.
func (s *state) changeMember(seat uint8, change func(*Member)) {
	changed := *s.members[seat]
	change(&changed.Member)
	s.members = slices.Clone(s.members)
	s.members[seat] = &changed
}

// markSeen records that the log contains a signature by the node itself.
func (s *state) markSeen(seat uint8) {
	if !s.members[seat].Seen {
		s.changeMember(seat, func(m *Member) { m.Seen = true })
	}
}

func (s *state) memberNamed(name string) (*member, bool) {
	for _, m := range s.members {
		if m.Name == name {
			return m, true
		}
	}
	return nil, false
}

// policyAt returns the policy that verifies checkpoints of that size. Its nodes are in
// order of seat.
func (s *state) policyAt(size uint64) proof.Policy {
	var nodes []genesis.Node
	founding, members, changes := s.eraAt(size)
	for _, m := range members {
		if m.CountsAt(size) {
			nodes = append(nodes, m.Node)
		}
	}
	return founding.PolicyOf(nodes, FaultyAt(founding, changes, size))
}

// Member finds a member by its seat.
func (v *View) Member(seat uint8) (Member, bool) {
	if int(seat) >= len(v.state.members) {
		return Member{}, false
	}
	return v.state.members[seat].Member, true
}

// MemberNamed finds a member by its name. Names are unique.
func (v *View) MemberNamed(name string) (Member, bool) {
	m, known := v.state.memberNamed(name)
	if !known {
		return Member{}, false
	}
	return m.Member, true
}

// Members returns all members that ever had a seat in this era, in order of seat.
func (v *View) Members() []Member { return rowsOf(v.state.members) }

func rowsOf(members []*member) []Member {
	return mapped(members, func(m *member) Member { return m.Member })
}

// MembersChanged reports whether the members or their changes may differ from those of an
// earlier view. It takes constant time.
func (v *View) MembersChanged(before *View) bool {
	return !sameSlice(v.state.members, before.state.members) || !sameSlice(v.state.changes, before.state.changes)
}

// sameSlice reports whether two slices are the same memory. The state copies a slice before it
// changes an element.
func sameSlice[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Policy returns the policy that verifies the next checkpoint.
func (v *View) Policy() proof.Policy { return v.PolicyAt(v.state.edge.Size()) }

// PolicyAt returns the policy that verifies checkpoints of that size. It never changes
// for a size that the journal has reached. An era that ended may also have checkpoints of
// larger sizes, which are verified by its own policy.
func (v *View) PolicyAt(size uint64) proof.Policy { return v.state.policyAt(size) }
