package fund

import "lukechampine.com/uint128"

// A row has a part for each price of its month, and a sheet has one number for the whole row. Verdicts, contests,
// decisions and corrections all divide that number here, so the same units are worth the same in each.

// spreadLoss returns the units that each part loses, in proportion to its size. No part loses more than it has.
// The rounding must not change: oracles with different releases have to sign equal totals.
func spreadLoss(lost uint64, parts []uint64) []uint64 {
	shares := make([]uint64, len(parts))
	whole := unitsInAll(parts)
	if whole == 0 {
		return shares
	}
	var passed, assigned uint64
	for i, part := range parts {
		passed += part
		shares[i] = proportion(min(lost, whole), passed, whole) - assigned
		assigned += shares[i]
	}
	return shares
}

// spreadKept returns the units that each part keeps after [spreadLoss] has taken all others.
func spreadKept(kept uint64, parts []uint64) []uint64 {
	whole := unitsInAll(parts)
	shares := spreadLoss(whole-min(kept, whole), parts)
	for i, part := range parts {
		shares[i] = part - shares[i]
	}
	return shares
}

func unitsInAll(parts []uint64) (sum uint64) {
	for _, part := range parts {
		sum += part
	}
	return sum
}

// proportion returns n x part / whole, rounded down. part must not exceed whole.
func proportion(n, part, whole uint64) uint64 {
	return uint128.From64(n).Mul64(part).Div64(whole).Lo
}
