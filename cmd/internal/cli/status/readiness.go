package status

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func ReadinessCommand() *cli.Command {
	return &cli.Command{
		Name:  "readiness",
		Usage: "check whether the cluster is ready to go live",
		Description: `Queries every node, and evaluates each row of runbooks/MAINNET_READINESS_CHECKLIST.md. The
verdict comes first, then the rows: red ones, those that cannot be evaluated, and green ones.
Advice follows about an old protocol version, a missing admin delay and providers without an
account; it changes no row. The command needs the key of an admin or an auditor.

One row replays a node's whole journal, which takes as long as "tallyvault audit". With
--skip-replay, that row cannot be evaluated. Two other rows need input from you: the report that
"make gate" writes, and the URL of your Prometheus.

   tallyvault readiness --key auditor.key --genesis genesis.json
   tallyvault readiness --gate-report gate-report.json \
      --prometheus http://127.0.0.1:9090 \
      --key auditor.key --genesis genesis.json

It exits with status 0 if all rows are green, and otherwise with status 1.`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "gate-report", Usage: "report `FILE` of the release gate"},
			&cli.StringFlag{Name: "prometheus", Usage: "`URL` of a Prometheus that scrapes the nodes"},
			&cli.BoolFlag{Name: "skip-replay", Usage: "do not replay the journal"},
			shell.ReaderKeyFlag(), shell.JSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis"),
		Action: isReady,
	}
}

func isReady(c *cli.Context) error {
	s, err := readSnapshot(c)
	if err != nil {
		return err
	}
	result := readiness.Judge(s)
	err = shell.PrintProse(c, result, result.Text(shell.OutputWidth(c)))
	if err == nil && !result.Ready {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}

// evidence reads the flags that name evidence from outside the cluster.
func evidence(c *cli.Context) (gate *readiness.GateReport, prometheus string, err error) {
	prometheus = c.String("prometheus")
	if u, err := url.Parse(prometheus); prometheus != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return nil, "", shell.Usage("--prometheus %q is not a URL such as http://127.0.0.1:9090", prometheus)
	}
	if c.IsSet("gate-report") {
		gate, err = readiness.ReadGate(c.String("gate-report"))
	}
	return gate, prometheus, err
}

// readSnapshot reads everything that the rows need.
func readSnapshot(c *cli.Context) (*readiness.Snapshot, error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	gate, prometheus, err := evidence(c)
	if err != nil {
		return nil, err
	}
	poller, err := newPoller(c)
	if err != nil {
		return nil, err
	}
	poller.withInbox = false
	poller.poll(c.Context)
	if err := poller.mayJudge(c.Context); err != nil {
		return nil, err
	}
	s := &readiness.Snapshot{Genesis: g, At: time.Now(), Gate: gate}
	if err := poller.addCommittee(c.Context, s); err != nil {
		return nil, err
	}
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { s.Read(ctx) })
	running.Go(func() { s.Exports = readiness.CompareExports(ctx, exportSources(s)) })
	if prometheus != "" {
		running.Go(func() { s.Dashboards = readiness.QueryDashboards(ctx, prometheus) })
	}
	running.Wait()
	s.Replay = replay(c, s)
	return s, nil
}

// documentTimeout bounds how long a node may delay one part of its journal.
const documentTimeout = 15 * time.Second

// mayJudge refuses a key without the right to read the figures for the rows. Each of its reads would count as a
// violation. One node can lie about its rights, so it counts if any node grants them.
func (p *statusPoller) mayJudge(ctx context.Context) error {
	var limited atomic.Int32
	var entitled atomic.Bool
	p.askEach(ctx, answering(p.nodes), false, func(ctx context.Context, n *nodeStatus) bool {
		reader, err := client.Read(ctx, n.node, api.GetReader, nil)
		if err == nil && reader.Everything {
			entitled.Store(true)
		} else if err == nil {
			limited.Add(1)
		}
		return err == nil
	})
	refused := refusalOf(p.nodes)
	switch {
	case entitled.Load():
		return nil
	case limited.Load() > 0:
		return shell.WithAdvice(errors.New("this key cannot read everything that the checks need"), "Pass --key FILE with the key of an admin or an auditor.")
	case refused != nil:
		return refused
	}
	return nil
}

// exportSources returns the nodes that answer.
func exportSources(s *readiness.Snapshot) (sources []readiness.ExportSource) {
	for _, n := range s.Nodes {
		if n.Silent != "" {
			continue
		}
		sources = append(sources, readiness.ExportSource{Name: n.Name, Open: func(ctx context.Context, entry uint64) (io.ReadCloser, error) {
			return treasury.OpenExport(ctx, n.API, url.Values{"consistency": {"stale"}, "min_index": {strconv.FormatUint(entry, 10)}})
		}})
	}
	return sources
}

// replay audits the journal of the first node that sends all of it, up to the newest checkpoint that any node shows.
func replay(c *cli.Context, s *readiness.Snapshot) readiness.Replay {
	if c.Bool("skip-replay") {
		return readiness.Replay{Why: "It was left out (--skip-replay)."}
	}
	out := readiness.Replay{Why: "No node answers."}
	var skipped []string
	for _, n := range s.Nodes {
		if n.Silent != "" {
			continue
		}
		out = replayFrom(c, s, n)
		if out.Why == "" || c.Context.Err() != nil {
			break
		}
		skipped = append(skipped, out.Why)
	}
	if out.Why == "" {
		out.Skipped = skipped
	}
	return out
}

func replayFrom(c *cli.Context, s *readiness.Snapshot, n readiness.Node) readiness.Replay {
	out, begin := readiness.Replay{Node: n.Name}, time.Now()
	source, err := n.API.Journal(c.Context, min(c.Duration("timeout"), documentTimeout))
	if err == nil && source.Size() < s.Cosigned() {
		out.Why = fmt.Sprintf("%s shows %s of the %s leaves that the committee has cosigned.", n.Name, phrase.Number(source.Size()), phrase.Number(s.Cosigned()))
		return out
	}
	if err == nil {
		progress := shell.NewProgress(c)
		out.Report, err = audit.Run(c.Context, audit.Config{Genesis: s.Genesis, Source: source, Checkpoint: source.Checkpoint(), Progress: progress.Show})
		progress.End()
	}
	if client.IsCode(err, "NotFound") {
		out.Why = "The committee has not cosigned a checkpoint yet."
	} else if err != nil {
		text, _ := words.Cause(err)
		out.Why = "The journal of " + n.Name + " could not be read: " + sentence.End(text)
	}
	out.Took = time.Since(begin)
	return out
}
