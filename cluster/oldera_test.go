package cluster

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Node c was replaced by d at size 100. An era that leaves out this change must not count with c's sheet.
func TestSheetsOfReplacedNodesStopNobody(t *testing.T) {
	seat := func(name byte, from, until uint64) fsm.Member {
		return fsm.Member{Node: genesis.Node{Name: string(name), RecoveryKey: [32]byte{name}}, From: from, Until: until}
	}
	a, b, c, d := seat('a', 0, fsm.NoEnd), seat('b', 0, fsm.NoEnd), seat('c', 0, 100), seat('d', 100, fsm.NoEnd)
	for _, test := range []struct {
		size    uint64
		signers []fsm.Member
		want    bool
	}{
		{50, []fsm.Member{a, c}, false},
		{50, []fsm.Member{a, b}, true},
		{150, []fsm.Member{a, d}, true},
		{150, []fsm.Member{a, seat('e', 120, fsm.NoEnd)}, true}, // the chain has proven a change that this node missed
	} {
		e := &genesis.SignedEra{Era: genesis.Era{Checkpoint: string(proof.Assemble(proof.Checkpoint{Origin: "cluster/0", Size: test.size}, "", nil))}}
		for _, m := range test.signers {
			e.RecoverySigners = append(e.RecoverySigners, m.RecoverySigner())
		}
		if got := signedByCurrentSeats(e, []fsm.Member{a, b, c, d}); got != test.want {
			t.Errorf("%+v at size %d: %v", e.RecoverySigners, test.size, got)
		}
	}
}
