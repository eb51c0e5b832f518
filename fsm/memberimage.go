package fsm

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// imageMembers writes the committees of all eras. The row of an era follows the members and
// changes of the era that it ended.
func (s *state) imageMembers(c *coder, write func(tag uint8, fields func()) bool) {
	one := func(members []*member, changes []Change) {
		for _, m := range members {
			write(rowMember, func() { c.member(&m.Member) })
		}
		for _, change := range changes {
			write(rowChange, func() { c.change(&change) })
		}
	}
	for i, p := range s.past {
		one(p.members, p.Changes)
		write(rowEra, func() { c.Text(new(string(s.genesis.Eras()[i].Envelope.JSON()))); c.U64(&p.cuts) })
	}
	one(s.members, s.changes)
}

// member codes a member. The seat is not written: it is the position of the row. The same holds for
// the number of a Change.
func (c *coder) member(m *Member) {
	c.Text(&m.Name)
	for _, key := range [...]*[32]byte{&m.NodeKey, &m.CosignerKey, &m.SealingKey, &m.RecoveryKey} {
		c.Bytes(key[:])
	}
	c.Text(&m.PeerAddress, &m.APIAddress)
	c.U64(&m.From, &m.Until)
	sealed := m.SealedLogKey != nil
	if c.Flag(&m.Seen, &sealed); !sealed {
		return
	}
	if c.Reading() {
		m.SealedLogKey = &genesis.SealedKey{Node: m.Name}
	}
	c.Blob(&m.SealedLogKey.Enc, &m.SealedLogKey.Ciphertext)
	c.Require(m.SealedLogKey.WellFormed(), "the sealed log key is malformed")
}

func (c *coder) change(change *Change) {
	c.Blob(&change.Old, &change.New)
	c.U32(&change.Faulty)
	c.Text(&change.Standing)
	c.U64(&change.Decided, &change.Ended)
	c.cut(&change.Cut)
	c.U64(&change.Header)
}

// loadEra reads the row of an era. The members and changes before it are those of the era
// that it ended.
func (s *state) loadEra(c *coder) error {
	var file string
	var cuts uint64
	c.Text(&file)
	c.U64(&cuts)
	e, err := genesis.ParseEraText([]byte(file))
	if err != nil {
		return err
	}
	s.past = append(s.past, PastEra{Founding: s.genesis, Size: e.Start.Size, Changes: s.changes, members: s.members, cuts: cuts})
	s.genesis, s.members, s.changes = s.genesis.InEra(e), nil, nil
	return nil
}

// An eraRecord is the history of one era's committee.
type eraRecord struct {
	founding   *genesis.Signed
	members    []*member
	changes    []Change
	from, size uint64 // number of leaves at its beginning and its end
	cuts       uint64 // number of all cuts until its end
}

// consistentMembers checks for each era that its founding and the changes lead to exactly
// its members.
func (s *state) consistentMembers() error {
	from := uint64(0)
	for i, p := range s.past {
		record := eraRecord{p.Founding, p.members, p.Changes, from, p.Size, p.cuts}
		if err := record.check(); err != nil {
			return err
		}
		if p.Size < from || p.Size >= s.edge.Size() || p.cuts > s.cutCount {
			return fmt.Errorf("era %d ends with %d leaves and %d cuts", i, p.Size, p.cuts)
		}
		if err := s.consistentEra(s.genesis.Eras()[i], p); err != nil {
			return err
		}
		from = p.Size + 1
	}
	record := eraRecord{s.genesis, s.members, s.changes, from, s.edge.Size(), s.cutCount}
	if err := record.check(); err != nil {
		return err
	}
	return s.consistentNames()
}

// consistentEra checks an era file as BeginEra does, as far as the rows show it.
func (s *state) consistentEra(e *genesis.SignedEra, before PastEra) error {
	if e.Cluster != s.genesis.Cluster || e.Previous != before.Founding.Era() {
		return fmt.Errorf("era %d does not follow era %s", e.Number, before.Founding.Era())
	}
	if err := e.CheckSigned(); err != nil {
		return err
	}
	return s.checkRecovery(e)
}

func (r eraRecord) check() error {
	expected := make([]Member, 0, len(r.members))
	for _, n := range r.founding.Nodes {
		expected = append(expected, Member{Node: n, From: r.from, Until: NoEnd})
	}
	leaf := r.from
	for i, c := range r.changes {
		last := i == len(r.changes)-1
		if err := r.checkChange(c, leaf, last); err != nil {
			return err
		}
		if !fitsSeats(c, expected, FaultyAt(r.founding, r.changes[:i], NoEnd)) {
			return fmt.Errorf("change %d replaces the seats %v by %v, with f = %d", c.Number, c.Old, c.New, c.Faulty)
		}
		leaf = max(c.Decided, c.Ended)
		expected = seatsAfter(c, expected)
	}
	if len(r.members) != len(expected) {
		return fmt.Errorf("%d members, and the changes lead to %d", len(r.members), len(expected))
	}
	for i, want := range expected {
		m := r.members[i]
		want.DisplayName = m.DisplayName // it has a row of its own, and can change
		if m.From != want.From || m.Until != want.Until || want.Name != "" && m.Node != want.Node || (want.Name == "") != (m.SealedLogKey != nil) {
			return fmt.Errorf("member %s in seat %d is not the one that the changes lead to", m.Name, i)
		}
	}
	return nil
}

// fitsSeats reports whether a change is possible for these members, of which faulty may lie.
func fitsSeats(c Change, members []Member, faulty uint32) bool {
	n := len(c.New) - len(c.Old)
	for _, m := range members {
		if m.Standing() == Active {
			n++
		}
	}
	ok := len(c.Old)+len(c.New) == ResizeStep && genesis.ValidCommitteeSize(n) && c.Faulty <= genesis.DefaultFaulty(n) &&
		(c.Resizes() || c.Faulty == faulty)
	for i, seat := range c.Old {
		ok = ok && int(seat) < len(members) && members[seat].Standing() == Active && (i == 0 || seat > c.Old[i-1])
	}
	for i, seat := range c.New {
		ok = ok && int(seat) == len(members)+i
	}
	return ok
}

// seatsAfter records a change in the members. Those that it seats get no name.
func seatsAfter(c Change, members []Member) []Member {
	joined := Member{From: NoEnd, Until: NoEnd}
	switch c.Standing {
	case proof.PolicyEffective:
		joined.From = c.Ended + 1
		for _, seat := range c.Old {
			members[seat].Until = c.Ended + 1
		}
	case proof.PolicyCancelled, proof.PolicySuperseded:
		joined.Until = c.Ended + 1
	}
	for range c.New {
		members = append(members, joined)
	}
	return members
}

// checkChange checks that the data of a change fit its standing. leaf is the last leaf of
// the change before.
func (r eraRecord) checkChange(c Change, leaf uint64, last bool) error {
	closed := c.Ended > c.Decided && c.Ended < r.size
	ok := c.Decided > leaf && c.Decided < r.size
	switch c.Standing {
	case proof.PolicyPending:
		ok = ok && last && c.Ended == 0 && c.Cut == Cut{} && c.Header == 0
	case proof.PolicyEffective:
		ok = ok && closed && c.Cut.Number <= r.cuts && c.Cut.Size > c.Decided && c.Header >= c.Cut.Size && c.Header < c.Ended
	case proof.PolicyCancelled, proof.PolicySuperseded:
		ok = ok && closed && c.Cut == Cut{} && c.Header == 0
	default:
		ok = false
	}
	if !ok {
		return fmt.Errorf("change %d, %s at leaf %d, decided at %d, is none that a history leads to", c.Number, c.Standing, c.Ended, c.Decided)
	}
	return nil
}

// consistentNames checks that no two members share a name or a key.
func (s *state) consistentNames() error {
	seen := map[string]bool{}
	for _, m := range s.allMembers() {
		for _, mark := range []string{m.Name, string(m.NodeKey[:]), string(m.CosignerKey[:]), string(m.SealingKey[:]), string(m.RecoveryKey[:])} {
			if seen[mark] {
				return fmt.Errorf("member %s has the name or a key of another", m.Name)
			}
			seen[mark] = true
		}
	}
	return nil
}
