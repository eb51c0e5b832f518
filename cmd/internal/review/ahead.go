package review

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/readonce"
)

// The steps of a review run in order, since later ones use the findings of earlier ones. Their reads do not depend on
// each other. So each step is first rehearsed, side by side with the others, on a reviewer that is thrown away. The real
// step then finds its answers in the memory of the context, and reads only what the rehearsal has missed.

// A step is a part of a review that reads from a node.
type step func(*reviewer, context.Context)

// readAhead begins the rehearsal of some steps. The caller must call stop.
func (r *reviewer) readAhead(ctx context.Context, steps ...step) (stop func()) {
	malformed := slices.ContainsFunc(r.list, func(one *fsm.Command) bool { return fsm.CheckForm(one.Body(), r.Words.Genesis) != nil })
	if r.Node == nil || malformed {
		return func() {}
	}
	q := r.Request
	return readonce.Ahead(ctx, words.Each(steps, func(rehearse step) func(context.Context) {
		return func(ctx context.Context) {
			if own, err := newReviewer(q); err == nil {
				own.admins.Threshold = 1 // as for a node of a present release
				rehearse(own, ctx)
			}
		}
	})...)
}

// stepsOfCheck returns the steps of [Check] that read anything for these commands.
func (r *reviewer) stepsOfCheck() []step {
	steps := []step{(*reviewer).try, (*reviewer).rehearseGuard}
	for _, check := range r.row.cautions {
		steps = append(steps, func(r *reviewer, ctx context.Context) { _ = check(r, ctx) })
	}
	if r.OnScreen || r.row.describedByNode {
		steps = append(steps, func(r *reviewer, ctx context.Context) { r.brief(ctx) })
	}
	if r.Goal != ToRead {
		steps = append(steps, (*reviewer).checkNames)
	}
	if r.list[0].ThresholdHeader() != nil {
		steps = append(steps, func(r *reviewer, ctx context.Context) { _, _ = r.Node.ListInbox(ctx) })
	}
	if r.row.replaces != nil {
		steps = append(steps,
			func(r *reviewer, ctx context.Context) { _, _ = r.table(ctx) },
			func(r *reviewer, ctx context.Context) { _, _ = r.changedSince(ctx) })
	}
	return steps
}

func (r *reviewer) rehearseGuard(ctx context.Context) { _ = r.guard(ctx) }

// readEach makes the reads of a loop side by side, so that the loop finds them in the memory of the context.
func readEach[T any](ctx context.Context, items []T, read func(context.Context, T) error) {
	_, _ = narrow.Each(ctx, items, func(ctx context.Context, item T) (struct{}, error) { // the loop meets a failure itself
		return struct{}{}, read(ctx, item)
	})
}
