package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Times for collecting cosignatures.
const (
	// collectFor is how long the leader collects the cosignatures of one cut. It begins again only if the cut is still
	// the newest, and not final.
	collectFor = 10 * time.Second
	// collectMore is how long further cosignatures of a final cut wait for the rest, so that they share a note.
	collectMore = 300 * time.Millisecond
	// callPause is the pause after a failed call to a peer.
	callPause = 200 * time.Millisecond
	// pushAgain is the interval after which a peer gets the same note again, if its status lacks it. It may have lost the
	// note since it acknowledged it: its program may have been replaced by an honest one.
	pushAgain = 10 * time.Second
)

const (
	// maxCosignatureCalls and maxPushes limit the calls to one member at a time. Several cuts are under way to a far one.
	maxCosignatureCalls = 8
	maxPushes           = 4
	// headerCuts is by how many cuts the cosignatures in a header may be older than the newest applied cut. The state
	// keeps 32, and maxOpenCuts more may be applied before the header. With a cut that it has dropped, all nodes would
	// refuse the entry.
	headerCuts = 24
)

// A cosignatureCollector is the leader's part in making cuts final: it collects the
// cosignatures of all nodes, assembles the checkpoint note and pushes it to all peers.
//
// Each cut has a collection of its own. So a far member delays no later cut, and near members do not end the wait
// for its cosignature.
type cosignatureCollector struct {
	finality       *finality
	calls          *peerClient
	self           string
	monitor        *peerMonitor
	onFinal        func(cut fsm.Cut) // receives each cut when it becomes final
	onChangeSigned func()            // is called when a tick can bring the pending change into effect
	again          time.Duration     // pushAgain, for this committee's network

	mu        sync.Mutex
	collected map[uint64]*fsm.Cosigned // the cosignatures of the last final cuts, by number
	calling   map[string]chan struct{} // by member, with a token for each open request
}

// run collects cosignatures for each new cut until ctx ends.
func (c *cosignatureCollector) run(ctx context.Context) {
	f := c.finality
	var wait sync.WaitGroup
	defer wait.Wait()
	wait.Go(func() { f.members.runPerPeer(ctx, c.push) })
	var begun fsm.Cut
	for {
		applied := f.cutApplied.next()
		if cut := f.replica.view.Load().Cut(); cut != begun && c.awaitsFinality(cut) {
			begun = cut
			wait.Go(func() { c.makeFinal(ctx, cut) })
		}
		if !await(ctx, applied) {
			return
		}
	}
}

// makeFinal collects until a cut is final, or a newer one takes its place.
func (c *cosignatureCollector) makeFinal(ctx context.Context, cut fsm.Cut) {
	for !c.collect(ctx, cut) {
		if !pause(ctx, callPause) || !c.awaitsFinality(cut) {
			return
		}
	}
}

// awaitsFinality reports whether a cut is the newest, and can still become final.
func (c *cosignatureCollector) awaitsFinality(cut fsm.Cut) bool {
	f := c.finality
	return c.isNewest(cut) && cut.Size > f.newest().Size && len(f.replica.view.Load().Alarms()) == 0
}

func (c *cosignatureCollector) isNewest(cut fsm.Cut) bool {
	return c.finality.replica.view.Load().Cut().Number == cut.Number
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

// collect sends requests to all nodes at once, and publishes the note as soon as k cosignatures agree. It then waits for
// the other nodes that are alive: a change of the committee needs their cosignatures, and the log and the note show that
// they have signed. It reports whether the cut became final.
func (c *cosignatureCollector) collect(ctx context.Context, cut fsm.Cut) bool {
	ctx, cancel := context.WithTimeout(ctx, collectFor)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	f := c.finality
	t := &cutCosignatures{cut: cut, policy: f.members.policyAt(cut.Size)}
	missing := append(f.members.cosigners(cut.Size), f.members.joining()...)
	replies := make(chan peerReply[*cosignedRoot], len(missing))
	for _, m := range missing {
		asking.Go(func() { replies <- peerReply[*cosignedRoot]{peer: m.Name, answer: c.requestCosignature(ctx, m, cut)} })
	}
	var more <-chan time.Time
	for len(missing) > 0 {
		select {
		case r := <-replies:
			missing = slices.DeleteFunc(missing, func(m fsm.Member) bool { return m.Name == r.peer })
			if r.answer != nil {
				c.count(t, *r.answer)
			}
		case <-more:
			more = nil
			c.publish(t)
			if !slices.ContainsFunc(missing, c.isAlive) {
				return true
			}
			continue
		}
		if t.published > 0 && more == nil {
			more = time.After(collectMore)
		}
	}
	return c.publish(t)
}

func (c *cosignatureCollector) isAlive(m fsm.Member) bool {
	return m.Name == c.self || c.monitor.alive(m.Name)
}

// count adds a cosignature, and publishes the note if it makes the cut final.
func (c *cosignatureCollector) count(t *cutCosignatures, v cosignedRoot) {
	t.add(v)
	if v.root != t.cut.Root {
		c.handleContradiction(t)
		return
	}
	if len(t.agreeing) < t.policy.K {
		return
	}
	signed := t.cosigned()
	c.keep(signed)
	if t.published == 0 {
		c.publish(t)
	}
	if c.finality.replica.view.Load().CompletesChange(signed) {
		c.onChangeSigned()
	}
}

// keep stores the cosignatures of a final cut, and drops those that no header can carry.
func (c *cosignatureCollector) keep(signed *fsm.Cosigned) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.collected == nil {
		c.collected = map[uint64]*fsm.Cosigned{}
	}
	c.collected[signed.Cut] = signed
	maps.DeleteFunc(c.collected, func(cut uint64, _ *fsm.Cosigned) bool { return cut+headerCuts < signed.Cut })
}

// signaturesOf returns the cosignatures of a cut, or nil unless this collector has made it final.
func (c *cosignatureCollector) signaturesOf(cut uint64) *fsm.Cosigned {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.collected[cut]
}

// forHeader returns the cosignatures for the next tick, or nil: those that complete the pending change, or else the most
// of any cut that the state does not know to be final. The newest cut would seldom have those of a far member.
func (c *cosignatureCollector) forHeader(view *fsm.View) (best *fsm.Cosigned) {
	newest := view.Cut().Number
	for age := range min(headerCuts+1, newest) {
		signed := c.signaturesOf(newest - age)
		if _, known := view.CutNumbered(newest - age); signed == nil || !known {
			continue
		}
		if view.CompletesChange(signed) {
			return signed
		}
		fuller := best == nil || len(signed.Signatures) > len(best.Signatures)
		if fuller && signed.Cut > view.Final().Number {
			best = signed
		}
	}
	return best
}

// requestCosignature requests one node's cosignature. It gives up when ctx ends, when the node has left the
// committee, when it has signed a later cut without signing this one, or when a request fails and there is a later cut.
func (c *cosignatureCollector) requestCosignature(ctx context.Context, m fsm.Member, cut fsm.Cut) *cosignedRoot {
	f := c.finality
	if m.Name == c.self {
		o, err := f.awaitCosignature(ctx, cut.Size)
		if err != nil || o.checkpoint.Size != cut.Size {
			return nil
		}
		return &cosignedRoot{m, o.checkpoint.Root, o.cosignature}
	}
	calling := c.callsTo(m.Name)
	if !c.awaitRoom(ctx, calling, cut) {
		return nil
	}
	defer func() { <-calling }()
	for {
		answer, err := c.calls.cosignature(ctx, m.Name, cut.Size, maxPoll)
		if err == nil && answer.Size > cut.Size {
			return nil
		}
		if err == nil {
			if v, ok := c.verifyCosignature(m, answer); ok && answer.Size == cut.Size {
				return &v
			}
			f.log.Warn("a peer sent an invalid cosignature", "peer", m.Name, "size", answer.Size)
		}
		if !f.members.mayCall(m.Name) || !pause(ctx, callPause) || !c.isNewest(cut) {
			return nil
		}
	}
}

func (c *cosignatureCollector) callsTo(member string) chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calling == nil {
		c.calling = map[string]chan struct{}{}
	}
	if c.calling[member] == nil {
		c.calling[member] = make(chan struct{}, maxCosignatureCalls)
	}
	return c.calling[member]
}

// awaitRoom adds a token for a request. If there is no room, only the newest cut waits.
func (c *cosignatureCollector) awaitRoom(ctx context.Context, calling chan<- struct{}, cut fsm.Cut) bool {
	for {
		applied := c.finality.cutApplied.next()
		if len(calling) == cap(calling) && !c.isNewest(cut) {
			return false
		}
		select {
		case calling <- struct{}{}:
			return true
		case <-applied:
		case <-ctx.Done():
			return false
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
