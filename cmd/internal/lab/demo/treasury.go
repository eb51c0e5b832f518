package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/treasury"
)

// treasuryFunds is the money that the committee decides about. It lasts for the longest run.
const treasuryFunds = 1_000_000

// treasuryPause is the time between two rounds of decisions in a committee that stays.
const treasuryPause = 30 * time.Second

// treasury lets the committee decide about its treasury: once, or as long as providers submit readings
// to a committee that stays.
func (c *committee) treasury(ctx context.Context, config Config) error {
	t, err := c.newClerk(config.Progress.Printf)
	if err != nil {
		return err
	}
	defer t.api.Close()
	if err := t.deposit(ctx, treasury.Treasury, treasuryFunds, "the treasury's opening balance"); err != nil {
		return fmt.Errorf("depositing money in the treasury: %w", err)
	}
	if !config.Stay {
		return t.decide(ctx)
	}
	until := time.Now().Add(config.For)
	for {
		round, cancel := context.WithTimeout(ctx, stuckAfter)
		err := t.decide(round)
		cancel()
		// People who try the cluster may pause the treasury, which delays its payments.
		if err != nil && ctx.Err() == nil {
			config.Progress.Printf("treasury: %v", err)
		}
		if time.Until(until) < treasuryPause {
			return nil
		}
		t.report = func(string, ...any) {} // people have seen the first round
		if err := wait.Sleep(ctx, treasuryPause); err != nil {
			return err
		}
	}
}

// planned is a payment of the treasury as people propose it and vote on it.
type planned struct {
	ago         float64 // days before the present, in a past
	title, memo string
	to          string // a provider or a payee
	amount      uint64
	votes       string // of the admins in order: y or n; empty leaves a draft
	after       string // title of the payment that must be final first
	rollback    uint64 // length of the rollback window in epochs, if it is not that of the rules
	stop        string // reason of a veto
}

// The titles of the decisions.
const (
	inverter = "an inverter for the school"
	mounting = "mounting the inverter, once it is paid"
	office   = "a larger office"
	paint    = "golden paint"
	mistake  = "the same inverter, paid again by mistake"
)

// decide makes five decisions. One payment depends on another, a vote fails, a payment is vetoed,
// and one is rolled back. Two of three votes decide.
func (t *clerk) decide(ctx context.Context) error {
	for _, plan := range []planned{
		{title: inverter, to: gridCoop, amount: 500, votes: "yy"},
		{title: mounting, to: gridCoop, amount: 120, votes: "yy", after: inverter},
		{title: office, to: gridCoop, amount: 900, votes: "nn"},
		{title: paint, to: gridCoop, amount: 300, stop: "we have paint"},
		{title: mistake, to: gridCoop, amount: 501, votes: "yy", rollback: ampleEpochs},
	} {
		if err := t.propose(ctx, admins[0], plan); err != nil {
			return err
		}
	}
	if err := t.await(ctx, mistake, treasury.Executed); err != nil {
		return err
	}
	if err := t.asAdmins(ctx, &fsm.Rollback{Disbursement: t.payments[mistake], Reason: "it was paid already"}); err != nil {
		return fmt.Errorf("rolling back: %w", err)
	}
	for _, end := range []struct {
		title  string
		status treasury.Status
	}{{office, treasury.Rejected}, {paint, treasury.Cancelled}, {mistake, treasury.RolledBack}, {inverter, treasury.Finalized}, {mounting, treasury.Finalized}} {
		if err := t.await(ctx, end.title, end.status); err != nil {
			return err
		}
	}
	return nil
}

// propose proposes a payment and votes on it.
func (t *clerk) propose(ctx context.Context, proposer string, plan planned) error {
	body := fsm.DisbursementBody{
		Title: plan.title, Memo: plan.memo, Amount: fsm.Amount{Lo: plan.amount}, RollbackWindowEpochs: plan.rollback,
		Destination: string(treasury.Provider(plan.to)), Payee: payees[plan.to],
	}
	if body.Payee != "" {
		body.Destination = string(treasury.PayeeAccount(plan.to))
	}
	if plan.after != "" {
		body.Deps = [][32]byte{t.payments[plan.after]}
	}
	id, _, err := t.submit(ctx, proposer, &fsm.Propose{DisbursementBody: body})
	t.payments[plan.title] = id
	if err == nil && plan.votes != "" {
		err = t.send(ctx, proposer, &fsm.Open{Disbursement: id})
	}
	if err != nil {
		return err
	}
	content, refusal := body.Content()
	if refusal != nil {
		return refusal
	}
	for i, v := range plan.votes {
		verdict := map[rune]string{'y': fsm.VerdictApprove, 'n': fsm.VerdictReject}[v]
		if err := t.send(ctx, admins[i], &fsm.Vote{Disbursement: id, Content: content, Verdict: verdict}); err != nil {
			return err
		}
	}
	if plan.stop != "" {
		return t.send(ctx, admins[2], &fsm.Veto{Disbursement: id, Reason: plan.stop})
	}
	return nil
}

// await waits until a disbursement has this status.
func (t *clerk) await(ctx context.Context, title string, status treasury.Status) error {
	err := poll(ctx, func() (bool, error) {
		d, known := t.members[0].cluster.View().Book().Get(t.payments[title])
		if !known {
			return false, errors.New("the disbursement is not there yet")
		}
		return d.Status == status, fmt.Errorf("%q is %s, not %s", title, d.Status, status)
	})
	if err == nil {
		t.report("treasury: %s: %s", title, status)
	}
	return err
}

// disbursements counts disbursements by status.
func (c *committee) disbursements() map[string]uint64 {
	counts := map[string]uint64{}
	for _, s := range treasury.Statuses() {
		if n, _ := c.members[0].cluster.View().Book().Count(s); n > 0 {
			counts[s.String()] = n
		}
	}
	return counts
}
