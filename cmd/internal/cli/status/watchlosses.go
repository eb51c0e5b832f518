package status

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// isLoss reports whether a condition is about the money of a meter.
func isLoss(c api.Condition) bool {
	return slices.Contains([]string{
		api.MeterNotCounting, api.MeterStalled, api.UnitsExcluded, api.ExclusionsRepeated, api.ProviderDisputed, api.StartTooLow,
	}, c.Condition)
}

// repeatAfter is the shortest time between two reports of a meter's loss with the same next step.
const repeatAfter = 12 * time.Hour

// hasNews reports whether a raised condition needs another report. A meter can lose further units,
// with a later deadline or another remedy, while its condition lasts.
func (known *seenCondition) hasNews(c api.Condition, at int64) bool {
	if !isLoss(c) {
		return false
	}
	if c.Command != known.raised.Command {
		return true
	}
	return c.Sentence != known.raised.Sentence && at-known.raised.At >= repeatAfter.Milliseconds()
}
