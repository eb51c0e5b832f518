package intake

import (
	"context"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// SettledTimes returns when the settled readings of a meter were measured, in order, back to a time.
func SettledTimes(ctx context.Context, node *client.Client, meter string, since int64) (times []int64, err error) {
	err = eachClosed(ctx, node, meter, url.Values{}, func(r api.ClosedReading) bool {
		if hasFailed(r.Reading) {
			return true
		}
		times = append(times, r.MeasuredAt)
		return r.MeasuredAt > since
	})
	slices.Sort(times)
	return slices.Compact(times), err
}
