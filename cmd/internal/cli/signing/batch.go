package signing

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A batch is threshold commands that were issued in the same millisecond, such as those of one sheet. Admins read and
// sign them with one question. Each takes effect by itself.
//
// A step is its commands of one kind and one expiry. Each step expires a millisecond before the next, so the order is
// signed. Older clients sort by expiry too, and take each step for a batch.
type batch []envelope.Envelope

// hash covers all commands, so that nobody can add one to a batch that an admin has read.
func (b batch) hash() []byte { return hashOfIDs(words.Each(b, envelope.Envelope.Identity)) }

func hashOfIDs(ids []envelope.Identity) []byte {
	slices.SortFunc(ids, func(a, b envelope.Identity) int { return bytes.Compare(a[:], b[:]) })
	sum := sha256.New()
	sum.Write([]byte("tallyvault batch\n"))
	for _, id := range ids {
		sum.Write(id[:])
	}
	return sum.Sum(nil)
}

// id names the batch. For a single command it is [review.ShortID].
func (b batch) id() string { return batchID(words.Each(b, envelope.Envelope.Identity)) }

func batchID(ids []envelope.Identity) string {
	if len(ids) == 1 {
		return review.ShortIdentity(ids[0])
	}
	return fmt.Sprintf("%x", hashOfIDs(ids)[:6])
}

// ofKind returns the commands with a name. The findings of a review count among these.
func (b batch) ofKind(name string) batch {
	return slices.DeleteFunc(slices.Clone(b), func(e envelope.Envelope) bool { return CommandName(e) != name })
}

// batchKey is the same for the waiting commands of one batch.
func batchKey(p client.Pending) string {
	return fmt.Sprint(p.Issued.UnixMilli(), slices.Sorted(slices.Values(p.Signers)))
}

// stepKey is the same for the waiting commands of one step.
func stepKey(name string, p client.Pending) string {
	return fmt.Sprint(batchKey(p), name, p.Expires.UnixMilli())
}

// listedBatches groups the commands of a list, which need not be whole.
func listedBatches(list []client.Listed) [][]client.Listed {
	return words.GroupBy(list, func(one client.Listed) string { return batchKey(one.Pending) })
}

func listedSteps(list []client.Listed) [][]client.Listed {
	return words.GroupBy(list, func(one client.Listed) string { return stepKey(one.Name, one.Pending) })
}

func idOfListed(group []client.Listed) string {
	return batchID(words.Each(group, func(one client.Listed) envelope.Identity { return one.ID }))
}

// batchesOf groups waiting commands, in the order of the first of each group. Each has its steps in their signed order.
func batchesOf(list []client.Pending) [][]client.Pending {
	return words.Each(words.GroupBy(list, batchKey), func(group []client.Pending) []client.Pending {
		slices.SortStableFunc(group, func(a, b client.Pending) int { return a.Expires.Compare(b.Expires) })
		return slices.Concat(stepsOf(group)...)
	})
}

// stepsOf groups waiting commands by step, in the order of the first of each group. Activations of rules, corrections
// and the parts of a statement are in their turn.
func stepsOf(list []client.Pending) [][]client.Pending {
	groups := words.GroupBy(list, func(p client.Pending) string { return stepKey(CommandName(p.Command), p) })
	for _, group := range groups {
		if turnOf(group[0].Command) > 0 {
			slices.SortStableFunc(group, func(a, b client.Pending) int { return cmp.Compare(turnOf(a.Command), turnOf(b.Command)) })
		}
	}
	return groups
}

func batchOf(group []client.Pending) batch {
	return words.Each(group, func(p client.Pending) envelope.Envelope { return p.Command })
}

// describe decodes commands of one kind.
func (b batch) describe(describer words.Describer) (string, error) {
	if len(b) == 1 {
		return describer.Command(b[0])
	}
	return describer.Commands(b, b.hash())
}
