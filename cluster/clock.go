package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

const (
	// neededStatementDelay is how long the leader waits for the other live nodes once it has the statements of a
	// majority, if it needs theirs too.
	neededStatementDelay = 2 * time.Second
	// extraStatementDelay is how long the leader waits for the other nodes once it has
	// the statements of a majority and these agree. While they disagree it waits for all
	// nodes that are alive. The lower median of two clocks is the smaller one, so if two
	// were enough, one of three nodes could hold time back with a slow clock and a fast
	// answer.
	extraStatementDelay = 50 * time.Millisecond
	// maxTickDistance is how far a tick may be from this node's own count for it to state
	// its clock. A node that lags further does not take part in the time. Without a
	// limit, a leader could collect statements in advance for any number of ticks and use
	// them later to hold time back.
	maxTickDistance = 256
	// maxClock is the latest time, in unix ms, that the state machine accepts in a clock
	// statement. A later one would make all nodes refuse the tick.
	maxClock = 1 << 52
)

// A committeeClock signs readings of this node's clock and collects those of the other
// nodes.
type committeeClock struct {
	self  string
	rules uint32 // the newest that this program knows
	key   ed25519.PrivateKey
	calls *peerClient
	clock func() time.Time
	alive func(peer string) bool // whether to wait for a peer
	doubt doubtTracker
}

// request returns the request for the statements of a tick.
func (c *committeeClock) request(view *fsm.View, tick uint64) statementRequest {
	cluster := view.Cluster()
	return statementRequest{Cluster: hex.EncodeToString(cluster[:]), Era: view.Era(), Tick: tick}
}

// state returns this node's statement for a leader, with its doubt.
func (c *committeeClock) state(view *fsm.View, tick uint64) clockReply {
	s := c.signOwn(view, tick)
	c.doubt.stated(tick)
	return clockReply{statement: s, doubt: c.doubt.assess(view, time.UnixMilli(s.At)).doubts()}
}

// signOwn signs this node's clock reading for a tick.
func (c *committeeClock) signOwn(view *fsm.View, tick uint64) fsm.ClockStatement {
	s := fsm.ClockStatement{At: c.clock().UnixMilli(), Rules: c.rules}
	message := fsm.ClockStatementMessage(view.Cluster(), view.Era(), tick, s.At, s.Rules)
	copy(s.Sig[:], ed25519.Sign(c.key, message))
	return s
}

// answerRequest signs this node's clock reading for a leader. It refuses requests for
// another cluster or era, and for ticks that are far from its own count, so that nobody
// can collect statements in advance.
func (c *committeeClock) answerRequest(view *fsm.View, q statementRequest) (statementAnswer, error) {
	cluster := view.Cluster()
	switch {
	case q.Cluster != hex.EncodeToString(cluster[:]):
		return statementAnswer{}, fmt.Errorf("refused to state the clock for another cluster: this is cluster %x", cluster)
	case q.Era != view.Era():
		return statementAnswer{}, fmt.Errorf("refused to state the clock for another era: this is era %s", view.Era())
	case q.Compare:
		return c.answerComparison(view), nil
	case q.Tick <= view.Tick():
		return statementAnswer{}, fmt.Errorf("refused to state the clock: tick %d is over", q.Tick)
	case q.Tick-view.Tick() > maxTickDistance:
		return statementAnswer{}, fmt.Errorf("refused to state the clock: tick %d is too far ahead of tick %d", q.Tick, view.Tick())
	}
	own := c.state(view, q.Tick)
	s := own.statement
	return statementAnswer{At: s.At, Rules: s.Rules, Sig: s.Sig[:], Doubt: own.doubt}, nil
}

// collect gathers the clock statements for the next tick, this node's among them. It
// stops when all live nodes have answered, or shortly after a majority that agrees has
// answered. Each statement is verified first: one bad signature would make all nodes
// refuse the entry and raise an alarm. The error is errTimeDoubted if no node vouches for the time.
func (c *committeeClock) collect(ctx context.Context, view *fsm.View) ([]fsm.ClockStatement, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	tick := view.Tick() + 1
	own := c.state(view, tick)
	if !validTime(own.statement.At) {
		return nil, fmt.Errorf("this node's clock is out of range at %d ms after 1970; set it", own.statement.At)
	}
	question := c.request(view, tick)
	g := clockCollection{
		expected: 1, all: view.RaiseDue(), first: tick == 1, allowance: int64(view.Genesis().AllowanceMs),
		replies: make(chan clockReply, fsm.MaxSeats),
	}
	counted := false
	for _, m := range view.Members() {
		switch {
		case m.Standing() != fsm.Active:
			continue
		case m.Name == c.self:
			own.statement.Node, counted = m.Seat, true
			g.add(own)
		default:
			g.asked++
			if c.alive(m.Name) {
				g.expected++
			}
			go func() {
				a, err := c.calls.statement(ctx, m.Name, question)
				s := fsm.ClockStatement{Node: m.Seat, At: a.At, Rules: a.Rules}
				if err == nil {
					err = verifyClockStatement(view, tick, m, &s, a.Sig)
				}
				g.replies <- clockReply{statement: s, doubt: a.Doubt, err: err}
			}()
		}
	}
	if !counted {
		return nil, errors.New("this node is not in the committee, so its clock does not count")
	}
	return g.run()
}

// A clockReply is the answer of one node.
type clockReply struct {
	statement fsm.ClockStatement
	doubt     bool
	err       error
}

// A clockCollection collects clock statements.
type clockCollection struct {
	statements []fsm.ClockStatement
	asked      int     // other nodes that were sent a request
	expected   int     // statements to expect
	allowance  int64   // largest difference, in ms, between clocks that agree
	all        bool    // wait for all live nodes: new rules need statements of k, not of a majority
	first      bool    // the cluster has had no tick
	doubting   []uint8 // seats of the nodes that doubt their statements
	replies    chan clockReply
}

func (c *clockCollection) add(r clockReply) {
	c.statements = append(c.statements, r.statement)
	if r.doubt {
		c.doubting = append(c.doubting, r.statement.Node)
	}
}

// agree reports whether all clocks lie within the allowance, so that it hardly matters
// which ones count.
func (c *clockCollection) agree() bool {
	least, most := c.statements[0].At, c.statements[0].At
	for _, s := range c.statements {
		least, most = min(least, s.At), max(most, s.At)
	}
	return most-least <= c.allowance
}

func (c *clockCollection) run() ([]fsm.ClockStatement, error) {
	majority := (c.asked+1)/2 + 1
	var failed []error
	var more, needed <-chan time.Time
	for missing := c.asked; missing > 0; missing-- {
		if len(c.statements) >= max(majority, c.expected) {
			break
		}
		if more == nil && !c.all && len(c.statements) >= majority && c.agree() && c.vouched() {
			more = time.After(extraStatementDelay)
		}
		if needed == nil && len(c.statements) >= majority {
			needed = time.After(neededStatementDelay)
		}
		select {
		case r := <-c.replies:
			if r.err != nil {
				failed = append(failed, r.err)
				continue
			}
			c.add(r)
		case <-more:
			missing = 1
		case <-needed:
			missing = 1
		}
	}
	if len(c.statements) < majority {
		return nil, fmt.Errorf("collect the clocks of a majority: %w", errors.Join(failed...))
	}
	if !c.vouched() {
		return nil, errTimeDoubted
	}
	slices.SortFunc(c.statements, func(a, b fsm.ClockStatement) int { return int(a.Node) - int(b.Node) })
	return c.statements, nil
}

func validTime(at int64) bool { return at > 0 && at <= maxClock }

// verifyClockStatement verifies a peer's signature and adds it to the statement.
func verifyClockStatement(view *fsm.View, tick uint64, m fsm.Member, s *fsm.ClockStatement, sig []byte) error {
	if len(sig) != len(s.Sig) || !validTime(s.At) {
		return fmt.Errorf("%s sent an invalid clock statement", m.Name)
	}
	key, err := signature.CheckPublicKey(m.NodeKey)
	if err != nil {
		return fmt.Errorf("node key of %s: %w", m.Name, err)
	}
	copy(s.Sig[:], sig)
	message := fsm.ClockStatementMessage(view.Cluster(), view.Era(), tick, s.At, s.Rules)
	if !key.Verify(message, &s.Sig) {
		return fmt.Errorf("the clock statement of %s does not verify", m.Name)
	}
	return nil
}

const (
	// maxClockDifference is the difference between this node's clock and the committee's
	// that raises an alarm: a tenth of the clock skew that readings may have.
	maxClockDifference = 30 * time.Second
	// clockAlarmDelay is how long the difference must last. After a pause or a network
	// cut a node first receives old ticks, but only for a moment.
	clockAlarmDelay = 2 * time.Second
	// clockCheck is the interval between two comparisons. Ticks are too rare for them.
	clockCheck = time.Second
	// usualTickAge is how old a tick may be when it arrives over a long link.
	usualTickAge = 2 * time.Second
	// tickJitter is how much the ages of two ticks differ at a node that is not catching up.
	tickJitter = time.Second
)

// tickTime is the committee's time at the newest tick, with the moment when this node
// applied it.
type tickTime struct {
	median int64 // unix ms
	at     time.Time
}

// now returns the committee's time according to this tick.
func (t *tickTime) now() time.Time { return time.UnixMilli(t.median).Add(time.Since(t.at)) }

// keepTime remembers the committee's time at a tick. It ignores ticks that were in Raft's
// log at the start and ticks that arrive while this node catches up, because they are old.
// It runs on Raft's goroutine.
func (n *Node) keepTime(a *appliedEntry) {
	r := n.raft.Load()
	if r == nil || a.index <= n.consensus.replayed.Load() {
		return
	}
	n.clocks.doubt.assess(a.view, n.config.Clock()) // a later assessment would take the tick for younger than it is
	at := Status{Entry: a.view.Number(), Now: a.view.Now(), Leader: n.leader(), CommitIndex: r.CommitIndex(), AppliedIndex: a.index}
	if n.distance(at).exceeds(false, n.config.idleTick) {
		return
	}
	n.noteTick(a.view.Median())
	n.nodeMetrics.ClockAhead(n.ClockError())
}

// noteTick takes over the time of a tick. A late tick looks like a clock that is ahead, and a node that returns may not
// know yet that it is behind. So such a tick counts only if it agrees with one that arrived a while before: the ticks
// of a node that catches up become younger.
func (n *Node) noteTick(median int64) {
	tick := &tickTime{median: median, at: time.Now()}
	if ahead := n.config.Clock().Sub(tick.now()); ahead > max(n.ClockError(), usualTickAge) {
		first := n.doubtedTick
		if first == nil || first.now().Sub(tick.now()).Abs() > tickJitter {
			n.doubtedTick = tick
			return
		}
		if time.Since(first.at) < n.config.idleTick/2 {
			return
		}
	}
	n.doubtedTick = nil
	n.committeeTime.Store(tick)
}

// watchClock compares this node's clock with the committee's time until ctx ends.
func (n *Node) watchClock(ctx context.Context) {
	if confirmed := n.config.ConfirmedTime; !confirmed.IsZero() {
		n.clocks.doubt.confirm(confirmed)
	}
	var wait sync.WaitGroup
	defer wait.Wait()
	wait.Go(func() { n.members.runPerPeer(ctx, n.compareAfterStart) })
	var since time.Time
	for pause(ctx, clockCheck*n.config.timeScale()) {
		n.assessClock() // the wait begins also if no leader requests a statement
		since = n.compareClocks(since, time.Now())
	}
}

// compareClocks raises the alarm once the clocks have differed for a while, and clears it when
// they agree. It takes and returns the time since when they differ, which is zero while they
// agree.
func (n *Node) compareClocks(since, now time.Time) time.Time {
	difference := n.ClockError()
	if difference.Abs() <= maxClockDifference {
		n.alarms.clear(AlarmClock)
		return time.Time{}
	}
	if since.IsZero() {
		return now
	}
	if now.Sub(since) >= clockAlarmDelay && n.alarms.raise(AlarmClock) {
		here := n.config.Clock()
		n.config.Logger.Error("this node's clock and the committee's differ", "ahead", difference,
			"here", here.UTC().Format(time.RFC3339), "committee", here.Add(-difference).UTC().Format(time.RFC3339))
	}
	return since
}

// Clock returns this node's own clock, right or wrong.
func (n *Node) Clock() time.Time { return n.config.Clock() }

// ClockError returns how far this node's clock is ahead of the committee's time. Before the first tick
// it is zero.
func (n *Node) ClockError() time.Duration {
	t := n.committeeTime.Load()
	if t == nil {
		return 0
	}
	return n.config.Clock().Sub(t.now())
}

// Time returns this node's clock, kept within the committee's bounds: at least the time
// of the newest tick plus the time since, and at most the allowance more. Before the
// first tick it returns the node's own clock.
func (n *Node) Time() time.Time {
	own, t := n.config.Clock(), n.committeeTime.Load()
	if t == nil {
		return own
	}
	least := t.now()
	most := least.Add(time.Duration(n.config.Genesis.AllowanceMs) * time.Millisecond)
	switch {
	case own.Before(least):
		return least
	case own.After(most):
		return most
	}
	return own
}
