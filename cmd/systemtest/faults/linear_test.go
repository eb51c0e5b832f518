//go:build system && linux

package faults

import (
	"context"
	"math/rand/v2"
	"net/url"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Clients read lanes from each node, linearizably. For the checker, a lane's last nonce
// is a register, and each reading of the meter writes it.
const (
	readersEach = 2
	readEvery   = 50 * time.Millisecond
	// readFor is longer than any pause of a node, so that the node can still answer an
	// earlier request.
	readFor     = 20 * time.Second
	checkWithin = 2 * time.Minute
)

// laneRead is a linearizable read and its answer.
type laneRead struct {
	meter        string
	last         uint64
	began, ended time.Time
}

type laneReads struct {
	mu  sync.Mutex
	all []laneRead
}

// readLanes reads until ctx ends. A read without an answer proves nothing and is left
// out.
func (l *load) readLanes(ctx context.Context, node *client.Client, random *rand.Rand) {
	key := l.gateways[0].signer.KeyID().String()
	tick := time.NewTicker(readEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		g := l.gateways[random.IntN(len(l.gateways))]
		m := g.meters[random.IntN(len(g.meters))].name
		asking, cancel := context.WithTimeout(ctx, readFor)
		var lanes api.Lanes
		began := time.Now()
		err := node.Get(asking, "/v1/lanes", url.Values{"key": {key}, "lane": {"m/" + m}, "consistency": {"linearizable"}}, &lanes)
		cancel()
		if err != nil {
			continue
		}
		seen := laneRead{meter: m, began: began, ended: time.Now()}
		for _, lane := range lanes.Lanes {
			if lane.Lane == "m/"+m {
				seen.last = uint64(lane.LastNonce)
			}
		}
		l.reads.mu.Lock()
		l.reads.all = append(l.reads.all, seen)
		l.reads.mu.Unlock()
	}
}

// laneOp writes a nonce, or reads the last one.
type laneOp struct {
	write bool
	nonce uint64
}

var laneModel = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, output any) (bool, any) {
		last, in := state.(uint64), input.(laneOp)
		if in.write {
			return in.nonce > last, in.nonce
		}
		return output.(uint64) == last, last
	},
}

// checkOrder checks, meter by meter, that reads and readings have a linear order.
func (l *load) checkOrder() {
	l.testbed.t.Helper()
	histories := map[string][]porcupine.Operation{}
	for _, a := range l.answers.submissions {
		if a.accepted {
			histories[a.meter] = append(histories[a.meter], porcupine.Operation{
				ClientId: 0, Input: laneOp{true, a.nonce}, Output: uint64(0), Call: a.began.UnixNano(), Return: a.ended.UnixNano(),
			})
		}
	}
	for _, s := range l.reads.all {
		histories[s.meter] = append(histories[s.meter], porcupine.Operation{
			ClientId: 1, Input: laneOp{}, Output: s.last, Call: s.began.UnixNano(), Return: s.ended.UnixNano(),
		})
	}
	for meter, history := range histories {
		if result := porcupine.CheckOperationsTimeout(laneModel, history, checkWithin); result != porcupine.Ok {
			l.testbed.t.Errorf("the %d reads and readings of meter %s have no linear order: %s", len(history), meter, result)
		}
	}
	l.testbed.t.Logf("%d readings and %d linearizable reads have a linear order", len(l.answers.submissions), len(l.reads.all))
}
