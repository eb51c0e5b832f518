package node

import (
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// By default, a settlement covers a day for any time between blocks.
func TestBatchIntervalIsADay(t *testing.T) {
	for block, want := range map[string]uint64{"200ms": 432_000, "1s": 86_400, "1m": 1_440} {
		g, err := genesis.Preset(genesis.ProfileProduction)
		if err != nil {
			t.Fatal(err)
		}
		app := &cli.App{Flags: append(append(market.RowFlags(), market.BlockFlags()...), &cli.StringFlag{Name: "market"}), Action: func(c *cli.Context) error {
			if err := market.ApplyTimeFlags(c, &g); err != nil {
				return err
			}
			return changeMarket(c, &g)
		}}
		if err := app.Run([]string{"create", "--market", "water", "--noun", "meter", "--unit", "m3", "--unit-price", "4.00", "--block", block}); err != nil {
			t.Fatal(err)
		}
		for _, m := range g.Markets {
			if m.BatchIntervalBlocks != want {
				t.Errorf("market %s, a block every %s: %d blocks, want %d", m.Market, block, m.BatchIntervalBlocks, want)
			}
		}
	}
}
