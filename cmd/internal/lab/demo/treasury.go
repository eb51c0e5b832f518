package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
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
	deposit := &fsm.Deposit{Account: string(treasury.Treasury), Asset: treasury.Asset, Amount: fsm.Amount{Lo: treasuryFunds}, Reference: "the treasury's opening balance"}
	if err := t.submitAsAdmins(ctx, t.api, deposit); err != nil {
		return fmt.Errorf("depositing money in the treasury: %w", err)
	}
	until := time.Now().Add(config.For)
	for {
		err := t.decide(ctx)
		if !config.Stay {
			return err
		}
		// People who try the cluster may pause the treasury, which delays its payments.
		if err != nil && ctx.Err() == nil {
			config.Progress.Printf("treasury: %v", err)
		}
		if time.Until(until) < treasuryPause {
			return nil
		}
		t.report = func(string, ...any) {} // people have seen the first round
		if err := sleep(ctx, treasuryPause); err != nil {
			return err
		}
	}
}

// decide makes five decisions. One payment depends on another, a vote fails, a payment is vetoed,
// and one is rolled back.
func (t *clerk) decide(ctx context.Context) error {
	inverter, err := t.proposeAndVote(ctx, "an inverter for the school", 500, fsm.VerdictApprove)
	if err != nil {
		return err
	}
	mounting, err := t.proposeAndVote(ctx, "mounting the inverter, once it is paid", 120, fsm.VerdictApprove, inverter)
	if err != nil {
		return err
	}
	office, err := t.proposeAndVote(ctx, "a larger office", 900, fsm.VerdictReject)
	if err != nil {
		return err
	}
	paint, err := t.propose(ctx, "golden paint", 300)
	if err == nil {
		err = t.send(ctx, admins[2], &fsm.Veto{Disbursement: paint, Reason: "we have paint"})
	}
	if err != nil {
		return err
	}
	mistake, err := t.proposeAndVote(ctx, "the same inverter, paid again by mistake", 501, fsm.VerdictApprove)
	if err != nil {
		return err
	}
	if err := t.await(ctx, mistake, treasury.Executed); err != nil {
		return err
	}
	if err := t.submitAsAdmins(ctx, t.api, &fsm.Rollback{Disbursement: mistake, Reason: "it was paid already"}); err != nil {
		return fmt.Errorf("rolling back: %w", err)
	}
	for _, end := range []struct {
		id     [32]byte
		status treasury.Status
	}{{office, treasury.Rejected}, {paint, treasury.Cancelled}, {mistake, treasury.RolledBack}, {inverter, treasury.Finalized}, {mounting, treasury.Finalized}} {
		if err := t.await(ctx, end.id, end.status); err != nil {
			return err
		}
	}
	return nil
}

// propose proposes a disbursement to a provider.
func (t *clerk) propose(ctx context.Context, title string, amount uint64, deps ...[32]byte) (id [32]byte, err error) {
	id, _, err = t.submit(ctx, admins[0], &fsm.Propose{DisbursementBody: payment(title, amount, deps)})
	return id, err
}

func payment(title string, amount uint64, deps [][32]byte) fsm.DisbursementBody {
	return fsm.DisbursementBody{Title: title, Destination: string(treasury.Provider(gridCoop)), Amount: fsm.Amount{Lo: amount}, Deps: deps}
}

// proposeAndVote proposes a disbursement, opens the vote, and casts two of three votes,
// which decide it.
func (t *clerk) proposeAndVote(ctx context.Context, title string, amount uint64, verdict string, deps ...[32]byte) (id [32]byte, err error) {
	if id, err = t.propose(ctx, title, amount, deps...); err != nil {
		return id, err
	}
	if err := t.send(ctx, admins[0], &fsm.Open{Disbursement: id}); err != nil {
		return id, err
	}
	body := payment(title, amount, deps)
	content, refusal := body.Content()
	if refusal != nil {
		return id, refusal
	}
	for _, who := range admins[:2] {
		if err := t.send(ctx, who, &fsm.Vote{Disbursement: id, Content: content, Verdict: verdict}); err != nil {
			return id, err
		}
	}
	return id, nil
}

// await waits until a disbursement has this status.
func (t *clerk) await(ctx context.Context, id [32]byte, status treasury.Status) error {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	var title string
	err := poll(ctx, func() (bool, error) {
		d, known := t.members[0].cluster.View().Book().Get(id)
		if !known {
			return false, errors.New("the disbursement is not there yet")
		}
		title = d.Body.Title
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
