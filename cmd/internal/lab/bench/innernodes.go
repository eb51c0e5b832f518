package bench

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	nodes "github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// jumpBlocks is the number of blocks, of a second each, that heights count of one jump of the clock.
const jumpBlocks = 15

// innerNodes run in this process, without an API, and with a clock that stands.
type innerNodes struct {
	all []*nodes.Node
	now atomic.Int64 // unix ms
}

func (in *innerNodes) clock() time.Time { return time.UnixMilli(in.now.Load()) }

// run calls do while the nodes run.
func (in *innerNodes) run(ctx context.Context, c *trial.Committee, do func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	for _, seat := range c.Seats {
		keys, err := nodedir.Open(seat.Dir, nil)
		if err == nil {
			_, err = keys.Adopt(c.Genesis)
		}
		if err != nil {
			return err
		}
		n, err := nodes.New(nodes.Config{
			Dir: seat.Dir, Genesis: c.Genesis, NodeKey: keys.Node.Ed25519(), CosignerKey: keys.Cosigner.Ed25519(), SealingKey: keys.Sealing.Seed,
			Clock: in.clock, SnapshotThreshold: 1, SnapshotInterval: time.Second,
		})
		if err != nil {
			return err
		}
		in.all = append(in.all, n)
		group.Go(func() error { return n.Run(ctx) })
	}
	err := poll(ctx, pollClosed, func() (bool, error) { return in.all[0].Ready() == nil, in.all[0].Ready() })
	if err == nil {
		err = do(ctx)
	}
	stop()
	return errors.Join(err, group.Wait())
}

// jumpTo sets the clock, and waits until all that is due then is done.
func (in *innerNodes) jumpTo(ctx context.Context, moment time.Time) error {
	in.now.Store(moment.UnixMilli())
	return poll(ctx, 2*time.Millisecond, func() (bool, error) {
		view := in.all[0].View()
		for _, n := range in.all {
			if view.Median() < moment.UnixMilli() {
				n.Tick()
			}
		}
		return view.Median() >= moment.UnixMilli() && !view.DueNow(), errors.New("the committee's time is behind")
	})
}

// leapBlocks returns the most blocks that a jump can take. If the leader happens to write an entry before the tick, that
// entry counts the allowance first.
func leapBlocks(allowanceMs uint32) uint64 { return jumpBlocks + uint64(allowanceMs)/1_000 }

// leapTo jumps to a moment, and then moves the clock on until so many blocks have passed in all. So the heights do not
// depend on the leader's entries during the jump.
func (in *innerNodes) leapTo(ctx context.Context, moment time.Time, blocks uint64) error {
	end := in.all[0].View().Height() + blocks
	if err := in.jumpTo(ctx, moment); err != nil {
		return err
	}
	rest := end - min(end, in.all[0].View().Height())
	return in.jumpTo(ctx, moment.Add(time.Duration(rest)*time.Second))
}

// runUpTo moves the clock over some time before a moment, in steps that heights count in full.
func (in *innerNodes) runUpTo(ctx context.Context, moment time.Time, length time.Duration) error {
	for at := moment.Add(-length); at.Before(moment); at = at.Add(jumpBlocks * time.Second) {
		if err := in.jumpTo(ctx, at); err != nil {
			return err
		}
	}
	return nil
}

// activateRules activates the newest rules, one version after the other.
func (in *innerNodes) activateRules(ctx context.Context, c *trial.Committee) error {
	for number := in.all[0].View().Rules() + 1; number <= fsm.NewestRules().Number; number++ {
		rules, _ := fsm.RulesNumbered(number)
		err := c.SubmitAsAdmins(ctx, in, &fsm.RaiseRules{Rules: number, Release: rules.Release})
		for err == nil && in.all[0].View().Rules() < number {
			err = in.jumpTo(ctx, in.clock().Add(time.Second))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Submit implements [trial.Submitter], without the outcome.
func (in *innerNodes) Submit(ctx context.Context, e envelope.Envelope) (none client.Outcome, err error) {
	return none, in.submitAll(ctx, []envelope.Envelope{e})
}

// submitAll submits commands in their order, and returns the first refusal.
func (in *innerNodes) submitAll(ctx context.Context, all []envelope.Envelope) (err error) {
	commands := make([]*fsm.Command, len(all))
	for i, e := range all {
		if commands[i], err = command.Parse(e); err != nil {
			return err
		}
	}
	answers, err := in.all[0].Submit(ctx, commands)
	for _, answer := range answers {
		if answer.Err != nil {
			return answer.Err
		}
		if answer.Refusal != nil {
			return answer.Refusal
		}
		if answer.Outcome.Refusal != nil {
			return answer.Outcome.Refusal
		}
	}
	return err
}

// awaitIndex waits until all nodes have their index of statements.
func (in *innerNodes) awaitIndex(ctx context.Context) error {
	return poll(ctx, pollClosed, func() (bool, error) {
		var behind error
		for _, n := range in.all {
			behind = errors.Join(behind, n.Statements(ctx, n.View().Number(), func(*statements.Reader) error { return nil }))
		}
		return behind == nil, behind
	})
}
