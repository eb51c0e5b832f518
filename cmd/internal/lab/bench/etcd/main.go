// Command etcd compares a Tallyvault cluster with an etcd cluster, in one run.
//
// It runs the measurement of package bench. After each block of readings the etcd
// cluster gets a block of puts: as many, with the same bytes as values, from as many
// clients, at its leader. A request with one reading becomes a put, a batch becomes a
// transaction. The blocks take turns, so that other work of the machine slows both.
//
//	go run . -program ../../../../../bin/tallyvault -dir DIR http://127.0.0.1:2379
//
// Without URLs it starts the members of etcd itself, as processes of this program, which contains etcd's server. With -rtt
// it puts links between them and between the nodes, and runs the measurements of "tallyvault bench --rtt" on both.
//
// This is a module of its own: etcd brings gRPC with it, which no node needs.
// docs/performance.md has the figures.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/bench"
)

func main() {
	serveIfMember()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// options are the command line.
type options struct {
	config bench.Config
	etcd   string   // another program for the members of its own cluster, or empty
	urls   []string // of a running cluster
	asJSON bool
}

// run returns the exit status: 0 if all readings were accepted, 1 if the run failed,
// 2 if the command line is wrong.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	if err != nil {
		fmt.Fprintln(stderr, "etcd:", err)
		return 2
	}
	summary, err := o.measure(ctx)
	if err == nil && o.asJSON {
		encoder := json.NewEncoder(stdout)
		encoder.SetIndent("", "  ")
		err = encoder.Encode(summary)
	} else if err == nil {
		summary.WriteText(stdout)
	}
	if err == nil && !summary.Clean() {
		err = fmt.Errorf("%d readings lost, refused %v: the figures do not count", summary.Lost, summary.Refused)
	}
	if err != nil {
		fmt.Fprintln(stderr, "etcd:", err)
		return 1
	}
	return 0
}

func parse(args []string, stderr io.Writer) (o options, err error) {
	o.config = bench.Config{Meters: 10_000, Progress: progress{stderr}}
	config := &o.config
	flags := flag.NewFlagSet("etcd", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&config.Program, "program", "tallyvault", "the tallyvault `binary` that runs the nodes")
	flags.StringVar(&o.etcd, "etcd", "", "another etcd `binary` that runs the members, if no URL is given (default: the built-in one)")
	flags.StringVar(&config.Dir, "dir", "", "empty or absent `directory` for the clusters; with URLs, on the disk that etcd uses too")
	flags.IntVar(&config.Nodes, "nodes", 3, "nodes, and members of etcd: 3, 5 or 7")
	flags.IntVar(&config.Batch, "batch", 128, "readings in a request, and puts in a transaction; etcd at a URL takes 128 by default")
	flags.IntVar(&config.PerSignature, "per-signature", 1, "readings under one signature; each is still a put, with its share of the bytes")
	flags.BoolVar(&config.Agreements, "agreements", false, "activate the latest protocol version, and put all meters under an agreement")
	flags.IntVar(&config.Clients, "clients", 0, "concurrent requests (default 16, with -batch 1 256, with -rtt 64)")
	flags.DurationVar(&config.For, "for", 0, "how long each phase sends readings (default 15s), or with -rtt each block (default 4s)")
	rtt := flags.Duration("rtt", 0, "round trip between each two nodes and each two members, such as 250ms")
	bandwidth := flags.String("bandwidth", "", "with -rtt: `rate` of each link in each direction, such as 10Mbit")
	flags.BoolVar(&o.asJSON, "json", false, "print one JSON object")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.urls = flags.Args()
	if config.Dir == "" {
		return o, errors.New("usage: go run . [flags] -dir DIR [ETCD-CLIENT-URL...]")
	}
	if *rtt == 0 && *bandwidth == "" {
		config.Clients = cmp.Or(config.Clients, bench.DefaultClients(config.Batch))
		config.For = cmp.Or(config.For, 15*time.Second)
		return o, nil
	}
	if len(o.urls) > 0 {
		return o, errors.New("links need members of this program's own: leave out the URLs")
	}
	config.Clients = cmp.Or(config.Clients, bench.DefaultFarClients)
	config.For = cmp.Or(config.For, bench.DefaultBlock)
	config.Link, err = bench.ParseLink(*rtt, *bandwidth)
	return o, err
}

// measure starts etcd unless it runs already, and compares.
func (o options) measure(ctx context.Context) (bench.Summary, error) {
	if err := o.config.Validate(); err != nil {
		return bench.Summary{}, err
	}
	if len(o.urls) > 0 {
		return compare(ctx, o.config, o.urls)
	}
	own, err := startMembers(ctx, o.etcd, o.config)
	if err != nil {
		return bench.Summary{}, err
	}
	defer own.stop()
	o.config.Dir = filepath.Join(o.config.Dir, "tallyvault")
	if own.links == nil {
		return compare(ctx, o.config, own.urls)
	}
	return compareFar(ctx, o.config, own)
}

func compare(ctx context.Context, config bench.Config, urls []string) (bench.Summary, error) {
	other, err := dial(ctx, urls, leader, fmt.Sprintf("bench/%d", time.Now().UnixNano()), config.Clients)
	if err != nil {
		return bench.Summary{}, err
	}
	defer other.close() //nolint:errcheck // every put has been answered
	config.VsEtcd = other
	summary, err := bench.Run(ctx, config)
	if summary.Etcd != nil {
		summary.Etcd.Version, summary.Etcd.Members = other.version, other.members
	}
	return summary, err
}

// compareFar compares two clusters whose members are far from each other.
func compareFar(ctx context.Context, config bench.Config, own *members) (bench.Summary, error) {
	atLeader, err := dial(ctx, own.urls, leader, "leader", config.Clients)
	if err != nil {
		return bench.Summary{}, err
	}
	defer atLeader.close() //nolint:errcheck // every put has been answered
	atFollower, err := dial(ctx, own.urls, follower, "follower", config.Clients)
	if err != nil {
		return bench.Summary{}, err
	}
	defer atFollower.close() //nolint:errcheck // every put has been answered
	config.FarEtcd = &bench.FarEtcd{Version: atLeader.version, Leader: atLeader, Follower: atFollower, Links: own.links}
	summary, err := bench.Run(ctx, config)
	if err != nil {
		return summary, err
	}
	summary.Distance.Etcd.LeaderChanged, err = atLeader.leaderChanged(ctx)
	return summary, err
}

// progress prints the steps of a run, without its running figures.
type progress struct{ out io.Writer }

func (p progress) Printf(format string, args ...any) {
	fmt.Fprintln(p.out, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (progress) Show(string) {}
