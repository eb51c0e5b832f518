package demo

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// events returns everything that people do once, the oldest first. In a short past, the oldest events happen on
// the first day.
func (p *past) events() []*event {
	contribution := func(amount uint64, reference string) func(context.Context) error {
		return func(ctx context.Context) error { return p.deposit(ctx, treasury.Treasury, amount, reference) }
	}
	list := []*event{
		{400, p.setPayees},
		{400, contribution(12_000_00, "start of the treasury")},
		{35, contribution(6_000_00, "members' contributions of the autumn")},
		{14, contribution(7_500_00, "members' contributions of the winter")},
		{31, func(ctx context.Context) error {
			return p.changeMarket(ctx, energy, func(m *genesis.Market) { m.UnitPrice = 27 })
		}},
		{30, func(ctx context.Context) error {
			return p.asAdmins(ctx, &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: oracles[0], Weight: 2}})
		}},
		{27, func(ctx context.Context) error {
			return p.rollBack(ctx, "School roof, second inverter", "It was paid already")
		}},
		{19, p.dispute(robots)},
		{11, p.dispute(files)},
		{2.2, p.lengthenWindows},
		{0.8, p.dispute(holiday)},
	}
	for _, plan := range plannedPayments {
		list = append(list, &event{plan.ago, func(ctx context.Context) error { return p.propose(ctx, admins[len(p.payments)%len(admins)], plan) }})
	}
	// Events of the same time keep their order: a payment can depend on the one before it.
	slices.SortStableFunc(list, func(a, b *event) int { return cmp.Compare(b.ago, a.ago) })
	return list
}

// dispute returns the event in which a payer disputes its newest settlement whose money is held.
func (p *past) dispute(d complaint) func(context.Context) error {
	return func(ctx context.Context) error {
		set, found := p.newestSettlement(d)
		if !found {
			return errNotYet
		}
		number, err := p.disputeSettlement(ctx, set, d)
		switch {
		case err != nil:
			return fmt.Errorf("disputing settlement %s/%d: %w", d.market, set.Number, err)
		case d == robots:
			return p.agree(ctx, townPaper, number)
		case d == files:
			return p.dismiss(ctx, number)
		}
		return nil // it is still open in the present
	}
}

// payees are the recipients outside the cluster, with their bank accounts. These numbers are public examples.
var payees = map[string]string{
	"ladder-and-sons": "FR14 2004 1010 0505 0001 3M02 606", "valley-insurance": "CH93 0076 2011 6238 5295 7",
	"meter-works": "GB29 NWBK 6016 1331 9268 19",
}

var plannedPayments = []planned{
	{ago: 58, title: "Smart meters for eight roofs", memo: "Invoice MW-2231", to: "meter-works", amount: 3_480_00, votes: "yy"},
	{ago: 52, title: "Scaffolding for the school roof", memo: "Invoice 2026-114", to: "ladder-and-sons", amount: 920_00, votes: "yny"},
	{ago: 46, title: "A larger office", memo: "Offer of 12 rooms at the station", to: "valley-insurance", amount: 9_000_00, votes: "ynn"},
	{ago: 41, title: "Inverter for the school roof", memo: "Invoice SR-0871", to: sunCoop, amount: 2_150_00, votes: "yy"},
	{ago: 41, title: "Mounting the inverter at the school", memo: "Invoice 2026-131", to: "ladder-and-sons", amount: 480_00, votes: "yy", after: "Inverter for the school roof"},
	{ago: 33, title: "Insurance of all solar roofs for a year", memo: "Policy 55-1029, invoice 1", to: "valley-insurance", amount: 1_865_40, votes: "yy"},
	{ago: 27, title: "School roof, second inverter", memo: "Invoice SR-0871, reminder", to: sunCoop, amount: 2_150_00, votes: "yy", rollback: 3},
	{ago: 21, title: "Golden paint for the meter boxes", memo: "Offer 77", to: "ladder-and-sons", amount: 310_00, votes: "y", stop: "We have paint"},
	{ago: 16, title: "Cleaning of 240 solar panels", memo: "Invoice 2026-158", to: "ladder-and-sons", amount: 640_00, votes: "yy"},
	{ago: 9, title: "Battery for the town hall", memo: "Invoice SR-0902", to: sunCoop, amount: 5_900_00, votes: "yy"},
	{ago: 3.6, title: "Spare meters", memo: "Invoice MW-2307", to: "meter-works", amount: 435_00, votes: "yy"},
	{ago: 2.9, title: "Roof repair after the storm", memo: "Invoice 2026-171", to: sunCoop, amount: 780_00, votes: "yy", rollback: 2 * epochsOfRealDay},
	// The windows of these last for days from here on.
	{ago: 1.4, title: "Solar roof for the sports hall", memo: "Offer SR-1004, first half", to: sunCoop, amount: 4_200_00, votes: "yy"},
	{ago: 1.4, title: "Cables for the sports hall", memo: "Offer 2026-180", to: "ladder-and-sons", amount: 865_00, votes: "yy", after: "Solar roof for the sports hall"},
	{ago: 0.8, title: "Charging point for bicycles at the station", memo: "Offer VG-33", to: gridCoop, amount: 1_240_00, votes: "y"},
	{ago: 0.8, title: "Open day in spring", memo: "Posters, cake and a band", to: townPaper, amount: 350_00},
}

// rollBack takes a payment back as soon as it was made.
func (p *past) rollBack(ctx context.Context, title, reason string) error {
	id := p.payments[title]
	if d, known := p.view().Book().Get(id); !known || d.Status != treasury.Executed {
		return errNotYet
	}
	return p.asAdmins(ctx, &fsm.Rollback{Disbursement: id, Reason: reason})
}

func (p *past) setPayees(ctx context.Context) error {
	for name, address := range payees {
		if err := p.asAdmins(ctx, &fsm.SetPayee{Payee: name, Address: address}); err != nil {
			return err
		}
	}
	return nil
}
