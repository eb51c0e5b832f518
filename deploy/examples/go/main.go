// Command go is an example gateway in Go, to run or to take parts from. It reads measurements from
// standard input, one "meter,register,time" a line, and keeps them in an outbox until they are paid
// for. It prints each change of their status as a line of JSON:
//
//	go run ./deploy/examples/go --genesis genesis.json --key sunny.key --provider sunny \
//	    --outbox sunny.outbox < measurements.csv
//
// The register is a whole number of the meter's smallest unit; the time is RFC 3339. The program
// reports invalid lines and skips them. It ends if it cannot store a measurement because the disk or
// the outbox is full. It can be killed at any time and started again with the same or more input:
// no measurement is lost or counted twice. With --wait it ends when all measurements are final.
// Only the printed lines show which of them were refused or rejected; the exit status does not.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

// settings hold the values of the flags.
type settings struct {
	genesis, key, provider, market, outbox, via string
	wait                                        bool
}

func parse(args []string, stderr io.Writer) (settings, error) {
	var s settings
	flags := flag.NewFlagSet("gateway", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&s.genesis, "genesis", "genesis.json", "genesis `file` of the cluster; has the URLs of the nodes")
	flags.StringVar(&s.key, "key", "", "private key `file` of the provider")
	flags.StringVar(&s.provider, "provider", "", "`name` of the provider")
	flags.StringVar(&s.market, "market", "energy", "`id` of the market")
	flags.StringVar(&s.outbox, "outbox", "gateway.outbox", "`file` of the outbox")
	flags.StringVar(&s.via, "via", "", "`URL` of a current node, if all known nodes were replaced")
	flags.BoolVar(&s.wait, "wait", false, "end when all measurements are final")
	if err := flags.Parse(args); err != nil {
		return s, err
	}
	if s.key == "" || s.provider == "" || flags.NArg() > 0 {
		return s, errors.New("usage: give --key FILE and --provider NAME, and measurements on standard input")
	}
	return s, nil
}

func run(ctx context.Context, args []string, in io.Reader, out, stderr io.Writer) error {
	s, err := parse(args, stderr)
	if err != nil {
		return err
	}
	// Without URLs the client follows the committee, and it remembers the changes beside the outbox.
	config := client.Config{ChainFile: s.outbox + ".chain"}
	config.OnNoMember = func(reason error) { _, _ = fmt.Fprintln(stderr, "no node responds:", reason) }
	if s.via != "" {
		config.Via = []string{s.via}
	}
	c, err := client.Open(s.genesis, s.key, config)
	if err != nil {
		return err
	}
	defer c.Close()
	lines := json.NewEncoder(out)
	box, err := outbox.Open(outbox.Config{
		Path: s.outbox, Cluster: c, Signer: c.Signer(), Provider: s.provider,
		OnChange: func(f outbox.Status) { _ = lines.Encode(f) }, // standard output may be closed
		Logger:   slog.New(slog.NewTextHandler(stderr, nil)),
	})
	if err != nil {
		return err
	}
	return errors.Join(serve(ctx, box, s, in, stderr), box.Close())
}

// serve stores measurements from the input while the outbox runs.
func serve(ctx context.Context, box *outbox.Outbox, s settings, in io.Reader, stderr io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- box.Run(ctx) }()
	stored := make(chan error, 1)
	go func() { stored <- store(box, s.market, in, stderr) }()
	var err error
	select {
	case err = <-stored:
	case failed := <-ended: // or ctx has ended; the input may never end
		return failed
	}
	for s.wait && err == nil && ctx.Err() == nil {
		var open bool
		if open, err = unfinished(box); !open {
			break
		}
		select {
		case <-time.After(time.Second):
		case failed := <-ended:
			return failed
		}
	}
	if err != nil || s.wait {
		cancel()
	}
	return errors.Join(err, <-ended)
}

// store puts the lines of the input into the outbox.
func store(box *outbox.Outbox, market string, in io.Reader, stderr io.Writer) error {
	lines := bufio.NewScanner(in)
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		m, wrong := measurement(market, line)
		if wrong == nil {
			err := box.Store(m)
			if _, other := errors.AsType[*outbox.ConflictError](err); err != nil && !other && !errors.Is(err, outbox.ErrInvalid) {
				return fmt.Errorf("storing line %d and all lines after it: %w", n, err)
			}
			wrong = err
		}
		if wrong != nil {
			_, _ = fmt.Fprintf(stderr, "skipping line %d: %v\n", n, wrong)
		}
	}
	return lines.Err()
}

func measurement(market, line string) (outbox.Measurement, error) {
	fields := strings.Split(line, ",")
	if len(fields) != 3 {
		return outbox.Measurement{}, fmt.Errorf("%d fields instead of meter,register,time", len(fields))
	}
	register, err := strconv.ParseUint(strings.TrimSpace(fields[1]), 10, 64)
	if err != nil {
		return outbox.Measurement{}, fmt.Errorf("register %q is not a whole number", fields[1])
	}
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(fields[2]))
	if err != nil {
		return outbox.Measurement{}, fmt.Errorf("time %q is not RFC 3339, like 2026-01-31T12:30:00Z", fields[2])
	}
	return outbox.Measurement{Market: market, Meter: strings.TrimSpace(fields[0]), Register: register, MeasuredAt: at}, nil
}

// unfinished reports whether the status of a measurement can still change.
func unfinished(box *outbox.Outbox) (bool, error) {
	for status, err := range box.Statuses("", time.Time{}) {
		if err != nil {
			return false, err
		}
		if !status.Done() {
			return true, nil
		}
	}
	return false, nil
}
