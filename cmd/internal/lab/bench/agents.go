package bench

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// decisionLog is the name of the newest file of an agent's log.
const decisionLog = "decisions.jsonl"

// agentDir returns the directory of the agent of an oracle, by its index.
func agentDir(c Config, i int) string { return filepath.Join(c.Dir, fmt.Sprint("agent-", i+1)) }

// startAgents runs an agent for each oracle as a process of the program. Those of a fleet keep a decision log.
func (s *cluster) startAgents(ctx context.Context, c Config, fail context.CancelCauseFunc) (agents []*server, err error) {
	policy := filepath.Join(c.Dir, "policy.json")
	if err := os.WriteFile(policy, []byte(`{"rules": [{"market": "energy", "meter": "*"}]}`), 0o600); err != nil {
		return nil, err
	}
	for i, key := range s.Oracles {
		dir := agentDir(c, i)
		flags, err := s.keyFile(dir, key)
		agent := &server{name: filepath.Base(dir), dir: dir, flags: append([]string{"oracle", "agent", "--policy", policy}, flags...)}
		if c.Fleet {
			agent.flags = append(agent.flags, "--decision-log", filepath.Join(dir, decisionLog), "--decision-log-files", "1000")
		}
		if err == nil {
			err = agent.start(ctx, fail, program(c, agent.flags...))
		}
		if err != nil {
			return nil, errors.Join(err, stopAll(agents))
		}
		agents = append(agents, agent)
	}
	return agents, nil
}

// AgentRestart has the figures of an agent that starts again with its decision log.
type AgentRestart struct {
	LogBytes     int64   `json:"log_bytes"`
	Seconds      float64 `json:"seconds"` // until its first vote
	MemoryBefore int64   `json:"anonymous_bytes_before"`
	Memory       int64   `json:"anonymous_bytes"` // the most until that vote
}

// restartAgent stops all agents, so that a reading stays open, and starts one of them again.
func (r *fleetRun) restartAgent(ctx context.Context) error {
	out, agent, g := &r.out.AgentRestart, r.agents[0], r.gateways[0]
	files, _ := filepath.Glob(filepath.Join(agent.dir, decisionLog+"*")) // the pattern is valid
	for _, path := range files {
		if info, err := os.Stat(path); err == nil {
			out.LogBytes += info.Size()
		}
	}
	out.MemoryBefore = mostMemory(r.agents[:1])
	if err := stopAll(r.agents); err != nil {
		return err
	}
	market, err := marketOf(ctx, r.watchers[0], settleMarket)
	if err != nil {
		return err
	}
	spare := []string{"b" + g.parties.Suffix + "-spare"} // no other meter is due for a reading
	if err := r.SubmitAsAdmins(ctx, r.watchers[0], g.registration(spare)); err != nil {
		return err
	}
	if err := g.report(spare, r.timeOf(r.first)); err != nil {
		return err
	}
	began := time.Now()
	if err := agent.start(ctx, r.fail, program(r.config, slices.Concat(agent.flags, []string{"--vote-at-once"})...)); err != nil {
		return err
	}
	query := url.Values{"market": {settleMarket}, "after": {fmt.Sprint(uint64(market.LastReading))}}
	err = r.await(ctx, func(stageCounts) (bool, string) {
		out.Memory = max(out.Memory, mostMemory(r.agents[:1]))
		page, _ := client.Read(ctx, r.watchers[0], api.GetReadings, query) // the next look may succeed
		return len(page.Readings) > 0 && len(page.Readings[0].Votes) > 0, "the restarted agent has not voted"
	})
	out.Seconds = time.Since(began).Round(time.Millisecond).Seconds()
	return err
}

func (a AgentRestart) writeText(say func(format string, args ...any)) {
	say("an agent with a log of %d MB voted %.1f s after its restart; it had %d MB before, and at most %d MB until then",
		a.LogBytes/1e6, a.Seconds, a.MemoryBefore/1e6, a.Memory/1e6)
}
