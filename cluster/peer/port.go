package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// Limits of the port; see the package documentation.
const (
	handshakeWithin = 10 * time.Second
	MaxHandshakes   = 32
	MaxConnections  = 512
	MaxPerMember    = 128

	// openedPerSecond limits the new connections of a member. Each takes a buffer of 256 kB for Raft.
	openedPerSecond = 50
	// forgottenAfter is the silence after which a connection gives way to a new one of a member at its limit.
	forgottenAfter = time.Minute
)

// The reasons for which the port refuses a connection. Metrics use them as labels.
const (
	reasonHandshake = "handshake"
	reasonCluster   = "other_cluster"
	reasonUnknown   = "unknown_key"
	reasonProtocol  = "protocol"
	reasonBusy      = "limit"
	reasonStarting  = "starting"
)

// RefusalReasons returns every reason with which Config.OnRefused can be called.
func RefusalReasons() []string {
	return []string{reasonHandshake, reasonCluster, reasonUnknown, reasonProtocol, reasonBusy, reasonStarting}
}

// A refusal is a handshake error with its reason.
type refusal struct{ reason string }

func (r *refusal) Error() string { return "peer refused: " + r.reason }

// Config describes this node and its peers.
type Config struct {
	Cluster  [16]byte
	Self     string // name of this node
	Key      ed25519.PrivateKey
	Members  []Member
	Listener net.Listener
	// Dial connects to the address of a member; nil means TCP.
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	OnRefused func(reason string) // called for each refused connection
	// OnMessageRefused is called when a member sends Raft too much at a time. No honest member announces too much, but
	// with a bad connection it may send many messages that are never answered. Nil stands for no call.
	OnMessageRefused func(member string, reason error, misconduct bool)
	Logger           *slog.Logger

	// Deprecated: use OnRefused. Without it, this function is called.
	Refused func(reason string)
}

// A Port is the listening socket of a node for its peers, and dials the peers' ports.
// See the package documentation.
type Port struct {
	cluster     [16]byte
	certificate tls.Certificate
	members     atomic.Pointer[[]Member]
	listener    net.Listener
	dialAddress func(ctx context.Context, address string) (net.Conn, error)
	refused     func(string)
	excess      func(member string, reason error, misconduct bool)
	log         *slog.Logger
	packer      *packer
	lifetime    context.Context // ends with Close
	end         context.CancelFunc

	raft      *queue
	calls     *queue
	raftReady atomic.Bool // whether a transport accepts Raft's streams
	shares    atomic.Bool // whether the server of calls speaks HTTP/2

	mu          sync.Mutex               // guards the fields up to closed
	open        map[*Conn]struct{}       // admitted connections
	handshaking []*tls.Conn              // connections that have not proven a key yet, oldest first
	dialled     map[*outgoing]struct{}   // connections that this node opened
	unanswered  map[string]*atomic.Int64 // bytes of each member's messages to Raft; see messageReader
	received    map[string]*atomic.Int64 // by member; see RaftBytesFrom
	opened      map[string]*rate.Limiter // connections that each member may open now
	unshared    map[string]time.Time     // until when a member counts as one that shares no connections
	closed      bool

	slots   chan struct{}  // holds one element for each running handshake
	running sync.WaitGroup // running handshakes
}

// New checks the configuration and returns a port. The port accepts connections once
// Run is called.
func New(c Config) (*Port, error) {
	cert, err := certificate(c.Self, c.Key)
	if err != nil {
		return nil, err
	}
	packer, err := newPacker()
	if err != nil {
		return nil, err
	}
	p := &Port{
		cluster: c.Cluster, certificate: cert, packer: packer, unshared: map[string]time.Time{},
		listener: c.Listener, dialAddress: c.Dial, refused: c.OnRefused, log: c.Logger,
		raft: newQueue(c.Self), calls: newQueue(c.Self),
		open: map[*Conn]struct{}{}, dialled: map[*outgoing]struct{}{},
		unanswered: map[string]*atomic.Int64{}, received: map[string]*atomic.Int64{},
		opened: map[string]*rate.Limiter{}, excess: c.OnMessageRefused, slots: make(chan struct{}, MaxHandshakes),
	}
	if p.refused == nil {
		p.refused = c.Refused
	}
	if p.excess == nil {
		p.excess = func(string, error, bool) {}
	}
	if p.dialAddress == nil {
		p.dialAddress = dialTCP
	}
	p.SetMembers(c.Members)
	me, err := p.memberByName(c.Self)
	if err != nil {
		return nil, err
	}
	if me.Key != [32]byte(c.Key[ed25519.SeedSize:]) {
		return nil, fmt.Errorf("open the peer port: the node key is not the key of member %s", c.Self)
	}
	p.lifetime, p.end = context.WithCancel(context.Background())
	return p, nil
}

// Run accepts connections until Close. It returns an error only if the listener fails
// by itself.
func (p *Port) Run() error {
	config := p.serverTLS()
	defer p.running.Wait()
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			if p.isClosed() {
				return nil
			}
			if isTemporary(err) {
				// Out of file descriptors, for example: handshakes that end free some.
				p.log.Warn("accept on the peer port: retrying", "error", err)
				<-time.After(50 * time.Millisecond)
				continue
			}
			return fmt.Errorf("accept on the peer port: %w", err)
		}
		if !p.takeSlot() {
			p.reject(conn, reasonBusy, nil)
			continue
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetKeepAliveConfig(keepAlive) // otherwise the listener's settings stay
		}
		transfer.LimitUnsent(conn)
		secured := tls.Server(conn, config)
		p.mu.Lock()
		p.handshaking = append(p.handshaking, secured)
		p.mu.Unlock()
		p.running.Go(func() { p.admit(secured) })
	}
}

// takeSlot takes a slot for one more handshake, and reports whether there is one. If
// all slots are in use, it ends a handshake; see crowded. Otherwise silent strangers could
// keep members out for as long as they like, while a member needs only two round trips.
func (p *Port) takeSlot() bool {
	select {
	case p.slots <- struct{}{}:
		return true
	default:
	}
	p.mu.Lock()
	if len(p.handshaking) == 0 {
		p.mu.Unlock()
		return false // all slots belong to connections that wait to be accepted
	}
	at := crowded(p.handshaking)
	ended := p.handshaking[at]
	p.handshaking = slices.Delete(p.handshaking, at, at+1)
	p.mu.Unlock()
	_ = ended.NetConn().Close()
	p.slots <- struct{}{} // the ended handshake frees its slot at once
	return true
}

// crowded returns the position of the handshake to end for a new one: the oldest of the host
// that has the most. So a flood from one host does not end the handshake of a distant member.
func crowded(handshaking []*tls.Conn) int {
	running, most := map[string]int{}, ""
	for _, c := range handshaking {
		host := hostOf(c)
		if running[host]++; running[host] > running[most] {
			most = host
		}
	}
	return slices.IndexFunc(handshaking, func(c *tls.Conn) bool { return hostOf(c) == most })
}

func hostOf(c *tls.Conn) string {
	remote := c.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return host
	}
	return remote
}

// endHandshake removes a connection from the list of running handshakes. It reports
// false if takeSlot ended the connection before.
func (p *Port) endHandshake(conn *tls.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := slices.Index(p.handshaking, conn)
	if at < 0 {
		return false
	}
	p.handshaking = slices.Delete(p.handshaking, at, at+1)
	return true
}

func isTemporary(err error) bool {
	var t interface{ Temporary() bool }
	return errors.As(err, &t) && t.Temporary()
}

// admit completes one handshake and delivers the connection to the listener of its
// protocol.
func (p *Port) admit(conn *tls.Conn) {
	defer func() { <-p.slots }()
	ctx, cancel := context.WithTimeout(context.Background(), handshakeWithin)
	defer cancel()
	err := conn.HandshakeContext(ctx)
	if !p.endHandshake(conn) {
		p.reject(conn, reasonBusy, err)
		return
	}
	if err != nil {
		reason := reasonHandshake
		if r, ok := errors.AsType[*refusal](err); ok {
			reason = r.reason
		}
		p.reject(conn, reason, err)
		return
	}
	c, reason := p.register(conn)
	if c == nil {
		p.reject(conn, reason, nil)
		return
	}
	target := p.calls
	if isRaft(c.protocol) {
		target = p.raft
	}
	if !target.deliver(c) {
		_ = c.Close()
	}
}

func (p *Port) reject(conn net.Conn, reason string, err error) {
	_ = conn.Close()
	p.refused(reason)
	p.log.Debug("refused a connection on the peer port", "address", conn.RemoteAddr().String(), "reason", reason, "error", err)
}

// register counts an authenticated connection as open, or returns the reason for
// refusing it. It holds the lock from the check of the membership until the connection
// is counted. So the connection of a removed member is either refused here or found by
// Disconnect.
func (p *Port) register(conn *tls.Conn) (_ *Conn, reason string) {
	state := conn.ConnectionState()
	key, err := presentedKey(state)
	if err != nil {
		return nil, reasonHandshake
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	member, ok := p.memberByKey(key)
	switch {
	case !ok:
		return nil, reasonUnknown
	case state.NegotiatedProtocol == "":
		return nil, reasonProtocol
	case !isRaft(state.NegotiatedProtocol):
	case !p.raftReady.Load():
		return nil, reasonStarting
	case member.Former:
		return nil, reasonUnknown
	}
	if p.opened[member.Name] == nil {
		p.opened[member.Name] = rate.NewLimiter(openedPerSecond, 2*MaxPerMember)
	}
	if p.closed || !p.opened[member.Name].Allow() || !p.makeRoom(member.Name, state.NegotiatedProtocol) {
		return nil, reasonBusy
	}
	return p.add(conn, member.Name, state.NegotiatedProtocol), ""
}

// makeRoom reports whether a member may have one more connection. Behind a relay, dead connections stay open and would
// keep their member out for ever. So they give way. The caller holds the lock.
func (p *Port) makeRoom(member, protocol string) bool {
	var all, shared []*Conn
	for c := range p.open {
		if c.Peer == member {
			all = append(all, c)
		}
		if c.Peer == member && c.protocol == protocolShared {
			shared = append(shared, c)
		}
	}
	var ended *Conn
	switch {
	case protocol == protocolShared && len(shared) >= maxSharedPerMember:
		ended = quietest(shared)
	case len(all) < MaxPerMember && len(p.open) < MaxConnections:
		return true
	case len(all) > 0 && quietest(all).silentFor() > forgottenAfter:
		ended = quietest(all)
	default:
		return false
	}
	delete(p.open, ended)
	_ = ended.raw.Close()
	return true
}

func quietest(conns []*Conn) *Conn {
	return slices.MinFunc(conns, func(a, b *Conn) int { return cmp.Compare(a.lastRead.Load(), b.lastRead.Load()) })
}

// add counts a connection as open. The caller holds the lock.
func (p *Port) add(conn *tls.Conn, member, protocol string) *Conn {
	c := &Conn{Conn: p.carry(conn, protocol), Peer: member, port: p, raw: conn.NetConn(), protocol: protocol}
	c.lastRead.Store(time.Now().UnixNano())
	if isRaft(protocol) {
		if p.unanswered[member] == nil {
			p.unanswered[member] = new(atomic.Int64)
			p.received[member] = new(atomic.Int64)
		}
		c.Conn = &messageReader{Conn: c.Conn, member: member, total: p.unanswered[member], received: p.received[member], refused: p.excess}
	}
	if protocol == protocolShared {
		delete(p.unshared, member) // it runs a newer release now
	}
	p.open[c] = struct{}{}
	return c
}

func (p *Port) remove(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, c)
}

func (p *Port) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// Disconnect ends every connection that a member opened to this node.
func (p *Port) Disconnect(name string) {
	for _, c := range p.connections() {
		if c.Peer == name {
			_ = c.Close()
		}
	}
}

func (p *Port) connections() []*Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.open))
}

// Close stops listening and ends every connection. It ends the dialled ones first,
// because Raft sends its heartbeats on them. It may be called twice.
func (p *Port) Close() {
	p.end()
	p.mu.Lock()
	p.closed = true
	for c := range p.dialled {
		// Not through TLS: its closing message to a peer that does not read may take seconds.
		_ = c.raw.Close()
	}
	clear(p.dialled)
	for _, c := range p.handshaking {
		_ = c.NetConn().Close()
	}
	p.mu.Unlock()
	_ = p.listener.Close()
	_ = p.raft.Close()
	_ = p.calls.Close()
	for _, c := range p.connections() {
		_ = c.Close()
	}
}
