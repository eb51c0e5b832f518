package outbox

import (
	"bytes"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// remindEvery is the pause before the log names the same wait for prices again.
const remindEvery = time.Hour

// PriceWait describes the measurements that wait because the price series of their market ends before them.
type PriceWait struct {
	Market string
	// PricedUntil is the end of the series. It is zero if the outbox could not read it.
	PricedUntil time.Time
	Oldest      time.Time // of the measurements
	Readings    int
}

// PriceWaits returns the waits in order of market, as of the last attempt. That is at most about a minute ago.
func (o *Outbox) PriceWaits() []PriceWait {
	if waits := o.priceWaits.Load(); waits != nil {
		return slices.Clone(*waits)
	}
	return nil
}

// AwaitsPrice reports whether the cluster last refused the measurement because its time has no price yet.
func (f Status) AwaitsPrice() bool { return f.Stage.rank() == 0 && f.Reason == oracle.LimitPricedUntil }

func lacksPrice(r client.ReadingResult) bool {
	return r.Refused != nil && r.Refused.Fields["reason"] == oracle.LimitPricedUntil
}

// probe is the oldest measurement that a market has refused for lack of a price. No later one can have a price,
// so only this one is sent again. Any other result for it ends the wait.
type probe struct {
	key      []byte
	reported PriceWait
	isStale  bool // it was refused since the report
	logged   time.Time
}

// unpriced has the markets that wait for prices. It is not saved: after a restart the outbox tries each once.
type unpriced struct {
	probes map[string]*probe
	pauses pauses
}

// holds reports whether the measurement with a key must wait for its price.
func (u unpriced) holds(market string, key []byte, now time.Time) bool {
	switch p := u.probes[market]; {
	case p == nil:
		return false
	case bytes.Equal(key, p.key):
		return u.pauses.room(market, now) == 0
	default:
		return timeIn(key) >= timeIn(p.key)
	}
}

// learnFrom begins or prolongs a wait if a command had readings without a price.
func (u unpriced) learnFrom(c *sentCommand, results []client.ReadingResult, now time.Time) {
	if !slices.ContainsFunc(results, lacksPrice) {
		return
	}
	market := c.payload.Market
	if u.probes[market] == nil {
		u.probes[market] = new(probe)
	}
	p := u.probes[market]
	for i, r := range results {
		if key := c.key(i); lacksPrice(r) && (p.key == nil || timeIn(key) < timeIn(p.key)) {
			p.key = key
		}
	}
	p.isStale = true
	u.pauses.extend(market, now)
}

// reviewPriceWaits ends the waits that are over, and reports the others.
func (o *Outbox) reviewPriceWaits(ctx context.Context) error {
	var waits []PriceWait
	for _, market := range slices.Sorted(maps.Keys(o.unpriced.probes)) {
		p := o.unpriced.probes[market]
		status, _, err := o.Status(meterIn(p.key), clusterTime(timeIn(p.key)))
		if err != nil {
			return err
		}
		if !status.AwaitsPrice() {
			delete(o.unpriced.probes, market)
			delete(o.unpriced.pauses, market)
			o.config.Logger.Info("the readings that waited for prices are sent again", "market", market)
			continue
		}
		if p.isStale {
			if err := o.reportPriceWait(ctx, p, status.Measurement); err != nil {
				return err
			}
		}
		waits = append(waits, p.reported)
	}
	o.priceWaits.Store(&waits)
	return nil
}

// reportPriceWait describes the wait of a probe anew, and logs it if that is due.
func (o *Outbox) reportPriceWait(ctx context.Context, p *probe, oldest Measurement) error {
	w := PriceWait{Market: oldest.Market, PricedUntil: o.pricedUntil(ctx, oldest), Oldest: oldest.MeasuredAt}
	err := o.db.View(func(tx *bbolt.Tx) (err error) {
		w.Readings, err = table{tx}.countOpenSince(oldest)
		return err
	})
	if err != nil {
		return err
	}
	p.reported, p.isStale = w, false
	if time.Since(p.logged) < remindEvery {
		return nil
	}
	p.logged = time.Now()
	log := o.config.Logger.With("market", w.Market)
	if !w.PricedUntil.IsZero() {
		log = log.With("priced_until", w.PricedUntil)
	}
	log.Warn("readings wait for their prices; they stay in the outbox, and are sent when the oracles have attested the prices",
		"readings", w.Readings, "oldest", w.Oldest)
	return nil
}

// pricedUntil reads the end of the series that a measurement waits for, because the refusal of one of many readings
// does not state it. It returns zero if that fails. No decision depends on it.
func (o *Outbox) pricedUntil(ctx context.Context, m Measurement) time.Time {
	reader, canRead := o.config.Cluster.(interface {
		Get(ctx context.Context, path string, query url.Values, out any) error
	})
	if !canRead {
		return time.Time{}
	}
	ctx, cancel := transfer.WithTimeout(ctx, sendTimeout)
	defer cancel()
	var prices api.Prices
	query := url.Values{"from": {strconv.FormatInt(m.MeasuredAt.UnixMilli(), 10)}}
	if err := reader.Get(ctx, string(api.GetMarketPrices.Of(m.Market)), query, &prices); err != nil || prices.Series == nil {
		return time.Time{}
	}
	return clusterTime(prices.Series.PricedUntil)
}

// countOpenSince counts the open measurements of the same market that are not older than one.
func (t table) countOpenSince(oldest Measurement) (count int, err error) {
	for first := range t.openMeters("") {
		r, err := t.get(first)
		if err != nil {
			return 0, err
		}
		if r.Market != oldest.Market {
			continue
		}
		c := t.bucket(bucketOpen).Cursor()
		for key, _ := c.Seek(recordKey(r.Meter, oldest.MeasuredAt)); meterIn(key) == r.Meter; key, _ = c.Next() {
			count++
		}
	}
	return count, nil
}
