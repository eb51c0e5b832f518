package client

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// committee has the members that the client knows: those of the genesis, or of the newest policy chain that
// it has verified. All endpoints share it, so a node cannot hide a change that another one has proven.
type committee struct {
	genesis    *genesis.Signed
	configured []string // the URLs in the client's Config
	now        func() time.Time
	fixed      bool // whether the committee never enters another era

	mu         sync.Mutex
	origin     string // of the newest era that the client knows
	era        uint64
	changes    int // in that era, as far as the client knows
	members    []member
	former     []member // of earlier eras
	recoveries []Recovery
	left       chan struct{} // closed when the client leaves the era
}

type member struct {
	name, url string
	address   string // the URL in the form of addressIn
	key       [32]byte
}

func newCommittee(g *genesis.Signed) *committee {
	k := &committee{genesis: g, origin: g.Origin(), era: uint64(len(g.Eras())), left: make(chan struct{})}
	for _, n := range g.Nodes {
		k.members = append(k.members, member{n.Name, n.APIAddress, addressIn(n.APIAddress), n.NodeKey})
	}
	for _, e := range g.Eras() {
		k.recoveries = append(k.recoveries, Recovery{e.ID(), e.Start.Size})
	}
	return k
}

// fixedCopy returns a committee with the same members that stays in its era.
func (k *committee) fixedCopy() *committee {
	k.mu.Lock()
	defer k.mu.Unlock()
	return &committee{genesis: k.genesis, fixed: true, origin: k.origin, era: k.era, changes: k.changes, members: k.members, recoveries: k.recoveries}
}

// learn verifies a chain and takes over its newest committee, unless the client knows a newer one. The highest
// era wins, once the era before has stopped; see checkLeave.
func (k *committee) learn(ctx context.Context, chain api.PolicyChain) error {
	history, err := chain.History(k.genesis)
	if err != nil {
		return err
	}
	if next := history.Newest(); next.Era > uint64(len(k.knownRecoveries())) && !k.fixed {
		if err := k.checkLeave(ctx, next); err != nil {
			return err
		}
	}
	return k.adopt(history)
}

// adopt takes over the newest committee of a verified history.
func (k *committee) adopt(history *proof.History) error {
	newest, changes := history.Newest(), map[uint64]int{} // by era
	var recoveries []Recovery
	for _, version := range history.Versions()[1:] {
		if version.Era > uint64(len(recoveries)) {
			recoveries = append(recoveries, Recovery{genesis.EraIn(version.Policy.Origin), version.From - 1})
		} else {
			changes[version.Era]++
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if newest.Era >= k.era && !slices.Equal(recoveries[:len(k.recoveries)], k.recoveries) {
		return ErrTwoEras
	}
	if newest.Era < k.era || newest.Era == k.era && changes[k.era] <= k.changes || newest.Era > k.era && k.fixed {
		return nil
	}
	if newest.Era > k.era {
		if changes[k.era] < k.changes {
			return ErrOldSeats
		}
		k.former = append(k.former, k.members...)
		close(k.left)
		k.left = make(chan struct{})
	}
	k.origin, k.era, k.changes, k.members, k.recoveries = newest.Policy.Origin, newest.Era, changes[newest.Era], nil, recoveries
	for _, n := range newest.Nodes {
		k.members = append(k.members, member{n.Node, n.APIAddress, addressIn(n.APIAddress), n.NodeKey})
	}
	return nil
}

// current returns the id of the era and its members.
func (k *committee) current() (era string, members []member) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return genesis.EraIn(k.origin), k.members
}

func (k *committee) knownRecoveries() []Recovery {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.recoveries)
}

// wasMemberAt reports whether a member of an earlier era had an address.
func (k *committee) wasMemberAt(address string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.former, func(m member) bool { return m.address == address })
}

// eraID returns the id of the newest era that the client knows.
func (k *committee) eraID() string {
	era, _ := k.current()
	return era
}

// key returns the node key of a member. It is an [api.NodeKeys].
func (k *committee) key(node string) (key [32]byte, known bool) {
	_, members := k.current()
	for _, m := range members {
		if m.name == node {
			return m.key, true
		}
	}
	return key, false
}

// at returns the member with an address, or "" if the address is that of no member, such as a load balancer's.
func (k *committee) at(address string) string {
	_, members := k.current()
	for _, m := range members {
		if m.address == address {
			return m.name
		}
	}
	return ""
}

// addressIn returns host, port and path of a URL in one form, so that two spellings of an address are equal.
func addressIn(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return raw // no endpoint has such an address
	}
	port := u.Port()
	if port == "" {
		port = "443"
	}
	return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".") + ":" + port + strings.TrimSuffix(u.Path, "/")
}
