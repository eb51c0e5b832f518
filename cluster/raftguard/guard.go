package raftguard

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
)

// A Member is a node that may use the peer port.
type Member struct {
	Name   string
	Key    [32]byte // public node key
	Active bool     // its votes count
	Due    bool     // it is to get a vote in Raft's configuration, and becomes active then
}

// A Committee elects leaders.
type Committee struct {
	Members []Member
	Needed  int // k: how many votes make a leader
	Faulty  int // f: how many members may be hostile
	// Confirms makes a leader pass on digests and confirmations although f is 0. Members that apply a change of f at
	// another time may need them.
	Confirms bool
	// Resized reports that another size was decided at some time, so that honest members may differ about k.
	Resized bool
}

// confirms reports whether leaders pass on digests and confirmations.
func (c Committee) confirms() bool { return c.Faulty > 0 || c.Confirms }

// active returns the names of the members whose votes count.
func (c Committee) active() map[string]bool {
	out := map[string]bool{}
	for _, m := range c.Members {
		if m.Active {
			out[m.Name] = true
		}
	}
	return out
}

// known returns the names of all members, also of those that join or have left.
func (c Committee) known() map[string]bool {
	out := map[string]bool{}
	for _, m := range c.Members {
		out[m.Name] = true
	}
	return out
}

// Config connects a Guard with its node. The functions may be called at any time, also before Raft runs.
type Config struct {
	Cluster [16]byte
	Self    string
	Key     ed25519.PrivateKey // node key

	// MaxCommandBytes limits an entry of Raft's log that has commands of the committee.
	MaxCommandBytes int
	ElectionTimeout time.Duration
	// IdleLimit is how long a leader may lead without an entry that the committee applies.
	IdleLimit time.Duration

	Committee func() Committee
	Term      func() uint64 // Raft's current term
	Applied   func() uint64 // index of the last entry that this node has applied
	// Progress returns the number of the last entry that an honest member is sure to have applied, also while
	// this node does not receive it.
	Progress func() uint64
	// Excused reports whether an honest leader may be unable to make progress now. It may be nil.
	Excused func() bool
	// Servers returns Raft's latest configuration. It returns false while Raft is starting.
	Servers func() (raft.Configuration, bool)
	// NeedsSnapshot reports whether this node lacks the state with which the log begins. It may be nil.
	NeedsSnapshot func() bool
	// SnapshotFile creates the file for an arriving snapshot of that length, or refuses it.
	SnapshotFile func(length int64) (*os.File, error)
	// OnRefused reports a message that the guard did not pass on. Only a [Misconduct] shows that its sender is
	// hostile.
	OnRefused func(member string, reason error)
	// OnSnapshotRefused reports that a follower has received a whole snapshot of this node, and not installed it. It may be nil.
	OnSnapshotRefused func()
}

// A Guard knows the votes, leaders and terms that were proven to this node. It outlives the runs of Raft
// within a process; each run gets a [Transport] from it.
type Guard struct {
	Config
	chain      atomic.Pointer[Chain] // nil until the log is open
	roundTrips roundTrips
	deliveries deliveries

	mu         sync.Mutex // taken after the chain's lock, never before
	stored     stored
	ballot     ballot
	leader     leadership
	idle       map[string]penalty   // leaders that did not work
	snapshots  map[string]time.Time // when a member may receive the next snapshot
	candidates map[string]penalty   // candidates that requested votes and did not become leaders
	terms      map[string]uint64    // the newest term that each member has named
	exceptions map[string]exception
	leaderless time.Time // when this node first requested votes since it followed a leader
	yielded    time.Time // when it last gave a pre-vote to a candidate whose turn is before its own
	permission proof     // the leader's signature that this node may request votes at once
	successor  uint64    // the term for which it does so, until its next candidacy
}

// New returns a guard.
func New(c Config) *Guard {
	return &Guard{
		Config: c, idle: map[string]penalty{}, snapshots: map[string]time.Time{}, candidates: map[string]penalty{},
		terms: map[string]uint64{}, exceptions: map[string]exception{},
	}
}

// UseChain sets the digests of Raft's log for the next run of Raft.
func (g *Guard) UseChain(c *Chain) { g.chain.Store(c) }

// A Misconduct is the reason for refusing a message that no honest member sends, even if it has just started, is behind
// or has a bad connection.
type Misconduct struct{ text string }

// Error implements error.
func (m *Misconduct) Error() string { return m.text }

func misconduct(format string, args ...any) error { return &Misconduct{fmt.Sprintf(format, args...)} }

// A penalty makes a member wait, each time twice as long, unless the last one was long ago.
type penalty struct {
	until  time.Time
	length time.Duration
}

func (p penalty) applies(now time.Time) bool { return now.Before(p.until) }

// next returns the following penalty.
func (p penalty) next(now time.Time, shortest, longest time.Duration) penalty {
	if now.Sub(p.until) > 8*p.length {
		p.length = 0
	}
	length := min(max(2*p.length, shortest), longest)
	return penalty{now.Add(length), length}
}
