package narrow

import (
	"context"
	"fmt"
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Period is a range of times in unix ms, including both ends.
type Period struct{ From, To int64 }

// EachRejected calls do for the rejected readings within the spans of some meters.
func EachRejected(ctx context.Context, node *client.Client, market string, spans map[string]Period, do func(api.Reading)) error {
	queries := []url.Values{{"market": {market}}}
	if len(spans) <= fewMeters {
		queries = nil
		for id := range spans {
			queries = append(queries, url.Values{"market": {market}, "meter": {id}})
		}
	}
	for _, query := range queries {
		rejected, err := client.ReadAll(ctx, node, api.GetRejectedReadings, query)
		if err != nil {
			return fmt.Errorf("reading the rejected readings: %w", err)
		}
		for _, r := range rejected {
			if span, known := spans[r.Meter]; known && r.MeasuredAt >= span.From && r.MeasuredAt <= span.To {
				do(r)
			}
		}
	}
	return nil
}
