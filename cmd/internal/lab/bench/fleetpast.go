package bench

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	// readingsADay is the number of readings in a daily settlement.
	readingsADay = int(24 * time.Hour / realInterval)
	// heldDays is the dispute window of the profile production.
	heldDays = 3
	// pastReadings is the number of half hours in the past of a daily fleet. The next reading completes the fourth day.
	pastReadings = (heldDays+1)*readingsADay - 1
	// dailyEpoch bounds the epoch of a fleet with a past, and so the last part of its run.
	dailyEpoch = 5 * time.Minute
	// creditedTogether is the number of readings of the past that wait for their votes at once.
	creditedTogether = 16 * fsm.MaxReadings
)

// defaultLead returns the time from the end of the past to the next settlements. In it, three agents on two slow cores read
// their logs, hold their votes, and credit a reading of each meter.
func defaultLead(meters int) time.Duration {
	const forEach = 5 * time.Millisecond
	return min(2*time.Minute+time.Duration(meters)*forEach, realInterval-time.Minute).Round(time.Second)
}

// dailyBlocks returns the batch interval of a fleet with a past. The readings of its last day take a leap of the clock each,
// and leave the lead until the settlements.
func dailyBlocks(leadBlocks uint64, allowanceMs uint32) uint64 {
	return uint64(readingsADay)*leapBlocks(allowanceMs) + leadBlocks
}

// makePast registers the meters, and gives each the most that production keeps of it: three daily settlements in their
// dispute window, and a day of credited readings. The nodes run in this process, with a clock that jumps.
func (r *fleetRun) makePast(ctx context.Context) error {
	defer debug.FreeOSMemory()
	nodes := new(innerNodes)
	nodes.now.Store(r.Genesis.CreatedAt)
	r.Clock = nodes.clock
	defer func() { r.Clock = nil }()
	return nodes.run(ctx, r.Committee, func(ctx context.Context) error {
		if err := nodes.activateRules(ctx, r.Committee); err != nil {
			return err
		}
		if err := nodes.jumpTo(ctx, r.since); err != nil {
			return err
		}
		if err := r.register(ctx, nodes); err != nil {
			return err
		}
		votes := &pastVotes{committee: r.Committee}
		for number := 1; number <= pastReadings; number++ {
			r.config.Progress.Show(fmt.Sprintf("making the past: half hour %d of %d", number, pastReadings))
			if err := r.passHalfHour(ctx, nodes, votes, number); err != nil {
				return err
			}
		}
		if err := r.writeDecisions(ctx, votes.number); err != nil {
			return err
		}
		if err := nodes.awaitIndex(ctx); err != nil {
			return err
		}
		return nodes.jumpTo(ctx, time.Now())
	})
}

// passHalfHour moves the clock to the time of the readings with a number, and credits them. The first days have only
// their first reading, because the state keeps no more of a settlement with many. They also take the blocks of the lead.
func (r *fleetRun) passHalfHour(ctx context.Context, nodes *innerNodes, votes *pastVotes, number int) error {
	at, isFirst, isLastDay := r.timeOf(number), number%readingsADay == 1, number > heldDays*readingsADay
	if isFirst && number > 1 {
		if err := nodes.runUpTo(ctx, at, r.config.SettleEvery); err != nil {
			return err
		}
	}
	if err := nodes.leapTo(ctx, at, leapBlocks(r.Genesis.AllowanceMs)); err != nil || (!isFirst && !isLastDay) {
		return err
	}
	if isFirst {
		r.due = nodes.all[0].View().Height() + r.Genesis.Markets[0].BatchIntervalBlocks
	}
	return r.creditPast(ctx, nodes, votes, at)
}

// creditPast credits a reading of each meter.
func (r *fleetRun) creditPast(ctx context.Context, nodes *innerNodes, votes *pastVotes, at time.Time) error {
	for _, g := range r.gateways {
		for meters := range slices.Chunk(g.meters, creditedTogether) {
			var readings []command.Reading
			for _, m := range r.measurements(meters, at) {
				readings = append(readings, command.Reading{
					Market: m.Market, Meter: m.Meter, Register: m.Register, MeasuredAt: m.MeasuredAt, ClockSync: m.ClockSync, MeterStatus: m.MeterStatus,
				})
			}
			signed, attested, err := votes.sign(g.parties.Key, readings, at)
			if err != nil {
				return err
			}
			for _, all := range [][]envelope.Envelope{signed, attested} {
				if err := nodes.submitAll(ctx, all); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkLead refuses to go on if the last day of the past was settled before all meters had reported. Their readings would
// wait for the next settlements.
func (r *fleetRun) checkLead(ctx context.Context) error {
	status, err := r.watchers[0].Status(ctx)
	if err == nil && r.config.Daily && uint64(status.Height) >= r.due {
		err = fmt.Errorf("the settlements were due before all readings were credited, after %.0f s; give a longer --settle-every", r.out.CreditedSeconds)
	}
	return err
}
