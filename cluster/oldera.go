package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// eraWait is how long a starting node waits for the search for a newer era. A silent peer delays the first vote by this time.
const eraWait = time.Second

// An OldNode is the directory of a node whose era ends.
type OldNode struct {
	Name string
	// Successor is the id of the era for which the node was stopped before, or "".
	Successor string
}

// ReadOldNode checks that a directory belongs to a stopped node of e's cluster, in another era.
func ReadOldNode(dir string, e *genesis.SignedEra) (OldNode, error) {
	d := dataDir(dir)
	own, err := d.readOwner()
	switch {
	case err != nil:
		return OldNode{}, err
	case own.Cluster != fmt.Sprintf("%x", e.Cluster):
		return OldNode{}, fmt.Errorf("%s is a node of another cluster", dir)
	case own.Era == e.ID():
		return OldNode{}, fmt.Errorf("%s is a node of this very era", dir)
	case eraNumber(own.Era) > e.Number:
		return OldNode{}, fmt.Errorf("%s is a node of era %s, which is newer than era %d in the file", dir, own.Era, e.Number)
	case InUse(dir):
		return OldNode{}, fmt.Errorf("node %s runs: stop it first", own.Node)
	}
	old := OldNode{Name: own.Node}
	if removed, ok := errors.AsType[*RemovedError](d.checkNotRemoved(own.Node)); ok {
		old.Successor = removed.Era
	}
	return old, nil
}

// eraNumber returns the number in the id of an era.
func eraNumber(id string) uint64 {
	text, _, _ := strings.Cut(id, "-")
	number, _ := strconv.ParseUint(text, 10, 64) // the node has written the id itself
	return number
}

// Retire stops the node of a directory for good, because new nodes continue in an era.
func Retire(dir string, e *genesis.SignedEra) error {
	old, err := ReadOldNode(dir, e)
	if err != nil {
		return fmt.Errorf("stop the old node: %w", err)
	}
	return writeStamped(dataDir(dir).removed(), &RemovedError{Node: old.Name, Size: e.Start.Size, Era: e.ID()})
}

// readOwner reads the owner of a directory that no newer release has written.
func (d dataDir) readOwner() (own owner, err error) {
	if err := CheckVersions(string(d)); err != nil {
		return own, err
	}
	data, err := limited.ReadSmall(d.identity())
	if err != nil {
		return own, fmt.Errorf("%s is no directory of a node that has run: %w", d, err)
	}
	if err := json.Unmarshal(data, &own); err != nil {
		return own, fmt.Errorf("%s is corrupt: %w", d.identity(), err)
	}
	return own, nil
}

// watchEra ends a node that has no leader once it finds a newer era.
func (n *Node) watchEra(ctx context.Context) {
	for n.config.ChainAt != nil && n.awaitLeaderless(ctx) {
		if e := n.findNewerEra(ctx); e != nil && n.leader() == "" {
			n.endInEra(e)
			return
		}
	}
}

func (n *Node) endInEra(e *genesis.SignedEra) { n.endAsRemoved(n.removedByEra(e)) }

func (n *Node) removedByEra(e *genesis.SignedEra) *RemovedError {
	return &RemovedError{Node: n.self.Name, Size: e.Start.Size, Era: e.ID()}
}

// findNewerEra returns an era after that of this node, if the API address of a peer proves one.
func (n *Node) findNewerEra(ctx context.Context) *genesis.SignedEra {
	if n.config.ChainAt == nil {
		return nil
	}
	ctx, cancel := transfer.WithTimeout(ctx, callTimeout)
	defer cancel()
	members := n.members.all()
	found := make([]*genesis.SignedEra, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		if m.Standing() != fsm.Retired { // its own address too, since that may lead to a new machine by now
			calls.Go(func() {
				if steps, err := n.config.ChainAt(ctx, m.APIAddress); err == nil {
					found[i] = successorIn(steps, n.config.Genesis, members)
				}
				if found[i] != nil {
					cancel() // a starting node would begin to vote while a silent address is awaited
				}
			})
		}
	}
	calls.Wait()
	return cmp.Or(found...)
}

// successorIn returns the era that a chain proves to follow g's, or nil.
func successorIn(steps []proof.Step, g *genesis.Signed, members []fsm.Member) *genesis.SignedEra {
	newest, err := g.Follow(steps)
	if err != nil || len(newest.Eras()) <= len(g.Eras()) {
		return nil
	}
	history, err := g.VerifyChain(steps)
	if err != nil {
		return nil
	}
	e := newest.Eras()[len(g.Eras())]
	// An era that follows a rival of g's needs only the sheets of an earlier committee, so it stops no node.
	if e.Previous != g.Era() || !signedByCurrentSeats(e, history.Versions(), members) {
		return nil
	}
	return e
}

// signedByCurrentSeats reports whether the seats that sign an era are not outdated. A chain can leave out the last changes of the
// committee, and the sheets of replaced nodes must not stop it. So the chain must pass through the committee that this node
// knows, or the sheets must be those of that committee.
func signedByCurrentSeats(e *genesis.SignedEra, chain []proof.PolicyVersion, members []fsm.Member) bool {
	var active []proof.PolicyNode
	for _, m := range members {
		if m.Standing() == fsm.Active {
			active = append(active, m.InPolicy(m.Seat))
		}
	}
	passes := slices.ContainsFunc(chain, func(v proof.PolicyVersion) bool { return v.Era < e.Number && slices.Equal(v.Nodes, active) })
	return passes || proof.CheckRecovery(active, e.RecoverySigners) == nil
}
