package cluster

import (
	"context"
	"reflect"
	"sync"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/statements"
)

// Nodes that compute the figures at the beginning of an epoch and at its end get the same ones.
func TestEconomyIsTheSameInAWholeEpoch(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	k := newStatementKeeper(t, h.r)
	figures := func() *Economy {
		if err := k.follow(t.Context(), indexGoalOf(h.view())); err != nil {
			t.Fatal(err)
		}
		var e *Economy
		if err := k.index.Read(func(r *statements.Reader) (err error) {
			e, err = readEconomy(r, h.view())
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return e
	}
	for range 5 {
		h.cut()
	}
	early, first := figures(), h.view()
	h.at += int64(h.c.genesis.BlockMs) / 2
	h.commands(h.c.deposits("bank", 1)...)
	if late := figures(); h.view().Epoch() != first.Epoch() || h.view().Now() == first.Now() || !reflect.DeepEqual(early, late) {
		t.Errorf("epoch %d: %+v\nepoch %d: %+v", first.Epoch(), early, h.view().Epoch(), late)
	}
}

// Callers at the same time wait for one computation, also if the first of them gives up.
func TestOneEconomyAtATime(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.cut()
	n := &Node{replica: h.r, statements: newStatementKeeper(t, h.r)}
	n.economy = &economy{node: n}
	hasty, cancel := context.WithCancel(t.Context())
	go func() { _, _ = n.Economy(hasty, h.view()) }()
	var all sync.WaitGroup
	found := make([]*Economy, 8)
	for i := range found {
		all.Go(func() { found[i], _ = n.Economy(t.Context(), h.view()) })
	}
	cancel()
	go n.statements.run(t.Context())
	all.Wait()
	for _, e := range found {
		if e == nil || e != found[0] {
			t.Fatalf("%p, not %p", e, found[0])
		}
	}
}

// An epoch with an outage of weeks is the last one, and still has figures.
func TestEpochAt(t *testing.T) {
	for _, c := range []struct{ at, want int64 }{{5, 0}, {10, 0}, {11, 0}, {20, 1}, {899, 1}, {900, 2}, {999, 2}} {
		if got := epochAt([]int64{10, 20, 900}, c.at); int64(got) != c.want {
			t.Errorf("at %d: %d, want %d", c.at, got, c.want)
		}
	}
}
