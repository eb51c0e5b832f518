package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A snapshot proves its state, and Raft's index and term come with it only on the leader's word. With a false index, the
// receiver would miss entries, or apply some twice. With a false term, its log would fit no other. So other members must
// have had as many leaves after that index, and an entry of that term there.

// maxPlaces is how many places a node remembers, at least.
const maxPlaces = 1 << 15

// A place is the number of leaves after an entry of Raft's log.
type place struct{ index, term, size uint64 }

// places are the places after the latest applied entries.
type places struct {
	mu   sync.Mutex
	list []place // in order
}

func (p *places) add(x place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) >= 2*maxPlaces {
		p.list = slices.Clone(p.list[maxPlaces:])
	}
	p.list = append(p.list, x)
}

// restart forgets all places but that of a snapshot.
func (p *places) restart(x place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = []place{x}
}

// at returns the place after an entry that was applied. It is that of an earlier entry if this one has no command.
func (p *places) at(index uint64) (found place, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.list); n == 0 || p.list[n-1].index < index {
		return place{}, false
	}
	i, exact := slices.BinarySearchFunc(p.list, index, func(x place, index uint64) int { return int(x.index) - int(index) })
	if !exact {
		i--
	}
	if i < 0 {
		return place{}, false
	}
	return p.list[i], true
}

func (n *Node) servePlace(w http.ResponseWriter, r *http.Request) error {
	index, err := strconv.ParseUint(r.FormValue("index"), 10, 64)
	if err != nil {
		return fmt.Errorf("index: %w", err)
	}
	x, known := n.replica.places.at(index)
	if known && x.index < index {
		var l raft.Log
		known = n.raftStore.GetLog(index, &l) == nil
		x.term = l.Term
	}
	if !known {
		return &callError{http.StatusNotFound, "this node does not remember that entry"}
	}
	return writeJSON(w, placeAnswer{x.size, x.term})
}

// checkPlace implements snapshotHost. It returns an error unless f members other than the leader confirm that there were
// so many leaves after an entry of Raft's log, which has that term.
func (n *Node) checkPlace(x place) error {
	leader, missing := n.leader(), n.members.faulty()
	var failed []error
	for _, peer := range n.members.peers() {
		if missing == 0 {
			return nil
		}
		if peer == leader {
			continue
		}
		ctx, cancel := transfer.WithTimeout(context.Background(), callTimeout)
		there, err := n.calls.place(ctx, peer, x.index)
		cancel()
		switch {
		case err != nil:
			failed = append(failed, err)
		case there != x:
			failed = append(failed, fmt.Errorf("%s had %d leaves after an entry of term %d", peer, there.size, there.term))
		default:
			missing--
		}
	}
	if missing == 0 {
		return nil
	}
	return fmt.Errorf("no other member confirms that there were %d leaves after entry %d of term %d in Raft's log: %w", x.size, x.index, x.term, errors.Join(failed...))
}

// renewalPause limits the snapshots that a hostile follower can cause.
const renewalPause = 30 * time.Second

// renewRefusedSnapshots takes a new snapshot when a follower has refused this node's last one, until ctx ends. Members forget
// old places when they restart, and a quiet committee takes its next snapshot only after many minutes.
func (n *Node) renewRefusedSnapshots(ctx context.Context) {
	for await(ctx, n.followerRefused.next()) {
		if err := takeSnapshot(ctx, n.raft.Load()); err != nil {
			n.config.Logger.Debug("could not take a snapshot in the place of a refused one", "error", err)
		}
		if !pause(ctx, renewalPause) {
			return
		}
	}
}
