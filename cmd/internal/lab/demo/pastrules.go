package demo

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// rules returns the genesis without people. In a past, windows of 60 heights last a day; see [heightsPerDay].
func (c Config) rules() (genesis.Genesis, error) {
	if c.Days == 0 {
		return rulesWithoutPast()
	}
	g, err := genesis.Preset(genesis.ProfileTrial)
	g.EpochBlocks = heightsPerDay
	rules := treasuryRules(1)
	g.Treasury = &rules
	for i := range g.Markets {
		m := &g.Markets[i]
		m.Mode, m.BatchIntervalBlocks = "batch", settleAfter
		m.DisputeWindowBlocks, m.DisputeEpochs = settleAfter, 3
	}
	return g, err
}

// ampleEpochs is the length of the windows that a vote or a rollback ends early: a day, in epochs of 5 s.
// The demo never waits for their end, and a slow machine does not miss them.
const ampleEpochs = heightsOfRealDay / 5

// rulesWithoutPast returns the profile demo, with ample time for the votes of oracles and admins.
func rulesWithoutPast() (genesis.Genesis, error) {
	g, err := genesis.Preset(genesis.ProfileDemo)
	for i := range g.Markets {
		g.Markets[i].ExpiryBlocks = ampleEpochs * g.EpochBlocks
	}
	rules := g.TreasuryRules()
	rules.GraceEpochs = ampleEpochs
	for i := range rules.Brackets {
		rules.Brackets[i].VoteWindowEpochs = ampleEpochs
	}
	g.Treasury = &rules
	return g, err
}

// settleAfter is a little less than a day of the past, so that the money of each day moves at the same step.
const settleAfter = heightsPerDay - 10

// Real days, in the units of the rules.
const (
	heightsOfRealDay = 24 * 60 * 60
	epochsOfRealDay  = heightsOfRealDay / heightsPerDay
)

// treasuryRules returns the rules of the treasury for days with so many epochs.
func treasuryRules(day uint64) genesis.Treasury {
	return genesis.Treasury{GraceEpochs: 14 * day, Brackets: []genesis.Bracket{{
		Quorum:           []genesis.Quorum{{House: genesis.Operators, Ppm: 600_000}},
		VoteWindowEpochs: 3 * day, TimelockEpochs: day, RollbackWindowEpochs: day,
	}}}
}

// lengthenWindows gives the windows their length in real days, shortly before the clock shows the present.
func (p *past) lengthenWindows(ctx context.Context) error {
	if err := p.asAdmins(ctx, &fsm.SetTreasury{Treasury: treasuryRules(epochsOfRealDay)}); err != nil {
		return err
	}
	for _, m := range p.Genesis.Markets {
		err := p.changeMarket(ctx, m.Market, func(row *genesis.Market) {
			row.DisputeWindowBlocks, row.DisputeEpochs = heightsOfRealDay, 3*epochsOfRealDay
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// changeMarket changes the parameters of a market from the next epoch on.
func (p *past) changeMarket(ctx context.Context, market string, change func(*genesis.Market)) error {
	row := p.row(market)
	change(row)
	return p.asAdmins(ctx, &fsm.SetMarket{Market: *row, ActivationEpoch: p.view().Epoch() + 1})
}

// row returns the parameters of a market as the admins have set them last.
func (p *past) row(market string) *genesis.Market {
	i := slices.IndexFunc(p.rows, func(m genesis.Market) bool { return m.Market == market })
	return &p.rows[i]
}
