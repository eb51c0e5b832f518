package raftguard

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// pass lets that much of a bubble's time pass.
func pass(d time.Duration) { <-time.NewTimer(d).C }

// newGuards returns the guards of a committee of five, of which one may be hostile.
func newGuards(t *testing.T) []*Guard {
	t.Helper()
	committee := Committee{Needed: 4, Faulty: 1}
	var guards []*Guard
	for i := range 5 {
		seed := make([]byte, ed25519.SeedSize)
		seed[0] = byte(i)
		key := ed25519.NewKeyFromSeed(seed)
		name := fmt.Sprintf("node-%c", 'a'+i)
		committee.Members = append(committee.Members, Member{Name: name, Key: [32]byte(key[ed25519.SeedSize:]), Active: true})
		guards = append(guards, New(Config{
			Self: name, Key: key, MaxCommandBytes: 100, ElectionTimeout: time.Second, IdleLimit: time.Minute,
			Committee: func() Committee { return committee }, Term: func() uint64 { return 5 },
			Applied: func() uint64 { return 0 }, Progress: func() uint64 { return 0 },
		}))
	}
	return guards
}

// A leader is followed with the votes of k members, or with f+1 followers that are not itself.
func TestProof(t *testing.T) {
	guards := newGuards(t)
	votes := func(term uint64, voters ...int) (p proof) {
		for _, i := range voters {
			p = p.add(kindVote, guards[i].Self, guards[i].signVote(term, "node-a"))
		}
		return p
	}
	followers := func(signers ...int) (p proof) {
		for _, i := range signers {
			p = p.add(kindFollow, guards[i].Self, guards[i].sign(kindFollow, 6, "node-a"))
		}
		return p
	}
	forged := votes(6, 0, 1, 2, 3)
	forged[len(forged)-1] ^= 1
	for _, c := range []struct {
		name  string
		proof proof
		ok    bool
	}{
		{"four votes", votes(6, 0, 1, 2, 3), true},
		{"three votes", votes(6, 0, 1, 2), false},
		{"one vote four times", votes(6, 1, 1, 1, 1), false},
		{"votes of another term", votes(5, 0, 1, 2, 3), false},
		{"a forged vote", forged, false},
		{"a proof cut short", votes(6, 0, 1, 2, 3)[:400], false},
		{"two followers", followers(1, 2), true},
		{"one follower", followers(1), false},
		{"the leader as its own follower", followers(0, 1), false},
		{"nothing", nil, false},
	} {
		if _, err := guards[4].checkProof("node-a", 6, c.proof); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if _, err := guards[4].checkProof("node-b", 6, votes(6, 0, 1, 2, 3)); err == nil {
		t.Error("the votes for one node make another the leader")
	}
}

// A newer term counts if two members name it. One alone is believed once, and then after longer and longer times.
func TestNewerTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuards(t)[0]
		if term := g.newerTerm("node-b", 1_000, 5); term != 5 {
			t.Errorf("one member raises the term to %d", term)
		}
		if term := g.newerTerm("node-c", 7, 5); term != 7 {
			t.Errorf("two members name 7 or more, and the term is %d", term)
		}
		g = newGuards(t)[0]
		g.newerTerm("node-b", math.MaxUint64, 5)
		if term := g.newerTerm("node-c", math.MaxUint64, 5); term != 5+maxTermStep {
			t.Errorf("two members raise the term to %d at once", term)
		}
		g = newGuards(t)[0]
		g.begin(5)
		g.leader = leadership{term: 5, leader: g.Self, since: time.Now()}
		ended := 0
		for range 2 * 3_600 { // two hours
			if g.endsTerm("node-b", 6, 5) {
				ended++
			}
			g.exceptions["node-b"] = exception{penalty: g.exceptions["node-b"].penalty} // the term has passed
			pass(time.Second)
		}
		if ended < 2 || ended > 8 {
			t.Errorf("one member ended %d leaderships in two hours", ended)
		}
	})
}

func TestCandidatesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guards := newGuards(t)
		g, heard := guards[0], 0
		preVotes := func(term uint64, n int) (p proof) {
			for _, voter := range guards[:n] {
				p = p.add(kindPreVote, voter.Self, voter.sign(kindPreVote, term, "node-b"))
			}
			return p
		}
		enough := preVotes(6, 4)
		every := testrun.Size(400*time.Millisecond, 100*time.Millisecond)
		for range 10 * time.Minute / every {
			if _, err := g.checkCandidate("node-b", 6, enough); err == nil {
				g.countCandidacy("node-b")
				heard++
			}
			pass(every)
		}
		if heard < 30 || heard > 60 {
			t.Errorf("a candidate that never leads is heard %d times in ten minutes", heard)
		}
		pass(time.Minute)
		for name, p := range map[string]proof{"no pre-votes": nil, "three pre-votes": preVotes(6, 3), "pre-votes for another term": preVotes(7, 4)} {
			if _, err := g.checkCandidate("node-b", 6, p); err == nil {
				t.Errorf("it may request votes with %s", name)
			}
		}
		if err := g.checkPreVote("node-c", 5+maxTermStep+1); err == nil {
			t.Error("a candidate raises the term without a limit")
		}
		replaced := g.Committee()
		replaced.Members = slices.Clone(replaced.Members)
		replaced.Members[0].Active = false
		g.Committee = func() Committee { return replaced }
		_, err := g.checkCandidate("node-b", 6, preVotes(6, 4))
		if _, hostile := errors.AsType[*Misconduct](err); err == nil || hostile {
			t.Errorf("a candidate that does not know of a replacement yet: %v", err)
		}
		replaced.Resized = true
		_, err = g.checkCandidate("node-b", 6, preVotes(6, 3))
		if _, hostile := errors.AsType[*Misconduct](err); err == nil || hostile {
			t.Errorf("a candidate that does not know of a larger committee yet: %v", err)
		}
	})
}

// Raft can send a request for votes after it has begun the next election. Nobody receives it.
func TestLateRequestForVotes(t *testing.T) {
	candidate, voter := &Transport{NetworkTransport: newTCP(t), guard: newGuards(t)[0]}, newTCP(t)
	candidate.preVotesOf(&raft.RequestPreVoteRequest{Term: 7})
	err := candidate.RequestVote("node-b", voter.LocalAddr(), &raft.RequestVoteRequest{Term: 6}, new(raft.RequestVoteResponse))
	if !errors.Is(err, errLateCandidacy) {
		t.Errorf("the request was sent: %v", err)
	}
}

// A candidate that the last leader has chosen follows no other leader of its term before it gives up. Raft would remain a
// candidate that has a leader.
func TestSuccessorFollowsNobody(t *testing.T) {
	guards := newGuards(t)
	g := guards[0]
	lead := func(i int, term uint64) error {
		var p proof
		for _, voter := range guards[1:] {
			p = p.add(kindVote, voter.Self, voter.signVote(term, guards[i].Self))
		}
		return g.follow(guards[i].Self, term, p)
	}
	if err := errors.Join(lead(1, 5), g.keepPermission(guards[1].Self, guards[1].permit(g.Self))); err != nil {
		t.Fatal(err)
	}
	if err := lead(2, 6); !errors.Is(err, errSuccessor) {
		t.Errorf("it follows another leader of its term: %v", err)
	}
	g.endSuccession()
	if err := lead(2, 6); err != nil {
		t.Errorf("it does not follow the leader afterwards: %v", err)
	}
}

// A leader that lets nothing be applied is followed for a minute, and then only now and then.
func TestIdleLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guards := newGuards(t)
		g, progress := guards[0], uint64(0)
		g.Progress = func() uint64 { return progress }
		var p proof
		for _, voter := range guards[1:] {
			p = p.add(kindVote, voter.Self, voter.signVote(6, "node-b"))
		}
		followed := func(seconds int) (n int) {
			for range seconds {
				if g.follow("node-b", 6, p) == nil {
					n++
				}
				pass(time.Second)
			}
			return n
		}
		if n := followed(60); n < 59 {
			t.Errorf("it is followed for %d s", n)
		}
		if n := followed(4); n > 1 {
			t.Errorf("it is followed for %d s more", n)
		}
		pass(time.Minute)
		progress = 1
		if err := g.follow("node-b", 6, p); err != nil {
			t.Error(err)
		}
	})
}

func TestEntries(t *testing.T) {
	guards := newGuards(t)
	g := guards[0]
	servers := func(names ...string) (c raft.Configuration) {
		for _, name := range names {
			c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
		}
		return c
	}
	g.Servers = func() (raft.Configuration, bool) { return servers("node-a", "node-b", "node-c", "node-d", "old"), true }
	configure := func(names ...string) *raft.Log {
		return &raft.Log{Index: 8, Term: 5, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers(names...))}
	}
	watched, _ := g.Servers()
	watched.Servers = append(watched.Servers, raft.Server{Suffrage: raft.Nonvoter, ID: "eve", Address: "eve"})
	spectator := &raft.Log{Index: 8, Term: 5, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(watched)}
	for _, c := range []struct {
		name  string
		entry *raft.Log
		want  string
	}{
		{"a command", &raft.Log{Index: 8, Term: 5}, ""},
		{"a gap", &raft.Log{Index: 9, Term: 5}, "cannot follow"},
		{"an older term", &raft.Log{Index: 8, Term: 3}, "cannot follow"},
		{"a newer term than the leader's", &raft.Log{Index: 8, Term: 6}, "cannot follow"},
		{"an unknown kind", &raft.Log{Index: 8, Term: 5, Type: 99}, "unknown kind"},
		{"a long command", &raft.Log{Index: 8, Term: 5, Data: make([]byte, 100)}, ""},
		{"a longer command", &raft.Log{Index: 8, Term: 5, Data: make([]byte, 101)}, "101 bytes"},
		{"a barrier with data", &raft.Log{Index: 8, Term: 5, Type: raft.LogBarrier, Data: []byte{1}}, "1 bytes"},
		{"a long extension", &raft.Log{Index: 8, Term: 5, Extensions: make([]byte, 65)}, "65 of extensions"},
		{"a configuration with padding", &raft.Log{Index: 8, Term: 5, Type: raft.LogConfiguration, Data: make([]byte, 10_000)}, "10000 bytes"},
		{"a configuration that the committee has decided", configure("node-a", "node-b", "node-c", "node-d", "old", "node-e"), ""},
		{"without a replaced node", configure("node-a", "node-b", "node-c", "node-d"), ""},
		{"without an active node", configure("node-b", "node-c", "node-d", "old"), "node-a loses its vote"},
		{"with a stranger", configure("node-a", "node-b", "node-c", "node-d", "eve"), "eve is not a member"},
		{"with a stranger without a vote", spectator, "eve is not a member"},
		{"with a node twice", configure("node-a", "node-b", "node-c", "node-d", "node-d"), "twice"},
		{"an unreadable configuration", &raft.Log{Index: 8, Term: 5, Type: raft.LogConfiguration, Data: []byte{0xc1}}, "unreadable"},
	} {
		m := &raft.AppendEntriesRequest{Term: 5, PrevLogEntry: 7, PrevLogTerm: 4, Entries: []*raft.Log{c.entry}, LeaderCommitIndex: 100}
		if c.entry.Extensions == nil {
			c.entry.Extensions = ed25519.Sign(guards[1].Key, g.entryStatement(c.entry))
		}
		err := g.checkContent(m)
		limitCommit(m)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", c.name, err)
		}
		if err == nil && m.LeaderCommitIndex != 8 {
			t.Errorf("%s: the commit index is %d", c.name, m.LeaderCommitIndex)
		}
	}
}

// A leader sends as many entries at a time as the others accept.
func TestShorten(t *testing.T) {
	command := func(size int) *raft.Log { return &raft.Log{Data: make([]byte, size)} }
	configuration := &raft.Log{Type: raft.LogConfiguration}
	for _, c := range []struct {
		name    string
		entries []*raft.Log
		want    int
	}{
		{"no entries", nil, 0},
		{"short entries", []*raft.Log{command(1), command(1)}, 2},
		{"as many bytes as possible", []*raft.Log{command(1), command(peer.MaxEntriesBytes - 1), command(1)}, 2},
		{"a longer entry alone", []*raft.Log{command(peer.MaxEntriesBytes + 1), command(1)}, 1},
		{"a configuration comes first", []*raft.Log{configuration, command(1), configuration}, 2},
	} {
		m := &raft.AppendEntriesRequest{Entries: c.entries}
		if shorten(m, peer.MaxEntriesBytes); len(m.Entries) != c.want {
			t.Errorf("%s: %d entries, want %d", c.name, len(m.Entries), c.want)
		}
	}
}

// The digests of a log survive restarts, deletions at both ends, and snapshots.
func TestChain(t *testing.T) {
	log, settings := raft.NewInmemStore(), raft.NewInmemStore()
	c := NewChain(log, settings)
	if err := c.Open(1); err != nil {
		t.Fatal(err)
	}
	add := func(from, to uint64, data string) {
		t.Helper()
		for i := from; i <= to; i++ {
			l := []*raft.Log{{Index: i, Term: 1, Data: []byte(data)}}
			if err := log.StoreLogs(l); err != nil {
				t.Fatal(err)
			}
			if err := c.Append(l); err != nil {
				t.Fatal(err)
			}
		}
	}
	add(1, 9, "x")
	nine, _ := c.at(9)
	if err := errors.Join(c.Cut(6, 2), log.DeleteRange(6, 9), c.Shorten(3), log.DeleteRange(1, 3)); err != nil {
		t.Fatal(err)
	}
	add(6, 9, "x")
	if again, known := c.at(9); !known || again != nine {
		t.Error("the same entries have another digest")
	}
	reopened := NewChain(log, settings)
	if err := reopened.Open(1); err != nil {
		t.Fatal(err)
	}
	if again, known := reopened.at(9); !known || again != nine {
		t.Error("a restart changes the digest")
	}
	if err := reopened.Cut(9, 1); !errors.Is(err, errTakenBack) {
		t.Errorf("an entry of its own term is taken back: %v", err)
	}
	if err := errors.Join(c.expect(20, nine), c.Replace(20, func() error { return log.DeleteRange(4, 9) })); err != nil {
		t.Fatal(err)
	}
	if d, known := c.at(20); !known || d != nine || c.last() != 20 {
		t.Error("the digest of the snapshot is lost")
	}
}

// Five members: e led term 2 and f = 1. This node is b, and has an entry that the leader of term 5 does not have.
func TestReplaceable(t *testing.T) {
	const lost, other = "lost", "other"
	guards := newGuards(t)
	entry := func(i int, term uint64, data string) *raft.Log {
		l := &raft.Log{Index: uint64(i + 1), Term: term, Data: []byte(data)}
		if term == 2 {
			l.Extensions = ed25519.Sign(guards[4].Key, guards[4].entryStatement(l))
		}
		return l
	}
	log := func(data string, terms ...uint64) *Chain {
		c := NewChain(raft.NewInmemStore(), raft.NewInmemStore())
		if err := c.Open(1); err != nil {
			t.Fatal(err)
		}
		for i, term := range terms {
			l := []*raft.Log{entry(i, term, data)}
			if err := c.log.StoreLogs(l); err != nil {
				t.Fatal(err)
			}
			if err := c.Append(l); err != nil {
				t.Fatal(err)
			}
		}
		return c
	}
	short := log(lost).end()
	for _, c := range []struct {
		name   string
		sent   []uint64        // terms of the leader's entries
		tails  map[string]tail // of its voters
		stored []string        // members that have stored the leader's entries
		want   bool
	}{
		{"no other member has said anything", []uint64{5}, nil, nil, false},
		{"one other member has the leader's entry", []uint64{5}, nil, []string{"node-c"}, false},
		{"two others have it", []uint64{5}, nil, []string{"node-c", "node-d"}, true},
		{"voters without the entry may have lost it", []uint64{5}, map[string]tail{"node-a": short, "node-c": short, "node-d": short}, nil, false},
		{"e sent something else to two voters", []uint64{2, 5}, map[string]tail{"node-a": log(other, 2).end(), "node-c": log(other, 2).end()}, nil, true},
		{"e says so itself", []uint64{2, 5}, map[string]tail{"node-a": log(other, 2).end(), "node-e": log(other, 2).end()}, nil, false},
		{"e sent something else to each", []uint64{2, 5}, map[string]tail{"node-a": log(other, 2).end(), "node-c": log("third", 2).end()}, nil, true},
		{"voters have the same entry", []uint64{2, 5}, map[string]tail{"node-a": log(lost, 2).end(), "node-c": log(lost, 2).end()}, nil, false},
	} {
		g, mine := newGuards(t)[1], log(lost, 2)
		g.leader = leadership{term: 5, leader: "node-a", tails: c.tails}
		m := &raft.AppendEntriesRequest{Term: 5}
		for i, term := range c.sent {
			m.Entries = append(m.Entries, entry(i, term, other))
		}
		coming, conflict, err := mine.compare(m, 0)
		if err != nil || conflict != 1 {
			t.Fatalf("%s: conflict at %d, %v", c.name, conflict, err)
		}
		g.beginStored(5)
		for _, member := range c.stored {
			g.stored.members[member] = []confirmation{{index: 1, digest: coming[1]}}
		}
		if got := g.replaceable(mine, g.Committee(), m, coming, conflict); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// A node signs the entries of its own term as the leader, and no others.
func TestSignEntriesOfOwnTerm(t *testing.T) {
	g := newGuards(t)[0]
	sign := func(term uint64) bool {
		l := &raft.Log{Index: 8, Term: term}
		g.SignEntries([]*raft.Log{l})
		return g.AuthorOf(l) == g.Self
	}
	g.begin(6)
	if sign(6) {
		t.Error("a candidate signs entries")
	}
	g.ballot.votes.reached = true
	if !sign(6) || sign(5) {
		t.Error("a leader does not sign its entries, or others too")
	}
	g.leader = leadership{term: 7, leader: "node-b"}
	if !sign(6) {
		t.Error("a leader does not sign its last entries while it steps down")
	}
}

// A message can only commit entries that it follows.
func TestCommitBeyondMessage(t *testing.T) {
	m := &raft.AppendEntriesRequest{Term: 5, LeaderCommitIndex: 100}
	if limitCommit(m); m.LeaderCommitIndex != 0 {
		t.Errorf("the commit index is %d", m.LeaderCommitIndex)
	}
}

// A leader recognises the refusals that end by themselves by their code, and never by their text.
func TestPostponed(t *testing.T) {
	for _, c := range []struct {
		refusal error
		want    bool
	}{
		{fmt.Errorf("%w: node-a loses its vote", errUndecided), true},
		{errHeld, true},
		{errFull, true},
		{errNotReady, false},
		{errors.New(errHeld.Error()), false},
	} {
		answer, _ := postponed(c.refusal).(*raft.AppendEntriesResponse)
		if got := answer != nil && isPostponed(answer); got != c.want {
			t.Errorf("%v: %v", c.refusal, got)
		}
	}
	if isPostponed(&raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ID: []byte("node-a")}}) {
		t.Error("the name of a node is a code")
	}
}

// A follower stores entries up to the first one whose author may have joined by an entry that it has not applied.
func TestAuthors(t *testing.T) {
	guards := newGuards(t)
	g := guards[0]
	stranger := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	stranger[0] ^= 1
	entry := func(index, term uint64, key ed25519.PrivateKey) *raft.Log {
		l := &raft.Log{Index: index, Term: term, Data: []byte("x")}
		if key != nil {
			l.Extensions = ed25519.Sign(key, g.entryStatement(l))
		}
		return l
	}
	b, c := guards[1].Key, guards[2].Key
	for _, x := range []struct {
		name    string
		entries []*raft.Log
		known   int
		hostile bool
	}{
		{"the leader's own", []*raft.Log{entry(1, 5, b), entry(2, 5, b)}, 2, false},
		{"of two earlier leaders", []*raft.Log{entry(1, 3, b), entry(2, 4, c), entry(3, 5, b)}, 3, false},
		{"of another in the leader's term", []*raft.Log{entry(1, 4, c), entry(2, 5, c)}, 1, true},
		{"of a stranger", []*raft.Log{entry(1, 4, c), entry(2, 4, stranger), entry(3, 4, c)}, 1, false},
		{"of a stranger at once", []*raft.Log{entry(1, 4, stranger)}, 0, true},
		{"of nobody", []*raft.Log{entry(1, 4, c), entry(2, 4, nil)}, 1, true},
		{"Raft's first configuration", []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration}, entry(2, 4, c)}, 2, false},
	} {
		known, err := g.checkAuthors("node-b", &raft.AppendEntriesRequest{Term: 5, Entries: x.entries})
		if _, hostile := errors.AsType[*Misconduct](err); known != x.known || hostile != x.hostile {
			t.Errorf("%s: %d entries, %v", x.name, known, err)
		}
	}
}

// A node checks one signature of each member, also if a message repeats it a thousand times.
func TestRepeatedStatements(t *testing.T) {
	var p proof
	for range 1_000 {
		p = p.add(kindTransfer, "node-a", make([]byte, ed25519.SignatureSize))
	}
	checked := 0
	p.add(kindTransfer, "node-b", make([]byte, ed25519.SignatureSize)).each(func(byte, string, []byte) { checked++ })
	if checked != 2 {
		t.Errorf("%d statements of two members", checked)
	}
}
