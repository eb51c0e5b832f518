package cluster

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cloudflare/circl/dh/x25519"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// name returns the name of node i.
func (c *committee) name(i int) string {
	if join := c.joins[i]; join != nil {
		n, err := join.Node.Open()
		if err != nil {
			c.t.Fatal(err)
		}
		return n.Name
	}
	return c.genesis.Nodes[i].Name
}

// addReplacement creates a node that replaces another, and the command that admits it.
// peers are members that genesis does not name.
func (c *committee) addReplacement(old string, peers ...int) (int, *fsm.Command) {
	c.t.Helper()
	i := c.addNewcomer(peers...)
	body := fsm.ReplaceNode{ThresholdHeader: c.threshold(), Old: old, Node: c.joins[i].Node, SealedLogKey: c.joins[i].SealedLogKey}
	return i, c.command(body, "replace_node", "alice", "bob")
}

// addNewcomer creates a node that genesis does not name.
func (c *committee) addNewcomer(peers ...int) int {
	c.t.Helper()
	i := len(c.keys)
	k := nodeKeys{node: newKey(c.t), cosigner: newKey(c.t)}
	if _, err := rand.Read(k.sealing[:]); err != nil {
		c.t.Fatal(err)
	}
	var public, private x25519.Key
	private = k.sealing
	x25519.KeyGen(&public, &private)
	listener := c.listen(i)
	n := genesis.Node{
		Name: fmt.Sprintf("node-%c", 'a'+i), NodeKey: publicOf(k.node), CosignerKey: publicOf(k.cosigner), SealingKey: public,
		RecoveryKey: publicOf(simKey(fmt.Sprint("recovery ", i))),
		PeerAddress: listener.Addr().String(), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+i),
	}
	signed, err := genesis.SignNode(n, k.node, k.cosigner)
	if err != nil {
		c.t.Fatal(err)
	}
	statement, _, err := genesis.ReadSignedNode(signed.JSON())
	if err != nil {
		c.t.Fatal(err)
	}
	logKey, err := c.genesis.OpenLogKey(c.genesis.Nodes[0].Name, c.keys[0].sealing)
	if err != nil {
		c.t.Fatal(err)
	}
	sealed, err := genesis.SealLogKey(rand.Reader, logKey, n)
	if err != nil {
		c.t.Fatal(err)
	}
	join := &Join{Cluster: c.genesis.Cluster, Newcomer: fsm.Newcomer{Node: statement, SealedLogKey: sealed}}
	for _, p := range peers {
		peer, err := c.joins[p].Node.Open()
		if err != nil {
			c.t.Fatal(err)
		}
		join.Peers = append(join.Peers, peer)
	}
	if c.joins == nil {
		c.joins = map[int]*Join{}
	}
	c.joins[i] = join
	c.keys, c.sockets, c.members = append(c.keys, k), append(c.sockets, listener), append(c.members, nil)
	return i
}

// servers returns the members of Raft's configuration on a node, with their suffrage.
func (c *committee) servers(i int) string {
	var out []string
	for _, s := range c.members[i].raft.Load().GetConfiguration().Configuration().Servers {
		name := string(s.ID)
		if s.Suffrage != raft.Voter {
			name += " (" + s.Suffrage.String() + ")"
		}
		out = append(out, name)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// awaitVoters waits until these nodes are the voters in the leader's configuration of
// Raft.
func (c *committee) awaitVoters(nodes ...int) {
	c.t.Helper()
	var names []string
	for _, i := range nodes {
		names = append(names, c.name(i))
	}
	slices.Sort(names)
	want := strings.Join(names, " ")
	c.eventually("the voters are "+want, func() error {
		for i, m := range c.members {
			if m != nil && m.activeLeadership() != nil {
				if got := c.servers(i); got != want {
					return errors.New("they are " + got)
				}
				return nil
			}
		}
		return errors.New("there is no leader")
	})
}

// checkProof checks that the proof file of a leaf, made on node i, verifies under the
// policy of its checkpoint.
func (c *committee) checkProof(i int, leaf uint64) {
	c.t.Helper()
	c.awaitFinal(i, leaf+1)
	r, err := c.members[i].Receipt(leaf)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := proof.VerifyProof(c.members[i].View().PolicyAt(r.Size), r.File); err != nil {
		c.t.Errorf("leaf %d under %d leaves: %v", leaf, r.Size, err)
	}
}

// load writes deposits until the returned function is called, which returns the
// acknowledged ones.
func (c *committee) load(nodes ...int) (end func() *writer) {
	stop := make(chan struct{})
	var wait sync.WaitGroup
	var w *writer
	var through []*member
	for _, i := range nodes {
		through = append(through, c.members[i])
	}
	wait.Add(1)
	go func() {
		defer wait.Done()
		w = c.write(stop, fmt.Sprintf("load %d", nodes[0]), through)
	}()
	return func() *writer {
		close(stop)
		wait.Wait()
		return w
	}
}

// checkBalance checks that the payer's balance on node i contains all acknowledged
// deposits, and nothing besides the ones with an unknown outcome.
func (c *committee) checkBalance(i int, before uint64, w *writer) {
	c.t.Helper()
	low, high := before+uint64(len(w.acknowledged))*1_000, before+uint64(len(w.acknowledged)+w.unknown)*1_000
	if got := c.balance(i); got < low || got > high {
		c.t.Errorf("node %d: balance %d, want %d to %d", i, got, low, high)
	}
}

// The leader itself is replaced while it runs. It transfers the leadership, is removed
// from Raft, reports the replacement and does not start again.
func TestReplaceLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { newCommitteeInMemory(t, 3).startAll().replaceLeader() })
}

// Another of five nodes is away, so the next leader needs the vote of the new node.
func TestReplaceLeaderWithoutAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.stop(c.other(c.leader()))
		c.replaceLeader()
	})
}

func (c *committee) replaceLeader() {
	c.t.Helper()
	leader := c.leader()
	fresh, cmd := c.addReplacement(c.name(leader))
	c.start(fresh)
	old := c.members[leader]
	c.must(leader, cmd)
	err := old.exit(c.t)
	removed, ok := errors.AsType[*RemovedError](err)
	if !ok || removed.By != c.name(fresh) {
		c.t.Fatalf("the old leader ended with: %v", err)
	}
	c.members[leader] = nil
	var voters []int
	for i := range c.members {
		if i != leader {
			voters = append(voters, i)
		}
	}
	c.awaitVoters(voters...)
	c.awaitReady(fresh)
	c.must(fresh, c.deposit("without the old leader"))
	c.awaitAgreement()
	if _, err := New(c.config(leader)); err == nil || !strings.Contains(err.Error(), "was replaced by "+c.name(fresh)) {
		c.t.Errorf("it starts again: %v", err)
	}
}

// A node that was replaced while it was away learns it from its peers when it comes back.
func TestReplacedNodeComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		gone := c.other(leader)
		c.stop(gone)
		fresh, cmd := c.addReplacement(c.name(gone))
		c.start(fresh)
		c.must(leader, cmd)
		c.eventually("it is replaced", func() error {
			if c.members[leader].members.mayCall(c.name(gone)) {
				return errors.New("it is not")
			}
			return nil
		})
		m := c.start(gone)
		c.members[gone] = nil
		err := m.exit(t)
		if removed, ok := errors.AsType[*RemovedError](err); !ok || removed.By != c.name(fresh) {
			t.Fatalf("it ended with: %v", err)
		}
		c.must(c.leader(), c.deposit("undisturbed"))
	})
}

// awaitStanding waits until a member has that standing in node i's state.
func (c *committee) awaitStanding(i int, name, want string) {
	c.t.Helper()
	c.eventually(name+" is "+want, func() error {
		m, known := c.members[i].View().MemberNamed(name)
		if !known || m.Standing() != want {
			return fmt.Errorf("it is %s (known %v)", m.Standing(), known)
		}
		return nil
	})
}

// cancelCommand returns the command that cancels the replacement by a node.
func (c *committee) cancelCommand(name string) *fsm.Command {
	return c.command(fsm.CancelReplacement{ThresholdHeader: c.threshold(), Node: name}, "cancel_replacement", "alice", "bob")
}

// Cancelled and superseded replacements leave nothing behind in Raft. Their nodes report
// it and end. The next replacement takes effect.
func TestCancelAndSupersede(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		gone := c.other(leader)
		name := c.name(gone)
		c.kill(gone)

		// This node is never started.
		never, cmd := c.addReplacement(name)
		c.must(leader, cmd)
		c.awaitStanding(leader, c.name(never), fsm.Joining)
		c.eventually("it is in Raft's configuration", func() error {
			if !strings.Contains(c.servers(leader), c.name(never)) {
				return errors.New(c.servers(leader))
			}
			return nil
		})
		c.must(leader, c.cancelCommand(c.name(never)))
		c.awaitVoters(0, 1, 2)

		// This replacement is superseded before its node starts; the node learns it then.
		late, cmd := c.addReplacement(name)
		c.must(leader, cmd)
		fresh, cmd := c.addReplacement(name)
		c.start(fresh)
		c.must(leader, cmd)
		c.awaitStanding(leader, c.name(late), fsm.Retired)
		voters := []int{leader, c.third(leader, gone), fresh}
		c.awaitVoters(voters...)
		c.awaitReady(fresh)
		c.start(late)
		c.awaitWaiting(late, "cancelled")
		c.stop(late)
		c.must(fresh, c.deposit("after all that"))
		c.awaitAgreement()
	})
}

// third returns the node of genesis that is neither a nor b.
func (c *committee) third(a, b int) int { return 3 - a - b }

func (c *committee) hasStanding(i int, name, want string) error {
	if m, known := c.members[i].View().MemberNamed(name); !known || m.Standing() == fsm.Joining && want != fsm.Joining {
		return fmt.Errorf("%s is not %s", name, want)
	}
	return nil
}

func (c *committee) hasSuffrage(i int, name, suffrage string) error {
	servers := " " + c.servers(i) + " "
	if !strings.Contains(servers, " "+name+" ") || suffrage != "" && strings.Contains(servers, name+" (") {
		return errors.New(servers)
	}
	return nil
}
