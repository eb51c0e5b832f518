package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/dh/x25519"
	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A fakeNode has a journal of any leaves, and signs checkpoints for the whole committee.
type fakeNode struct {
	*journal.Journal
	t         *testing.T
	genesis   *genesis.Signed
	logKey    ed25519.PrivateKey
	cosigners []ed25519.PrivateKey
	note      []byte

	alter func(i uint64, leaf []byte) ([]byte, error) // changes the answers, if set
}

func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	n := &fakeNode{t: t}
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "backup", time.Now().UnixMilli(), 1
	var keys []ed25519.PrivateKey
	var sealing [3]x25519.Key
	newKey := func() (ed25519.PrivateKey, [32]byte) {
		_, key, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return key, [32]byte(key[ed25519.SeedSize:])
	}
	for i := range 3 {
		key, nodeKey := newKey()
		cosigner, cosignerKey := newKey()
		_, recoveryKey := newKey()
		keys, n.cosigners = append(keys, key), append(n.cosigners, cosigner)
		var public x25519.Key
		sealing[i][0] = byte(8 * (i + 1))
		x25519.KeyGen(&public, &sealing[i])
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: fmt.Sprintf("node-%c", 'a'+i), NodeKey: nodeKey, CosignerKey: cosignerKey, SealingKey: public, RecoveryKey: recoveryKey,
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7100+i), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 7200+i),
		})
	}
	admin, adminKey := newKey()
	possession := genesis.Possession{Principal: "ann", Role: "admin", Key: adminKey}
	g.Principals = []genesis.Principal{{Principal: "ann", Role: "admin", PublicKey: adminKey, Proof: possession.Prove(admin)}}
	g.OracleWeights = nil
	if n.genesis, err = genesis.Assemble(rand.Reader, g); err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		if err := n.genesis.Sign(key); err != nil {
			t.Fatal(err)
		}
	}
	if n.logKey, err = n.genesis.OpenLogKey("node-a", sealing[0]); err != nil {
		t.Fatal(err)
	}
	if n.Journal, err = journal.Open(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	return n
}

// grow appends leaves and signs a checkpoint.
func (n *fakeNode) grow(count int) {
	n.t.Helper()
	first := n.Size()
	var leaves [][]byte
	var hashes []tlog.Hash
	for i := range uint64(count) {
		leaf := fmt.Appendf(nil, "leaf %d", first+i)
		leaves, hashes = append(leaves, leaf), append(hashes, tlog.RecordHash(leaf))
	}
	if err := n.Append(first, leaves, hashes); err != nil {
		n.t.Fatal(err)
	}
	root, err := n.Root(n.Size())
	if err != nil {
		n.t.Fatal(err)
	}
	cp := proof.Checkpoint{Origin: n.genesis.Origin(), Size: n.Size(), Root: root}
	line, err := proof.SignLog(cp.Origin, n.logKey, cp)
	if err != nil {
		n.t.Fatal(err)
	}
	var signed []proof.Cosignature
	for i, key := range n.cosigners {
		signed = append(signed, proof.Cosign(n.genesis.CosignerName(n.genesis.Nodes[i]), key, 1, cp))
	}
	n.note = proof.Assemble(cp, line, signed)
}

func (n *fakeNode) Checkpoint() []byte  { return n.note }
func (n *fakeNode) PolicyChain() []byte { return proof.FormatChain(nil) }

func (n *fakeNode) Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error {
	return n.Journal.Leaves(from, to, func(i uint64, leaf []byte) error {
		if n.alter != nil {
			var err error
			if leaf, err = n.alter(i, leaf); err != nil {
				return err
			}
		}
		return fn(i, leaf)
	})
}

// save makes a backup and returns its result.
func (n *fakeNode) save(dir string) (Saved, error) {
	n.t.Helper()
	d, err := Open(dir, n.genesis)
	if err != nil {
		return Saved{}, err
	}
	saved, err := d.Save(context.Background(), n, func(uint64, uint64) {})
	return saved, errors.Join(err, d.Close())
}

func TestBackupGrows(t *testing.T) {
	n, dir := newFakeNode(t), filepath.Join(t.TempDir(), "backup")
	for _, count := range []int{1, 300, 70_000, 0} {
		if count > 0 {
			n.grow(count)
		}
		saved, err := n.save(dir)
		if err != nil || saved.Added != uint64(count) || saved.Checkpoint.Size != n.Size() {
			t.Fatalf("%+v, %v: want %d more leaves", saved, err, count)
		}
		r, err := Verify(dir, nil)
		if err != nil || r.Leaves != n.Size() || len(r.Cosigners) != 3 {
			t.Fatalf("%+v, %v", r, err)
		}
	}
}

// An interrupted backup is continued at its last step. Until then, the former one stays valid.
func TestInterruptedBackupContinues(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	if _, err := Verify(dir, nil); err == nil {
		t.Error("an empty directory is accepted as a backup")
	}
	n.grow(10)
	if _, err := n.save(dir); err != nil {
		t.Fatal(err)
	}
	n.grow(2*stepLeaves + 5)
	lost := errors.New("connection lost")
	n.alter = func(i uint64, leaf []byte) ([]byte, error) {
		if i == stepLeaves+7 {
			return nil, lost
		}
		return leaf, nil
	}
	if _, err := n.save(dir); !errors.Is(err, lost) {
		t.Fatal(err)
	}
	if r, err := Verify(dir, nil); err != nil || r.Checkpoint.Size != 10 || r.Leaves != stepLeaves {
		t.Fatalf("%+v, %v", r, err)
	}
	n.alter = nil
	if saved, err := n.save(dir); err != nil || saved.Added != stepLeaves+15 {
		t.Fatalf("%+v, %v", saved, err)
	}
}

// Leaves that the committee has not signed are not kept, so the next node can continue.
func TestLyingSourceLeavesNothing(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.grow(5_000)
	n.alter = func(i uint64, leaf []byte) ([]byte, error) {
		if i == 4_000 {
			return []byte("invented"), nil
		}
		return leaf, nil
	}
	if _, err := n.save(dir); !errors.Is(err, errOtherLeaves) {
		t.Fatal(err)
	}
	if _, err := Verify(dir, nil); err == nil || !strings.Contains(err.Error(), "never completed") {
		t.Error(err)
	}
	n.alter = nil
	if saved, err := n.save(dir); err != nil || saved.Added != 5_000 {
		t.Fatalf("%+v, %v", saved, err)
	}
	old := n.note
	n.grow(1)
	if _, err := n.save(dir); err != nil {
		t.Fatal(err)
	}
	n.note = old
	if _, err := n.save(dir); err == nil || !strings.Contains(err.Error(), "up to date") {
		t.Errorf("a source that is behind: %v", err)
	}
}

func TestForeignDirectoriesAreRefused(t *testing.T) {
	n, other := newFakeNode(t), newFakeNode(t)
	n.grow(1)
	other.grow(1)
	dir, photos, node := t.TempDir(), t.TempDir(), t.TempDir()
	if _, err := other.save(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(photos, "holiday.jpg"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"genesis.json": n.genesis.Envelope.JSON(), "cluster.json": nil} {
		if err := os.WriteFile(filepath.Join(node, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{dir, photos, node} {
		if _, err := n.save(path); err == nil || !strings.Contains(err.Error(), "choose another directory") {
			t.Errorf("%s: %v", path, err)
		}
	}
	other.genesis = n.genesis
	if _, err := other.save(t.TempDir()); err == nil {
		t.Error("a checkpoint of another cluster is accepted")
	}
}

// On a slow link, an interruption loses only the last seconds, although the journal is shorter than one whole step.
func TestASlowBackupKeepsItsLeaves(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.grow(9_000)
	lost := errors.New("connection lost")
	n.alter = func(i uint64, leaf []byte) ([]byte, error) {
		time.Sleep(5 * time.Millisecond) //nolint:forbidigo // a delay in the virtual time of a bubble
		if i == 8_000 {
			return nil, lost
		}
		return leaf, nil
	}
	synctest.Test(t, func(t *testing.T) {
		if _, err := n.save(dir); !errors.Is(err, lost) {
			t.Fatal(err)
		}
	})
	if _, err := Verify(dir, nil); err == nil {
		t.Error("the part is accepted as a whole backup")
	}
	n.alter = nil
	if saved, err := n.save(dir); err != nil || saved.Added < 1_000 || saved.Added > 2_200 {
		t.Fatalf("%+v, %v", saved, err)
	}
	if r, err := Verify(dir, nil); err != nil || r.Leaves != 9_000 {
		t.Fatalf("%+v, %v", r, err)
	}
}
