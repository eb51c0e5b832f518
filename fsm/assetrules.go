package fsm

import (
	"strconv"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// SetAsset changes how people write the money of the cluster.
type SetAsset struct {
	ThresholdHeader `doc:"Changes the name and symbol of the money. The decimal places are fixed by the genesis or by the first such command: another change would multiply everything that people have read."`
	Asset           genesis.Asset `json:"asset"`
}

func (b *SetAsset) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if b.Asset.Validate() != nil {
		return nil, refuse(InvalidTarget, Field{"reason", "money"})
	}
	old := a.s.money()
	named := a.s.genesis.Asset != (genesis.Asset{}) || a.s.asset != (genesis.Asset{})
	if named && old.Decimals != b.Asset.Decimals {
		digits := strconv.Itoa(int(old.Decimals))
		return nil, refuse(InvalidTransition, Field{"reason", "decimals"}, Field{"current", digits}, Field{"allowed", digits})
	}
	a.s.asset = b.Asset
	return []Field{{"name", b.Asset.Name}, {"symbol", b.Asset.Symbol}, {"decimals", strconv.Itoa(int(b.Asset.Decimals))}}, nil
}

// money returns how people write amounts now.
func (s *state) money() genesis.Asset {
	if s.asset == (genesis.Asset{}) {
		return s.genesis.Money()
	}
	return s.asset
}

// Money returns how people write amounts now.
func (v *View) Money() genesis.Asset { return v.state.money() }
