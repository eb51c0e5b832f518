// Package serve has the command that runs a node, and node doctor, which tries the same start without changing a file.
// Its imports are the code that an auditor of a node must read; see SECURITY.md.
package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "serve",
		Usage: "run this node",
		Description: `Starts the node in --dir and runs it until SIGINT or SIGTERM. The genesis must list this node's
keys, and every node must have signed it. The first start copies --genesis into the directory,
so later starts do not need the flag. Once all nodes of a new cluster run, its admins activate the
latest protocol version with "tallyvault rules raise --newest".

   tallyvault serve --dir /var/lib/tallyvault --genesis genesis.json
   tallyvault serve --config /etc/tallyvault.yaml

A node that joins later also needs the signed replace_node or add_nodes command at its first
start. It waits until the cluster has applied the command, catches up, and becomes a member:

   tallyvault serve --dir /var/lib/tallyvault --genesis genesis.json \
      --join replace.json

After most disks were lost, the new nodes need the signed era and its start directory at their
first start. Each replays the whole journal, unless "recover check --dir" has done so
(runbooks/recover-committee.md):

   tallyvault serve --dir /var/lib/tallyvault --genesis genesis.json \
      --recovery era.json --recovery-start start

If machines have moved and a node cannot find its peers, pass their new addresses. All nodes
can use the same flags:

   tallyvault serve --dir /var/lib/tallyvault \
      --peer node-a=192.0.2.21:7100 --peer node-b=192.0.2.22:7100

Every signer is rate limited. The leader allows 100 readings a minute for each meter, plus one
for each interval that the meter missed, and 600 other commands a minute for each principal.
Each node allows 1,000 reads a minute. A client above its limit is told when to retry.
--rate-limit changes a limit. Set the same limits on all nodes, since any of them may lead:

   --rate-limit attest=300              300 a minute, in bursts of 50
   --rate-limit submit_reading=200/40   200 a minute per meter, bursts of 40
   --rate-limit reads@auditor=off       no limit for one role (or key ID)
   --rate-limit '*=1000'                commands without their own limit
   --rate-limit off                     no limits

The node prints the addresses on which it listens. --ops-addr serves /livez, /readyz, /metrics,
and the profiles for "go tool pprof": /debug/pprof/profile, /debug/pprof/heap,
/debug/pprof/allocs and /debug/pprof/goroutine. They accept only this machine's host names and
refuse cross-site requests, so that no web page can reach them through your browser; --ops-host
adds a name. /metrics includes provider names only with --provider-metrics. To change the log
level at run time, enter this on the node's machine (see docs/logs.md):

   curl -X PUT --data debug http://127.0.0.1:9401/loglevel

The node reloads a new certificate (--tls-cert) automatically within seconds, and immediately on
SIGHUP. It exits with status 2 if a setting is invalid. A crash terminates it with a signal.`,
		Flags:  serveFlags(),
		Before: shell.Needs("dir"),
		Action: serve,
	}
}

func serveFlags() []cli.Flag {
	return append([]cli.Flag{
		DirFlag(), shell.GenesisFlag(" (first start only)"), shell.PassphraseFlag(),
		&cli.StringFlag{Name: "join", Usage: "`FILE` with the signed command that admits this node (only at the first start of a node that joins later)"},
		&cli.StringSliceFlag{Name: "peer-node", Usage: "node `FILE` (node.json) of a current member that the genesis does not name, repeatable; for --join"},
		&cli.StringFlag{Name: "recovery", Usage: "`FILE` with the signed era in which this node is new (first start only)"},
		&cli.StringFlag{Name: "recovery-start", Usage: "directory `DIR` that \"recover start\" created; for --recovery"},
		peerFlag(),
		&cli.StringSliceFlag{Name: "witness-for", Usage: "policy `FILE` of another cluster whose checkpoints this node cosigns as a witness, repeatable (runbooks/witnesses.md)"},
		&cli.BoolFlag{Name: "witness-ml-dsa", Usage: "as a witness, also cosign with an ML-DSA-44 key"},
		&cli.StringSliceFlag{Name: "witness-every", Usage: "minimum `TIME` between two checkpoints for outside witnesses, or NAME=TIME for one of them; repeatable (default 1s)"},
		&cli.StringFlag{Name: "peer-listen", Usage: "`ADDRESS` to listen on for other nodes (default: the one in the genesis; for a host name, its port on all interfaces)"},
		&cli.StringFlag{Name: "api-listen", Usage: "`ADDRESS` to listen on for the API (default: the same rule)"},
		&cli.StringFlag{Name: "ops-addr", Value: shell.OpsDefault, Usage: "`ADDRESS` for health checks, metrics and profiles; empty for none"},
		shell.OpsHostFlag(),
		&cli.BoolFlag{Name: "provider-metrics", Usage: "name providers, agreements and budgets in the metrics, with their amounts (default: all are \"other\")"},
		&cli.StringFlag{Name: "tls-cert", Usage: "PEM `FILE` with the certificate of the API (default: self-signed; clients verify it with the node key)"},
		&cli.StringFlag{Name: "tls-key", Usage: "PEM `FILE` with the private key of that certificate"},
		&cli.Float64Flag{Name: "checks-per-second", Usage: "work for one client address, as signature checks per second (default 5000); all addresses that have not proven a key share a fifth"},
		&cli.StringSliceFlag{Name: "rate-limit", Usage: "`METHOD[@ROLE]=NUMBER[/BURST]`: requests a minute for each signer, or off; repeatable"},
		&cli.IntFlag{Name: "connections-per-address", Usage: "open connections per client address (default 256)"},
		&cli.IntFlag{Name: "streams", Usage: "open event streams in total (default 256)"},
		&cli.IntFlag{Name: "streams-per-address", Usage: "open event streams per client address (default 64)"},
		&cli.DurationFlag{Name: "raft-timeout", Value: time.Second, Usage: "leader heartbeat timeout, after which an election starts; at least 2.5 round trips between nodes"},
		&cli.DurationFlag{Name: "collect-for", Value: 125 * time.Millisecond, Usage: "longest time for which a leader collects the readings of several steady clients, so that the nodes write less; up to 500ms, or 0 for none"},
		&cli.Uint64Flag{Name: "snapshot-threshold", Usage: "log entries between two snapshots (default 256)"},
		&cli.DurationFlag{Name: "snapshot-interval", Usage: "how often to check whether a snapshot is due (default 30s)"},
		&cli.Uint64Flag{Name: "trailing-logs", Usage: "log entries to keep after a snapshot, for slow followers (default 10240)"},
		&cli.DurationFlag{Name: "disk-timeout", Usage: "stop the node when one write to its directory takes longer (default 10s)"},
		&cli.StringFlag{Name: "confirm-time", Usage: "the present `TIME` by your own watch, such as 2027-01-04T22:00:00Z; ends the wait for clocks that are far ahead of the committee's time (runbooks/clock.md)"},
	}, shell.LogFlags()...)
}

func serve(c *cli.Context) error {
	go shell.PaceHeap(c.Context)
	s := nodeProcess{hangups: shell.CatchHangups()}
	defer s.hangups.Stop()
	if _, err := s.open(c); err != nil {
		return withDiskAdvice(errors.Join(err, s.close()))
	}
	if err := s.announce(c); err != nil {
		return errors.Join(err, s.node.Close(), s.close())
	}
	return withDiskAdvice(s.run(c.Context))
}

func peerFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "peer", Usage: "new peer address of another node, `NAME=HOST:PORT`, repeatable (default: the one in the genesis)"}
}

// confirmedTime returns the time in --confirm-time, or zero without the flag. It warns of a time after the
// node's clock, because a mistyped year makes the node trust later jumps of that clock.
func confirmedTime(text string, clock time.Time, log *slog.Logger) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}, shell.Usage("--confirm-time %q: want the present time with its zone, such as 2027-01-04T22:00:00Z or 2027-01-04T23:00:00+01:00", text)
	}
	if at.Sub(clock) > time.Minute {
		log.Warn("--confirm-time is later than this node's clock; check both, because the node will trust any jump up to that time", "here", clock.UTC().Format(time.RFC3339))
	}
	return at, nil
}

// movedPeers returns the addresses in --peer by the name of the node.
func movedPeers(c *cli.Context) (map[string]string, error) {
	moved := map[string]string{}
	for _, text := range c.StringSlice("peer") {
		name, address, _ := strings.Cut(text, "=")
		host, port, err := net.SplitHostPort(address)
		if err != nil || name == "" || host == "" || port == "" {
			return nil, shell.Usage("--peer %q: want NAME=HOST:PORT, such as node-b=b.example.org:7100", text)
		}
		if _, twice := moved[name]; twice {
			return nil, shell.Usage("--peer gives two addresses for %s", name)
		}
		moved[name] = address
	}
	return moved, nil
}

// announce prints the addresses of the node, for people and scripts.
func (s *nodeProcess) announce(c *cli.Context) error {
	text := fmt.Sprintf("node %s of cluster %q (%s)\npeers %s\napi https://%s\n",
		s.dir.Statement.Name, s.genesis.Name, s.genesis.ClusterID(), s.peer.Addr(), s.api.Addr())
	if s.ops != nil {
		text += fmt.Sprintf("ops http://%s\n", s.ops.Addr())
	}
	return shell.Printf(c, "%s", text)
}

func DirFlag() cli.Flag {
	return &cli.StringFlag{Name: "dir", Usage: "directory `DIR` of the node"}
}
