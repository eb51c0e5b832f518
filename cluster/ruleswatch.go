package cluster

import (
	"context"

	"github.com/tallyvault/tallyvault/fsm"
)

// watchRules ends this node when the committee follows rules that its program does not know.
// A node that applies the activation itself ends there. One that was away, or was started again
// with the old program, may never get that far: the leader then has only snapshots of the new
// rules. It believes more than f members, so that no liar can stop it.
func (n *Node) watchRules(ctx context.Context) {
	n.monitor.changed.until(ctx, func() bool {
		err := unknownRules(n.monitor.list(n.members.peers()), n.members.faulty()+1)
		if err != nil {
			n.fail(err)
		}
		return err != nil
	})
}

// unknownRules returns an error if so many peers follow rules that this program does not know.
func unknownRules(peers []PeerStatus, enough int) error {
	reports := 0
	var unknown error
	for _, p := range peers {
		if !p.Seen || p.Status.Rules == 0 {
			continue
		}
		if err := fsm.KnowsRules(p.Status.Rules, p.Status.Release); err != nil {
			reports, unknown = reports+1, err
		}
	}
	if reports < enough {
		return nil
	}
	return unknown
}
