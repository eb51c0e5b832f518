package raftguard

import "testing"

// The guard relies on the behaviour of hashicorp/raft that these lists name, and part of it is not documented. Each check
// runs the library itself. If one fails after an upgrade, read its reason, and change the guard before the check.

// An assumption about the library.
type assumption struct {
	name   string
	reason string // why the guard needs it
	check  func(*testing.T)
}

func TestContractWithRaft(t *testing.T) {
	for _, list := range [][]assumption{wireContract, followerContract, leaderContract, timingContract} {
		for _, a := range list {
			t.Run(a.name, func(t *testing.T) {
				a.check(t)
				if t.Failed() {
					t.Logf("The library behaves differently now. The guard relied on this: %s", a.reason)
				}
			})
		}
	}
}
