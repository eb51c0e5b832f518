package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/meterfilter"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Facts are what the committee registered about a meter and its market. Zero means unknown.
type Facts struct {
	Capacity   uint64 // most register units in an hour
	Unit       uint64 // register units in one unit of the market, or in a kWh if that is less
	IntervalMs int64  // expected time between two readings
	SkewMs     int64  // greatest error of the clock
	MaxGapMs   int64  // longest time between two readings for which the capacity counts
	StartedAt  int64  // time of the start that the admins stated, while that is the base; no limit depends on it
	ExpiryMs   int64  // time after which an undecided reading expires

	// MarketUnit and Decimals convert the quantities of a policy. Without MarketUnit, the market counts
	// kWh, and Unit gives the decimals. Without that too, the register counts Wh.
	MarketUnit string
	Decimals   uint8
}

// expiry returns the expiry in ms, or that of the profile production if it is unknown.
func (f *Facts) expiry() int64 { return cmp.Or(f.ExpiryMs, hourMs) }

// mostUnits returns the most units that the committee allows the meter in a time, whatever the longest gap is.
func (f *Facts) mostUnits(ms int64) uint64 {
	if f.Capacity == 0 {
		return math.MaxUint64
	}
	return oracle.MostUnits(f.Capacity, ms, ms)
}

// FactsOf returns the facts about a meter of a market.
func FactsOf(market api.MarketRow, m api.Meter) Facts {
	terms := termsOf(m)
	return *terms.facts(market)
}

// meterTerms are the facts that a meter's own row has.
type meterTerms struct {
	capacity              uint64
	decimals              int
	intervalMs, startedAt int64
}

func termsOf(m api.Meter) meterTerms {
	terms := meterTerms{capacity: uint64(m.Capacity), decimals: int(m.Decimals), intervalMs: m.IntervalMs}
	if m.Fresh && m.Base != nil && m.Base.MeasuredAt == m.CountsFrom {
		terms.startedAt = m.CountsFrom
	}
	return terms
}

// facts adds the parameters of the market. It returns nil for a meter without terms, which is not registered.
func (t *meterTerms) facts(market api.MarketRow) *Facts {
	if t == nil {
		return nil
	}
	f := Facts{
		Capacity: t.capacity, Unit: 1, IntervalMs: t.intervalMs, StartedAt: t.startedAt, SkewMs: market.SkewMs, MaxGapMs: market.MaxGapMs,
		MarketUnit: market.Unit, Decimals: uint8(t.decimals),
	}
	size, _ := unit.Power(unit.KWh, market.Unit)
	for range t.decimals + min(size, 0) {
		f.Unit *= 10
	}
	return &f
}

// maxRowAge is the greatest age of the market's parameters when the agent votes. They can change with
// each epoch, and oracles that use different ones state different excluded totals.
const maxRowAge = 10 * time.Second

// maxFactsAge is the greatest age of a meter's terms, which the admins can change too.
const maxFactsAge = 10 * time.Minute

// fetchFacts requests the market's parameters if they are old, and the terms of the page's meters if
// they are unknown or old, or could exclude units. A single node could change a vote with
// wrong facts, so two nodes must agree on them. With one URL, that node is trusted. The facts of
// unregistered meters are nil.
func (w *marketVoter) fetchFacts(ctx context.Context, page []api.Reading) error {
	now := time.Now()
	if now.Sub(w.factsAt) >= maxFactsAge {
		clear(w.facts)
		w.factsAt = now
	}
	return w.fetchTerms(ctx, meterfilter.Split(slices.Collect(maps.Keys(w.uncertainMeters(page)))), w.namedMetersFrom)
}

// fetchAllFacts requests the facts about all meters of the market.
func (w *marketVoter) fetchAllFacts(ctx context.Context) error {
	w.factsAt = time.Now()
	return w.fetchTerms(ctx, [][]string{{"!", "~"}}, w.metersBetweenFrom) // every id lies between these two
}

// fetchTerms requests the terms of groups of sorted meters, and the market's parameters if they are old.
func (w *marketVoter) fetchTerms(ctx context.Context, groups [][]string, request factsRequest[meterTerms]) error {
	now := time.Now()
	var row *api.MarketRow
	var rowErr error
	var beside sync.WaitGroup
	if now.Sub(w.rowAt) >= maxRowAge {
		beside.Go(func() {
			rowErr = requestTwice(ctx, []string{w.market}, w.rowFrom, func(_ string, found *api.MarketRow) { row = found })
		})
	}
	meters := map[string]*meterTerms{}
	store := func(id string, terms *meterTerms) { meters[id] = terms }
	var err error
	for _, ids := range groups {
		if err = requestTwice(ctx, ids, request, store); err != nil {
			break
		}
	}
	beside.Wait()
	if rowErr != nil {
		return fmt.Errorf("requesting the parameters of market %s: %w", w.market, rowErr)
	}
	if row != nil {
		w.useRow(*row)
		w.rowAt = now
	}
	for id, terms := range meters {
		w.facts[id] = terms.facts(w.row)
		w.warnOfRate(id)
	}
	if err != nil {
		return fmt.Errorf("requesting the registration of meters: %w", err)
	}
	return nil
}

// uncertainMeters returns the meters without facts, and those with a reading above their capacity as it was last read.
// The admins may have raised it since, and excluded units are lost.
func (w *marketVoter) uncertainMeters(page []api.Reading) map[string]bool {
	uncertain, newest := map[string]bool{}, map[string]Register{}
	for _, r := range page {
		facts := w.facts[r.Meter]
		if facts == nil || r.Register == nil {
			uncertain[r.Meter] = true
			continue
		}
		now := Register{uint64(*r.Register), r.MeasuredAt}
		before, known := newest[r.Meter]
		if !known {
			before, known = w.evaluator.registerBefore(r)
		}
		if known && aboveRate(distance(now.Value, before.Value), facts.Capacity, min(max(now.MeasuredAt-before.MeasuredAt, 0), dayMs)) {
			uncertain[r.Meter] = true
		}
		newest[r.Meter] = now
	}
	return uncertain
}

// registerBefore returns the last register before a reading that is not doubtful, or else its base.
func (e *Evaluator) registerBefore(r api.Reading) (before Register, known bool) {
	if r.Base != nil {
		before, known = Register{uint64(r.Base.Register + r.Base.Refunded), r.Base.MeasuredAt}, true
	}
	history := e.histories[meterKey{r.Market, r.Meter}]
	if history == nil {
		return before, known
	}
	earlier := history.samples.upTo(r.MeasuredAt - 1)
	for i := len(earlier) - 1; i >= 0 && earlier[i].MeasuredAt > before.MeasuredAt; i-- {
		if !earlier[i].doubtful {
			return earlier[i].Register, true
		}
	}
	return before, known
}

// factsOf returns the facts about a meter as they were last read.
func (w *marketVoter) factsOf(meter string) (f Facts) {
	if known := w.facts[meter]; known != nil {
		f = *known
	}
	f.ExpiryMs = int64(w.row.ExpiryBlocks) * w.agent.blockMs
	return f
}

// useRow applies the market's parameters to all meters.
func (w *marketVoter) useRow(row api.MarketRow) {
	w.row = row
	for _, facts := range w.facts {
		if facts != nil {
			facts.SkewMs, facts.MaxGapMs = row.SkewMs, row.MaxGapMs
		}
	}
}

// A factsRequest requests facts by id from another node than those given. It also returns the nodes
// that answered.
type factsRequest[F any] func(ctx context.Context, ids, except []string) (found map[string]F, nodes []string, err error)

// requestTwice requests facts from one node after the other, until two have the same about each id,
// and stores them.
func requestTwice[F comparable](ctx context.Context, ids []string, request factsRequest[F], store func(string, *F)) error {
	var asked []string
	var answers []map[string]F
	storeAgreed := func(id string) bool {
		facts, ok := agreed(id, answers)
		if ok {
			store(id, facts)
		}
		return ok
	}
	for len(ids) > 0 {
		found, nodes, err := request(ctx, ids, asked)
		if err != nil {
			if _, silent := errors.AsType[client.NodeErrors](err); len(answers) != 1 || silent || len(nodes) > 0 {
				return err
			}
			found = answers[0] // there is no other node
		}
		asked, answers = append(asked, nodes...), append(answers, found)
		for id := range found {
			storeAgreed(id) // the other meters of the list, for later pages
		}
		ids = slices.DeleteFunc(ids, storeAgreed)
	}
	return nil
}

// agreed returns the facts about an id if two answers have the same. They are nil if both have none.
func agreed[F comparable](id string, answers []map[string]F) (facts *F, ok bool) {
	for i, one := range answers {
		for _, other := range answers[:i] {
			value, known := one[id]
			if again, too := other[id]; known != too || value != again {
				continue
			}
			if known {
				facts = &value
			}
			return facts, true
		}
	}
	return nil, false
}

// readFrom reads a route from a node that is not in except, and adds the node that answered to nodes.
func readFrom[T any](ctx context.Context, w *marketVoter, route api.Route[T], query url.Values, except []string, nodes *[]string) (answer T, err error) {
	node, err := w.agent.config.Client.GetFrom(ctx, string(route), query, &answer, except...)
	if node != "" && !slices.Contains(*nodes, node) {
		*nodes = append(*nodes, node)
	}
	return answer, err
}

// rowFrom requests the market's parameters.
func (w *marketVoter) rowFrom(ctx context.Context, _, except []string) (found map[string]api.MarketRow, nodes []string, err error) {
	list, err := readFrom(ctx, w, api.GetMarkets, url.Values{"limit": {strconv.Itoa(pageSize)}}, except, &nodes)
	if err != nil {
		return nil, nodes, err
	}
	i := slices.IndexFunc(list.Markets, func(m api.Market) bool { return m.MarketRow.Market == w.market })
	if i < 0 {
		return nil, nodes, fmt.Errorf("%s has no market %s", nodes[0], w.market)
	}
	return map[string]api.MarketRow{w.market: list.Markets[i].MarketRow}, nodes, nil
}

// namedMetersFrom requests the terms of meters that fit one filter. Those between them may be a whole fleet, so it reads
// them only from a node of v1.1.1 or older, which refuses the filter.
func (w *marketVoter) namedMetersFrom(ctx context.Context, ids, except []string) (found map[string]meterTerms, nodes []string, err error) {
	found = map[string]meterTerms{}
	err = w.listMeters(ctx, url.Values{"meters": {strings.Join(ids, ",")}}, ids[len(ids)-1], except, &nodes, found)
	if client.IsCode(err, string(fsm.MalformedPayload)) {
		return w.metersBetweenFrom(ctx, ids, except)
	}
	return found, nodes, err
}

// metersBetweenFrom requests the terms of all meters from the first to the last of some.
func (w *marketVoter) metersBetweenFrom(ctx context.Context, ids, except []string) (found map[string]meterTerms, nodes []string, err error) {
	found = map[string]meterTerms{}
	first, last := ids[0], ids[len(ids)-1]
	err = w.listMeters(ctx, url.Values{"after": {first[:len(first)-1]}}, last, except, &nodes, found)
	return found, nodes, err
}

// listMeters adds the terms of the market's meters that a query selects to found, up to the page with the last one.
func (w *marketVoter) listMeters(ctx context.Context, query url.Values, last string, except []string, nodes *[]string, found map[string]meterTerms) error {
	query.Set("market", w.market)
	query.Set("limit", strconv.Itoa(pageSize))
	for {
		list, err := readFrom(ctx, w, api.GetMeters, query, except, nodes)
		if err != nil {
			return err
		}
		for _, m := range list.Meters {
			found[m.Meter] = termsOf(m)
		}
		if list.Next == "" || list.Next >= last {
			return nil
		}
		query.Set("after", list.Next)
	}
}
