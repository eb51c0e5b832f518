package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
)

// Limits for the steps of stopping. Together they stay below the 60 s after which systemd
// kills the process.
const (
	// drainFor is how long a stopping node waits for its pending commands.
	drainFor = 3 * time.Second
	// transferFor is how long it waits for its leadership to end, and then again for
	// another node to take over.
	transferFor = 3 * time.Second
	// closeCallsFor is how long it waits for calls from peers to end.
	closeCallsFor = time.Second
	// hangUpAfter is how long Raft may wait for peers while it stops. Then the peer port
	// closes, because a peer that does not answer would hold Raft for 10 s.
	hangUpAfter = 2 * time.Second
	// stopRaftFor is how long the node waits for Raft to stop.
	stopRaftFor = 15 * time.Second
	// stopRestFor is how long it waits for its other goroutines and for the stores to close.
	stopRestFor = 15 * time.Second
	// notifyBuffer is the number of leadership changes that may wait to be read. Raft
	// must never block on this channel.
	notifyBuffer = 64
)

// Run takes part in the cluster until ctx ends or a fatal error occurs, and returns that
// error. It may be called once. After a fatal error the node stops at once; when ctx ends
// it first drains and transfers its leadership.
//
// When Run returns a [*HungDiskError], goroutines of the node are still waiting for its
// disk, so the process must end.
func (n *Node) Run(ctx context.Context) error {
	if n.config.DryRun {
		return errDryRun
	}
	ended := spawn(func() error { return n.run(ctx) })
	look := time.NewTicker(n.disk.every)
	defer look.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-look.C:
			if err := n.disk.check(); err != nil {
				// The port closes first, because Raft's heartbeats would keep the
				// leadership here. Nothing before this may touch a disk, not even a log.
				n.port.Close()
				n.fail(err)
				return err
			}
		}
	}
}

func (n *Node) run(ctx context.Context) error {
	running, cancel := context.WithCancel(context.Background())
	defer cancel()
	var wait sync.WaitGroup
	go n.watchSpace(running) // nothing waits for it, because it hangs with the disk
	n.dir.removeReceived()
	wait.Go(func() { n.watchStorage(running) })
	n.suspectTail()
	wait.Go(func() { n.scrubber.Run(running) })
	server := n.peerServer()
	server.RegisterOnShutdown(n.monitor.endStreams)
	wait.Go(func() {
		if err := n.port.Run(); err != nil {
			n.fail(err)
		}
	})
	wait.Go(func() {
		if err := server.Serve(n.port.Calls()); err != nil && !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			n.fail(fmt.Errorf("serve peers: %w", err))
		}
	})
	run, err := n.startRaft(ctx)
	if run != nil {
		n.raft.Store(run.raft)
		n.background(running, &wait, run)
	} else if err != nil {
		n.fail(err)
	}
	select {
	case <-ctx.Done():
	case err = <-n.failed:
	}
	n.draining.Store(true)
	if run != nil && err == nil {
		n.transferLeadership()
	}
	stopping := n.shutdown(server, cancel, &wait)
	if err != nil && stopping != nil {
		// The stores report their first error again when they close.
		n.config.Logger.Info("stopped after an error", "error", stopping)
		return err
	}
	return errors.Join(err, stopping)
}

// startRaft starts Raft as soon as this node may take part. It returns nil when ctx ends
// or another part of the node fails first.
func (n *Node) startRaft(ctx context.Context) (*raftRun, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	allowed := spawn(func() error {
		if err := n.awaitStart(ctx); err != nil {
			return err
		}
		return n.awaitTail(ctx)
	})
	select {
	case err := <-allowed:
		if ctx.Err() != nil {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	case err := <-n.failed:
		n.fail(err)
		cancel()
		n.config.Logger.Debug("stopped waiting to take part", "error", <-allowed)
		return nil, nil
	}
	return n.openRaft(ctx)
}

// openRaft opens Raft, which may restore a large snapshot. When ctx ends first, openRaft
// returns nil, and shutdown stops Raft once it is open.
func (n *Node) openRaft(ctx context.Context) (*raftRun, error) {
	var run *raftRun
	opened := spawn(func() (err error) {
		run, err = n.consensus.open()
		return err
	})
	select {
	case err := <-opened:
		return run, err
	case <-ctx.Done():
		return nil, nil
	}
}

// background starts the goroutines that run beside Raft.
func (n *Node) background(ctx context.Context, wait *sync.WaitGroup, run *raftRun) {
	begin := func(f func(context.Context)) { wait.Go(func() { f(ctx) }) }
	begin(func(ctx context.Context) { n.runRaft(ctx, run) })
	begin(n.confirmDirectory)
	begin(n.finality.run)
	begin(n.witnessing.Run)
	begin(func(ctx context.Context) { n.members.runPerPeer(ctx, n.followWitnessing) })
	begin(n.watchLeader)
	begin(n.leadOnlyWithHistory)
	begin(n.watchClock)
	begin(n.watchRules)
	begin(n.watchSnapshots)
	fill := &backfill{
		replica: n.replica, missing: missingRecords{journal: n.journal}, peers: n.members.peers, calls: n.calls, patience: backfillPatience,
		fail: n.fail, log: n.config.Logger,
	}
	begin(fill.run)
	begin(func(ctx context.Context) {
		n.members.runPerPeer(ctx, func(ctx context.Context, peer string) { n.monitor.watch(ctx, n.calls, peer) })
	})
	begin(n.followConfiguration)
	begin(n.leaveWhenReleased)
	begin(n.watchRemoval)
	begin(n.compactForJoining)
	begin(n.renewRefusedSnapshots)
	begin(n.watchEra)
	begin(n.auditor.run)
	begin(n.epochTotals.run)
	begin(n.finality.flushAtRest)
	begin(n.statements.run)
	begin(n.economy.run)
}

// transferLeadership waits for pending commands and then gives the leadership to another
// node, so that the cluster does not have to wait for an election timeout.
func (n *Node) transferLeadership() {
	draining, cancel := context.WithTimeout(context.Background(), drainFor)
	defer cancel()
	n.pending.empty.until(draining, func() bool { return n.pending.len() == 0 })
	l := n.leadership.Load()
	if l == nil {
		return
	}
	// No entry may be proposed during the transfer: one that Raft refused then would
	// leave a hole in the numbers of this term.
	l.stop(errStopping)
	// Without a quorum the proposed entries stay open, and so does the leadership, until
	// Raft stops.
	err := within(transferFor, "this leadership", func() error { <-l.ended; return nil })
	if err != nil {
		n.config.Logger.Info("could not transfer the leadership", "error", err)
		return
	}
	transferring, done := context.WithTimeout(context.Background(), transferFor)
	defer done()
	n.handOver(transferring, l.raft)
}

// within returns the result of f, or an error after the limit. f then continues in its
// goroutine.
func within(limit time.Duration, step string, f func() error) error {
	select {
	case err := <-spawn(f):
		return err
	case <-time.After(limit):
		return fmt.Errorf("%s has not ended within %s", step, limit)
	}
}

var errStopping = errors.New("this node is stopping")

// shutdown ends everything in order: calls from peers, Raft, the node's own goroutines,
// and last the stores that all of them use. After an error goroutines may still write, so
// the stores stay open until the process ends.
func (n *Node) shutdown(server *http.Server, cancel context.CancelFunc, wait *sync.WaitGroup) error {
	closing, done := context.WithTimeout(context.Background(), closeCallsFor)
	defer done()
	if server.Shutdown(closing) != nil {
		_ = server.Close()
	}
	hangUp := time.AfterFunc(hangUpAfter, n.port.Close)
	defer hangUp.Stop()
	n.replica.stopping.Store(true)
	if err := within(stopRaftFor, "Raft", n.consensus.close); err != nil {
		return err
	}
	close(n.raftStopped)
	cancel()
	return within(stopRestFor, "the work of this node", func() error {
		n.port.Close()
		n.calls.client.CloseIdleConnections()
		wait.Wait()
		n.replica.digests.wait()
		return errors.Join(n.savePolicyChain(), n.Close())
	})
}

// stopRaft stops Raft, with a time limit because it may hang in a write to a broken disk.
func stopRaft(r *raft.Raft) error {
	return within(stopRaftFor, "Raft", func() error { return r.Shutdown().Error() })
}

// peerServer returns the HTTP server for calls from other nodes. The port extends its limits while bytes move.
func (n *Node) peerServer() *http.Server {
	server := &http.Server{
		Handler: n.peerHandler(), ConnContext: peer.WithCaller,
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second,
		WriteTimeout: 2 * time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 8 << 10,
		ErrorLog: slog.NewLogLogger(n.config.Logger.Handler(), slog.LevelDebug),
	}
	n.port.Share(server)
	return server
}
