package cosign

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

func TestDeprecatedNames(t *testing.T) {
	c, honest := newCommittee(t), grown("a", "b", "c", "d", "e")
	note := c.note(t, honest.checkpoint(t, 5), 1, 2)
	if published, err := Verify(c.policyAt, note); err != nil || published.Size != 5 {
		t.Errorf("published: %+v, %v", published, err)
	}
	if cp, signed := Cosigned(c.policyAt, note); cp.Size != 5 || len(signed) != 2 {
		t.Errorf("%+v has the cosignatures %+v", cp, signed)
	}

	e := accusation(t, c)
	e.Ours, e.Computed, e.Final = e.Computed, proof.Checkpoint{}, note
	var err error
	if e.Path, err = honest.ProveTree(5, 3); err != nil {
		t.Fatal(err)
	}
	if p, err := e.Prove(c.policyAt); err != nil || !e.Valid() || !p.Both || p.True != e.Ours.Root.String() || p.Signed != e.Signed.Root.String() {
		t.Errorf("proven: %+v, %v", p, err)
	}
	file, err := e.Format()
	if err != nil {
		t.Fatal(err)
	}
	if again, err := ParseEvidence(file); err != nil || again.Ours != e.Ours || again.Computed != e.Ours {
		t.Errorf("parsed: %+v, %v", again, err)
	}

	path := filepath.Join(t.TempDir(), "signed.json")
	if err := Create(path, c.Origin); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, c.Origin, "a", newKey(t)); err != nil {
		t.Error(err)
	}
}

func TestWriteFileReplacesAPrivateFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for _, text := range []string{"old", "new"} {
		if err := WriteFile(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(path); err != nil || string(text) != "new" {
		t.Errorf("%q, %v", text, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
