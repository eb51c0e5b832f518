package readiness

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

func reportOf(n *Node) Answer[api.NodeReport] { return n.Report }

func ledgersBalance(s *Snapshot) Verdict {
	return everywhere(s, reportOf, func(known []*Node) Verdict {
		balanced, failed, none := uint64(0), []string(nil), []string(nil)
		for _, n := range known {
			a := n.Report.Value.LedgerAudits
			balanced = add(balanced, uint64(a.Balanced))
			switch {
			case a.Failed > 0:
				failed = append(failed, n.Name)
			case a.Balanced == 0:
				none = append(none, n.Name)
			}
		}
		figure := phrase.Count(balanced, "clean audit")
		switch {
		case len(failed) > 0:
			return red(figure, "The ledger did not balance on "+firstNames(failed)+".")
		case len(none) > 0:
			return greyWith(figure, "No audit has ended yet on "+firstNames(none)+".")
		}
		return green(figure, "")
	})
}

// noViolations names everybody who tried something. It is red only while several people have tried commands with keys that
// are still valid: no single key must keep a cluster from going live, and a refused read is mostly a wrong click.
func noViolations(s *Snapshot) Verdict {
	return everywhere(s, reportOf, func(known []*Node) Verdict {
		count, since := uint64(0), int64(0)
		var tried, everybody, signers []string
		for _, n := range known {
			v := n.Report.Value.Violations
			count, since = add(count, uint64(v.Count)), max(since, v.Since)
			for _, one := range v.Newest {
				tried, everybody = append(tried, fmt.Sprintf("%s tried %s on %s", one.Principal, one.Command, n.Name)), append(everybody, one.Principal)
				if one.Commands > 0 && !one.Ended {
					signers = append(signers, one.Principal)
				}
			}
		}
		figure := fmt.Sprintf("%s since %s", phrase.Number(count), words.Time(since-since%1000))
		if len(everybody) == 0 {
			return green(figure, "")
		}
		slices.Sort(everybody)
		slices.Sort(signers)
		figure += ", by " + firstNames(slices.Compact(everybody))
		if signers = slices.Compact(signers); len(signers) > 1 {
			return red(figure, firstNames(signers)+" signed commands without the right to, and their keys are still valid: "+firstNames(tried)+".")
		}
		return green(figure, firstNames(tried)+".")
	})
}

// receiptsProve evaluates each node by itself, and accepts no failure. Everybody can request proofs, so requests for
// good receipts would dilute the failures in any share.
func receiptsProve(s *Snapshot) Verdict {
	return everywhere(s, reportOf, func(known []*Node) Verdict {
		count, failed := uint64(0), []string(nil)
		for _, n := range known {
			if c := n.Report.Value.ReceiptChecks; c.Failed > 0 {
				count, failed = add(count, uint64(c.Failed)), append(failed, n.Name)
			}
			if wrong, ok := errors.AsType[*proof.Error](n.Proof.Err); ok {
				return red("a false proof", fmt.Sprintf("The newest final receipt of %s does not verify: %s.", plain(n.Name), plain(wrong.Error())))
			}
		}
		figure := phrase.Count(count, "failed proof")
		if len(failed) > 0 {
			return red(figure, "They failed on "+firstNames(failed)+".")
		}
		return provenByAll(figure, known)
	})
}

// provenByAll is green if each node has just proved a receipt to this program. One that withholds its proofs counts
// no failures either.
func provenByAll(figure string, known []*Node) Verdict {
	var withheld, none []string
	for _, n := range known {
		switch {
		case n.Proof.Err != nil:
			withheld = append(withheld, n.Name+" ("+reasonOf(n.Proof.Err)+")")
		case n.Proof.Value == nil:
			none = append(none, n.Name)
		}
	}
	switch {
	case len(withheld) > 0:
		return greyWith(figure, "The newest final receipt was not proved by "+firstNames(withheld)+".")
	case len(none) == len(known):
		return grey("There is no receipt yet that a node could prove.")
	case len(none) > 0:
		return greyWith(figure, "Other nodes have final receipts, and none are shown by "+firstNames(none)+".")
	}
	return green(figure, "")
}

func metricsComplete(s *Snapshot) Verdict {
	return everywhere(s, reportOf, func(known []*Node) Verdict {
		declared, missing := 0, []string(nil)
		for _, n := range known {
			m := n.Report.Value.Metrics
			declared = max(declared, m.Declared)
			for _, name := range m.Missing {
				missing = append(missing, name+" on "+n.Name)
			}
		}
		figure := fmt.Sprintf("%d of %d missing", len(missing), declared)
		switch {
		case len(missing) > 0:
			return red(phrase.Number(uint64(len(missing)))+" missing", "They are "+firstNames(missing)+".")
		case declared == 0:
			return grey("The nodes declare no metrics.")
		}
		return green(figure, "")
	})
}
