package statements

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// The kinds of rows in the bucket of claims. Each is the first byte of its keys.
const (
	claimTotals  = 't' // pair, month, market
	claimRows    = 'r' // pair, month, meter
	claimLeaves  = 'l' // pair, month, leaf; month 0 has the versions of the agreement
	claimMore    = 'm' // pair, month, leaf that older verifiers must not get
	claimTerms   = 's' // market, settlement
	claimWaiting = 'w' // meter
	claimMistake = 'x' // market, dispute
	claimLosses  = 'v' // pair, meter, month
)

func pairKey(kind byte, pair string) []byte { return append(append([]byte{kind}, pair...), 0) }

func claimKey(kind byte, n claim.Name, rest ...byte) []byte {
	return append(order.AppendUint32(pairKey(kind, n.Pair()), uint32(n.Month)), rest...)
}

// claimBooks keeps the claims of a Writer, and its first error.
type claimBooks struct {
	*Writer
	leaf uint64 // that is being added
	err  error
}

// addToClaim adds a receipt about a pair that has an agreement. Earlier settlements belong to no claim.
func (w *Writer) addToClaim(leaf uint64, body any) error {
	b := &claimBooks{Writer: w, leaf: leaf}
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeSetAgreement.String() {
			n := claim.Name{Payer: r.Fact("payer"), Provider: r.Fact("provider")}
			b.Cite(n, leaf)
			w.agreed[n.Pair()] = true
		}
		claim.Add(b, leaf, body)
	case *fsm.ReadingReceipt:
		m, err := w.meter(r.Meter)
		if err != nil {
			return err
		}
		if n := (claim.Name{Payer: m.payer, Provider: m.provider, Month: claim.MonthOf(r.MeasuredAt)}); b.hasAgreement(n) {
			claim.Return(b, n, r)
			if isLost(r) {
				b.markLoss(n, r.Meter)
			}
		}
	case *fsm.DisputeReceipt:
		if b.hasAgreement(claim.Name{Payer: r.Payer, Provider: r.Provider}) {
			claim.Add(b, leaf, body)
			b.markSettlement(r.Market, r.Settlement)
		}
	case *fsm.SettlementReceipt:
		first := len(r.Readings.List) > 0
		if b.hasAgreement(claim.Name{Payer: r.Payer, Provider: r.Provider}) && (first || b.Terms(r.Market, cmp.Or(r.Restores, r.Settlement)).Meter != "") {
			claim.Add(b, leaf, body)
			if r.ExcludedAfter > r.ExcludedBefore {
				b.markSettlement(r.Market, r.Settlement)
			}
		}
	default:
		claim.Add(b, leaf, body)
	}
	return b.err
}

// fail keeps an error, unless there is one already.
func (b *claimBooks) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

func (b *claimBooks) hasAgreement(n claim.Name) bool {
	has, known := b.agreed[n.Pair()]
	if !known {
		versions, err := b.stored.ClaimLeaves(claim.Name{Payer: n.Payer, Provider: n.Provider}, 0, 1)
		b.fail(err)
		has = len(versions) > 0
		b.agreed[n.Pair()] = has
	}
	return has
}

// keptClaim is kept for the bucket of claims. After an error, changes of the result are lost.
func keptClaim[T any, P pointerTo[T]](b *claimBooks, key []byte, decode func(key, value []byte) (T, error)) P {
	row, err := kept[T, P](b.Writer, bucketClaims, key, zero[T], decode)
	if err != nil {
		b.fail(err)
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

func (b *claimBooks) Mistake(market string, dispute uint64) *claim.Mistake {
	return (*claim.Mistake)(keptClaim(b, order.AppendUint64(pairKey(claimMistake, market), dispute), decodeMistake))
}

// Claims calls yield for the sums of each month and market of an agreement, such as grant/sola.
func (r *Reader) Claims(pair string, yield func(month claim.Month, market string, s *claim.Sums)) error {
	prefix := pairKey(claimTotals, pair)
	return r.scan(bucketClaims, prefix, prefix, func(key, value []byte) (bool, error) {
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
	value, err := r.get(bucketClaims, key)
	if err != nil || value == nil {
		return &claim.Sums{}, err
	}
	s, err := decodeClaimSums(key, value)
	return (*claim.Sums)(&s), err
}

// ClaimMeters returns the first meters of a claim behind a name, of which a reading has closed.
func (r *Reader) ClaimMeters(n claim.Name, after string, most int) (meters []string, err error) {
	prefix := claimKey(claimRows, n)
	err = r.scan(bucketClaims, claimKey(claimRows, n, []byte(after+"\x00")...), prefix, func(key, _ []byte) (bool, error) {
		meters = append(meters, strings.TrimPrefix(string(key), string(prefix)))
		return len(meters) < most, nil
	})
	return meters, err
}

// Contradicted calls yield for the rows of corrections that are in no claim, unless they were dropped, until it returns
// false. Such a row contradicts its settlement, or that is older than its agreement. The leaf has the row's opening.
func (r *Reader) Contradicted(yield func(leaf uint64) bool) error {
	prefix := []byte{claimMistake}
	return r.scan(bucketClaims, prefix, prefix, func(key, value []byte) (bool, error) {
		m, err := decodeMistake(key, value)
		return err == nil && (m.Dropped || yield(m.Leaf)), err
	})
}
