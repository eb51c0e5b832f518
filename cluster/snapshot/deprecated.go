package snapshot

import "github.com/tallyvault/tallyvault/fsm/genesis"

// Deprecated: use [VerifiedState].
type Restored = VerifiedState

// Deprecated: use [GenesisBase].
func OfGenesis(g *genesis.Signed) (Base, error) { return GenesisBase(g) }

// withDeprecated returns a copy of the receiver in which the deprecated functions stand in for missing ones.
func withDeprecated(c Receiver) *Receiver {
	if c.KnownTrees == nil {
		c.KnownTrees = c.Known
	}
	if c.FetchProof == nil {
		c.FetchProof = c.Prove
	}
	if c.OnApplied == nil {
		c.OnApplied = c.Replayed
	}
	return &c
}
