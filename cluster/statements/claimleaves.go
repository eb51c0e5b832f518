package statements

import (
	"bytes"
	"math"

	"github.com/tallyvault/tallyvault/internal/claim"
)

// A citation says that the proof of a claim needs the leaf in its key. A receipt can cite an earlier one, so the
// citation keeps the first leaf that made it. The leaves of a claim are then known for each size of the journal.
type citation struct{ by uint64 }

func (c *citation) encode() []byte { return appendUints(nil, c.by) }

func decodeCitation(_, value []byte) (citation, error) {
	d := decoderOf(value)
	c := citation{by: d.uint()}
	return c, d.err
}

func (b *claimBooks) Cite(n claim.Name, leaf uint64)     { b.cite(claimLeaves, n, leaf) }
func (b *claimBooks) CiteMore(n claim.Name, leaf uint64) { b.cite(claimMore, n, leaf) }

func (b *claimBooks) cite(kind byte, n claim.Name, leaf uint64) {
	if c := keptClaim(b, order.AppendUint64(claimKey(kind, n), leaf), decodeCitation); c.by == 0 {
		c.by = b.leaf
	}
}

// citations calls yield for those of one kind from a leaf on, until it returns false.
func (r *Reader) citations(kind byte, n claim.Name, from uint64, yield func(leaf uint64, c citation) bool) error {
	prefix := claimKey(kind, n)
	return r.scan(bucketClaims, order.AppendUint64(bytes.Clone(prefix), from), prefix, func(key, value []byte) (bool, error) {
		c, err := decodeCitation(key, value)
		return err == nil && yield(order.Uint64(key[len(prefix):]), c), err
	})
}

func (r *Reader) leavesAt(kind byte, n claim.Name, size, from uint64, most int) (leaves []uint64, err error) {
	err = r.citations(kind, n, from, func(leaf uint64, c citation) bool {
		if c.by < size {
			leaves = append(leaves, leaf)
		}
		return leaf < size && len(leaves) < most
	})
	return leaves, err
}

// ClaimLeaves returns the first leaves from one on that the proof of a claim needs. Month 0 has those of the agreement.
func (r *Reader) ClaimLeaves(n claim.Name, from uint64, most int) (leaves []uint64, err error) {
	return r.leavesAt(claimLeaves, n, math.MaxUint64, from, most)
}

// ClaimLeavesAt is [Reader.ClaimLeaves] as it was at a size of the journal. It also returns the first of the further
// leaves, which only newer verifiers may get. A leaf can be in both lists, and then all verifiers get it.
func (r *Reader) ClaimLeavesAt(n claim.Name, size, from uint64, most int) (leaves, more []uint64, err error) {
	if leaves, err = r.leavesAt(claimLeaves, n, size, from, most); err != nil {
		return nil, nil, err
	}
	more, err = r.leavesAt(claimMore, n, size, from, most)
	return leaves, more, err
}

// LastCitation returns the newest leaf that has changed the result of [Reader.ClaimLeavesAt], and the number of rows read.
func (r *Reader) LastCitation(n claim.Name) (last uint64, rows int, err error) {
	for _, kind := range []byte{claimLeaves, claimMore} {
		err := r.citations(kind, n, 0, func(_ uint64, c citation) bool {
			last = max(last, c.by)
			rows++
			return true
		})
		if err != nil {
			return 0, rows, err
		}
	}
	return last, rows, nil
}
