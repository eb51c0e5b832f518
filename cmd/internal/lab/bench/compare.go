package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// minTurns is the least number of blocks in a run beside etcd, so that other work of the
// machine slows both clusters.
const minTurns = 5

// Putter stores values in an etcd cluster. Its only implementation outside of tests
// is in the module cmd/internal/lab/bench/etcd, which keeps etcd's client and gRPC out of
// the tallyvault binary.
type Putter interface {
	// Put stores all values of one request under new keys, or none of them. Clients
	// are numbered from 0; each of them sends one request at a time.
	Put(ctx context.Context, client int, values [][]byte) error
}

// Etcd is the result of an etcd cluster that stored the same bytes, in turns with the
// readings. A put counts when it is answered; etcd's followers are not waited for.
type Etcd struct {
	Version  string  `json:"version"` // as is the next, set by the owner of the Putter
	Members  int     `json:"members"`
	Seconds  float64 `json:"seconds"`
	Puts     int     `json:"puts"`
	PutsPerS float64 `json:"puts_per_s"`
	P50Ms    float64 `json:"p50_ms"`
	P99Ms    float64 `json:"p99_ms"`
	PutBytes float64 `json:"bytes_per_put"` // of the value
	Ratio    float64 `json:"ratio"`         // of readings_per_s to puts_per_s
	Turns    []Turn  `json:"turns"`
}

// Turn is one block of readings and the block of puts after it.
type Turn struct {
	Readings     int     `json:"readings"`
	ReadingsPerS float64 `json:"readings_per_s"`
	PutsPerS     float64 `json:"puts_per_s"`
}

// comparison repeats each block of readings as puts, and measures them.
type comparison struct {
	to      Putter
	elapsed time.Duration
	latency histogram
	puts    int
	bytes   int
	turns   []Turn
}

// turn puts the bytes of the requests that the readings' clients have just sent, each
// client its own.
func (c *comparison) turn(ctx context.Context, sent [][]request) error {
	began := time.Now()
	parts, errs := make([]histogram, len(sent)), make([]error, len(sent))
	var clients sync.WaitGroup
	for i, requests := range sent {
		clients.Go(func() { errs[i] = c.client(ctx, i, requests, &parts[i]) })
	}
	clients.Wait()
	took := time.Since(began)
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("putting to etcd: %w", err)
	}
	puts := 0
	for i, requests := range sent {
		c.latency.add(&parts[i])
		for _, r := range requests {
			puts += r.n
			c.bytes += len(r.body) - bytes.Count(r.body, newline)
		}
	}
	c.elapsed += took
	c.puts += puts
	c.turns = append(c.turns, Turn{PutsPerS: float64(puts) / took.Seconds()})
	return nil
}

func (c *comparison) client(ctx context.Context, number int, requests []request, latency *histogram) error {
	for _, r := range requests {
		values := valuesOf(r)
		limited, cancel := context.WithTimeout(ctx, answerWithin)
		began := time.Now()
		err := c.to.Put(limited, number, values)
		cancel()
		if err != nil {
			return err
		}
		latency.record(time.Since(began))
	}
	return nil
}

var newline = []byte("\n")

// valuesOf returns a value for each reading of a request. Readings under one signature get equal parts of their command.
func valuesOf(r request) [][]byte {
	values := make([][]byte, 0, r.n)
	for command := range bytes.SplitSeq(bytes.TrimSuffix(r.body, newline), newline) {
		readings := min(r.each, r.n-len(values))
		for i := range readings {
			values = append(values, command[i*len(command)/readings:(i+1)*len(command)/readings])
		}
	}
	return values
}

func (c *comparison) summary() *Etcd {
	return &Etcd{
		Seconds: c.elapsed.Round(time.Millisecond).Seconds(), Puts: c.puts,
		PutsPerS: float64(c.puts) / c.elapsed.Seconds(), PutBytes: float64(c.bytes) / float64(max(c.puts, 1)),
		P50Ms: milliseconds(c.latency.quantile(50)), P99Ms: milliseconds(c.latency.quantile(99)),
		Turns: slices.Clone(c.turns),
	}
}
