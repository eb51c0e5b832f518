package backup

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A ChainEnd is the number of the first leaf after the last step of a backup's policy chain.
//
// An old chain can still verify a checkpoint, because most nodes stay when one is replaced. But a recovery needs the
// step of each change that the checkpoint includes. Only the leaves show that one is missing.
type ChainEnd uint64

// ChainEnd verifies the policy chain, and returns its end.
func (c Content) ChainEnd() (ChainEnd, error) {
	history, err := verifyChain(c.Genesis, c.PolicyChain)
	if err != nil {
		return 0, err
	}
	return ChainEnd(history.Newest().From), nil
}

// Check returns an error if a leaf under the checkpoint is the effect of a change that the chain lacks.
func (end ChainEnd) Check(i uint64, leaf []byte) error {
	if i < uint64(end) || !mayBePolicyReceipt(leaf) {
		return nil
	}
	var r struct{ Kind, Standing string }
	_ = json.Unmarshal(leaf, &r) // another leaf leaves it empty
	if r.Kind != proof.KindPolicy || r.Standing != proof.PolicyEffective {
		return nil
	}
	return fmt.Errorf("the policy chain is old: it lacks the change of the committee in leaf %d, so a recovery with it would fail: "+
		"run backup save against running nodes that are up to date", i)
}

// CheckChain calls [ChainEnd.Check] for the leaves of a journal.
func (c Content) CheckChain(j *journal.Journal) error { return c.checkChainFrom(j, 0) }

func (c Content) checkChainFrom(j *journal.Journal, first uint64) error {
	end, err := c.ChainEnd()
	if err != nil {
		return err
	}
	size := min(c.Verified.Size, j.Size())
	return j.Leaves(min(max(first, uint64(end)), size), size, end.Check)
}

// checkedLeaves returns the number of leaves that need no check for a chain. An earlier run has checked those under the
// backup's checkpoint, which is enough unless its chain was longer.
func (d *Dir) checkedLeaves(next Content) uint64 {
	stored, err := Load(d.path)
	if err != nil {
		return 0 // the run writes these files again
	}
	storedEnd, err := stored.ChainEnd()
	if err != nil {
		return 0
	}
	if end, err := next.ChainEnd(); err != nil || end < storedEnd {
		return 0
	}
	return stored.Verified.Size
}

// mayBePolicyReceipt saves the parsing of nearly all leaves.
func mayBePolicyReceipt(leaf []byte) bool {
	return bytes.Contains(leaf, []byte(`"`+proof.PolicyEffective+`"`))
}

func verifyChain(g *genesis.Signed, chain []byte) (*proof.History, error) {
	steps, err := proof.ParseChain(chain)
	if err != nil {
		return nil, err
	}
	return g.VerifyChain(steps)
}
