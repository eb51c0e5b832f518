// Package span writes durations and deadlines for people.
package span

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Exact writes a duration in milliseconds that is a term of a command.
func Exact(ms int64) string { return phrase.Duration(ms) }

// Deadline writes the time that is left, such as "in 18 minutes" or "3 hours ago".
func Deadline(at, now time.Time) string {
	if at.Before(now) {
		return phrase.Duration(now.Sub(at).Milliseconds()) + " ago"
	}
	return "in " + phrase.Duration(at.Sub(now).Milliseconds())
}
