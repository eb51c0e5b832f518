package oracle

import (
	"context"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/agent"
)

func oracleAgentCommand() *cli.Command {
	return &cli.Command{
		Name:  "agent",
		Usage: "vote on readings automatically, according to a policy",
		Description: `Checks every new reading against the limits in the policy and votes on it, until you stop
the agent. The log shows the reason, the limit and the rule of each rejection, and at
debug level also the value.
The policy is a JSON file (tallyvault oracle policy --help):

   {"default": "abstain", "rules": [
     {"market": "energy", "meter": "pv-*",
      "night": {"from": "22:00", "to": "04:00", "utc_offset": "+00:00",
                "max_delta": "0 kWh"},
      "repeated_deltas": {"readings": 16, "tolerance": "1 Wh"}},
     {"market": "energy", "meter": "*"}]}

   tallyvault oracle agent --policy policy.json --key oracle-a.key \
      --genesis genesis.json --ops-addr 127.0.0.1:9501 \
      --decision-log /var/lib/tallyvault-agent/decisions

With --decision-log, the agent writes every vote to the disk before it sends it. It then
never contradicts itself after a crash, and "tallyvault oracle explain" can show its
reasons. /livez, /readyz, /metrics and /loglevel are at --ops-addr.

In a market that settles in batches, the agent gathers its votes for up to a minute, which
keeps the journal small. --vote-at-once turns that off.

--dry-run tests a policy and sends nothing. It checks past readings of the cluster, or a
file of interval values:

   tallyvault oracle agent --dry-run --policy policy.json --key ann.key \
      --genesis genesis.json
   tallyvault oracle agent --dry-run --policy policy.json \
      --input meters.csv --tz Australia/Sydney`,
		Flags: append(append(append([]cli.Flag{
			policyFileFlag(), shell.KeyFlag("the oracle"), decisionLogFlag(),
			&cli.Int64Flag{Name: "decision-log-bytes", Usage: "size in bytes at which the agent rotates the decision log (default 64 MiB)"},
			&cli.IntFlag{Name: "decision-log-files", Usage: "number of log files to keep (default 4)"},
			&cli.BoolFlag{Name: "vote-at-once", Usage: "send each vote without delay, also in a market that settles in batches"},
			&cli.StringFlag{Name: "ops-addr", Usage: "`ADDRESS` for health checks and metrics, such as 127.0.0.1:9501 (default: none)"},
			shell.OpsHostFlag(), shell.RowsFlag(),
		}, dryRunFlags()...), shell.LogFlags()...), shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkAgent),
		Action: oracleAgent,
	}
}

func policyFileFlag() cli.Flag { return &cli.StringFlag{Name: "policy", Usage: "policy `FILE`"} }

func decisionLogFlag() cli.Flag {
	return &cli.StringFlag{Name: "decision-log", Usage: "`FILE` with the agent's votes, one JSON object per line; older ones are in FILE.1 and so on"}
}

func checkAgent(c *cli.Context) error {
	switch {
	case !c.IsSet("policy"):
		return shell.Usage("--policy must be given: without a policy the agent does not vote")
	case c.Bool("dry-run"):
		return nil
	case c.IsSet("input"):
		return shell.Usage("--input is for --dry-run: an agent votes on the readings of the cluster")
	}
	return shell.RequireFlags(c, "key", "genesis")
}

func oracleAgent(c *cli.Context) error {
	policy, err := agent.ReadPolicy(c.String("policy"))
	if err != nil {
		return err
	}
	if c.Bool("dry-run") {
		go shell.PaceHeap(c.Context)
		return oracleDryRun(c, policy)
	}
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	service, err := shell.NewService(c)
	if err != nil {
		return err
	}
	node, err := service.Dial(c, &key)
	if err != nil {
		return err
	}
	defer node.Close()
	p, err := signing.HeadersFor(c)
	if err != nil {
		return err
	}
	config := agent.Config{
		Client: node, Signer: key.Signer, VotesPerCommand: shell.MostRows(c, oracle.MaxAttested), Cluster: p.Cluster, Era: p.Era, Policy: policy, Logger: service.Log,
		VoteAtOnce: c.Bool("vote-at-once"), Registry: service.Registry, Tables: readReferenceTable,
	}
	if path := c.String("decision-log"); path != "" {
		config.Decisions, err = agent.OpenDecisions(path, agent.LogOptions{Bytes: c.Int64("decision-log-bytes"), Files: c.Int("decision-log-files")})
		if err != nil {
			return err
		}
		defer func() { _ = config.Decisions.Close() }() // each decision was synced when it was written
	} else {
		service.Log.Warn("without --decision-log, an agent that is killed while it votes may contradict itself after its restart")
	}
	shell.PrintMessage(c, "Voting on readings of %s as %s until stopped.\n", strings.Join(policy.Markets(), ", "), key)
	a, err := agent.New(config)
	if err != nil {
		return err
	}
	go paceHeapWhenReady(c.Context, a)
	return service.Run(c, a.Run, a.Ready)
}

// paceHeapWhenReady leaves the garbage collector at Go's own pace while the agent reads its decision log. That would
// count as a heavy load, and let the heap of a restart grow far beyond that of a quiet agent.
func paceHeapWhenReady(ctx context.Context, a *agent.Agent) {
	for a.Ready() != nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
	shell.PaceHeap(ctx)
}
