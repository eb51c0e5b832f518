package demo

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/bench"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/demo"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/slowlink"
)

const benchDescription = `Creates a cluster in --dir, runs its nodes as separate processes, and sends readings that
were signed in advance: first without oracles, then with three oracle agents that vote.
The directory must be empty and on a disk, not in memory. At the end all processes are
stopped and the directory remains.

   tallyvault bench --dir /var/tmp/bench
   tallyvault bench --dir /var/tmp/bench --batch 1 --clients 256 --json

By default each reading is settled separately, which is the most work. With --settle-every,
one settlement covers a meter's readings of that time, as in the profile production. A busy
node defers its statement index and its audit, so a second rate includes the wait for them.

--pending measures the memory for a number of open readings. --leaves measures the effect
of a long journal, and with --hold also that of a large state.

--life measures a committee that lives for years. It times the routine jobs with a journal of
one month and with one of ten, and then lets each meter send a reading every half hour. This
takes about eight minutes, and nothing else should write to the disk meanwhile:

   tallyvault bench --dir /var/tmp/bench --life --meters 1000 --for 3m

--fleet measures a large fleet with the market and the rate limits of production. All meters
report at once through gateways, and then each every half hour, while the readings are
settled. It reports three times: until the first of those readings is settled, until the last,
and one more epoch plus --for. A meter reports only every half hour, so use at least 10,000.
Responses are timed at the gateways, with their own disk writes, and at the nodes. --profiles
gets a folder of CPU profiles for each step. A million meters need 20 GB of memory and at
least 20 minutes:

   tallyvault bench --dir /var/tmp/bench --fleet --meters 1000000 --settle-every 4m

--daily first makes the state and the agents' logs that production has after three days, which
takes 200 kB of disk for each meter. The next daily settlements are due --settle-every after
that, and all meters must have reported by then. The default is 2m, and 5ms for each meter:

   tallyvault bench --dir /var/tmp/bench --fleet --daily --meters 100000

--failovers measures instead how long writes stop when the leader is killed:

   tallyvault bench --dir /var/tmp/bench --nodes 5 --failovers 10

--rtt puts a link with this round trip between each two nodes, and --bandwidth limits it. The
bench then measures the traffic of an idle committee, and at the leader and at a follower a
write, a final receipt and the writes of many clients. This takes two to three minutes. With
--failovers it measures those instead. "make bench-distance" in the sources adds etcd.

   tallyvault bench --dir /var/tmp/bench --rtt 250ms --bandwidth 10Mbit

--target measures a running cluster instead. The bench registers a provider, a payer and
meters there, so it needs the keys of enough admins:

   tallyvault bench --target https://node-a:8443 --genesis genesis.json \
       --market energy --key ann.key --key ben.key

Use a test cluster only: the new entries remain, and so does the invented money credited
to the payer. The bench cannot measure the resources of a target, and readings are settled
only if the target has oracles that vote. Nodes limit the requests of one address and the
readings of one meter (serve --checks-per-second, --rate-limit); if that limits a result,
"resent" contains RateLimited. The bench's own cluster has no such limits.

The exit status is 1 if readings were lost or refused.`

// BenchCommand measures a cluster.
func BenchCommand() *cli.Command {
	return &cli.Command{
		Name:        "bench",
		Usage:       "benchmark a cluster's throughput, latency and failover",
		Description: benchDescription,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "dir", Usage: "directory `DIR` for the cluster, empty or new, on a disk"},
			&cli.IntFlag{Name: "nodes", Value: 3, Usage: "number of nodes: 3, 5 or 7"},
			&cli.IntFlag{Name: "batch", Value: 128, Usage: "readings per request"},
			&cli.IntFlag{Name: "per-signature", Value: 1, Usage: "readings under one signature, up to 512"},
			&cli.IntFlag{Name: "clients", Usage: "parallel requests (default: 16, or 256 with --batch 1, or 64 with --rtt)"},
			&cli.IntFlag{Name: "meters", Value: 10_000, Usage: "number of meters"},
			&cli.DurationFlag{Name: "for", Value: 15 * time.Second, Usage: "duration of each phase; with --rtt, of each block of writes (then 4s by default)"},
			&cli.DurationFlag{Name: "settle-every", Usage: "settle a meter's readings of this time together, as in mode batch (default: each separately)"},
			&cli.BoolFlag{Name: "agreements", Usage: "activate the latest protocol version, and put all meters under an agreement with a ceiling"},
			&cli.StringFlag{Name: "profiles", Usage: "`DIR` for CPU and memory profiles of the nodes and of this process"},
			&cli.IntFlag{Name: "pending", Usage: "continue the first phase until this number of readings is open, instead of --for"},
			&cli.IntFlag{Name: "leaves", Usage: "settle readings until the journal has this number of leaves, then repeat the first phase"},
			&cli.BoolFlag{Name: "hold", Usage: "with --leaves: release no settlements before the repetition"},
			&cli.IntFlag{Name: "failovers", Usage: "kill the leader this number of times, and measure only when writes continue"},
			&cli.BoolFlag{Name: "life", Usage: "measure routine jobs, and the cost of a reading at the real pace; --leaves is what readings add in a month (default: 60000)"},
			&cli.BoolFlag{Name: "fleet", Usage: "measure meters that report through gateways, at once and then at the real pace; --clients is the number of gateways, and --settle-every is 1m by default, except with --daily"},
			&cli.BoolFlag{Name: "daily", Usage: "with --fleet: begin with three daily settlements and a day of readings for each meter, and with three days in the agents' logs"},
			&cli.DurationFlag{Name: "rtt", Usage: "round trip between each two nodes, such as 250ms"},
			&cli.StringFlag{Name: "bandwidth", Usage: "with --rtt: `RATE` of each link in each direction, such as 10Mbit or 512kbit (default: no limit)"},
			&cli.StringFlag{Name: "program", Usage: "`FILE` of the release that runs the nodes, and with --life or --fleet the agents and jobs (default: this one)"},
			shell.JSONFlag(),
			&cli.StringSliceFlag{Name: "target", Usage: "`URL` of the API of a running cluster's node, repeatable"},
			shell.GenesisFlag(" named by --target"),
			&cli.StringSliceFlag{Name: "key", Usage: "with --target: private key `FILE` of an admin, repeatable"},
			&cli.StringFlag{Name: "market", Value: "energy", Usage: "with --target: market that receives the readings"},
			shell.PassphraseFlag(),
		},
		Before: shell.NeedsAnd(checkBench),
		Action: runBench,
	}
}

func checkBench(c *cli.Context) error {
	for _, flag := range []string{"batch", "per-signature", "agreements", "pending", "leaves", "hold", "failovers", "life", "rtt", "bandwidth"} {
		if c.Bool("fleet") && c.IsSet(flag) {
			return shell.Usage("--%s cannot be combined with --fleet", flag)
		}
	}
	if c.Bool("daily") && (!c.Bool("fleet") || c.IsSet("program")) {
		return shell.Usage("--daily requires --fleet, and cannot be combined with --program")
	}
	if len(c.StringSlice("target")) == 0 {
		if _, err := exec.LookPath(c.String("program")); err != nil && c.IsSet("program") {
			return shell.Usage("--program must name a release of tallyvault: %v", err)
		}
		if _, err := linkOf(c); err != nil {
			return err
		}
		return shell.RequireFlags(c, "dir")
	}
	for _, flag := range []string{"dir", "nodes", "pending", "leaves", "hold", "settle-every", "failovers", "agreements", "life", "fleet", "program", "rtt", "bandwidth"} {
		if c.IsSet(flag) {
			return shell.Usage("--%s cannot be combined with --target", flag)
		}
	}
	return shell.RequireFlags(c, "genesis", "key")
}

// linkOf returns the link between the nodes, which is zero without --rtt.
func linkOf(c *cli.Context) (slowlink.Shape, error) {
	if !c.IsSet("rtt") && !c.IsSet("bandwidth") {
		return slowlink.Shape{}, nil
	}
	for _, flag := range []string{"batch", "per-signature", "meters", "pending", "leaves", "hold", "settle-every", "life", "profiles"} {
		if c.IsSet(flag) {
			return slowlink.Shape{}, shell.Usage("--%s cannot be combined with --rtt or --bandwidth", flag)
		}
	}
	link, err := bench.ParseLink(c.Duration("rtt"), c.String("bandwidth"))
	if err != nil {
		return link, shell.Usage("%v", err)
	}
	return link, nil
}

func runBench(c *cli.Context) error {
	link, err := linkOf(c)
	if err != nil {
		return err
	}
	go shell.PaceHeap(c.Context) // as in the agents, which run in this process
	config := bench.Config{
		Dir: c.String("dir"), Nodes: c.Int("nodes"), Batch: c.Int("batch"), PerSignature: c.Int("per-signature"), Clients: c.Int("clients"),
		Meters: c.Int("meters"), For: c.Duration("for"), Profiles: c.String("profiles"), SettleEvery: c.Duration("settle-every"),
		Pending: c.Int("pending"), Leaves: c.Int("leaves"), Hold: c.Bool("hold"), Failovers: c.Int("failovers"), Agreements: c.Bool("agreements"),
		Life: c.Bool("life"), Fleet: c.Bool("fleet"), Daily: c.Bool("daily"), Link: link, Program: c.String("program"), Version: format.Build(), Progress: benchProgress(c),
	}
	if c.IsSet("rtt") && !c.IsSet("for") {
		config.For = bench.DefaultBlock
	}
	if targets := c.StringSlice("target"); len(targets) > 0 {
		if err := targetOf(c, targets, &config); err != nil {
			return err
		}
	} else if config.Program == "" {
		self, err := os.Executable()
		if err != nil {
			return fmt.Errorf("finding the tallyvault executable: %w", err)
		}
		config.Program = self
	}
	summary, err := bench.Run(c.Context, config)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		err = shell.PrintJSON(c, summary)
	} else {
		summary.WriteText(c.App.Writer)
	}
	if err == nil && !summary.Clean() {
		err = fmt.Errorf("%d readings lost, refused %v: the results are not valid", summary.Lost, summary.Refused)
	}
	return err
}

// targetOf reads the genesis and the admin keys of a running cluster.
func targetOf(c *cli.Context, urls []string, config *bench.Config) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	if err := g.CheckSigned(); err != nil {
		return err
	}
	config.Target, config.Genesis, config.Market = urls, g, c.String("market")
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return err
		}
		config.Admins = append(config.Admins, key.Signer)
	}
	return nil
}

// benchProgress shows the progress on a terminal only. It is of no use in a log file.
func benchProgress(c *cli.Context) bench.Progress {
	if shell.OnTerminal(c.App.ErrWriter) {
		return demo.NewScreen(c.App.ErrWriter)
	}
	return demo.NewScreen(io.Discard)
}
