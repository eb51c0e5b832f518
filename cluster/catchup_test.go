package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// thinLine needs several seconds for the entries that a farFollower has missed.
var thinLine = slowlink.Shape{RoundTrip: 300 * time.Millisecond, BitsPerSecond: testrun.Size[int64](160_000, 1_000_000)}

// A farFollower is a node with a line of its own, which is stopped while the others work.
type farFollower struct {
	*committee
	node, leads int
	line        *slowlink.Link
	installed   atomic.Int64 // snapshots since its return
	backfilled  atomic.Bool  // it has fetched leaves that its snapshot lacked
}

func newFarFollower(t *testing.T, nodes int, change func(*Config)) *farFollower {
	f := &farFollower{node: nodes - 1}
	f.committee = newCommitteeOfSlowBlocks(t, nodes, func(c *Config) {
		defaultRaft(c)
		change(c)
	})
	f.line = f.net.line(f.node, slowlink.Shape{})
	f.startAll().stop(f.node)
	f.leads = f.leader()
	for i := range testrun.Size(10, 160) {
		f.must(f.leads, f.deposits(fmt.Sprint("missed ", i), 50)...)
	}
	sleepInBubble(5 * time.Second)
	f.line.Set(thinLine)
	f.line.TakeCounts()
	return f
}

// Write receives the node's log after its return.
func (f *farFollower) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "Installed remote snapshot") {
		f.installed.Add(1)
	}
	if strings.Contains(string(line), "fetched missing leaves") {
		f.backfilled.Store(true)
	}
	return len(line), nil
}

// catchUp starts the node, and calls fault each time its line has carried some more bytes. The others go on writing.
// It returns the bytes that the node has received until it has all that it has missed.
func (f *farFollower) catchUp(every int64, fault func(*slowlink.Link)) (received int64) {
	f.t.Helper()
	leader := f.members[f.leads]
	term, began := leader.raftTerm(), time.Now()
	change := f.change
	f.change = func(c *Config) {
		change(c)
		c.Logger = slog.New(slog.NewMultiHandler(c.Logger.Handler(), slog.NewTextHandler(f, nil)))
	}
	m := f.start(f.node)
	forwarded := spawn(func() error {
		sleepInBubble(time.Second)
		m.consensus.leaderChanged.until(f.t.Context(), func() bool { return m.leader() != "" })
		_, err := m.Submit(f.t.Context(), f.deposits("from afar", 1))
		return err
	})
	for next := every; m.Ready() != nil || m.View().Number()+5 < leader.View().Number(); {
		if time.Since(began) > 5*time.Minute {
			f.t.Fatalf("at entry %d of %d after %d bytes: %v", m.View().Number(), leader.View().Number(), received, m.Ready())
		}
		before := time.Now()
		if f.must(f.leads, f.deposit(before.String())); time.Since(before) > 100*time.Millisecond {
			f.t.Errorf("a write of the others took %v", time.Since(before))
		}
		sleepInBubble(time.Second)
		if received += f.line.TakeCounts().Down; received > next {
			next += every
			fault(f.line)
		}
	}
	if err := <-forwarded; err != nil || len(m.alarms.list()) > 0 {
		f.t.Errorf("after a write at the far node: %v, alarms %v", err, m.alarms.list())
	}
	if received < every {
		f.t.Errorf("%d bytes are too few for a fault", received)
	}
	if now := m.raftTerm(); now != term || leader.raftTerm() != term {
		f.t.Errorf("the term went from %d to %d", term, now)
	}
	f.t.Logf("%d bytes in %v, %d snapshots", received, time.Since(began), f.installed.Load())
	return received
}

// awaitCurrent waits until the leader knows that the node has all entries. catchUp can end a few entries
// earlier, or just after a fault, and the leader keeps its log for a minute for such a node.
func (f *farFollower) awaitCurrent() {
	f.t.Helper()
	f.must(f.leads, f.deposit("after the last fault"))
	f.eventuallyIn(time.Minute, "the far node has all entries", func() error {
		want := f.members[f.leads].lastApplied()
		sleepInBubble(time.Second)
		if has := f.members[f.node].lastApplied(); has < want {
			return fmt.Errorf("it has entry %d of %d", has, want)
		}
		return nil
	})
	sleepInBubble(time.Second) // for its response
}

var lineFaults = map[string]func(*slowlink.Link){"cut": (*slowlink.Link).Cut, "frozen": (*slowlink.Link).Freeze}

// The line breaks again and again before it could carry all entries.
func TestAFollowerCatchesUpWithEntriesOverABreakingLine(t *testing.T) {
	for name, fault := range lineFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFarFollower(t, 3, func(*Config) {})
				if f.catchUp(thinLine.BitsPerSecond/2, fault); f.installed.Load() > 0 {
					t.Error("it has received a snapshot")
				}
			})
		})
	}
}

func snapshotEverySecond(c *Config) {
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 4, 2, time.Second
}

// The leader takes many snapshots while one is under way, and the line breaks before it could carry that one.
func TestOneSnapshotIsEnoughOverABreakingLine(t *testing.T) {
	for nodes, fault := range map[int]string{3: "frozen", 5: "cut"} {
		t.Run(fault, func(t *testing.T) {
			if nodes > 3 {
				testrun.FullOnly(t)
			}
			synctest.Test(t, func(t *testing.T) {
				f := newFarFollower(t, nodes, snapshotEverySecond)
				if f.catchUp(thinLine.BitsPerSecond/2, lineFaults[fault]); f.installed.Load() != 1 {
					t.Errorf("%d snapshots were installed", f.installed.Load())
				}
				f.awaitCurrent()
				f.stop(f.node)
				missed := f.members[f.leads].lastApplied()
				f.eventuallyIn(30*time.Second, "the leader trims its log again", func() error {
					f.must(f.leads, f.deposit(time.Now().String()))
					sleepInBubble(time.Second)
					if first, _ := f.members[f.leads].raftStore.FirstIndex(); first <= missed {
						return fmt.Errorf("it begins with entry %d", first)
					}
					return nil
				})
			})
		})
	}
}

// The snapshot begins after the missed entries, so it is short. The node soon has all entries, and its line goes on
// breaking while it fetches the journal.
func TestOneSnapshotIsEnoughWhileTheJournalArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarFollower(t, 3, snapshotEverySecond)
		for i := range 20 {
			f.must(f.leads, f.deposit(fmt.Sprint("later ", i)))
			sleepInBubble(time.Second)
		}
		f.catchUp(thinLine.BitsPerSecond/2, lineFaults["frozen"])
		if f.installed.Load() != 1 || !f.backfilled.Load() {
			t.Errorf("%d snapshots were installed; the journal followed: %t", f.installed.Load(), f.backfilled.Load())
		}
	})
}

// All trailing entries are newer than the snapshot, so Raft would delete the snapshot's last entry. The leader takes
// further snapshots while that one is under way.
func TestOneSnapshotIsEnoughIfTheLogWasAheadOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trailing = 2
		f := newFarFollower(t, 3, func(c *Config) { c.TrailingLogs = trailing })
		leader := f.members[f.leads]
		library := leader.raft.Load()
		f.net.cut(1-f.leads, f.leads) // the next entries stay uncommitted
		for range trailing {
			library.Barrier(0)
		}
		synctest.Wait()
		mustSucceed(t, library.Snapshot().Error())
		f.net.heal()
		f.catchUp(1, func(*slowlink.Link) {
			if _, sending := leader.guard.FirstNeeded(); sending && f.installed.Load() == 0 {
				mustSucceed(t, library.Snapshot().Error())
			}
		})
		if f.installed.Load() != 1 {
			t.Errorf("%d snapshots were installed", f.installed.Load())
		}
	})
}

// All connections freeze, also the idle ones that an election needs.
func TestACommitteeRecoversFromFrozenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, defaultRaft)
		links := c.net.spread(3, slowlink.Shape{RoundTrip: 300 * time.Millisecond})
		c.startAll()
		for round := range 3 {
			sleepInBubble(10 * time.Second) // a handshake that froze has ended
			c.must(c.other(c.leader()), c.deposit(fmt.Sprint("before ", round)))
			for _, link := range links {
				link.Freeze()
			}
			began, cmd := time.Now(), c.deposit(fmt.Sprint("after ", round))
			c.eventuallyIn(time.Minute, "a write", func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				answers, err := c.members[c.leader()].Submit(ctx, []*fsm.Command{reparse(t, cmd)})
				if err != nil {
					return err
				}
				return answers[0].Err
			})
			if took := time.Since(began); took > transportTimeout+5*time.Second {
				t.Errorf("no write for %v", took)
			}
		}
	})
}

// A first call takes three round trips, and so does each step of a first start.
func TestACommitteeStartsOverSatelliteLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, func(c *Config) { c.RaftTimeout = 3 * time.Second })
		c.net.spread(3, slowlink.Shape{RoundTrip: 900 * time.Millisecond, BitsPerSecond: 1_000_000})
		for i := range c.members {
			c.start(i)
		}
		c.eventuallyIn(time.Minute, "all are ready", func() error {
			return errors.Join(c.members[0].Ready(), c.members[1].Ready(), c.members[2].Ready())
		})
	})
}

// The snapshot is noise, so the follower refuses it in the end, and keeps the file as it has arrived.
func TestALongSnapshotContinuesAfterEachCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5)
		link := c.net.between(4, 0, new(slowlink.Link))
		c.startAll().must(0, c.deposit("before"))
		c.awaitAgreement()
		u, stop := c.hostileLeader(), make(chan struct{})
		defer close(stop)
		go u.beat(stop)
		end, err := u.extend()
		mustSucceed(t, err)
		noise := make([]byte, 20<<20)
		_, _ = rand.Read(noise)
		link.Set(slowlink.Shape{BitsPerSecond: 80_000_000})
		link.TakeCounts()
		sent := spawn(func() error {
			return u.sendSnapshot(c.members[0], end, u.elected, int64(len(noise)), bytes.NewReader(noise), nil)
		})
		for _, more := range []int64{5 << 20, 13 << 20} {
			link.CutAfter(more)
			sleepInBubble(800 * time.Millisecond)
		}
		if err := <-sent; err == nil || !strings.Contains(err.Error(), "does not begin with") {
			t.Fatal(err)
		}
		kept, _ := filepath.Glob(filepath.Join(c.members[0].dir.refused(), "*.snapshot"))
		if len(kept) != 1 {
			t.Fatalf("refused snapshots: %v", kept)
		}
		if arrived, err := os.ReadFile(kept[0]); err != nil || !bytes.Equal(arrived, noise) {
			t.Errorf("%d other bytes have arrived: %v", len(arrived), err)
		}
		if counts := link.TakeCounts(); counts.Up > int64(len(noise))+4<<20 || counts.Connections < 8 {
			t.Errorf("%+v for %d bytes and two cuts", counts, len(noise))
		}
	})
}
