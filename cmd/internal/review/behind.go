package review

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	// behindIntervals is the age of its base, in intervals, above which a meter is behind.
	behindIntervals = 2
	// shownBehind is the number of such meters that get a line without --verbose.
	shownBehind = 8
)

// cautionBehind lists the meters whose earlier units would lose value by a cut. query selects the meters.
func (r *reviewer) cautionBehind(ctx context.Context, c priceCut, query url.Values) error {
	query.Set("market", c.market.Market)
	meters, err := client.ReadAll(ctx, r.Node, api.GetMeters, query)
	if err != nil {
		return err
	}
	behind := c.behind(meters, r.Node.Now().UnixMilli())
	if len(behind) == 0 {
		return nil
	}
	shown := behind
	if !r.Words.Verbose {
		shown = behind[:min(len(behind), shownBehind)]
	}
	failed, err := r.newestFailed(ctx, c.market.Market, shown)
	if err != nil {
		return err
	}
	lines, total := []string{c.deadline()}, new(big.Int)
	for i, m := range behind {
		text, loss := c.backlog(m, failed[m.Meter], r.Node.Now().UnixMilli(), r.money())
		total.Add(total, loss)
		if i < len(shown) {
			lines = append(lines, text)
		}
	}
	if more := len(behind) - len(shown); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more; --verbose lists all", more))
	}
	lines = append(lines, "Let them catch up first, or begin the change later. To see who must act: tallyvault explain meter/"+phrase.Quote(shown[0].Meter))
	n := uint64(len(behind))
	who := phrase.Count(n, "meter") + " " + phrase.Verb(n, "is", "are") + " BEHIND."
	if !r.OnScreen || r.list[0].Type != fsm.TypeSetMarket { // only that review must stay short
		r.add(Caution, "%s %s", who, strings.Join(lines, "\n  "))
		return nil
	}
	r.add(Caution, "%s %s%s", who, c.effect(), words.AtStake(r.money(), total))
	r.reported = append(r.reported, screen.Section{More: words.Each(lines, func(line string) screen.Fact { return screen.Fact{Value: line} })})
	return nil
}

// newestFailed returns each meter's newest rejected or expired reading after its base.
func (r *reviewer) newestFailed(ctx context.Context, market string, meters []api.Meter) (map[string]api.Reading, error) {
	spans := map[string]narrow.Period{}
	for _, m := range meters {
		spans[m.Meter] = narrow.Period{From: creditedUntil(m) + 1, To: math.MaxInt64}
	}
	newest := map[string]api.Reading{}
	err := narrow.EachRejected(ctx, r.Node, market, spans, func(one api.Reading) {
		if one.MeasuredAt > newest[one.Meter].MeasuredAt {
			newest[one.Meter] = one
		}
	})
	return newest, err
}

func creditedUntil(m api.Meter) int64 {
	if m.Base == nil {
		return m.CountsFrom
	}
	return m.Base.MeasuredAt
}

// behind returns the meters that are behind and would lose by the cut, the furthest behind first.
func (c priceCut) behind(meters []api.Meter, now int64) (list []api.Meter) {
	for _, m := range meters {
		if m.Base == nil && m.Pending == 0 {
			continue
		}
		if m.Until != 0 && m.Until < c.at && (!c.rehearsal || m.Pending == 0) {
			continue // No reading of it will reach the cut.
		}
		if min(now, c.at)-creditedUntil(m) > behindIntervals*m.IntervalMs && c.loss(m) > 0 {
			list = append(list, m)
		}
	}
	slices.SortStableFunc(list, func(a, b api.Meter) int { return cmp.Compare(creditedUntil(a), creditedUntil(b)) })
	return list
}

// backlog states the units of a meter that are not credited, their loss and the cause. failed may be empty.
func (c priceCut) backlog(m api.Meter, failed api.Reading, now int64, money phrase.Money) (text string, loss *big.Int) {
	cause, register := "it has sent nothing since", failed.Register
	switch {
	case m.Newest != nil && m.Newest.MeasuredAt >= failed.MeasuredAt:
		cause, register = "oracles have not decided "+phrase.Count(uint64(m.Pending), "open reading"), &m.Newest.Register
	case failed.Status == string(oracle.QuorumFailed):
		cause = "its last reading expired without a quorum"
	case failed.Status != "":
		cause = "its last reading was rejected as " + phrase.Escape(failed.Reason)
	}
	if m.Base == nil {
		return fmt.Sprintf("%s of %s has no baseline yet: %s.", m.Meter, m.Provider, cause), new(big.Int)
	}
	source := "Its capacity allows"
	_, paidUntil := c.lastPaid(m)
	units := oracle.MostUnits(uint64(m.Capacity), min(now, paidUntil)-m.Base.MeasuredAt, c.market.MaxGapMs)
	// Units that wait below a ceiling keep their price.
	if from := m.Base.Register + m.Waiting; register != nil && *register >= from {
		source, units = "It has reported", uint64(*register-from)
	}
	loss = oracle.PriceOf(units, c.loss(m), m.Decimals).Big()
	return fmt.Sprintf("%s of %s is credited up to %s: %s. %s %s more, which would lose up to %s.",
		m.Meter, m.Provider, words.Time(m.Base.MeasuredAt), cause,
		source, QuantityOf(m, api.Uint64(units)), money.Amount(loss.String())), loss
}
