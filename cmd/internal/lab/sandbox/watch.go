package sandbox

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
)

// leaderFile is a link to the file with the process id of the leader.
const leaderFile = "leader.pid"

// watchEvery is the time between two looks at the processes and the leader.
const watchEvery = 500 * time.Millisecond

// watch reports processes that end and changes of the leader, until ctx ends. It restarts nothing
// unasked: the person wants to see how the committee does without a node.
func (s *sandbox) watch(ctx context.Context, node *client.Client) error {
	for range wait.Ticks(ctx, watchEvery) {
		for _, ended := range s.servers.takeEnded() {
			s.print("\n%s has ended; its log is %s.\nTo start it again, in a connected terminal:\n%s", ended.name, ended.logFile(), commandLines("dev --revive"))
		}
		if err := s.reviveOnRequest(ctx); err != nil {
			return err
		}
		before := s.leader
		if s.findLeader(ctx, node) == nil && s.leader != before {
			s.print("%s is the leader now.", s.leader)
		}
		if !s.sh.has(recordFile) {
			return errors.New("the directory of the sandbox was moved or removed, so it has stopped")
		}
	}
	return nil
}

// findLeader reads who leads, and keeps leaderFile true.
func (s *sandbox) findLeader(ctx context.Context, node *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	status, err := node.Status(ctx)
	if err != nil || status.Leader == s.leader {
		return err
	}
	if !slices.ContainsFunc(s.kind.committee().organisations, func(o organisation) bool { return o.name == status.Leader }) {
		return nil // an election is running, or the person has added this node
	}
	s.leader = status.Leader
	return link(pidFile(s.leader), s.sh.path(leaderFile))
}

func (s *sandbox) forgetLeader() {
	_ = os.Remove(s.sh.path(leaderFile)) // it may not exist yet
}
