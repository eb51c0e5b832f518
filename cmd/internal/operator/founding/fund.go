package founding

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// FundEnergy returns the energy market of a fund that pays monthly claims, with the windows of a profile. It counts in
// MWh, so that a kWh can cost a fraction of a cent. All values are members of rules 1.
func FundEnergy(g *genesis.Genesis) genesis.Market {
	const day = 24 * time.Hour
	energy, fortnight := g.Markets[0], uint64((14*day).Milliseconds())/uint64(g.BlockMs)
	energy.Market, energy.Unit, energy.UnitPrice, energy.FeeBps = "mwh", "MWh", 0, 0
	energy.Mode, energy.BatchIntervalBlocks = oracle.ModeRealTime, 0
	energy.MaxGapMs, energy.ExpiryBlocks = (366 * day).Milliseconds(), fortnight
	if g.Profile == genesis.ProfileProduction || g.Profile == genesis.ProfileCustom {
		energy.MaxReadingAgeMs, energy.DisputeWindowBlocks, energy.DisputeEpochs = (90 * day).Milliseconds(), fortnight, uint32(fortnight/g.EpochBlocks)
	}
	return energy
}

// FundMarkets returns a fund's energy market, and one for connections with the same windows.
func FundMarkets(energy genesis.Market) []genesis.Market {
	connections := energy
	connections.Market, connections.Noun, connections.Unit = "connections", "house", unit.Connection
	return []genesis.Market{connections, energy}
}
