package notify

import (
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// committee has a journal of any leaves, and the keys that make it final.
type committee struct {
	*trial.Committee
	nodes  []*nodedir.Dir
	leaves [][]byte
	hashes []tlog.Hash
	note   []byte
}

func newCommittee(t *testing.T) *committee {
	g, err := genesis.Preset(genesis.ProfileDemo)
	must(t, err)
	addresses, err := trial.LoopbackAddresses(3)
	must(t, err)
	c := &committee{}
	c.Committee, err = trial.NewCommittee(trial.Config{Dir: t.TempDir(), Name: "trial", Genesis: g, Nodes: addresses, Oracles: 1})
	must(t, err)
	for _, seat := range c.Seats {
		dir, err := nodedir.Open(seat.Dir, nil)
		must(t, err)
		c.nodes = append(c.nodes, dir)
	}
	return c
}

func (c *committee) ReadHashes(indexes []int64) (hashes []tlog.Hash, _ error) {
	for _, i := range indexes {
		hashes = append(hashes, c.hashes[i])
	}
	return hashes, nil
}

// grow appends leaves, and signs a checkpoint.
func (c *committee) grow(t *testing.T, leaves ...[]byte) {
	for _, leaf := range leaves {
		more, err := tlog.StoredHashes(int64(len(c.leaves)), leaf, c)
		must(t, err)
		c.leaves, c.hashes = append(c.leaves, leaf), append(c.hashes, more...)
	}
	root, err := tlog.TreeHash(int64(len(c.leaves)), c)
	must(t, err)
	cp := proof.Checkpoint{Origin: c.Genesis.Origin(), Size: uint64(len(c.leaves)), Root: root}
	logKey, err := c.nodes[0].LogKey(c.Genesis)
	must(t, err)
	line, err := proof.SignLog(cp.Origin, logKey, cp)
	must(t, err)
	var signed []proof.Cosignature
	for _, n := range c.nodes {
		signed = append(signed, proof.Cosign(c.Genesis.CosignerName(n.Statement), n.Cosigner.Ed25519(), uint64(time.Now().Unix()), cp))
	}
	c.note = proof.Assemble(cp, line, signed)
}
