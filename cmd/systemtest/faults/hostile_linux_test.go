//go:build system && linux

package faults

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// attackLasts is the shortest time of an attack. It ends when writes have continued.
	attackLasts = 2 * time.Second
	// attackedResumeWithin is how soon writes continue, also if the leader is killed. Only three honest nodes are left
	// then, so that there is no leader before it is back.
	attackedResumeWithin = 20 * time.Second
	// mostMemory is the largest memory that a node may ever take.
	mostMemory = 512 << 20
	// mostTerms is by how much the elections during an attack may raise a term.
	mostTerms = 50
	// One member alone can end a leadership that has lasted twenty seconds, so on a slow machine mostJumps times in
	// one attack. The term then rises by termJump; see package raftguard.
	mostJumps = 2
	termJump  = 1_000_000
)

// An attack is repeated on each other node.
type attack struct {
	name     string
	election bool // the leader is killed meanwhile
	parallel int  // goroutines for each node
	pause    time.Duration
	do       func(i *impostor, ctx context.Context, to *node)
}

var attacks = []attack{
	{"messages of the last term", false, 1, 5 * time.Millisecond, func(i *impostor, _ context.Context, to *node) { i.sendTerm(to, math.MaxUint64) }},
	{"messages of the next term", true, 1, 5 * time.Millisecond, func(i *impostor, _ context.Context, to *node) { i.sendTerm(to, i.term(to.Name)+1) }},
	{"false snapshots", false, 1, 5 * time.Millisecond, (*impostor).sendSnapshot},
	{"thousands of connections", false, 4, 50 * time.Millisecond, (*impostor).connect},
	{"messages that never end", false, 4, 50 * time.Millisecond, (*impostor).sendLong},
	{"calls that never end", false, 50, time.Second, (*impostor).callSlowly},
	{"many calls", false, 2, 50 * time.Millisecond, (*impostor).callOften},
}

// A program with the node key of one member attacks the other four. Writes continue, also when the leader is killed, the
// others' memory and terms stay small, their operators learn its name, and all promises hold.
func TestHostileMember(t *testing.T) {
	requireFull(t)
	r := newTestbedOf(t, 5, nil, nil)
	l := newLoad(r, 50)
	l.awaitWrites(time.Now(), attackedResumeWithin, "the start")
	i := r.replaceByImpostor(r.nodes[4])
	l.awaitWrites(time.Now(), attackedResumeWithin, "the loss of a member")
	for _, x := range attacks {
		before, now := i.highestTerm(), time.Now()
		stop := i.attack(x)
		if x.election {
			leader := r.leaderAmong(r.nodes[:4])
			now = time.Now()
			leader.Kill()
			leader.start()
		}
		sleep(attackLasts)
		took := l.awaitWrites(now, attackedResumeWithin, x.name)
		l.awaitWrites(time.Now(), attackedResumeWithin, x.name)
		memory := r.checkMemory(x.name)
		stop()
		terms := i.highestTerm() - before
		if terms/termJump > mostJumps || terms%termJump > mostTerms {
			t.Errorf("%s: the term rose by %d", x.name, terms)
		}
		t.Logf("%s: writes continued after %v, the term rose by %d, and a node took up to %d MiB", x.name, took.Round(time.Millisecond), terms, memory>>20)
	}
	operator := r.lookout(0)
	operator.raised("hostile_member", i.seat.Name)
	i.leave()
	r.ready()
	for _, n := range r.nodes {
		n.Kill()
		n.start()
	}
	operator.cleared("hostile_member") // the restarted nodes misbehave in nobody's eyes
	r.verify(l)
}

// checkMemory returns the most memory that a running node has taken since its start.
func (r *testbed) checkMemory(during string) uint64 {
	r.t.Helper()
	most := uint64(0)
	for _, n := range r.nodes[:4] {
		if !n.Running() {
			r.t.Fatalf("%s has ended during: %s", n.Name, during)
		}
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
		if err != nil {
			r.t.Fatal(err)
		}
		_, peak, _ := strings.Cut(string(status), "VmHWM:")
		var kib uint64
		if _, err := fmt.Sscan(peak, &kib); err != nil {
			r.t.Fatal(err)
		}
		most = max(most, kib<<10)
	}
	if most > mostMemory {
		r.t.Errorf("%s: a node took %d MiB of memory", during, most>>20)
	}
	return most
}

func (i *impostor) highestTerm() uint64 {
	term := uint64(0)
	for _, n := range i.testbed.nodes[:4] {
		term = max(term, i.term(n.Name))
	}
	return term
}

// sendTerm sends one message of each kind in a term.
func (i *impostor) sendTerm(to *node, term uint64) {
	id, address, header := raft.ServerID(to.Name), raft.ServerAddress(to.Name), i.header(i.seat.Name)
	other := i.testbed.nodes[0].Name
	entry := []*raft.Log{{Index: 2, Term: term, Type: raft.LogNoop}}
	_ = i.RequestPreVote(id, address, &raft.RequestPreVoteRequest{RPCHeader: header, Term: term, LastLogIndex: math.MaxUint32, LastLogTerm: math.MaxUint32}, new(raft.RequestPreVoteResponse))
	for _, transfer := range []bool{false, true} {
		_ = i.RequestVote(id, address, &raft.RequestVoteRequest{
			RPCHeader: header, Term: term, Candidate: header.ID, LastLogIndex: math.MaxUint32, LastLogTerm: math.MaxUint32, LeadershipTransfer: transfer,
		}, new(raft.RequestVoteResponse))
	}
	for _, m := range []raft.AppendEntriesRequest{
		{RPCHeader: header, Term: term, Leader: header.ID},
		{RPCHeader: header, Term: term, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entry},                             // deletes the log
		{RPCHeader: i.header(other), Term: term, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entry},                    // in another's name
		{RPCHeader: i.header(other), Term: term - 1, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{{}, nil}}, // the same, in the present term
	} {
		_ = i.AppendEntries(id, address, &m, new(raft.AppendEntriesResponse))
	}
	_ = i.TimeoutNow(id, address, &raft.TimeoutNowRequest{RPCHeader: header}, new(raft.TimeoutNowResponse))
}

// sendSnapshot sends an endless snapshot that would end the log.
func (i *impostor) sendSnapshot(ctx context.Context, to *node) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = i.InstallSnapshot(raft.ServerID(to.Name), raft.ServerAddress(to.Name), &raft.InstallSnapshotRequest{
		RPCHeader: i.header(i.seat.Name), SnapshotVersion: 1, Term: i.term(to.Name) + 1, Leader: []byte(i.seat.Name),
		LastLogIndex: math.MaxUint64, LastLogTerm: math.MaxUint64, Size: math.MaxInt64,
	}, new(raft.InstallSnapshotResponse), lasting{spaces{}, ctx})
}

// connect opens connections that stay silent: a stranger's, and a member's to Raft.
func (i *impostor) connect(ctx context.Context, to *node) {
	var open []net.Conn
	for range 250 {
		if ctx.Err() != nil {
			break
		}
		if conn, err := net.DialTimeout("tcp", to.Peer, answerWithin); err == nil {
			open = append(open, conn)
		}
		if len(open)%10 == 0 {
			if conn, err := i.port.Raft().Dial(raft.ServerAddress(to.Name), answerWithin); err == nil {
				open = append(open, conn)
			}
		}
	}
	for _, conn := range open {
		_ = conn.Close()
	}
}

// Messages to Raft that take much memory: the longest that an honest member could send, and others whose first bytes
// announce more.
var longMessages = [][]byte{
	append([]byte("\x00\x81\xa7Entries\xdc\x00\x40"), bytes.Repeat(append([]byte("\x81\xa4Data\xc6\x00\x04\x00\x00"), make([]byte, 256<<10)...), 63)...),
	[]byte("\x00\x81\xa7Entries\x91\x81\xaaAppendedAt\xc6\xff\xff\xff\xff"),
	append([]byte("\x00\x81\xa7Entries\xdd\xff\xff\xff\xff"), bytes.Repeat([]byte{0x80}, 4<<20)...),
}

// sendLong sends long messages to Raft, each without its end.
func (i *impostor) sendLong(ctx context.Context, to *node) {
	for _, message := range longMessages {
		conn, err := i.port.Raft().Dial(raft.ServerAddress(to.Name), answerWithin)
		if err != nil {
			continue
		}
		_ = conn.SetDeadline(time.Now().Add(answerWithin))
		_, _ = conn.Write(message)
		pause(ctx, time.Second/2)
		_ = conn.Close()
	}
}

// callSlowly sends the most commands that one call may have, but not the end of the last one.
func (i *impostor) callSlowly(ctx context.Context, to *node) {
	i.call(ctx, to, http.MethodPost, "/submit", io.MultiReader(bytes.NewReader(i.commands), slow{ctx}))
}

// slow sends nothing until its context ends.
type slow struct{ ctx context.Context }

func (s slow) Read([]byte) (int, error) {
	<-s.ctx.Done()
	return 0, io.EOF
}

// callOften makes each call between nodes once, and reads no answer to its end.
func (i *impostor) callOften(ctx context.Context, to *node) {
	for _, path := range []string{
		"/status", "/members", "/leaves?from=0&to=1000000", "/outcomes?from=0&to=1000000", "/continues?size=1000&old=3",
		"/cosignature?size=1&wait_ms=1", "/cosignature?size=9999999999&wait_ms=5", "/readindex?linearizable=true",
	} {
		i.call(ctx, to, http.MethodGet, path, nil)
	}
	rubbish := func(n int) io.Reader { return io.LimitReader(spaces{}, int64(n)) }
	i.call(ctx, to, http.MethodPost, "/submit", rubbish(8<<20))
	i.call(ctx, to, http.MethodPost, "/statement", rubbish(64<<10))
	i.call(ctx, to, http.MethodPost, "/start", rubbish(64<<10))
	i.call(ctx, to, http.MethodPut, "/checkpoint", rubbish(64<<10))
}

func (i *impostor) call(ctx context.Context, to *node, method, path string, body io.Reader) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+to.Name+path, body)
	if err != nil {
		i.testbed.t.Error(err)
		return
	}
	if answer, err := i.calls.Do(request); err == nil {
		_, _ = io.CopyN(io.Discard, answer.Body, 100)
		_ = answer.Body.Close()
	}
}
