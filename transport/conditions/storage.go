package conditions

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// AuditDelay is the time by which the auditor of a node may be late.
const AuditDelay = 5 * time.Minute

// failures has the words for the fault of each part. They follow "cannot" or "could not".
var failures = map[storagefault.Part]string{
	storagefault.OpenFile:         "find a file to which it writes acknowledged commands",
	storagefault.NeededFile:       "find a file that its next start needs",
	storagefault.Journal:          "read a part of its journal",
	storagefault.TakenSnapshot:    "write a snapshot, or remove an old one",
	storagefault.StoredSnapshot:   "read its newest snapshot",
	storagefault.ReceivedSnapshot: "store the leader's snapshot",
	storagefault.Statements:       "use its index of statements",
	storagefault.Books:            "save the books of its auditor",
	storagefault.Inbox:            "read or save the commands that wait for signatures",
	storagefault.Certificate:      "load or renew its TLS certificate",
	storagefault.Evidence:         "save evidence against another node",
	storagefault.Witnessing:       "save a file about witnessed checkpoints",
	storagefault.Notes:            "save the time of a backup, the list of failed reads, its record of keys, or the position of its scrub",
	storagefault.DiskSpace:        "measure its free disk space",
}

// plainCause matches the words of an operating system. A peer may send anything.
var plainCause = regexp.MustCompile(`^[A-Za-z0-9 /'-]{1,60}$`)

func ofLostFiles(p storagefault.Part) bool {
	return p == storagefault.OpenFile || p == storagefault.NeededFile
}

func ofJournal(p storagefault.Part) bool { return p == storagefault.Journal }

func ofSnapshots(p storagefault.Part) bool {
	return p == storagefault.TakenSnapshot || p == storagefault.StoredSnapshot || p == storagefault.ReceivedSnapshot
}

// A trouble is the part of a finding that one node's status shows.
type trouble struct {
	sentences []string
	forMs     int64 // the longest duration among them
}

func (t *trouble) add(forMs int64, format string, args ...any) {
	if sentence := fmt.Sprintf(format, args...); !slices.Contains(t.sentences, sentence) {
		t.sentences = append(t.sentences, sentence)
	}
	t.forMs = max(t.forMs, forMs)
}

// faultsOf describes the faults of a node in some parts.
func faultsOf(node string, s cluster.Status, wanted func(storagefault.Part) bool) (t trouble) {
	for _, f := range s.Faults[:min(len(s.Faults), 2*len(failures))] {
		if !wanted(f.Part) {
			continue
		}
		words, known := failures[f.Part]
		if !known {
			words = "use one of its files" // a newer release has more parts
		}
		if plainCause.MatchString(f.Cause) {
			words += ": " + f.Cause
		}
		if f.Over {
			t.add(f.ForMs, "%s could not %s. That works again.", node, words)
		} else {
			t.add(f.ForMs, "%s cannot %s.", node, words)
		}
	}
	return t
}

// troubledNodes returns one finding for each node with a trouble, among this one and its peers. Each node reports only
// on itself. The last status of a silent peer counts, because silence repairs nothing.
func (s *Sight) troubledNodes(advice string, find func(node string, status cluster.Status) trouble) (found []Finding) {
	own := cluster.PeerStatus{Name: s.Node, Status: s.Status}
	for _, p := range append([]cluster.PeerStatus{own}, s.Status.Peers...) {
		t := find(p.Name, p.Status)
		if len(t.sentences) == 0 {
			continue
		}
		since := s.ms() - p.Ago.Milliseconds() - min(t.forMs, s.ms())
		found = append(found, Finding{Object: p.Name, Since: max(since, 0), Sentence: strings.Join(append(t.sentences, advice), " ")})
	}
	return found
}

const seeLog = "Its log has the details."

func (s *Sight) lostFiles() []Finding {
	// A status names no file, so the advice has the exception too.
	const advice = "Do not stop or restart it while the file is missing. Its log names the file. " +
		"The one exception: if only members.json or journal/hashes is lost, restart the node while all others run."
	return s.troubledNodes(advice, func(node string, status cluster.Status) trouble { return faultsOf(node, status, ofLostFiles) })
}

func (s *Sight) storageErrors() []Finding {
	other := func(p storagefault.Part) bool { return !ofLostFiles(p) && !ofJournal(p) && !ofSnapshots(p) }
	return s.troubledNodes(seeLog, func(node string, status cluster.Status) trouble { return faultsOf(node, status, other) })
}

func (s *Sight) failingSnapshots() []Finding {
	return s.troubledNodes(seeLog, func(node string, status cluster.Status) trouble {
		t := faultsOf(node, status, ofSnapshots)
		if status.SnapshotOffered > 0 {
			t.add(0, "The leader offers %s a snapshot of %s bytes or more, but its free disk space allows only %s.",
				node, phrase.Number(status.SnapshotOffered), phrase.Number(status.SnapshotRoom))
		}
		if overdue := status.SnapshotOverdueMs; overdue > 0 {
			t.add(overdue, "A snapshot of %s has been due for %s, and its Raft log has grown by %s entries.",
				node, phrase.Rounded(overdue), phrase.Number(status.SnapshotLag))
		}
		return t
	})
}

func (s *Sight) lateAuditors() []Finding {
	return s.troubledNodes("That node would not notice a wrong balance now.", func(node string, status cluster.Status) (t trouble) {
		leaves := phrase.Number(status.AuditLag) + " " + phrase.Verb(status.AuditLag, "leaf is", "leaves are")
		switch {
		case status.AuditStopped:
			t.add(status.AuditLateMs, "The auditor of %s has stopped: %s not compared with the ledger.", node, leaves)
		case status.AuditLateMs > AuditDelay.Milliseconds():
			t.add(status.AuditLateMs, "The auditor of %s is %s late: %s not compared with the ledger.", node, phrase.Rounded(status.AuditLateMs), leaves)
		}
		return t
	})
}
