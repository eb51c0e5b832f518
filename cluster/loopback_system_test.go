//go:build system

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// The committees of these tests use real sockets and clocks.

func TestSystemAuditClean(t *testing.T) {
	a := newAudited(t)
	before := treeOf(t, a.dir)
	var told uint64
	report, err := audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Dir: a.dir, Progress: func(done, total uint64) {
		if done > total || done < told {
			t.Errorf("progress %d of %d after %d", done, total, told)
		}
		told = done
	}})
	if err != nil {
		t.Fatal(err)
	}
	if !report.Clean() {
		t.Fatalf("%s, conserved %v", report.FirstMismatch, report.Conserved)
	}
	if report.Leaves < uint64(len(a.leaves)) || report.Commands != 33 || report.Cuts == 0 || told != report.Leaves {
		t.Errorf("report: %+v, progress %d", report, told)
	}
	if report.Checkpoint.Size == 0 || len(report.Cosigners) < 2 {
		t.Errorf("checkpoint of %d leaves, cosigned by %v", report.Checkpoint.Size, report.Cosigners)
	}
	for _, b := range report.Balances {
		if b.Account == "payer/city" && (b.Amount.Lo != 33_000 || b.Negative) {
			t.Errorf("balance of %s: %s", b.Account, b.Amount)
		}
	}
	if after := treeOf(t, a.dir); after != before {
		t.Errorf("the audit changed the journal:\n%s\nwas\n%s", after, before)
	}
	// The leaves alone produce the state of the nodes.
	report, err = audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Source: a.leaves, Checkpoint: a.note, Workers: 1})
	if err != nil || !report.Clean() || report.Digest != a.digest {
		t.Errorf("from leaves alone: %v, %v, digest %x, want %x", err, report.FirstMismatch, report.Digest, a.digest)
	}
}

// The audit detects one flipped byte in the file of the leaves and names the leaf, even
// if its checksum was adjusted.
func TestSystemAuditFindsFlippedByte(t *testing.T) {
	a := newAudited(t)
	threshold := a.findLeaf("threshold receipt", isReceipt("threshold"))
	files, err := filepath.Glob(filepath.Join(a.dir, "leaves", "*.plain"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%v, %v", files, err)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(data, a.leaves[threshold])
	data[at+30] ^= 1
	if err := os.WriteFile(files[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	report, err := audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Dir: a.dir})
	if err != nil {
		t.Fatal(err)
	}
	if m := report.FirstMismatch; m == nil || m.Leaf != threshold {
		t.Errorf("found %v, want leaf %d", m, threshold)
	}
}

func TestSystemAuditCancelled(t *testing.T) {
	a := newAudited(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if report, err := audit.Run(ctx, audit.Config{Genesis: a.genesis, Source: a.leaves}); err == nil {
		t.Errorf("a cancelled audit reports %+v", report)
	}
	if _, err := audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Dir: t.TempDir()}); err == nil {
		t.Error("an empty directory is audited")
	}
}

// A leader that stops in good order transfers its leadership.
func TestSystemStopLeader(t *testing.T) {
	c := startOnLoopback(t)
	leader := c.leader()
	c.must(leader, c.deposits("before", 5)...)
	c.stop(leader)
	other := c.leader()
	c.must(other, c.deposits("after", 5)...)
	c.start(leader)
	c.awaitReady(leader)
	c.awaitAgreement()
	if got := c.balance(leader); got != 10_000 {
		t.Errorf("balance %d, want 10000", got)
	}
}

// A node whose newest snapshot is damaged does not start from an older one. The error
// names the file and the next step.
func TestSystemDamagedSnapshotRefused(t *testing.T) {
	c := startOnLoopback(t, smallSnapshots)
	c.awaitSnapshot(1, "first")
	c.awaitSnapshot(1, "second")
	c.stop(1)
	if n := len(c.snapshots(1)); n != keptSnapshots {
		t.Fatalf("%d snapshots", n)
	}
	newest := c.snapshots(1)[keptSnapshots-1]
	state := filepath.Join(filepath.Dir(newest), "state.bin")
	for _, tc := range []struct {
		name, path string
		damage     func(data []byte) []byte
	}{
		{"a flipped byte in the state", state, func(b []byte) []byte { b[len(b)/2] ^= 1; return b }},
		{"a state cut short", state, func(b []byte) []byte { return b[:len(b)/2] }},
		{"an empty state", state, func([]byte) []byte { return nil }},
		{"an unreadable description", newest, func(b []byte) []byte { return b[:len(b)/2] }},
		{"another description", newest, func(b []byte) []byte { return bytes.Replace(b, []byte(`"ID":"`), []byte(`"ID":"9`), 1) }},
		{"a description that sums up another state", newest, func(b []byte) []byte {
			return bytes.Replace(b, []byte(`"CRC":"`), []byte(`"CRC":"AAAA`), 1)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			whole, err := os.ReadFile(tc.path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(tc.path, tc.damage(bytes.Clone(whole)), 0o600); err != nil {
				t.Fatal(err)
			}
			node, err := New(c.config(1))
			if err == nil {
				ctx, cancel := context.WithTimeout(t.Context(), testrun.Deadline(patience))
				defer cancel()
				err = node.Run(ctx)
			}
			damaged, ok := errors.AsType[*DamagedSnapshotError](err)
			if !ok || damaged.Path != filepath.Dir(newest) || !strings.Contains(err.Error(), "replace-node.md") {
				t.Errorf("the node ends with: %v", err)
			}
			if err := os.WriteFile(tc.path, whole, 0o600); err != nil {
				t.Fatal(err)
			}
		})
	}
	c.start(1)
	c.awaitReady(1)
	c.awaitAgreement()
}

// A reading is accepted, attested, settled, and released after its window by ticks alone.
// All its receipts can be found and verified, and each step is counted once.
func TestSystemReadingToReceipt(t *testing.T) {
	var registry *prometheus.Registry // of the first node since its last start
	c := startOnLoopback(t, func(config *Config) {
		if strings.HasSuffix(config.Dir, "n0") {
			registry = prometheus.NewRegistry()
			config.Registry = registry
		}
	})
	c.must(0, c.deposit("credit"), c.command(fsm.RegisterMeters{
		ThresholdHeader: c.threshold(), Market: "energy",
		Meters: []fsm.MeterRow{{Meter: "m-1", Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1}},
	}, "register_meters", "alice", "bob"))
	hour := time.Now().Add(-2 * time.Hour)
	c.attestedReading(0, 10_000, hour.UnixMilli())
	second := c.attestedReading(1, 14_000, hour.Add(time.Hour).UnixMilli())

	number := fsm.NumberKey("energy", 1)
	m := c.members[2]
	var leaves []uint64
	c.eventually("the settlement is released", func() error {
		var err error
		if leaves, err = m.Refs(fsm.RefSettlement, number); err == nil && len(leaves) < 2 {
			err = fmt.Errorf("%d receipts", len(leaves))
		}
		return err
	})
	for i, kind := range []string{"settlement", "release"} {
		c.awaitFinal(2, leaves[i]+1)
		r, err := m.Receipt(leaves[i])
		if err != nil {
			t.Fatal(err)
		}
		verified, err := proof.VerifyProof(c.genesis.Policy(), r.File)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := fsm.ParseReceipt(verified.Leaf); err != nil || got != kind {
			t.Errorf("receipt %d is a %s, want a %s: %v", leaves[i], got, kind, err)
		}
	}
	if byReading, err := m.Refs(fsm.RefReading, fsm.NumberKey("energy", 2)); err != nil || len(byReading) != 1 || byReading[0] != leaves[0] {
		t.Errorf("the reading leads to %v, %v", byReading, err)
	}
	if second.Type != fsm.TypeSubmitReading || second.Entry == 0 {
		t.Errorf("outcome %+v", second)
	}
	c.awaitAgreement()
	c.eventually("all of it is counted", func() error { return counted(registry, events) })
	c.kill(0)
	c.start(0)
	c.awaitReady(0)
	c.eventually("no figure has changed by the restart", func() error { return counted(registry, figures) })
	checkEpochTotals(t, m.replica, leaves[0], leaves[1])
}

// If a peer sends leaves or outcomes that do not match the restored state, the journal
// does not get them.
func TestSystemBackfillChecks(t *testing.T) {
	c := startOnLoopback(t)
	c.must(0, c.deposits("some", 10)...)
	c.awaitAgreement()
	good := c.members[0]
	target := good.View()
	var leaves, outcomes [][]byte
	err := good.journal.Leaves(0, target.TreeSize(), func(_ uint64, leaf []byte) error {
		leaves = append(leaves, append([]byte(nil), leaf...))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	err = good.journal.Outcomes(0, target.Commands(), func(_ uint64, record []byte) error {
		outcomes = append(outcomes, append([]byte(nil), record...))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	moved, err := fsm.ParseOutcome(outcomes[3])
	if err != nil {
		t.Fatal(err)
	}
	moved.Leaf++
	cases := []struct {
		name string
		spot func(leaves, outcomes [][]byte)
		good bool
	}{
		{"all good", func(_, _ [][]byte) {}, true},
		{"a leaf differs", func(l, _ [][]byte) { l[5] = append(append([]byte(nil), l[5]...), 'x') }, false},
		{"two leaves are swapped", func(l, _ [][]byte) { l[4], l[5] = l[5], l[4] }, false},
		{"an outcome points elsewhere", func(_, o [][]byte) { o[3] = moved.Record() }, false},
		{"an outcome is another's", func(_, o [][]byte) { o[3] = o[4] }, false},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			j := openJournal(t)
			spotted := map[string][][]byte{pathLeaves: slices.Clone(leaves), pathOutcomes: slices.Clone(outcomes)}
			tc.spot(spotted[pathLeaves], spotted[pathOutcomes])
			peer := &piecewise{whole: good.journal, calls: 1000, change: func(path string, i uint64, _ []byte) []byte { return spotted[path][i] }}
			err := (&missingRecords{journal: j}).fetch(peer, target)
			if (err == nil) != tc.good || err != nil && j.OutcomeCount() > 3 {
				t.Fatalf("%d outcomes are written: %v", j.OutcomeCount(), err)
			}
			if err != nil {
				return
			}
			if root, err := j.Root(target.TreeSize()); err != nil || root != target.Root() {
				t.Errorf("root %v, %v", root, err)
			}
		})
	}
}

// Commands can be submitted on any node, and become final and provable on all nodes.
func TestSystemSubmitAnywhere(t *testing.T) {
	c := startOnLoopback(t)
	for i := range c.members {
		answers := c.must(i, c.deposits(string(rune('x'+i)), 20)...)
		for _, a := range answers {
			receipt := a.Outcome.Receipts[0]
			for j, m := range c.members {
				c.awaitFinal(j, receipt+1)
				r, err := m.Receipt(receipt)
				if err != nil {
					t.Fatalf("node %d: %v", j, err)
				}
				if _, err := proof.VerifyProof(c.genesis.Policy(), r.File); err != nil {
					t.Fatalf("node %d: receipt %d: %v", j, receipt, err)
				}
			}
		}
	}
	for i := range c.members {
		if got := c.balance(i); got != 60_000 {
			t.Errorf("node %d: balance %d, want 60000", i, got)
		}
	}
	c.awaitAgreement()
}

// Commands that were forwarded to a leader that no longer answers, like a paused one, go
// to the next leader as soon as there is one.
func TestSystemForwardOutlivesLeader(t *testing.T) {
	c := startOnLoopback(t)
	leader := c.leader()
	old, follower := c.members[leader], c.other(leader)
	old.pending.mu.Lock()
	wake := sync.OnceFunc(old.pending.mu.Unlock)
	defer wake()
	sent := make(chan []Answer, 1)
	go func() {
		answers, err := c.members[follower].Submit(t.Context(), []*fsm.Command{c.deposit("held up")})
		if err != nil {
			t.Error(err)
		}
		sent <- answers
	}()
	c.eventually("it is forwarded", func() error {
		f := &c.members[follower].forwards
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.sent) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	if err := old.raft.Load().LeadershipTransfer().Error(); err != nil {
		t.Fatal(err)
	}
	if answers := <-sent; answers[0].Outcome == nil || answers[0].Outcome.Refusal != nil {
		t.Errorf("the answer is %+v", answers[0])
	}
	wake()
	c.awaitAgreement()
}
