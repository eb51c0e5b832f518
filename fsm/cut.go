package fsm

import (
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// The digest of a frozen state is in the receipt of a later cut. This lag leaves time to compute the digest outside of
// Apply. From rules 4 on it grows by a cut for each rowsPerCut rows.
const (
	minDigestLag = 4
	maxDigestLag = 256
	rowsPerCut   = 1 << 15
)

// DigestLag returns the number of cuts between a frozen state and the receipt with its digest. It follows the size of
// the present state, so it can change while a digest is owed.
func (v *View) DigestLag() uint64 { return v.state.digestLag() }

// DigestDue returns the number of the cut whose receipt will have the digest of the frozen state, at the present lag. It
// returns false if no digest is owed.
func (v *View) DigestDue() (cut uint64, owed bool) { return v.state.digestDue() }

func (s *state) digestDue() (cut uint64, owed bool) {
	return s.digestAt.cut + s.digestLag(), s.digestAt.cut != 0
}

func (s *state) digestLag() uint64 {
	if s.rules.number < rules4 {
		return minDigestLag
	}
	return uint64(min(minDigestLag+s.rows()/rowsPerCut, maxDigestLag))
}

// rows counts the rows of the large tables. A snapshot restores each of them.
func (s *state) rows() int {
	return s.oracle.Rows() + s.book.Size() + s.lanes.Len() + s.due.Len() + s.references.Len()
}

// owesDigest reports whether the receipt of a cut has the digest. Call it before the cut's entry changes the state.
func (s *state) owesDigest(cut uint64) bool {
	due, owed := s.digestDue()
	return owed && cut >= due
}

// frozenGrowth is the number of leaves after which another state is frozen within an
// epoch. A node that starts from a frozen state must apply everything since.
const frozenGrowth = 1 << 18

// mustFreeze reports whether the state before a cut made now must be frozen. This is so
// at the first cut of an era, of an epoch, and beyond each multiple of frozenGrowth, unless
// the digest of an earlier state is still owed.
func (s *state) mustFreeze(epoch uint64) bool {
	if s.digestAt.cut != 0 {
		return false
	}
	last := uint64(0)
	if n := len(s.cuts); n > 0 {
		last = s.cuts[n-1].Size
	} else if len(s.past) > 0 {
		return true
	}
	return epoch > s.digestAt.epoch || s.edge.Size()/frozenGrowth > last/frozenGrowth
}

// recordCut records a cut: the size and root just before this entry's own leaves.
// before is the state just before the entry if it must be frozen, and nil otherwise.
// owed means that the receipt has the digest of the frozen state.
func (a *apply) recordCut(cut Cut, before *View, owed bool) {
	s := a.s
	s.cutCount = cut.Number
	kept := s.cuts
	if len(kept) >= keptCuts {
		kept = kept[len(kept)-keptCuts+1:]
	}
	s.cuts = append(append(make([]Cut, 0, keptCuts), kept...), cut)
	a.result.Cut = &cut
	body := &CutReceipt{
		ReceiptHead: a.head(KindCut), Cut: cut.Number, Size: cut.Size, Root: cut.Root, OutcomeChain: s.seed.mac(s.chain[:]),
	}
	if owed {
		body.Digest = &CutDigest{Cut: s.digestAt.cut, Value: owedDigest(a.m.frozen, a.m.digest)}
		s.digestAt.cut = 0
		a.m.frozen, a.m.digest = nil, nil
	}
	if before != nil {
		s.digestAt = digestAt{epoch: s.epoch(), cut: cut.Number}
		a.m.frozen, a.m.digest = before, nil
		a.result.Frozen = before
	}
	a.receipt(KindCut, body)
}

// owedDigest returns the digest of the frozen state. It computes the digest if nobody
// supplied it.
func owedDigest(frozen *View, supplied *[32]byte) [32]byte {
	if supplied != nil {
		return *supplied
	}
	return frozen.Digest()
}

// cutNumbered finds one of the newest cuts.
func (s *state) cutNumbered(n uint64) (Cut, bool) {
	for _, c := range s.cuts {
		if c.Number == n {
			return c, true
		}
	}
	return Cut{}, false
}

// checkCosigned checks cosignatures of a known cut. They must be valid and in order of
// seat, and at least k of them must be by nodes that count at the cut's size.
//
// The cosignatures of other nodes must be valid too. That of a joining node shows that
// it caught up. That of a node whose standing changed since the leader collected it
// does no harm.
//
// Validity follows the rule by which everybody verifies receipts. A cosignature that
// only ZIP-215 accepts would make a cut final here and nowhere else, and would permit a
// change of the committee that no policy chain can prove.
func (m *Machine) checkCosigned(c *Cosigned) bool {
	if c == nil {
		return true
	}
	cut, known := m.state.cutNumbered(c.Cut)
	if !known {
		return false
	}
	checkpoint := m.state.checkpoint(cut)
	counted := 0
	for i, sig := range c.Signatures {
		if i > 0 && sig.Node <= c.Signatures[i-1].Node || int(sig.Node) >= len(m.state.members) {
			return false
		}
		signer := m.state.members[sig.Node]
		if !signer.cosigner.VerifyExact(proof.CosignedMessage(sig.Time, checkpoint), &c.Signatures[i].Sig) {
			return false
		}
		if signer.CountsAt(cut.Size) {
			counted++
		}
	}
	return counted >= m.state.policyAt(cut.Size).K
}

func (s *state) checkpoint(c Cut) proof.Checkpoint {
	return proof.Checkpoint{Origin: s.genesis.Origin(), Size: c.Size, Root: c.Root}
}

// recordCosigned remembers the newest final cut and the nodes whose signatures are in
// the log.
func (a *apply) recordCosigned() {
	for _, st := range a.entry.ClockStatements {
		a.s.markSeen(st.Node)
	}
	c := a.entry.Cosigned
	if c == nil {
		return
	}
	for _, sig := range c.Signatures {
		a.s.markSeen(sig.Node)
	}
	cut, _ := a.s.cutNumbered(c.Cut)
	if cut.Number > a.s.final.Number {
		a.s.final = cut
	}
	a.takeEffect(cut, c)
}
