package review

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// ShortID returns the beginning of a command's id, by which people name it.
func ShortID(e envelope.Envelope) string { return ShortIdentity(e.Identity()) }

// ShortIdentity is [ShortID] for a command of which only the id is known.
func ShortIdentity(id envelope.Identity) string { return id.String()[:12] }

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

// Posted returns the threshold commands of some kinds that wait for more signatures. Only admins and auditors see them,
// so a refusal gives none. After an error they are unknown, and the sequence is empty.
func Posted(ctx context.Context, node *client.Client, kinds ...fsm.Type) (iter.Seq2[client.Pending, *fsm.Command], error) {
	in, err := node.InboxOf(ctx, kinds...)
	if isRefusal(err) {
		err = nil
	}
	return postedIn(in), err
}

// PostedUnknown returns the note for a signer whose run could not read the posted commands.
func PostedUnknown(err error) string {
	return fmt.Sprintf("NOT COMPARED with the posted commands: %s.", words.Reason(err))
}

func isRefusal(err error) bool {
	_, is := errors.AsType[*client.Refused](err)
	return is
}

func postedIn(in client.Inbox) iter.Seq2[client.Pending, *fsm.Command] {
	return func(yield func(client.Pending, *fsm.Command) bool) {
		for _, p := range in.Commands {
			if parsed, err := command.Parse(p.Command); err == nil && !yield(p, parsed) {
				return
			}
		}
	}
}

// otherPosted returns the posted commands of some kinds that are not under review. Without a kind, it returns all. It
// lists the inboxes once, and notes if no node answers.
func (r *reviewer) otherPosted(ctx context.Context, kinds ...fsm.Type) iter.Seq2[client.Pending, *fsm.Command] {
	wanted := func(one client.Listed) bool {
		ofKind := len(kinds) == 0 || slices.ContainsFunc(kinds, func(kind fsm.Type) bool { return kind.String() == one.Name })
		return ofKind && !slices.ContainsFunc(r.list, func(own *fsm.Command) bool { return own.Identity() == one.ID })
	}
	if r.inbox == nil {
		r.inbox = &client.InboxList{}
		*r.inbox, r.inboxErr = r.Node.ListInbox(ctx)
	}
	if r.inboxErr == nil {
		*r.inbox, r.inboxErr = r.Node.FetchListed(ctx, *r.inbox, wanted)
	}
	if !isRefusal(r.inboxErr) {
		r.noteUnreadInbox()
	}
	others := *r.inbox
	others.Commands = slices.DeleteFunc(slices.Clone(others.Commands), func(one client.Listed) bool { return !wanted(one) })
	return postedIn(others.Inbox())
}

// noteUnreadInbox says once that the posted commands are unknown, if they are.
func (r *reviewer) noteUnreadInbox() {
	if r.inboxErr != nil {
		r.noteOnce(PostedUnknown(r.inboxErr))
	}
}

// has reports whether a command is under review.
func (r *reviewer) has(c *fsm.Command) bool {
	return slices.ContainsFunc(r.list, func(one *fsm.Command) bool { return one.Identity() == c.Identity() })
}
