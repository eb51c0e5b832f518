// Package votehold says for how long oracle agents hold their votes on purpose, to send many in one attestation.
// Agents follow this schedule, and nodes allow for it before they call an oracle slow.
package votehold

import (
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

// Period returns the time between two attestations of an agent. It is 0 in a market that settles each reading at once.
func Period(mode string, expiryBlocks, batchIntervalBlocks uint64, blockMs int64) time.Duration {
	if mode != oracle.ModeBatch {
		return 0
	}
	blocks := min(expiryBlocks, batchIntervalBlocks, 1<<20)
	return min(time.Minute, time.Duration(blocks)*time.Duration(blockMs)*time.Millisecond/10)
}

// Margin returns how long agents wait after the end of a period, so that the slowest one has seen its readings too.
func Margin(period time.Duration) time.Duration { return period / 20 }

// Longest returns for how long agents hold the vote on a reading that arrives at the start of a period.
func Longest(m oracle.Market, blockMs int64) time.Duration {
	period := Period(m.Mode, m.ExpiryBlocks, m.BatchIntervalBlocks, blockMs)
	return period + Margin(period)
}
