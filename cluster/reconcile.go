package cluster

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// A configurationStep brings Raft's configuration one step closer to the state.
type configurationStep struct {
	kind stepKind
	node string
}

type stepKind int

const (
	stepNone stepKind = iota
	stepAddNonvoter
	stepAddVoter
	stepRemove
	stepTransfer
)

// nextStep compares the members in the state with Raft's configuration. self is the
// leader, near reports whether a node is alive and has caught up, and alive whether it
// answers.
//
// A new node gets its vote before the old one is removed, so that the cluster tolerates
// as many failures in between as before. If the old node is dead, it is removed first;
// then nothing depends on the new node staying alive between the two steps. A leader that
// was replaced gives the new node its vote, which its successor may need, and transfers the
// leadership. The successor continues.
func nextStep(members []fsm.Member, configuration raft.Configuration, self string, alive, near func(string) bool) configurationStep {
	standing := map[string]string{}
	suffrage := map[string]raft.ServerSuffrage{}
	for _, m := range members {
		standing[m.Name] = m.Standing()
	}
	for _, s := range configuration.Servers {
		suffrage[string(s.ID)] = s.Suffrage
	}
	var ready, late []string // active nodes without a vote
	for _, m := range members {
		has, listed := suffrage[m.Name]
		switch {
		case standing[m.Name] == fsm.Retired:
		case !listed:
			return configurationStep{stepAddNonvoter, m.Name}
		case standing[m.Name] == fsm.Active && has != raft.Voter && near(m.Name):
			ready = append(ready, m.Name)
		case standing[m.Name] == fsm.Active && has != raft.Voter:
			late = append(late, m.Name)
		}
	}
	if standing[self] != fsm.Active {
		if len(ready) > 0 {
			return configurationStep{stepAddVoter, ready[0]}
		}
		return configurationStep{stepTransfer, self}
	}
	for _, s := range configuration.Servers {
		name := string(s.ID)
		if now := standing[name]; now == fsm.Active || now == fsm.Joining {
			continue
		}
		if s.Suffrage != raft.Voter || !alive(name) || len(ready)+len(late) == 0 {
			return configurationStep{stepRemove, name}
		}
	}
	if len(ready) > 0 {
		return configurationStep{stepAddVoter, ready[0]}
	}
	return configurationStep{}
}

// errReplaced ends the leadership of a node that was replaced.
var errReplaced = errors.New("this node leaves the committee and hands over the lead")

// reconcile changes Raft's configuration to match the state, one change at a time, until
// ctx ends. Only a leadership does this: it began behind Raft's barrier, so the state it
// reads is committed.
func (l *leadership) reconcile(ctx context.Context) {
	for {
		// The next step may depend on a peer's status, or on a peer that stops answering.
		changed := l.monitor.changed.next()
		future := l.raft.GetConfiguration()
		view := l.replica.view.Load()
		near := func(peer string) bool { return l.monitor.caughtUp(peer, view.Number()) }
		next := nextStep(view.Members(), future.Configuration(), l.clocks.self, l.monitor.alive, near)
		if next.kind == stepTransfer {
			l.stop(errReplaced)
			return
		}
		if next.kind != stepNone {
			if err := l.changeConfiguration(next, future.Index()); err != nil {
				l.log.Warn("could not change Raft's configuration yet", "step", next.kind.String(), "node", next.node, "error", err)
				if !pause(ctx, reconcilePause) {
					return
				}
			} else {
				l.log.Info("changed Raft's configuration", "step", next.kind.String(), "node", next.node)
				l.replica.configurationChanged.fire()
			}
			continue
		}
		if !await(ctx, changed) {
			return
		}
	}
}

func (k stepKind) String() string {
	return [...]string{"none", "add non-voter", "add voter", "remove", "transfer"}[k]
}

// changeConfiguration makes one change, unless Raft's configuration has changed since it
// was read.
func (l *leadership) changeConfiguration(next configurationStep, configuration uint64) error {
	id, address := raft.ServerID(next.node), raft.ServerAddress(next.node)
	switch next.kind {
	case stepAddNonvoter:
		return l.awaitFuture(l.raft.AddNonvoter(id, address, configuration, reconcileTimeout))
	case stepAddVoter:
		return l.awaitFuture(l.raft.AddVoter(id, address, configuration, reconcileTimeout))
	case stepRemove:
		return l.awaitFuture(l.raft.RemoveServer(id, configuration, reconcileTimeout))
	case stepNone, stepTransfer:
	}
	return nil
}
