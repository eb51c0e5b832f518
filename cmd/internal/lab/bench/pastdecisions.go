package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
)

// writeDecisions gives each agent the log that it would have after the last three days of the past. The market has
// closed so many readings.
func (r *fleetRun) writeDecisions(ctx context.Context, closed uint64) error {
	r.config.Progress.Show("writing the agents' logs")
	var all errgroup.Group
	for i := range r.Oracles {
		all.Go(func() error { return r.writeLog(ctx, agentDir(r.config, i), r.Genesis.OracleWeights[i].Oracle, closed) })
	}
	return all.Wait()
}

// writeLog writes the log of one oracle, as a single file.
func (r *fleetRun) writeLog(ctx context.Context, dir, oracle string, closed uint64) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, decisionLog), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(file, 1<<20) // it keeps the first error for Flush
	lines := json.NewEncoder(out)
	_, _ = fmt.Fprintf(out, `{"log":"tallyvault oracle decisions","version":1,"cluster":"%x","oracle":%q}`+"\n", r.Genesis.Cluster[:], oracle)
	written := uint64(0)
	for number := r.first - heldDays*readingsADay; number < r.first && ctx.Err() == nil; number++ {
		decision := r.pastDecision(number)
		for _, g := range r.gateways {
			for _, decision.Meter = range g.meters {
				decision.Number = api.Uint64(written%closed + 1)
				written++
				_ = lines.Encode(&decision)
			}
		}
	}
	return errors.Join(ctx.Err(), out.Flush(), file.Sync(), file.Close())
}

// pastDecision returns the line for the readings of a half hour, without meter and number. The agent needs only the history
// from it, because the reading is closed. So the identity is invented, and the number is that of any closed reading.
func (t timetable) pastDecision(number int) agent.Decision {
	at, before := t.timeOf(number), t.timeOf(number-1)
	return agent.Decision{
		At: at.UnixMilli(), Market: settleMarket, Identity: strings.Repeat("1", 64),
		Register: api.Uint64(t.registerAt(at)), MeasuredAt: at.UnixMilli(), AcceptedAt: at.UnixMilli(),
		Earlier: &api.Base{Register: api.Uint64(t.registerAt(before)), MeasuredAt: before.UnixMilli()},
		Vote:    agent.Accept, Reason: agent.Plausible, Rule: 1, Explanation: "within all limits",
	}
}
