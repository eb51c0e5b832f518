package statements

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// The kinds of rows in the bucket of claims. Each is the first byte of its keys.
const (
	claimTotals  = 't' // pair, month, market
	claimRows    = 'r' // pair, month, meter
	claimLeaves  = 'l' // pair, month, leaf; month 0 has the versions of the agreement
	claimTerms   = 's' // market, settlement
	claimWaiting = 'w' // meter
)

func pairKey(kind byte, pair string) []byte { return append(append([]byte{kind}, pair...), 0) }

func claimKey(kind byte, n claim.Name, rest ...byte) []byte {
	return append(order.AppendUint32(pairKey(kind, n.Pair()), uint32(n.Month)), rest...)
}

// claimBooks keeps the claims of a Writer, and its first error.
type claimBooks struct {
	*Writer
	err error
}

// addToClaim adds a receipt about a pair that has an agreement. Earlier settlements belong to no claim.
func (w *Writer) addToClaim(leaf uint64, body any) error {
	b := &claimBooks{Writer: w}
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeSetAgreement.String() {
			n := claim.Name{Payer: r.Fact("payer"), Provider: r.Fact("provider")}
			b.Cite(n, leaf)
			w.agreed[n.Pair()] = true
		} else if r.Command == fsm.TypeRebaseMeter.String() {
			*b.Waiting(r.Fact("meter")) = claim.Waiting{}
		}
	case *fsm.ReadingReceipt:
		m := w.facts.Meter(r.Meter)
		if n := (claim.Name{Payer: m.Payer, Provider: m.Provider, Month: claim.MonthOf(r.MeasuredAt)}); b.hasAgreement(n) {
			claim.Return(b, n, r)
		}
	case *fsm.SettlementReceipt:
		first := len(r.Readings.List) > 0
		if b.hasAgreement(claim.Name{Payer: r.Payer, Provider: r.Provider}) && (first || b.Terms(r.Market, cmp.Or(r.Restores, r.Settlement)).Meter != "") {
			claim.Add(b, leaf, body)
		}
	default:
		claim.Add(b, leaf, body)
	}
	return b.err
}

func (b *claimBooks) hasAgreement(n claim.Name) bool {
	has, known := b.agreed[n.Pair()]
	if !known {
		prefix := pairKey(claimLeaves, n.Pair())
		key, _ := b.tx.Bucket(bucketClaims).Cursor().Seek(prefix)
		has = bytes.HasPrefix(key, prefix)
		b.agreed[n.Pair()] = has
	}
	return has
}

// keptClaim is kept for the bucket of claims. After an error, changes of the result are lost.
func keptClaim[T any, P pointerTo[T]](b *claimBooks, key []byte, decode func(key, value []byte) (T, error)) P {
	row, err := kept[T, P](b.Writer, bucketClaims, key, func() (zero T) { return zero }, decode)
	if err != nil {
		b.err = cmp.Or(b.err, err)
		return new(T)
	}
	return row
}

func (b *claimBooks) Sums(n claim.Name, market, meter string) *claim.Sums {
	key := claimKey(claimRows, n, []byte(meter)...)
	if meter == "" {
		key = claimKey(claimTotals, n, []byte(market)...)
	}
	return (*claim.Sums)(keptClaim(b, key, decodeClaimSums))
}

func (b *claimBooks) Terms(market string, settlement uint64) *claim.Terms {
	return (*claim.Terms)(keptClaim(b, order.AppendUint64(pairKey(claimTerms, market), settlement), decodeTerms))
}

func (b *claimBooks) Waiting(meter string) *claim.Waiting {
	return (*claim.Waiting)(keptClaim(b, pairKey(claimWaiting, meter), decodeWaiting))
}

func (b *claimBooks) Cite(n claim.Name, leaf uint64) {
	b.put(bucketClaims, order.AppendUint64(claimKey(claimLeaves, n), leaf), nil)
}

type (
	storedSums    claim.Sums
	storedTerms   claim.Terms
	storedWaiting claim.Waiting
)

func appendText(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

func (s *storedSums) numbers() []*int64 {
	return []*int64{&s.Rows, &s.Returned, &s.Unreleased, &s.Disputes, &s.First, &s.Until, &s.DecidedAt, &s.Release}
}

func (s *storedSums) encode() []byte {
	out := appendText(nil, s.Why)
	for _, n := range s.numbers() {
		out = binary.AppendVarint(out, *n)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Parts)) {
		out = appendInt(appendInt(appendText(out, name), &s.Parts[name].Units), &s.Parts[name].Value)
	}
	return out
}

func decodeClaimSums(key, value []byte) (storedSums, error) {
	d := checked(key, value)
	s := storedSums{Why: d.text()}
	for _, n := range s.numbers() {
		*n = d.signed()
	}
	for len(d.rest) > 0 && d.err == nil {
		part := (*claim.Sums)(&s).Part(d.text())
		part.Units.Set(d.int())
		part.Value.Set(d.int())
	}
	return s, d.err
}

// encode returns nil for a settlement that belongs to no claim, so that it gets no row.
func (t *storedTerms) encode() (out []byte) {
	if t.Meter == "" {
		return nil
	}
	for _, text := range []string{t.Payer, t.Provider, t.Meter, t.Reason} {
		out = appendText(out, text)
	}
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(out, uint64(t.Month)), t.Price), uint64(t.Decimals))
}

func decodeTerms(key, value []byte) (t storedTerms, err error) {
	d := checked(key, value)
	t.Payer, t.Provider, t.Meter, t.Reason = d.text(), d.text(), d.text(), d.text()
	t.Month, t.Price, t.Decimals = claim.Month(d.uint()), d.uint(), uint8(d.uint())
	return t, d.err
}

func (w *storedWaiting) encode() []byte {
	out := binary.AppendUvarint(nil, w.Units)
	for _, leaf := range w.Leaves {
		out = binary.AppendUvarint(out, leaf)
	}
	return out
}

func decodeWaiting(key, value []byte) (storedWaiting, error) {
	d := checked(key, value)
	w := storedWaiting{Units: d.uint()}
	for len(d.rest) > 0 && d.err == nil {
		w.Leaves = append(w.Leaves, d.uint())
	}
	return w, d.err
}

// Claims calls yield for the sums of each month and market of an agreement, such as grant/sola.
func (r *Reader) Claims(pair string, yield func(month claim.Month, market string, s *claim.Sums)) error {
	prefix := pairKey(claimTotals, pair)
	return scan(r.tx.Bucket(bucketClaims), prefix, prefix, func(key, value []byte) (bool, error) {
		s, err := decodeClaimSums(key, value)
		if rest := key[len(prefix):]; err == nil {
			yield(claim.Month(order.Uint32(rest)), string(rest[4:]), (*claim.Sums)(&s))
		}
		return true, err
	})
}

// ClaimRow returns the sums of one meter in a claim, which are zero if none of its readings has closed.
func (r *Reader) ClaimRow(n claim.Name, meter string) (*claim.Sums, error) {
	key := claimKey(claimRows, n, []byte(meter)...)
	value := r.tx.Bucket(bucketClaims).Get(key)
	if value == nil {
		return &claim.Sums{}, nil
	}
	s, err := decodeClaimSums(key, value)
	return (*claim.Sums)(&s), err
}

// ClaimMeters returns the first meters of a claim behind a name, of which a reading has closed.
func (r *Reader) ClaimMeters(n claim.Name, after string, most int) (meters []string, err error) {
	prefix := claimKey(claimRows, n)
	err = scan(r.tx.Bucket(bucketClaims), claimKey(claimRows, n, []byte(after+"\x00")...), prefix, func(key, _ []byte) (bool, error) {
		meters = append(meters, strings.TrimPrefix(string(key), string(prefix)))
		return len(meters) < most, nil
	})
	return meters, err
}

// ClaimLeaves returns the first leaves from one on that the proof of a claim needs. Month 0 has those of the agreement.
func (r *Reader) ClaimLeaves(n claim.Name, from uint64, most int) (leaves []uint64, err error) {
	prefix := claimKey(claimLeaves, n)
	err = scan(r.tx.Bucket(bucketClaims), order.AppendUint64(bytes.Clone(prefix), from), prefix, func(key, value []byte) (bool, error) {
		if d := checked(key, value); d.err != nil {
			return false, d.err
		}
		leaves = append(leaves, order.Uint64(key[len(prefix):]))
		return len(leaves) < most, nil
	})
	return leaves, err
}
