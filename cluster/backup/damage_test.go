package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func copyOf(t *testing.T, dir string) string {
	to := t.TempDir()
	must(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

// saveMore saves count more leaves.
func (n *fakeNode) saveMore(dir string, count int) {
	n.grow(count)
	_, err := n.save(dir)
	must(n.t, err)
}

// A stored is a backup as the source of a copy.
type stored struct {
	*journal.Journal
	content Content
}

func (s stored) Checkpoint() []byte  { return s.content.Checkpoint }
func (s stored) PolicyChain() []byte { return s.content.PolicyChain }

// recoverFrom copies a backup as a recovery does.
func (n *fakeNode) recoverFrom(dir string) error {
	content, err := Load(dir)
	if err != nil {
		return err
	}
	j, err := journal.OpenReadOnly(Journal(dir))
	if err != nil {
		return err
	}
	start, err := Open(n.t.TempDir(), n.genesis)
	must(n.t, err)
	_, err = start.Save(n.t.Context(), stored{j, content}, func(_, _ uint64) {})
	return errors.Join(err, start.Close(), j.Close())
}

// A change returns the new content of a file, or nil to remove it.
type change func(name string, content []byte) []byte

// versionIn replaces a file by that of another backup, if that has one.
func versionIn(dir string) change {
	return func(name string, own []byte) []byte {
		if content, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			return content
		}
		return own
	}
}

// damage reports whether the change makes a difference.
func (c change) damage(t *testing.T, dir, name string) bool {
	path := filepath.Join(dir, name)
	content, err := os.ReadFile(path)
	must(t, err)
	changed := c(name, bytes.Clone(content))
	if changed == nil {
		must(t, os.Remove(path))
		return true
	}
	must(t, os.WriteFile(path, changed, 0o600))
	return !bytes.Equal(changed, content)
}

// harmless are the only damages that Verify may accept. An old checkpoint is the result of an interrupted run too.
var harmless = []string{"journal/lock missing", "tallyvault-format.json missing", "tallyvault-format.json flipped", "checkpoint stale"}

// Verify finds each damage of each file, except those after which a recovery and the next run work.
func TestVerifyAgreesWithRecoveryAndTheNextRun(t *testing.T) {
	n, sound, foreign := newFakeNode(t), t.TempDir(), t.TempDir()
	newFakeNode(t).saveMore(foreign, 90)
	n.saveMore(sound, 100)
	older := copyOf(t, sound)
	n.saveMore(sound, 1<<14) // seals a segment
	_, err := Verify(sound, nil)
	must(t, err)
	n.grow(7)
	changes := map[string]change{
		"missing":   func(string, []byte) []byte { return nil },
		"truncated": func(_ string, c []byte) []byte { return c[:len(c)/2] },
		"flipped": func(_ string, c []byte) []byte {
			if len(c) > 0 {
				c[len(c)/2] ^= 0x80
			}
			return c
		},
		"stale":   versionIn(older),
		"foreign": versionIn(foreign),
	}
	must(t, fs.WalkDir(os.DirFS(sound), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		for kind, c := range changes {
			if dir := copyOf(t, sound); c.damage(t, dir, name) {
				n.checkAgreement(dir, name+" "+kind)
			}
		}
		return nil
	}))
}

func (n *fakeNode) checkAgreement(dir, damage string) {
	_, err := Verify(dir, nil)
	if err == nil && !slices.Contains(harmless, damage) {
		n.t.Errorf("%s is not found", damage)
	}
	if err != nil {
		if strings.Contains(err.Error(), "replace_node") {
			n.t.Errorf("%s: the advice is for a node: %v", damage, err)
		}
		return
	}
	recovered := n.recoverFrom(dir)
	_, continued := n.save(dir)
	_, after := Verify(dir, nil)
	if err := errors.Join(recovered, continued, after); err != nil {
		n.t.Errorf("%s is accepted: %v", damage, err)
	}
}

// The first committee's policy still verifies the checkpoint, but a recovery would miss the change.
func TestOldPolicyChainIsFound(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	for _, standing := range []string{proof.PolicyPending, proof.PolicyEffective} {
		leaf := strict.Encode(proof.PolicyReceipt{ReceiptHead: proof.ReceiptHead{Kind: proof.KindPolicy}, Standing: standing})
		must(t, n.Append(n.Size(), [][]byte{leaf}, []tlog.Hash{tlog.RecordHash(leaf)}))
		n.grow(2)
		_, saved := n.save(dir)
		if _, err := Verify(dir, nil); err != nil {
			t.Errorf("the run has damaged the backup: %v", err)
		}
		must(t, writeProof(dir, n.PolicyChain(), n.Checkpoint())) // as earlier releases did
		_, verified := Verify(dir, nil)
		for _, err := range []error{saved, verified} {
			found := strings.Contains(fmt.Sprint(err), "lacks the change of the committee in leaf 3")
			if (err != nil) != found || found != (standing == proof.PolicyEffective) {
				t.Errorf("after a change that is %s: %v", standing, err)
			}
		}
	}
}
