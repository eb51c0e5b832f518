package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// leaderlessLimit is how long a node is without a leader before it checks whether it
	// was replaced.
	leaderlessLimit = 3 * time.Second
)

// fetchMembers is the first step of a joining node. It requests the member list from the
// members it knows until enough of them admit it with the same list, which happens once the
// committee's decision is in the log. Then the node knows which leaders to accept, and waits
// to be added to Raft's configuration.
func (n *Node) fetchMembers(ctx context.Context) error {
	lastLogged := ""
	for {
		waitsFor, err := n.requestAdmission(ctx)
		if waitsFor == "" {
			n.waitingFor.Store(nil)
			return err
		}
		text := "for " + waitsFor
		n.waitingFor.Store(&text)
		if text != lastLogged {
			n.config.Logger.Info("this node is joining and waits "+text, "node", n.self.Name)
			lastLogged = text
		}
		if !pause(ctx, startPause) {
			return ctx.Err()
		}
	}
}

// peerNodeAdvice is the next step for a joining node that reaches too few members. A member that does not know the node
// yet refuses its connection too, so the node cannot tell the causes apart.
const peerNodeAdvice = "if the decision is made and members have joined since the genesis, this node does not know them: " +
	"name the node.json of each with peer-node, and start it again (runbooks/replace-node.md)"

// requestAdmission requests the member list once, and adopts it if enough peers agree. Otherwise it returns what the
// node waits for.
func (n *Node) requestAdmission(ctx context.Context) (waitsFor string, err error) {
	var lists []membersFile
	var refused []string
	answered := 0
	replies := callAll(ctx, n.members.peers(), n.members.faulty(), n.calls.members)
	for _, r := range replies {
		if r.err != nil {
			refused = append(refused, r.peer+" (does not accept the connection)")
			continue
		}
		answered++
		switch m, known := memberNamed(r.answer.Members, n.self.Name); {
		case !known || m.NodeKey != n.self.NodeKey:
			refused = append(refused, r.peer+" (has not applied the command yet)")
		case m.Standing() == fsm.Retired:
			refused = append(refused, r.peer+" (reports that its joining was cancelled)")
		default:
			lists = append(lists, r.answer)
			refused = append(refused, r.peer+" (admits it, but not enough others have the same member list)")
		}
	}
	needed := matchingAnswers(n.members.faulty(), len(replies))
	if agreed, ok := agreedList(lists, needed); ok {
		return "", n.members.adoptFromPeer(agreed)
	}
	slices.Sort(refused)
	waitsFor = "the committee's decision to admit it: " + strings.Join(refused, ", ")
	if answered < needed {
		waitsFor += "; " + peerNodeAdvice
	}
	return waitsFor, nil
}

// agreedList returns the newest list that so many peers have sent.
func agreedList(lists []membersFile, needed int) (agreed membersFile, ok bool) {
	for _, l := range lists {
		same := 0
		for _, other := range lists {
			if slices.EqualFunc(l.Members, other.Members, sameMember) && slices.EqualFunc(l.Changes, other.Changes, sameChange) {
				same++
			}
		}
		if same >= needed && l.Entry >= agreed.Entry {
			agreed, ok = l, true
		}
	}
	return agreed, ok
}

// sameMember compares members without the fields that change without a decision about the members, or that other
// releases do not know.
func sameMember(a, b fsm.Member) bool {
	a.Seen, a.DisplayName = b.Seen, b.DisplayName
	return a == b
}

// sameChange compares all fields that decide who counts.
func sameChange(a, b fsm.Change) bool {
	return a.Standing == b.Standing && a.Ended == b.Ended && a.Faulty == b.Faulty && slices.Equal(a.Old, b.Old) && slices.Equal(a.New, b.New)
}
