package bench

import (
	"math"
	"strconv"
	"strings"
)

const (
	digestCounter     = "tallyvault_digest_seconds_total"
	digestWaitCounter = "tallyvault_digest_wait_seconds_total"
	// batchBucket begins the names of the buckets with the times of the gateways' requests.
	batchBucket = `tallyvault_http_request_seconds_bucket{route="POST /v1/commands:batch",le="`
)

// NodeTimes are the times that the nodes measured themselves.
type NodeTimes struct {
	// P99Ms is the upper end of the bucket with the 99th percentile of the requests; 0 if there is no such bucket.
	P99Ms float64 `json:"p99_at_most_ms"`
	// The time of the digests, and that for which Apply waited for them, summed over the nodes. Releases before v1.4.0 have neither.
	DigestSeconds     float64 `json:"digest_seconds"`
	DigestWaitSeconds float64 `json:"digest_wait_seconds"`
}

// nodeTimesBetween returns the times between two scrapes of all nodes.
func nodeTimesBetween(before, after []scrape) NodeTimes {
	gained := scrape{}
	for i := range after {
		for name, value := range after[i] {
			gained[name] += value - before[i][name]
		}
	}
	return NodeTimes{1_000 * gained.p99(batchBucket), gained[digestCounter], gained[digestWaitCounter]}
}

// p99 returns the upper end of the first bucket of a histogram that holds 99 % of its values, or 0 if none does.
func (s scrape) p99(bucket string) float64 {
	all, least := s[bucket+`+Inf"}`], math.Inf(1)
	for name, count := range s {
		if rest, found := strings.CutPrefix(name, bucket); found && count >= 0.99*all {
			end, _ := strconv.ParseFloat(strings.TrimSuffix(rest, `"}`), 64) // the node printed it
			least = min(least, end)
		}
	}
	if all == 0 || math.IsInf(least, 1) {
		return 0
	}
	return least
}

func (t NodeTimes) writeText(say func(format string, args ...any)) {
	if t.P99Ms > 0 {
		say("  the nodes answered 99 %% of the requests within %.0f ms", t.P99Ms)
	}
	if t.DigestSeconds > 0 {
		say("  their digests took %.1f s together, and Apply waited %.2f s for them", t.DigestSeconds, t.DigestWaitSeconds)
	}
}
