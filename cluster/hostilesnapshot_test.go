package cluster

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
)

// extend gives the others an entry that they store but do not apply. They confirm its index, which a snapshot needs.
func (u *usurper) extend() (index uint64, err error) {
	log := u.others()[0].raftStore
	last, err := log.LastIndex()
	if err != nil {
		return 0, err
	}
	var before raft.Log
	entry := raft.Log{Index: last + 1, Term: u.elected, Type: raft.LogNoop}
	chain := raftguard.NewChain(log, log)
	if err := errors.Join(log.GetLog(last, &before), chain.Open(0), chain.Append([]*raft.Log{&entry})); err != nil {
		return 0, err
	}
	u.guard.UseChain(chain)
	u.eachOther(func(id raft.ServerID, _ uint64) {
		next := entry
		_ = u.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{
			RPCHeader: u.header(), Term: u.elected, PrevLogEntry: last, PrevLogTerm: before.Term, Entries: []*raft.Log{&next},
		}, new(raft.AppendEntriesResponse))
	})
	return entry.Index, nil
}

// sendSnapshot sends a snapshot that ends with an entry, and changes the message before it.
func (u *usurper) sendSnapshot(to *member, index, term uint64, size int64, data io.Reader, change func(*raft.InstallSnapshotRequest)) error {
	servers, _ := u.others()[0].servers()
	m := &raft.InstallSnapshotRequest{
		RPCHeader: u.header(), SnapshotVersion: 1, Term: u.elected, LastLogIndex: index, LastLogTerm: term, Size: size,
		Configuration: raft.EncodeConfiguration(servers), ConfigurationIndex: 1,
	}
	if change != nil {
		change(m)
	}
	id := raft.ServerID(to.Name())
	return u.InstallSnapshot(id, raft.ServerAddress(id), m, new(raft.InstallSnapshotResponse), data)
}

// A hostile leader falls silent, and sends a snapshot to each node that has become a candidate. The nodes still vote for
// each other.
func TestSnapshotToCandidates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposit("before"))
		c.awaitAgreement()
		u := c.hostileLeader()
		end, err := u.extend()
		if err != nil {
			t.Fatal(err)
		}
		sent := map[*member]bool{}
		for range 3_000 {
			for _, m := range c.members[:4] {
				if !sent[m] && m.raft.Load().State() == raft.Candidate {
					sent[m] = true
					go func() { t.Log(m.Name(), u.sendSnapshot(m, end, u.elected, 1, bytes.NewReader([]byte{7}), nil)) }()
				}
			}
			sleepInBubble(time.Millisecond)
		}
		if len(sent) == 0 {
			t.Error("there was no candidate")
		}
		u.port.Close()
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}

// A slowReader returns a byte per second until it is stopped.
type slowReader struct{ stop <-chan struct{} }

func (r slowReader) Read(b []byte) (int, error) {
	select {
	case <-r.stop:
		return 0, io.EOF
	case <-time.After(time.Second):
		return 1, nil
	}
}

// wholeSnapshots makes a transport send snapshots as release 1.1.1 does: in one message, while it reads them.
type wholeSnapshots struct{ raft.StreamLayer }

func (s wholeSnapshots) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := s.StreamLayer.Dial(address, timeout)
	return struct{ net.Conn }{conn}, err
}

// A hostile leader sends all others a snapshot that takes centuries. They elect another leader and go on meanwhile.
func TestSlowSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposit("before"))
		c.awaitAgreement()
		u := c.hostileLeader()
		end, err := u.extend()
		if err != nil {
			t.Fatal(err)
		}
		_ = u.Transport.Close()
		u.Transport = u.guard.Transport(*u.wire(wholeSnapshots{quietStream{u.port.Raft()}}))
		stop := make(chan struct{})
		defer close(stop)
		for _, m := range c.members[:4] {
			go func() { t.Log(m.Name(), u.sendSnapshot(m, end, u.elected, 1<<30, slowReader{stop}, nil)) }()
		}
		sleepInBubble(time.Second)
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}

// A node that was away accepts a hostile leader's genuine snapshot only with the numbers that the others confirm.
func TestFalseNumbersOfSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const away = 3
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposit("before"))
		c.awaitAgreement()
		c.stop(away)
		done := c.must(c.leader(), c.deposit("missed"))
		c.awaitFinal(0, done[0].Outcome.Leaf+1)
		c.awaitAgreement()
		own := c.members[0].raft.Load().Snapshot()
		if err := own.Error(); err != nil {
			t.Fatal(err)
		}
		meta, source, err := own.Open()
		if err != nil {
			t.Fatal(err)
		}
		state, err := io.ReadAll(source)
		if err != nil {
			t.Fatal(err)
		}
		u, stop := c.hostileLeader(), make(chan struct{})
		go u.beat(stop)
		if _, err := u.extend(); err != nil {
			t.Fatal(err)
		}
		behind := c.start(away)
		c.eventually("it follows the hostile leader", func() error {
			if behind.leader() != string(u.id) {
				return errors.New("not yet")
			}
			return nil
		})
		for _, x := range []struct {
			name   string
			change func(*raft.InstallSnapshotRequest)
			want   string
		}{
			{"a later term", func(m *raft.InstallSnapshotRequest) { m.LastLogTerm = 1 << 60 }, "of term 1152921504606846976"},
			{"an earlier term", func(m *raft.InstallSnapshotRequest) { m.LastLogTerm-- }, "no other member confirms"},
			{"a later configuration", func(m *raft.InstallSnapshotRequest) { m.ConfigurationIndex = 1 << 60 }, "the configuration of entry 1152921504606846976"},
			{"the true numbers", nil, ""},
		} {
			err := u.sendSnapshot(behind, meta.Index, meta.Term, int64(len(state)), bytes.NewReader(state), x.change)
			if x.want == "" && err != nil || x.want != "" && (err == nil || !strings.Contains(err.Error(), x.want)) {
				t.Errorf("%s: %v", x.name, err)
			}
			sleepInBubble(200 * time.Millisecond) // a leader does not send one after the other
		}
		close(stop)
		u.port.Close()
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}
