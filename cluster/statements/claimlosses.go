package statements

import (
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// markLoss records that a meter may have lost units in a claim. So its past is found without reading each month.
func (b *claimBooks) markLoss(n claim.Name, meter string) {
	key := append(pairKey(claimLosses, n.Pair()), meter+"\x00"...)
	b.put(bucketClaims, order.AppendUint32(key, uint32(n.Month)), nil)
}

// markSettlement marks the row of a settlement, if that is in a claim.
func (b *claimBooks) markSettlement(market string, settlement uint64) {
	if t := b.Terms(market, settlement); t.Meter != "" {
		b.markLoss(t.Name, t.Meter)
	}
}

// isLost reports whether a reading has closed without a settlement or a successor.
func isLost(r *fsm.ReadingReceipt) bool {
	status := oracle.Status(r.Status)
	return status == oracle.Rejected || status == oracle.QuorumFailed
}

// ClaimLosses returns the months of an agreement in which meters were struck out, disputed, corrected or returned,
// in ascending order. It covers the meters from first to last.
func (r *Reader) ClaimLosses(pair, first, last string) (map[string][]claim.Month, error) {
	months := map[string][]claim.Month{}
	prefix := pairKey(claimLosses, pair)
	err := r.scan(bucketClaims, append(pairKey(claimLosses, pair), first...), prefix, func(key, _ []byte) (bool, error) {
		month := len(key) - 4
		meter := string(key[len(prefix) : month-1])
		if meter > last {
			return false, nil
		}
		months[meter] = append(months[meter], claim.Month(order.Uint32(key[month:])))
		return true, nil
	})
	return months, err
}
