package importer

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// warnings names the readings of a plan that the cluster will reject.
func warnings(p intake.Plan, m api.Meter) (list []string) {
	if n := sort.Search(len(p.Readings), func(i int) bool { return p.Readings[i].MeasuredAt >= m.CountsFrom-m.IntervalMs }); m.Base == nil && n > 0 {
		energy := p.Readings[min(n, len(p.Readings)-1)].Register - p.Readings[0].Register
		list = append(list, fmt.Sprintf("meter %s counts from %s on. Its %s from before that will be rejected, and %s %s never paid, unless the oracles have observed its register themselves",
			m.Meter, words.Time(m.CountsFrom), phrase.Count(uint64(n), "reading"), phrase.Decimal(energy, m.Decimals), m.Unit))
	}
	for i := 1; i < len(p.Readings); i++ {
		const tolerated = 3_600_000 * 10 / 12 // ms in which a meter may count the capacity of an hour
		before, r := p.Readings[i-1], p.Readings[i]
		if times(r.Register-before.Register, tolerated).Cmp(times(uint64(m.Capacity), r.MeasuredAt-before.MeasuredAt)) > 0 {
			return append(list, fmt.Sprintf("meter %s counts more than its capacity of %s %s an hour, first at %s. Such readings will be rejected: is the unit of the file right?",
				m.Meter, phrase.Decimal(uint64(m.Capacity), m.Decimals), m.Unit, words.Time(r.MeasuredAt)))
		}
	}
	return list
}

func times(units uint64, ms int64) *big.Int {
	return new(big.Int).Mul(new(big.Int).SetUint64(units), big.NewInt(ms))
}

// holdBack takes out the meters whose last readings were rejected, if the file lacks that energy. After the file's
// first reading, it could never be added.
func (d *importPlan) holdBack(ctx context.Context, node *client.Client, named []NamedSeries) error {
	gaps := map[string]intake.Span{}
	for _, p := range d.plans {
		if p.Skipped != nil {
			gaps[p.Meter] = *p.Skipped
		}
	}
	if len(gaps) == 0 {
		return nil
	}
	rejected := map[string]bool{}
	if err := intake.EachRejected(ctx, node, d.market.Market, gaps, func(r api.Reading) { rejected[r.Meter] = true }); err != nil {
		return err
	}
	d.plans = slices.DeleteFunc(d.plans, func(p intake.Plan) bool { return rejected[p.Meter] })
	for i, n := range named {
		if rejected[n.ID] {
			named[i].wrong = fmt.Sprintf("meter %s is not sent: its readings after %s were rejected, and this file lacks their energy. Import their file again first, or give up that energy with --skip-rejected",
				n.ID, words.Time(gaps[n.ID].From-1))
		}
	}
	return nil
}
