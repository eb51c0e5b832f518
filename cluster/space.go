package cluster

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// spaceCheck is the time between two measurements of the free disk space, in proportion to Raft's timeout.
const spaceCheck = 3 * time.Second

// watchSpace measures the free space until ctx ends.
func (n *Node) watchSpace(ctx context.Context) {
	if _, given := testdisk.Free(); given {
		n.config.Logger.Warn("TALLYVAULT_TEST_FREE_SPACE replaces the free disk space, so this node does not notice a full disk")
	}
	for {
		if space, err := diskspace.Of(n.config.Dir); err == nil {
			n.space.Store(&space)
		}
		if !pause(ctx, spaceCheck*n.config.timeScale()) {
			return
		}
	}
}

// Space returns the last measurement of the disk that has the node's directory. It never waits for the
// disk. Before the first measurement it returns the zero value.
func (n *Node) Space() diskspace.Space {
	if space := n.space.Load(); space != nil {
		return *space
	}
	return diskspace.Space{}
}
