package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/treasury"
)

// PastEra is an era that ended, because too few nodes were left.
type PastEra struct {
	// Founding was in force in the era. Its committee is that of the beginning.
	Founding *genesis.Signed
	// Size is the number of leaves at the end, as far as the next era has them.
	Size    uint64
	Changes []Change

	members []*member
	cuts    uint64 // number of all cuts until the end
}

// Members returns all members that ever had a seat in the era, in order of seat.
func (p PastEra) Members() []Member { return rowsOf(p.members) }

// PastEras returns the eras before the current one, oldest first.
func (v *View) PastEras() []PastEra { return v.state.past }

// PlanEra returns the parts of the next era's file that follow from this state: all but the
// nodes, the keys and the reason. checkpoint is the newest final checkpoint that the state
// includes, and chain the policy chain up to it or further.
func (v *View) PlanEra(checkpoint []byte, chain []proof.Step) (genesis.Era, error) {
	signatures, err := proof.LogSignatures(chain)
	if err != nil {
		return genesis.Era{}, err
	}
	// The chain of a backup can be newer than its checkpoint. checkLastCheckpoint reports a malformed one.
	if last, err := proof.ReadCheckpoint(checkpoint); err == nil {
		signatures = signatures[:min(len(signatures), len(EffectiveBefore(v.state.changes, last.Size)))]
	}
	e := genesis.Era{
		Cluster: v.Cluster(), Number: uint64(len(v.state.past)) + 1, Previous: v.Era(), Checkpoint: string(checkpoint), LogSignatures: signatures,
		Start: genesis.Start{Size: v.TreeSize(), Root: v.Root(), Entry: v.Number()},
	}
	return e, v.state.checkLastCheckpoint(&genesis.SignedEra{Era: e})
}

// BeginEra applies the file of a new era: its nodes continue the journal, and the balances,
// keys and nonces stay. The state must be exactly the one that the file begins with. The
// file becomes one leaf; the receipts of its effects follow.
//
// Unlike Apply, it can fail, and then it changes nothing. An [*EraError] names the reason.
func (m *Machine) BeginEra(e *genesis.SignedEra) (*Result, error) {
	s := m.state
	if err := s.checkEra(e); err != nil {
		return nil, err
	}

	a := &apply{m: m, s: s, result: &Result{FirstLeaf: s.edge.Size(), FirstOrdinal: s.commands}}
	s.endEra(e)
	a.leaf(append([]byte{LeafEra}, e.Envelope.JSON()...))
	s.seatEra(e)
	m.frozen, m.digest = nil, nil
	a.renewAdmins(e.AdminKeys)
	a.holdOutflows(e)
	a.dropDelayed()
	a.checkTreasury()
	s.dirty = true
	return a.finish(), nil
}

// endEra moves the committee to the list of past eras and puts the new founding in force.
// Nobody can cosign a cut of the old era any more, or needs a digest of its states.
func (s *state) endEra(e *genesis.SignedEra) {
	ended := PastEra{Founding: s.genesis, Size: s.edge.Size(), Changes: s.changes, members: s.members, cuts: s.cutCount}
	s.past = append(slices.Clone(s.past), ended)
	s.genesis = s.genesis.InEra(e)
	s.members, s.changes = nil, nil
	s.cuts, s.final, s.digestAt.cut = nil, Cut{}, 0
}

// seatEra seats the nodes of a new era. They count for all checkpoints that include its file.
func (s *state) seatEra(e *genesis.SignedEra) {
	for _, n := range e.Nodes {
		if err := s.seat(Member{Node: n, From: s.edge.Size(), Until: NoEnd}); err != nil {
			panic("fsm: a node of the new era was checked and has no seat: " + err.Error())
		}
		s.setDisplayName(NamedNode, n.Name, n.DisplayName)
	}
}

// renewAdmins gives admins their new keys and ends all old ones.
func (a *apply) renewAdmins(keys []genesis.AdminKey) {
	for _, admin := range keys {
		for _, old := range a.s.liveKeysOf(admin.Principal, genesis.RoleAdmin) {
			a.s.endKey(old, a.s.clock.height)
		}
		for _, raw := range admin.Keys() {
			a.s.addKey(admin.Principal, mustKey(raw), RoleScopes(genesis.RoleAdmin))
		}
	}
}

// recoveryName stands in receipts where otherwise the name of a principal is.
const recoveryName = "recovery"

// heldBriefly is the value of state.heldUntil after a recovery without new admin keys. The admins may end that pause at once.
const heldBriefly = 1

// checkHold refuses a decision about money while the admins' keys are new from a recovery. The owners of the money need that
// time to notice a recovery that nobody wanted.
func (s *state) checkHold() *Refusal {
	if s.heldUntil > heldBriefly && s.clock.height < s.heldUntil {
		return refuse(Paused, Field{"scope", treasury.ScopeAll}, number("height", s.clock.height), number("until", s.heldUntil))
	}
	return nil
}

// RecoveryPaused reports whether the pause that a recovery began is still in force.
func (v *View) RecoveryPaused() bool { return v.state.heldUntil > 0 }

// holdOutflows pauses all outflows. Entries behind the start are lost, and with them maybe
// records of payments. So nobody knows whether an open withdrawal was paid, until somebody
// compares the bank statement.
func (a *apply) holdOutflows(e *genesis.SignedEra) {
	a.recordTreasury(a.s.book.DoubtWithdrawals(treasuryClock(a.s), recoveryName))
	a.s.heldUntil = max(a.s.heldUntil, heldBriefly)
	if len(e.AdminKeys) > 0 {
		a.s.heldUntil = a.s.clock.height + a.s.genesis.RecoveryPause()
	}
	if a.s.book.Pause(treasury.ScopeAll) != nil {
		return // it is paused already
	}
	a.receipt(KindPause, &PauseReceipt{
		ReceiptHead: a.head(KindPause), Identity: e.Hash, Scope: treasury.ScopeAll, By: recoveryName, Reason: e.Reason, TreasuryHeight: a.s.book.Height(),
	})
}

// eraAt returns the founding, the members and the changes of the era that has a size.
func (s *state) eraAt(size uint64) (*genesis.Signed, []*member, []Change) {
	for _, p := range s.past {
		if size <= p.Size {
			return p.Founding, p.members, p.Changes
		}
	}
	return s.genesis, s.members, s.changes
}

// allMembers returns the members of all eras. Each has used one seat.
func (s *state) allMembers() (all []*member) {
	for _, p := range s.past {
		all = append(all, p.members...)
	}
	return append(all, s.members...)
}

// EraFault is the stable name of the reason why an era cannot begin.
type EraFault string

// The reasons, in the order of the checks.
const (
	EraUnsigned        EraFault = "unsigned"         // a key that the file names has not signed it
	EraOtherCluster    EraFault = "other_cluster"    // the file is for another cluster
	EraNotNext         EraFault = "not_next"         // the file does not follow the current era
	EraOtherStart      EraFault = "other_start"      // the journal is not the one that the file begins with
	EraOtherCheckpoint EraFault = "other_checkpoint" // its last checkpoint is not one of this journal
	EraOtherRecovery   EraFault = "other_recovery"   // not the recovery keys of a majority of the seats
	EraUsedNode        EraFault = "used_node"        // a node's name or key was used before
	EraNoSeats         EraFault = "no_seats"         // the cluster has used up its seats
	EraOtherAdmin      EraFault = "other_admin"      // a new key is not for an existing admin
)

// An EraError reports why an era cannot begin.
type EraError struct {
	Fault EraFault
	Err   error
}

func (e *EraError) Error() string { return "the new era cannot begin: " + e.Err.Error() }
func (e *EraError) Unwrap() error { return e.Err }

func refuseEra(fault EraFault, format string, args ...any) error {
	return &EraError{fault, fmt.Errorf(format, args...)}
}

var errOtherCheckpoint = errors.New("the journal has no cut with the root of the file's checkpoint")

// checkEra makes all checks of BeginEra.
func (s *state) checkEra(e *genesis.SignedEra) error {
	if err := e.CheckSigned(); err != nil {
		return &EraError{EraUnsigned, err}
	}
	switch {
	case e.Cluster != s.genesis.Cluster:
		return refuseEra(EraOtherCluster, "its file is for cluster %x, this is cluster %s", e.Cluster, s.genesis.ClusterID())
	case e.Previous != s.era():
		return refuseEra(EraNotNext, "its file follows era %s, the journal is in era %s", e.Previous, s.era())
	case e.Start.Size != s.edge.Size() || e.Start.Root != s.edge.Root() || e.Start.Entry != s.number:
		return refuseEra(EraOtherStart, "its file begins after entry %d, with %d leaves and root %s; the journal is at entry %d, with %d leaves and root %s",
			e.Start.Entry, e.Start.Size, e.Start.Root, s.number, s.edge.Size(), s.edge.Root())
	}
	for _, check := range []func(*genesis.SignedEra) error{s.checkLastCheckpoint, s.checkRecovery, s.checkEraNodes, s.checkEraAdmins} {
		if err := check(e); err != nil {
			return err
		}
	}
	return nil
}

// checkLastCheckpoint checks the final checkpoint of the old era, and the old log key's
// signatures under each transition up to it. Without them, no policy chain could prove the
// new era.
func (s *state) checkLastCheckpoint(e *genesis.SignedEra) error {
	claimed, err := proof.ReadCheckpoint([]byte(e.Checkpoint))
	if err != nil {
		return &EraError{EraOtherCheckpoint, err}
	}
	cp, _, err := proof.VerifyCheckpoint(s.policyAt(claimed.Size), []byte(e.Checkpoint))
	if err != nil {
		return &EraError{EraOtherCheckpoint, err}
	}
	at := Cut{Size: cp.Size, Root: cp.Root}
	known := at == Cut{Size: s.edge.Size(), Root: s.edge.Root()} || at == Cut{Size: s.final.Size, Root: s.final.Root} ||
		slices.ContainsFunc(s.cuts, func(c Cut) bool { return at == Cut{Size: c.Size, Root: c.Root} })
	if !known {
		return &EraError{EraOtherCheckpoint, errOtherCheckpoint}
	}
	transitions := EffectiveBefore(s.changes, cp.Size)
	if len(transitions) != len(e.LogSignatures) {
		return refuseEra(EraOtherCheckpoint, "its file has %d signatures of the old log key, for %d changes of the committee", len(e.LogSignatures), len(transitions))
	}
	logKey := mustKey(s.genesis.LogKey)
	for i, c := range transitions {
		if !logKey.VerifyExact([]byte(s.checkpoint(c.Cut).Text()), &e.LogSignatures[i]) {
			return refuseEra(EraOtherCheckpoint, "signature %d of the old log key is not valid for change %d of the committee", i+1, c.Number)
		}
	}
	return nil
}

// EffectiveBefore returns the changes whose effect a tree of that size includes.
func EffectiveBefore(changes []Change, size uint64) []Change {
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return c.Standing != proof.PolicyEffective || c.Ended >= size })
}

// checkRecovery checks that recovery keys of a majority sign: of the committee that the last
// final checkpoint shows to everybody, and of the one at the end, if it has changed since.
func (s *state) checkRecovery(e *genesis.SignedEra) error {
	if s.given.Trusts(e) {
		return nil
	}
	last, _ := proof.ReadCheckpoint([]byte(e.Checkpoint)) // checkLastCheckpoint has read it
	for _, size := range []uint64{last.Size, e.Start.Size} {
		_, members, _ := s.eraAt(size)
		counting := slices.DeleteFunc(rowsOf(members), func(m Member) bool { return !m.CountsAt(size) })
		if err := proof.CheckRecovery(policyNodes(counting), e.RecoverySigners); err != nil {
			return &EraError{EraOtherRecovery, err}
		}
	}
	return nil
}

// checkEraNodes checks that all names and keys of the new nodes are new.
func (s *state) checkEraNodes(e *genesis.SignedEra) error {
	for _, m := range s.allMembers() {
		if slices.ContainsFunc(e.Nodes, func(n genesis.Node) bool { return n.Name == m.Name }) {
			return refuseEra(EraUsedNode, "the name %s was used by an earlier node", m.Name)
		}
	}
	if seats := len(s.allMembers()) + len(e.Nodes); seats > MaxSeats {
		return refuseEra(EraNoSeats, "with its nodes the cluster would have had %d seats, more than %d", seats, MaxSeats)
	}
	if s.keyUsed(e.LogKey) {
		return refuseEra(EraUsedNode, "its log key was used before")
	}
	for _, n := range e.Nodes {
		for _, key := range append(n.SigningKeys(), n.SealingKey) {
			if s.keyUsed(key) {
				return refuseEra(EraUsedNode, "node %s has a key that was used before", n.Name)
			}
		}
	}
	return nil
}

// checkEraAdmins checks that new keys are for existing admins. The file has the proofs that
// their owners have them.
func (s *state) checkEraAdmins(e *genesis.SignedEra) error {
	for _, admin := range e.AdminKeys {
		p, known := s.principals.Get(admin.Principal)
		if !known || p.Role != genesis.RoleAdmin {
			return refuseEra(EraOtherAdmin, "%s is no admin of this cluster", admin.Principal)
		}
		for _, key := range admin.Keys() {
			if s.keyUsed(key) {
				return refuseEra(EraOtherAdmin, "the new key of admin %s was used before", admin.Principal)
			}
		}
	}
	return nil
}
