//go:build system && linux

package faults

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

var journalLeaves = flag.Uint64("leaves", 400_000, "give the journal of TestLongJournal so many leaves")

// longWork bounds a step that reads or fetches the whole journal.
const longWork = time.Hour

// Every node has damage, each in other files, and repairs it under load. Then a dead node is replaced. The log has the
// times, which docs/performance.md states.
func TestLongJournal(t *testing.T) {
	if !*full {
		t.Skip("only with -full")
	}
	r := newTestbedOn(t, nil, nil, func(g *genesis.Genesis) {
		g.EpochBlocks, g.Markets[0].DisputeWindowBlocks = 10, 5 // the state stays small
	})
	desk := r.desk(0)
	load := newLoad(r, 100)
	desk.growJournal(*journalLeaves)
	for _, n := range r.nodes {
		rig.AwaitWithin(t, longWork, "a snapshot has sealed the first segments", func() error {
			_, err := os.Stat(filepath.Join(n.Dir, "journal", "leaves", "0000000008.sealed"))
			return err
		})
	}

	began := time.Now()
	originals := map[string][]byte{}
	for i, n := range r.nodes {
		spoilJournal(t, filepath.Join(n.Dir, "journal"), i, originals)
	}
	rig.AwaitWithin(t, longWork, "all files are repaired", func() error { return differing(originals) })
	t.Logf("segments and hashes are found and repaired after %s", time.Since(began).Round(time.Second))
	for i := range r.nodes {
		rig.AwaitWithin(t, longWork, "the index is rebuilt", func() error { return r.isReady(i) })
	}
	t.Logf("all nodes are ready after %s", time.Since(began).Round(time.Second))

	r.nodes[2].Kill()
	desk.measureReplacement(2)
	load.mustEnd(t)
	r.checkDigests()
	r.checkReceipts()
}

var fewOpenReadings = regexp.MustCompile(`(?m)^receipt_pending_depth\{market="energy"\} \d{1,3}$`)

// growJournal settles readings that share their signatures, until the journal has so many leaves.
func (l *lookout) growJournal(leaves uint64) {
	for {
		status, err := l.status(l.node)
		if err == nil && uint64(status.TreeSize) >= leaves {
			l.t.Logf("the journal has %d leaves", status.TreeSize)
			return
		}
		l.must(fmt.Sprintf("tallyvault bench --target %s --genesis genesis.json --market %s --key ann.key --key ben.key "+
			"--meters 1000 --batch 1024 --per-signature 512 --for 1s", l.committee.URLs[l.node], market))
		rig.AwaitWithin(l.t, longWork, "the oracles have decided those readings", func() error {
			metrics, err := readOps(l.nodes[l.node].Ops, "/metrics")
			if err == nil && !fewOpenReadings.MatchString(string(metrics)) {
				err = errors.New("thousands are open")
			}
			return err
		})
	}
}

// spoilJournal flips a bit of one segment, removes another and zeroes some of its hashes, and removes a run of the index,
// whose rebuild meets the flipped bit. It adds the content that each file must begin with afterwards.
func spoilJournal(t *testing.T, dir string, node int, originals map[string][]byte) {
	t.Helper()
	segment := func(number int) string { return filepath.Join(dir, "leaves", fmt.Sprintf("%010d.sealed", number)) }
	runs, _ := filepath.Glob(filepath.Join(dir, "index", "*.run"))
	for path, harm := range map[string]damage{segment(node): flipped(1, 2, 0x04), segment(3 + node): missing} {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		originals[path] = data
		if spoiled := harm(nil, slices.Clone(data)); spoiled == nil {
			err = os.Remove(path)
		} else {
			err = os.WriteFile(path, spoiled, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	hashes, err := os.OpenFile(filepath.Join(dir, "hashes"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	head := make([]byte, 8<<20) // the hashes of eight segments
	_, err = hashes.ReadAt(head, 0)
	if err == nil {
		_, err = hashes.WriteAt(make([]byte, 8<<10), int64(3+node)<<20+1<<19)
	}
	if err := errors.Join(err, hashes.Close(), os.Remove(runs[0])); err != nil {
		t.Fatal(err)
	}
	originals[hashes.Name()] = head
}

// differing returns an error for a file that does not begin with its original content.
func differing(originals map[string][]byte) error {
	for path, want := range originals {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		got := make([]byte, len(want))
		_, err = f.ReadAt(got, 0)
		if err := errors.Join(err, f.Close()); err != nil || !slices.Equal(got, want) {
			<-time.After(time.Second) // the comparison reads megabytes
			return fmt.Errorf("%s differs: %w", path, err)
		}
	}
	return nil
}

func (r *testbed) isReady(i int) error {
	status, err := r.status(i)
	if err == nil && !status.Ready {
		err = fmt.Errorf("%s is not ready: %v", r.nodes[i].Name, status.Reasons)
	}
	return err
}

// measureReplacement replaces a dead node, and logs the times from the start of the new one.
func (l *lookout) measureReplacement(i int) {
	var first api.Status
	signs := make(chan time.Time, 1)
	go func() { // the runbook's last command waits until the node is ready
		for l.t.Context().Err() == nil && !slices.Contains(first.Cosigners, "node-d") {
			<-time.After(50 * time.Millisecond)
			first, _ = l.status(l.node)
		}
		signs <- time.Now()
	}()
	l.startReplacement(i, "node-d")
	rig.AwaitWithin(l.t, longWork, "the new node has the journal", func() error { return l.isReady(i) })
	cosigned := <-signs
	own, err := l.status(i)
	if err != nil {
		l.t.Fatal(err)
	}
	started := time.UnixMilli(own.StartedAt)
	l.t.Logf("with %d leaves, the new node cosigns after %s, and is ready after %s",
		first.TreeSize, cosigned.Sub(started).Round(100*time.Millisecond), time.Since(started).Round(time.Second))
	if cosigned.Sub(started) > time.Minute {
		l.t.Error("that is more than a minute")
	}
}
