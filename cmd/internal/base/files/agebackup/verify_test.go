package agebackup

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// copyOf returns a rig with a copy of the backup.
func (r *rig) copyOf() *rig {
	c := *r
	c.dir = r.t.TempDir()
	must(r.t, os.CopyFS(c.dir, os.DirFS(r.dir)))
	return &c
}

// saveMore saves n more leaves.
func (r *rig) saveMore(n int) {
	r.add(n)
	_, err := r.save()
	must(r.t, err)
}

// open reads the backup as a recovery does, and returns the number of its leaves.
func (r *rig) open() (uint64, error) {
	b, err := Open(r.dir, []age.Identity{r.identity})
	if err != nil {
		return 0, err
	}
	return b.Size(), b.VerifyLeaves(silent)
}

// Verify fails for each damage after which a recovery or the next run would, and only the lock may be damaged unnoticed.
func TestVerifyAgreesWithRecoveryAndTheNextRun(t *testing.T) {
	sound, foreign := newRig(t), newRig(t)
	foreign.identity = sound.identity
	foreign.grow(t, []byte("another first leaf"))
	foreign.saveMore(5)
	foreign.saveMore(5)
	sound.saveMore(6)
	older := sound.copyOf()
	sound.saveMore(6)
	sound.add(6)
	versionIn := func(other *rig) func(string, []byte) []byte {
		return func(name string, own []byte) []byte {
			if content, err := os.ReadFile(filepath.Join(other.dir, name)); err == nil {
				return content
			}
			return own
		}
	}
	damages := map[string]func(name string, content []byte) []byte{
		"missing":   func(string, []byte) []byte { return nil },
		"empty":     func(string, []byte) []byte { return []byte{} },
		"truncated": func(_ string, c []byte) []byte { return c[:len(c)/2] },
		"longer":    func(_ string, c []byte) []byte { return append(c, 'x') },
		"zeroed":    func(_ string, c []byte) []byte { clear(c[len(c)/2:]); return c },
		"stale":     versionIn(older),
		"foreign":   versionIn(foreign),
	}
	must(t, fs.WalkDir(os.DirFS(sound.dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		for kind, change := range damages {
			if r := sound.copyOf(); r.damage(name, change) {
				r.checkAgreement(name, kind)
			}
		}
		return nil
	}))
}

// damage changes a file, or removes it for a change to nil. It reports whether there is a difference.
func (r *rig) damage(name string, change func(string, []byte) []byte) bool {
	path := filepath.Join(r.dir, name)
	content, err := os.ReadFile(path)
	must(r.t, err)
	changed := change(name, bytes.Clone(content))
	if changed == nil {
		must(r.t, os.Remove(path))
		return true
	}
	must(r.t, os.WriteFile(path, changed, 0o600))
	return !bytes.Equal(changed, content)
}

func (r *rig) checkAgreement(name, kind string) {
	verified := r.verify()
	withoutIdentity := CheckFiles(r.dir, silent)
	_, opened := r.open()
	_, continued := r.save()
	harmless := name == lockName || name == proofName && kind == "stale" // as after an interrupted run
	if (verified == nil) != harmless {
		r.t.Errorf("%s %s: verify returns %v", name, kind, verified)
	}
	if harm := errors.Join(opened, continued); harmless && harm != nil {
		r.t.Errorf("%s %s is accepted: %v", name, kind, harm)
	}
	if name == stateName && opened != nil {
		r.t.Errorf("%s %s stops a recovery: %v", name, kind, opened)
	}
	if continued != nil && withoutIdentity == nil {
		r.t.Errorf("%s %s is not found without an identity: %v", name, kind, continued)
	}
	if continued == nil && r.verify() != nil {
		r.t.Errorf("%s %s: the next run succeeds, and leaves: %v", name, kind, r.verify())
	}
}

// editState changes members of the state.
func (r *rig) editState(edit func(*state)) {
	s, _, err := readState(r.dir)
	must(r.t, err)
	edit(&s)
	text, err := json.Marshal(s)
	must(r.t, err)
	must(r.t, os.WriteFile(filepath.Join(r.dir, stateName), text, 0o600))
}

func TestEachMemberOfTheStateIsVerified(t *testing.T) {
	sound := newRig(t)
	for range 3 {
		sound.saveMore(4)
	}
	stranger, err := age.GenerateX25519Identity()
	must(t, err)
	for name, edit := range map[string]func(*state){
		"all":               func(s *state) { *s = state{} },
		"genesis":           func(s *state) { s.Genesis = s.Parts[0].Hash },
		"no recipient":      func(s *state) { s.Recipients = nil },
		"another recipient": func(s *state) { s.Recipients = namesOf([]age.Recipient{stranger.Recipient()}) },
		"one more recipient": func(s *state) {
			s.Recipients = namesOf([]age.Recipient{stranger.Recipient(), sound.identity.Recipient()})
		},
		"fewer leaves":      func(s *state) { s.Leaves = 10 },
		"more leaves":       func(s *state) { s.Leaves = 17 },
		"edge":              func(s *state) { s.Edge[1][0]++ },
		"no parts":          func(s *state) { s.Parts = nil },
		"a part in between": func(s *state) { s.Parts = slices.Delete(s.Parts, 1, 2) },
		"the last part":     func(s *state) { s.Parts = s.Parts[:2] },
		"a size":            func(s *state) { s.Parts[1].Bytes++ },
		"a hash":            func(s *state) { s.Parts[2].Hash = s.Genesis },
	} {
		r := sound.copyOf()
		r.editState(edit)
		if _, err := r.open(); err != nil || r.verify() == nil {
			t.Errorf("%s: a recovery returns %v, and verify %v", name, err, r.verify())
		}
	}
}

// The proof of release v1.1.1 has no recipients.
func TestProofWithoutRecipients(t *testing.T) {
	r := newRig(t)
	r.saveMore(4)
	w := &writer{recipients: []age.Recipient{r.identity.Recipient()}}
	must(t, w.encrypt(filepath.Join(r.dir, proofName), func(out io.Writer) error {
		return json.NewEncoder(out).Encode(map[string]string{
			"genesis": string(r.Genesis.File()), "policy_chain": string(r.PolicyChain()), "checkpoint": string(r.note),
		})
	}))
	must(t, r.verify())
	stranger, err := age.GenerateX25519Identity()
	must(t, err)
	r.editState(func(s *state) { s.Recipients = []string{stranger.Recipient().String()} })
	refused(t, r.verify(), "other recipients")
}

// An old state hides how far the backup reaches, so a node that is behind could shorten it.
func TestOldStateLosesNoLeaves(t *testing.T) {
	r := newRig(t)
	r.saveMore(4)
	old, oldNote := r.copyOf(), r.note
	r.saveMore(4)
	must(t, os.Rename(filepath.Join(old.dir, stateName), filepath.Join(r.dir, stateName)))
	refused(t, r.verify(), "covers 4 of its 8 leaves")
	r.note = oldNote
	_, err := r.save()
	refused(t, err, "up to date")
	if size, err := r.open(); size != 8 || err != nil {
		t.Errorf("the backup has %d leaves: %v", size, err)
	}
}

func TestOldPolicyChainIsFound(t *testing.T) {
	r := newRig(t)
	r.grow(t, strict.Encode(proof.PolicyReceipt{ReceiptHead: proof.ReceiptHead{Kind: proof.KindPolicy}, Standing: proof.PolicyEffective}))
	r.add(2)
	const lacks = "lacks the change of the committee in leaf 0"
	_, err := r.save()
	refused(t, err, lacks)

	// A run with a longer chain stores the leaves. The next one gets the old chain, and has no new leaf.
	content, err := backup.NewContent(r.Genesis, r.PolicyChain(), r.Checkpoint())
	must(t, err)
	w := &writer{dir: r.dir, recipients: []age.Recipient{r.identity.Recipient()}, source: r.source, chainEnd: 1}
	_, err = w.save(t.Context(), content, silent)
	must(t, err)
	_, err = r.save()
	refused(t, err, lacks)
	r.editState(func(s *state) { s.ChainEnd = nil }) // as in earlier releases
	_, err = r.save()
	refused(t, err, lacks)
	refused(t, r.verify(), lacks)
}
