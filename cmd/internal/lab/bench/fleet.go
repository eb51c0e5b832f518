package bench

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// window is the most readings that are signed in advance. Their requests take some 200
// MiB, and are sent before their signatures become too old for the market.
const window = 1 << 18

// history is the age of a meter's first reading. Markets usually accept a week.
const history = 6 * 24 * time.Hour

// maxPerMeter is the number of readings of one meter between then and now.
const maxPerMeter = int(history / interval)

// fleet is the meters of one phase, each with the number of its next reading.
type fleet struct {
	market string
	ids    []string
	next   []int // by meter, from 1; also its nonce
	since  time.Time
	// perSignature is the number of readings under one signature.
	perSignature int
}

func newFleet(market, mark string, p trial.Parties, n int) *fleet {
	f := &fleet{market: market, next: make([]int, n), since: time.Now().Add(-history), perSignature: 1}
	for i := range n {
		f.ids = append(f.ids, fmt.Sprintf("b%s-%s%05d", p.Suffix, mark, i))
		f.next[i] = 1
	}
	return f
}

// request is a ready body with the number of its readings. All of its commands but the last have
// the same number of them.
type request struct {
	body []byte
	n    int
	each int // readings of a command
}

// share returns the range of meters that belong to one of so many clients. Only this
// client sends their readings, which keeps them in order.
func (f *fleet) share(client, of int) (from, to int) {
	return client * len(f.ids) / of, (client + 1) * len(f.ids) / of
}

// sign signs about total readings on all cores and returns the requests of each client,
// in order. With total 0 it signs one reading of each meter.
func (f *fleet) sign(ctx context.Context, s command.Signer, clients, batch, total int) ([][]request, error) {
	each := max((total+clients*batch-1)/(clients*batch), 1) * batch
	out := make([][]request, clients)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for c := range clients {
		group.Go(func() error {
			from, to := f.share(c, clients)
			readings := each
			if total == 0 {
				readings = to - from
			}
			var err error
			out[c], err = f.signShare(ctx, s, from, to, readings, batch)
			return err
		})
	}
	return out, group.Wait()
}

// signShare signs readings of the meters in turn, beginning with the one that has the
// fewest.
func (f *fleet) signShare(ctx context.Context, s command.Signer, from, to, readings, batch int) ([]request, error) {
	at := from
	for i := from; i < to; i++ {
		if f.next[i] < f.next[at] {
			at = i
		}
	}
	var out []request
	for readings > 0 && f.next[at] <= maxPerMeter && ctx.Err() == nil {
		var body bytes.Buffer
		r := request{each: f.perSignature}
		for r.n < batch && readings > 0 && f.next[at] <= maxPerMeter {
			var together []command.Reading
			for len(together) < min(f.perSignature, batch-r.n, readings) && f.next[at] <= maxPerMeter {
				together = append(together, f.reading(at))
				if at++; at == to {
					at = from
				}
			}
			e, err := signTogether(s, together, time.Now())
			if err != nil {
				return nil, err
			}
			body.Write(e.JSON())
			body.WriteByte('\n')
			r.n += len(together)
			readings -= len(together)
		}
		r.body = bytes.Clone(body.Bytes())
		out = append(out, r)
	}
	return out, ctx.Err()
}

// reading returns a meter's next reading.
func (f *fleet) reading(i int) command.Reading {
	n := f.next[i]
	f.next[i]++
	return command.Reading{
		Market: f.market, Meter: f.ids[i], Register: uint64(n) * delta, MeasuredAt: f.since.Add(time.Duration(n) * interval),
		ClockSync: "ntp", MeterStatus: "ok",
	}
}

// signTogether signs readings as one command. Its nonce is the number of the first meter's reading,
// whose lane it uses.
func signTogether(s command.Signer, readings []command.Reading, now time.Time) (envelope.Envelope, error) {
	slices.SortFunc(readings, func(a, b command.Reading) int {
		return cmp.Or(strings.Compare(a.Meter, b.Meter), a.MeasuredAt.Compare(b.MeasuredAt))
	})
	first := readings[0]
	if len(readings) == 1 {
		return s.Reading(first, first.Register/delta, now, time.Hour)
	}
	return s.Readings(readings, command.MeterLane(first.Meter), first.Register/delta, now, time.Hour)
}

// rows returns the meters as the admins register them.
func (f *fleet) rows(p trial.Parties) (meters []fsm.MeterRow) {
	for _, id := range f.ids {
		meters = append(meters, fsm.MeterRow{
			Meter: id, Provider: p.Provider, Payer: p.Payer, Capacity: capacity,
			IntervalMs: interval.Milliseconds(), Decimals: decimals, CountsFrom: f.since.UnixMilli(),
		})
	}
	return meters
}

// room returns how many more readings the market can hold open if none is closed.
func (f *fleet) room(pendingPerMeter, live, sent int) int {
	return min(min(pendingPerMeter, maxPerMeter, oracle.MaxPendingPerMeter)*len(f.ids), live) - sent
}
