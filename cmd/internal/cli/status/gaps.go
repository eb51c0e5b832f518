package status

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// A gap is a read that has failed. The gaps of a node form the condition not_read. So the screen, the JSON, the exit status
// and watch report them like any other trouble.
type gap struct {
	Read   string `json:"read"`
	Reason string `json:"reason"`
}

// The reads of a query.
const (
	readMembers    = "members"
	readStatus     = "status"
	readConditions = "conditions"
	readInbox      = "inbox"
	readDigest     = "digest"
	readChain      = "policy"
)

// readWords name the reads in a sentence.
var readWords = map[string]string{
	readMembers:    "the list of members",
	readStatus:     "the status",
	readConditions: "the conditions",
	readInbox:      "the commands that wait for signatures",
	readChain:      "the policy chain",
	readDigest:     "the digest of the state",
}

// lack records the error of a read, if there is one.
func (n *nodeStatus) lack(ctx context.Context, read string, err error) {
	if err == nil {
		return
	}
	reason := reasonOf(ctx, err)
	n.Unknown = append(n.Unknown, gap{Read: read, Reason: reason})
	if n.Error == "" {
		n.Error = reason
	}
}

// reasonOf returns why a read from one node has failed.
func reasonOf(ctx context.Context, err error) string {
	if errors.Is(context.Cause(ctx), errTooLate) {
		return errTooLate.Error()
	}
	return words.Line(words.Reason(err))
}

// knows reports whether the last query has the answer to a read. Stale conditions are no answer.
func (n *nodeStatus) knows(read string) bool {
	if read == readConditions && slices.ContainsFunc(n.Conditions, func(c api.Condition) bool { return c.Condition == conditions.Stale }) {
		return false
	}
	return n.Status != nil && !slices.ContainsFunc(n.Unknown, func(g gap) bool { return g.Read == read })
}

// knowing returns the nodes that have answered a read.
func knowing(nodes []*nodeStatus, read string) []*nodeStatus {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *nodeStatus) bool { return !n.knows(read) })
}

// gapsOf returns a condition for each node with gaps.
func gapsOf(nodes []*nodeStatus) (list []api.Condition) {
	for _, n := range nodes {
		if len(n.Unknown) == 0 {
			continue
		}
		reads := words.Each(n.Unknown, func(g gap) string { return readWords[g.Read] })
		text := fmt.Sprintf("This machine could not read %s from %s, so something may be missing here: %s",
			phrase.List(reads, "and"), n.label(), sentence.End(n.Unknown[0].Reason))
		list = append(list, conditions.NotRead.About(n.label(), 0, text))
	}
	return list
}
