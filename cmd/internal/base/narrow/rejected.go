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

// EachRejected calls do for the rejected readings within the periods of some meters.
func EachRejected(ctx context.Context, node *client.Client, market string, periods map[string]Period, do func(api.Reading)) error {
	queries := []url.Values{{"market": {market}}}
	if len(periods) <= fewMeters {
		queries = nil
		for id := range periods {
			queries = append(queries, url.Values{"market": {market}, "meter": {id}})
		}
	}
	for _, query := range queries {
		rejected, err := client.ReadAll(ctx, node, api.GetRejectedReadings, query)
		if err != nil {
			return fmt.Errorf("reading the rejected readings: %w", err)
		}
		for _, r := range rejected {
			if period, known := periods[r.Meter]; known && r.MeasuredAt >= period.From && r.MeasuredAt <= period.To {
				do(r)
			}
		}
	}
	return nil
}
