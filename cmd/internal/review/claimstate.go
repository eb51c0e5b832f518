package review

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/claimcheck"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// fewPending is the number of meters up to which their open readings are read one by one, and not with their market's.
const fewPending = 16

// readAgreements returns the agreements by pair, such as grant/sola. A node with only rules 1 has none.
func (r *reviewer) readAgreements(ctx context.Context) (map[string]api.Agreement, error) {
	list, err := client.ReadAll(ctx, r.Node, api.GetAgreements, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) {
		return nil, err
	}
	byPair := map[string]api.Agreement{}
	for _, a := range list {
		byPair[a.Payer+"/"+a.Provider] = a
	}
	return byPair, nil
}

// readClaimedMeters returns those of some meters that have one of the agreements.
func (r *reviewer) readClaimedMeters(ctx context.Context, ids []string, agreements map[string]api.Agreement) (map[string]api.Meter, error) {
	meters, err := intake.Meters(ctx, r.Node, slices.Compact(slices.Sorted(slices.Values(ids))))
	maps.DeleteFunc(meters, func(_ string, m api.Meter) bool {
		_, agreed := agreements[m.Payer+"/"+m.Provider]
		return !agreed
	})
	return meters, err
}

// readOpenOf returns the open readings of some meters of a market, by meter.
func (r *reviewer) readOpenOf(ctx context.Context, market string, meters map[string]api.Meter) (map[string][]api.Reading, error) {
	var queries []url.Values
	for id, m := range meters {
		if m.Pending > 0 {
			queries = append(queries, url.Values{"market": {market}, "meter": {id}})
		}
	}
	if len(queries) > fewPending {
		queries = []url.Values{{"market": {market}}}
	}
	var open []api.Reading
	for _, query := range queries {
		some, err := client.ReadAll(ctx, r.Node, api.GetReadings, query)
		if err != nil {
			return nil, err
		}
		open = append(open, some...)
	}
	return byMeter(open)
}

// byMeter is [claimcheck.ByMeter] for the response of a single node.
func byMeter(open []api.Reading) (map[string][]api.Reading, error) {
	if i := slices.IndexFunc(open, func(one api.Reading) bool { return one.Register == nil }); i >= 0 {
		return nil, fmt.Errorf("%w: reading %d has no register", client.ErrFalseAnswer, open[i].Number)
	}
	return claimcheck.ByMeter(open), nil
}

// A span is the numbers from first to last of a market's readings or settlements. It is empty if last is lower.
type span struct{ first, last uint64 }

// before and behind return the numbers outside a span.
func (s span) before() span { return span{1, max(s.first, 1) - 1} }
func (s span) behind() span { return span{min(s.last, math.MaxUint64-1) + 1, math.MaxUint64} }

// readSpan returns the items of a market's list whose numbers lie in a span.
func readSpan[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], market string, s span, number func(T) uint64) ([]T, error) {
	var all []T
	query := url.Values{"market": {market}, "after": {strconv.FormatUint(max(s.first, 1)-1, 10)}}
	query.Set("limit", strconv.FormatUint(min(s.last-s.first, 999)+1, 10))
	for s.first <= s.last {
		page, err := client.Read(ctx, node, route, query)
		if err != nil {
			return nil, err
		}
		items, next := page.Items()
		for _, item := range items {
			if number(item) <= s.last {
				all = append(all, item)
			}
			if number(item) >= s.last {
				return all, nil
			}
		}
		if next == "" {
			break
		}
		query.Set("after", next)
	}
	return all, nil
}

// object records the objections to a command. They hold it back, unless the cluster has decided it already.
func (r *reviewer) object(ctx context.Context, command int, found []claimcheck.Objection) {
	if len(found) == 0 || r.isLogged(ctx, command) {
		return
	}
	level := Hold
	if r.Goal < ToCheck || r.Advisory {
		level = Caution
	}
	for _, o := range found {
		r.findings = append(r.findings, Finding{Level: level, Command: command, Text: o.Text})
	}
}
