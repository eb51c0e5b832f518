package genesis

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// eraAfter returns a signed era file that follows a founding.
func eraAfter(t testing.TB, s *Signed, names ...string) *SignedEra {
	t.Helper()
	note := proof.Assemble(proof.Checkpoint{Origin: s.Origin(), Size: 5}, "", nil)
	e := Era{
		Cluster: s.Cluster, Number: uint64(len(s.Eras())) + 1, Previous: s.Era(), CreatedAt: 1_764_000_000_000, Reason: "fire",
		Start: Start{Size: 7, Entry: 3}, Checkpoint: string(note), RecoverySigners: []proof.RecoverySigner{s.Nodes[0].RecoverySigner()},
	}
	for i, name := range names {
		e.Nodes = append(e.Nodes, node(name, 7000+i))
	}
	signed, err := AssembleEra(new(noise), e)
	if err != nil {
		t.Fatal(err)
	}
	// The order in which people sign does not matter.
	for _, by := range []string{s.Nodes[0].Name + " recovery", names[2], names[0], names[1], names[0]} {
		if err := signed.Sign(key(by)); err != nil {
			t.Fatal(err)
		}
	}
	return signed
}

// A genesis file can have a line for each era since. Then it is the founding in force.
func TestFileWithEras(t *testing.T) {
	first := signed(t, 3)
	second := first.InEra(eraAfter(t, first, "node-d", "node-e", "node-f"))
	third := second.InEra(eraAfter(t, second, "node-g", "node-h", "node-i"))
	for _, s := range []*Signed{first, second, third} {
		read, err := Parse(s.File())
		if err != nil {
			t.Fatal(err)
		}
		if read.Era() != s.Era() || read.Origin() != s.Origin() || read.Policy().Hash() != s.Policy().Hash() || read.Hash != first.Hash {
			t.Errorf("era %s was read as %s", s.Era(), read.Era())
		}
		if err := read.CheckSigned(); err != nil {
			t.Error(err)
		}
		if EraIn(s.Origin()) != s.Era() {
			t.Errorf("origin %s is not of era %s", s.Origin(), s.Era())
		}
	}
	if second.InEra(second.Eras()[0]) != second {
		t.Error("an era that a founding contains is added again")
	}
	lines := bytes.SplitAfter(third.File(), []byte("\n"))
	for name, file := range map[string][]byte{"an era left out": append(bytes.Clone(lines[0]), lines[2]...), "an era twice": append(second.File(), lines[1]...)} {
		if _, err := Parse(file); err == nil || !strings.Contains(err.Error(), "does not follow") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An era that is received by hand replaces its rival and all later eras.
func TestReceive(t *testing.T) {
	first := signed(t, 3)
	one, rival := eraAfter(t, first, "node-d", "node-e", "node-f"), eraAfter(t, first, "node-x", "node-y", "node-z")
	two := eraAfter(t, first.InEra(one), "node-g", "node-h", "node-i")
	known := first.InEra(one).InEra(two)
	if got, err := known.Receive(one); err != nil || got.Era() != two.ID() {
		t.Errorf("a known era: %v", err)
	}
	if got, err := known.Receive(rival); err != nil || got.Era() != rival.ID() || len(got.Eras()) != 1 {
		t.Errorf("a rival: %v", err)
	}
	if _, err := first.InEra(rival).Receive(two); err == nil {
		t.Error("an era follows the rival of its predecessor")
	}
	rival.Envelope.Signatures = rival.Envelope.Signatures[1:]
	if _, err := first.Receive(rival); err == nil {
		t.Error("an era that lacks a signature is accepted")
	}
}

func TestEraSummary(t *testing.T) {
	s := signed(t, 3)
	e := eraAfter(t, s, "node-d", "node-e", "node-f")
	for _, want := range []string{"Era 1 of cluster " + s.ClusterID(), e.ShortHash(), "Reason: fire", "7 leaves", "node-e", "node-a", "Signed by all of them"} {
		if !strings.Contains(e.Summary(), want) {
			t.Errorf("%q is missing in:\n%s", want, e.Summary())
		}
	}
	e.Envelope.Signatures = e.Envelope.Signatures[1:]
	if !strings.Contains(e.Summary(), "Not signed yet by: node node-d.") || e.CheckSigned() == nil {
		t.Errorf("a missing signature:\n%s", e.Summary())
	}
}

func TestErasAreValidated(t *testing.T) {
	s := signed(t, 3)
	good := eraAfter(t, s, "node-d", "node-e", "node-f").Era
	for want, change := range map[string]func(*Era){
		"cannot follow era":          func(e *Era) { e.Number = 2 },
		"created_at":                 func(e *Era) { e.CreatedAt = 0 },
		"reason":                     func(e *Era) { e.Reason = "" },
		"want 1 to 4 leaves":         func(e *Era) { e.Start.Size = 4 },
		"a committee starts with":    func(e *Era) { e.Nodes = e.Nodes[:2] },
		"appears twice":              func(e *Era) { e.Nodes = append([]Node{e.Nodes[1]}, e.Nodes[1:]...) },
		"named twice":                func(e *Era) { e.RecoverySigners = append(e.RecoverySigners, e.RecoverySigners[0]) },
		"its key is used twice":      func(e *Era) { e.RecoverySigners[0].RecoveryKey = e.Nodes[0].NodeKey },
		"too long":                   func(e *Era) { e.LogSignatures = make([][64]byte, 400) },
		"possession does not verify": func(e *Era) { e.AdminKeys = []AdminKey{{Principal: "alice", PublicKey: public(key("alice 2"))}} },
		`admin "": not a valid name`: func(e *Era) { e.AdminKeys = make([]AdminKey, 1) },
		"checkpoint: no empty line":  func(e *Era) { e.Checkpoint = "" },
	} {
		e := good
		e.Nodes, e.RecoverySigners = append([]Node(nil), good.Nodes...), append([]proof.RecoverySigner(nil), good.RecoverySigners...)
		change(&e)
		if _, err := AssembleEra(new(noise), e); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Every era file that parses is one that others can repeat.
func FuzzEra(f *testing.F) {
	f.Add(eraAfter(f, signed(f, 3), "node-d", "node-e", "node-f").Envelope.JSON())
	f.Fuzz(func(t *testing.T, text []byte) {
		e, err := ParseEraText(text)
		if err == nil && !bytes.Equal(e.Envelope.JSON(), text) {
			t.Errorf("%q was read and is written differently", text)
		}
	})
}
