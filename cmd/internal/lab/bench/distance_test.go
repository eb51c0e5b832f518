package bench

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/wait"
)

type noProgress struct{}

func (noProgress) Printf(string, ...any) {}
func (noProgress) Show(string)           {}

// A cluster that needs two round trips for a write and three more for its receipt gets exactly these figures.
func TestFiguresOfAKnownCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip = 300 * time.Millisecond
		write := func(context.Context, int) (func() error, error) {
			<-time.After(2 * trip)
			return func() error { return wait.Sleep(t.Context(), 3*trip) }, nil
		}
		config := Config{Clients: 30, For: DefaultBlock, Link: slowlink.Shape{RoundTrip: trip}, Progress: noProgress{}}
		var got PlaceFigures
		if err := takeTurns(t.Context(), config, []*place{{write: write, figures: &got}}); err != nil {
			t.Fatal(err)
		}
		if got.WriteTrips != 2 || got.FinalTrips != 5 || math.Abs(got.WritesPerS-50) > 0.001 || len(got.Turns) != farTurns {
			t.Errorf("%+v; want 2 and 5 round trips, and 50 writes a second", got)
		}

		refuse := func(context.Context, int) (func() error, error) { return nil, errors.New("refused") }
		err := takeTurns(t.Context(), config, []*place{{name: "the leader", write: refuse, figures: &got}})
		if err == nil || !strings.Contains(err.Error(), "at the leader: refused") {
			t.Errorf("a refused write: %v", err)
		}
	})
}

func TestIdleTrafficOfAMonth(t *testing.T) {
	got := idleOf(slowlink.Counts{Up: 6000, Down: 4000, Packets: 100}, 10*time.Second)
	if got.GBPerMonth != 2.59 || got.GBPerMonthWithHeaders != 3.94 {
		t.Errorf("1,000 bytes and 10 packets a second: %+v", got)
	}
}
