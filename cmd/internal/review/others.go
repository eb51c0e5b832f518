package review

import (
	"context"
	"iter"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// ShortID returns the beginning of a command's id, by which people name it.
func ShortID(e envelope.Envelope) string { return e.Identity().String()[:12] }

// ReadAdminRules reads the threshold, the delay and the waiting commands. They are zero if the node is of a release
// with only rules 1.
func ReadAdminRules(ctx context.Context, node *client.Client) (api.AdminRules, error) {
	rules, err := client.Read(ctx, node, api.GetAdminRules, nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		return api.AdminRules{}, nil
	}
	return rules, err
}

// Waiting returns the commands that wait for the admins' delay, with their places in rules.Waiting.
func Waiting(rules api.AdminRules) iter.Seq2[int, *fsm.Command] {
	return func(yield func(int, *fsm.Command) bool) {
		for i, w := range rules.Waiting {
			e, _ := w.Unsigned() // Parse refuses the rest
			if parsed, err := command.Parse(e); err == nil && !yield(i, parsed) {
				return
			}
		}
	}
}

// Posted returns the threshold commands that wait for more signatures. Only admins see them, so a failure gives none.
func Posted(ctx context.Context, node *client.Client) iter.Seq2[client.Pending, *fsm.Command] {
	in, _ := node.Inbox(ctx)
	return postedIn(in)
}

func postedIn(in client.Inbox) iter.Seq2[client.Pending, *fsm.Command] {
	return func(yield func(client.Pending, *fsm.Command) bool) {
		for _, p := range in.Commands {
			if parsed, err := command.Parse(p.Command); err == nil && len(p.Signers) > 0 && parsed.ThresholdHeader() != nil && !yield(p, parsed) {
				return
			}
		}
	}
}

// otherPosted returns the posted commands that are not under review. It reads the inboxes once.
func (r *reviewer) otherPosted(ctx context.Context) iter.Seq2[client.Pending, *fsm.Command] {
	if r.posted == nil {
		in, err := r.Node.Inbox(ctx)
		r.posted, r.inboxErr = postedIn(in), err
	}
	return func(yield func(client.Pending, *fsm.Command) bool) {
		for p, parsed := range r.posted {
			if !r.has(parsed) && !yield(p, parsed) {
				return
			}
		}
	}
}

// has reports whether a command is under review.
func (r *reviewer) has(c *fsm.Command) bool {
	return slices.ContainsFunc(r.list, func(one *fsm.Command) bool { return one.Identity() == c.Identity() })
}
