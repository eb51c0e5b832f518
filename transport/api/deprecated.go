package api

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Deprecated: use [PositionTotals].
type StatementTotals = PositionTotals

// Deprecated: use [PositionMarket].
type StatementMarket = PositionMarket

// Deprecated: use [PositionDue].
type StatementDue = PositionDue

// Deprecated: use [KeysOf], and the Nodes of the newest policy in the history.
func KeysIn(h *proof.History, g *genesis.Signed) NodeKeys {
	nodes := h.Newest().Nodes
	if nodes == nil {
		return KeysOf(g)
	}
	return func(node string) ([32]byte, bool) {
		for _, n := range nodes {
			if n.Node == node {
				return n.NodeKey, true
			}
		}
		return [32]byte{}, false
	}
}
