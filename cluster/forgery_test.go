package cluster

import (
	"crypto/sha256"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
)

// forge gives the attacker the log of a node up to before an entry, and then other entries.
func (u *usurper) forge(from *member, index uint64, then ...*raft.Log) *raft.InmemStore {
	u.t.Helper()
	log := raft.NewInmemStore()
	fail := func(err error) {
		if err != nil {
			u.t.Fatal(err)
		}
	}
	if base, err := from.raftStore.Get([]byte("ChainBase")); err == nil {
		fail(log.Set([]byte("ChainBase"), base))
	}
	first, err := from.raftStore.FirstIndex()
	fail(err)
	for i := first; i < index; i++ {
		var l raft.Log
		fail(from.raftStore.GetLog(i, &l))
		fail(log.StoreLog(&l))
	}
	u.guard.SignEntries(then)
	fail(log.StoreLogs(then))
	chain := raftguard.NewChain(log, log)
	fail(chain.Open(0))
	u.guard.UseChain(chain)
	return log
}

// give sends the attacker's log to a node, from an entry on.
func (u *usurper) give(to *member, log *raft.InmemStore, from, commit uint64) {
	var before raft.Log
	if err := log.GetLog(from-1, &before); err != nil {
		u.t.Fatal(err)
	}
	last, _ := log.LastIndex()
	m := &raft.AppendEntriesRequest{RPCHeader: u.header(), Term: u.elected, PrevLogEntry: from - 1, PrevLogTerm: before.Term, LeaderCommitIndex: commit}
	for i := from; i <= last; i++ {
		var l raft.Log
		if err := log.GetLog(i, &l); err != nil {
			u.t.Fatal(err)
		}
		m.Entries = append(m.Entries, &l)
	}
	err := u.AppendEntries(raft.ServerID(to.Name()), raft.ServerAddress(to.Name()), m, new(raft.AppendEntriesResponse))
	u.t.Logf("entries %d to %d for %s: %v", from, last, to.Name(), err)
}

// elect waits until the others have elected the attacker.
func (u *usurper) elect() {
	u.t.Helper()
	for range 200 {
		sleepInBubble(u.timeout / 2)
		if u.awaitLeaderless() && u.usurp() {
			return
		}
	}
	u.t.Fatal("the attacker is never elected")
}

// beat sends heartbeats until a channel is closed.
func (u *usurper) beat(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(u.timeout / 5):
			u.eachOther(func(id raft.ServerID, _ uint64) {
				_ = u.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{RPCHeader: u.header(), Term: u.elected}, new(raft.AppendEntriesResponse))
			})
		}
	}
}

// falseEntry is an entry that a node could apply next.
func falseEntry(v *fsm.View, last, i, term uint64, at int64) *raft.Log {
	e := &fsm.Entry{Number: v.Number() + i, At: v.Now() + at}
	return &raft.Log{Index: last + i, Term: term, Type: raft.LogCommand, Data: logData(term, e.Encode())}
}

// leadElsewhere returns the leader after it has become another node than the last one.
func (c *committee) leadElsewhere() int {
	c.t.Helper()
	last := len(c.members) - 1
	c.eventually("another node than the last one leads", func() error {
		if c.leader() != last {
			return nil
		}
		to := c.members[0].Name()
		_ = c.members[last].raft.Load().LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error()
		return errClosed
	})
	return c.leader()
}

// awaitPatiently waits until a node leads. After a hostile leader, one may lead first whose log is not the others'.
func (c *committee) awaitPatiently() {
	c.t.Helper()
	c.eventuallyIn(5*time.Minute, "there is a leader", func() error {
		for _, m := range c.members {
			if m != nil && m.activeLeadership() != nil {
				return nil
			}
		}
		return errClosed
	})
}

// An elected hostile member shows its proof to one node only, and lets it request votes at once. The permission has a further
// statement. The others do not know that leader, and still do not call its successor hostile.
func TestHonestSuccessorIsNotBlamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposits("before", 5)...)
		c.awaitAgreement()
		leader := c.leadElsewhere()
		u := c.attacker().usurper()
		t.Cleanup(func() { _ = u.Transport.Close() })
		successor := c.members[(leader+1)%4]
		c.kill(leader)
		if err := u.learn(successor); err != nil {
			t.Fatal(err)
		}
		u.elect()
		c.start(leader)
		id, address := raft.ServerID(successor.Name()), raft.ServerAddress(successor.Name())
		if err := u.AppendEntries(id, address, &raft.AppendEntriesRequest{RPCHeader: u.header(), Term: u.elected}, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		text := append([]byte("tallyvault raft statement 1\nt\n"), u.genesis.Cluster[:]...)
		text = append(binary.BigEndian.AppendUint64(text, u.elected), successor.Name()...)
		permission := append([]byte{'x', 0}, make([]byte, ed25519.SignatureSize)...)
		permission = append(append(permission, 't', byte(len(u.id))), u.id...)
		permission = append(permission, ed25519.Sign(u.key, text)...)
		m := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: permission, Addr: []byte(u.id)}}
		if err := u.attacker.TimeoutNow(id, address, m, new(raft.TimeoutNowResponse)); err == nil {
			t.Error("the permission is accepted")
		}
		sleepInBubble(2 * time.Second)
		for _, m := range u.others() {
			m.checkSuspects(t, string(u.id))
		}
	})
}

// signEntry returns the attacker's signature of an entry, also of a term that it did not lead.
func (u *usurper) signEntry(l *raft.Log) []byte {
	position := binary.BigEndian.AppendUint64(nil, l.Index)
	h := sha256.New()
	h.Write(make([]byte, sha256.Size))
	h.Write(position)
	h.Write(append(binary.BigEndian.AppendUint64(nil, l.Term), byte(l.Type)))
	h.Write(l.Data)
	text := append([]byte("tallyvault raft statement 1\ne\n"), u.genesis.Cluster[:]...)
	text = append(binary.BigEndian.AppendUint64(text, l.Term), position...)
	return ed25519.Sign(u.key, h.Sum(text))
}
