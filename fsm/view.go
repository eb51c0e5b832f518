package fsm

import (
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// View is an immutable state for reading. Many goroutines may use it. Callers must not
// change the values that its methods return.
type View struct {
	state  *state
	frozen *View
	digest *[32]byte
}

// Number returns the number of the last entry applied.
func (v *View) Number() uint64 { return v.state.number }

// Height returns the replicated time in blocks.
func (v *View) Height() uint64 { return v.state.clock.height }

// Now returns the replicated time in unix ms.
func (v *View) Now() int64 { return v.state.clock.now }

// Median returns the lower median of the newest tick's clock statements, in unix ms.
func (v *View) Median() int64 { return v.state.clock.median }

// Tick returns the number of ticks so far.
func (v *View) Tick() uint64 { return v.state.clock.tick }

// Epoch returns the number of the current epoch.
func (v *View) Epoch() uint64 { return v.state.epoch() }

// Genesis returns the founding in force: the genesis file, with the committee of the
// current era.
func (v *View) Genesis() *genesis.Signed { return v.state.genesis }

// Cluster returns the cluster's id.
func (v *View) Cluster() [16]byte { return v.state.genesis.Cluster }

// Era returns the current era, "<number>-<hash hex>".
func (v *View) Era() string { return v.state.era() }

// Origin returns the name of the journal in checkpoints.
func (v *View) Origin() string { return v.state.genesis.Origin() }

// K returns the number of cosignatures that make a checkpoint final.
func (v *View) K() int { return v.state.needed() }

// TreeSize returns the number of journal leaves so far.
func (v *View) TreeSize() uint64 { return v.state.edge.Size() }

// Root returns the current root of the journal.
func (v *View) Root() tlog.Hash { return v.state.edge.Root() }

// Edge returns the tree edge of the journal.
func (v *View) Edge() proof.Edge { return v.state.edge }

// Cut returns the newest cut of this era. Its number is 0 if there is none.
func (v *View) Cut() Cut {
	if n := len(v.state.cuts); n > 0 {
		return v.state.cuts[n-1]
	}
	return Cut{}
}

// NextCut returns the number that the next cut will have.
func (v *View) NextCut() uint64 { return v.state.cutCount + 1 }

// CutNumbered finds one of the newest cuts.
func (v *View) CutNumbered(n uint64) (Cut, bool) { return v.state.cutNumbered(n) }

// Final returns the newest cut whose cosignatures in the log reach the quorum k.
func (v *View) Final() Cut { return v.state.final }

// Alarms returns the replicated alarms. No node cosigns while there is one.
func (v *View) Alarms() []string { return v.state.alarms }

// NeedsCut reports whether the next entry should mark a cut.
func (v *View) NeedsCut() bool { return v.state.needsCut() }

// IsFinal reports whether a final checkpoint over so many leaves covers all commands and receipts. The
// leaves behind it record only the time, and wait for nothing.
func (v *View) IsFinal(size uint64) bool { return !v.NeedsCut() && v.Cut().Size <= size }

// DueNow reports whether an item is due at the current height.
func (v *View) DueNow() bool { return v.state.dueNow() }

// NextDue returns the height of the next due item, if there is one.
func (v *View) NextDue() (uint64, bool) { return v.state.nextDue() }

// WindowEnd returns the earliest height at which a dispute window of a market ends that is due at a height. After a
// recovery it can be later.
func (v *View) WindowEnd(market string, due uint64) uint64 {
	if c := oracleClock(v.state); c.Recovered > 0 {
		m, _ := v.state.oracle.Market(market)
		return max(due, c.Recovered+m.DisputeWindowBlocks)
	}
	return due
}

// Commands returns the number of all commands applied so far.
func (v *View) Commands() uint64 { return v.state.commands }

// OutcomeChain returns the hash chain over all outcomes so far.
func (v *View) OutcomeChain() [32]byte { return v.state.chain }

// Digest computes SHA-256 over the state image.
func (v *View) Digest() [32]byte { return v.state.digest() }

// Conserved walks the whole ledger and checks that the accounts of every asset sum to
// zero.
func (v *View) Conserved() error { return v.state.ledger.CheckConservation() }

// Oracle returns the state of package oracle.
func (v *View) Oracle() *oracle.State { return v.state.oracle }

// Ledger returns the ledger of package treasury.
func (v *View) Ledger() *treasury.Ledger { return v.state.ledger }

// Book returns the treasury's book.
func (v *View) Book() *treasury.Book { return v.state.book }

// DepositReferences yields the references of all deposits above after, in order and in their normal form.
func (v *View) DepositReferences(after string, yield func(reference string) bool) {
	v.state.references.Ascend(after+"\x00", func(reference string, _ struct{}) bool { return yield(reference) })
}

// HasDeposit reports whether a deposit has a reference, which must be in its normal form.
func (v *View) HasDeposit(reference string) bool {
	_, used := v.state.references.Get(reference)
	return used
}

// Keys returns the key table.
func (v *View) Keys() *Keys { return &Keys{v.state.keys} }

// Key finds a key by id.
func (v *View) Key(id KeyID) (*Key, bool) { return v.state.keys.Get(string(id[:])) }

// AscendKeys yields the keys with ids above after, in order.
func (v *View) AscendKeys(after KeyID, yield func(*Key) bool) {
	v.state.keys.Ascend(string(after[:]), func(id string, k *Key) bool {
		return id == string(after[:]) || yield(k)
	})
}

// Principal finds a principal by name.
func (v *View) Principal(name string) (Principal, bool) { return v.state.principals.Get(name) }

// Principals yields the principals with names above after, in order.
func (v *View) Principals(after string, yield func(Principal) bool) {
	v.state.principals.Ascend(after, func(name string, p Principal) bool {
		return name == after || yield(p)
	})
}

// LiveKeys returns the number of keys with which a principal can sign now.
func (v *View) LiveKeys(principal, role string) int { return len(v.state.liveKeysOf(principal, role)) }

// Lane returns the last nonce of a key's lane, or 0 if the lane was never used.
func (v *View) Lane(id KeyID, lane string) uint64 {
	last, _ := v.state.lanes.Get(laneKey(id, lane))
	return last
}

// Lanes yields the used lanes of a key with names above after, in order.
func (v *View) Lanes(id KeyID, after string, yield func(lane string, lastNonce uint64) bool) {
	prefix := string(id[:])
	v.state.lanes.Ascend(prefix+after, func(key string, nonce uint64) bool {
		lane, mine := strings.CutPrefix(key, prefix)
		return mine && (after != "" && lane == after || yield(lane, nonce))
	})
}

// Receivables yields the unfunded settlements of a payer, oldest first.
func (v *View) Receivables(payer string, yield func(market string, settlement uint64) bool) {
	prefix := payer + "\x00"
	v.state.receivables.Ascend(prefix, func(key string, r receivable) bool {
		return strings.HasPrefix(key, prefix) && yield(r.market, r.settlement)
	})
}

// Check makes all checks of a command that consume nothing, that is those that Apply
// makes up to the nonce. It uses the results of VerifyCommands and verifies the other
// signatures.
func (v *View) Check(c *Command) *Refusal { return v.state.check(c) }

// CheckScope refuses a command if a key that it names as signer lacks the scope. It checks
// no signature. The scopes of a key never change, so every node can refuse for certain.
func (v *View) CheckScope(c *Command) *Refusal {
	for _, id := range c.KeyIDs {
		if key, known := v.state.keys.Get(string(id[:])); known {
			if refusal := c.checkScope(key); refusal != nil {
				return refusal
			}
		}
	}
	return nil
}

// CheckRule makes some checks of the command's own rule, so that a leader need not log
// commands that are certain to be refused. Check must have accepted the command.
func (v *View) CheckRule(c *Command) *Refusal { return v.state.checkRule(c) }
