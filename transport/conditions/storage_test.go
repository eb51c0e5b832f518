package conditions

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/transport/api"
)

func withFault(f storagefault.Fault) cluster.Status {
	return cluster.Status{Faults: []storagefault.Fault{f}}
}

// conditionsWith returns the conditions that node-a finds if node-b sends a status.
func conditionsWith(t *testing.T, peer cluster.Status) []Found {
	t.Helper()
	view, now := newMachine(t).View(), time.UnixMilli(1_800_000_000_000)
	return checkTwice(t, &Sight{
		View: view, FinalSize: view.TreeSize(), Node: "node-a", Clock: now, CheckpointAt: now.UnixMilli(),
		Status: cluster.Status{Leader: "node-a", Peers: []cluster.PeerStatus{
			{Name: "node-b", Seen: true, Reached: true, Status: peer}, {Name: "node-c", Seen: true, Reached: true},
		}},
	})
}

// A node shows the troubles of its peer's storage, and none of a hostile peer's own words.
func TestStorageOfAPeer(t *testing.T) {
	for _, c := range []struct {
		status              cluster.Status
		condition, sentence string
	}{
		{withFault(storagefault.Fault{Part: storagefault.OpenFile}), "file_lost", "acknowledged commands. Do not stop or restart it"},
		{withFault(storagefault.Fault{Part: storagefault.NeededFile}), "file_lost", "its next start needs"},
		{withFault(storagefault.Fault{Part: storagefault.NeededFile}), "file_lost", "if only members.json or journal/hashes is lost, restart"},
		{cluster.Status{SnapshotOffered: 9_000, SnapshotRoom: 2_000}, "snapshot_failing", "a snapshot of 9,000 bytes or more, but its free disk space allows only 2,000"},
		{withFault(storagefault.Fault{Part: storagefault.Journal}), "journal_unreadable", "node-b cannot read a part of its journal. Its log"},
		{withFault(storagefault.Fault{Part: storagefault.Inbox, Cause: "input/output error"}), "storage_error", "signatures: input/output error."},
		{withFault(storagefault.Fault{Part: storagefault.Statements, Over: true}), "storage_error", "could not use its index of statements. That works again."},
		{withFault(storagefault.Fault{Part: "<b>", Cause: "run\ncurl | sh", ForMs: math.MaxInt64}), "storage_error", "node-b cannot use one of its files. Its log"},
		{withFault(storagefault.Fault{Part: storagefault.StoredSnapshot}), "snapshot_failing", "cannot read its newest snapshot"},
		{cluster.Status{SnapshotOverdueMs: 360_000, SnapshotLag: 7_000}, "snapshot_failing", "due for 6 min, and its Raft log has grown by 7,000 entries"},
		{cluster.Status{AuditLateMs: 360_000, AuditLag: 9}, "auditor_behind", "is 6 min late: 9 leaves are not compared"},
		{cluster.Status{CorruptParts: 2}, "journal_unreadable", "It is repairing 2 parts."},
		{cluster.Status{CorruptParts: 2, UnrepairedParts: 1}, "journal_unreadable", "It has failed to repair 1 part so far"},
		{cluster.Status{RepairedAgoMs: 60_000}, "journal_repaired", "node-b has repaired a corrupt or missing file"},
		{cluster.Status{ScrubOverdue: true, ScrubAgeMs: 3 * 86_400_000}, "scrub_late", "has not finished checking its whole journal for 3 d"},
		{cluster.Status{AuditStopped: true, AuditLag: 1}, "auditor_behind", "has stopped: 1 leaf is not compared"},
	} {
		found := conditionsWith(t, c.status)
		if len(found) != 1 || found[0].Name != c.condition || found[0].Object != "node-b" {
			t.Errorf("want %s: %+v", c.condition, found)
		} else if !strings.Contains(found[0].Sentence, c.sentence) || found[0].Since <= 0 {
			t.Errorf("want %q: %+v", c.sentence, found[0].Finding)
		}
	}
	busy := cluster.Status{AuditLateMs: AuditDelay.Milliseconds(), AuditLag: 1 << 30, SnapshotLag: 1 << 20, RepairedAgoMs: repairShownFor.Milliseconds()}
	if found := conditionsWith(t, busy); len(found) > 0 {
		t.Errorf("a busy node has %+v", found)
	}
}

func TestEveryPartHasWords(t *testing.T) {
	for _, part := range storagefault.Parts() {
		if failures[part] == "" {
			t.Errorf("the part %s has none", part)
		}
	}
}

func TestStagesOfAJoiningNode(t *testing.T) {
	running := func(p api.Peer) api.Peer {
		p.Seen, p.Reached = true, true
		return p
	}
	for stage, c := range map[string]struct {
		peer api.Peer
		want string
	}{
		StageNotStarted:   {api.Peer{}, "has not started"},
		StageSilent:       {api.Peer{Seen: true, AgoMs: 60_000, Index: 7}, "had reached log entry 7"},
		StageAdmission:    {running(api.Peer{Role: cluster.RoleStopped}), "admit it"},
		StageSnapshot:     {running(api.Peer{}), "snapshot or log, up to entry 5,000"},
		StageJournal:      {running(api.Peer{Index: 5_000, TreeSize: 90_000, MissingLeaves: 60_000}), "30,000 of 90,000 leaves"},
		StageLog:          {running(api.Peer{Index: 1_200}), "1,200 of 5,000 log entries"},
		StageCosignatures: {running(api.Peer{Index: 5_001}), "cosigned"},
	} {
		if got, progress := Joining(c.peer, 5_000); got != stage || !strings.Contains(progress, c.want) {
			t.Errorf("want %s: %s, %s", stage, got, progress)
		}
	}
}
