package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// handOver gives the leadership to an active member with a vote. It tries each of them once, the best one first, because a
// status may be old or false. Raft's own choice could be a node that leaves, or a dead one.
func (n *Node) handOver(ctx context.Context, r *raft.Raft) {
	voters := slices.DeleteFunc(n.activePeers(), func(p PeerStatus) bool { return lacksVote(n.servers, p.Name) })
	slices.SortStableFunc(voters, compareSuccessors)
	for _, successor := range voters {
		err := transferTo(ctx, r, successor.Name)
		if err == nil || r.State() != raft.Leader {
			return
		}
		n.config.Logger.Info("could not transfer the leadership", "peer", successor.Name, "error", err)
		if ctx.Err() != nil {
			return
		}
	}
}

// compareSuccessors puts ready peers first and unreachable ones last, and then prefers the newest state.
func compareSuccessors(a, b PeerStatus) int {
	rank := func(p PeerStatus) int {
		if !p.Reached {
			return 2
		}
		return min(len(p.Status.NotReady), 1)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Status.Entry, a.Status.Entry))
}

// transferTo makes one attempt, as soon as Raft has ended the one before. Raft may never answer if it stops first.
func transferTo(ctx context.Context, r *raft.Raft, successor string) error {
	transfer := func() error {
		return r.LeadershipTransferToServer(raft.ServerID(successor), raft.ServerAddress(successor)).Error()
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-spawn(transfer):
			if !errors.Is(err, raft.ErrLeadershipTransferInProgress) || !pause(ctx, callPause) {
				return err
			}
		}
	}
}
