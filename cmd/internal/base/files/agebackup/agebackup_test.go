package agebackup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"github.com/gofrs/flock"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
)

// source is a node from which a backup is saved.
type source struct {
	*committee
	alter func(i uint64, leaf []byte) ([]byte, error)
	asked uint64 // leaves
}

func (s *source) Checkpoint() []byte                  { return s.note }
func (s *source) PolicyChain() []byte                 { return proof.FormatChain(nil) }
func (s *source) Root(size uint64) (tlog.Hash, error) { return tlog.TreeHash(int64(size), s) }

func (s *source) Leaves(from, to uint64, fn func(uint64, []byte) error) (err error) {
	for i := from; i < to && err == nil; i++ {
		leaf := s.leaves[i]
		if s.asked++; s.alter != nil {
			leaf, err = s.alter(i, leaf)
		}
		if err == nil {
			err = fn(i, leaf)
		}
	}
	return err
}

// A rig saves one backup.
type rig struct {
	*source
	t        *testing.T
	dir      string
	identity *age.X25519Identity
}

func newRig(t *testing.T) *rig {
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	return &rig{&source{committee: newCommittee(t)}, t, filepath.Join(t.TempDir(), "backup"), identity}
}

func silent(_, _ uint64) {}

func (r *rig) add(n int) {
	var leaves [][]byte
	for i := range n {
		leaves = append(leaves, fmt.Appendf(nil, "Amina Okello %d", len(r.leaves)+i))
	}
	r.grow(r.t, leaves...)
}

// save runs in virtual time, because a part ends early if the source is slow, as on a busy machine.
func (r *rig) save() (saved backup.Saved, err error) {
	r.asked = 0
	synctest.Test(r.t, func(t *testing.T) {
		saved, err = Save(t.Context(), r.dir, r.Genesis, []age.Recipient{r.identity.Recipient()}, r.source, silent)
	})
	return saved, err
}

func (r *rig) verify() error {
	b, err := Open(r.dir, []age.Identity{r.identity})
	if err == nil {
		_, err = b.Verify(silent)
	}
	return err
}

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// Each run reads only what is new, also after an interruption, and the parts give the plain backup again.
func TestGrowsAndOpens(t *testing.T) {
	r := newRig(t)
	r.add(10)
	_, err := r.save()
	must(t, err)
	first, err := os.ReadFile(partPath(r.dir, 0))
	must(t, err)

	r.add(partLeaves + 5)
	r.alter = func(i uint64, leaf []byte) ([]byte, error) {
		return leaf, map[bool]error{true: errors.New("the network is down")}[i == partLeaves+3]
	}
	_, err = r.save()
	refused(t, err, "the network is down")
	must(t, r.verify()) // up to the older checkpoint
	r.alter = nil
	must(t, os.WriteFile(partPath(r.dir, partLeaves)+".new-KILLED", nil, 0o600))
	if saved, err := r.save(); err != nil || saved.Added != 15 || r.asked != 15 {
		t.Errorf("added %d and read %d leaves, want 15: %v", saved.Added, r.asked, err)
	}
	if saved, err := r.save(); err != nil || saved.Added != 0 || r.asked != 0 {
		t.Errorf("added %d and read %d leaves, want none: %v", saved.Added, r.asked, err)
	}
	parts, _ := filepath.Glob(filepath.Join(r.dir, partsName, "*"))
	if again, _ := os.ReadFile(partPath(r.dir, 0)); len(parts) != 3 || !bytes.Equal(first, again) {
		t.Errorf("the parts are %q, or the first one has changed", parts)
	}

	must(t, os.Remove(filepath.Join(r.dir, stateName))) // reading does not need it
	b, err := Open(r.dir, []age.Identity{r.identity})
	must(t, err)
	plain := t.TempDir()
	d, err := backup.Open(plain, r.Genesis)
	must(t, err)
	_, err = d.Save(t.Context(), b, silent)
	must(t, errors.Join(err, d.Close()))
	if report, err := backup.Verify(plain, silent); err != nil || report.Leaves != partLeaves+15 {
		t.Errorf("the copy has %d leaves: %v", report.Leaves, err)
	}
}

func TestFalseLeavesAreNotKept(t *testing.T) {
	r := newRig(t)
	r.add(10)
	r.alter = func(_ uint64, leaf []byte) ([]byte, error) {
		return bytes.ReplaceAll(leaf, []byte("7"), []byte("8")), nil
	}
	_, err := r.save()
	refused(t, err, "do not have the root")
	if parts, _ := filepath.Glob(filepath.Join(r.dir, partsName, "*")); len(parts) > 0 {
		t.Errorf("kept %q", parts)
	}
	refused(t, r.verify(), "never completed")

	r.alter = nil
	_, err = r.save()
	must(t, err)
	r.leaves, r.hashes = nil, nil
	r.grow(t, bytes.Fields([]byte("an other history with more than the ten leaves of the first one"))...)
	_, err = r.save()
	refused(t, err, "another history")
}

func TestDamageIsFound(t *testing.T) {
	cut := func(path string) error { return os.Truncate(path, 210) }
	flip := func(path string) error {
		file, _ := os.ReadFile(path)
		file[len(file)-20] ^= 1
		return os.WriteFile(path, file, 0o600)
	}
	for name, tt := range map[string]struct {
		damage  func(r *rig) error
		noticed bool // by the next run, which has no identity
	}{
		"a missing part": {func(r *rig) error { return os.Remove(partPath(r.dir, 10)) }, true},
		"a short part":   {func(r *rig) error { return cut(partPath(r.dir, 0)) }, true},
		"a flipped bit":  {func(r *rig) error { return flip(partPath(r.dir, 10)) }, true},
		"a short proof":  {func(r *rig) error { return cut(filepath.Join(r.dir, proofName)) }, false},
		"a part of anybody with the public key": {func(r *rig) error {
			other := newRig(t)
			other.identity = r.identity
			other.grow(t, bytes.Fields([]byte("0 1 2 3 4 5 6 7 8 9"))...)
			_, err := other.save()
			return errors.Join(err, os.Rename(partPath(other.dir, 0), partPath(r.dir, 0)))
		}, true},
	} {
		r := newRig(t)
		for range 2 {
			r.add(10)
			_, err := r.save()
			must(t, err)
		}
		must(t, tt.damage(r))
		if _, damaged := errors.AsType[*backup.DamagedError](r.verify()); !damaged {
			t.Errorf("%s: verify returns %v", name, r.verify())
		}
		if _, err := r.save(); tt.noticed && err == nil {
			t.Errorf("%s: the next run succeeds", name)
		}
	}
}

func TestOtherDirectoriesAndKeys(t *testing.T) {
	r, other := newRig(t), newRig(t)
	r.add(3)
	other.add(3)
	_, err := r.save()
	must(t, err)

	other.dir = r.dir
	refused(t, other.verify(), "the identity does not open")
	_, err = other.save()
	refused(t, err, "a backup of another cluster")
	other.source = r.source
	_, err = other.save()
	refused(t, err, "encrypted for other recipients")
	other.dir = r.Seats[0].Dir
	_, err = other.save()
	refused(t, err, "is no encrypted backup")

	lock := flock.New(filepath.Join(r.dir, lockName))
	must(t, lock.Lock())
	_, err = r.save()
	refused(t, err, "another process writes")
	must(t, lock.Close())

	must(t, os.WriteFile(filepath.Join(r.dir, stateName), []byte(`{"version": 2}`), 0o600))
	if _, err = r.save(); !format.IsNewer(err) {
		t.Errorf("a newer format: %v", err)
	}
}

func TestKeys(t *testing.T) {
	classic, err := age.GenerateX25519Identity()
	must(t, err)
	hybrid, err := age.GenerateHybridIdentity()
	must(t, err)
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "keys")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	public := classic.Recipient().String()
	for _, good := range []string{public, hybrid.Recipient().String(), file("\ufeff# ann\r\n \n" + public + " \r\n")} {
		if list, err := Recipients([]string{good}); err != nil || len(list) != 1 || !strings.HasPrefix(fmt.Sprint(list[0]), "age1") {
			t.Errorf("%.20s: %v", good, err)
		}
	}
	for name, want := range map[string]string{
		public[:30]: "mistyped", "ssh-ed25519 AAAA": "a key of SSH", "ann": "nor is it a file", file(""): "mistyped",
		classic.String(): "secret identity", file(classic.String()): "secret identity", file(public + "\n" + hybrid.Recipient().String()): "post-quantum",
	} {
		_, err := Recipients([]string{name})
		if refused(t, err, want); err != nil && strings.Contains(err.Error(), classic.String()) {
			t.Error("the message has the secret")
		}
	}
	_, err = Identities([]string{file(public)})
	refused(t, err, "pass the file that age-keygen wrote")
	_, err = Identities([]string{classic.String()})
	refused(t, err, "not its text")
}

// On a slow link the parts are shorter, so an interruption loses only the last seconds.
func TestASlowRunKeepsItsParts(t *testing.T) {
	r := newRig(t)
	r.add(3_000)
	r.alter = func(i uint64, leaf []byte) ([]byte, error) {
		time.Sleep(5 * time.Millisecond) //nolint:forbidigo // a delay in the virtual time of a bubble
		if i == 2_500 {
			return nil, errors.New("the network is down")
		}
		return leaf, nil
	}
	_, err := r.save()
	refused(t, err, "the network is down")
	if r.verify() == nil {
		t.Error("the parts are accepted as a whole backup")
	}
	r.alter = nil
	if saved, err := r.save(); err != nil || saved.Added < 500 || saved.Added > 1_100 {
		t.Errorf("the second run added %d leaves: %v", saved.Added, err)
	}
	must(t, r.verify())
}
