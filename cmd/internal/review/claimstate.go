package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// fewPending is the number of meters up to which their open readings are read one by one, which older nodes can do too.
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

// readMeters returns some meters by id. An id may be repeated.
func (r *reviewer) readMeters(ctx context.Context, ids []string) (map[string]api.Meter, error) {
	return narrow.Meters(ctx, r.Node, slices.Compact(slices.Sorted(slices.Values(ids))))
}

// readOpenOf returns the open readings of some meters of a market. through is a month after which it may leave out those
// without a vote, or 0.
func (r *reviewer) readOpenOf(ctx context.Context, market string, ids []string, through claim.Month) ([]api.Reading, error) {
	more := url.Values{}
	if through != 0 {
		more.Set("through", through.String())
	}
	filters := narrow.ByMeters(ids, more)
	if len(ids) <= fewPending {
		filters = words.Each(ids, func(id string) url.Values { return url.Values{"meter": {id}} })
	}
	open, err := narrow.List(ctx, r.Node, api.GetReadings, url.Values{"market": {market}}, filters...)
	wanted := slices.Sorted(slices.Values(ids))
	return slices.DeleteFunc(open, func(one api.Reading) bool {
		_, is := slices.BinarySearch(wanted, one.Meter)
		return !is
	}), err
}

// byMeter is [claimcheck.ByMeter] for the response of a single node.
func byMeter(open []api.Reading) (map[string][]api.Reading, error) {
	if i := slices.IndexFunc(open, func(one api.Reading) bool { return one.Register == nil }); i >= 0 {
		return nil, fmt.Errorf("%w: reading %d has no register", client.ErrFalseAnswer, open[i].Number)
	}
	return claimcheck.ByMeter(open), nil
}

// spansOf returns a span for the number of each row.
func spansOf[Row any](rows []Row, number func(Row) uint64) []narrow.Span {
	return words.Each(rows, func(row Row) narrow.Span { return narrow.Span{First: number(row), Last: number(row)} })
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
