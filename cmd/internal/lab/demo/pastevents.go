package demo

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// events returns everything that people do once. In a short past, the oldest events happen on the first day.
func (p *past) events() []*event {
	list := []*event{
		{400, p.setPayees},
		{400, func(ctx context.Context) error { return p.contribute(ctx, 12_000_00, "start of the treasury") }},
		{35, func(ctx context.Context) error {
			return p.contribute(ctx, 6_000_00, "members' contributions of the autumn")
		}},
		{14, func(ctx context.Context) error {
			return p.contribute(ctx, 7_500_00, "members' contributions of the winter")
		}},
		{31, func(ctx context.Context) error {
			return p.changeMarket(ctx, energy, func(m *genesis.Market) { m.UnitPrice = 27 })
		}},
		{30, func(ctx context.Context) error {
			return p.submitAsAdmins(ctx, p.api, &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: oracles[0], Weight: 2}})
		}},
		{27, func(ctx context.Context) error {
			return p.rollBack(ctx, "School roof, second inverter", "It was paid already")
		}},
		{19, p.disputeRobots},
		{11, p.disputeFiles},
		{2.2, p.lengthenWindows},
		{0.8, p.disputeHoliday},
	}
	for _, plan := range plannedPayments {
		list = append(list, &event{plan.ago, func(ctx context.Context) error { return p.proposePlanned(ctx, plan) }})
	}
	return sortEvents(list)
}

// disputeRobots is a dispute with which the provider agrees.
func (p *past) disputeRobots(ctx context.Context) error {
	number, err := p.disputeNewest(ctx, brewery, "ad", oracle.NotOwed, "half of the readers were robots", 50)
	if err != nil {
		return err
	}
	return p.send(ctx, townPaper, &fsm.Agree{Market: "ad", Disputes: []uint64{number}})
}

// disputeFiles is a dispute that the admins dismiss.
func (p *past) disputeFiles(ctx context.Context) error {
	number, err := p.disputeNewest(ctx, university, "storage", oracle.FalseReading, "nobody remembers these files", 0)
	if err != nil {
		return err
	}
	return p.submitAsAdmins(ctx, p.api, &fsm.Resolve{Market: "storage", Resolutions: []fsm.Resolution{{Dispute: number}}, Note: "the files are there"})
}

// disputeHoliday is a dispute that is still open in the present.
func (p *past) disputeHoliday(ctx context.Context) error {
	_, err := p.disputeNewest(ctx, cityUtility, energy, oracle.FalseReading, "nobody was at home on that day", 20)
	return err
}

// disputeNewest disputes the payer's newest settlement whose money is held.
func (p *past) disputeNewest(ctx context.Context, payer, market, reason, note string, owed uint64) (uint64, error) {
	set, found := p.newestSettlement(payer, market)
	if !found {
		return 0, errNotYet
	}
	number, err := p.disputeSettlement(ctx, set, reason, note, owed)
	if err != nil {
		return 0, fmt.Errorf("disputing settlement %s/%d: %w", market, set.Number, err)
	}
	return number, nil
}
