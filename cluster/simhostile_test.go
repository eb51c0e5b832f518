package cluster

import (
	"bytes"
	"math"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// hostileMember replaces the program of a node by one that sends any message and answer. Its data stay as they
// were, and it is honest again afterwards.
func (w *simWorld) hostileMember() (end func()) {
	i := w.randomNode()
	w.stop(i)
	w.net.reset(i)
	w.hostile = append(w.hostile, w.genesis.Nodes[i].Name)
	w.attacking = w.genesis.Nodes[i].Name
	if w.excepted.IsZero() {
		w.excepted = time.Now()
	}
	others := func() []*member {
		var running []*member
		for j := range w.nodes {
			if m := w.member(j); m != nil && j != i {
				running = append(running, m)
			}
		}
		return running
	}
	a := newAttacker(w.t, w.genesis, w.keys[i].node, w.net, i, w.pace.raft, others)
	h := &simHostile{usurper: a.usurper(), world: w, rand: rand.New(rand.NewPCG(w.rand.Uint64(), 0))}
	answer := h.answerAnything
	a.answer.Store(&answer)
	a.handleCalls("/", h.answerCall)
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-stop:
				return
			default:
				h.act()
				w.sleep(w.pace.raft / time.Duration(10+h.draw(40)))
			}
		}
	}()
	return func() {
		close(stop)
		<-ended
		_ = h.Transport.Close()
		a.close()
		w.attacking = ""
		w.start(i)
	}
}

// A simHostile draws its messages at random.
type simHostile struct {
	*usurper
	world *simWorld

	mu    sync.Mutex // answers are drawn by another goroutine
	rand  *rand.Rand
	proof []byte // from the leader's newest message, to repeat
}

func (h *simHostile) draw(n int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.rand.IntN(n)
}

// number draws a number near another one, or far from it.
func (h *simHostile) number(near uint64) uint64 {
	switch h.draw(8) {
	case 0:
		return 0
	case 1:
		return near - 1
	case 2, 3:
		return near + 1
	case 4:
		return near + 1<<h.draw(40)
	case 5:
		return math.MaxUint64
	}
	return near
}

// answerCall answers a call of another node with an error or with nonsense.
func (h *simHostile) answerCall(w http.ResponseWriter, _ *http.Request) {
	statuses := []int{http.StatusOK, http.StatusNotFound, http.StatusServiceUnavailable}
	w.WriteHeader(statuses[h.draw(len(statuses))])
	_, _ = w.Write([]byte(`{"size":"1"}`))
}

// act sends one kind of message to one other node or to all.
func (h *simHostile) act() {
	all := h.others()
	if len(all) == 0 {
		return
	}
	if h.draw(10) == 0 {
		if h.learn(all[h.draw(len(all))]) == nil && h.usurp() {
			h.world.usurped.Add(1)
		}
		return
	}
	kind, one := h.draw(6), raft.ServerID("")
	if h.draw(2) == 0 {
		one = raft.ServerID(all[h.draw(len(all))].Name())
	}
	h.eachOther(func(id raft.ServerID, term uint64) {
		if one == "" || one == id {
			h.send(kind, id, term)
		}
	})
}

func (h *simHostile) send(kind int, id raft.ServerID, term uint64) {
	at := raft.ServerAddress(id)
	switch kind {
	case 0:
		h.requestVote(id, h.number(term), h.draw(2) == 0)
	case 1:
		_ = h.attacker.RequestPreVote(id, at, &raft.RequestPreVoteRequest{RPCHeader: h.header(), Term: h.number(term)}, new(raft.RequestPreVoteResponse))
	case 2:
		_ = h.attacker.TimeoutNow(id, at, &raft.TimeoutNowRequest{RPCHeader: h.header()}, new(raft.TimeoutNowResponse))
	case 3:
		data := bytes.Repeat([]byte{7}, h.draw(1_000))
		m := raft.InstallSnapshotRequest{RPCHeader: h.header(), SnapshotVersion: 1, Term: h.number(term), LastLogIndex: h.number(100), LastLogTerm: term, Size: int64(len(data)), Leader: h.heard()}
		_ = h.attacker.InstallSnapshot(id, at, &m, new(raft.InstallSnapshotResponse), bytes.NewReader(data))
	default:
		m := h.entries(id, term)
		if h.elected == term && h.draw(4) > 0 {
			m.Term = term
			_ = h.usurper.AppendEntries(id, at, &m, new(raft.AppendEntriesResponse))
			return
		}
		_ = h.attacker.AppendEntries(id, at, &m, new(raft.AppendEntriesResponse))
	}
}

// entries draws a message of a leader. Most of them continue the log of the receiver.
func (h *simHostile) entries(id raft.ServerID, term uint64) raft.AppendEntriesRequest {
	m := raft.AppendEntriesRequest{RPCHeader: h.header(), Term: h.number(term), Leader: h.heard()}
	for _, other := range h.others() {
		if other.Name() != string(id) || h.draw(4) == 0 {
			continue // a heartbeat
		}
		last := other.raft.Load().LastIndex()
		if m.PrevLogEntry = last; h.draw(2) == 0 {
			m.PrevLogEntry = last - min(last, uint64(h.draw(30)))
		}
		var before raft.Log
		if other.raftStore.GetLog(m.PrevLogEntry, &before) != nil {
			return m
		}
		m.PrevLogTerm = before.Term
		v := other.View()
		for i := range uint64(h.draw(3)) {
			entry := fsm.Entry{Number: v.Number() + 1 + i, At: v.Now() + int64(h.draw(1_000))}
			m.Entries = append(m.Entries, &raft.Log{
				Index: m.PrevLogEntry + 1 + i, Term: m.Term, Type: raft.LogType(h.draw(7)), Data: logData(m.Term, entry.Encode()),
			})
		}
		m.LeaderCommitIndex = h.number(m.PrevLogEntry + uint64(len(m.Entries)))
	}
	return m
}

// heard returns the newest proof that a leader has sent.
func (h *simHostile) heard() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.proof
}

// answerAnything draws the answer to a message.
func (h *simHostile) answerAnything(m raft.RPC) any {
	header := h.header()
	switch m := m.Command.(type) {
	case *raft.AppendEntriesRequest:
		h.mu.Lock()
		h.proof = m.Leader
		h.mu.Unlock()
		return &raft.AppendEntriesResponse{RPCHeader: header, Term: h.number(m.Term), LastLog: h.number(m.PrevLogEntry), Success: h.draw(2) == 0, NoRetryBackoff: h.draw(2) == 0}
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{RPCHeader: header, Term: h.number(m.Term), Granted: h.draw(2) == 0}
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{RPCHeader: header, Term: h.number(m.Term), Granted: h.draw(2) == 0}
	case *raft.InstallSnapshotRequest:
		return &raft.InstallSnapshotResponse{RPCHeader: header, Term: h.number(m.Term), Success: h.draw(2) == 0}
	}
	return nil
}
