package cluster

import (
	"sync"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
)

// Readings of unknown meters count as those of one meter that only the signer has, also if
// the first one names no meter at all.
func TestReadingsOfUnknownMeters(t *testing.T) {
	machine, err := fsm.New(newCommittee(t).genesis)
	if err != nil {
		t.Fatal(err)
	}
	a := admission{view: machine.View()}
	meters := a.metersOf(&fsm.SubmitReadings{Market: "energy", Readings: []fsm.ReadingRow{{}, {Meter: "m-1"}}}, "sunny")
	if len(meters) != 1 || meters[0].Readings != 2 || meters[0].ID != "m/sunny" {
		t.Errorf("they draw on %+v", meters)
	}
}

// A client without an answer sends its batch to a second node, so the leader gets it twice at once. A command
// that overtook an earlier one of its lane would use up that one's nonce.
func TestCopiesOfOneBatchKeepItsOrder(t *testing.T) {
	c := newCommittee(t)
	machine, err := fsm.New(c.genesis)
	if err != nil {
		t.Fatal(err)
	}
	batch := make([]*fsm.Command, 500)
	for i := range batch {
		batch[i] = c.command(fsm.SubmitReading{Header: c.single("sunny", "0"), Market: "energy", Meter: "m-1", Register: 1, MeasuredAt: 1}, "submit_reading", "sunny")
	}
	view := machine.View()
	for range 200 {
		queue, pending, limiter := newQueue(), newPendingCommands(), ratelimit.New(ratelimit.Table{})
		var copies sync.WaitGroup
		for range 4 {
			copies.Go(func() {
				a := admission{limiter: limiter, queue: queue, view: view, deferred: map[string]error{}}
				for _, command := range batch {
					a.join(pending, command)
				}
			})
		}
		copies.Wait()
		queued := queue.backlogs["sunny"].items
		for i, command := range batch {
			if queued[i].command != command {
				t.Fatalf("nonce %d is at the place of nonce %d", queued[i].command.Header().Nonce, command.Header().Nonce)
			}
		}
	}
}
