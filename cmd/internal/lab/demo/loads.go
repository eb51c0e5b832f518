package demo

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// load describes the generated meters of a market. Package households generates those of
// the market energy.
type load struct {
	market, provider, payer string
	// capacity is that of each meter, in steps of its register per hour.
	capacity uint64
	// daily is the load in each hour of the day (UTC), in percent of the busiest one.
	daily [24]uint64
}

// metersOfLoad is the number of meters of each load.
const metersOfLoad = 3

var loads = []load{
	{
		"storage", cloudCoop, university, 100_000_000, // 100 TB, always there
		[24]uint64{100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100},
	},
	{
		"compute", cloudCoop, university, 64 * 3_600, // 64 virtual CPUs, busy in the daytime and with jobs at night
		[24]uint64{40, 80, 80, 40, 20, 20, 25, 40, 70, 90, 100, 100, 80, 95, 100, 95, 90, 70, 50, 40, 35, 30, 30, 30},
	},
	{
		"ad", townPaper, brewery, 2_000, // readers come in the evening
		[24]uint64{30, 15, 8, 5, 5, 10, 30, 60, 70, 65, 60, 65, 75, 70, 65, 65, 70, 80, 90, 100, 100, 95, 80, 50},
	},
}

// loadMeters generates the meters of all loads. Their newest reading is from the hour before end.
// rounds returns the number of readings of a meter with this interval, without its baseline.
func (c Config) loadMeters(end time.Time, rounds func(every time.Duration) int) []*meter {
	var out []*meter
	for _, l := range loads {
		for n := range metersOfLoad {
			m := newMeter(l.market, "", l.provider, l.payer, l.capacity)
			m.id = fmt.Sprintf("%s-%d", m.preset.Noun, n+1)
			every := time.Duration(m.preset.IntervalMs) * time.Millisecond
			l.measure(m, rand.New(rand.NewPCG(c.Seed, l.capacity+uint64(n))), end, every, rounds(every))
			out = append(out, m)
		}
	}
	return out
}

// measure generates the readings of a meter. It uses 30 to 70 % of its capacity in the busiest hour, and each
// interval differs by up to 5 %.
func (l load) measure(m *meter, random *rand.Rand, end time.Time, every time.Duration, rounds int) {
	at := end.UTC().Truncate(every).Add(-time.Duration(rounds) * every)
	register := random.Uint64N(1_000) * l.capacity
	busiest := 30 + random.Uint64N(41)
	for range rounds + 1 {
		m.points = append(m.points, intervals.Point{Meter: m.id, MeasuredAt: at.UnixMilli(), Register: register})
		millionths := busiest * l.daily[at.Hour()] * (95 + random.Uint64N(11))
		register += l.capacity * millionths / 1_000_000 * uint64(m.preset.IntervalMs) / 3_600_000
		at = at.Add(every)
	}
}

// newMeter returns a meter without readings.
func newMeter(market, id, provider, payer string, capacity uint64) *meter {
	preset, _ := genesis.PresetMarket(market) // the demo uses preset markets only
	return &meter{preset: preset, id: id, provider: provider, payer: payer, capacity: capacity}
}
