package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Times for collecting cosignatures.
const (
	// collectFor is how long the leader tries to collect k cosignatures for one cut
	// before it checks for a newer cut.
	collectFor = 10 * time.Second
	// collectMore is how long it waits for further cosignatures once it has k.
	collectMore = 300 * time.Millisecond
	// collectJoining is how long it waits for them while a change of the committee is pending, and its new nodes are alive.
	collectJoining = time.Second
	// pollFor is how long a peer may wait for its own signature before it answers.
	pollFor = 2 * time.Second
	// callPause is the pause after a failed call to a peer.
	callPause = 200 * time.Millisecond
	// pushTimeout limits pushing a note to a peer.
	pushTimeout = 5 * time.Second
	// pushAgain is the interval after which a peer gets the same note again. It may have lost the note since it
	// acknowledged it: its program may have been replaced by an honest one.
	pushAgain = 10 * time.Second
)

// A cosignatureCollector is the leader's part in making cuts final: it collects the
// cosignatures of all nodes, assembles the checkpoint note and pushes it to all peers.
type cosignatureCollector struct {
	finality *finality
	calls    *peerClient
	self     string
	alive    func(peer string) bool
	onFinal  func(cut fsm.Cut) // receives each cut when it becomes final
	again    time.Duration     // pushAgain, for this committee's network
	// collected holds the cosignatures of the last final cut, for the header of the next
	// one.
	collected atomic.Pointer[fsm.Cosigned]
}

// run collects cosignatures for one cut after the other until ctx ends.
func (c *cosignatureCollector) run(ctx context.Context) {
	f := c.finality
	var wait sync.WaitGroup
	defer wait.Wait()
	wait.Go(func() { f.members.runPerPeer(ctx, c.push) })
	for {
		applied := f.cutApplied.next()
		view := f.replica.view.Load()
		cut := view.Cut()
		if cut.Size > f.newest().Size && len(view.Alarms()) == 0 {
			if !c.collect(ctx, cut) && !pause(ctx, callPause) {
				return
			}
			continue
		}
		if !await(ctx, applied) {
			return
		}
	}
}

// A cosignedRoot is a valid cosignature on some root at the cut's size.
type cosignedRoot struct {
	node        fsm.Member
	root        tlog.Hash
	cosignature proof.Cosignature
}

// cutCosignatures are the cosignatures collected for one cut.
type cutCosignatures struct {
	cut           fsm.Cut
	policy        proof.Policy   // of its size
	agreeing      []cosignedRoot // from members whose cosignature counts
	joining       []cosignedRoot // from joining members
	contradicting []cosignedRoot // on another root
	passed        []string       // members that will not sign this cut
	published     int            // number of cosignatures on the published note
}

func (t *cutCosignatures) add(v cosignedRoot) {
	switch {
	case v.root != t.cut.Root:
		t.contradicting = append(t.contradicting, v)
	case v.node.CountsAt(t.cut.Size):
		t.agreeing = append(t.agreeing, v)
	default:
		t.joining = append(t.joining, v)
	}
}

// collect sends requests to all nodes at once. It publishes the note as soon as k
// cosignatures agree, and once more if others follow soon. It waits a little longer for a
// joining node, whose cosignature is required for its change to take effect. It reports
// whether the cut became final.
func (c *cosignatureCollector) collect(ctx context.Context, cut fsm.Cut) bool {
	ctx, cancel := context.WithTimeout(ctx, collectFor)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	f := c.finality
	joining := f.members.joining()
	nodes := append(f.members.cosigners(cut.Size), joining...)
	t := &cutCosignatures{cut: cut, policy: f.members.policyAt(cut.Size)}
	patience := collectMore
	absent := func(m fsm.Member) bool { return !c.alive(m.Name) }
	if f.members.changePending() && !slices.ContainsFunc(joining, absent) {
		patience = collectJoining
	}
	votes, passed := make(chan cosignedRoot, len(nodes)), make(chan fsm.Member, len(nodes))
	for _, m := range nodes {
		asking.Go(func() {
			if v := c.requestCosignature(ctx, m, cut); v != nil {
				votes <- *v
			} else {
				passed <- m
			}
		})
	}
	var more <-chan time.Time
	for len(t.agreeing)+len(t.joining)+len(t.contradicting)+len(t.passed) < len(nodes) {
		applied := f.cutApplied.next()
		if t.published == 0 && c.overtaken(t, nodes) {
			return false
		}
		var v cosignedRoot
		select {
		case v = <-votes:
		case m := <-passed:
			t.passed = append(t.passed, m.Name)
			continue
		case <-applied:
			continue
		case <-more:
			return c.publish(t)
		}
		t.add(v)
		if v.root != cut.Root {
			c.handleContradiction(t)
			continue
		}
		if len(t.agreeing) == t.policy.K && t.published == 0 {
			c.publish(t)
			more = time.After(patience)
		}
	}
	return c.publish(t)
}

// overtaken reports whether the collector should go on to a newer cut. A node signs only its newest cut, so it
// can pass over this one. If the living nodes that remain are too few, waiting would only delay the next checkpoint.
func (c *cosignatureCollector) overtaken(t *cutCosignatures, nodes []fsm.Member) bool {
	if len(t.passed) == 0 || c.finality.replica.view.Load().Cut().Size == t.cut.Size {
		return false
	}
	left := 0
	for _, m := range nodes {
		if m.CountsAt(t.cut.Size) && !slices.Contains(t.passed, m.Name) && (m.Name == c.self || c.alive(m.Name)) {
			left++
		}
	}
	return left < t.policy.K
}

// requestCosignature requests one node's cosignature. It gives up when ctx ends, when the
// node has left the committee, or when it has signed a later cut without signing this one.
func (c *cosignatureCollector) requestCosignature(ctx context.Context, m fsm.Member, cut fsm.Cut) *cosignedRoot {
	f := c.finality
	if m.Name == c.self {
		o, err := f.awaitCosignature(ctx, cut.Size)
		if err != nil || o.checkpoint.Size != cut.Size {
			return nil
		}
		return &cosignedRoot{m, o.checkpoint.Root, o.cosignature}
	}
	for {
		answer, err := c.calls.cosignature(ctx, m.Name, cut.Size, pollFor)
		if err == nil && answer.Size > cut.Size {
			return nil
		}
		if err == nil {
			if v, ok := c.verifyCosignature(m, answer); ok && answer.Size == cut.Size {
				return &v
			}
			f.log.Warn("a peer sent an invalid cosignature", "peer", m.Name, "size", answer.Size)
		}
		if !f.members.mayCall(m.Name) || !pause(ctx, callPause) {
			return nil
		}
	}
}

// verifyCosignature verifies a peer's cosignature on the root that the peer sent.
func (c *cosignatureCollector) verifyCosignature(m fsm.Member, a cosignatureAnswer) (cosignedRoot, bool) {
	f := c.finality
	cosignature, err := proof.ParseCosignature(a.Line)
	if err != nil || len(a.Root) != tlog.HashSize || cosignature.Name != f.members.genesis.CosignerName(m.Node) {
		return cosignedRoot{}, false
	}
	cp := proof.Checkpoint{Origin: f.origin, Size: a.Size, Root: tlog.Hash(a.Root)}
	return cosignedRoot{m, cp.Root, cosignature}, cosignature.Verify(m.CosignerKey, cp)
}

// publish publishes the collected cosignatures if there are enough and some are new. It
// reports whether the cut is final.
func (c *cosignatureCollector) publish(t *cutCosignatures) bool {
	f := c.finality
	if len(t.agreeing) < t.policy.K {
		return false
	}
	c.collected.Store(t.cosigned())
	if len(t.agreeing) == t.published {
		return true
	}
	cp := f.checkpoint(t.cut)
	logLine, err := proof.SignLog(f.origin, f.logKey, cp)
	if err != nil {
		f.fail(err)
		return t.published > 0
	}
	cosignatures := make([]proof.Cosignature, len(t.agreeing))
	for i, v := range t.agreeing {
		cosignatures[i] = v.cosignature
	}
	published, err := f.verifyNote(proof.Assemble(cp, logLine, cosignatures))
	if err == nil {
		err = f.publish(published)
	}
	if err != nil {
		f.fail(fmt.Errorf("publish cut %d: %w", t.cut.Number, err))
		return t.published > 0
	}
	if t.published == 0 {
		c.onFinal(t.cut)
	}
	t.published = len(t.agreeing)
	return true
}

// cosigned returns the cosignatures of a final cut in the form of an entry header.
func (t *cutCosignatures) cosigned() *fsm.Cosigned {
	votes := append(slices.Clone(t.agreeing), t.joining...)
	slices.SortFunc(votes, func(a, b cosignedRoot) int { return int(a.node.Seat) - int(b.node.Seat) })
	out := &fsm.Cosigned{Cut: t.cut.Number}
	for _, v := range votes {
		out.Signatures = append(out.Signatures, fsm.Cosignature{Node: v.node.Seat, Time: v.cosignature.Time, Sig: v.cosignature.Sig})
	}
	return out
}

// handleContradiction stores evidence. If k other nodes agree on another root, this node
// is wrong and ends.
func (c *cosignatureCollector) handleContradiction(t *cutCosignatures) {
	f := c.finality
	last := t.contradicting[len(t.contradicting)-1]
	theirs := proof.Checkpoint{Origin: f.origin, Size: t.cut.Size, Root: last.root}
	f.recordContradiction(cosign.Evidence{
		Node: last.node.Name, Key: last.node.CosignerKey, Signed: theirs, Cosignature: last.cosignature, Computed: f.checkpoint(t.cut),
	})
	var names []string
	for _, v := range t.contradicting {
		if v.root == last.root && v.node.CountsAt(t.cut.Size) {
			names = append(names, v.node.Name)
		}
	}
	if len(names) >= t.policy.K {
		f.fail(divergedError(f.checkpoint(t.cut), theirs, names))
	}
}

// push sends the newest checkpoint to one peer until ctx ends.
func (c *cosignatureCollector) push(ctx context.Context, peer string) {
	var sent cosign.FinalCheckpoint
	for {
		changed := c.finality.newestChanged.next()
		n := c.finality.newest()
		if n.Note != nil && (n.Size > sent.Size || len(n.Cosigners) > len(sent.Cosigners)) {
			pushing, cancel := context.WithTimeout(ctx, pushTimeout)
			err := c.calls.pushCheckpoint(pushing, peer, n.Note)
			cancel()
			if err == nil {
				sent = n
			} else if !pause(ctx, callPause) {
				return
			}
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(c.again):
			sent = cosign.FinalCheckpoint{}
		}
	}
}
