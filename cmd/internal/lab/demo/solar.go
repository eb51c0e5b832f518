package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/households"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	solarRoofs = 3
	solarLane  = "8"    // an oracle's agent uses one lane for each market, from 0
	solarFunds = 100_00 // more than the roofs earn in the longest demo
	// The market begins so long before the present. Without a past, each meter sends all of that at once, which must
	// stay below the market's limit of open readings.
	solarAge         = 2 * day
	solarAgeWithPast = 4 * day
)

// solarPreset returns the market with a price series. It has the windows of another market.
func solarPreset(like genesis.Market) genesis.MarketPreset {
	row := like
	row.Market, row.Unit, row.UnitPrice = solar, "MWh", 80_00
	row.Mode, row.BatchIntervalBlocks = "batch", max(like.BatchIntervalBlocks, 1)
	return genesis.MarketPreset{Market: row, Decimals: 6, IntervalMs: quarterHour.Milliseconds()}
}

// solarMarket plays the market with a price series: its oracles attest day-ahead prices, and a few roofs send readings.
type solarMarket struct {
	*clerk
	seed  uint64
	start time.Time
	roofs []*meter // with the readings that they have not sent yet
}

// newSolarMarket generates the roofs of a demo whose past ends at present.
func (c *committee) newSolarMarket(config Config, present time.Time) (*solarMarket, error) {
	age := solarAge
	if config.Days > 0 {
		age = solarAgeWithPast
	}
	s := &solarMarket{seed: config.Seed, start: present.UTC().Add(-age).Truncate(time.Hour)}
	plants, err := households.Generate(config.Seed, households.Config{
		PV: solarRoofs, Start: s.start, Interval: quarterHour, Count: int((age + MaxFor + day) / quarterHour), LatitudeMilli: latitudeMilli,
	})
	if err != nil {
		return nil, err
	}
	for i, plant := range plants {
		s.roofs = append(s.roofs, &meter{
			preset: solarPreset(c.Genesis.Markets[0]), id: fmt.Sprint("solar-roof-", i+1), provider: sunCoop, payer: greenFund,
			capacity: plant.CapacityW, points: plant.Points,
		})
	}
	s.roofs[solarRoofs-1].loseMorning(present)
	if s.clerk, err = c.newClerk(config.Progress.Printf); err != nil {
		return nil, err
	}
	s.lane = solarLane
	return s, nil
}

// loseMorning drops the readings of the newest morning that is over, so that the meter has a gap.
func (m *meter) loseMorning(present time.Time) {
	const from, until = 7 * time.Hour, 12 * time.Hour
	midnight := present.Add(-until - time.Hour).Truncate(day)
	m.points = slices.DeleteFunc(m.points, func(p intervals.Point) bool {
		since := time.UnixMilli(p.MeasuredAt).Sub(midnight)
		return since > from && since < until
	})
}

// run keeps the market up to date, once a minute for a time. Only a demo that stays survives an error: its users can
// change the series, and a laptop may sleep.
func (s *solarMarket) run(ctx context.Context, config Config) error {
	for end := time.Now().Add(config.For); ctx.Err() == nil; _ = wait.Sleep(ctx, time.Minute) {
		if err := s.advance(ctx, s.clock.now()); err != nil && !config.Stay {
			return err
		} else if err != nil && ctx.Err() == nil {
			s.report("%v", err)
		}
		if time.Until(end) < time.Minute {
			break
		}
	}
	return nil
}

// advance does all that is due at a time. Prices come first, because a reading needs them.
func (s *solarMarket) advance(ctx context.Context, at time.Time) error {
	if at.Before(s.start) {
		return nil
	}
	for _, step := range []func(context.Context, time.Time) error{s.begin, s.attestPrices, s.read} {
		if err := step(ctx, at); err != nil {
			return fmt.Errorf("market %s: %w", solar, err)
		}
	}
	return nil
}

// begin lets the admins register the roofs and begin the series, unless they have.
func (s *solarMarket) begin(ctx context.Context, _ time.Time) error {
	if s.view().Oracle().Series(solar).Exists() {
		return nil
	}
	if err := s.registerMeters(ctx, s.roofs); err != nil {
		return err
	}
	if err := s.deposit(ctx, treasury.Payer(greenFund), solarFunds, "for solar energy at day-ahead prices"); err != nil {
		return err
	}
	empty := fsm.PriceSteps(oracle.PricesOf(solar, s.start.UnixMilli(), nil))
	return s.asAdmins(ctx, &fsm.SetPrices{PriceSteps: empty, Highest: highestPrice})
}

// attestPrices lets each oracle vote on the days that the exchange has published and the series lacks.
func (s *solarMarket) attestPrices(ctx context.Context, at time.Time) error {
	from := time.UnixMilli(max(s.view().Oracle().Series(solar).PricedUntil(), s.start.UnixMilli()))
	for ; from.Before(knownUntil(at)); from = from.Truncate(day).Add(day) {
		prices := fsm.PriceSteps(oracle.PricesOf(solar, from.UnixMilli(), dayAhead(s.seed, from)))
		var votes []envelope.Envelope
		for _, name := range oracles {
			vote, err := s.sign(name, &fsm.AttestPrices{PriceSteps: prices})
			if err != nil {
				return err
			}
			votes = append(votes, vote)
		}
		if err := s.submitAll(ctx, votes); err != nil {
			return fmt.Errorf("attesting prices: %w", err)
		}
	}
	return nil
}

// read submits the readings that the roofs have measured up to a time.
func (s *solarMarket) read(ctx context.Context, at time.Time) error {
	var batch []envelope.Envelope
	for _, m := range s.roofs {
		list := &fsm.SubmitReadings{Market: solar, Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}}
		for ; len(m.points) > 0 && m.points[0].MeasuredAt <= at.UnixMilli(); m.points = m.points[1:] {
			list.Readings = append(list.Readings, fsm.ReadingRow{Meter: m.id, Register: m.points[0].Register, MeasuredAt: m.points[0].MeasuredAt})
		}
		if len(list.Readings) == 0 {
			continue
		}
		_, _ = rand.Read(list.Salt[:]) // never fails
		e, err := s.sign(m.provider, list)
		if err != nil {
			return err
		}
		batch = append(batch, e)
	}
	return s.submitAll(ctx, batch)
}

func (s *solarMarket) submitAll(ctx context.Context, batch []envelope.Envelope) (failed error) {
	for _, result := range s.api.SubmitBatch(ctx, batch) {
		failed = errors.Join(failed, result.Err)
	}
	return failed
}
