package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/oracle"
)

// The bench's own cluster has two markets. So the oracles are idle in the first phase,
// and it leaves no backlog for the second.
const (
	ingestMarket = "ingest"
	settleMarket = "energy"
)

// cluster is the cluster under measurement.
type cluster struct {
	*trial.Committee
	nodes []*server      // none if it belongs to somebody else
	links *slowlink.Mesh // between the nodes; nil if they reach each other directly
}

// newCluster founds the cluster for the phases, on free ports.
func newCluster(c Config) (*cluster, error) {
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		return nil, err
	}
	row := g.Markets[0]
	row.Mode, row.BatchIntervalBlocks = oracle.ModeRealTime, 0
	if c.SettleEvery > 0 {
		row.Mode, row.BatchIntervalBlocks = oracle.ModeBatch, uint64(c.SettleEvery.Milliseconds())/uint64(g.BlockMs)
	}
	row.MaxPendingPerMeter, row.MaxLiveReadings = oracle.MaxPendingPerMeter, oracle.MaxLiveReadings
	if c.Leaves > 0 && !c.Hold {
		row.DisputeWindowBlocks = shortWindow
	}
	g.Markets = nil
	for _, market := range []string{ingestMarket, settleMarket} {
		row.Market = market
		g.Markets = append(g.Markets, row)
	}
	return found(c, g)
}

// found makes the keys, the directories and the genesis file for a preset.
func found(c Config, g genesis.Genesis) (*cluster, error) {
	places, err := trial.LoopbackAddresses(c.Nodes)
	if err != nil {
		return nil, err
	}
	committee, err := trial.NewCommittee(trial.Config{Name: "bench", Dir: c.Dir, Nodes: places, Genesis: g, Oracles: 3})
	if err != nil {
		return nil, err
	}
	s := &cluster{Committee: committee}
	for _, seat := range committee.Seats {
		s.nodes = append(s.nodes, &server{name: seat.Name, dir: seat.Dir, ops: seat.Ops})
	}
	return s, nil
}

// ownsNodes reports whether the bench runs the nodes.
func (s *cluster) ownsNodes() bool { return len(s.nodes) > 0 }

// poll calls done repeatedly until it returns true or ctx ends. With false, done must return
// the condition that is still missing, which the error then names.
func poll(ctx context.Context, every time.Duration, done func() (bool, error)) (missing error) {
	for range wait.Ticks(ctx, every) {
		var ok bool
		if ok, missing = done(); ok {
			return nil
		}
	}
	return fmt.Errorf("%w: %w", context.Cause(ctx), missing)
}
