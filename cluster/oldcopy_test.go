package cluster

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// saveDir copies the directory of a stopped node, and returns a function that restores the copy.
func (c *committee) saveDir(i int) (restore func()) {
	c.t.Helper()
	saved := c.nodeDir(i) + ".saved"
	if err := os.CopyFS(saved, os.DirFS(c.nodeDir(i))); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		c.wipe(i)
		if err := os.Rename(saved, c.nodeDir(i)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// A node refuses to start from a backup of its own directory, also after a restart of all others. The others continue.
func TestOldCopyIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		old := c.other(leader)
		c.must(leader, c.deposit("before"))
		c.stop(old)
		restore := c.saveDir(old)
		c.start(old)
		c.awaitReady(old)
		c.must(old, c.deposit("forgotten"))
		sleepInBubble(2 * saveSignaturesEvery)
		c.must(old, c.deposit("forgotten too"))
		c.awaitAllFinal(leader)
		for i := range c.members {
			c.stop(i)
		}
		restore()
		for i := range c.members {
			if i != old {
				c.start(i)
			}
		}
		m := c.start(old)
		c.members[old] = nil
		err := m.exit(t)
		if _, refused := errors.AsType[*OldCopyError](err); !refused || !strings.Contains(err.Error(), "runbooks/replace-node.md") {
			t.Fatalf("it ended with: %v", err)
		}
		c.must(c.leader(), c.deposit("after"))
	})
}

// Only a node's own signature proves that its directory is old.
func TestInventedSignatureDoesNotStopNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		n := c.open(0)
		defer func() { _ = n.Close() }()
		cp := proof.Checkpoint{Origin: c.genesis.Origin(), Size: 9, Root: tlog.Hash{1}}
		sign := func(key int) cosignatureAnswer {
			line := proof.Cosign(c.genesis.CosignerName(c.genesis.Nodes[0]), c.keys[key].cosigner, 1, cp).Line()
			return cosignatureAnswer{cp.Size, cp.Root[:], line}
		}
		other := sign(0)
		other.Size++
		for name, answer := range map[string]cosignatureAnswer{"none": {}, "another key": sign(1), "another size": other, "no signature": {Size: 9, Root: cp.Root[:], Line: "x"}, "no root": {Size: 9}} {
			if err := n.checkSigned("node-b", answer); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if n.checkSigned("node-b", sign(0)) == nil {
			t.Error("the node's own signature is ignored")
		}
	})
}
