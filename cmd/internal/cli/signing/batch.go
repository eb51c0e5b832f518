package signing

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A batch is threshold commands of one kind that were made in the same millisecond, such as the deposits of
// one file. Admins read and sign them with one question. Each takes effect by itself.
type batch []envelope.Envelope

// hash covers all commands, so that nobody can add one to a batch that an admin has read.
func (b batch) hash() []byte {
	ids := make([][]byte, len(b))
	for i, e := range b {
		id := e.Identity()
		ids[i] = id[:]
	}
	slices.SortFunc(ids, bytes.Compare)
	sum := sha256.Sum256(slices.Concat(append([][]byte{[]byte("tallyvault batch\n")}, ids...)...))
	return sum[:]
}

// id names the batch as [ShortID] names a command.
func (b batch) id() string { return fmt.Sprintf("%x", b.hash()[:6]) }

// batchesOf groups waiting commands, in the order of the first of each group. Activations of rules and corrections
// are in the order in which the cluster accepts them.
func batchesOf(list []client.Pending) [][]client.Pending {
	groups := words.GroupBy(list, func(p client.Pending) string {
		parsed, err := command.Parse(p.Command)
		if err != nil || parsed.ThresholdHeader() == nil {
			return p.Command.Identity().String()
		}
		h := *parsed.ThresholdHeader()
		h.Salt = [16]byte{}
		return fmt.Sprint(parsed.Name(), h, slices.Sorted(slices.Values(p.Signers)))
	})
	for _, group := range groups {
		if turnOf(group[0].Command) > 0 {
			slices.SortStableFunc(group, func(a, b client.Pending) int { return cmp.Compare(turnOf(a.Command), turnOf(b.Command)) })
		}
	}
	return groups
}

// turnOf returns the number of a command that the cluster accepts only after those with lower ones, or 0.
func turnOf(e envelope.Envelope) uint64 {
	if parsed, err := command.Parse(e); err == nil {
		if b, corrects := parsed.Body().(*fsm.Correct); corrects {
			return b.Number
		}
	}
	return uint64(raisedBy(e))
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
