package intake

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/narrow"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Meters reads the rows of these meters. Unregistered meters are missing in the result.
func Meters(ctx context.Context, node *client.Client, ids []string) (map[string]api.Meter, error) {
	if ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !oracle.ValidID(id) }); len(ids) > fewMeters {
		return listMeters(ctx, node, ids)
	}
	var mu sync.Mutex
	found := map[string]api.Meter{}
	group, ctx := errgroup.WithContext(ctx)
	for _, id := range ids {
		group.Go(func() error {
			list, err := meterRows(ctx, node, url.Values{"meter": {id}, "consistency": {"linearizable"}})
			if client.IsCode(err, "NotFound") {
				return nil
			}
			if err != nil {
				return fmt.Errorf("reading meter %s: %w", id, err)
			}
			mu.Lock()
			defer mu.Unlock()
			for _, m := range list.Meters {
				found[m.Meter] = m
			}
			return nil
		})
	}
	return found, group.Wait()
}

// meterRows reads rows of meters from two nodes if two can be reached, and compares the
// decimals. A node that states false ones would make a provider sign ten times the energy.
func meterRows(ctx context.Context, node *client.Client, query url.Values) (api.Meters, error) {
	stated, err := readToCompare(ctx, node, api.GetMeters, query)
	if err != nil {
		return api.Meters{}, err
	}
	first, second := stated[0], stated[len(stated)-1]
	rows := first.Answer
	decimals := map[string]uint8{}
	for _, m := range second.Answer.Meters {
		decimals[m.Meter] = m.Decimals
	}
	for _, m := range rows.Meters {
		if other, ok := decimals[m.Meter]; ok && other != m.Decimals {
			return rows, fmt.Errorf("%w: the register of meter %s has %d decimals according to %s, and %d according to %s; nothing was signed. Compare with the registration of the meter, and leave out the wrong node with --api",
				client.ErrFalseAnswer, m.Meter, m.Decimals, first.Node, other, second.Node)
		}
	}
	return rows, nil
}

// readToCompare returns the answers of two nodes, or one if no other node answers. The end of the time is no reason to go
// on with one, and neither is a filter that the other node does not know.
func readToCompare[T any](ctx context.Context, node *client.Client, route api.Route[T], query url.Values) ([]client.Stated[T], error) {
	stated, err := client.ReadToCompare(ctx, node, route, query)
	if len(stated) > 0 && ctx.Err() == nil && !narrow.IsRefusedFilter(err) {
		return stated, nil
	}
	return stated, err
}

// fewMeters is the number of meters that are read one by one, which all nodes can do in one round trip.
const fewMeters = 8

func listMeters(ctx context.Context, node *client.Client, ids []string) (map[string]api.Meter, error) {
	// A node without the filter lists all from the first of these meters to the last.
	slices.Sort(ids)
	query := url.Values{"limit": {"1000"}, "consistency": {"linearizable"}, "after": {justBefore(ids[0])}}
	list, err := narrow.Read(ctx, query, narrow.ByMeters(ids, nil), func(ctx context.Context, query url.Values) ([]api.Meter, error) {
		return meterRowsUpTo(ctx, node, query, ids[len(ids)-1])
	})
	if err != nil {
		return nil, fmt.Errorf("reading the list of meters: %w", err)
	}
	found := map[string]api.Meter{}
	for _, m := range list {
		if _, wanted := slices.BinarySearch(ids, m.Meter); wanted {
			found[m.Meter] = m
		}
	}
	return found, nil
}

// meterRowsUpTo is meterRows for all pages up to that with an id.
func meterRowsUpTo(ctx context.Context, node *client.Client, query url.Values, last string) (list []api.Meter, err error) {
	for {
		page, err := meterRows(ctx, node, query)
		if err != nil {
			return nil, err
		}
		list = append(list, page.Meters...)
		if page.Next == "" || page.Next >= last {
			return list, nil
		}
		query.Set("after", page.Next)
	}
}

// justBefore returns a text that sorts shortly before an id.
func justBefore(id string) string { return id[:len(id)-1] }

// Decimals returns the decimals of a kWh in a meter's register, given the unit of its
// market.
func Decimals(counted string, decimals uint8) (int, error) {
	size, ok := unit.Power(unit.KWh, counted)
	if !ok {
		return 0, fmt.Errorf("the market counts %s, but a file of interval values has energy", counted)
	}
	return int(decimals) + size, nil
}

// MarkOf returns the mark of a meter. Units that wait below a ceiling have lowered its base, but not its register.
func MarkOf(m api.Meter) *Mark {
	switch {
	case m.Newest != nil:
		return &Mark{Register: uint64(m.Newest.Register), MeasuredAt: m.Newest.MeasuredAt}
	case m.Base != nil:
		return &Mark{Register: uint64(m.Base.Register + m.Waiting), MeasuredAt: m.Base.MeasuredAt}
	}
	return nil
}

// AtStart reports whether a meter has no register but the start that the admins stated.
func AtStart(m api.Meter) bool {
	return m.Fresh && m.Base != nil && m.Base.MeasuredAt == m.CountsFrom && m.Newest == nil
}
