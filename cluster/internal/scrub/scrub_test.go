package scrub

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func recordsOf(text string, from, to uint64) (records [][]byte) {
	for i := from; i < to; i++ {
		records = append(records, fmt.Append(nil, text, i))
	}
	return records
}

// scriptedPeers behave as their names say.
type scriptedPeers struct {
	names  []string
	faulty int
	calls  atomic.Int64
}

func (p *scriptedPeers) Names() []string { return p.names }
func (p *scriptedPeers) Faulty() int     { return p.faulty }

func (p *scriptedPeers) Records(ctx context.Context, peer string, _ journal.PartKind, from, to uint64) ([][]byte, error) {
	p.calls.Add(1)
	switch peer {
	case "mute":
		<-ctx.Done()
		return nil, ctx.Err()
	case "down":
		return nil, errors.New("no connection")
	case "liar":
		return recordsOf("false", from, to), nil
	case "slow":
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return recordsOf("true", from, to), nil
}

// startWithout scrubs a journal that has lost its first segment of one kind.
func startWithout(t *testing.T, kind journal.PartKind, peers Peers) *Scrubber {
	dir := testrun.FastDir(t)
	j, err := journal.OpenForNode(dir, journal.NodeOptions{ShortSegments: true})
	must(t, err)
	records := recordsOf("true", 0, 200)
	var hashes []tlog.Hash
	for _, record := range records {
		hashes = append(hashes, tlog.RecordHash(record))
	}
	must(t, errors.Join(j.Append(0, records, hashes), j.AppendOutcomes(0, records), j.Sync()))
	synctest.Wait() // until the segments are sealed
	must(t, os.Remove(filepath.Join(dir, string(kind), "0000000000.sealed")))
	j.Suspect(journal.Part{Kind: kind})
	log := slog.New(slog.DiscardHandler)
	s := New(Config{
		Journal: j, Path: filepath.Join(dir, "scrub.json"), Step: time.Second, Peers: peers, Busy: func() bool { return false },
		OnAltered: func() { t.Error("an alarm") }, Clock: time.Now, Faults: storagefault.New(log), Log: log,
	})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Run(t.Context())
	}()
	t.Cleanup(func() {
		<-ended
		must(t, j.Close())
	})
	return s
}

func TestPeersCanOnlyDelayARepair(t *testing.T) {
	for _, c := range []struct {
		kind     journal.PartKind
		peers    []string
		faulty   int
		repaired bool
		after    time.Duration
	}{
		{journal.PartLeaves, []string{"liar", "down", "honest"}, 1, true, time.Second},
		{journal.PartLeaves, []string{"mute", "honest"}, 1, true, time.Minute},
		{journal.PartLeaves, []string{"slow"}, 0, true, 10 * time.Minute}, // the limit grows
		{journal.PartLeaves, []string{"liar", "down"}, 1, false, time.Hour},
		{journal.PartOutcomes, []string{"honest"}, 0, true, time.Second},
		{journal.PartOutcomes, []string{"liar", "honest", "mute", "honest too"}, 1, true, time.Minute},
		{journal.PartOutcomes, []string{"liar", "honest", "down"}, 1, false, time.Hour},
	} {
		t.Run(fmt.Sprint(c.kind, c.peers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startWithout(t, c.kind, &scriptedPeers{names: c.peers, faulty: c.faulty})
				<-time.After(c.after)
				synctest.Wait()
				record, err := s.Journal.Leaf(5)
				if c.kind == journal.PartOutcomes {
					record, err = s.Journal.Outcome(5)
				}
				if status := s.Status(); (string(record) == "true5") != c.repaired || (status.Unrepaired == 0) != c.repaired {
					t.Errorf("%+v; the record is %q, %v", status, record, err)
				}
			})
		})
	}
}

func TestRepairBacksOffAndTheCircleGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := &scriptedPeers{names: []string{"down"}}
		s := startWithout(t, journal.PartLeaves, peers)
		<-time.After(time.Hour)
		if calls := peers.calls.Load(); calls < 100 || calls > 130 {
			t.Errorf("%d calls in an hour", calls)
		}
		if age := time.Since(s.Status().PassedAt); age > 2*time.Minute {
			t.Errorf("the last pass is %s old", age)
		}
		if saved := Saved(s.Path); len(saved) != 1 {
			t.Errorf("saved damage: %v", saved)
		}
	})
}

func TestFetchStopsAtItsBytes(t *testing.T) {
	f := newFetch(&scriptedPeers{}, []string{"honest"}, journal.PartLeaves, 1, fetchLimit{time: time.Hour, bytes: 8})
	_, err := f.records(t.Context(), 0, 2)
	must(t, err)
	if _, err := f.records(t.Context(), 2, 4); !errors.Is(err, errLimit) || !f.reachedLimit() {
		t.Errorf("beyond the limit: %v", err)
	}
	limit := firstFetchLimit(time.Second)
	for range 20 {
		limit = limit.grown()
	}
	if limit != (fetchLimit{longestFetch, largestFetch}) {
		t.Errorf("the limit grows to %+v", limit)
	}
}

func TestPaceFollowsTheLength(t *testing.T) {
	for parts, want := range map[uint64]time.Duration{0: time.Minute, 4: 15 * time.Second, 100: 3 * time.Second, 31_000: 2 * time.Second} {
		if got := pauseFor(parts, time.Second); got != want {
			t.Errorf("%d parts: %s, want %s", parts, got, want)
		}
	}
}
