package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

func (a *agedCommittee) awaitStatus(i int, what string, holds func(Status) bool) {
	a.t.Helper()
	a.eventuallyIn(5*time.Minute, what, func() error {
		if s := a.members[i].Status(); !holds(s) {
			sleepInBubble(time.Second)
			return fmt.Errorf("%d corrupt parts, %d repairs, alarms %v, not ready: %v", s.CorruptParts, s.Repairs, s.LocalAlarms, s.NotReady)
		}
		return nil
	})
}

// All copies of a segment are corrupt, each in another block, and nobody reads it.
func TestScrubRepairsWithoutAWholeCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		whole := a.read(a.segment(0, journal.PartLeaves, 1))
		for i := range 3 {
			flip(t, a.segment(i, journal.PartLeaves, 1), len(whole)*(1+2*i)/8)
		}
		for i := range 3 {
			a.awaitIntact(i)
			kept, _ := filepath.Glob(a.journalFile(i, "corrupt", "*"))
			s := a.members[i].Status()
			if !bytes.Equal(a.read(a.segment(i, journal.PartLeaves, 1)), whole) || len(kept) != 1 {
				t.Errorf("node %d has another file, or keeps %v", i, kept)
			}
			if s.Repairs != 1 || s.RepairedAgoMs == 0 || s.CorruptParts != 0 || len(s.LocalAlarms) > 0 {
				t.Errorf("node %d: %+v", i, s)
			}
		}
	})
}

// Without any copy the nodes are not ready, but go on, also after a restart. One file from a backup heals them all.
func TestLostSegmentComesFromABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		backup := a.read(a.segment(0, journal.PartLeaves, 0))
		for i := range 3 {
			mustSucceed(t, os.Remove(a.segment(i, journal.PartLeaves, 0)))
		}
		a.awaitStatus(0, "the loss is noticed", func(s Status) bool { return s.UnrepairedParts == 1 })
		a.stop(1)
		a.start(1)
		a.awaitStatus(1, "it votes again", func(s Status) bool { return s.UnrepairedParts == 1 && s.VotesOnly })
		a.mustFinalize(1)
		a.checkProof(1, 200)
		if _, err := a.members[1].Receipt(3); !errors.Is(err, journal.ErrUnreadable) {
			t.Errorf("a lost receipt: %v", err)
		}
		if answer := a.resend(1, a.executed[0]); answer.Err == nil {
			t.Errorf("a resend without its leaf: %+v", answer)
		}
		s := a.members[0].Status()
		count := s.Health(a.members[0].View()).Count()
		if len(count.Voters) != 3 || len(count.Copies) != 0 || !count.Commits || s.hasFault(storagefault.NeededFile) {
			t.Errorf("%+v, faults %v", count, s.Faults)
		}
		mustSucceed(t, os.WriteFile(a.segment(2, journal.PartLeaves, 0), backup, 0o600))
		for i := range 3 {
			a.awaitIntact(i)
		}
		if answer := a.resend(1, a.executed[0]); answer.Outcome == nil {
			t.Errorf("a resend after the repair: %+v", answer)
		}
	})
}

// All nodes start together, and the snapshot of each needs a segment that only the others have.
func TestStartRepairsTheTailOfItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, func(c *Config) {
			calmRaft(c)
			c.SnapshotThreshold, c.SnapshotInterval, c.shortSegments = 1<<30, time.Hour, true
		})
		a := &agedCommittee{committee: c.startAll()}
		a.mustFinalize(0)
		a.must(a.leader(), a.deposits("in the tail", 300)...)
		a.awaitAgreement()
		var lost []string
		for i, m := range a.members {
			mustSucceed(t, m.raft.Load().Snapshot().Error())
			from, to := m.newestTail()
			size := m.journal.SegmentRecords()
			if to-from < 6*size {
				t.Fatalf("the tail has the leaves %d to %d", from, to)
			}
			lost = append(lost, a.segment(i, journal.PartLeaves, to/size-1-uint64(i)))
			a.eventually("it is sealed", func() error { _, err := os.Stat(lost[i]); return err })
		}
		for i := range 3 {
			a.stop(i)
			mustSucceed(t, os.Remove(lost[i]))
		}
		a.start(0)
		a.awaitStatus(0, "it says why it waits", func(s Status) bool { return strings.Contains(s.NotReady[0], "intact copy") })
		a.start(1)
		a.start(2)
		for i := range 3 {
			a.awaitIntact(i)
		}
		a.mustFinalize(0)
	})
}

// A segment of another journal has valid checksums. The alarm lasts until the evidence is moved away.
func TestAlteredSegmentRaisesAnAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newAgedCommittee(t, 3)
		foreign := other.read(other.segment(0, journal.PartLeaves, 1))
		for i := range 3 {
			other.stop(i)
		}
		a := newAgedCommittee(t, 3)
		mustSucceed(t, os.WriteFile(a.segment(0, journal.PartLeaves, 1), foreign, 0o600))
		alarmed := func(s Status) bool { return slices.Contains(s.LocalAlarms, AlarmJournal) }
		a.awaitStatus(0, "the alarm", alarmed)
		a.awaitIntact(0)
		for _, kept := range []bool{true, false} {
			a.stop(0)
			if !kept {
				mustSucceed(t, os.RemoveAll(a.journalFile(0, "corrupt")))
			}
			a.start(0)
			a.awaitIntact(0)
			if alarmed(a.members[0].Status()) != kept {
				t.Errorf("the alarm after a restart is not %v", kept)
			}
		}
	})
}

// A node that restarts more often than a pass takes still completes one.
func TestScrubContinuesAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		flip(t, a.segment(0, journal.PartOutcomes, 4), 50) // near the end of the circle
		for restarts := 0; a.verifyFiles(0) != nil; restarts++ {
			if restarts == 20 {
				t.Fatal("the damage stays")
			}
			a.stop(0)
			a.start(0)
			sleepInBubble(15 * time.Second)
		}
		sleepInBubble(2 * time.Minute)
		if s := a.members[0].Status(); s.ScrubAgeMs > 2*time.Minute.Milliseconds() || s.ScrubOverdue {
			t.Errorf("the last pass is %d ms old", s.ScrubAgeMs)
		}
	})
}
