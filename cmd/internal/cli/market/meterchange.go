package market

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// meterState is the meters of a list as the cluster has them.
type meterState struct {
	meters   map[string]api.Meter
	market   func(id string) (api.Market, error)
	calendar *entered.Calendar
}

func readMeterState(c *cli.Context, node *client.Client, l meterList, zone *time.Location) (s meterState, err error) {
	markets := map[string]api.Market{}
	s.market = func(id string) (m api.Market, err error) {
		m, asked := markets[id]
		if !asked {
			ctx, cancel := shell.TimeLimit(shell.ShareReads(c.Context, c), c)
			defer cancel()
			m, _, err = narrow.Market(ctx, node, id)
		}
		if markets[id] = m; err == nil && m.Market == "" {
			err = fmt.Errorf("the cluster has no market %.64q; tallyvault market list shows all", id)
		}
		return m, err
	}
	ctx, cancel := shell.TimeLimit(shell.ShareReads(c.Context, c), c)
	defer cancel()
	err = narrow.All(ctx,
		narrow.Into(&s.meters, func(ctx context.Context) (map[string]api.Meter, error) { return narrow.Meters(ctx, node, l.ids()) }),
		func(ctx context.Context) error {
			marketsAhead(node)(ctx)
			return nil
		})
	s.calendar = l.calendar(entered.Calendar{Zone: zone, Now: node.Now()})
	return s, err
}

// readMetersNamed reads the meters that exist among some ids.
func readMetersNamed(c *cli.Context, node *client.Client, ids []string) (map[string]api.Meter, error) {
	ctx, cancel := shell.TimeLimit(shell.ShareReads(c.Context, c), c)
	defer cancel()
	return narrow.Meters(ctx, node, ids)
}

// meter returns a listed meter that must exist.
func (s meterState) meter(r listedMeter) (api.Meter, error) {
	m, known := s.meters[r.cells["meter"]]
	if !known {
		return m, fmt.Errorf("the cluster has no meter %.64q; tallyvault meter list shows the registered ones", r.cells["meter"])
	}
	return m, nil
}

// differences returns a row for each meter, with the terms that it lacks. A list may be given again after its meters have
// credited readings, when the cluster no longer shows their starts. It counts these.
func (s meterState) differences(l meterList, market string) (rows []fsm.MeterChange, unreadStarts uint64, err error) {
	err = l.each(func(r listedMeter) error {
		m, known := s.meters[r.cells["meter"]]
		if l.path != "" && r.cells["start"] != "" && review.IsFixed(m) {
			r.cells["start"], unreadStarts = "", unreadStarts+1
		}
		if !known {
			r.markNew()
			r.cells["market"] = cmp.Or(r.cells["market"], market)
		}
		ch, err := s.terms(r, m)
		switch {
		case err != nil && l.path == "":
			return shell.Usage("%v", err)
		case err != nil:
			return err
		case known:
			ch = review.WithoutEqual(ch, m)
		}
		rows = append(rows, ch)
		return review.MeterRefusal(ch, m)
	})
	return rows, unreadStarts, err
}

// terms reads the cells of a meter, which is empty if it is new.
func (s meterState) terms(r listedMeter, m api.Meter) (ch fsm.MeterChange, err error) {
	if m.Meter == "" {
		r.cells["interval"] = cmp.Or(r.cells["interval"], usualInterval(r.cells["market"]))
		if err := r.require("meter"); err != nil {
			return ch, err
		}
		for _, title := range []string{"market", "provider", "payer", "capacity", "interval"} {
			if err := r.require(title); err != nil {
				return ch, fmt.Errorf("meter %.64q is not registered, and %w: pass --%s", r.cells["meter"], err, title)
			}
		}
	}
	market, err := s.market(cmp.Or(r.cells["market"], m.Market))
	switch {
	case err != nil, r.cells["decimals"] != "":
	case m.Meter == "":
		if r.cells["decimals"], err = usualDecimals(market.Market, market.Unit, ""); err != nil {
			err = fmt.Errorf("%w; pass --decimals", err)
		}
	default:
		r.cells["decimals"], err = sameSteps(m, market.Unit)
	}
	if err != nil {
		return ch, err
	}
	if ch, err = parseTerms(r, market.Unit, s.calendar); err != nil || m.Meter == "" {
		return ch, err
	}
	return ch, carryOver(&ch, m, market.Unit)
}

// carryOver states the quantities of a meter that a change leaves out. They are register units, so they would mean
// something else in another market or with other decimals.
func carryOver(ch *fsm.MeterChange, m api.Meter, counted string) error {
	for _, q := range []struct {
		name string
		into **uint64
		old  *uint64
	}{{"capacity", &ch.Capacity, new(uint64(m.Capacity))}, {"highest", &ch.Highest, new(uint64(m.Highest))}, {"start", &ch.Start, review.StartOf(m)}} {
		switch {
		case *q.into != nil || q.old == nil:
		case *q.old == 0:
			*q.into = q.old
		default:
			n, err := entered.ParseQuantity(carried(m, api.Uint64(*q.old), counted), counted, *ch.Decimals)
			if err != nil {
				return fmt.Errorf("meter %s cannot keep its %s %w", m.Meter, q.name, err)
			}
			*q.into = &n
		}
	}
	return nil
}

// endOf returns the time at which a meter is retired if none is given. Its newest reading still counts, and an earlier end stays.
func endOf(m api.Meter, now time.Time) int64 {
	end := now.UnixMilli()
	if newest := narrow.MarkOf(m); newest != nil {
		end = max(end, newest.MeasuredAt)
	}
	return min(end, cmp.Or(m.Until, end))
}
