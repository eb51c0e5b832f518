package review

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// MeterComparison compares changes with the meters and markets of the cluster.
type MeterComparison struct {
	meters  map[string]api.Meter
	Units   map[string]string // of the markets
	markets map[string]api.Market
	agreed  AgreedSince
	money   phrase.Money
	reader  words.Describer
}

// CompareMeters reads the meters of some changes, and the markets.
func CompareMeters(ctx context.Context, node *client.Client, money phrase.Money, reader words.Describer, rows []fsm.MeterChange) (k MeterComparison, err error) {
	k.money, k.reader = money, reader
	ids := words.Each(rows, func(ch fsm.MeterChange) string { return ch.Meter })
	var markets []api.Market
	err = narrow.All(ctx,
		narrow.Into(&markets, func(ctx context.Context) ([]api.Market, error) { return client.ReadAll(ctx, node, api.GetMarkets, nil) }),
		narrow.Into(&k.agreed, func(ctx context.Context) (AgreedSince, error) { return AgreedMarkets(ctx, node) }),
		narrow.Into(&k.meters, func(ctx context.Context) (map[string]api.Meter, error) { return narrow.Meters(ctx, node, ids) }))
	k.Units, k.markets = map[string]string{}, map[string]api.Market{}
	for _, m := range markets {
		k.Units[m.Market], k.markets[m.Market] = m.Unit, m
	}
	return k, err
}

// AgreedSince has the start of the first line for each payer, provider and market with an agreement.
type AgreedSince map[[3]string]int64

// AgreedMarkets reads the starts of all agreements.
func AgreedMarkets(ctx context.Context, node *client.Client) (AgreedSince, error) {
	agreed := AgreedSince{}
	agreements, err := client.ReadAll(ctx, node, api.GetAgreements, nil)
	if err != nil && !isRefusal(err) { // an older node has none
		return nil, err
	}
	for _, a := range agreements {
		for _, line := range a.Lines {
			agreed.add([3]string{a.Payer, a.Provider, line.Market}, line.From)
		}
	}
	return agreed, nil
}

// apply replaces some agreements.
func (a AgreedSince) apply(agreements []*fsm.SetAgreement) {
	for _, b := range agreements {
		maps.DeleteFunc(a, func(deal [3]string, _ int64) bool { return deal[0] == b.Payer && deal[1] == b.Provider })
		for _, line := range b.Lines {
			a.add([3]string{b.Payer, b.Provider, line.Market}, line.From)
		}
	}
}

func (a AgreedSince) add(deal [3]string, from int64) { a[deal] = min(from, cmp.Or(a[deal], from)) }

// Leaves reports whether a meter has an agreement, and has none with the next payer, provider and market.
func (a AgreedSince) Leaves(m api.Meter, next [3]string) bool {
	_, had := a[[3]string{m.Payer, m.Provider, m.Market}]
	_, has := a[next]
	return had && !has
}

// beforeAgreement names the new meters and terms whose units count before their agreement begins.
func (k MeterComparison) beforeAgreement(rows []fsm.MeterChange) (lines []string) {
	dealOf := func(ch fsm.MeterChange) [3]string {
		m := k.meters[ch.Meter]
		return [3]string{*cmp.Or(ch.Payer, &m.Payer), *cmp.Or(ch.Provider, &m.Provider), *cmp.Or(ch.Market, &m.Market)}
	}
	early := slices.DeleteFunc(slices.Clone(rows), func(ch fsm.MeterChange) bool {
		deal, from := dealOf(ch), *cmp.Or(ch.CountsFrom, new(k.meters[ch.Meter].CountsFrom))
		isUnpaid := k.markets[deal[2]].UnitPrice == 0 && k.markets[deal[2]].Series == nil
		return cmp.Or(ch.Payer, ch.Provider, ch.Market) == nil && ch.CountsFrom == nil || isUnpaid || cmp.Or(from, k.reader.Now.UnixMilli()) >= k.agreed[deal]
	})
	for _, group := range words.GroupBy(early, dealOf) {
		deal := dealOf(group[0])
		lines = append(lines, fmt.Sprintf("CAUTION: units of %s count before agreement %s/%s begins, at %s. They are paid at the market's price, without the ceiling. A later --counts-from prevents that.\n",
			phrase.Count(uint64(len(group)), "meter"), deal[0], deal[1], words.Time(k.agreed[deal])))
	}
	return lines
}

// Text lists the terms of known meters before and after, the sizes of new ones, and what a signer must heed.
func (k MeterComparison) Text(rows []fsm.MeterChange) string {
	var table [][]string
	var cautions []string
	added := map[string][]fsm.MeterChange{}
	for i, ch := range rows {
		m, known := k.meters[ch.Meter]
		if handsOver(ch, m) && i+1 < len(rows) { // the next row is its successor
			if gap := HandoverGap(m, rows[i+1], m.Until); gap != "" {
				cautions = append(cautions, "CAUTION: "+gap+".\n")
			}
		}
		if known {
			ch = WithoutEqual(ch, m)
			table = append(table, k.changedTerms(ch, m)...)
		} else if ch.Market != nil && ch.Capacity != nil && ch.Decimals != nil {
			added[*ch.Market] = append(added[*ch.Market], ch)
		}
		cautions = append(cautions, k.cautions(ch, m)...)
	}
	var b strings.Builder
	if k.reader.Terminal {
		b.WriteString(k.shortened(words.Each(table, func(row []string) string { return row[0] + ", " + changeLine(row[1:]) })))
	} else if len(table) > 0 {
		lines := strings.SplitAfter(words.Columns(append([][]string{{"meter", "term", "before", "after"}}, table...)), "\n")
		b.WriteString(k.shortened(lines[:len(lines)-1]))
	}
	for _, market := range slices.Sorted(maps.Keys(added)) {
		b.WriteString(sizesOf(added[market], k.Units[market]))
	}
	return b.String() + k.shortened(append(k.beforeAgreement(rows), cautions...))
}

func (k MeterComparison) shortened(lines []string) string {
	if more := len(lines) - words.ShownProblems; more > 0 && !k.reader.Verbose {
		return strings.Join(lines[:words.ShownProblems], "") + fmt.Sprintf("and %d more; --verbose lists all\n", more)
	}
	return strings.Join(lines, "")
}

// changedTerms returns a row for each term of a meter that changes.
func (k MeterComparison) changedTerms(ch fsm.MeterChange, m api.Meter) (rows [][]string) {
	before := fsm.MeterChange{
		Market: &m.Market, Provider: &m.Provider, Payer: &m.Payer, Decimals: &m.Decimals, CountsFrom: &m.CountsFrom, Start: StartOf(m),
		Capacity: new(uint64(m.Capacity)), IntervalMs: &m.IntervalMs, Until: &m.Until, Highest: new(uint64(m.Highest)),
	}
	after := fsm.MeterChange{
		Market: cmp.Or(ch.Market, before.Market), Provider: cmp.Or(ch.Provider, before.Provider), Payer: cmp.Or(ch.Payer, before.Payer),
		Decimals: cmp.Or(ch.Decimals, before.Decimals), CountsFrom: cmp.Or(ch.CountsFrom, before.CountsFrom), Start: ch.Start,
		Capacity: cmp.Or(ch.Capacity, before.Capacity), IntervalMs: cmp.Or(ch.IntervalMs, before.IntervalMs),
		Until: cmp.Or(ch.Until, before.Until), Highest: cmp.Or(ch.Highest, before.Highest),
	}
	if !resets(ch) {
		after.Start = before.Start
	}
	old := k.reader.MeterTerms(before, m.Unit)
	for i, term := range k.reader.MeterTerms(after, k.Units[*after.Market]) {
		if term != old[i] {
			rows = append(rows, []string{m.Meter, term.Name, cmp.Or(old[i].Value, "none"), cmp.Or(term.Value, "none")})
		}
	}
	return rows
}

// cautions names what a change without equal terms loses, or why it fails.
func (k MeterComparison) cautions(ch fsm.MeterChange, m api.Meter) (lines []string) {
	add := func(format string, args ...any) {
		lines = append(lines, "CAUTION: "+fmt.Sprintf(format, args...)+".\n")
	}
	if err := MeterRefusal(ch, m); err != nil {
		add("%v", err)
		return lines
	}
	next := [3]string{*cmp.Or(ch.Payer, &m.Payer), *cmp.Or(ch.Provider, &m.Provider), *cmp.Or(ch.Market, &m.Market)}
	if k.agreed.Leaves(m, next) {
		add("meter %s leaves its agreement. %s/%s has none for market %s, so it is paid at the market's price, without a ceiling", m.Meter, next[0], next[1], next[2])
	}
	if resets(ch) && ch.Start == nil && m.Base != nil {
		add("meter %s loses its base of %s. Its next reading becomes the baseline, and credits nothing", m.Meter, QuantityOf(m, m.Base.Register))
	}
	if ch.Start != nil && *ch.Start > 0 && *ch.Start == *cmp.Or(ch.Highest, new(uint64(m.Highest))) {
		add("meter %s starts at its highest register, so no unit of it can count", ch.Meter)
	}
	if ch.Until == nil || *ch.Until == 0 {
		return lines
	}
	if m.Waiting > 0 {
		add("meter %s has %s. They are never paid, unless a reading that is measured by its end credits them", m.Meter, k.waiting(m))
	}
	switch open := phrase.Count(uint64(m.Pending), "open reading"); {
	case m.Newest != nil && m.Newest.MeasuredAt > *ch.Until:
		add("meter %s has %s, the newest measured %s. Those after its end will be rejected", m.Meter, open, words.Time(m.Newest.MeasuredAt))
	case m.Pending > 0:
		add("meter %s has %s from before its end, which can still be paid", m.Meter, open)
	}
	return lines
}

func (k MeterComparison) waiting(m api.Meter) string {
	return QuantityOf(m, m.Waiting) + " for " + k.money.Amount(m.WaitingGross) + " that wait for room below a ceiling"
}

// sizesOf states the steps and quantities of new meters in the unit that their market has now. Rows of meter register have no
// ids here, and get a text only if that unit is larger than a kWh.
func sizesOf(added []fsm.MeterChange, counted string) string {
	if counted == "" || added[0].Meter == "" && unit.InKWh("0", counted) == "" {
		return ""
	}
	var b strings.Builder
	for _, group := range words.GroupBy(added, func(ch fsm.MeterChange) uint8 { return *ch.Decimals }) {
		size := func(n uint64) string { return unit.Quantity(n, *group[0].Decimals, counted) }
		fmt.Fprintf(&b, "%s in steps of %s", phrase.Count(uint64(len(group)), "new meter"), size(1))
		for i, format := range []string{", with a capacity of %s an hour", "; start %s", "; highest %s"} {
			var values []uint64
			for _, ch := range group {
				if n := []*uint64{ch.Capacity, ch.Start, Unless(ch.Highest, 0)}[i]; n != nil {
					values = append(values, *n)
				}
			}
			if len(values) > 0 {
				fmt.Fprintf(&b, format, words.Between(size(slices.Min(values)), size(slices.Max(values))))
			}
		}
		b.WriteString(".\n")
	}
	return b.String()
}
