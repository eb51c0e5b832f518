package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ErrOtherCommittee means that a policy chain contradicts one that the client has verified before. The keys of nodes
// that have left may have signed it.
var ErrOtherCommittee = errors.New("it does not continue the changes of the committee that the client knows (runbooks/replace-node.md#a-client-finds-no-node)")

// committee has the members that the client knows: those of the genesis, or of the newest policy chain that
// it has verified. All endpoints share it, so a node cannot hide a change that another one has proven.
type committee struct {
	genesis    *genesis.Signed
	configured []string // the URLs in the client's Config
	now        func() time.Time
	fixed      bool       // whether the committee never enters another era
	memory     *chainFile // nil if nothing is remembered
	pins       *pinStore

	connections *Connections

	mu         sync.Mutex
	origin     string // of the newest era that the client knows
	version    version
	policy     [32]byte // hash of that version's policy, if it has changes
	members    []member
	former     []member // all that were members before, and perhaps still are
	recoveries []Recovery
	left       chan struct{} // closed when the client leaves the era
}

// A version is a place in a policy chain.
type version struct {
	era     uint64
	changes int // of the committee in that era
}

func (v version) after(other version) bool {
	if v.era != other.era {
		return v.era > other.era
	}
	return v.changes > other.changes
}

// newestOf returns the place of the last policy.
func newestOf(policies []proof.PolicyVersion) version {
	era := policies[len(policies)-1].Era
	return version{era: era, changes: len(inEra(policies, era)) - 1}
}

// inEra returns the policies of an era: the one with which it began, and one for each change.
func inEra(policies []proof.PolicyVersion, era uint64) []proof.PolicyVersion {
	return slices.DeleteFunc(slices.Clone(policies), func(p proof.PolicyVersion) bool { return p.Era != era })
}

type member struct {
	name, url string
	address   string // the URL in the form of addressIn
	key       [32]byte
}

func membersOf(policy proof.PolicyVersion) []member {
	var members []member
	for _, n := range policy.Nodes {
		members = append(members, member{n.Node, n.APIAddress, addressIn(n.APIAddress), n.NodeKey})
	}
	return members
}

func newCommittee(g *genesis.Signed) *committee {
	k := &committee{genesis: g, origin: g.Origin(), version: version{era: uint64(len(g.Eras()))}, left: make(chan struct{})}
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
	return &committee{
		genesis: k.genesis, fixed: true, origin: k.origin, version: k.version, policy: k.policy,
		members: k.members, recoveries: k.recoveries, pins: &pinStore{}, connections: k.connections,
	}
}

// learn verifies a chain, takes over its newest committee and remembers it, unless the client knows a newer one. The highest
// era wins, once the era before has stopped; see checkLeave.
func (k *committee) learn(ctx context.Context, chain api.PolicyChain) error {
	history, err := chain.History(k.genesis)
	if err != nil {
		return err
	}
	before := k.known()
	if next := history.Newest(); next.Era > before.era && !k.fixed {
		if err := k.checkLeave(ctx, next); err != nil {
			return err
		}
	}
	policies := history.Versions()
	if err := k.adopt(policies); err != nil {
		return err
	}
	if newest := newestOf(policies); newest.after(before) && k.memory != nil {
		k.memory.write(chain.Chain, newest)
	}
	return nil
}

// recall takes over the remembered changes of the client's era. If a later era is remembered, it returns the addresses
// of its members: the client enters that era only after the checks of checkLeave.
func (k *committee) recall() (later []string) {
	policies := k.memory.read()
	era := k.known().era
	if policies == nil || newestOf(policies).era < era {
		return nil
	}
	if newest := policies[len(policies)-1]; newest.Era > era {
		for _, m := range membersOf(newest) {
			later = append(later, m.url)
		}
	}
	upToEra := slices.DeleteFunc(policies, func(p proof.PolicyVersion) bool { return p.Era > era })
	if k.adopt(upToEra) != nil {
		return nil // the genesis file has another era with that number, and people have chosen it
	}
	return later
}

// adopt takes over the last of the policies that a verified chain has proven.
func (k *committee) adopt(policies []proof.PolicyVersion) error {
	newest := newestOf(policies)
	recoveries := recoveriesIn(policies)
	k.mu.Lock()
	defer k.mu.Unlock()
	if newest.era >= k.version.era && !slices.Equal(recoveries[:len(k.recoveries)], k.recoveries) {
		return ErrTwoEras
	}
	newEra := newest.era > k.version.era
	if newest.era < k.version.era || newEra && k.fixed {
		return nil
	}
	if err := k.checkContinues(policies, newEra); err != nil || !newest.after(k.version) {
		return err
	}
	if newEra {
		close(k.left)
		k.left = make(chan struct{})
	}
	k.former = slices.Clone(k.members)
	for _, p := range policies {
		k.former = append(k.former, membersOf(p)...)
	}
	last := policies[len(policies)-1]
	k.origin = last.Policy.Origin
	k.version = newest
	k.policy = last.Policy.Hash()
	k.members = membersOf(last)
	k.recoveries = recoveries
	return nil
}

// checkContinues returns an error if a chain contradicts the known changes of the client's era. One that ends
// before them is only old, unless it goes on in a new era.
func (k *committee) checkContinues(policies []proof.PolicyVersion, newEra bool) error {
	changes := k.version.changes
	theirs := inEra(policies, k.version.era)
	switch {
	case changes == 0:
		return nil
	case len(theirs) <= changes && newEra:
		return ErrOldSeats
	case len(theirs) <= changes || theirs[changes].Policy.Hash() == k.policy:
		return nil
	case k.memory != nil:
		return fmt.Errorf("%w; it remembers them in %s", ErrOtherCommittee, k.memory.path)
	}
	return ErrOtherCommittee
}

func recoveriesIn(policies []proof.PolicyVersion) []Recovery {
	var recoveries []Recovery
	for _, p := range policies {
		if p.Era > uint64(len(recoveries)) {
			recoveries = append(recoveries, Recovery{genesis.EraIn(p.Policy.Origin), p.From - 1})
		}
	}
	return recoveries
}

// known returns how far the client has verified the chain.
func (k *committee) known() version {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.version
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

// wasMemberAt reports whether an earlier member had an address.
func (k *committee) wasMemberAt(address string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.former, func(m member) bool { return m.address == address })
}

// hasLeft reports whether a node was a member, and is none any more.
func (k *committee) hasLeft(node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	named := func(m member) bool { return m.name == node }
	return !slices.ContainsFunc(k.members, named) && slices.ContainsFunc(k.former, named)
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
