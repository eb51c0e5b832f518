// Command etcd compares a Tallyvault cluster with an etcd cluster, in one run.
//
// It runs the measurement of package bench. After each block of readings the etcd
// cluster gets a block of puts: as many, with the same bytes as values, from as many
// clients, at its leader. A request with one reading becomes a put, a batch becomes a
// transaction. The blocks take turns, so that other work of the machine slows both.
//
//	go run . -program ../../../../../bin/tallyvault -dir DIR http://127.0.0.1:2379
//
// This is a module of its own: etcd's client brings gRPC with it, which no node needs.
// docs/performance.md has the figures.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/bench"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run returns the exit status: 0 if all readings were accepted, 1 if the run failed,
// 2 if the command line is wrong.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	config := bench.Config{Nodes: 3, Meters: 10_000, Progress: progress{stderr}}
	flags := flag.NewFlagSet("etcd", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&config.Program, "program", "tallyvault", "the tallyvault `binary` that runs the nodes")
	flags.StringVar(&config.Dir, "dir", "", "empty or absent `directory` for the cluster, on the disk that etcd uses too")
	flags.IntVar(&config.Batch, "batch", 128, "readings in a request, and puts in a transaction; etcd takes 128 by default")
	flags.IntVar(&config.Clients, "clients", 0, "concurrent requests (default 16, with -batch 1 256)")
	flags.DurationVar(&config.For, "for", 15*time.Second, "how long each phase sends readings")
	asJSON := flags.Bool("json", false, "print one JSON object")
	flags.Usage = func() {
		fmt.Fprintln(stderr, "usage: go run . [flags] -dir DIR ETCD-CLIENT-URL...")
		flags.PrintDefaults()
	}
	if err := flags.Parse(args); err != nil {
		return 2
	}
	if config.Dir == "" || flags.NArg() == 0 {
		flags.Usage()
		return 2
	}
	if config.Clients == 0 {
		config.Clients = bench.DefaultClients(config.Batch)
	}
	summary, err := compare(ctx, config, flags.Args())
	if err == nil && *asJSON {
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

func compare(ctx context.Context, config bench.Config, urls []string) (bench.Summary, error) {
	if config.Clients < 1 || config.Clients > bench.MaxClients {
		return bench.Summary{}, fmt.Errorf("%d clients: want 1 to %d", config.Clients, bench.MaxClients)
	}
	other, err := dial(ctx, urls, fmt.Sprintf("bench/%d", time.Now().UnixNano()), config.Clients)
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

// progress prints the steps of a run, without its running figures.
type progress struct{ out io.Writer }

func (p progress) Printf(format string, args ...any) {
	fmt.Fprintln(p.out, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (progress) Show(string) {}
