package conditions

import (
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// repairShownFor is the time for which a repair of the journal is a condition.
const repairShownFor = time.Hour

// fetchesJournal reports whether this node's journal has a gap.
func (s *Sight) fetchesJournal() bool { return !s.Status.ReceiptsReady && len(s.Status.NotReady) > 0 }

func (s *Sight) unreadableJournals() []Finding {
	return s.troubledNodes(seeLog, func(node string, status cluster.Status) trouble {
		t := faultsOf(node, status, ofJournal)
		switch {
		case status.UnrepairedParts > 0:
			t.add(0, "It has failed to repair %s so far, and keeps trying. A segment that no node has must come from a backup.", phrase.Count(uint64(status.UnrepairedParts), "part"))
		case status.CorruptParts > 0:
			t.add(0, "It is repairing %s.", phrase.Count(uint64(status.CorruptParts), "part"))
		}
		return t
	})
}

func (s *Sight) repairedJournals() []Finding {
	const advice = "Its log names the files. Check its disk."
	return s.troubledNodes(advice, func(node string, status cluster.Status) (t trouble) {
		if ago := status.RepairedAgoMs; ago > 0 && ago < repairShownFor.Milliseconds() {
			t.add(ago, "%s has repaired a corrupt or missing file of its journal.", node)
		}
		return t
	})
}

func (s *Sight) lateScrubs() []Finding {
	return s.troubledNodes("Damage of old records may go unnoticed.", func(node string, status cluster.Status) (t trouble) {
		if status.ScrubOverdue {
			t.add(0, "%s has not finished checking its whole journal for %s.", node, phrase.Rounded(status.ScrubAgeMs))
		}
		return t
	})
}
