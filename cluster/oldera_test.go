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
	policyOf := func(members ...fsm.Member) (v proof.PolicyVersion) {
		for _, m := range members {
			v.Nodes = append(v.Nodes, m.InPolicy(m.Seat))
		}
		return v
	}
	missed := seat('e', 120, fsm.NoEnd)
	chain := []proof.PolicyVersion{policyOf(a, b, c), policyOf(a, b, d), policyOf(a, d, missed)}
	for _, test := range []struct {
		changes int // that the chain proves
		signers []fsm.Member
		want    bool
	}{
		{0, []fsm.Member{a, c}, false},
		{0, []fsm.Member{a, b}, true},
		{1, []fsm.Member{a, d}, true},
		{2, []fsm.Member{a, missed}, true},
	} {
		e := &genesis.SignedEra{Era: genesis.Era{Number: 1}}
		for _, m := range test.signers {
			e.RecoverySigners = append(e.RecoverySigners, m.RecoverySigner())
		}
		if got := signedByCurrentSeats(e, chain[:test.changes+1], []fsm.Member{a, b, c, d}); got != test.want {
			t.Errorf("%+v after %d changes: %v", e.RecoverySigners, test.changes, got)
		}
	}
}
