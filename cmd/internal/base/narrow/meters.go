package narrow

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Meters reads the rows of these meters. Unregistered meters are missing in the result.
func Meters(ctx context.Context, node *client.Client, ids []string) (map[string]api.Meter, error) {
	if ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !oracle.ValidID(id) }); len(ids) > fewMeters {
		return listMeters(ctx, node, ids)
	}
	return metersOneByOne(ctx, node, ids)
}

func metersOneByOne(ctx context.Context, node *client.Client, ids []string) (map[string]api.Meter, error) {
	lists, err := Each(ctx, ids, func(ctx context.Context, id string) ([]api.Meter, error) {
		page, err := meterRows(ctx, node, url.Values{"meter": {id}, "consistency": {"linearizable"}})
		switch {
		case client.IsCode(err, "NotFound"):
			return nil, nil
		case err != nil:
			return nil, fmt.Errorf("reading meter %s: %w", id, err)
		case len(page.ofOneNode) > 0:
			return nil, falseRows("only one of %s has meter %s", page.nodes, id)
		}
		return page.agreed, nil
	})
	found := map[string]api.Meter{}
	for _, m := range slices.Concat(lists...) {
		found[m.Meter] = m
	}
	return found, err
}

// comparedRows is a page of meters according to two nodes, or to the only one that answers.
type comparedRows struct {
	nodes     string // their names
	agreed    []api.Meter
	ofOneNode []string // the ids of rows that the other answer lacks
	next      string
}

// meterRows reads rows of meters from two nodes if two can be reached, and compares the
// decimals. A node that states false ones would make a provider sign ten times the energy.
func meterRows(ctx context.Context, node *client.Client, query url.Values) (page comparedRows, err error) {
	stated, err := readToCompare(ctx, node, api.GetMeters, query)
	if err != nil {
		return page, err
	}
	for _, one := range stated {
		if err := checkSelected(one, query); err != nil {
			return page, err
		}
	}
	first, second := stated[0], stated[len(stated)-1]
	page = comparedRows{nodes: first.Node + " and " + second.Node, next: first.Answer.Next}
	decimals := map[string]uint8{}
	for _, m := range second.Answer.Meters {
		decimals[m.Meter] = m.Decimals
	}
	for _, m := range first.Answer.Meters {
		switch other, ok := decimals[m.Meter]; {
		case !ok:
			page.ofOneNode = append(page.ofOneNode, m.Meter)
		case other != m.Decimals:
			return page, falseRows("the register of meter %s has %d decimals according to %s, and %d according to %s",
				m.Meter, m.Decimals, first.Node, other, second.Node)
		default:
			page.agreed = append(page.agreed, m)
		}
		delete(decimals, m.Meter)
	}
	page.ofOneNode = slices.AppendSeq(page.ofOneNode, maps.Keys(decimals))
	return page, nil
}

// checkSelected refuses an answer with a row that the query does not select, with a row twice, or whose pages do not advance.
func checkSelected(one client.Stated[api.Meters], query url.Values) error {
	named := slices.Concat(query["meter"], strings.FieldsFunc(query.Get("meters"), func(r rune) bool { return r == ',' }))
	after := query.Get("after")
	seen := map[string]bool{}
	for _, m := range one.Answer.Meters {
		isSelected := m.Meter > after && (len(named) == 0 || slices.Contains(named, m.Meter))
		if !isSelected || seen[m.Meter] {
			return falseRows("%s lists meter %.80q twice, or although it was not requested", one.Node, m.Meter)
		}
		seen[m.Meter] = true
	}
	if next := one.Answer.Next; next != "" && next <= after {
		return falseRows("%s repeats a page of the meters", one.Node)
	}
	return nil
}

func falseRows(format string, args ...any) error {
	return fmt.Errorf("%w: %s; nothing was signed. Compare with the registration of the meter, and exclude the wrong node with --api",
		client.ErrFalseAnswer, fmt.Sprintf(format, args...))
}

// readToCompare returns the answers of two nodes, or one if no other node answers. The end of the time is no reason to go
// on with one, and neither is a filter that the other node does not know.
func readToCompare[T any](ctx context.Context, node *client.Client, route api.Route[T], query url.Values) ([]client.Stated[T], error) {
	stated, err := client.ReadToCompare(ctx, node, route, query)
	if len(stated) > 0 && ctx.Err() == nil && !IsRefusedFilter(err) {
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
	pages, err := Read(ctx, query, ByMeters(ids, nil), func(ctx context.Context, query url.Values) ([]comparedRows, error) {
		return meterRowsUpTo(ctx, node, query, ids[len(ids)-1])
	})
	if err != nil {
		return nil, fmt.Errorf("reading the list of meters: %w", err)
	}
	isUnwanted := func(id string) bool {
		_, wanted := slices.BinarySearch(ids, id)
		return !wanted
	}
	found := map[string]api.Meter{}
	var doubtful []string
	for _, page := range pages {
		doubtful = append(doubtful, page.ofOneNode...)
		for _, m := range page.agreed {
			if !isUnwanted(m.Meter) {
				found[m.Meter] = m
			}
		}
	}
	// The pages of two honest nodes can end at different rows.
	rest, err := metersOneByOne(ctx, node, slices.DeleteFunc(doubtful, isUnwanted))
	maps.Copy(found, rest)
	return found, err
}

// meterRowsUpTo is meterRows for all pages up to that with an id.
func meterRowsUpTo(ctx context.Context, node *client.Client, query url.Values, last string) (pages []comparedRows, err error) {
	for {
		page, err := meterRows(ctx, node, query)
		if err != nil {
			return nil, err
		}
		pages = append(pages, page)
		if page.next == "" || page.next >= last {
			return pages, nil
		}
		query.Set("after", page.next)
	}
}

// justBefore returns a text that sorts shortly before an id.
func justBefore(id string) string { return id[:len(id)-1] }
