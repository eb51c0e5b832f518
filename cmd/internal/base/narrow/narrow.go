// Package narrow reads the parts of long lists that a verb needs, so that its bytes follow from its own subject.
// [Market] and [Meters] also compare the responses of two nodes, because signers rely on their units.
//
// Nodes of v1.1.1 refuse the filters that it adds. The list is then read without them, so a result may have more items
// than the filters select.
package narrow

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/meterfilter"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	// maxReads bounds the reads of one call that run at the same time.
	maxReads = 16
	// maxGap is the most unwanted numbers between two wanted ones that are cheaper to read than a further request.
	maxGap = 64
)

// Each calls read for all keys side by side, and returns the results in the order of the keys. The first error ends all.
func Each[K, T any](ctx context.Context, keys []K, read func(context.Context, K) (T, error)) ([]T, error) {
	results := make([]T, len(keys))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxReads)
	for i, key := range keys {
		group.Go(func() (err error) {
			if err := ctx.Err(); err != nil {
				return err
			}
			results[i], err = read(ctx, key)
			return err
		})
	}
	return results, group.Wait()
}

// IsRefusedFilter reports whether an error can be the response of an older node to a parameter that it does not know.
func IsRefusedFilter(err error) bool { return client.IsCode(err, string(fsm.MalformedPayload)) }

// Read calls read with a query and each of some filters, and joins the results. If a node refuses the filters, it calls
// read once with the query alone. Each call gets a copy of the query.
func Read[T any](ctx context.Context, query url.Values, filters []url.Values, read func(context.Context, url.Values) ([]T, error)) ([]T, error) {
	lists, err := Each(ctx, filters, func(ctx context.Context, filter url.Values) ([]T, error) {
		return read(ctx, joined(query, filter))
	})
	if IsRefusedFilter(err) {
		return read(ctx, joined(query, nil))
	}
	return slices.Concat(lists...), err
}

// List is [Read] for all pages of a list from one node.
func List[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], query url.Values, filters ...url.Values) ([]T, error) {
	return Read(ctx, query, filters, func(ctx context.Context, query url.Values) ([]T, error) {
		return client.ReadAll(ctx, node, route, query)
	})
}

func joined(query, filter url.Values) url.Values {
	both := url.Values{}
	maps.Copy(both, query)
	maps.Copy(both, filter)
	return both
}

// ByMeters returns filters that select each of some meters once. Each also has the parameters in more, which may be nil.
func ByMeters(ids []string, more url.Values) (filters []url.Values) {
	for _, some := range meterfilter.Split(ids) {
		filters = append(filters, joined(more, url.Values{"meters": {strings.Join(some, ",")}}))
	}
	return filters
}

// A Span is the numbers from First to Last of a market's readings, settlements or disputes.
type Span struct{ First, Last uint64 }

// Spans returns the items of a numbered list that lie in some spans, in order, and some of those between them. Nodes of
// all releases can select them.
func Spans[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], query url.Values, spans []Span, number func(T) uint64) ([]T, error) {
	lists, err := Each(ctx, merged(spans), func(ctx context.Context, s Span) ([]T, error) {
		return readSpan(ctx, node, route, query, s, number)
	})
	return slices.Concat(lists...), err
}

// merged returns spans in order, and joins those that overlap or lie close together.
func merged(spans []Span) (list []Span) {
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return cmp.Compare(a.First, b.First) }) {
		last := len(list) - 1
		switch {
		case s.Last < s.First:
		case last >= 0 && s.First-min(s.First, list[last].Last) <= maxGap:
			list[last].Last = max(list[last].Last, s.Last)
		default:
			list = append(list, s)
		}
	}
	return list
}

func readSpan[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], query url.Values, s Span, number func(T) uint64) ([]T, error) {
	var all []T
	query = joined(query, nil)
	for after := max(s.First, 1) - 1; after < s.Last; {
		query.Set("after", strconv.FormatUint(after, 10))
		query.Set("limit", strconv.FormatUint(min(s.Last-after, meterfilter.PageItems), 10))
		page, err := client.Read(ctx, node, route, query)
		if err != nil {
			return nil, err
		}
		items, next := page.Items()
		all = append(all, slices.DeleteFunc(slices.Clone(items), func(item T) bool { return number(item) > s.Last })...)
		if next == "" || len(items) == 0 || number(items[len(items)-1]) <= after {
			break
		}
		after = number(items[len(items)-1])
	}
	return all, nil
}
