package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/tallyvault/tallyvault/cluster/peer"
)

const (
	// startPause is the pause between two rounds of requests.
	startPause = 250 * time.Millisecond
	// startReminder is how often a waiting node logs the reason again.
	startReminder = time.Minute
	// bootstrapTerm is Raft's term on a node that was bootstrapped and has never taken
	// part in an election.
	bootstrapTerm = 1
)

// raftTerm is the key under which Raft stores its term. Bootstrapping a node writes it.
var raftTerm = []byte("CurrentTerm")

// An EmptiedDirError reports that a node's directory is empty although the node has taken
// part in the cluster. The node may have forgotten votes, acknowledged entries and signed
// checkpoints. If it voted again, there could be two leaders in one term, or acknowledged
// commands could be lost.
type EmptiedDirError struct {
	Node string
	Peer string // the peers that reported it
}

func (e *EmptiedDirError) Error() string {
	return fmt.Sprintf("the data directory of node %s is empty, but according to %s the node has taken part in this cluster: "+
		"it may have forgotten votes, acknowledged entries and signatures, so it must not start again under this name; %s", e.Node, e.Peer, replaceAdvice)
}

// replaceAdvice is the next step for an operator whose node cannot continue.
const replaceAdvice = "replace it by a new node with a new name and new keys " +
	"(the committee's threshold command replace_node, see runbooks/replace-node.md); the others continue without it if they have a quorum"

// A startQuestion asks whether a node with an empty log has taken part before.
type startQuestion struct {
	Node string `json:"node"`
}

// A startAnswer is a peer's answer. Unused and Decided exclude each other. If neither is
// set, the peer has taken part in elections but reaches no leader.
type startAnswer struct {
	// Unused: the peer itself has never taken part in an election.
	Unused bool `json:"unused,omitempty"`
	// Decided: Seen is final.
	Decided bool `json:"judged,omitempty"`
	Seen    bool `json:"seen,omitempty"`
	// Entry is the last entry that the leader had applied when it decided.
	Entry uint64 `json:"entry,string,omitempty"`
}

// awaitFirstStart decides whether a node of genesis with an empty log may take part. It may
// only if it has made no promise that it could have forgotten:
//
//   - if all other nodes of genesis answer that they have never taken part in an
//     election: then there was no election that this node could have forgotten; or
//   - if the leader commits an entry without this node and then finds no signature of
//     this node in the log. Enough nodes without this one now hold every entry that it
//     may have acknowledged.
//
// If the log contains one of its signatures, its disk was emptied, and it must not start.
// In all other cases it waits and reports for which peers. An emptied node that reaches
// only a node that was never started waits too.
//
// A peer may lie. So the second permission, and the refusal, take the answers of several
// peers (see matchingAnswers), each from its own log. A false answer at the foundation of a
// cluster only delays it: the waiting nodes name the peer.
//
// It returns nil once the node may take part, an *EmptiedDirError if it must not, and
// the context's error if that ends first.
func (n *Node) awaitFirstStart(ctx context.Context) error {
	var lastLogged string
	var loggedAt time.Time
	for {
		allowed, waiting, err := n.requestFirstStart(ctx)
		if allowed || err != nil {
			n.waitingFor.Store(nil)
			return err
		}
		text := "for permission to start, from " + strings.Join(waiting, ", ")
		n.waitingFor.Store(&text)
		if text != lastLogged || time.Since(loggedAt) > startReminder {
			n.config.Logger.Info("this node has an empty data directory and waits for permission to take part: "+
				"all nodes of genesis must confirm that they are new, or several must confirm that this node never took part",
				"node", n.self.Name, "waits_for", waiting)
			lastLogged, loggedAt = text, time.Now()
		}
		if !pause(ctx, startPause) {
			return ctx.Err()
		}
	}
}

// requestFirstStart sends the question to all peers once, and counts their answers.
func (n *Node) requestFirstStart(ctx context.Context) (allowed bool, waiting []string, err error) {
	ask := func(ctx context.Context, peer string) (startAnswer, error) {
		return n.calls.start(ctx, peer, startQuestion{n.self.Name})
	}
	return n.countStartAnswers(callAll(ctx, n.members.peers(), n.members.faulty(), ask))
}

// countStartAnswers counts the answers of one round. If they decide nothing, it returns the reasons.
func (n *Node) countStartAnswers(replies []peerReply[startAnswer]) (allowed bool, waiting []string, err error) {
	var seen []string
	unseen, unused := 0, 0
	for _, r := range replies {
		switch {
		case r.err != nil:
			waiting = append(waiting, r.peer+" (unreachable)")
		case r.answer.Decided && r.answer.Seen:
			seen = append(seen, r.peer)
			waiting = append(waiting, r.peer+" (states that this node has taken part)")
		case r.answer.Decided:
			unseen++
			waiting = append(waiting, r.peer+" (permits it, but not enough others do)")
		case r.answer.Unused:
			unused++
		default:
			waiting = append(waiting, r.peer+" (has no leader)")
		}
	}
	slices.Sort(seen)
	slices.Sort(waiting)
	faulty := n.members.faulty()
	needed := matchingAnswers(faulty, len(replies))
	switch {
	case unused == len(replies):
		return true, nil, nil
	case len(seen) >= needed:
		return false, nil, &EmptiedDirError{n.self.Name, strings.Join(seen, " and ")}
	}
	return unseen >= needed && len(seen) <= faulty, waiting, nil
}

// matchingAnswers returns how many of its peers must give the same answer before a node without a state believes it.
// At least one of them is honest if at most f lie, and no peer is believed alone unless it is the only one.
func matchingAnswers(faulty, peers int) int { return min(peers, max(2, faulty+1)) }

// start sends the question to one peer.
func (c *peerClient) start(ctx context.Context, member string, q startQuestion) (a startAnswer, err error) {
	return a, c.json(ctx, member, http.MethodPost, pathStart, nil, q, &a)
}

// serveStart answers a node that starts for the first time.
func (n *Node) serveStart(w http.ResponseWriter, r *http.Request) error {
	var q startQuestion
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return fmt.Errorf("read the question: %w", err)
	}
	a, err := n.decideStart(r.Context(), q)
	if err != nil {
		return &callError{http.StatusServiceUnavailable, err.Error()}
	}
	return writeJSON(w, a)
}

// decideStart decides whether a node has taken part. A follower forwards the question to
// the leader, unless its own state already contains a signature of the node. Then it reads
// its own state, because a leader that lies would otherwise answer for all nodes.
func (n *Node) decideStart(ctx context.Context, q startQuestion) (startAnswer, error) {
	unused, err := n.neverElected()
	if err != nil || unused {
		return startAnswer{Unused: unused}, err
	}
	if n.members.hasSigned(q.Node) {
		return startAnswer{Decided: true, Seen: true}, nil
	}
	if l := n.activeLeadership(); l != nil {
		// The node does not take part yet, so this entry is committed without it, and
		// with it all earlier entries.
		if err := l.commitBarrier(ctx); err != nil {
			return startAnswer{}, err
		}
		return startAnswer{Decided: true, Seen: n.members.hasSigned(q.Node), Entry: n.View().Number()}, nil
	}
	leader := n.leader()
	if leader == "" || leader == n.self.Name || leader == q.Node || leader == peer.Caller(ctx) {
		return startAnswer{}, nil
	}
	a, err := n.calls.start(ctx, leader, q)
	if err != nil || !a.Decided {
		return startAnswer{}, err
	}
	if err := n.WaitApplied(ctx, a.Entry); err != nil {
		return startAnswer{}, err
	}
	return startAnswer{Decided: true, Seen: n.members.hasSigned(q.Node)}, nil
}

// commitBarrier waits until an entry is committed and applied.
func (l *leadership) commitBarrier(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-spawn(func() error { return l.awaitFuture(l.raft.Barrier(0)) }):
		return err
	}
}

// neverElected reports whether this node has never taken part in an election: its log
// contains at most the configuration from its bootstrap.
func (n *Node) neverElected() (bool, error) {
	last, err := n.raftStore.LastIndex()
	if err != nil {
		return false, err
	}
	term, err := n.raftStore.GetUint64(raftTerm)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return false, err
	}
	return last <= 1 && term <= bootstrapTerm, nil
}

// isNew reports whether Raft has never stored a term on this node.
func (n *Node) isNew() (bool, error) {
	if n.fresh {
		return true, nil
	}
	_, err := n.raftStore.GetUint64(raftTerm)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return true, nil
	}
	return false, err
}

// awaitStart returns once this node may take part. A node with a log and a member list may always do so.
func (n *Node) awaitStart(ctx context.Context) error {
	isNew, err := n.isNew()
	switch {
	case err != nil:
		return err
	case n.config.Join != nil && (isNew || n.members.lacksSelf()):
		return n.fetchMembers(ctx)
	case !isNew:
		return nil
	}
	return n.awaitFirstStart(ctx)
}
