package cluster

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
)

// A starver is the transport of a hostile leader. It sends no entries to one member, so that Raft sends a snapshot.
type starver struct {
	*raftguard.Transport
	victim atomic.Pointer[string]
	sent   atomic.Bool                        // the victim has answered a snapshot
	change func(*raft.InstallSnapshotRequest) // before it is sent to the victim
}

func (s *starver) starves(id raft.ServerID) bool {
	victim := s.victim.Load()
	return victim != nil && *victim == string(id)
}

func (s *starver) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (s *starver) AppendEntries(id raft.ServerID, at raft.ServerAddress, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if s.starves(id) && (m.PrevLogEntry > 0 || len(m.Entries) > 0) {
		return errors.New("it is to receive a snapshot")
	}
	return s.Transport.AppendEntries(id, at, m, answer)
}

func (s *starver) InstallSnapshot(id raft.ServerID, at raft.ServerAddress, m *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, data io.Reader) error {
	starved := s.starves(id)
	if starved && s.change != nil {
		s.change(m)
	}
	err := s.Transport.InstallSnapshot(id, at, m, answer, data)
	if starved && (answer.Success || s.change != nil) {
		s.sent.Store(true)
	}
	return err
}

// starvingLeader returns a committee of five whose last node leads, and that node's transport.
func starvingLeader(t *testing.T) (*committee, *starver) {
	var s *starver
	c := newCommitteeInMemory(t, 5, func(x *Config) {
		if filepath.Base(x.Dir) == "n4" { // the others keep their logs for longer
			smallSnapshots(x)
		}
	})
	c.prepare = func(i int, n *Node) {
		if i == 4 {
			inner := n.consensus.newTransport
			n.consensus.newTransport = func() raft.Transport {
				s = &starver{Transport: inner().(*raftguard.Transport)}
				return s
			}
		}
	}
	c.startAll()
	c.must(0, c.deposits("before", 5)...)
	c.awaitAgreement()
	last := c.members[4]
	c.eventually("the last node leads", func() error {
		if leader := c.leader(); leader != 4 {
			return errors.Join(errClosed, c.members[leader].raft.Load().LeadershipTransferToServer(raft.ServerID(last.Name()), raft.ServerAddress(last.Name())).Error())
		}
		return nil
	})
	c.hostile = last.Name()
	return c, s
}

// starve writes until a member has answered a snapshot.
func (s *starver) starve(c *committee, i int) {
	c.t.Helper()
	name := c.name(i)
	s.sent.Store(false)
	s.victim.Store(&name)
	defer s.victim.Store(nil)
	for n := 0; !s.sent.Load(); n++ {
		if n == 500 {
			c.t.Fatalf("%s receives no snapshot", name)
		}
		if _, err := c.members[4].Submit(c.t.Context(), []*fsm.Command{c.deposit(fmt.Sprint(name, n))}); err != nil {
			c.t.Fatal(err)
		}
		sleepInBubble(50 * time.Millisecond)
	}
}

// A member has a snapshot and an empty log. A hostile leader sends it unsigned entries from number 1 on. It stores none of
// them, because it would send them to others when it leads.
func TestNoEntriesBeforeSnapshot(t *testing.T) {
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("restart ", restart), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := starvingLeader(t)
				s.starve(c, 0)
				if restart {
					c.stop(0)
					c.start(0)
					sleepInBubble(time.Second)
				}
				victim, header := c.members[0], raft.RPCHeader{ProtocolVersion: 3, ID: []byte(c.name(4)), Addr: []byte(c.name(4))}
				snapshot := victim.replica.index.Load()
				for _, last := range []uint64{snapshot, snapshot - 1} {
					m := &raft.AppendEntriesRequest{RPCHeader: header, Term: c.members[4].raft.Load().CurrentTerm(), Leader: make([]byte, 2+32)}
					for i := range last {
						m.Entries = append(m.Entries, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogNoop})
					}
					err := s.NetworkTransport.AppendEntries(raft.ServerID(victim.Name()), raft.ServerAddress(victim.Name()), m, new(raft.AppendEntriesResponse))
					t.Log("answer:", err)
				}
				c.must(1, c.deposits("after", 3)...)
				c.awaitAgreement()
				if first, err := victim.raftStore.FirstIndex(); err != nil || first == 1 {
					t.Errorf("its log begins with entry %d, %v", first, err)
				}
			})
		})
	}
}
