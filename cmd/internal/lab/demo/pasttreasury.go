package demo

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// payees are the recipients outside the cluster, with their bank accounts. These numbers are public examples.
var payees = map[string]string{
	"ladder-and-sons": "FR14 2004 1010 0505 0001 3M02 606", "valley-insurance": "CH93 0076 2011 6238 5295 7",
	"meter-works": "GB29 NWBK 6016 1331 9268 19",
}

// planned is a payment of the treasury as people propose it and vote on it.
type planned struct {
	ago         float64 // days before the present
	title, memo string
	to          string // a provider or a payee
	amount      uint64
	votes       string // of the admins in order: y or n; empty leaves a draft
	after       string // title of the payment that must be final first
	rollback    uint64 // length of the rollback window in epochs, if it is not that of the rules
	stop        string // reason of a veto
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

// proposePlanned proposes a payment and votes on it.
func (p *past) proposePlanned(ctx context.Context, plan planned) error {
	body := fsm.DisbursementBody{
		Title: plan.title, Memo: plan.memo, Amount: fsm.Amount{Lo: plan.amount}, RollbackWindowEpochs: plan.rollback,
		Destination: string(treasury.Provider(plan.to)), Payee: payees[plan.to],
	}
	if body.Payee != "" {
		body.Destination = string(treasury.PayeeAccount(plan.to))
	}
	if plan.after != "" {
		body.Deps = [][32]byte{p.payments[plan.after]}
	}
	proposer := admins[len(p.payments)%len(admins)]
	id, _, err := p.submit(ctx, proposer, &fsm.Propose{DisbursementBody: body})
	p.payments[plan.title] = id
	if err != nil || plan.votes == "" {
		return err
	}
	if err := p.send(ctx, proposer, &fsm.Open{Disbursement: id}); err != nil {
		return err
	}
	content, refusal := body.Content()
	if refusal != nil {
		return refusal
	}
	for i, v := range plan.votes {
		verdict := map[rune]string{'y': fsm.VerdictApprove, 'n': fsm.VerdictReject}[v]
		if err := p.send(ctx, admins[i], &fsm.Vote{Disbursement: id, Content: content, Verdict: verdict}); err != nil {
			return err
		}
	}
	if plan.stop != "" {
		return p.send(ctx, admins[2], &fsm.Veto{Disbursement: id, Reason: plan.stop})
	}
	return nil
}

// rollBack takes a payment back as soon as it was made.
func (p *past) rollBack(ctx context.Context, title, reason string) error {
	id := p.payments[title]
	if d, known := p.leader().cluster.View().Book().Get(id); !known || d.Status != treasury.Executed {
		return errNotYet
	}
	return p.submitAsAdmins(ctx, p.api, &fsm.Rollback{Disbursement: id, Reason: reason})
}

// contribute records money that the members give to the treasury.
func (p *past) contribute(ctx context.Context, amount uint64, reference string) error {
	return p.submitAsAdmins(ctx, p.api, &fsm.Deposit{
		Account: string(treasury.Treasury), Asset: treasury.Asset, Amount: fsm.Amount{Lo: amount}, Reference: reference,
	})
}

func (p *past) setPayees(ctx context.Context) error {
	for name, address := range payees {
		if err := p.submitAsAdmins(ctx, p.api, &fsm.SetPayee{Payee: name, Address: address}); err != nil {
			return err
		}
	}
	return nil
}

// sortEvents puts the oldest first. Events of the same time keep their order.
func sortEvents(list []*event) []*event {
	slices.SortStableFunc(list, func(a, b *event) int {
		switch {
		case a.ago > b.ago:
			return -1
		case a.ago < b.ago:
			return 1
		}
		return 0
	})
	return list
}
