package readiness

import (
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Replay is the result of an audit that executed a node's whole journal again.
type Replay struct {
	Node   string
	Report audit.Report
	Took   time.Duration
	Why    string // why there is no result; empty if there is one

	Skipped []string // why other nodes were not audited
}

func replayClean(s *Snapshot) Verdict {
	v := replayed(s)
	for _, why := range s.Replay.Skipped {
		v = v.withReason(plain(why))
	}
	return v
}

func replayed(s *Snapshot) Verdict {
	r := s.Replay
	if r.Why != "" {
		return grey(r.Why)
	}
	figure := phrase.Number(r.Report.Leaves) + " leaves with " + phrase.Count(r.Report.Receipts, "receipt") + " in " + phrase.Duration(r.Took.Milliseconds())
	switch m := r.Report.FirstMismatch; {
	case m != nil:
		return red(figure, "The journal of "+plain(r.Node)+" differs at "+plain(m.String())+".")
	case !r.Report.Conserved:
		return red(figure, "In the journal of "+plain(r.Node)+", the sums of debits and credits differ.")
	case r.Report.Checkpoint.Size == 0:
		return greyWith(figure, "The committee has not cosigned the journal of "+plain(r.Node)+" yet.")
	}
	v := green(figure, "")
	if gateStep(s, "replay").State == Green {
		v = v.withReason("The gate also replayed recorded journals on other processors.")
	}
	return v
}
