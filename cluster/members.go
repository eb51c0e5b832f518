package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// A memberList holds the members of the cluster, from the newest state that this node
// ever applied. It is kept in a file for two reasons: a starting node needs its peers
// before it has replayed its log, and it verifies its last published checkpoint by the
// committee of that time.
//
// A joining node has no state yet, so it starts with the list of a peer, because it must
// know which nodes to contact. It replaces this list as soon as its own state contains
// the node itself as a member, regardless of the peer's entry number.
//
// The peer port accepts active and joining members, and members that Raft's configuration
// still contains, so that a replaced node can leave in order.
type memberList struct {
	self    string
	path    string
	disk    dryrun.Disk
	genesis *genesis.Signed
	moved   map[string]string // new addresses of members by name; see Config.MovedPeers
	lost    error             // why a missing file could not be made again at the start, or nil
	changed signal            // fires when a member or Raft's configuration has changed

	mu       sync.Mutex
	entry    uint64       // number of the entry that this list comes from
	members  []fsm.Member // by seat
	changes  []fsm.Change
	fromPeer bool     // the list comes from a peer, and no state of this node has confirmed it
	servers  []string // members of Raft's configuration
	// contacts are the nodes that a joining node may contact before it has a member list.
	// They include the node itself.
	contacts []genesis.Node
	port     *peer.Port // nil until it is open
}

// adoptState replaces the list by that of a state, unless an earlier run had a newer one:
// a node that replays its log passes old states again. The list is on disk when
// adoptState returns, so no decision that relies on it can outlive it.
func (l *memberList) adoptState(view *fsm.View) error {
	return l.replace(membersFile{Entry: view.Number(), Members: view.Members(), Changes: view.Changes()})
}

// adoptFromPeer replaces the list by that of a peer, for a node without a state.
func (l *memberList) adoptFromPeer(file membersFile) error {
	file.FromPeer = true
	return l.replace(file)
}

// unconfirmed reports whether the list comes from a peer and no state of this node has
// confirmed it.
func (l *memberList) unconfirmed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fromPeer
}

// replace stores a newer list. The caller must not use next afterwards.
func (l *memberList) replace(next membersFile) error {
	for i := range next.Members {
		next.Members[i].SealedLogKey = nil // only the state and the key's owner need it
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.replacedBy(next) {
		return nil
	}
	data, err := next.encode()
	if err == nil {
		err = l.disk.Replace(l.path, data, durable.Private)
	}
	if err != nil {
		return fmt.Errorf("save the member list: %w", err)
	}
	l.entry, l.members, l.changes, l.fromPeer = next.Entry, next.Members, next.Changes, next.FromPeer
	l.updatePort()
	return nil
}

// replacedBy reports whether next replaces the current list. The entry number of a peer's
// list does not prove how old it is. Such a list stays until this node's own log reaches
// the state that admits the node, because all earlier members may be gone; until then
// another peer may correct it. No other change takes effect while a node joins, so the
// state that admits it is not older than the peer's list. The caller holds the lock.
func (l *memberList) replacedBy(next membersFile) bool {
	if l.fromPeer {
		return next.FromPeer || slices.ContainsFunc(next.Members, func(m fsm.Member) bool { return m.Name == l.self })
	}
	return next.Entry >= l.entry && (!slices.Equal(l.members, next.Members) || !slices.EqualFunc(l.changes, next.Changes, sameChange))
}

// follow stores the members of Raft's configuration.
func (l *memberList) follow(configuration raft.Configuration) {
	var servers []string
	for _, s := range configuration.Servers {
		servers = append(servers, string(s.ID))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.servers, servers) {
		l.servers = servers
		l.updatePort()
	}
}

// attachPort sets the peer port that follows the list.
func (l *memberList) attachPort(port *peer.Port) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.port = port
}

// updatePort updates the peer port and announces the change. The caller holds the lock.
func (l *memberList) updatePort() {
	if l.port != nil {
		before := l.port.Members()
		now := l.admitted()
		l.port.SetMembers(now)
		for _, m := range before {
			if !m.Former && !slices.ContainsFunc(now, func(n peer.Member) bool { return n.Name == m.Name && !n.Former }) {
				l.port.Disconnect(m.Name)
			}
		}
	}
	l.changed.fire()
}

// admitted returns the nodes that may use the peer port. It always contains this node.
// Former members may only read the member list, to learn that they were replaced. The
// caller holds the lock.
func (l *memberList) admitted() []peer.Member {
	var out []peer.Member
	for _, m := range l.members {
		out = append(out, peer.Member{
			Name: m.Name, Key: m.NodeKey, Address: l.addressOf(m.Node),
			Former: m.Standing() == fsm.Retired && m.Name != l.self && !slices.Contains(l.servers, m.Name),
		})
	}
	for _, n := range l.contacts {
		if !slices.ContainsFunc(out, func(m peer.Member) bool { return m.Name == n.Name }) {
			out = append(out, peer.Member{Name: n.Name, Key: n.NodeKey, Address: l.addressOf(n), Former: l.entry > 0 && n.Name != l.self})
		}
	}
	return out
}

// addressOf returns the address at which this node dials another one.
func (l *memberList) addressOf(n genesis.Node) string {
	if address, moved := l.moved[n.Name]; moved {
		return address
	}
	return n.PeerAddress
}

// portMembers returns admitted under the lock.
func (l *memberList) portMembers() []peer.Member {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.admitted()
}

// peers returns the names of the nodes that this node contacts.
func (l *memberList) peers() []string {
	var names []string
	for _, m := range l.portMembers() {
		if m.Name != l.self && !m.Former {
			names = append(names, m.Name)
		}
	}
	return names
}

// current returns the active and joining members. A joining node without a list has its contacts instead.
func (l *memberList) current() []genesis.Node {
	var nodes []genesis.Node
	for _, m := range l.all() {
		if m.Standing() != fsm.Retired {
			nodes = append(nodes, m.Node)
		}
	}
	if l.lacksSelf() {
		nodes = append(nodes, l.contacts...)
	}
	return nodes
}

// lacksSelf reports whether this node joins and still needs the list of its peers.
func (l *memberList) lacksSelf() bool {
	_, known := memberNamed(l.all(), l.self)
	return !known
}

// mayCall reports whether a node may make all calls, not only read the member list.
func (l *memberList) mayCall(name string) bool {
	return slices.ContainsFunc(l.portMembers(), func(m peer.Member) bool { return m.Name == name && !m.Former })
}

// file returns the list as it is sent to peers.
func (l *memberList) file() membersFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	return membersFile{Entry: l.entry, Members: l.members, Changes: l.changes}
}

// all returns all members there ever were, by seat.
func (l *memberList) all() []fsm.Member { return l.file().Members }

// memberNamed returns the member of that name.
func memberNamed(members []fsm.Member, name string) (fsm.Member, bool) {
	for _, m := range members {
		if m.Name == name {
			return m, true
		}
	}
	return fsm.Member{}, false
}

// hasSigned reports whether the log contains a signature of the node. Once true, it stays
// true.
func (l *memberList) hasSigned(name string) bool {
	m, known := memberNamed(l.all(), name)
	return known && m.Seen
}

// isActive reports whether a node is an active member, so that its vote and clock count.
func (l *memberList) isActive(name string) bool {
	m, known := memberNamed(l.all(), name)
	return known && m.Standing() == fsm.Active
}

// cosigners returns the members whose cosignatures count at a journal size, by seat.
func (l *memberList) cosigners(size uint64) []fsm.Member {
	return slices.DeleteFunc(slices.Clone(l.all()), func(m fsm.Member) bool { return !m.CountsAt(size) })
}

// joining returns the joining members, by seat.
func (l *memberList) joining() []fsm.Member {
	return slices.DeleteFunc(slices.Clone(l.all()), func(m fsm.Member) bool { return m.Standing() != fsm.Joining })
}

// policyAt returns the policy that verifies a checkpoint of that size.
func (l *memberList) policyAt(size uint64) proof.Policy {
	list := l.file()
	var nodes []genesis.Node
	for _, m := range list.Members {
		if m.CountsAt(size) {
			nodes = append(nodes, m.Node)
		}
	}
	return l.genesis.PolicyOf(nodes, fsm.FaultyAt(l.genesis, list.Changes, size))
}

// faulty returns f: how many of the active members may lie.
func (l *memberList) faulty() int { return int(fsm.FaultyAt(l.genesis, l.file().Changes, fsm.NoEnd)) }

// runPerPeer runs f for every peer, for as long as it is a peer, until ctx ends.
func (l *memberList) runPerPeer(ctx context.Context, f func(ctx context.Context, peer string)) {
	var wait sync.WaitGroup
	defer wait.Wait()
	cancels := map[string]context.CancelFunc{}
	for {
		changed := l.changed.next()
		peers := l.peers()
		for name, cancel := range cancels {
			if !slices.Contains(peers, name) {
				cancel()
				delete(cancels, name)
			}
		}
		for _, name := range peers {
			if cancels[name] != nil {
				continue
			}
			peerCtx, cancel := context.WithCancel(ctx)
			cancels[name] = cancel
			wait.Go(func() { f(peerCtx, name) })
		}
		if !await(ctx, changed) {
			return
		}
	}
}
